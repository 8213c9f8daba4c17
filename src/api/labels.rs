//! The keys of the labels that the operator reads or writes.

/// The node label that the DaemonSet of the device plugin selects.
pub const DEVICE_PLUGIN_LABEL: &str = "sriovnetwork.openshift.io/device-plugin";
/// The label that the pods of this operator have, and those of the upstream operator lack.
pub const OPERATOR_LABEL: &str = "app.kubernetes.io/name";
/// The label that names the manager of an object.
pub const MANAGED_BY_LABEL: &str = "app.kubernetes.io/managed-by";
/// The label whose value selects the test entry of one webhook configuration.
pub(crate) const WEBHOOK_TEST_LABEL: &str = "sriovnetwork.openshift.io/webhook-test";
/// The label that OpenShift and some installers set on workers.
pub(crate) const WORKER_LABEL: &str = "node-role.kubernetes.io/worker";
/// The label by which a `SriovResourcePolicy` selects its node. The driver ignores `matchFields`.
pub(crate) const HOSTNAME_LABEL: &str = "kubernetes.io/hostname";
/// The label by which a `SriovResourcePolicy` selects the `DeviceAttributes` of a resource.
pub(crate) const DRA_RESOURCE_LABEL: &str = "sriovnetwork.openshift.io/dra-resource";
/// The label that tells the pods of the DRA driver from those of the device plugin.
pub(crate) const DRA_DRIVER_LABEL: &str = "sriovnetwork.openshift.io/dra-driver";
/// The label that assigns a MachineConfig to a MachineConfigPool.
pub const MACHINE_CONFIG_ROLE_LABEL: &str = "machineconfiguration.openshift.io/role";
