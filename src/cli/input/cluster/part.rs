//! The parts of a cluster that a command can name.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{
    api::{API_VERSION, DEFAULT_CONFIG_NAME},
    k8s::{apply::Kind, collection::Collection},
    rules::{
        model::supported_nics,
        network::NetworkKind,
        render::{CONFIG_DAEMON, CONTROL_SWITCHES, DEVICE_PLUGIN_CONFIG},
        rollout::hold::TRIALS,
        validate::ResourceKind,
    },
};

/// The kinds that decide about the nodes.
pub(crate) const NODE_KINDS: [ResourceKind; 3] = [
    ResourceKind::NodePolicy,
    ResourceKind::PoolConfig,
    ResourceKind::OperatorConfig,
];

/// A part of a cluster. Namespaced objects are those in the namespace of the operator, unless the
/// comment says otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// The `SriovOperatorConfig` named `default`.
    Config,
    /// The DaemonSet of the config daemon.
    ConfigDaemon,
    ControlSwitches,
    /// The custom resources of a kind in all namespaces.
    Everywhere(ResourceKind),
    /// The `NetworkAttachmentDefinition`s of all namespaces.
    Nads,
    Namespaces,
    NodeStates,
    Nodes,
    /// The custom resources of a kind.
    Own(ResourceKind),
    /// The ConfigMaps of the device plugin.
    PluginConfig,
    SupportedNics,
    /// The ConfigMap with the trials of the pools.
    Trials,
}

impl Part {
    pub(crate) const POLICIES: Self = Self::Own(ResourceKind::NodePolicy);
    pub(crate) const POOLS: Self = Self::Own(ResourceKind::PoolConfig);

    /// Returns the parts that a check of objects of these kinds needs. The user may have no
    /// permission to read other parts.
    pub(crate) fn for_kinds(kinds: &BTreeSet<&str>) -> Vec<Self> {
        let has = |kind: ResourceKind| kinds.contains(kind.as_str());
        let has_policy = has(ResourceKind::NodePolicy);
        let mut parts = vec![
            Self::SupportedNics,
            Self::Nodes,
            Self::NodeStates,
            Self::POLICIES,
        ];
        for kind in ResourceKind::ALL {
            // The node states also depend on the config and the pools. The pools also limit the
            // drains that a change of the config causes.
            let has_effect = match kind {
                ResourceKind::OperatorConfig => has_policy || has(ResourceKind::PoolConfig),
                ResourceKind::PoolConfig => has_policy || has(ResourceKind::OperatorConfig),
                _ => false,
            };
            if kind != ResourceKind::NodePolicy && has(kind) {
                parts.push(Self::Everywhere(kind));
            } else if has_effect {
                // A pod of the operator may read only these, and those of other namespaces have no
                // effect.
                parts.push(Self::Own(kind));
            }
        }
        if kinds.contains("Pod") {
            parts.extend([Self::Nads, Self::ControlSwitches]);
        }
        // The config shows which webhooks are on.
        let is_reviewed = kinds.contains("Pod") || ResourceKind::ALL.into_iter().any(has);
        if is_reviewed && !parts.iter().any(|it| it.kind() == Self::Config.kind()) {
            parts.push(Self::Config);
        }
        parts.extend([Self::ConfigDaemon, Self::PluginConfig, Self::Trials]);
        parts
    }

    /// Returns the parts that only add warnings about objects of these kinds, and about workloads.
    pub(crate) fn for_warnings(kinds: &BTreeSet<&str>, has_workload: bool) -> Vec<Self> {
        let mut parts = Vec::new();
        let has_network = kinds.iter().any(|kind| NetworkKind::parse(kind).is_some());
        // The RDMA mode of a pool decides which plugins a network needs.
        if has_network {
            parts.push(Self::POOLS);
        }
        // A definition can have the name of a network, or lose its resource.
        if has_network || has_workload || changes_nodes(kinds) {
            parts.push(Self::Nads);
        }
        if has_workload {
            parts.extend([Self::ControlSwitches, Self::Config]);
        }
        parts
    }

    /// Returns the collection that contains the objects of the part.
    pub(crate) fn collection(self, namespace: &str) -> Collection {
        let own = |plural: &str| format!("/apis/{API_VERSION}/namespaces/{namespace}/{plural}");
        let config_maps = || Collection::new(Kind::CONFIG_MAP.path(namespace));
        match self {
            Self::Config => Collection::new(own(ResourceKind::OperatorConfig.plural())),
            Self::ConfigDaemon => Collection::new(Kind::DAEMON_SET.path(namespace)),
            Self::ControlSwitches => config_maps().named(CONTROL_SWITCHES.name),
            Self::Everywhere(kind) => {
                Collection::new(format!("/apis/{API_VERSION}/{}", kind.plural()))
            }
            Self::Nads => {
                Collection::new("/apis/k8s.cni.cncf.io/v1/network-attachment-definitions")
            }
            Self::Namespaces => Collection::new("/api/v1/namespaces"),
            Self::NodeStates => Collection::new(own("sriovnetworknodestates")),
            Self::Nodes => Collection::new("/api/v1/nodes"),
            Self::Own(kind) => Collection::new(own(kind.plural())),
            Self::PluginConfig | Self::Trials => config_maps(),
            Self::SupportedNics => config_maps().named(supported_nics::CONFIG_MAP),
        }
    }

    /// Returns the name of the object, if the part is read with the verb `get`.
    pub(crate) fn name(self) -> Option<&'static str> {
        match self {
            Self::Config => Some(DEFAULT_CONFIG_NAME),
            Self::ConfigDaemon => Some(CONFIG_DAEMON),
            Self::PluginConfig => Some(DEVICE_PLUGIN_CONFIG.name),
            Self::Trials => Some(TRIALS),
            _ => None,
        }
    }

    /// Adds the kind to an object of the part. The items of a list have a kind only if they are
    /// custom resources.
    pub(crate) fn with_kind(self, mut object: Value) -> Value {
        if object["kind"].is_null() {
            object["kind"] = self.kind().into();
            object["apiVersion"] = "v1".into();
        }
        object
    }

    fn kind(self) -> &'static str {
        match self {
            Self::Config => ResourceKind::OperatorConfig.as_str(),
            Self::ConfigDaemon => "DaemonSet",
            Self::ControlSwitches | Self::PluginConfig | Self::SupportedNics | Self::Trials => {
                "ConfigMap"
            }
            Self::Everywhere(kind) | Self::Own(kind) => kind.as_str(),
            Self::Nads => "NetworkAttachmentDefinition",
            Self::Namespaces => "Namespace",
            Self::NodeStates => "SriovNetworkNodeState",
            Self::Nodes => "Node",
        }
    }

    /// Returns true if the part only makes a report more exact, so that the user needs no
    /// permission for it.
    pub(crate) fn is_optional(self) -> bool {
        matches!(
            self,
            Self::Config | Self::ConfigDaemon | Self::PluginConfig | Self::Trials
        )
    }
}

/// Returns true if objects of these kinds can change nodes.
pub(crate) fn changes_nodes(kinds: &BTreeSet<&str>) -> bool {
    NODE_KINDS.iter().any(|kind| kinds.contains(kind.as_str()))
}
