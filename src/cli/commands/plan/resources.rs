//! The resources of which a node offers fewer VFs after the change. A pod that requests such a
//! resource may not start again.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::nodes::PlannedNode;
use crate::{
    api::{SriovNetworkNodeStateSpec, node_state::VfGroup},
    cli::preview::{
        operator::cluster_preview::{ClusterPreview, NodeOutcome},
        state::ClusterState,
    },
    rules::{
        model::vf_range::VfRange,
        node::{
            config_daemon::NodeEffect,
            device_plugin::{
                DeviceFilter,
                selection::{ConfiguredNic, ParsedSelectors, Selectors},
            },
        },
        node_state::NodePlan,
    },
};

/// A resource that shrinks on some nodes. Its total can stay, if other nodes get more VFs.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct ShrinkingResource {
    /// The name without the prefix.
    pub(super) resource: String,
    /// False if the numbers depend on the condition.
    #[serde(rename = "certain")]
    pub(super) is_certain: bool,
    /// The words before the nodes of an uncertain row.
    #[serde(skip)]
    pub(super) condition: &'static str,
    /// The VFs of the whole cluster.
    pub(super) before: u64,
    pub(super) after: u64,
    pub(super) nodes: Vec<ShrinkingNode>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
pub(super) struct ShrinkingNode {
    pub(super) name: String,
    before: u64,
    after: u64,
}

/// The VFs of one resource on one node.
#[derive(Clone, Copy, Default)]
struct VfChange {
    before: u64,
    after: u64,
    /// The part of `after` that the device plugin may omit, for example on a NIC without RDMA.
    unproven: u64,
}

type CountsByResource<'a> = BTreeMap<&'a str, VfChange>;

/// Records that VFs leave each resource that shrinks without a drain. The specs do not show this
/// for the spare VFs of an externally managed NIC.
pub(super) fn add_moved_vfs(shrinking: &[ShrinkingResource], nodes: &mut [PlannedNode]) {
    for row in shrinking.iter().filter(|row| row.is_certain) {
        let names: BTreeSet<&str> = row.nodes.iter().map(|node| &*node.name).collect();
        for node in nodes.iter_mut().filter(|it| names.contains(&*it.name)) {
            if node.effect == NodeEffect::Configure && !node.disturbs_pods && !node.loses_programs {
                node.moved_resources.insert(row.resource.clone());
            }
        }
    }
}

/// Returns the resources that shrink, sorted by name. `nodes` also has the nodes without a change.
pub(super) fn find_shrinking(
    state: &ClusterState,
    preview: &ClusterPreview,
    nodes: &[PlannedNode],
) -> Vec<ShrinkingResource> {
    let mut resources: BTreeMap<&str, Vec<(&str, VfChange)>> = BTreeMap::new();
    for node in nodes {
        let mut counts = present_vfs(state, &node.name);
        let outcome = preview.nodes.get(&node.name).map(|it| &it.outcome);
        match outcome.and_then(NodeOutcome::future) {
            None if matches!(outcome, Some(NodeOutcome::Unselected { .. })) => {}
            Some(planned) if !node.changes.is_empty() => {
                add_planned_vfs(
                    state.node_state_spec(&node.name),
                    &planned.plan,
                    &mut counts,
                );
                add_spare_vfs(state, &node.name, &planned.plan, &mut counts);
                add_omitted_vfs(state, &node.name, &mut counts);
            }
            _ => counts.values_mut().for_each(|it| it.after = it.before),
        }
        for (resource, counts) in counts {
            resources
                .entry(resource)
                .or_default()
                .push((&node.name, counts));
        }
    }
    let mut shrinking = Vec::new();
    for (resource, nodes) in &resources {
        shrinking.extend(ShrinkingResource::new(resource, nodes, true));
        shrinking.extend(ShrinkingResource::new(resource, nodes, false));
    }
    shrinking
}

impl ShrinkingResource {
    fn new(resource: &str, nodes: &[(&str, VfChange)], is_certain: bool) -> Option<Self> {
        let mut sum = Self {
            resource: resource.to_owned(),
            is_certain,
            condition: "if the device plugin omits VFs, as with isRdma without RDMA,",
            before: 0,
            after: 0,
            nodes: Vec::new(),
        };
        for &(name, counts) in nodes {
            let before = counts.before;
            let after = counts.after - if is_certain { 0 } else { counts.unproven };
            sum.before += before;
            sum.after += after;
            if after < before && (is_certain || counts.unproven > 0) {
                let name = name.to_owned();
                sum.nodes.push(ShrinkingNode {
                    name,
                    before,
                    after,
                });
            }
        }
        (!sum.nodes.is_empty()).then_some(sum)
    }
}

