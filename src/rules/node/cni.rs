//! The rules with which the CNI plugins check their configuration: sriov-cni v2.10.0, ib-sriov-cni
//! v1.3.0 and ovs-cni v0.39.0. If a plugin rejects the configuration of a network, no pod of this
//! network starts.
//!
//! This file follows `pkg/config/config.go` of sriov-cni, `cmd/ib-sriov-cni/main.go` and
//! `pkg/config/config.go` of ib-sriov-cni, and `pkg/plugin/plugin.go` and `pkg/sriov/sriov.go` of
//! ovs-cni.

use serde_json::{Map, Value};

use crate::{
    api::{OVSNetworkSpec, SriovNetworkSpec, ovs_network::Trunk},
    base::field_error::FieldError,
    rules::model::image_name::ImageName,
};

/// The highest VLAN id of sriov-cni. The CRD has the same limit, but older CRDs allow more.
const MAX_VLAN: i64 = 4094;

/// Returns the errors that sriov-cni finds (`LoadConf`), and those of the kernel when the plugin
/// sets the rates.
pub(crate) fn sriov_errors(spec: &SriovNetworkSpec) -> Vec<FieldError> {
    let mut errors = Vec::new();
    let vlan = spec.vlan.unwrap_or_default();
    if !(0..=MAX_VLAN).contains(&vlan) {
        let detail = format!("must be from 0 to {MAX_VLAN}");
        errors.push(FieldError::invalid("spec.vlan", vlan, detail));
    }
    let needs_vlan = "needs a vlan other than 0, because the CNI plugin rejects it without one";
    if let Some(qos) = spec.vlan_qos.filter(|qos| *qos != 0 && vlan == 0) {
        errors.push(FieldError::invalid("spec.vlanQoS", qos, needs_vlan));
    }
    let proto = spec.vlan_proto.as_deref();
    if let Some(proto) = proto.filter(|it| it.eq_ignore_ascii_case("802.1ad") && vlan == 0) {
        errors.push(FieldError::invalid("spec.vlanProto", proto, needs_vlan));
    }
    if let Some((min, max)) = spec.min_tx_rate.zip(spec.max_tx_rate)
        && max != 0
        && min > max
    {
        let detail = format!("must be at most maxTxRate, which is {max}");
        errors.push(FieldError::invalid("spec.minTxRate", min, detail));
    }
    errors
}

/// Returns the MTU with which a VF returns from a pod of an `OVSNetwork`, if the network changes
/// it. ovs-cni sets the MTU (`setupKernelSriovContIface`), and never restores it.
pub(crate) fn mtu_left_by_ovs(spec: &Value) -> Option<i64> {
    spec["mtu"].as_i64().filter(|mtu| *mtu > 0)
}

/// Returns true for the ovs-cni whose netlink library reads no VFs, so that each pod with one
/// fails.
pub(crate) fn ovs_reads_no_vfs(image: &str) -> bool {
    let name = ImageName::parse(image);
    name.program() == "ovs-cni-plugin" && name.tag == Some("v0.40.0")
}

/// Returns the error that ib-sriov-cni finds (`runIPAMPlugin`).
pub(crate) fn infiniband_error(ipam: &Map<String, Value>) -> Option<FieldError> {
    (plugin_type(ipam)? == "dhcp").then(|| {
        let detail = "the type must not be dhcp, because the CNI plugin for InfiniBand rejects it";
        FieldError::invalid("spec.ipam", "dhcp", detail)
    })
}

/// Returns true if the tag of an image shows an ib-sriov-cni that fails for a VF without a network
/// interface (`LoadDeviceInfo`). An empty image means the default one.
pub(crate) fn infiniband_lacks_vfio(image: &str) -> bool {
    let version = ImageName::parse(image).version();
    image.is_empty() || version.is_some_and(|version| version <= vec![1, 3, 0])
}

/// The setting of a network that moves the RDMA device into the pod. A node with
/// `rdmaMode: exclusive` needs it, and it fails in the other mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RdmaMove {
    /// The plugin `rdma` in `metaPlugins`. rdma-cni lists only Ethernet.
    MetaPlugin,
    /// `rdmaIsolation` of ib-sriov-cni, for which a `SriovIBNetwork` has no field. A move creates
    /// the IP interface again on the host, so it must precede the move of that interface
    /// (`doVFConfig`), which a later plugin cannot do.
    Isolation,
}

