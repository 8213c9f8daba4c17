//! The nodes, with an index of their labels: a node selector costs in proportion to the nodes that
//! have its rarest label.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    ops::Bound,
    sync::Arc,
};

use super::{labels::LabelList, operating_system::OperatingSystem};

/// A label as `key=value`, which is unambiguous because keys contain no `=`.
///
/// All nodes with a label share its text, so that two labels are equal if their memory addresses
/// are.
type Label = Arc<str>;

/// The parts of a Node that admission and the controllers need.
#[derive(Clone, Debug)]
pub struct Node {
    name: Arc<str>,
    provider_id: Box<str>,
    operating_system: OperatingSystem,
    labels: LabelList,
    /// The same labels in the index, sorted by memory address.
    indexed: Box<[Label]>,
}

impl Node {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns `spec.providerID`, or an empty text if the node has none.
    pub(crate) fn provider_id(&self) -> &str {
        &self.provider_id
    }

    pub(crate) fn operating_system(&self) -> OperatingSystem {
        self.operating_system
    }

    /// Returns the value of a label, if the node has the label.
    pub fn label(&self, key: &str) -> Option<&str> {
        self.labels.get(key)
    }

    pub(crate) fn labels(&self) -> &LabelList {
        &self.labels
    }

    /// Returns true if the node has all labels of a node selector.
    pub(crate) fn has_labels(&self, selector: &BTreeMap<String, String>) -> bool {
        self.labels.has_all(selector)
    }

    /// Returns the labels as `key=value`.
    pub(super) fn indexed_labels(&self) -> &[Label] {
        &self.indexed
    }

    fn has_label(&self, label: &Label) -> bool {
        let found = self
            .indexed
            .binary_search_by_key(&label.as_ptr(), |own| own.as_ptr());
        found.is_ok()
    }
}

/// All nodes of the cluster.
#[derive(Clone, Debug, Default)]
pub struct Nodes {
    by_name: HashMap<Arc<str>, Node>,
    /// The names of the nodes with each label.
    by_label: BTreeMap<Label, BTreeSet<Arc<str>>>,
}

/// A node selector whose labels were found in the index. Valid until the nodes change.
#[derive(Clone, Debug)]
pub struct NodeSelection(Vec<Label>);

impl NodeSelection {
    /// Returns true if the selector selects the node.
    pub(crate) fn is_match(&self, node: &Node) -> bool {
        #[cfg(test)]
        work::count();
        self.0.iter().all(|label| node.has_label(label))
    }
}

/// Many node selectors. A node is compared only with those whose rarest label it has.
#[derive(Default)]
pub(crate) struct SelectionIndex {
    selections: Vec<NodeSelection>,
    /// The positions in `selections`, by the address of the rarest label. Selections without a
    /// label have the address 0.
    by_label: BTreeMap<usize, Vec<usize>>,
}

impl SelectionIndex {
    /// Adds a selection, and returns its number. Equal selections have the same number.
    pub(crate) fn add(&mut self, selection: NodeSelection, nodes: &Nodes) -> usize {
        let size = |label: &&Label| nodes.by_label.get(*label).map_or(0, BTreeSet::len);
        let rarest = selection.0.iter().min_by_key(size);
        let address = rarest.map_or(0, |label| label.as_ptr().addr());
        let numbers = self.by_label.entry(address).or_default();
        numbers
            .iter()
            .copied()
            .find(|number| self.selections[*number].0 == selection.0)
            .unwrap_or_else(|| {
                numbers.push(self.selections.len());
                self.selections.push(selection);
                self.selections.len() - 1
            })
    }

    /// Replaces the content of `found` with the sorted numbers of the selections that select a
    /// node.
    pub(crate) fn find(&self, node: &Node, found: &mut Vec<usize>) {
        let addresses = node.indexed.iter().map(|label| label.as_ptr().addr());
        let numbers = addresses.chain([0]).filter_map(|it| self.by_label.get(&it));
        found.clear();
        found.extend(numbers.flatten());
        found.retain(|number| self.selections[*number].is_match(node));
        found.sort_unstable();
    }
}

impl Nodes {
    /// The current and the former label of the control plane. Only on OpenShift, a kubelet can set
    /// them.
    pub(crate) const CONTROL_PLANE_LABELS: [&str; 2] = [
        "node-role.kubernetes.io/control-plane",
        "node-role.kubernetes.io/master",
    ];

    /// Adds or replaces a node.
    pub(crate) fn insert(&mut self, name: &str, labels: LabelList, provider_id: &str) {
        let old = self.by_name.remove(name);
        let name = old
            .as_ref()
            .map_or_else(|| name.into(), |old| Arc::clone(&old.name));
        // The new labels come first, so that the text of a label that stays is not replaced.
        let mut indexed: Vec<Label> = labels
            .iter()
            .map(|(key, value)| self.add_label(&name, &label_text(key, value)))
            .collect();
        indexed.sort_unstable_by_key(|label| label.as_ptr());
        let node = Node {
            name: Arc::clone(&name),
            provider_id: provider_id.into(),
            operating_system: OperatingSystem::default(),
            labels,
            indexed: indexed.into(),
        };
        for label in old.iter().flat_map(|old| old.indexed.iter()) {
            if !node.has_label(label) {
                self.remove_label(&name, label);
            }
        }
        self.by_name.insert(name, node);
    }

