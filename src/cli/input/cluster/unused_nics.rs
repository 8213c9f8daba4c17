//! Finds the NICs that a policy has probably overlooked: its node gets no VFs of the resource, but
//! has an unused card of the model that the policy uses on other nodes.

use std::collections::{BTreeMap, BTreeSet};

use super::listed_state::ListedNodeState;
use crate::{
    base::text::non_empty,
    rules::{
        model::{ParsedPolicy, nic_selector::Nic},
        node_state::ExpectedNic,
        rollout::stored::NodeStateSummary,
    },
};

/// The vendor and the device ID of a NIC.
type Model = (Box<str>, Box<str>);

/// The models of the NICs that each policy uses.
#[derive(Clone, Debug, Default)]
pub(crate) struct UsedModels(BTreeMap<String, BTreeSet<Model>>);

impl UsedModels {
    pub(crate) fn add(&mut self, state: &ListedNodeState) {
        for (wanted, nic) in state.nics() {
            for policy in wanted.groups().filter_map(|it| it.policy_name.as_ref()) {
                let model = nic.map(|it| (it.vendor.clone(), it.device_id.clone()));
                self.0.entry(policy.clone()).or_default().extend(model);
            }
        }
    }

    /// Returns such NICs of a node that the policy selects.
    pub(crate) fn find_unused<'a>(
        &self,
        policy: &ParsedPolicy,
        state: &'a NodeStateSummary,
    ) -> Vec<&'a Nic> {
        let resource = &policy.spec().resource_name;
        let has_vfs = state.written.resources.iter().any(|it| it == resource);
        let is_matched = || state.nics.iter().any(|nic| policy.nics().is_match(nic));
        let Some(models) = self.0.get(policy.name()) else {
            return Vec::new();
        };
        if has_vfs || is_matched() || !state.renamed_nics().is_empty() {
            return Vec::new();
        }
        let is_unused = |nic: &&Nic| {
            let mut ports = state.nics.iter().filter(|it| card(it) == card(nic));
            models.contains(&(nic.vendor.clone(), nic.device_id.clone()))
                && !ports.any(|it| state.written.nics.contains(it))
        };
        state.nics.iter().filter(is_unused).collect()
    }
}

/// Returns the name of a NIC that a policy has lost, and the unused NICs that can have replaced it.
pub(crate) fn find_successors<'a>(
    policy: &ParsedPolicy,
    state: &'a NodeStateSummary,
) -> Option<(&'a str, Vec<&'a Nic>)> {
    let (resource, selector) = (&policy.spec().resource_name, &policy.spec().nic_selector);
    let is_gone = |name: &&str| !state.nics.iter().any(|it| *it.name == **name);
    let awaited = state.written.nics.gaps_of(resource, &state.nics);
    let awaited = awaited.filter(|it| !it.is_omitted_by(selector));
    let missing = awaited
        .map(ExpectedNic::label)
        .chain(state.origin.shrunk.missing_nics(resource))
        .find(is_gone)?;
    let allows =
        |wanted: &Option<String>, own: &str| non_empty(wanted.as_ref()).is_none_or(|it| it == own);
    let is_unused = |nic: &&Nic| {
        !state.written.nics.contains(nic)
            && !policy.nics().is_match(nic)
            && allows(&selector.vendor, &nic.vendor)
            && allows(&selector.device_id, &nic.device_id)
    };
    let mut unused: Vec<&Nic> = state.nics.iter().filter(is_unused).collect();
    // The name of a port ends with its number, in each slot.
    let is_same_port = |nic: &&Nic| nic.name.chars().last() == missing.chars().last();
    if unused.iter().any(is_same_port) {
        unused.retain(is_same_port);
    }
    (!unused.is_empty()).then_some((missing, unused))
}

/// Returns the advice for a policy that overlooks a NIC.
pub(crate) fn advice(policy: &ParsedPolicy) -> String {
    let has_names = policy
        .spec()
        .nic_selector
        .pf_names
        .iter()
        .flatten()
        .next()
        .is_some();
    let field = if has_names { "pfNames" } else { "nicSelector" };
    format!("add the NIC to {field} of the policy {}", policy.name())
}

fn card(nic: &Nic) -> Option<&str> {
    nic.pci_address.split('.').next()
}
