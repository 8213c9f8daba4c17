//! The valid policies, with an index of their node selectors: a node costs in proportion to its
//! labels, however many policies there are.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
};

use super::{
    ParsedPolicy,
    nodes::{Node, label_text},
};

/// The valid policies of a cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Policies {
    by_name: BTreeMap<Box<str>, Arc<ParsedPolicy>>,
    /// Each policy is under one label of its node selector, or under the empty text if the selector
    /// has none.
    by_label: HashMap<Box<str>, Vec<Arc<ParsedPolicy>>>,
    /// The names of the policies that may wait for their nodes.
    waiting: BTreeSet<Box<str>>,
}

impl Policies {
    pub(super) fn insert(&mut self, name: &str, policy: Arc<ParsedPolicy>) {
        self.remove(name);
        // The label with the fewest policies, so that one that all selectors contain does not
        // collect them all.
        let filed = |label: &String| self.by_label.get(&**label).map_or(0, Vec::len);
        let label = labels_of(&policy).min_by_key(filed).unwrap_or_default();
        let filed = self.by_label.entry(label.into()).or_default();
        filed.push(Arc::clone(&policy));
        if policy.may_wait_for_nodes() {
            self.waiting.insert(name.into());
        }
        self.by_name.insert(name.into(), policy);
    }

    pub(super) fn remove(&mut self, name: &str) {
        let Some(policy) = self.by_name.remove(name) else {
            return;
        };
        self.waiting.remove(name);
        for label in labels_of(&policy).chain([String::new()]) {
            if let Some(filed) = self.by_label.get_mut(&*label) {
                filed.retain(|other| !Arc::ptr_eq(other, &policy));
                if filed.is_empty() {
                    self.by_label.remove(&*label);
                }
            }
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&Arc<ParsedPolicy>> {
        self.by_name.get(name)
    }

    /// Returns all policies, sorted by name.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Arc<ParsedPolicy>> {
        self.by_name.values()
    }

    /// Returns the policies that may wait for their nodes, sorted by name.
    pub(super) fn waiting(&self) -> impl Iterator<Item = &Arc<ParsedPolicy>> {
        self.waiting.iter().filter_map(|name| self.get(name))
    }

    /// Returns the policies that select one of the nodes, and possibly others, sorted by name.
    pub(super) fn candidates(&self, nodes: &[&Node]) -> Vec<&Arc<ParsedPolicy>> {
        let labels: usize = nodes.iter().map(|node| node.indexed_labels().len()).sum();
        if labels >= self.by_name.len() {
            return self.iter().collect();
        }
        let mut labels: Vec<&str> = nodes
            .iter()
            .flat_map(|node| node.indexed_labels())
            .map(AsRef::as_ref)
            .chain([""])
            .collect();
        labels.sort_unstable();
        labels.dedup();
        let filed = labels.iter().filter_map(|label| self.by_label.get(*label));
        let mut policies: Vec<_> = filed.flatten().collect();
        policies.sort_unstable_by(|a, b| a.name().cmp(b.name()));
        policies
    }
}

fn labels_of(policy: &ParsedPolicy) -> impl Iterator<Item = String> {
    policy
        .node_selector()
        .iter()
        .map(|(key, value)| label_text(key, value))
}
