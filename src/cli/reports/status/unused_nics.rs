//! Warns about the policies that overlook NICs.

use super::gather::StatusObjects;
use crate::{
    base::text::ShortList,
    cli::input::cluster::unused_nics::{UsedModels, advice},
    rules::{
        model::{NodeSummary, ParsedPolicy},
        rollout::stored::NodeStateSummary,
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

/// Returns a warning for each policy that overlooks NICs.
pub(super) fn warnings(gathered: &StatusObjects) -> Vec<(String, String)> {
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
