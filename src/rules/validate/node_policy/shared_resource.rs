//! Compares a policy with the other policies of its resource. The device plugin of a node has one
//! setting for the whole resource, which comes from the strongest policy with VFs on this node.

use std::collections::BTreeMap;

use crate::{
    base::{
        field_error::FieldError,
        text::{ShortList, non_empty, quote},
    },
    rules::{
        model::{ParsedPolicy, nic_selector::Nic},
        node_state::misfit::{filter_conflict, have_vfs},
        validate::{Validation, WarningKind},
    },
};

/// The most merges of two policies, so that a review stays fast. The condition of a policy names a
/// conflict on the other nodes.
const MAX_MERGES: usize = 1_000;

/// The policies of the same resource with other settings, each with the nodes on which both
/// policies have VFs.
pub(super) struct SharedResource<'a> {
    policy: &'a ParsedPolicy,
    others: BTreeMap<&'a str, (&'a ParsedPolicy, ShortList)>,
    /// The result of [`have_vfs`] for each other policy and list of NICs.
    merged: BTreeMap<(&'a str, *const Nic), bool>,
}

impl<'a> SharedResource<'a> {
    pub(super) fn new(policy: &'a ParsedPolicy) -> Self {
        Self {
            policy,
            others: BTreeMap::new(),
            merged: BTreeMap::new(),
        }
    }

    pub(super) fn has_finding(&self) -> bool {
        !self.others.is_empty()
    }

    /// Compares the policy with the others that select a node. One resource can have other settings
    /// on other hardware.
    pub(super) fn compare(&mut self, node: &str, nics: &'a [Nic], others: &[&'a ParsedPolicy]) {
        let own = self.policy;
        for other in others {
            let is_shared = other.spec().resource_name == own.spec().resource_name;
            if !is_shared || differing_fields(own, other).next().is_none() {
                continue;
            }
            // Nodes with the same hardware share one list of NICs.
            let key = (other.name(), nics.as_ptr());
            if self.merged.len() < MAX_MERGES {
                self.merged
                    .entry(key)
                    .or_insert_with(|| have_vfs([own, other], nics));
            }
            if self.merged.get(&key) == Some(&true) {
                let entry = self.others.entry(other.name());
                let (_, nodes) = entry.or_insert_with(|| (other, ShortList::default()));
                nodes.add(|| format!("node {node}"));
            }
        }
    }

    /// Denies the policy if the resource would lose the VFs of one policy, and warns about other
    /// differences.
    pub(super) fn report(&self, validation: &mut Validation) {
        let own = self.policy;
        for (other, nodes) in self.others.values() {
            let name = quote(other.name());
            let nodes = nodes.join("; ");
            if let Some((field, cause)) = filter_conflict(own, other) {
                let detail = format!("{cause}: {nodes}");
                validation.add_conflict(|| FieldError::forbidden(field, detail));
                continue;
            }
            for field in differing_fields(own, other) {
                let effect = if field == "deviceType" {
                    "a pod can get a VF of either type"
                } else if other.compare_strength(own).is_gt() {
                    "its value applies"
                } else {
                    "the value of this policy applies"
                };
                validation.add_warning_of(WarningKind::pair_with(other.name()), format!(
                    "spec.{field}: policy {name} has another value for the same resourceName, and {effect}: {nodes}"
                ));
            }
        }
    }
}

fn differing_fields(
    a: &ParsedPolicy,
    b: &ParsedPolicy,
) -> impl Iterator<Item = &'static str> + use<> {
    let a = a.spec();
    let b = b.spec();
    let differs = |a: Option<bool>, b: Option<bool>| a.unwrap_or_default() != b.unwrap_or_default();
    let [a_type, b_type] =
        [a, b].map(|it| non_empty(it.device_type.as_ref()).unwrap_or("netdevice"));
    let fields = [
        ("isRdma", differs(a.is_rdma, b.is_rdma)),
        ("needVhostNet", differs(a.need_vhost_net, b.need_vhost_net)),
        (
            "vdpaType",
            non_empty(a.vdpa_type.as_ref()) != non_empty(b.vdpa_type.as_ref()),
        ),
        ("deviceType", a_type != b_type),
    ];
    fields
        .into_iter()
        .filter_map(|(field, differs)| differs.then_some(field))
}
