//! The table of the known errors. Its texts are those of libcni, Multus 4, Whereabouts v0.9, the
//! IPAM plugins host-local, static and dhcp, sriov-cni v2.10.0, ib-sriov-cni v1.3.0, ovs-cni
//! v0.39.0 and rdma-cni v1.6.0.
//!
//! A program wraps the error of the program that it calls. So a text must come from the innermost
//! error, or stand after the more exact ones. The thick Multus also quotes its own configuration,
//! so the name of one of its settings is no text.
//!
//! | program | source of most texts |
//! | --- | --- |
//! | libcni | `pkg/invoke` |
//! | Multus | `pkg/multus/multus.go`, `pkg/k8sclient/k8sclient.go` |
//! | Whereabouts | `pkg/storage/kubernetes/ipam.go`, `pkg/config/config.go` |
//! | host-local, static, dhcp | `plugins/ipam` and `pkg/ipam` of containernetworking/plugins |
//! | sriov-cni | `pkg/sriov/sriov.go`, `pkg/config/config.go` |
//! | ib-sriov-cni | `pkg/sriov/sriov.go`, `pkg/utils/rdma.go` |
//! | ovs-cni | `pkg/plugin/plugin.go` |
//! | rdma-cni | `cmd/rdma/main.go` |

use self::ErrorPlace::{Network, Pod, Programs, Vfs};

/// An error with its cause and what the user can do.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SandboxError {
    /// A message with this cause contains one of these texts.
    pub(super) texts: &'static [&'static str],
    pub(crate) place: ErrorPlace,
    /// True if the error also occurs for a while on a busy node, or while a program restarts.
    pub(crate) can_pass: bool,
    pub(super) cause: &'static str,
    pub(super) remedy: &'static str,
}

/// The place where the user finds the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorPlace {
    /// The manifest of the pod.
    Pod,
    /// The configuration of the network.
    Network,
    /// The other network programs on the node.
    Programs,
    /// The VFs of the node.
    Vfs,
}

impl SandboxError {
    /// Returns the cause and the remedy.
    pub(crate) fn advice(&self) -> String {
        format!("{}. {}", self.cause, self.remedy)
    }
}

const fn lasting(
    place: ErrorPlace,
    texts: &'static [&'static str],
    cause: &'static str,
    remedy: &'static str,
) -> SandboxError {
    SandboxError {
        texts,
        place,
        can_pass: false,
        cause,
        remedy,
    }
}

const fn passing(
    place: ErrorPlace,
    texts: &'static [&'static str],
    cause: &'static str,
    remedy: &'static str,
) -> SandboxError {
    SandboxError {
        can_pass: true,
        ..lasting(place, texts, cause, remedy)
    }
}

