//! The settings of the config daemon that decide about drains and restarts.

use crate::api::SriovOperatorConfigSpec;

/// The settings of the config daemon that decide about drains and restarts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DaemonSettings {
    /// `configurationMode` is systemd.
    pub uses_systemd: bool,
    /// `disableDrain` is true.
    pub disables_drain: bool,
    /// `disablePlugins` contains the plugin that changes the firmware of Mellanox NICs.
    pub disables_mellanox_plugin: bool,
}

impl From<&SriovOperatorConfigSpec> for DaemonSettings {
    fn from(config: &SriovOperatorConfigSpec) -> Self {
        let mut disabled = config.disable_plugins.iter().flatten();
        Self {
            uses_systemd: config.configuration_mode.as_deref() == Some("systemd"),
            disables_drain: config.disable_drain == Some(true),
            disables_mellanox_plugin: disabled.any(|plugin| plugin == "mellanox"),
        }
    }
}
