//! Groups the nodes with the same NICs and the same stored policies. A policy has the same effect
//! on all nodes of a group, and most clusters have a few groups, however many nodes they have.

use std::{
    collections::{BTreeMap, HashMap},
    ptr,
};

use crate::{
    api::node_policy::DEFAULT_POLICY_NAME,
    rules::{
        model::{ClusterView, Node, ParsedPolicy, SelectionIndex, nic_selector::Nic},
        node_state::misfit::yielding_conflict,
    },
};

/// Nodes with the same NICs and the same other policies.
pub(super) struct NodeGroup<'a> {
    /// `None` for nodes without a node state.
    pub(super) nics: Option<&'a [Nic]>,
    /// The other policies that select the nodes, sorted by name.
    pub(super) others: Vec<&'a ParsedPolicy>,
    pub(super) nodes: Vec<&'a Node>,
}

/// Nodes in their groups.
pub(super) struct NodeGroups<'a> {
    /// In the order of their first nodes.
    pub(super) groups: Vec<NodeGroup<'a>>,
    /// Each node with the position of its group.
    members: Vec<(&'a Node, usize)>,
}

impl<'a> NodeGroups<'a> {
    /// Groups nodes by all policies except the one with this name. A policy that gives way to that
    /// one is left out, so that it blocks no update.
    pub(super) fn new(name: &'a str, view: ClusterView<'a>, nodes: &[&'a Node]) -> Self {
        let (selections, policies) = index_policies(name, view, nodes);
        let can_give_way = view.waiting_except(name).next().is_some();
        let stored = if can_give_way {
            view.cluster.policy(name)
        } else {
            None
        };
        let mut lists = NicLists::default();
        // The key has the numbers of the selections, that of the list of NICs, and 1 if `stored`
        // selects the node.
        let mut positions: BTreeMap<Vec<usize>, usize> = BTreeMap::new();
        let mut groups = Vec::new();
        let mut key = Vec::new();
        let mut members = Vec::with_capacity(nodes.len());
        for (node, nics) in view.cluster.with_nics(nodes) {
            selections.find(node, &mut key);
            let selecting = key.len();
            key.push(nics.map_or(usize::MAX, |nics| lists.number(nics)));
            let stored = stored.filter(|stored| node.has_labels(stored.node_selector()));
            key.push(stored.is_some().into());
            let position = positions.get(&key).copied().unwrap_or_else(|| {
                let mut others: Vec<&ParsedPolicy> = key[..selecting]
                    .iter()
                    .flat_map(|it| &policies[*it])
                    .copied()
                    .collect();
                if let Some(stored) = stored {
                    let nics = nics.unwrap_or_default();
                    others.retain(|other| yielding_conflict(other, stored, nics).is_none());
                }
                others.sort_unstable_by(|a, b| a.name().cmp(b.name()));
                positions.insert(key.clone(), groups.len());
                let nodes = Vec::new();
                groups.push(NodeGroup {
                    nics,
                    others,
                    nodes,
                });
                groups.len() - 1
            });
            groups[position].nodes.push(node);
            members.push((node, position));
        }
        Self { groups, members }
    }

    /// Returns the nodes in their order, each with its group and with true if it is the first node
    /// of the group.
    pub(super) fn members(&self) -> impl Iterator<Item = (&'a Node, &NodeGroup<'a>, bool)> {
        self.members.iter().map(|&(node, position)| {
            let group = &self.groups[position];
            (node, group, ptr::eq(group.nodes[0], node))
        })
    }
}

/// Returns the node selectors of the other policies, and the policies of each selector by its
/// number.
fn index_policies<'a>(
    name: &'a str,
    view: ClusterView<'a>,
    nodes: &[&Node],
) -> (SelectionIndex, Vec<Vec<&'a ParsedPolicy>>) {
    let all = view.cluster.nodes();
    let mut selections = SelectionIndex::default();
    let mut policies = Vec::new();
    for policy in view.candidates_except(name, nodes) {
        if policy.name() != DEFAULT_POLICY_NAME
            && let Some(selection) = all.selection(policy.node_selector())
        {
            let number = selections.add(selection, all);
            policies.resize_with(policies.len().max(number + 1), Vec::new);
            policies[number].push(policy);
        }
    }
    (selections, policies)
}

/// Gives equal lists of NICs the same number.
#[derive(Default)]
struct NicLists<'a> {
    last: Option<(&'a [Nic], usize)>,
    /// In the operator, equal lists share their memory, so that each is hashed only once.
    by_address: BTreeMap<*const [Nic], usize>,
    by_content: HashMap<&'a [Nic], usize>,
}

impl<'a> NicLists<'a> {
    fn number(&mut self, nics: &'a [Nic]) -> usize {
        if let Some(number) = self.by_address.get(&ptr::from_ref(nics)) {
            return *number;
        }
        let next = self.by_content.len();
        let number = match self.last {
            Some((last, number)) if last == nics => number,
            _ => *self.by_content.entry(nics).or_insert(next),
        };
        self.by_address.insert(nics, number);
        self.last = Some((nics, number));
        number
    }
}
