//! A node state that is missing for a while.

use anyhow::Result;
use serde_json::json;

use crate::steps::rollout::{NODES, PAUSED, Rollout};
use crate::support::{cli, kinds::NODE_STATE};

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn a_held_node_without_its_node_state_is_reported() -> Result<()> {
    let mut rollout = Rollout::with_nodes(2, &[]).await?;
    rollout.annotate(&json!({ PAUSED: "true" })).await?;
    rollout.change(8).await?;
    rollout.is_in_status(&NODES[..2], "Paused", "").await?;
    rollout.admin.delete(NODE_STATE, "w-0").await?;
    let kubeconfig = rollout.scene.cluster.admin_kubeconfig();
    for is_held in [true, false] {
        rollout
            .run_until("status must follow the node state", async |_| {
                let report = cli::run(&kubeconfig, &["status", "-o", "json"]).await?.out;
                Ok(report.contains("SriovNetworkNodeState of w-0 is missing") == is_held)
            })
            .await?;
        rollout.annotate(&json!({ PAUSED: null })).await?;
    }
    rollout.scene.was_allowed_everything()
}
