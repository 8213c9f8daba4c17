//! The warnings about pools, holds and limits that protect less than they seem to. The plan names
//! those in the files, and the stored ones on which a user can rely for the changed nodes.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::nodes::PlannedNode;
use crate::{
    api::{API_VERSION, DEFAULT_CONFIG_NAME},
    base::object::ObjectTexts as _,
    cli::{
        input::{
            cluster::{ConnectedCluster, misplaced},
            files::Document,
        },
        preview::{api_server::protection_warnings, state::ClusterState},
    },
    rules::{
        node::config_daemon::NodeEffect,
        validate::{
            ResourceKind::{NodePolicy, OperatorConfig, PoolConfig},
            protection_gap::{GapKind, GapList},
        },
    },
};

/// The most warnings, because each of hundreds of pools can have its own.
const MAX_WARNINGS: usize = 10;

/// The kind, the namespace and the name of an object.
type ObjectId<'a> = [&'a str; 3];

/// Adds the pools of other namespaces to the state, unless it has them.
pub(super) async fn read_misplaced_pools(cluster: &ConnectedCluster, state: &mut ClusterState) {
    // The configs show which other namespaces have their own installation.
    let objects = misplaced::read(cluster, &[OperatorConfig, PoolConfig]).await;
    for found in objects.into_iter().filter(|it| it.kind == PoolConfig) {
        let metadata = json!({"namespace": found.namespace, "name": found.name});
        let kind = PoolConfig.as_str();
        let pool = json!({"apiVersion": API_VERSION, "kind": kind, "metadata": metadata});
        if state.stored(&pool).is_none() {
            state.insert(&pool);
        }
    }
}

/// Returns the warnings for a state that contains the documents. `nodes` are those that change.
pub(super) fn find(
    state: &ClusterState,
    documents: &[Document],
    nodes: &[PlannedNode],
) -> Vec<String> {
    let in_files: BTreeSet<ObjectId<'_>> = documents
        .iter()
        .map(|it| id_of(&it.object, state))
        .collect();
    let has_config = in_files.contains(&config_id(state));
    let covering = covering_objects(state, nodes);
    let mut gaps = GapList::default();
    for kind in [OperatorConfig, PoolConfig, NodePolicy] {
        for object in state.all(kind) {
            let id @ [_, namespace, name] = id_of(object, state);
            let name = if namespace == state.namespace {
                name.to_owned()
            } else {
                format!("{namespace}/{name}")
            };
            for gap in protection_warnings::find(state, kind, object) {
                let is_repeated = gap.kind.is_shared() && has_config != (kind == OperatorConfig);
                let is_relevant = match covering.get(&id) {
                    Some(needs_drain) => *needs_drain || !gap.kind.is_about_drains(),
                    // An object without nodes can be meant for any node.
                    None => gap.kind == GapKind::NoNodes && !nodes.is_empty(),
                };
                if !is_repeated && (is_relevant || in_files.contains(&id)) {
                    gaps.add(kind.as_str(), &name, gap);
                }
            }
        }
    }
    let mut warnings: Vec<String> = gaps.into_named().map(|gap| gap.to_string()).collect();
    if warnings.len() > MAX_WARNINGS {
        let hidden = warnings.split_off(MAX_WARNINGS - 1).len();
        warnings.push(format!("and {hidden} more warnings about pools and holds"));
    }
    warnings
}

/// Returns the objects that apply to these nodes. The value is true if one of their nodes can need
/// a drain.
fn covering_objects<'a>(
    state: &'a ClusterState,
    nodes: &[PlannedNode],
) -> BTreeMap<ObjectId<'a>, bool> {
    let cluster = &state.cluster;
    let namespace = state.namespace.as_str();
    let mut objects = BTreeMap::new();
    for planned in nodes {
        let Some(node) = cluster.nodes().get(&planned.name) else {
            continue;
        };
        let needs_drain =
            planned.disturbs_pods || planned.possible_effect >= Some(NodeEffect::Drain);
        let mut add = |id| *objects.entry(id).or_insert(false) |= needs_drain;
        add(config_id(state));
        for pool in cluster.pools_of(node) {
            add([PoolConfig.as_str(), namespace, pool.name()]);
        }
        for policy in cluster.policies_of(node) {
            add([NodePolicy.as_str(), namespace, policy.name()]);
        }
    }
    objects
}

fn config_id(state: &ClusterState) -> ObjectId<'_> {
    [
        OperatorConfig.as_str(),
        &state.namespace,
        DEFAULT_CONFIG_NAME,
    ]
}

fn id_of<'a>(object: &'a Value, state: &'a ClusterState) -> ObjectId<'a> {
    let namespace = Some(object.namespace()).filter(|it| !it.is_empty());
    [
        object.kind(),
        namespace.unwrap_or(&state.namespace),
        object.name(),
    ]
}
