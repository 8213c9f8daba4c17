//! The order in which nodes will drain, for a preview. [`DrainBudget`](super::DrainBudget) decides
//! when a node really drains.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{
    Pool,
    budget::{DrainDenial, drain_limit},
};
use crate::rules::model::Nodes;

/// The nodes that drain under one limit: those of a pool, or those without a pool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DrainQueue<'a> {
    /// `None` for the nodes without a pool, and for nodes in several pools.
    pub pool: Option<Arc<str>>,
    /// The number of these nodes that drain at the same time, or why none of them drains.
    pub limit: Result<usize, DrainDenial>,
    /// The nodes in their order.
    pub nodes: Vec<&'a str>,
}

/// Returns the queues of the nodes in `drained`. `nodes` contains all nodes of the cluster.
pub(crate) fn drain_queues<'a>(
    pools: &[Pool],
    nodes: &Nodes,
    drained: &BTreeSet<&'a str>,
) -> Vec<DrainQueue<'a>> {
    let mut sizes = Vec::new();
    let mut selecting: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, pool) in pools.iter().enumerate() {
        let selected: Vec<_> = pool.selected_nodes(nodes).collect();
        sizes.push(selected.len());
        for node in selected {
            selecting.entry(node.name()).or_default().push(index);
        }
    }
    let mut queues: BTreeMap<Vec<usize>, BTreeSet<&'a str>> = BTreeMap::new();
    for name in drained.iter().filter(|name| nodes.get(name).is_some()) {
        // The group of the nodes without a pool comes last.
        let groups = selecting.remove(*name).unwrap_or_else(|| vec![pools.len()]);
        queues.entry(groups).or_default().insert(name);
    }
    let queues = queues.into_iter().map(|(groups, nodes)| {
        let mut names: Vec<Arc<str>> = groups
            .iter()
            .filter_map(|index| pools.get(*index))
            .map(|pool| Arc::clone(pool.name()))
            .collect();
        let (pool, limit) = match groups.as_slice() {
            [index] => {
                let size = sizes.get(*index).copied().unwrap_or_default();
                (names.pop(), drain_limit(pools.get(*index), size))
            }
            _ => (None, Err(DrainDenial::SeveralPools(names))),
        };
        DrainQueue {
            pool,
            limit,
            nodes: nodes.into_iter().collect(),
        }
    });
    queues.collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::rules::model::Cluster;

    fn pool(name: &str, rack: &str, max_unavailable: &Value) -> Pool {
        let selector = json!({"matchLabels": {"rack": rack}});
        let spec = json!({"nodeSelector": selector, "maxUnavailable": max_unavailable});
        Pool::new(name, &serde_json::from_value(spec).unwrap()).unwrap()
    }

    #[test]
    fn nodes_drain_by_pool_and_name() {
        let mut cluster = Cluster::default();
        for number in 0..10 {
            let rack = ["a", "b"][number % 2];
            cluster.insert_node(&format!("n{number}"), [("rack", rack)], "");
        }
        cluster.insert_node("free", [], "");
        let drained = BTreeSet::from(["n4", "n1", "n2", "free", "deleted"]);
        let queues = |pools: &[Pool]| {
            let queues = drain_queues(pools, cluster.nodes(), &drained).into_iter();
            let queue = |it: DrainQueue<'_>| {
                let limit = it.limit.map_err(|denial| denial.to_string());
                (
                    it.pool.map(|pool| pool.to_string()),
                    limit,
                    it.nodes.join(" "),
                )
            };
            queues.map(queue).collect::<Vec<_>>()
        };
        let some = |name: &str| Some(name.to_owned());
        let half = json!("40%");
        let never = json!(0);
        assert_eq!(
            queues(&[pool("a", "a", &half), pool("b", "b", &Value::Null)]),
            [
                (some("a"), Ok(2), "n2 n4".to_owned()),
                (some("b"), Ok(1), "n1".to_owned()),
                (None, Ok(1), "free".to_owned()),
            ]
        );
        let blocked = queues(&[
            pool("a", "a", &half),
            pool("b", "a", &half),
            pool("c", "b", &never),
        ]);
        let reasons: Vec<&str> = blocked
            .iter()
            .filter_map(|(_, limit, _)| limit.as_ref().err().map(String::as_str))
            .collect();
        assert!(reasons[0].contains("pools a, b all select"), "{reasons:?}");
        assert!(reasons[1].contains("pool c is 0"), "{reasons:?}");
    }
}
