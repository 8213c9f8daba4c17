//! Compares the pools and the holds with the nodes, by the rules of admission.

use std::sync::Arc;

use kube::ResourceExt;
use serde_json::json;

use super::gather::StatusObjects;
use crate::{
    base::object::ObjectTexts as _,
    cli::input::cluster::{Readable, misplaced, operator_settings::find_variable},
    rules::{
        model::{Cluster, installation::Installation},
        rollout::stored::StoredPool,
        validate::{
            ResourceKind::{NodePolicy, OperatorConfig, PoolConfig},
            protection_gap::GapKind,
            protections::Protections,
        },
    },
};

/// Returns the cluster without its NICs. It is unknown if a part is, because a report must not
/// guess whom a pool covers.
pub(super) fn cluster_of(gathered: &StatusObjects) -> Readable<Cluster> {
    let mut cluster = Cluster::default();
    let deployments = gathered.deployments.read();
    let drainer = deployments.and_then(|it| find_variable(it, "USE_EXTERNAL_DRAINER"));
    cluster.set_installation(Installation {
        has_external_drainer: drainer.is_some_and(|it| it.eq_ignore_ascii_case("true")),
        ..Installation::default()
    });
    for policy in gathered.policies.read().into_iter().flatten() {
        // The report names an invalid policy as a problem.
        let _ = cluster.insert_policy(policy);
    }
    let parts = [
        gathered.pools.as_ref().map(|pools| {
            for pool in pools {
                cluster.set_pool(&pool.name_any(), StoredPool::from(pool.clone()).nodes);
            }
        }),
        gathered.nodes.as_ref().map(|nodes| {
            for (name, node) in nodes {
                cluster.set_node(name, node);
            }
        }),
        gathered.node_states.as_ref().map(|states| {
            for state in states {
                cluster.set_nics(state.name(), &Arc::default(), false);
                cluster.set_externally_drained(state.name(), state.has_external_drainer());
            }
        }),
        gathered.config.as_ref().map(|config| {
            if let Some(config) = config {
                cluster.set_config(config);
            }
        }),
    ];
    parts
        .into_iter()
        .collect::<Readable<Vec<()>>>()
        .map(|_| cluster)
}

/// Returns the protections without effect, each with its remedy.
pub(super) fn warnings(gathered: &StatusObjects, cluster: &Cluster) -> Vec<(String, String)> {
    let namespace = &gathered.namespace;
    let mut gaps = misplaced::gaps(&gathered.misplaced, namespace);
    let config = gathered.config.read().into_iter().flatten();
    let pools = gathered.pools.read().into_iter().flatten();
    let policies = gathered.policies.read().into_iter().flatten();
    let objects = config
        .map(|it| (OperatorConfig, json!(it)))
        .chain(pools.map(|it| (PoolConfig, json!(it))))
        .chain(policies.map(|it| (NodePolicy, json!(it))));
    for (kind, object) in objects {
        let name = object.name();
        for gap in Protections::new(cluster.into()).of_stored(kind, &object, namespace) {
            // The row of a pool shows its limit, and the annotations have their own warnings.
            let is_repeated = matches!(
                gap.kind,
                GapKind::DisabledLimit | GapKind::Limit | GapKind::Annotation
            ) || (gap.kind.is_shared() && kind == OperatorConfig);
            if !is_repeated {
                gaps.add(kind.as_str(), name, gap);
            }
        }
    }
    gaps.into_named()
        .map(|gap| (gap.what, gap.remedy))
        .collect()
}
