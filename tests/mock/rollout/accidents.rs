//! Labels, VFs and node states that are missing for a while.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::steps::rollout::{NODES, PAUSED, Rollout};
use crate::support::{
    cli,
    config_daemons::offer,
    kinds::{NODE, NODE_STATE, POLICY, POOL},
    world::condition,
};

const CAPABLE: &str = "feature.node.kubernetes.io/network-sriov.capable";

impl Rollout {
    async fn label(&self, value: Option<&str>) -> Result<()> {
        let patch = json!({ "metadata": { "labels": { CAPABLE: value } } });
        for node in &NODES[..2] {
            self.admin.merge(NODE, node, &patch).await?;
        }
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn a_node_keeps_its_policy_and_its_pause_while_a_label_is_missing() -> Result<()> {
    let mut rollout = Rollout::with_nodes(2, &["--missing-label-delay=1h"]).await?;
    rollout.label(Some("true")).await?;
    let labels = json!({ CAPABLE: "true" });
    let of_policy = json!({ "spec": { "nodeSelector": labels } });
    let of_pool = json!({ "spec": { "nodeSelector": { "matchLabels": labels } } });
    rollout.admin.merge(POLICY, "fast", &of_policy).await?;
    rollout.admin.merge(POOL, "workers", &of_pool).await?;
    rollout.annotate(&json!({ PAUSED: "true" })).await?;
    rollout.until_origins_contain(CAPABLE).await?;
    let before = rollout.generations().await?;

    rollout.scene.operator.kill();
    rollout.label(None).await?;
    rollout.restart().await?;
    for said in [CAPABLE, "which can evict its pods"] {
        rollout.both_wait("LabelMissing", said).await?;
    }
    rollout
        .run_until("the policy must wait", async |rollout| {
            let policy = rollout.admin.must_get(POLICY, "fast").await?;
            Ok(condition(&policy, "Progressing").is_ok_and(|it| it["reason"] == "LabelMissing"))
        })
        .await?;
    let kubeconfig = rollout.scene.cluster.admin_kubeconfig();
    let arguments = ["rollout", "status", "fast", "--watch=false", "-o", "json"];
    let report: Value = serde_json::from_str(&cli::run(&kubeconfig, &arguments).await?.out)?;
    ensure!(report["state"] == "Waiting", "{report}");
    rollout.label(Some("true")).await?;
    rollout.until_ready().await?;
    ensure!(rollout.generations().await? == before);

    // A label that stays missing is an order.
    rollout.scene.operator.argument("--missing-label-delay=1s");
    rollout.restart().await?;
    rollout.label(None).await?;
    rollout.until_specs(&[0; 2]).await?;
    rollout.scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn a_loss_outlasts_the_leader_until_the_node_state_is_deleted() -> Result<()> {
    let mut rollout = Rollout::with_nodes(2, &["--node-progress-timeout=2s"]).await?;
    rollout
        .run_until("the offer must be recorded", async |rollout| {
            let state = rollout.admin.must_get(NODE_STATE, "w-0").await?;
            Ok(condition(&state, "Offered").is_ok())
        })
        .await?;
    rollout.scene.operator.kill();
    offer(&rollout.admin, "w-0", "fast", 1).await?;
    rollout.scene.operator.start()?;
    let loss = "the node offers 1 of its former 4 VFs of fast";
    let kubeconfig = rollout.scene.cluster.admin_kubeconfig();
    rollout
        .run_until("the policy must name the loss", async |rollout| {
            let policy = rollout.admin.must_get(POLICY, "fast").await?;
            Ok(condition(&policy, "Degraded")?.to_string().contains(loss))
        })
        .await?;
    let series = r#"sriov_operator_nodes{phase="OfferLost"} "#;
    rollout
        .run_until("the metric must count the loss", async |rollout| {
            Ok(rollout.scene.operator.metric(series).await? == Some(1.0))
        })
        .await?;
    for command in [&["status"][..], &["explain", "node/w-0"]] {
        let report = cli::run(&kubeconfig, command).await?.out;
        ensure!(report.contains(loss), "{report}");
    }

    rollout.admin.delete(NODE_STATE, "w-0").await?;
    rollout
        .run_until("the loss must end", async |rollout| {
            let policy = rollout.admin.must_get(POLICY, "fast").await?;
            Ok(condition(&policy, "Degraded")?["status"] == "False")
        })
        .await?;
    rollout.scene.was_allowed_everything()
}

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