/// The first error with a text that a message contains applies.
pub(super) const SANDBOX_ERRORS: &[SandboxError] = &[
    // The container runtime and libcni.
    lasting(
        Programs,
        &["failed to find plugin \"multus"],
        "The container runtime searches another directory than the one into which Multus is \
         installed",
        "Let bin_dir of containerd, or plugin_dirs of CRI-O, name the directory of Multus. It is \
         usually /opt/cni/bin, but the containerd of Debian uses /usr/lib/cni",
    ),
    lasting(
        Network,
        &["failed to find plugin"],
        "The directory of the CNI plugins on the node lacks a plugin that the network names",
        "Install the plugin, for example that of spec.ipam. For the plugins of the operator, set \
         SRIOV_CNI_BIN_PATH to the directory that Multus uses",
    ),
    lasting(
        Network,
        &[
            "incompatible CNI versions",
            "unsupported CNI result version",
        ],
        "A plugin on the node does not support the cniVersion of the network",
        "Update the plugin, for example that of spec.ipam or spec.metaPlugins. The networks of the \
         operator need plugins for version 1.0.0",
    ),
    passing(
        Programs,
        &["cni plugin not initialized", "no CNI configuration file in"],
        "The container runtime has no CNI configuration",
        "Check that the pods of the cluster network and of Multus run on the node",
    ),
    // Multus.
    lasting(
        Pod,
        &["namespace isolation enabled"],
        "Multus isolates namespaces, and the pod selects a network of another namespace",
        "Select a network whose networkNamespace is the namespace of the pod. An administrator can \
         also add the other namespace to globalNamespaces of Multus",
    ),
    passing(
        Pod,
        &["cannot find a network-attachment-definition"],
        "Multus does not find the NetworkAttachmentDefinition of a network",
        "Correct the name in the annotation of the pod, or create the network for this namespace. \
         If the network exists, read its condition Ready. If the error ends with Unauthorized, \
         forbidden or a timeout, Multus cannot read from the API server, so check its pod",
    ),
    lasting(
        Pod,
        &[
            "failed to mac:",
            "failed to parse mac address",
            "failed to parse MAC address",
        ],
        "The pod asks for an invalid MAC address",
        "Write mac in the network annotation as in 02:00:00:00:00:01",
    ),
    lasting(
        Pod,
        &[
            "failed to validate infiniband GUID",
            "invalid guid",
            "failed to parse guid",
        ],
        "The pod asks for an invalid GUID",
        "Write infiniband-guid in the network annotation as eight bytes with colons, which are not \
         all zero",
    ),
    lasting(
        Pod,
        &[
            "failed to parse CIDR",
            "failed to parse IP address",
            "cannot understand ip",
        ],
        "The pod asks for an invalid IP address",
        "Write each entry of ips in the network annotation as in 192.0.2.1/24",
    ),
    lasting(
        Pod,
        &["more than one default network"],
        "The pod selects several default networks",
        "Name only one in the annotation v1.multus-cni.io/default-network",
    ),
    lasting(
        Pod,
        &["does not support ECMP"],
        "Several networks of the pod ask for the default route",
        "Keep default-route in only one element of the network annotation",
    ),
    lasting(
        Pod,
        &["parsePodNetworkAnnotation:", "parsePodNetworkObjectName:"],
        "Multus cannot parse the network annotation of the pod",
        "Write each element as [namespace/]name[@interface] without empty elements, or write a \
         JSON list. A name with dots needs the JSON form",
    ),
    lasting(
        Pod,
        &["validateIfName: interface name"],
        "Two networks of the pod have the same interface name",
        "Give each network its own name after the @, and do not use eth0",
    ),
    lasting(
        Network,
        &["GetCNIConfigFromFile"],
        "The NetworkAttachmentDefinition has no spec.config, and the node has no CNI configuration \
         with its name",
        "Set spec.config, or let a network of the operator create the definition",
    ),
    lasting(
        Network,
        &[
            "getCNIConfigFromSpec",
            "LoadDelegateNetConf",
            "missing 'type'",
        ],
        "The configuration of the network is no valid JSON, or a plugin in it has no type",
        "Correct spec.config of the NetworkAttachmentDefinition, or spec.metaPlugins of its \
         network",
    ),
    passing(
        Programs,
        &[
            "readinessindicatorfile @",
            "readinessindicatorfile on CNI DEL",
            "failed to get clusterNetwork",
        ],
        "Multus does not find the configuration of the cluster network",
        "Check that the pod of the cluster network runs on the node, and that \
         readinessindicatorfile and clusterNetwork of Multus name its configuration",
    ),
    passing(
        Programs,
        &[
            "(shim): failed to send CNI request",
            "(shim): timed out waiting",
        ],
        "The daemon of Multus does not answer on the node",
        "Check that its pod runs. If the pod is OOMKilled, increase its memory limit",
    ),
    passing(
        Programs,
        &[
            "error waiting for pod",
            "error getting k8s client",
            "error setting the networks status",
        ],
        "Multus cannot read or update the pod in the API server",
        "After Unauthorized, restart the pod of Multus on the node, so that it writes a new token. \
         After forbidden, correct its ClusterRole. Otherwise, check the path from the node to the \
         API server",
    ),
    passing(
        Programs,
        &[
            "failed to get a ResourceClient instance",
            "failed to get resourceMap from ResourceClient",
        ],
        "Multus cannot ask the kubelet for the devices of the pod",
        "Check that the kubelet has its directory pod-resources in /var/lib/kubelet, and that the \
         daemon of Multus mounts it",
    ),
    passing(
        Pod,
        &["failed to get resourceMap from DRA client"],
        "Multus cannot find the devices of a ResourceClaim of the pod",
        "Check that the claim is allocated and comes from a template, and that Multus may read \
         resourceclaims and resourceslices",
    ),
    // Whereabouts.
    passing(
        Network,
        &["Could not allocate IP in range"],
        "The Whereabouts range of the network has no free address",
        "Enlarge the range in spec.ipam of the network. If deleted pods keep addresses in `kubectl \
         get ippools.whereabouts.cni.cncf.io -A -o yaml`, check that the reconciler of Whereabouts \
         runs",
    ),
    passing(
        Programs,
        &["time limit exceeded while waiting to become leader"],
        "Whereabouts did not get its Lease in time, because many pods start at once or because it \
         cannot reach the API server",
        "The kubelet tries again. If the error stays, restart the pod of Whereabouts on the node, \
         and check that it may update Leases",
    ),
    lasting(
        Network,
        &[
            "is invalid: metadata.name",
            "k8s get error: invalid resource name",
        ],
        "Whereabouts cannot use network_name in the names of its objects",
        "Use only lowercase letters, digits and - for network_name in spec.ipam of the network",
    ),
    passing(
        Programs,
        &[
            "ippools.whereabouts",
            "k8s get error",
            "k8s create error",
            "k8s get OverlappingRangeIPReservation error",
        ],
        "Whereabouts cannot read or write its objects in the API server",
        "Apply the CRDs and the ClusterRole of your version of Whereabouts. After Unauthorized, \
         restart its pod on the node, so that it writes a new token. After a timeout, check the \
         load of the API server and the connection of the node",
    ),
    passing(
        Programs,
        &[
            "config file not found",
            "not configured the storage engine",
            "flat configuration file",
            "LoadIPAMConfig Flatfile",
            "failed to create Kubernetes IPAM manager",
        ],
        "Whereabouts has no usable configuration or kubeconfig on the node",
        "Check that its pod runs on the node, and writes the directory whereabouts.d into the \
         directory of the CNI configurations",
    ),
    lasting(
        Network,
        &[
            "nodeslicepools.whereabouts",
            "no allocated node slice for node",
        ],
        "Whereabouts has no slice of the range for the node",
        "Check that its node slice controller runs, and that the range has a slice of \
         node_slice_size for each node",
    ),
    // host-local and static. Whereabouts has some of the same texts.
    lasting(
        Network,
        &["no IP addresses available in range set"],
        "The IPAM range of the network has no free address on the node",
        "Enlarge the range in spec.ipam of the network. If deleted pods keep addresses, remove \
         their files in /var/lib/cni/networks on the node",
    ),
    lasting(
        Pod,
        &["is not available in range set"],
        "Another pod on the node has the address that this pod asks for",
        "Choose another address in ips of the network annotation, or wait until the other pod is \
         gone",
    ),
    lasting(
        Pod,
        &[
            "failed to allocate all requested IPs",
            "is subnet's gateway",
            "not in range set",
        ],
        "The pod asks for the address of the gateway, or for one outside of the IPAM range",
        "Choose another address in ips of the network annotation",
    ),
    lasting(
        Pod,
        &["duplicate allocation is not allowed"],
        "host-local still has an address of an earlier attempt for this interface",
        "Create the pod again",
    ),
    lasting(
        Network,
        &["too small to allocate from", "has no usable IP addresses"],
        "The subnet of the network is too small for a pod",
        "Use a shorter prefix in spec.ipam of the network, such as /24",
    ),
    lasting(
        Network,
        &["Network has host bits set"],
        "The subnet of the network is written with a host address, such as 192.0.2.1/24",
        "In spec.ipam of the network, use the network address that the message suggests",
    ),
    lasting(
        Pod,
        &["in CIDR notation"],
        "An address for the IPAM plugin static has no prefix length",
        "Write it as in 192.0.2.1/24, in ips of the network annotation or in spec.ipam of the \
         network",
    ),
    lasting(
        Network,
        &["more than 1 address per family"],
        "The cniVersion of the network allows only one address of each IP family",
        "Set cniVersion in the NetworkAttachmentDefinition to 0.3.0 or later",
    ),
    lasting(
        Network,
        &["no IP ranges", "IPAM config missing 'ipam' key"],
        "The IPAM configuration of the network has no range",
        "In spec.ipam of the network, set range for Whereabouts, and subnet or ranges for \
         host-local",
    ),
    lasting(
        Network,
        &[
            "invalid CIDR",
            "invalid range s",
            "invalid gateway address",
            "couldn't parse gateway IP",
            "could not parse exclude range",
            "invalid IP address",
            " overlaps with ",
        ],
        "An address or a range of the network is invalid",
        "In spec.ipam of the network, correct the value that the message names. A subnet needs its \
         prefix length, its start and end must be inside it, and ranges must not overlap. \
         Whereabouts needs range instead of subnet",
    ),
    lasting(
        Pod,
        &["IPAM plugin returned missing IP config"],
        "The IPAM plugin has no address for the pod",
        "With static, set ips in the network annotation and {\"ips\": true} in spec.capabilities \
         of the network. With Whereabouts, set range in spec.ipam",
    ),
    lasting(
        Network,
        &["failed to add route"],
        "The kernel rejects a route of the network, because the pod already has it or cannot reach \
         its gateway",
        "Correct routes and gateway in spec.ipam of the network. For the default route, use \
         default-route in the network annotation",
    ),
    lasting(
        Network,
        &[
            "failed to add IP addr",
            "failed to enable IPv6",
            "failed to settle addresses",
        ],
        "The kernel rejects an address of the pod",
        "Check that the pod gets the address only once, and that no other host has it. For IPv6, \
         check that the node has it enabled",
    ),
    // dhcp.
    passing(
        Programs,
        &["error dialing DHCP daemon"],
        "The daemon of the IPAM plugin dhcp does not run on the node",
        "Run `dhcp daemon` of the CNI plugins on each node, for example as a DaemonSet",
    ),
    lasting(
        Network,
        &["Can not parse option", "value too long for option"],
        "A DHCP option of the network is invalid",
        "Correct request or provide in spec.ipam of the network",
    ),
    lasting(
        Network,
        &["Subnet Mask not found"],
        "The DHCP server sends no subnet mask",
        "Let the server send it, and do not set skipDefault in spec.ipam of the network",
    ),
    passing(
        Network,
        &["error calling DHCP.Allocate"],
        "The pod got no lease from a DHCP server",
        "Check that the NIC has a link, that the switch port carries the VLAN of the network, and \
         that the server has a free address",
    ),
    lasting(
        Network,
        &["ipam type dhcp is not supported"],
        "The CNI plugin for InfiniBand does not support DHCP",
        "Use another type in spec.ipam of the network, such as whereabouts",
    ),
    // The reset of a VF by sriov-cni or ib-sriov-cni, whose inner errors resemble those below.
    passing(
        Vfs,
        &[
            "error obtaining VF ID",
            "error reseting VF",
            "error resetting VF",
        ],
        "The CNI plugin cannot reset the VF, usually because the VFs of the NIC have changed while \
         the pod ran",
        "Wait until the node has its VFs again. The kubelet tries again. If the error stays, \
         remove the files of the pod in /var/lib/cni/sriov or /var/lib/cni/ib-sriov on the node",
    ),
    // ib-sriov-cni and rdma-cni.
    lasting(
        Vfs,
        &["GUID is not valid"],
        "The InfiniBand VF has no GUID, and the pod does not specify one",
        "Let the config daemon create the VFs again. The command explain node prints the steps",
    ),
    passing(
        Programs,
        &["ib-kubernetes"],
        "The network expects ib-kubernetes, which has not given the pod its GUID",
        "Check that ib-kubernetes runs and reaches the subnet manager, or remove \
         ibKubernetesEnabled from the network",
    ),
    lasting(
        Vfs,
        &["failed to add node guid", "failed to add port guid"],
        "The NIC does not accept the GUID of the VF",
        "Check that the port is an InfiniBand port. An Ethernet port needs a SriovNetwork",
    ),
    lasting(
        Network,
        &["expecting it to be set to exclusive"],
        "The network moves the RDMA device into the pod, but the node has the RDMA mode shared",
        "Set rdmaMode: exclusive in the pool, or remove the plugin rdma or rdmaIsolation from the \
         network",
    ),
    lasting(
        Vfs,
        &[
            "more than one RDMA device",
            "no RDMA devices found",
            "failed to get RDMA device",
            "failed to get RDMA subsystem",
        ],
        "The VF does not have exactly one RDMA device on the node",
        "Set isRdma: true and deviceType: netdevice in the policy, and check that `rdma link show` \
         on the node lists the VF. Otherwise, remove the plugin rdma or rdmaIsolation from the \
         network",
    ),
    lasting(
        Network,
        &["called as part of a plugin chain"],
        "The plugin rdma is the first plugin of the network",
        "Put it after the plugin that adds the interface, as spec.metaPlugins of a network does",
    ),
    passing(
        Vfs,
        &["failed to move RDMA dev"],
        "The kernel does not move the RDMA device of the VF, usually because an earlier pod still \
         has it",
        "Wait until the earlier pod is gone. The kubelet tries again",
    ),
    lasting(
        Network,
        &["vfioPciMode is enabled", "requires vfioPciMode"],
        "vfioPciMode of the network does not fit the driver of the device",
        "Set deviceType: vfio-pci in the policy, or remove vfioPciMode from the network",
    ),
    lasting(
        Vfs,
        &["failed to detect VF"],
        "The InfiniBand VF has no interface on the node",
        "Set deviceType: netdevice in the policy, and check that the module ib_ipoib is loaded. \
         For vfio-pci, use an ib-sriov-cni after v1.3.0",
    ),
    // ovs-cni.
    passing(
        Programs,
        &["failed to connect to ovsdb"],
        "The CNI plugin cannot reach Open vSwitch on the node",
        "Install and start Open vSwitch on the node, and check that its socket is \
         /var/run/openvswitch/db.sock",
    ),
    lasting(
        Vfs,
        &[
            "failed to resolve uplink name",
            "failed to find VF representor",
            "cant get uplink",
        ],
        "The VF has no representor, because its NIC is not in switchdev mode",
        "Set eSwitchMode: switchdev in the policy, or use a SriovNetwork",
    ),
    lasting(
        Network,
        &[
            "failed to find bridge",
            "failed to get bridge name",
            "is not found in OVS",
        ],
        "The node lacks the OVS bridge of the network, or no bridge has the NIC as a port",
        "Correct spec.bridge of the network. Or let the policy create the bridge, with \
         spec.bridge.ovs and the feature gate manageSoftwareBridges",
    ),
    lasting(
        Network,
        &[
            "incorrect trunk",
            "in trunk parameter",
            "trunk parameter is misconfigured",
        ],
        "The trunk of the network is invalid",
        "Give each entry of spec.trunk an id, or minID and maxID in this order, with VLANs from 1 \
         to 4094",
    ),
    passing(
        Programs,
        &["state is not up, try increasing"],
        "The port of the pod did not come up in Open vSwitch in time",
        "Read the errors in `ovs-vsctl show` on the node. On a slow node, increase \
         link_state_check_retries in the configuration of ovs-cni",
    ),
    lasting(
        Network,
        &["failed to set MTU on"],
        "The interface does not accept the MTU of the network",
        "Decrease spec.mtu of the network, or increase mtu in the policy",
    ),
    lasting(
        Vfs,
        &["vdpa devices", "unknown vdpa device type"],
        "The VF does not have exactly one vDPA device of a supported type",
        "Check vdpaType in the policy, and that `vdpa dev show` on the node lists the VF once",
    ),
    // sriov-cni. The other plugins have some of the same texts.
    lasting(
        Pod,
        &[
            "VF pci addr is required",
            "vf pci addr is required",
            "deviceID is required",
            "attribute is required for rdma CNI",
        ],
        "The pod has no device for one of its networks",
        "Its containers must request the resource of the network, and the \
         NetworkAttachmentDefinition must name the resource",
    ),
    lasting(
        Vfs,
        &["is already allocated"],
        "The CNI plugin still reserves the VF for an earlier pod or for another network of this \
         pod",
        "Wait until the earlier pod is gone. The kubelet tries again. If the VFs have moved from \
         another resource, delete the pods of that resource",
    ),
    lasting(
        Vfs,
        &[
            "failed to get VF information",
            "failed to lookup master",
            "failed to find vf ",
        ],
        "The device of the pod is no VF of a NIC on the node, for example because the VFs have \
         changed",
        "Create the pod again. If the error stays, check that the resource has VFs and no PFs",
    ),
    passing(
        Vfs,
        &[
            "does not have a interface name or a dpdk driver",
            "failed to detect if VF",
            "Failed to get VF netdevice",
            "error getting VF netdevice",
            "failed to get one netdevice interface",
        ],
        "The VF has no interface on the node, because an earlier pod still has it or because it \
         has no driver",
        "Wait until the earlier pod is gone. If the error stays, check that the node has the \
         driver of the VFs, and read `dmesg` there",
    ),
    lasting(
        Network,
        &["LoadConf(): vlan", "LoadConf(): non-zero vlan"],
        "The VLAN settings of the network are invalid",
        "Use a vlan from 0 to 4094 and a vlanQoS from 0 to 7. vlanQoS and vlanProto need a vlan \
         other than 0",
    ),
    lasting(
        Network,
        &["invalid link_state value"],
        "The link state of the network is invalid",
        "Set linkState of the network to auto, enable or disable",
    ),
    lasting(
        Network,
        &["vlan configuration - id"],
        "The NIC does not accept the VLAN settings of the network",
        "An InfiniBand port needs a SriovIBNetwork. For Ethernet, remove vlanProto or vlanQoS \
         from the network, because not all drivers support them. In switchdev mode, set the VLAN \
         in an OVSNetwork",
    ),
    lasting(
        Network,
        &["min_tx_rate to"],
        "The NIC does not accept the rates of the network",
        "Remove minTxRate, which not all drivers support, and keep maxTxRate below the speed of \
         the link",
    ),
    lasting(
        Network,
        &["spoofchk flag to", "trust flag to", "link state to"],
        "The NIC does not support spoofChk, trust or linkState of the network",
        "Remove the setting that the message names from the network",
    ),
    lasting(
        Pod,
        &[
            "failed to set MAC address",
            "failed to set netlink MAC address",
        ],
        "The NIC does not accept the MAC address of the pod",
        "Choose a unicast address that no other VF of the NIC has, as mac in the network \
         annotation. Some drivers also need trust: \"on\" in the network",
    ),
    passing(
        Vfs,
        &["waiting to acquire exclusive lock"],
        "Another call of the CNI plugin still works on the VF",
        "The kubelet tries again. If the error stays, look for errors of the driver in `dmesg` on \
         the node",
    ),
    // Each plugin decodes its configuration.
    lasting(
        Network,
        &["json: cannot unmarshal"],
        "A value in the configuration of the network has the wrong type, such as a number in \
         quotes",
        "Correct the field that the message names. It is in spec.ipam, spec.metaPlugins or the \
         NetworkAttachmentDefinition",
    ),
];
