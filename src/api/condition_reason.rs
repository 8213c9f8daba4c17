//! The reasons of all conditions. Programs read them, so they keep their names. The phases of nodes
//! and the holds are enums with the same promise.

// The config.
pub(crate) const CONFIG_READY: &str = "OperatorConfigReady";
pub(crate) const CONFIG_SYNC_FAILED: &str = "OperatorConfigSyncFailed";
pub(crate) const WAITING_FOR_CA_BUNDLE: &str = "WaitingForCABundle";
pub(crate) const WAITING_FOR_DEVICE_PLUGIN: &str = "WaitingForDevicePlugin";
pub(crate) const WAITING_FOR_YOUNG_PODS: &str = "WaitingForYoungPods";
/// The reasons of `Ready` for waits that end by themselves.
pub(crate) const PLANNED_WAITS: [&str; 3] = [
    WAITING_FOR_CA_BUNDLE,
    WAITING_FOR_DEVICE_PLUGIN,
    WAITING_FOR_YOUNG_PODS,
];
/// The reasons of `Ready` while a node program waits for its new pod template.
pub(crate) const TEMPLATE_WAITS: [&str; 2] = [WAITING_FOR_DEVICE_PLUGIN, WAITING_FOR_YOUNG_PODS];
pub(crate) const UNSUPPORTED_CONFIGURATION: &str = "UnsupportedConfiguration";
pub(crate) const AS_EXPECTED: &str = "AsExpected";
pub(crate) const WARNINGS: &str = "Warnings";
pub(crate) const DRAIN_BLOCKED: &str = "DrainBlocked";
pub(crate) const MACHINE_POOL_PAUSED: &str = "MachineConfigPoolPaused";
pub(crate) const DRAINS_IN_PROGRESS: &str = "DrainsInProgress";
pub(crate) const NO_DRAINS: &str = "NoDrains";
pub(crate) const FOREIGN_CORDON: &str = "ForeignCordon";
pub(crate) const NO_PROGRESS: &str = "NoProgress";
pub(crate) const CALL_FAILED: &str = "CallFailed";
pub(crate) const NOT_TESTED: &str = "NotTested";

// Policies, pools and node states.
pub(crate) const NOT_PROGRESSING: &str = "NotProgressing";
pub(crate) const NOT_DEGRADED: &str = "NotDegraded";

// Policies and pools.
pub(crate) const POLICY_READY: &str = "PolicyReady";
pub(crate) const PARTIALLY_APPLIED: &str = "PartiallyApplied";
pub(crate) const POLICY_NOT_READY: &str = "PolicyNotReady";
pub(crate) const NO_MATCHING_NODES: &str = "NoMatchingNodes";
pub(crate) const WAITING_FOR_NODES: &str = "WaitingForNodes";
pub(crate) const POLICY_DOES_NOT_FIT: &str = "PolicyDoesNotFit";
pub(crate) const SOME_NODES_PROGRESSING: &str = "SomeNodesProgressing";
pub(crate) const ALL_NODES_CONFIGURED: &str = "AllNodesConfigured";
pub(crate) const SOME_NODES_FAILED: &str = "SomeNodesFailed";

// Node states.
pub(crate) const NODE_READY: &str = "NodeConfigurationReady";
pub(crate) const NOT_READY: &str = "NotReady";
pub(crate) const SPEC_NOT_READ: &str = "SpecNotRead";
pub(crate) const APPLYING_CONFIGURATION: &str = "ApplyingConfiguration";
pub(crate) const CONFIGURING_NODE: &str = "ConfiguringNode";
pub(crate) const DRAINING_NODE: &str = "DrainingNode";
pub(crate) const CONFIGURATION_FAILED: &str = "ConfigurationFailed";
pub(crate) const REBOOT_LOOP: &str = "RebootLoop";
pub(crate) const DRAIN_LOOP: &str = "DrainLoop";
pub(crate) const RESOURCE_NOT_OFFERED: &str = "ResourceNotOffered";
pub(crate) const PLUGIN_CONFIG_FULL: &str = "DevicePluginConfigFull";
pub(crate) const DRAIN_NOT_NEEDED: &str = "DrainNotNeeded";
pub(crate) const DRAIN_PENDING: &str = "DrainPending";
pub(crate) const DRAIN_COMPLETED: &str = "DrainCompleted";
pub(crate) const DRAIN_FAILED: &str = "DrainFailed";

// Networks.
pub(crate) const NETWORK_READY: &str = "NetworkReady";
pub(crate) const NAMESPACE_NOT_FOUND: &str = "NamespaceNotFound";
pub(crate) const DEFINITION_INVALID: &str = "NetworkAttachmentDefinitionInvalid";
pub(crate) const DEFINITION_NOT_FOUND: &str = "NetworkAttachmentDefinitionNotFound";
pub(crate) const OFFERS_RECORDED: &str = "OffersRecorded";
