//! The pools, with an index of their node selectors: a node costs in proportion to its labels,
//! however many pools there are.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
};

use super::{
    nodes::{Node, label_text},
    pool::Pool,
};

/// The pools of a cluster that select nodes.
#[derive(Clone, Debug, Default)]
pub(super) struct Pools {
    by_name: BTreeMap<Arc<str>, Pool>,
    /// The name of each pool is under the entries of one requirement of its selector: `key=value`
    /// for each allowed value, or `key` for any value. It is under the empty text if the selector
    /// requires no label, or is invalid.
    by_label: HashMap<String, BTreeSet<Arc<str>>>,
}

impl Pools {
    pub(super) fn insert(&mut self, name: &str, pool: Pool) {
        self.remove(name);
        let name: Arc<str> = name.into();
        // The requirement with the fewest pools, so that one that all selectors contain does not
        // collect them all.
        let filed = |entry: &String| self.by_label.get(entry).map_or(0, BTreeSet::len);
        let entries = entries_of(&pool).min_by_key(|entries| entries.iter().map(filed).max());
        for entry in entries.unwrap_or_else(|| vec![String::new()]) {
            self.by_label
                .entry(entry)
                .or_default()
                .insert(Arc::clone(&name));
        }
        self.by_name.insert(name, pool);
    }

    pub(super) fn remove(&mut self, name: &str) {
        let Some(pool) = self.by_name.remove(name) else {
            return;
        };
        for entry in entries_of(&pool).flatten().chain([String::new()]) {
            if let Some(filed) = self.by_label.get_mut(&entry) {
                filed.remove(name);
                if filed.is_empty() {
                    self.by_label.remove(&entry);
                }
            }
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&Pool> {
        self.by_name.get(name)
    }

    /// Returns all pools, sorted by name.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Pool> {
        self.by_name.values()
    }

    /// Returns the pools that select one of the nodes, those with an invalid selector, and possibly
    /// others, sorted by name.
    pub(super) fn candidates(&self, nodes: &[&Node]) -> Vec<&Pool> {
        let labels = nodes.iter().flat_map(|node| node.indexed_labels());
        // With more labels than pools, the index saves nothing.
        if labels.clone().nth(self.by_name.len()).is_some() {
            return self.iter().collect();
        }
        let names: BTreeSet<&Arc<str>> = labels
            .flat_map(|label| [&**label, label.split('=').next().unwrap_or_default()])
            .chain([""])
            .filter_map(|entry| self.by_label.get(entry))
            .flatten()
            .collect();
        names
            .into_iter()
            .filter_map(|name| self.get(name))
            .collect()
    }
}

/// Returns the entries of the index for each label that a pool requires.
fn entries_of(pool: &Pool) -> impl Iterator<Item = Vec<String>> {
    pool.required_labels().map(|(key, values)| match values {
        [] => vec![key.to_owned()],
        _ => values.iter().map(|value| label_text(key, value)).collect(),
    })
}

#[cfg(test)]
mod tests {
    use proptest::{collection, prelude::*, sample::select};
    use serde_json::{Value, json};

    use super::*;
    use crate::{rules::model::Cluster, testing::object};

    fn expression() -> impl Strategy<Value = Value> {
        let operators = select(vec!["In", "NotIn", "Exists", "DoesNotExist", "invalid"]);
        ("[abc]", operators, collection::vec("[xy]?", 1..4)).prop_map(|(key, operator, values)| {
            let values = operator.ends_with("In").then_some(values);
            json!({"key": key, "operator": operator, "values": values})
        })
    }

    proptest! {
        #[test]
        fn the_indexes_agree_with_a_comparison_of_each_node_and_pool(
            nodes in collection::vec(collection::btree_map("[abc]", "[xy]?", 0..3), 1..6),
            pools in collection::vec(("[a-h]", collection::vec(expression(), 0..3)), 0..16),
        ) {
            let mut cluster = Cluster::default();
            for (number, labels) in nodes.iter().enumerate() {
                let labels = labels.iter().map(|(key, value)| (&**key, &**value));
                cluster.insert_node(&number.to_string(), labels, "");
            }
            for (name, expressions) in pools {
                let spec = object(json!({"nodeSelector": {"matchExpressions": expressions}}));
                cluster.set_pool(&name, Pool::new(&name, &spec));
            }
            for node in cluster.nodes().iter() {
                for pool in cluster.pools() {
                    let is_match = pool.is_match(|key| node.label(key));
                    let selected = pool.selected_nodes(cluster.nodes());
                    let count = selected.filter(|it| it.name() == node.name()).count();
                    prop_assert_eq!(count, usize::from(is_match));
                    prop_assert_eq!(cluster.pools_of(node).contains(&pool), is_match);
                    let is_candidate = cluster.pool_candidates(&[node]).contains(&pool);
                    prop_assert!(is_candidate || pool.selector_error().is_none());
                }
            }
        }
    }
}
