//! The keys of the annotations that the operator reads or writes.

// Rollouts

/// Annotation of a policy: `true` allows it to select no node. Admission cannot compare such a
/// policy with its nodes, so the operator does that when a node joins.
pub(crate) const WAIT_FOR_NODES: &str = "sriovnetwork.openshift.io/wait-for-nodes";
/// Annotation: `true` pauses the rollout.
pub const PAUSED: &str = "sriovnetwork.openshift.io/rollout-paused";
/// The field manager of [`PAUSED`]. With a name that begins with `kubectl`, Flux would remove the
/// pause.
pub(crate) const PAUSE_FIELD_MANAGER: &str = "sriov-rollout";
/// Annotation: the number of nodes that change first.
pub const CANARY_NODES: &str = "sriovnetwork.openshift.io/rollout-canary-nodes";
/// Annotation: how long the canaries must be ready before the others change.
pub const CANARY_READY_FOR: &str = "sriovnetwork.openshift.io/rollout-canary-ready-for";
/// Annotation: when nodes may drain.
pub const WINDOW: &str = "sriovnetwork.openshift.io/rollout-window";
/// Annotation: which changes wait for the window.
pub const WINDOW_APPLIES_TO: &str = "sriovnetwork.openshift.io/rollout-window-applies-to";
/// Annotation of a node state: the objects and labels that selected the node, as JSON.
pub(crate) const SPEC_ORIGIN: &str = "sriovnetwork.openshift.io/spec-origin";
/// Annotation of a node state: when the node changed as a canary of its pool.
pub const CANARY_SINCE: &str = "sriovnetwork.openshift.io/rollout-canary-since";
/// Annotation of a node state: since when a canary is ready.
pub const CANARY_READY_SINCE: &str = "sriovnetwork.openshift.io/rollout-canary-ready-since";

// Drains

/// Annotation of a Node: the request of its config daemon. Annotation of a MachineConfigPool:
/// whether the operator paused it.
pub const STATE: &str = "sriovnetwork.openshift.io/state";
/// Annotation of a node state: a copy of the request of the config daemon.
pub const DESIRED_STATE: &str = "sriovnetwork.openshift.io/desired-state";
/// Annotation of a node state: the progress of the operator.
pub const CURRENT_STATE: &str = "sriovnetwork.openshift.io/current-state";
/// Annotation of a node state: `true` if another controller drains the node.
pub const EXTERNAL_DRAINER: &str = "sriovnetwork.openshift.io/use-external-drainer";
/// Annotation of a Node: the operator cordoned it.
pub const CORDONED_BY: &str = "sriovnetwork.openshift.io/cordoned-by";
/// Annotation of a node state: the time when the operator began to drain the node. Empty while the
/// node waits for its MachineConfigPool.
pub const DRAIN_STARTED: &str = "sriovnetwork.openshift.io/drain-started";
/// Annotation of a node state: the time when the operator gave up the drain of the node.
pub const DRAIN_GIVEN_UP: &str = "sriovnetwork.openshift.io/drain-given-up";
/// Annotation of a node state: the pool that the node has left during its drain. Empty if the node
/// had no pool.
pub(crate) const DRAIN_LEFT_POOL: &str = "sriovnetwork.openshift.io/drain-left-pool";
/// Annotation of a node state: `true` if the operator has taken `DrainComplete` back, so that the
/// config daemon may already be changing the node.
pub(crate) const DRAIN_REOPENED: &str = "sriovnetwork.openshift.io/drain-reopened";
/// Annotation of a node state: the record with which the operator has stopped a loop of reboots.
pub(crate) const REBOOTS_STOPPED: &str = "sriovnetwork.openshift.io/reboots-stopped";
/// Annotation of a node state: the generation for which the operator has canceled a drain without a
/// cause.
pub(crate) const DRAIN_CANCELED: &str = "sriovnetwork.openshift.io/drain-canceled";
/// Annotation of a node state: a drain request can be for an earlier spec. The value is `true`, and
/// during the cancellation the uid of the pod of the old config daemon.
pub(crate) const DRAIN_DOUBT: &str = "sriovnetwork.openshift.io/drain-doubt";
/// Annotation of a node state: the operator has yet to restart the pods whose VFs a change has
/// destroyed.
pub(crate) const RESTART_DUE: &str = "sriovnetwork.openshift.io/restart-due";
/// Annotation of a pool: the time limit for the drain of a node.
pub const DRAIN_TIMEOUT: &str = "sriovnetwork.openshift.io/drain-timeout";
/// Annotation of a pool: what happens after the time limit.
pub const DRAIN_TIMEOUT_ACTION: &str = "sriovnetwork.openshift.io/drain-timeout-action";
/// Annotation of a pod: with `true`, the operator deletes the pod after a drain that it has stayed
/// through, so that its successor gets a new VF. With `false`, it does not, even if the VF is gone.
pub(crate) const RESTART_AFTER_DRAIN: &str = "sriovnetwork.openshift.io/restart-after-drain";

// Leader election

/// Annotation of the Lease: the replica that can repair the certificates, as JSON.
pub(crate) const SUCCESSOR: &str = "sriovnetwork.openshift.io/successor";

// Node programs

