//! The settings of the config daemon that decide about drains and restarts.

use std::hash::Hash;

use crate::{
    api::{SriovOperatorConfigSpec, features::Feature},
    base::fingerprint::fingerprint,
};

/// The settings of the config daemon that decide about drains and restarts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "the settings are independent"
)]
pub(crate) struct DaemonSettings {
    /// `configurationMode` is systemd.
    pub(crate) uses_systemd: bool,
    /// `disableDrain` is true.
    pub(crate) disables_drain: bool,
    /// `disablePlugins` contains the plugin that changes the firmware of Mellanox NICs.
    pub(crate) disables_mellanox_plugin: bool,
    /// The feature gate `manageSoftwareBridges` is on.
    pub(crate) manages_bridges: bool,
    /// The cluster is known to be OpenShift, where a MachineConfig sets up the services of the
    /// host.
    pub(crate) is_openshift: bool,
    /// The fingerprint of the other settings in the pod of the config daemon. 0 if they have their
    /// defaults.
    pub(crate) daemon_pod: u64,
    /// The fingerprint of the settings in the pod of the device plugin. 0 if they have their
    /// defaults.
    pub(crate) plugin_pod: u64,
}

impl DaemonSettings {
    /// Returns true if the change from `before` to these settings replaces the pods of the config
    /// daemon.
    pub(crate) fn replaces_daemon(self, before: Self) -> bool {
        let pod = |it: Self| {
            let flags = [
                it.uses_systemd,
                it.disables_mellanox_plugin,
                it.manages_bridges,
            ];
            (flags, it.daemon_pod)
        };
        pod(self) != pod(before)
    }
}

impl From<&SriovOperatorConfigSpec> for DaemonSettings {
    fn from(config: &SriovOperatorConfigSpec) -> Self {
        let mut disabled = config.disable_plugins.iter().flatten();
        let features = config.features();
        let is_switched = |gate: Feature| features.is_enabled(gate) != gate.is_enabled_by_default();
        let nodes: Vec<_> = config
            .config_daemon_node_selector
            .iter()
            .flatten()
            .collect();
        let variables: Vec<_> = config.config_daemon_env_vars.iter().flatten().collect();
        Self {
            uses_systemd: config.configuration_mode.as_deref() == Some("systemd"),
            disables_drain: config.disable_drain == Some(true),
            disables_mellanox_plugin: disabled.any(|plugin| plugin == "mellanox"),
            manages_bridges: features.is_enabled(Feature::ManageSoftwareBridges),
            is_openshift: false,
            daemon_pod: fingerprint_unless_default(&(
                nodes.clone(),
                variables,
                is_switched(Feature::ParallelNicConfig),
            )),
            plugin_pod: fingerprint_unless_default(&(
                nodes,
                config.use_cdi == Some(true),
                is_switched(Feature::BlockDevicePluginUntilConfigured),
            )),
        }
    }
}

fn fingerprint_unless_default<T: Default + Hash + PartialEq>(value: &T) -> u64 {
    if *value == T::default() {
        0
    } else {
        fingerprint(value)
    }
}
