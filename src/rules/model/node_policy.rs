//! A node policy with parsed selectors, to find the nodes, NICs and virtual functions that it
//! selects.

use std::collections::BTreeMap;

use kube::ResourceExt as _;

use super::nic_selector::NicQuery;
use crate::{
    api::{
        SriovNetworkNodePolicy, SriovNetworkNodePolicySpec,
        annotations::WAIT_FOR_NODES,
        node_policy::{E_SWITCH_LEGACY, E_SWITCH_SWITCHDEV},
    },
    base::{
        field_error::{FieldError, annotation_path},
        fingerprint::stable_hash_of,
        text::non_empty,
    },
};

/// The text that follows the error of a stored policy in Events, conditions and `status`.
pub(crate) const EFFECT_OF_INVALID: &str = "the policy is not applied, and nodes with its virtual \
    functions keep their settings until you correct or delete it";

/// A policy whose selectors and ranges are parsed.
#[derive(Clone, Debug, PartialEq)]
pub struct ParsedPolicy {
    name: Box<str>,
    nics: NicQuery,
    spec: Box<SriovNetworkNodePolicySpec>,
    wait_for_nodes: Result<bool, FieldError>,
    spec_hash: u32,
}

impl ParsedPolicy {
    /// Parses a stored policy. The policy may break other rules of the webhook.
    pub(crate) fn new(policy: &SriovNetworkNodePolicy) -> Result<Self, FieldError> {
        let spec = policy
            .spec
            .as_ref()
            .ok_or_else(|| FieldError::required("spec", "the policy has no spec"))?;
        let name = policy.metadata.name.as_deref().unwrap_or_default();
        let (parsed, errors) = Self::parse(name, spec);
        let wait_for_nodes = policy.annotations().get(WAIT_FOR_NODES);
        match errors.first() {
            None => Ok(parsed.with_wait_for_nodes(wait_for_nodes.map(String::as_str))),
            Some(error) => Err(error.clone()),
        }
    }

    /// Parses a spec. Returns the invalid parts of its NIC selector, and ignores them.
    pub(crate) fn parse(name: &str, spec: &SriovNetworkNodePolicySpec) -> (Self, Vec<FieldError>) {
        let (nics, errors) = NicQuery::new(&spec.nic_selector, vf_count(spec));
        let parsed = Self {
            name: name.into(),
            nics,
            spec: Box::new(spec.clone()),
            wait_for_nodes: Ok(false),
            spec_hash: stable_hash_of(spec),
        };
        (parsed, errors)
    }

    /// Returns the policy with this value of [`WAIT_FOR_NODES`].
    pub(crate) fn with_wait_for_nodes(mut self, value: Option<&str>) -> Self {
        self.wait_for_nodes = parse_wait_for_nodes(value);
        self
    }

    /// Returns true if the policy may exist before its nodes. An invalid annotation counts as
    /// missing, so that it changes no node.
    pub(crate) fn may_wait_for_nodes(&self) -> bool {
        self.wait_for_nodes == Ok(true)
    }

