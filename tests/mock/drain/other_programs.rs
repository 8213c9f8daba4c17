//! The cordons of other programs, and the commands that wait for single nodes.

use super::configured::{apply_spec, configured, has_spec, report};
use super::*;
use crate::support::cli;
use crate::support::kinds::POOL;
use crate::support::world::custom;

async fn rollout(scene: &Scene, arguments: &[&str]) -> Result<cli::Outcome> {
    let arguments = [&["rollout"], arguments].concat();
    cli::run(&scene.cluster.admin_kubeconfig(), &arguments).await
}

#[tokio::test(start_paused = true)]
async fn a_node_that_has_joined_cordoned_waits_for_its_turn_only_while_it_has_pods() -> Result<()> {
    let scene = configured(&["a", "b"], &[]).await?;
    let admin = scene.admin();
    for node in ["a", "b"] {
        apply_spec(admin, node).await?;
    }
    let cordon = json!({ "spec": { "unschedulable": true } });
    admin.merge(NODE, "a", &cordon).await?;
    set_drain_request(admin, "b", DRAIN).await?;
    wait_for_drain_state(admin, "b", COMPLETE, UNSCHEDULABLE).await?;

    let pod = pod("user", "a");
    admin.create(&pod).await?;
    set_drain_request(admin, "a", DRAIN).await?;
    has_event(admin, "a", "Normal", "DrainWaiting", "draining now: b").await?;
    let paused = rollout(&scene, &["pause"]).await?;
    ensure!(
        paused.err.contains("already wait for a drain: a."),
        "{}",
        paused.err
    );
    rollout(&scene, &["resume"]).await?;
    admin.delete(POD, "default/user").await?;
    // Without a pod to evict, the cordoned node does not wait for its turn.
    wait_for_drain_state(admin, "a", COMPLETE, UNSCHEDULABLE).await?;
    scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn rollout_status_waits_only_for_the_named_nodes() -> Result<()> {
    let mut scene = configured(&["a", "b"], &[]).await?;
    let admin = &scene.admin().clone();
    apply_spec(admin, "a").await?;
    report(admin, "b", "InProgress", &json!({})).await?;
    for name in ["a", "b"] {
        let labels = json!({ "rack": name });
        admin
            .merge(NODE, name, &json!({ "metadata": { "labels": labels } }))
            .await?;
        let spec = json!({ "nodeSelector": { "matchLabels": labels } });
        admin.create(&custom(POOL, name, &spec)).await?;
    }
    for (target, text) in [
        ("node/a", "is complete"),
        ("pool/a", "is complete"),
        ("node/b", "node/b"),
        ("pool/b", "node/b"),
        ("fast", "has not ended"),
    ] {
        prints(
            &scene,
            &["rollout", "status", "--watch=false", target],
            text,
        )
        .await?;
    }
    let other = json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": "other" } });
    admin.create(&other).await?;
    let status = |target| ["rollout", "status", "--watch=false", target];
    prints(&scene, &status("node/other"), "has failed").await?;
    // The status of the pool is older than this edit.
    scene.operator.stop().await?;
    let edit = json!({ "spec": { "rdmaMode": "exclusive" } });
    admin.merge(POOL, "a", &edit).await?;
    for target in ["pool/a", "node/a"] {
        prints(&scene, &status(target), "has not reconciled").await?;
    }
    for (target, error) in [
        ("node/c", "there is no Node c"),
        ("pool/c", "there is no SriovNetworkPoolConfig c"),
        ("pod/a", "node/NAME"),
    ] {
        let outcome = rollout(&scene, &["status", target]).await?;
        ensure!(outcome.err.contains(error), "{}", outcome.err);
    }
    scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn the_spec_follows_a_renamed_nic_and_status_advises_the_new_name() -> Result<()> {
    let scene = configured(&["a"], &[]).await?;
    let admin = scene.admin();
    apply_spec(admin, "a").await?;
    report(admin, "a", "InProgress", &json!({ "name": "ens1np0" })).await?;
    has_spec(admin, "a", "/name", &json!("ens1np0")).await?;
    prints(&scene, &["status"], "ens1 is now ens1np0").await?;
    prints(&scene, &["nics", "a"], "fast").await?;
    has_spec(admin, "a", "/numVfs", &json!(4)).await?;
    scene.was_allowed_everything()
}
