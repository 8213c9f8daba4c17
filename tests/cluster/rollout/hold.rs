//! Rollouts that an administrator holds: a pause and canaries, with a stand-in
//! for the config daemons.

use anyhow::{Context, Result, ensure};
use serde_json::json;

use crate::steps::rollout::{CANARY_NODES, CANARY_SINCE, NODES, PAUSED, Rollout, policy};
use crate::support::config_daemons::{COMPLETE, CURRENT, DaemonBehavior, annotation};
use crate::support::kinds::{CONFIG_MAP, NODE, NODE_STATE, POLICY, POOL, text};
use crate::support::world::condition;

#[tokio::test]
async fn a_pause_in_the_middle_holds_drains_and_changes_until_it_ends() -> Result<()> {
    let mut rollout = Rollout::start().await?;
    rollout.change(8).await?;
    rollout
        .run_until("some nodes must change", async |rollout| {
            let reported = rollout.daemons.reported();
            Ok(reported.iter().filter(|vfs| **vfs == 8).count() == 2)
        })
        .await?;
    rollout.annotate(&json!({ PAUSED: "true" })).await?;
    rollout
        .has_event("RolloutHeld", "rollout-paused of pool workers")
        .await?;
    // One drain may have begun before the pause.
    rollout.keeps(&[8; 5]).await?;
    let changed = rollout
        .daemons
        .reported()
        .iter()
        .filter(|vfs| **vfs == 8)
        .count();
    ensure!((2..=3).contains(&changed), "{changed} nodes have changed");

    // A change during the pause changes neither the node state nor the device plugin.
    let plugin = rollout
        .admin
        .must_get(CONFIG_MAP, "device-plugin-config")
        .await?;
    rollout.change(6).await?;
    rollout.keeps(&[8; 5]).await?;
    let same = rollout
        .admin
        .must_get(CONFIG_MAP, "device-plugin-config")
        .await?;
    ensure!(same["data"] == plugin["data"], "{same}");
    rollout
        .is_shown(&NODES, "Paused", "pauses the rollout")
        .await?;

    // The operator repairs the rest of a held node state.
    let owner = json!({ "apiVersion": NODE_STATE.api_version, "kind": "SriovOperatorConfig", "name": "default", "uid": "former" });
    let owned = json!({ "metadata": { "ownerReferences": [owner] } });
    rollout.admin.merge(NODE_STATE, "w-4", &owned).await?;
    rollout
        .run_until("the owner must be removed", async |rollout| {
            let state = rollout.admin.must_get(NODE_STATE, "w-4").await?;
            Ok(state["metadata"]["ownerReferences"].is_null())
        })
        .await?;

    // An invalid value holds the nodes too.
    rollout.annotate(&json!({ PAUSED: "no" })).await?;
    rollout
        .is_shown(&NODES, "Paused", "must be \"true\" or \"false\"")
        .await?;
    rollout.keeps(&[8; 5]).await?;

    rollout.annotate(&json!({ PAUSED: null })).await?;
    rollout.until(&[6; 5]).await?;
    rollout.has_event("RolloutContinued", "continues").await?;
    rollout.scene.was_allowed_everything()
}

/// The config daemon of a node can fill the annotations of its node state.
#[tokio::test]
async fn a_canary_that_cannot_be_marked_does_not_stop_the_marks_of_others() -> Result<()> {
    const MAX_ANNOTATIONS: usize = 256 * 1024;
    const READY_SINCE: &str = "sriovnetwork.openshift.io/rollout-canary-ready-since";
    let mut rollout = Rollout::start().await?;
    // Each node is a canary, so the choice of the operator does not matter.
    rollout.use_canaries(&json!({ CANARY_NODES: "5" })).await?;
    let admin = rollout.admin.clone();
    let state = admin.must_get(NODE_STATE, "w-0").await?;
    let annotations = state["metadata"]["annotations"]
        .as_object()
        .into_iter()
        .flatten();
    let used: usize = annotations
        .map(|(key, value)| key.len() + text(value, "").len())
        .sum();
    // The first mark fits, and the second one does not.
    let filler = "x".repeat(MAX_ANNOTATIONS - used - 100);
    let filled = json!({ "metadata": { "annotations": { "a": filler } } });
    admin.merge(NODE_STATE, "w-0", &filled).await?;
    // This change needs no drain, whose annotations would not fit.
    admin
        .merge(POLICY, "fast", &json!({ "spec": { "mtu": 1500 } }))
        .await?;
    rollout.trial(5).await?;
    rollout
        .run_until("the second canary must be marked", async |rollout| {
            let state = rollout.admin.must_get(NODE_STATE, "w-1").await?;
            Ok(!annotation(&state, READY_SINCE).is_empty())
        })
        .await?;
    let state = admin.must_get(NODE_STATE, "w-0").await?;
    ensure!(
        !annotation(&state, CANARY_SINCE).is_empty() && annotation(&state, READY_SINCE).is_empty()
    );
    Ok(())
}

#[tokio::test]
async fn no_further_node_begins_a_change_with_which_one_reboots_in_a_loop() -> Result<()> {
    let mut rollout = Rollout::with_nodes(3, &[]).await?;
    for node in &NODES[..3] {
        rollout
            .daemons
            .set_behavior(node, DaemonBehavior::LoopWith(8));
    }
    rollout.change(8).await?;
    rollout
        .run_until("the policy must name the loop", async |rollout| {
            let policy = rollout.admin.must_get(POLICY, "fast").await?;
            Ok(condition(&policy, "Degraded")
                .is_ok_and(|degraded| text(&degraded, "/message").contains("reboots in a loop")))
        })
        .await?;
    let count_with = async |rollout: &Rollout, type_: &str| -> Result<usize> {
        let states = rollout.admin.list(NODE_STATE).await?;
        let conditions = states
            .iter()
            .filter_map(|state| condition(state, type_).ok());
        Ok(conditions
            .filter(|found| text(found, "/message").contains("reboots in a loop"))
            .count())
    };
    rollout
        .run_until("the node state must name the loop", async |rollout| {
            Ok(count_with(rollout, "Degraded").await? == 1)
        })
        .await?;

    let limit = json!({ "spec": { "maxUnavailable": 3 } });
    rollout.admin.merge(POOL, "workers", &limit).await?;
    rollout
        .run_until("the other drains must be blocked", async |rollout| {
            Ok(count_with(rollout, "DrainDegraded").await? == 2)
        })
        .await?;
    ensure!(rollout.drains().await? == 1);

    // With a policy of its own, a node no longer has the settings of the loop.
    let states = rollout.admin.list(NODE_STATE).await?;
    let waiting = states.iter().find(|it| annotation(it, CURRENT) != COMPLETE);
    let waiting = text(waiting.context("a node must wait")?, "/metadata/name");
    let label = json!({ "metadata": { "labels": { "own": "" } } });
    rollout.admin.merge(NODE, waiting, &label).await?;
    let mut own = policy(8);
    let patch = json!({
        "metadata": { "name": "own" }, "spec": { "priority": 1, "nodeSelector": { "own": "" } },
    });
    json_patch::merge(&mut own, &patch);
    rollout.admin.create(&own).await?;
    rollout.until_drained(&[waiting]).await?;
    rollout.admin.delete(POLICY, "own").await?;

    rollout.change(6).await?;
    rollout.until(&[6; 3]).await?;
    rollout.until_ready().await?;
    rollout.scene.was_allowed_everything()
}