/// The annotation of a node state whose node does not run the config daemon.
pub(crate) const KEEP_STATE_UNTIL: &str = "sriovnetwork.openshift.io/keep-state-until";
/// The annotation of such a node state while the operator waits for the config daemon to return.
pub(crate) const DAEMON_AWAY_UNTIL: &str = "sriovnetwork.openshift.io/config-daemon-away-until";
/// The annotation with which the config daemon keeps a device plugin from starting.
pub const WAIT_FOR_CONFIG: &str = "sriovnetwork.openshift.io/device-plugin-wait-config";
/// The annotation with which a pod asks for the CPUs that the workload partitioning of OpenShift
/// reserves.
pub(crate) const RESERVED_CPUS: &str = "target.workload.openshift.io/management";
/// The annotation of a device plugin or a DRA driver that started before its node was configured.
pub(crate) const STARTED_EARLY: &str = "sriovnetwork.openshift.io/started-before-config";
/// Annotation of a Node: the resources that have left the spec of its node state, separated by
/// commas. The latest one comes first.
pub(crate) const FORMER_RESOURCES: &str = "sriovnetwork.openshift.io/former-resources";
/// Annotation of the first ConfigMap of the device plugin: the cluster needs the further ones.
pub(crate) const PLUGIN_CONFIG_EXTENDED: &str =
    "sriovnetwork.openshift.io/device-plugin-config-extended";
/// The annotation with the nodes whose device plugin has to restart, separated by commas.
pub(crate) const PLUGIN_RESTARTS: &str = "sriovnetwork.openshift.io/device-plugin-restarts";

// DRA

/// Annotation of an object for the DRA driver: the hash of the applied object. The hash shows that
/// the operator has removed a field.
pub(crate) const APPLIED_HASH: &str = "sriovnetwork.openshift.io/applied-hash";
/// Annotation of a pool: the allocation mode (device plugin or DRA) that its nodes should have.
/// Annotation of a Node: the mode that it has.
pub(crate) const DEVICE_ALLOCATION: &str = "sriovnetwork.openshift.io/device-allocation";
/// Annotation of a Node: the step of its move.
pub(crate) const ALLOCATION_MOVE: &str = "sriovnetwork.openshift.io/device-allocation-move";
/// Annotation of a Node: why it does not get the mode of its pool.
pub(crate) const ALLOCATION_PROBLEM: &str = "sriovnetwork.openshift.io/device-allocation-problem";
/// Annotation of a Node: the number of devices in its slices, such as
/// `openshift.io/fast=4,openshift.io/dpdk=2`.
pub(crate) const DRA_DEVICES: &str = "sriovnetwork.openshift.io/dra-devices";

// Networks and their pods

/// The annotation of a pod that names the container for the devices of its networks.
pub const RESOURCES_CONTAINER: &str = "sriovnetwork.openshift.io/network-resources-container";
/// The annotation of a NAD with the labels of the nodes that have the network.
pub const NODE_SELECTOR: &str = "k8s.v1.cni.cncf.io/nodeSelector";
/// The annotation that records the added devices if the feature `enableHonorExistingResources` is
/// on: a JSON object of counts.
pub const INJECTED_RESOURCES: &str = "sriovnetwork.openshift.io/injected-resources";
/// The annotation with the networks of a pod.
pub const NETWORKS: &str = "k8s.v1.cni.cncf.io/networks";
/// The annotation with the network that replaces the default network of the cluster.
pub const DEFAULT_NETWORK: &str = "v1.multus-cni.io/default-network";
/// Annotation of a `NetworkAttachmentDefinition`: the resource that a pod gets with the network.
pub const RESOURCE_ANNOTATION: &str = "k8s.v1.cni.cncf.io/resourceName";
/// Annotation of a `NetworkAttachmentDefinition`: the network that it was created for.
pub const OWNER_ANNOTATION: &str = "sriovnetwork.openshift.io/owner-ref";
/// Annotation of a network: the namespace of its `NetworkAttachmentDefinition`.
pub const LAST_NAMESPACE_ANNOTATION: &str =
    "operator.sriovnetwork.openshift.io/last-network-namespace";
/// The annotation in which Multus lists the interfaces of a pod.
pub(crate) const NETWORK_STATUS: &str = "k8s.v1.cni.cncf.io/network-status";

// The installation

/// An annotation of the Secrets that cert-manager writes.
pub(crate) const CERT_MANAGER_CERTIFICATE: &str = "cert-manager.io/certificate-name";
/// Annotation of the list of supported NICs: the PCI ids of the last OLM bundle. The operator adds
/// each NIC only once, so that a NIC stays away after a user has removed it.
pub(crate) const BUNDLED_NICS: &str = "sriovnetwork.openshift.io/bundled-nics";
/// The annotation that names the operator's namespace on a cluster-scoped object without an owner.
pub const INSTALLATION_ANNOTATION: &str = "sriovnetwork.openshift.io/operator-namespace";
/// Annotation of a webhook configuration: OpenShift's service CA writes `caBundle`.
pub(crate) const INJECT_SERVICE_CA: &str = "service.beta.openshift.io/inject-cabundle";
/// On a node state: the policies in a spec that the upstream operator 1.7 has written.
pub(crate) const POLICY_REVISIONS: &str = "sriovnetwork.openshift.io/policy-revisions";
/// On a node state: the pool in such a spec.
pub(crate) const POOL_REVISION: &str = "sriovnetwork.openshift.io/pool-revision";