/// Returns the VFs that a node has now. The allocatable VFs come first, because the stored spec can
/// still wait for its drain. A Node has none while its device plugin restarts.
fn present_vfs<'a>(state: &'a ClusterState, name: &str) -> CountsByResource<'a> {
    let Some((node, stored)) = state.nodes.get(name).zip(state.node_state(name)) else {
        return CountsByResource::new();
    };
    let prefix = state.settings.components.resource_prefix.as_str();
    let resources = stored.resource_names(node);
    let offers: Vec<(&str, u32)> = resources
        .filter_map(|resource| Some((resource, node.offered(Some(prefix), resource)?)))
        .filter(|(_, count)| *count > 0)
        .collect();
    let present = if offers.is_empty() {
        stored
            .vfs
            .iter()
            .map(|(resource, count)| (&**resource, *count))
            .collect()
    } else {
        offers
    };
    let mut counts = CountsByResource::new();
    for (resource, count) in present {
        counts.entry(resource).or_default().before = count.into();
    }
    counts
}

fn add_planned_vfs<'a>(
    stored: Option<&SriovNetworkNodeStateSpec>,
    plan: &'a NodePlan,
    counts: &mut CountsByResource<'a>,
) {
    // Without a report of the NICs, the device plugin keeps its selectors.
    let kept = Selectors::default();
    for nic in plan.spec.interfaces.iter().flatten() {
        let stored_nics = stored
            .into_iter()
            .flat_map(|it| it.interfaces.iter().flatten());
        let had_rdma = stored_nics
            .filter(|it| it.pci_address == nic.pci_address)
            .any(|it| it.groups().any(|group| group.is_rdma == Some(true)));
        for group in nic.groups() {
            let name = group.resource_name.as_deref().unwrap_or_default();
            let selectors = match &plan.resources {
                Some(all) => all
                    .iter()
                    .find(|it| it.resource_name == name)
                    .map(|it| &it.selectors),
                None => Some(&kept),
            };
            let Some(selectors) =
                selectors.filter(|it| DeviceFilter::removing_group(it, group).is_none())
            else {
                continue;
            };
            let counts = counts.entry(name).or_default();
            counts.after += size(group);
            if selectors.is_rdma == Some(true) && !had_rdma {
                counts.unproven += size(group);
            }
        }
    }
}

/// Adds the VFs of externally managed NICs beyond `numVfs`. They stay, and a selector without a
/// range selects them too.
fn add_spare_vfs(
    state: &ClusterState,
    node: &str,
    plan: &NodePlan,
    counts: &mut CountsByResource<'_>,
) {
    let reported = state.cluster.nics(node).unwrap_or_default();
    let planned = plan.spec.interfaces.iter().flatten();
    for settings in planned.filter(|nic| nic.externally_managed == Some(true)) {
        let Some(nic) = reported
            .iter()
            .find(|nic| *nic.pci_address == settings.pci_address)
        else {
            continue;
        };
        let whole = ConfiguredNic {
            nic,
            num_vfs: nic.num_vfs,
            link_type: &nic.link_type,
        };
        let first_spare = settings.num_vfs.unwrap_or_default().unsigned_abs();
        for resource in plan.resources.iter().flatten() {
            let selectors = ParsedSelectors::new(&resource.selectors);
            let selected = whole.selected_vfs(&selectors, state.cluster.nic_ids());
            let spare = selected.iter().map(|range| {
                (u64::from(range.end()) + 1).saturating_sub(first_spare.max(range.start().into()))
            });
            if let Some(counts) = counts.get_mut(&*resource.resource_name) {
                counts.after += spare.sum::<u64>();
            }
        }
    }
}

/// Adds the VFs that the device plugin omits today, because a smaller resource can keep just these.
fn add_omitted_vfs(state: &ClusterState, node: &str, counts: &mut CountsByResource<'_>) {
    for (resource, existing) in state.node_state(node).into_iter().flat_map(|it| &it.vfs) {
        let existing = u64::from(*existing);
        if let Some(counts) = counts.get_mut(&**resource).filter(|it| it.after < existing) {
            let omitted = existing.saturating_sub(counts.before);
            counts.unproven = counts.after.min(counts.unproven + omitted);
        }
    }
}

fn size(group: &VfGroup) -> u64 {
    VfRange::of_group(group).map_or(0, |range| u64::from(range.end() - range.start()) + 1)
}
