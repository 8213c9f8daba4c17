"""The NIC under test, and the objects that the suite creates for it."""

from dataclasses import dataclass

from .kubectl import Json

# The name of the policy, the network and the namespace of the pods.
NAME = "sriov-e2e-hardware"
RESOURCE = "e2e_hardware"
# RFC 5737 reserves these addresses, so that no real network has them.
SUBNET = "192.0.2.0/24"
FIRST_VFS = 2
CHANGED_VFS = 4
HOST_POD = "host"
VF_PODS = ("ping", "pong")
HOSTNAME_LABEL = "kubernetes.io/hostname"
POLICIES = "sriovnetworknodepolicies.sriovnetwork.openshift.io"
NETWORKS = "sriovnetworks.sriovnetwork.openshift.io"
NODE_STATES = "sriovnetworknodestates.sriovnetwork.openshift.io"
ATTACHMENTS = "network-attachment-definitions.k8s.cni.cncf.io"


@dataclass(frozen=True)
class Settings:
    """The choices of the user."""

    node: str
    nic: str
    pod_image: str
    refused_mtu: int
    # The longest wait for one change, in seconds.
    timeout: int


@dataclass(frozen=True)
class Target:
    """The settings, with the facts about the cluster before the first change."""

    settings: Settings
    # The namespace of the operator.
    namespace: str
    # The value of the label kubernetes.io/hostname, which can differ from the name of the node.
    hostname: str
    # The entry of the NIC in the status of the node state.
    nic: Json

    def policy(self, vfs: int, mtu: int | None = None) -> Json:
        """Returns the policy, which selects only the NIC under test."""
        spec = {
            "nodeSelector": {HOSTNAME_LABEL: self.hostname},
            "nicSelector": {"pfNames": [self.settings.nic]},
            "resourceName": RESOURCE,
            "numVfs": vfs,
        }
        return self._resource("SriovNetworkNodePolicy", spec if mtu is None else {**spec, "mtu": mtu})

    def network(self) -> Json:
        """Returns the network of the pods with VFs."""
        ipam = f'{{"type": "host-local", "subnet": "{SUBNET}"}}'
        return self._resource("SriovNetwork", {"networkNamespace": NAME, "resourceName": RESOURCE, "ipam": ipam})

    def vf_pod(self, name: str) -> Json:
        """Returns a pod in the network, without the request for its VF."""
        pod = self._pod(name, "NET_RAW")
        pod["metadata"]["annotations"] = {"k8s.v1.cni.cncf.io/networks": NAME}
        return pod

    def host_pod(self) -> Json:
        """Returns the pod that reads and restores the NIC. It has no VF, so a drain for VFs must not evict it."""
        pod = self._pod(HOST_POD, "NET_ADMIN")
        pod["spec"]["hostNetwork"] = True
        return pod

    def _resource(self, kind: str, spec: Json) -> Json:
        metadata = {"name": NAME, "namespace": self.namespace}
        return {"apiVersion": "sriovnetwork.openshift.io/v1", "kind": kind, "metadata": metadata, "spec": spec}

    def _pod(self, name: str, capability: str) -> Json:
        container = {
            "name": "shell",
            "image": self.settings.pod_image,
            "command": ["sleep", "86400"],
            "securityContext": {"runAsUser": 0, "capabilities": {"add": [capability]}},
        }
        spec = {
            "nodeSelector": {HOSTNAME_LABEL: self.hostname},
            "tolerations": [{"operator": "Exists"}],
            "automountServiceAccountToken": False,
            "terminationGracePeriodSeconds": 1,
            "containers": [container],
        }
        return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": NAME}, "spec": spec}


def pod_namespace() -> Json:
    """Returns the namespace of the pods. Its label allows the host network."""
    labels = {"pod-security.kubernetes.io/enforce": "privileged"}
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAME, "labels": labels}}
