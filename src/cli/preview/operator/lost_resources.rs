//! Finds the networks whose resource disappears from all nodes.

use std::collections::{BTreeMap, BTreeSet};

use super::cluster_preview::{ClusterPreview, NodeOutcome};
use crate::{
    api::{SriovNetworkNodeStateSpec, node_state::Interface},
    base::text::ShortList,
    cli::preview::state::ClusterState,
    rules::inject::Nad,
};

/// The most resources that get a warning of their own.
const MAX_RESOURCES: usize = 5;

/// Returns a warning for each resource that networks use, and that no node keeps.
pub(crate) fn warnings(state: &ClusterState, preview: &ClusterPreview) -> Vec<String> {
    let lost = find_lost(state, preview);
    if lost.is_empty() {
        return Vec::new();
    }
    let mut users = find_networks(state)
        .into_iter()
        .filter(|(resource, _)| lost.contains(resource));
    let mut warnings = Vec::new();
    for (resource, networks) in users.by_ref().take(MAX_RESOURCES) {
        warnings.push(format!(
            "no node keeps the resource {resource}, so new and evicted pods stay Pending if they \
             use {}",
            ShortList::from_iter(networks).join(", ")
        ));
    }
    let others: ShortList = users.map(|(resource, _)| resource).collect();
    if !others.is_empty() {
        warnings.push(format!(
            "networks also lose the resources {}",
            others.join(", ")
        ));
    }
    if let Some(reason) = &state.unread_definitions {
        warnings.push(format!(
            "no node keeps {}, and not all networks were checked: {reason}",
            ShortList::from_iter(lost).join(", ")
        ));
    }
    warnings
}

fn find_lost<'a>(state: &'a ClusterState, preview: &'a ClusterPreview) -> BTreeSet<&'a str> {
    let mut before = BTreeSet::new();
    let mut after = BTreeSet::new();
    for (name, node) in &preview.nodes {
        let stored = state.node_state_spec(name);
        let future = match &node.outcome {
            NodeOutcome::Unselected { has_label: false } => continue,
            NodeOutcome::Unselected { has_label: true } => None,
            NodeOutcome::Ignored | NodeOutcome::Blocked { .. } => stored,
            NodeOutcome::Planned(planned) => Some(&planned.plan.spec),
        };
        before.extend(stored.into_iter().flat_map(resources));
        after.extend(future.into_iter().flat_map(resources));
    }
    &before - &after
}

fn resources(spec: &SriovNetworkNodeStateSpec) -> impl Iterator<Item = &str> {
    let groups = spec.interfaces.iter().flatten().flat_map(Interface::groups);
    groups.filter_map(|group| group.resource_name.as_deref())
}

/// Returns the networks and the definitions without a network, by their resource.
fn find_networks(state: &ClusterState) -> BTreeMap<&str, BTreeSet<String>> {
    let mut users: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for (network, object) in state.networks() {
        let resource = object["spec"]["resourceName"].as_str().unwrap_or_default();
        users.entry(resource).or_default().insert(network.label());
    }
    let prefix = format!("{}/", state.settings.components.resource_prefix);
    for (namespace, name, definition) in state.definitions.iter().filter(|it| !it.2.is_lost) {
        let resources = state
            .nads
            .get(namespace, name)
            .into_iter()
            .flat_map(Nad::resources);
        for resource in resources.filter_map(|it| it.strip_prefix(&prefix)) {
            users
                .entry(resource)
                .or_default()
                .insert(match &definition.network {
                    Some(network) => network.label(),
                    None => format!("NetworkAttachmentDefinition {namespace}/{name}"),
                });
        }
    }
    users
}
