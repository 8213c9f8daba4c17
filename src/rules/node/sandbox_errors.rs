//! The errors of CNI plugins with a known cause. The kubelet quotes them in the Event
//! `FailedCreatePodSandBox`.

use super::config_daemon::known_errors::KnownError;

/// The errors of libcni, the IPAM plugin host-local, sriov-cni v2.10.0, ib-sriov-cni v1.3.0 and
/// rdma-cni. The first one whose text a message contains applies.
const SANDBOX_ERRORS: &[KnownError] = &[
    KnownError {
        text: "failed to find plugin \"multus",
        cause: "The container runtime searches another directory than the one into which Multus is installed",
        remedy: "Let bin_dir of containerd, or plugin_dirs of CRI-O, name the directory of Multus. It is usually /opt/cni/bin, but the containerd of Debian uses /usr/lib/cni",
    },
    KnownError {
        text: "failed to find plugin",
        cause: "The directory of the CNI plugins on the node lacks a plugin that the network names",
        remedy: "Install the plugin, for example that of spec.ipam. For the plugins of the operator, set SRIOV_CNI_BIN_PATH to the directory that Multus uses",
    },
    KnownError {
        text: "no IP addresses available in range set",
        cause: "The IPAM range of the network has no free address on the node",
        remedy: "Enlarge the range in spec.ipam of the network",
    },
    KnownError {
        text: "GUID is not valid",
        cause: "The InfiniBand VF has no GUID, and the pod brings none",
        remedy: "Let the config daemon create the VFs again. The explanation of the node has the steps",
    },
    KnownError {
        text: "expecting it to be set to exclusive",
        cause: "The network moves the RDMA device into the pod, but the node has the RDMA mode shared",
        remedy: "Set rdmaMode: exclusive in the pool, or remove the plugin rdma or rdmaIsolation from the network",
    },
    KnownError {
        text: "is already allocated",
        cause: "The CNI plugin still reserves the VF for an earlier pod or for another network of this pod",
        remedy: "Wait until the earlier pod is gone. The kubelet tries again. If the VFs have moved from another resource, delete the pods of that resource",
    },
];

/// Returns the known error that the message of an Event contains.
pub(crate) fn find(message: &str) -> Option<&'static KnownError> {
    SANDBOX_ERRORS
        .iter()
        .find(|known| message.contains(known.text))
}