impl RdmaMove {
    pub(crate) fn of_link(is_infiniband: bool) -> Self {
        if is_infiniband {
            Self::Isolation
        } else {
            Self::MetaPlugin
        }
    }
}

/// Returns true if `ipam` or `metaPlugins` of a network configures the plugin with this name.
pub(crate) fn has_plugin(field: &str, name: &str) -> bool {
    field.contains(name)
        && serde_json::from_str::<Vec<Map<String, Value>>>(&format!("[{field}]"))
            .is_ok_and(|plugins| plugins.iter().filter_map(plugin_type).any(|it| it == name))
}

/// Returns the errors that ovs-cni finds (`splitVlanIds`).
pub(crate) fn ovs_errors(spec: &OVSNetworkSpec) -> Vec<FieldError> {
    let trunk = spec.trunk.as_deref().unwrap_or_default();
    let reversed = trunk.iter().enumerate().filter_map(|(index, vlans)| {
        let (min, max) = vlans.min_id.zip(vlans.max_id)?;
        (min > max).then(|| {
            let detail = format!("must be at most maxID, which is {max}");
            FieldError::invalid(format!("spec.trunk[{index}].minID"), min, detail)
        })
    });
    let mut errors: Vec<FieldError> = reversed.collect();
    let has_vlan = |vlans: &Trunk| vlans.id.is_some() || has_range(vlans);
    if errors.is_empty() && !trunk.is_empty() && !trunk.iter().any(has_vlan) {
        let detail = "must contain an id, or a range with minID and maxID from 1, because the CNI \
            plugin rejects a trunk without VLANs";
        errors.push(FieldError::invalid("spec.trunk", trunk, detail));
    }
    errors
}

/// Returns a warning for each field that ovs-cni ignores (`CmdAdd`, `splitVlanIds`).
pub(crate) fn ovs_warnings(spec: &OVSNetworkSpec) -> Vec<String> {
    let trunk = spec.trunk.as_deref().unwrap_or_default();
    let mut warnings = Vec::new();
    if !trunk.is_empty() && spec.vlan.is_some_and(|vlan| vlan != 0) {
        warnings.push("spec.vlan: has no effect together with trunk".to_owned());
    }
    for (index, vlans) in trunk.iter().enumerate() {
        if (vlans.min_id.is_some() || vlans.max_id.is_some()) && !has_range(vlans) {
            warnings.push(format!(
                "spec.trunk[{index}]: the range has no effect, because it needs minID and maxID from 1"
            ));
        }
    }
    warnings
}

fn has_range(vlans: &Trunk) -> bool {
    [vlans.min_id, vlans.max_id]
        .into_iter()
        .all(|id| id.is_some_and(|id| id > 0))
}

/// Returns the error that each plugin finds in `ipam`: the type names a program in the directory of
/// the plugins.
pub(crate) fn ipam_error(ipam: &Map<String, Value>) -> Option<FieldError> {
    let name = plugin_type(ipam)?;
    let is_name = name.as_str().is_some_and(|name| !name.contains('/'));
    (!is_name).then(|| {
        let detail = "the type must be the name of an IPAM plugin, such as host-local";
        FieldError::invalid("spec.ipam", name, detail)
    })
}

/// Returns a warning if the plugins ignore `ipam`.
pub(crate) fn ipam_warning(ipam: &Map<String, Value>) -> Option<String> {
    let has_type = plugin_type(ipam).is_some_and(|name| name != "");
    (!ipam.is_empty() && !has_type).then(|| {
        "spec.ipam: has no effect without a \"type\", so that pods get no address".to_owned()
    })
}

/// Returns the error that each plugin finds in `capabilities`, which it decodes as booleans.
pub(crate) fn capabilities_error(capabilities: &Map<String, Value>) -> Option<FieldError> {
    let (name, _) = capabilities
        .iter()
        .find(|(_, value)| !value.is_boolean() && !value.is_null())?;
    let detail = "the value of a capability must be true or false, without quotes";
    Some(FieldError::invalid("spec.capabilities", name, detail))
}

/// Returns the type of a plugin. Go decodes the keys of JSON in any letter case.
fn plugin_type(config: &Map<String, Value>) -> Option<&Value> {
    let types = config
        .iter()
        .filter(|(key, _)| key.eq_ignore_ascii_case("type"));
    types.map(|(_, name)| name).find(|name| !name.is_null())
}
