//! A config daemon that makes no progress: the operator names the node, the reason, and how many
//! nodes wait for it.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::*;
use crate::support::cli;
use crate::support::kinds::CONFIG;
use crate::support::world;

/// Sets the progress that the config daemon of a node reports.
async fn report(admin: &User, node: &str, sync_status: &str) -> Result<()> {
    let status = json!({ "syncStatus": sync_status });
    admin
        .merge_status(NODE_STATE, node, &status)
        .await
        .map(drop)
}

/// Waits for the condition of the config about stalled nodes. Its message must contain these texts.
async fn condition_is(admin: &User, status: &str, texts: &[&str]) -> Result<()> {
    eventually(PATIENCE, "the condition NodesStalled", async || {
        let config = admin.must_get(CONFIG, "default").await?;
        let condition = world::condition(&config, "NodesStalled")?;
        let message = text(&condition, "/message");
        ensure!(
            condition["status"] == status && texts.iter().all(|text| message.contains(text)),
            "{condition}"
        );
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_node_without_progress_is_reported_with_the_nodes_that_wait_for_it() -> Result<()> {
    let mut scene = Scene::empty().await?;
    scene.operator.argument("--leader-elect=false");
    scene.operator.argument("--node-progress-timeout=4s");
    scene.operator.start()?;
    scene.operator.ready().await?;
    let admin = scene.admin().clone();
    admin
        .create(&world::custom(CONFIG, "default", &json!({})))
        .await?;
    let nodes = ["one", "two", "three"];
    for node in nodes {
        join(&admin, node, &json!({})).await?;
    }
    let daemon = "sriov-network-config-daemon";
    let mut pod = plain_pod(&format!("{daemon}-x"), "one");
    pod["metadata"]["namespace"] = NAMESPACE.into();
    pod["metadata"]["labels"] = json!({ "app": daemon });
    admin.create(&pod).await?;
    let waiting = json!({ "waiting": { "reason": "CrashLoopBackOff", "message": "back-off" } });
    let crashing = json!({ "containerStatuses": [{
        "name": "app", "image": "x", "imageID": "", "ready": false, "restartCount": 3, "state": waiting,
    }] });
    let name = format!("{NAMESPACE}/{daemon}-x");
    admin.merge_status(POD, &name, &crashing).await?;

    // The node is drained, and its config daemon does not finish.
    set_drain_request(&admin, "one", DRAIN).await?;
    wait_for_drain_state(&admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    for node in nodes {
        report(&admin, node, "InProgress").await?;
    }
    for node in ["two", "three"] {
        set_drain_request(&admin, node, DRAIN).await?;
    }
    let expected = [
        "one: the config daemon has made no progress since 2",
        "x: CrashLoopBackOff: back-off",
        "2 nodes wait for this node: three, two",
    ];
    condition_is(&admin, "True", &expected).await?;
    has_event(&admin, "one", "Warning", "NodeStalled", expected[2]).await?;
    for (metric, expected) in [("stalled_nodes", 1.0), ("nodes_behind_stalled", 2.0)] {
        let name = format!("sriov_operator_{metric} ");
        let value = scene.operator.metric(&name).await?;
        ensure!(value == Some(expected), "{metric} is {value:?}");
    }
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let status = cli::run(&kubeconfig, &["status", "-o", "json"]).await?;
    let status: Value = serde_json::from_str(&status.succeeded()?)?;
    ensure!(
        status["problems"].to_string().contains(expected[2]),
        "{}",
        status["problems"]
    );

    // Nothing changes, so the operator writes nothing.
    let writes = || -> Result<usize> {
        let calls = scene.cluster.calls()?;
        let writes = calls.iter().filter(|call| {
            call.verb == "patch" && call.uri.contains("fieldManager=sriov-operator-drain")
        });
        Ok(writes.count())
    };
    let before = writes()?;
    tokio::time::sleep(A_WHILE).await;
    ensure!(writes()? == before, "it wrote the condition again");

    for node in nodes.into_iter().rev() {
        report(&admin, node, "Succeeded").await?;
        set_drain_request(&admin, node, IDLE).await?;
    }
    condition_is(&admin, "False", &[]).await?;
    scene.was_allowed_everything()
}
