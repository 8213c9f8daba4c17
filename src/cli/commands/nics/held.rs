//! Finds the specs that wait for the end of a hold. A node state shows such a spec only afterwards.

use std::collections::BTreeMap;

use anyhow::Result;
use serde::Deserialize;

use crate::{
    api::{Condition, SriovNetworkNodeStateSpec},
    cli::{
        input::cluster::{ConnectedCluster, FactReader},
        preview::operator::{cluster_preview::NodeOutcome, held_nodes},
    },
    rules::rollout::conditions::StoredVerdict,
};

/// The spec that each held node gets after its hold.
pub(super) type HeldSpecs = BTreeMap<String, SriovNetworkNodeStateSpec>;

/// Returns false if the conditions in the text of a node state show that nothing holds the node.
pub(super) fn may_be_held(state: &str) -> bool {
    #[derive(Deserialize)]
    struct State {
        status: Status,
    }
    #[derive(Deserialize)]
    struct Status {
        conditions: Vec<Condition>,
    }
    let conditions = serde_json::from_str(state).map(|it: State| it.status.conditions);
    let stored = StoredVerdict::read(&conditions.unwrap_or_default());
    stored.phase.is_none() || stored.is_held()
}

/// Omits the nodes whose policy cannot be applied, because no spec waits for them.
pub(super) async fn read_specs(cluster: &ConnectedCluster) -> Result<HeldSpecs> {
    let reader = FactReader::keeping(cluster, &held_nodes::PARTS).await;
    let preview = held_nodes::read_preview(&reader).await?;
    let nodes = preview.into_iter().flat_map(|preview| preview.nodes);
    Ok(nodes
        .filter_map(|(name, node)| match node.outcome {
            NodeOutcome::Planned(planned) if node.hold.is_some() => Some((name, planned.plan.spec)),
            _ => None,
        })
        .collect())
}