    pub(crate) fn set_operating_system(&mut self, name: &str, system: OperatingSystem) {
        if let Some(node) = self.by_name.get_mut(name) {
            node.operating_system = system;
        }
    }

    pub(crate) fn remove(&mut self, name: &str) {
        if let Some(node) = self.by_name.remove(name) {
            for label in &*node.indexed {
                self.remove_label(name, label);
            }
        }
    }

    fn add_label(&mut self, node: &Arc<str>, text: &str) -> Label {
        let known = self.by_label.get_key_value(text);
        let label = known.map_or_else(|| text.into(), |(label, _)| Arc::clone(label));
        let nodes = self.by_label.entry(Arc::clone(&label)).or_default();
        nodes.insert(Arc::clone(node));
        label
    }

    fn remove_label(&mut self, node: &str, label: &Label) {
        if let Some(nodes) = self.by_label.get_mut(label) {
            nodes.remove(node);
            if nodes.is_empty() {
                self.by_label.remove(label);
            }
        }
    }

    /// Returns the node with this name.
    pub fn get(&self, name: &str) -> Option<&Node> {
        self.by_name.get(name)
    }

    /// Returns all nodes, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = &Node> {
        self.by_name.values()
    }

    /// Returns the names of all nodes, in no particular order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.by_name.keys().map(AsRef::as_ref)
    }

    /// Returns true if the cluster has no nodes.
    pub fn is_empty(&self) -> bool {
        self.by_name.is_empty()
    }

    /// Looks up the labels of a node selector. Returns `None` if one of the labels is on no node,
    /// because the selector then selects no node.
    pub fn selection(&self, selector: &BTreeMap<String, String>) -> Option<NodeSelection> {
        let labels = selector.iter().map(|(key, value)| {
            let known = self.by_label.get_key_value(&*label_text(key, value));
            known.map(|(label, _)| Arc::clone(label))
        });
        labels.collect::<Option<_>>().map(NodeSelection)
    }

    /// Returns the selected nodes, sorted by name.
    pub fn selected(&self, selection: &NodeSelection) -> Vec<&Node> {
        let candidates = selection.0.iter().filter_map(|l| self.by_label.get(l));
        let mut nodes: Vec<&Node> = match candidates.min_by_key(|names| names.len()) {
            Some(names) => names.iter().filter_map(|name| self.get(name)).collect(),
            None => self.by_name.values().collect(),
        };
        nodes.retain(|node| selection.is_match(node));
        nodes.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        nodes
    }

    /// Returns the nodes with the rarest of these labels, or all nodes if there is no label. A key
    /// without values stands for each of its values.
    pub(super) fn with_rarest<'l>(
        &self,
        labels: impl Iterator<Item = (&'l str, &'l [String])>,
    ) -> Vec<&Node> {
        let names_of = |(key, values): (&str, &[String])| -> Vec<&BTreeSet<Arc<str>>> {
            let with_value = |value: &str| self.by_label.get(&*label_text(key, value));
            if values.is_empty() {
                self.label_values(key).filter_map(with_value).collect()
            } else {
                values.iter().filter_map(|it| with_value(it)).collect()
            }
        };
        let rarest = labels
            .map(names_of)
            .min_by_key(|sets| sets.iter().map(|names| names.len()).sum::<usize>());
        match rarest {
            Some(sets) => sets
                .into_iter()
                .flatten()
                .filter_map(|it| self.get(it))
                .collect(),
            None => self.iter().collect(),
        }
    }

    /// Returns true if at least one node has this label.
    pub(crate) fn has_label(&self, key: &str, value: &str) -> bool {
        self.by_label.contains_key(&*label_text(key, value))
    }

    /// Returns true if at least one node belongs to the control plane.
    pub(crate) fn has_control_plane(&self) -> bool {
        Self::CONTROL_PLANE_LABELS
            .into_iter()
            .any(|key| self.label_values(key).next().is_some())
    }

    /// Returns the values of a label on all nodes, sorted and without duplicates.
    pub(crate) fn label_values<'a>(&'a self, key: &str) -> impl Iterator<Item = &'a str> {
        let prefix = label_text(key, "");
        let start = (Bound::Included(&*prefix), Bound::Unbounded);
        let labels = self.by_label.range::<str, _>(start);
        labels.map_while(move |(label, _)| label.strip_prefix(&*prefix))
    }
}

pub(super) fn label_text(key: &str, value: &str) -> String {
    [key, "=", value].concat()
}

/// Counts how often a node is compared with a selector, so that tests can measure work without a
/// clock.
#[cfg(test)]
pub(crate) mod work {
    use std::cell::Cell;

    thread_local!(static COMPARISONS: Cell<usize> = const { Cell::new(0) });

    pub(crate) fn count() {
        COMPARISONS.set(COMPARISONS.get() + 1);
    }

    /// Returns the number of comparisons during `work`.
    pub(crate) fn comparisons(work: impl FnOnce()) -> usize {
        let before = COMPARISONS.get();
        work();
        COMPARISONS.get() - before
    }
}
