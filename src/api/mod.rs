//! The custom resources of the group `sriovnetwork.openshift.io/v1`, with one file per kind.
//! [`crd`] creates the CRDs from the types.
//!
//! The types decode every stored object, even if it is older than the current schema: fields can be
//! missing, unknown fields are ignored, and enums are strings that only the schema limits.
//!
//! The structs and [`Feature`](features::Feature) grow with the CRDs. So build a struct with
//! `..Default::default()`, and match `Feature` with `_`.
//!
//! # Example
//!
//! Each kind works with the `Api` of kube. This function turns the injector on:
//!
//! ```no_run
//! use kube::{Api, Client, api::PostParams};
//! use sriov_operator::api::{DEFAULT_CONFIG_NAME, SriovOperatorConfig};
//!
//! async fn enable_injector(client: Client) -> kube::Result<SriovOperatorConfig> {
//!     let configs: Api<SriovOperatorConfig> = Api::namespaced(client, "sriov-network-operator");
//!     let mut config = configs.get(DEFAULT_CONFIG_NAME).await?;
//!     config.spec.enable_injector = Some(true);
//!     configs.replace(DEFAULT_CONFIG_NAME, &PostParams::default(), &config).await
//! }
//! ```

pub mod annotations;
pub(crate) mod causes;
pub mod condition;
pub(crate) mod condition_reason;
pub mod crd;
pub(crate) mod dry_run;
pub(crate) mod event_reason;
pub mod features;
pub mod ib_network;
pub mod labels;
pub mod network;
pub mod node_policy;
pub mod node_state;
pub mod operator_config;
pub mod ovs_network;
pub mod pool_config;
mod resource;
pub(crate) mod webhook_entries;

pub use annotations::WAIT_FOR_CONFIG;
pub(crate) use annotations::{DAEMON_AWAY_UNTIL, KEEP_STATE_UNTIL, RESERVED_CPUS, STARTED_EARLY};
pub use condition::Condition;
pub use ib_network::{SriovIBNetwork, SriovIBNetworkSpec};
pub use labels::{DEVICE_PLUGIN_LABEL, MANAGED_BY_LABEL, OPERATOR_LABEL};
pub use network::{SriovNetwork, SriovNetworkSpec};
pub use node_policy::{SriovNetworkNodePolicy, SriovNetworkNodePolicySpec};
pub use node_state::{
    SriovNetworkNodeState, SriovNetworkNodeStateSpec, SriovNetworkNodeStateStatus,
};
pub use operator_config::{SriovOperatorConfig, SriovOperatorConfigSpec};
pub use ovs_network::{OVSNetwork, OVSNetworkSpec};
pub use pool_config::{SriovNetworkPoolConfig, SriovNetworkPoolConfigSpec};

/// The API group of all kinds.
pub const GROUP: &str = "sriovnetwork.openshift.io";
pub const VERSION: &str = "v1";
/// The `apiVersion` of the objects.
pub const API_VERSION: &str = "sriovnetwork.openshift.io/v1";
/// The name of the `SriovOperatorConfig` that the operator reads.
pub const DEFAULT_CONFIG_NAME: &str = "default";
/// The finalizer of the `SriovOperatorConfig`.
pub const OPERATOR_CONFIG_FINALIZER: &str = "operatorconfig.finalizers.sriovnetwork.openshift.io";
/// Variables of the config daemon that the operator sets, so that `configDaemonEnvVars` must not
/// contain them.
pub const RESERVED_VARIABLES: [&str; 5] = [
    "NODE_NAME",
    "NAMESPACE",
    "CLUSTER_TYPE",
    "DEV_MODE",
    "USE_EXTERNAL_DRAINER",
];
/// The finalizer of networks, with which the operator deletes their NetworkAttachmentDefinitions.
pub const NETWORK_FINALIZER: &str = "netattdef.finalizers.sriovnetwork.openshift.io";
/// The label `app` of the pods of the device plugin, by which the config daemon finds them.
pub(crate) const DEVICE_PLUGIN_APP: &str = "sriov-device-plugin";
/// The value of [`DEVICE_PLUGIN_LABEL`] that starts the device plugin.
pub const PLUGIN_ENABLED: &str = "Enabled";
/// The value of [`DEVICE_PLUGIN_LABEL`] that starts the DRA driver instead.
pub(crate) const PLUGIN_DRA: &str = "DRA";
/// The value of [`DEVICE_PLUGIN_LABEL`] that stops the device plugin.
pub const PLUGIN_DISABLED: &str = "Disabled";
/// The finalizer of a `SriovNetworkPoolConfig` with OVS hardware offload.
pub const POOL_FINALIZER: &str = "poolconfig.finalizers.sriovnetwork.openshift.io";
/// The value of [`OPERATOR_LABEL`].
pub const OPERATOR_NAME: &str = "sriov-operator";
/// The name of the Secret with the CA.
pub const CA_SECRET: &str = "sriov-operator-ca";
/// The field manager of the upstream operator, which writes whole objects.
pub const UPSTREAM_FIELD_MANAGER: &str = "sriov-network-operator";
/// The field manager of everything that the operator applies.
pub const FIELD_MANAGER: &str = "sriov-operator";
/// The value of [`MANAGED_BY_LABEL`] of all rendered objects.
pub const MANAGED_BY: &str = "sriov-operator";
/// The API group of the MachineConfigs of OpenShift.
pub const MACHINE_CONFIG_GROUP: &str = "machineconfiguration.openshift.io";

#[cfg(test)]
mod tests;
