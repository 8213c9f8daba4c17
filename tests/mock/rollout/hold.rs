//! Rollouts that an administrator holds: a pause, canaries and invalid annotations, with a stand-in
//! for the config daemons.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::steps::rollout::{
    CANARY_NODES, CANARY_READY_FOR, NODES, PAUSED, Rollout, WORKER, policy,
};
use crate::support::cli;
use crate::support::config_daemons::{DaemonBehavior, set_ready};
use crate::support::kinds::{NODE, NODE_STATE, POLICY, POOL, text};
use crate::support::world::condition;

#[tokio::test(start_paused = true)]
async fn a_held_node_keeps_its_settings_although_its_node_state_is_deleted() -> Result<()> {
    let mut rollout = Rollout::start().await?;
    rollout.annotate(&json!({ PAUSED: "true" })).await?;
    rollout.admin.delete(NODE_STATE, "w-0").await?;
    rollout
        .run_until("the node state must return", async |rollout| {
            Ok(rollout.specs().await? == [4; 5])
        })
        .await?;
    let state = rollout.admin.must_get(NODE_STATE, "w-0").await?;
    ensure!(
        state["metadata"]["generation"] == 1,
        "the first spec was another one: {state}"
    );

    // A change waits, so that nobody knows the former spec.
    rollout.change(8).await?;
    rollout
        .is_shown(&NODES, "Paused", "pauses the rollout")
        .await?;
    rollout.admin.delete(NODE_STATE, "w-1").await?;
    rollout.keeps(&[4; 4]).await?;
    let node = rollout.admin.must_get(NODE, "w-1").await?;
    let label = &node["metadata"]["labels"]["sriovnetwork.openshift.io/device-plugin"];
    ensure!(label == "Enabled", "the device plugin stopped: {node}");
    let kubeconfig = rollout.scene.cluster.admin_kubeconfig();
    let report = cli::run(&kubeconfig, &["status", "--output=json"]).await?;
    let report: Value = serde_json::from_str(&report.succeeded()?)?;
    ensure!(report["heldNodes"][0]["nodes"] == json!(NODES), "{report}");
    for kind in [POLICY, POOL] {
        rollout
            .run_until("the number of nodes", async |rollout| {
                let status = &rollout.admin.list(kind).await?[0]["status"];
                Ok(status["matchedNodeCount"] == NODES.len())
            })
            .await?;
    }

    rollout.annotate(&json!({ PAUSED: null })).await?;
    rollout.until(&[8; 5]).await?;
    rollout.scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn status_shows_the_nodes_that_wait_for_a_canary() -> Result<()> {
    let mut rollout = Rollout::start().await?;
    rollout
        .use_canaries(&json!({ CANARY_NODES: "1", CANARY_READY_FOR: "1h" }))
        .await?;
    rollout.change(8).await?;
    let trial = rollout.trial(1).await?;
    rollout.until(&trial.counts(&[8])).await?;
    rollout
        .is_shown(&trial.others(), "WaitingForCanary", "1h")
        .await?;
    ensure!(rollout.canaries().await? == trial.canaries);
    rollout.scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn a_failed_canary_stops_the_rollout_until_the_policy_is_corrected() -> Result<()> {
    let mut rollout = Rollout::start().await?;
    rollout.daemons.fail_with(64);
    rollout
        .use_canaries(&json!({ CANARY_NODES: "2", CANARY_READY_FOR: "1s" }))
        .await?;
    rollout.change(64).await?;
    let trial = rollout.trial(2).await?;
    let failed = trial.counts(&[64, 64]);
    rollout.has_event("RolloutHeld", "has failed").await?;
    rollout
        .is_shown(
            &trial.others(),
            "CanaryFailed",
            "of pool workers changed first and has failed: the config daemon keeps failing",
        )
        .await?;
    rollout.keeps(&failed).await?;

    rollout.scene.operator.kill();
    rollout.scene.operator.start()?;
    rollout.scene.operator.ready().await?;
    rollout
        .is_shown(&trial.others(), "CanaryFailed", "has failed")
        .await?;
    rollout.keeps(&failed).await?;

    // The same nodes change first again.
    rollout.change(8).await?;
    let mut first = Vec::new();
    rollout
        .run_until("the first nodes must change", async |rollout| {
            first = rollout.specs().await?;
            Ok(first != failed)
        })
        .await?;
    let possible = [[8, 64], [64, 8], [8, 8]].map(|it| trial.counts(&it));
    ensure!(possible.contains(&first), "{first:?}");

    // A deleted node does not block the others.
    rollout
        .admin
        .delete(NODE, &trial.canaries[0])
        .await
        .context("failed to delete the node")?;
    rollout
        .run_until("the others must change", async |rollout| {
            let mut nodes = NODES.iter().zip(rollout.daemons.reported());
            Ok(nodes.all(|(node, vfs)| vfs == 8 || *node == trial.canaries[0]))
        })
        .await
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn a_revert_after_the_canary_drains_only_the_nodes_that_have_changed() -> Result<()> {
    let mut rollout = Rollout::start().await?;
    rollout
        .use_canaries(&json!({ CANARY_NODES: "1", CANARY_READY_FOR: "1s" }))
        .await?;
    rollout.change(8).await?;
    let trial = rollout.trial(1).await?;
    for node in trial.others() {
        rollout
            .daemons
            .set_behavior(node, DaemonBehavior::HangWith(8));
    }
    // The second node hangs, and has the only place of the pool. The others have requested a drain.
    rollout.until_drained(&trial.others()).await?;
    rollout
        .run_until("all nodes must have the spec", async |rollout| {
            Ok(rollout.canaries().await?.is_empty())
        })
        .await?;

    rollout.change(4).await?;
    rollout.until_ready().await?;
    ensure!(rollout.daemons.reported() == [4; 5]);
    let drains = rollout.drains().await?;
    ensure!(
        drains == 3,
        "{drains} drains, but only the canary needs two, and the second node one"
    );
    Ok(())
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn twenty_nodes_reboot_after_failed_canaries_a_pause_and_a_kill() -> Result<()> {
    let mut rollout = Rollout::with_nodes(20, &["--node-progress-timeout=5s"]).await?;
    let limit = json!({ "spec": { "maxUnavailable": 3 } });
    rollout.admin.merge(POOL, "workers", &limit).await?;
    rollout
        .use_canaries(&json!({ CANARY_NODES: "1", CANARY_READY_FOR: "1s" }))
        .await?;
    rollout.change(64).await?;
    let trial = rollout.trial(1).await?;
    let canary = &trial.canaries[0];
    let others = trial.others();
    for node in &others {
        rollout.daemons.set_behavior(node, DaemonBehavior::Reboot);
    }
    rollout
        .daemons
        .set_behavior(canary, DaemonBehavior::HangWith(64));
    rollout
        .is_shown(&others, "CanaryFailed", "no progress")
        .await?;

    // The canary reports success, but its node is down.
    set_ready(&rollout.admin, canary, false).await?;
    rollout.change(8).await?;
    rollout
        .is_shown(&others, "CanaryFailed", "the Node is not ready")
        .await?;
    rollout.keeps(&trial.counts(&[8])).await?;
    set_ready(&rollout.admin, canary, true).await?;

    rollout.until_drained(&others).await?;
    rollout.annotate(&json!({ PAUSED: "true" })).await?;
    rollout.scene.operator.kill();
    rollout.scene.operator.start()?;
    rollout
        .has_event("RolloutHeld", "pauses the rollout")
        .await?;
    let specs = rollout.specs().await?;
    rollout.keeps(&specs).await?;
    let reported = rollout.daemons.reported();
    let changed = reported.iter().filter(|vfs| **vfs == 8).count();
    ensure!((2..=4).contains(&changed), "{reported:?}");

    rollout.annotate(&json!({ PAUSED: null })).await?;
    rollout.until(&[8; 20]).await?;
    rollout.until_ready().await?;
    rollout.scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn status_shows_a_held_change_of_the_device_plugin() -> Result<()> {
    let mut rollout = Rollout::start().await?;
    rollout.annotate(&json!({ PAUSED: "true" })).await?;
    rollout.keeps(&[4; 5]).await?;
    let patch = json!({ "spec": { "excludeTopology": true } });
    rollout.admin.merge(POLICY, "fast", &patch).await?;
    rollout
        .is_shown(&NODES, "Paused", "pauses the rollout")
        .await
}

#[tokio::test(start_paused = true)]
async fn a_paused_pool_with_an_invalid_selector_keeps_holding_its_nodes() -> Result<()> {
    let mut rollout = Rollout::start().await?;
    rollout.annotate(&json!({ PAUSED: "true" })).await?;
    let selector = |expressions: Value| json!({ "spec": { "nodeSelector": { "matchExpressions": expressions } } });
    let invalid = selector(json!([{ "key": WORKER, "operator": "exists" }]));
    let pool = rollout.admin.merge(POOL, "workers", &invalid).await?;
    // The operator has different watches for pools and policies, so it could see the policy before
    // the pause.
    rollout
        .run_until("the operator must know the pool", async |rollout| {
            let stored = rollout.admin.must_get(POOL, "workers").await?;
            Ok(condition(&stored, "Ready")
                .is_ok_and(|ready| ready["observedGeneration"] == pool["metadata"]["generation"]))
        })
        .await?;
    rollout.change(8).await?;
    rollout
        .is_shown(&NODES, "Paused", "correct the selector of")
        .await?;
    rollout.keeps(&[4; 5]).await?;

    let valid = selector(Value::Null);
    rollout.admin.merge(POOL, "workers", &valid).await?;
    rollout.annotate(&json!({ PAUSED: null })).await?;
    rollout.until(&[8; 5]).await
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn a_mistake_in_a_policy_does_not_remove_its_virtual_functions() -> Result<()> {
    let mut rollout = Rollout::start().await?;
    let mistake = json!({ "spec": { "nicSelector": { "pfNames": ["ens1f0#3-1"] } } });
    rollout.admin.merge(POLICY, "fast", &mistake).await?;
    let says = "correct or delete SriovNetworkNodePolicy fast: spec.nicSelector.pfNames";
    rollout.is_shown(&NODES, "Paused", says).await?;

    let status = cli::run(&rollout.scene.cluster.admin_kubeconfig(), &["status"]).await?;
    let screen = status.succeeded()?;
    ensure!(
        screen.contains("edit sriovnetworknodepolicy fast"),
        "{screen}"
    );

    // A new leader has never seen the valid policy.
    rollout.scene.operator.stop().await?;
    rollout.scene.operator.start()?;
    rollout.scene.operator.ready().await?;
    rollout.is_shown(&NODES, "Paused", says).await?;
    rollout.keeps(&[4; 5]).await?;

    rollout.admin.apply(&policy(8)).await?;
    rollout.until(&[8; 5]).await?;

    rollout.admin.merge(POLICY, "fast", &mistake).await?;
    rollout.is_shown(&NODES, "Paused", says).await?;

    // The node gets no empty spec, although the new leader has not seen its node state.
    rollout.scene.operator.stop().await?;
    rollout.admin.delete(NODE_STATE, "w-4").await?;
    rollout.scene.operator.start()?;
    rollout.scene.operator.ready().await?;
    rollout.keeps(&[8; 4]).await?;

    rollout.admin.delete(POLICY, "fast").await?;
    rollout
        .run_until("the specs must be empty", async |rollout| {
            Ok(rollout.specs().await? == [0; 5])
        })
        .await
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn without_the_webhook_a_slip_keeps_the_vfs_and_its_correction_arrives() -> Result<()> {
    let mut rollout = Rollout::start().await?;
    let drains = rollout.drains().await?;
    let slip = json!({ "spec": { "numVfs": 8, "nicSelector": { "pfNames": ["ens1f00"] } } });
    rollout.admin.merge(POLICY, "fast", &slip).await?;
    let field = r#"spec.nicSelector.pfNames: Invalid value: ["ens1f00"]"#;
    rollout.is_shown(&NODES, "Paused", field).await?;
    rollout
        .run_until(
            "Ready must name the field and the way out",
            async |rollout| {
                let policy = rollout.admin.must_get(POLICY, "fast").await?;
                let ready = condition(&policy, "Ready")?;
                let message = text(&ready, "/message");
                Ok(message.contains(field) && message.contains("correct or delete"))
            },
        )
        .await?;
    let kubeconfig = rollout.scene.cluster.admin_kubeconfig();
    for command in [&["status"][..], &["explain", "node/w-0"]] {
        let screen = cli::run(&kubeconfig, command).await?.out;
        ensure!(
            screen.contains("edit sriovnetworknodepolicy fast"),
            "{screen}"
        );
    }
    rollout.keeps(&[4; 5]).await?;
    ensure!(rollout.drains().await? == drains);

    rollout.admin.apply(&policy(8)).await?;
    rollout.until(&[8; 5]).await?;
    rollout.until_ready().await
}