    /// Returns the error in the annotation [`WAIT_FOR_NODES`].
    pub(crate) fn annotation_error(&self) -> Option<&FieldError> {
        self.wait_for_nodes.as_ref().err()
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn uses_vfio(&self) -> bool {
        self.spec().device_type.as_deref() == Some("vfio-pci")
    }

    pub(crate) fn uses_vdpa(&self) -> bool {
        non_empty(self.spec.vdpa_type.as_ref()).is_some()
    }

    /// Returns a text that changes with the spec. A replaced policy with the same spec keeps it.
    pub(crate) fn version(&self) -> String {
        format!("{:08x}", self.spec_hash)
    }

    pub(crate) fn node_selector(&self) -> &BTreeMap<String, String> {
        &self.spec.node_selector
    }

    pub fn nics(&self) -> &NicQuery {
        &self.nics
    }

    /// Returns the spec as the user wrote it.
    pub fn spec(&self) -> &SriovNetworkNodePolicySpec {
        &self.spec
    }

    /// Returns the priority, where 0 wins. The webhook sets 99 if the user sets none. A policy that
    /// was stored without the webhook has no priority, which means 0, as for the upstream operator.
    pub fn priority(&self) -> i64 {
        self.spec.priority.unwrap_or_default()
    }

    /// Compares two policies. The greater one wins where both select a NIC.
    pub(crate) fn compare_strength(&self, other: &Self) -> std::cmp::Ordering {
        let by_priority = other.priority().cmp(&self.priority());
        by_priority.then_with(|| self.name().cmp(other.name()))
    }

    /// Returns `numVfs`, or 0 if it is negative.
    pub(crate) fn vf_count(&self) -> u32 {
        vf_count(&self.spec)
    }

    /// Returns the MTU, if one is set.
    pub fn mtu(&self) -> Option<i64> {
        self.spec.mtu.filter(|mtu| *mtu != 0)
    }

    /// Returns the link type, if one is set.
    pub(crate) fn link_type(&self) -> Option<&str> {
        non_empty(self.spec.link_type.as_ref())
    }

    /// Returns the mode of the embedded switch.
    pub(crate) fn e_switch_mode(&self) -> &str {
        non_empty(self.spec.e_switch_mode.as_ref()).unwrap_or(E_SWITCH_LEGACY)
    }

    /// Returns true if the operator does not manage the physical functions.
    pub(crate) fn is_externally_managed(&self) -> bool {
        self.spec.externally_managed.unwrap_or_default()
    }

    /// Returns true if the device plugin does not report the NUMA topology.
    pub(crate) fn is_topology_excluded(&self) -> bool {
        self.spec.exclude_topology.unwrap_or_default()
    }
}

/// Parses the value of [`WAIT_FOR_NODES`].
pub(crate) fn parse_wait_for_nodes(value: Option<&str>) -> Result<bool, FieldError> {
    match value {
        Some("true") => Ok(true),
        Some("false") | None => Ok(false),
        Some(value) => Err(FieldError::invalid(
            annotation_path(WAIT_FOR_NODES),
            value,
            "must be \"true\" or \"false\"",
        )),
    }
}

/// Returns true if a link type means Ethernet.
pub(crate) fn is_ethernet(link_type: &str) -> bool {
    link_type.eq_ignore_ascii_case("eth")
}

/// Returns true if a policy attaches its NICs to a software bridge.
pub(crate) fn has_bridge(spec: &SriovNetworkNodePolicySpec) -> bool {
    spec.bridge
        .as_ref()
        .is_some_and(|bridge| bridge.ovs.is_some())
}

/// Returns why the software bridge of a policy cannot be created: it needs an Ethernet NIC in
/// switchdev mode that the operator manages. Returns nothing if the policy asks for no bridge.
pub(crate) fn bridge_errors(spec: &SriovNetworkNodePolicySpec) -> Vec<FieldError> {
    let mut errors = Vec::new();
    if !has_bridge(spec) {
        return errors;
    }
    let mode = non_empty(spec.e_switch_mode.as_ref()).unwrap_or(E_SWITCH_LEGACY);
    if mode != E_SWITCH_SWITCHDEV {
        let detail = "must be switchdev with bridge.ovs";
        errors.push(FieldError::invalid("spec.eSwitchMode", mode, detail));
    }
    if let Some(link) = non_empty(spec.link_type.as_ref()).filter(|link| !is_ethernet(link)) {
        let detail = "must be eth or ETH with bridge.ovs";
        errors.push(FieldError::invalid("spec.linkType", link, detail));
    }
    if spec.externally_managed == Some(true) {
        let detail = "must not be set with externallyManaged, because the operator cannot attach \
            a PF that it does not manage";
        errors.push(FieldError::forbidden("spec.bridge.ovs", detail));
    }
    errors
}

fn vf_count(spec: &SriovNetworkNodePolicySpec) -> u32 {
    u32::try_from(spec.num_vfs.max(0)).unwrap_or(u32::MAX)
}
