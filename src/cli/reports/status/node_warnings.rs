//! Warns about nodes that look fine, but need a step.

use std::collections::{HashMap, HashSet};

use jiff::Timestamp;

use super::{gather::StatusObjects, node_findings::explain_command};
use crate::{
    api::node_state::Interface,
    base::{text::ShortList, time::expiry_text},
    cli::input::cluster::{
        listed_state::ListedNodeState,
        unused_nics::{UsedModels, advice},
    },
    rules::{
        model::{NodeSummary, ParsedPolicy, nic_selector::Nic},
        rollout::{change::timed_wait::TimedWait, stored::NodeStateSummary},
    },
};

/// Returns each node state with its name and its Node, which is `None` if it is deleted. Returns
/// nothing if the Nodes are unknown.
fn states(
    gathered: &StatusObjects,
) -> impl Iterator<Item = (&str, Option<&NodeSummary>, &NodeStateSummary)> {
    let states = gathered.node_states.read().into_iter().flatten();
    states.filter_map(|state| {
        let node = gathered.nodes.read()?.get(state.name());
        Some((state.name(), node, state.summary.as_ref()?))
    })
}

/// Returns a warning and its remedy for the nodes that change when a wait ends.
pub(super) fn timed_waits(gathered: &StatusObjects) -> Vec<(String, String)> {
    let present = states(gathered).filter(|(.., state)| state.written.keep_until.is_none());
    let nameless = find_lost_names(gathered);
    let waits = present.filter_map(|(name, node, state)| {
        let of_name = || TimedWait::of_lost_name(node?, state).filter(|_| nameless.contains(name));
        Some((name, TimedWait::find(node?, state).or_else(of_name)?))
    });
    let described = TimedWait::describe_all(waits, gathered.now);
    described
        .map(|(node, text)| (text, explain_command(node)))
        .collect()
}

/// Returns the nodes on which a NIC has VFs by an alternative name that it no longer reports.
fn find_lost_names(gathered: &StatusObjects) -> HashSet<&str> {
    let policies = gathered.policies.read().into_iter().flatten();
    let listed: HashMap<&str, &Vec<String>> = policies
        .filter_map(|it| {
            Some((
                it.metadata.name.as_deref()?,
                it.spec.as_ref()?.nic_selector.pf_names.as_ref()?,
            ))
        })
        .filter(|(_, names)| !names.is_empty())
        .collect();
    let has_lost_name = |(wanted, nic): (&Interface, Option<&Nic>)| {
        nic.is_some_and(|nic| {
            let is_own = |entry: &String| entry.split('#').next() == Some(&*nic.name);
            let mut lists = wanted
                .groups()
                .filter_map(|it| listed.get(it.policy_name.as_deref()?));
            nic.alt_names.is_empty() && !nic.is_virtual() && lists.any(|it| !it.iter().any(is_own))
        })
    };
    let states = gathered.node_states.read().into_iter().flatten();
    let found = states.filter(|state| state.nics().any(has_lost_name));
    found.map(ListedNodeState::name).collect()
}

/// Returns the warning about the node states that have outlasted their Nodes.
pub(super) fn deleted_nodes(gathered: &StatusObjects) -> Option<(String, String)> {
    let deleted: Vec<(&str, Timestamp)> = states(gathered)
        .filter(|(_, node, _)| node.is_none())
        .filter_map(|(name, _, state)| {
            Some((name, state.written.keep_until.as_ref()?.parse().ok()?))
        })
        .collect();
    let (first, _) = deleted.first()?;
    let described = deleted
        .iter()
        .map(|(name, until)| format!("{name} {}", expiry_text(*until, gathered.now)));
    let what = format!(
        "Nodes are deleted, and their node states expire: {}",
        described.collect::<ShortList>().join(", ")
    );
    let remedy = format!(
        "if the server does not return: kubectl -n {} delete sriovnetworknodestate {first}",
        gathered.namespace
    );
    Some((what, remedy))
}

/// Returns a warning for each policy that overlooks NICs.
pub(super) fn unused_nics(gathered: &StatusObjects) -> Vec<(String, String)> {
    let mut models = UsedModels::default();
    for state in gathered.node_states.read().into_iter().flatten() {
        models.add(state);
    }
    // With a policy for each node, a comparison of all pairs would take seconds.
    let candidates: Vec<_> = states(gathered)
        .filter(|(.., state)| state.nics.iter().any(|it| !state.written.nics.contains(it)))
        .collect();
    let policies = gathered.policies.read().into_iter().flatten();
    let parsed = policies.filter_map(|it| ParsedPolicy::new(it).ok());
    let shared = parsed.filter(|it| !it.node_selector().contains_key("kubernetes.io/hostname"));
    let describe = |policy: ParsedPolicy| {
        let mut unused = ShortList::default();
        for (name, node, state) in &candidates {
            if node.is_some_and(|it| it.labels.has_all(policy.node_selector())) {
                for nic in models.find_unused(&policy, state) {
                    unused.add(|| format!("{} of {name}", nic.label()));
                }
            }
        }
        let what = format!(
            "nodes get no VFs from the policy {}, but have an unused NIC of its model: {}",
            policy.name(),
            unused.join(", ")
        );
        (!unused.is_empty()).then(|| (what, advice(&policy)))
    };
    shared.filter_map(describe).collect()
}
