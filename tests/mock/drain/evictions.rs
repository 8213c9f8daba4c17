//! The pods that a drain evicts, and pods that do not end.

use anyhow::{Result, ensure};
use serde_json::json;

use super::*;

#[tokio::test(start_paused = true)]
async fn a_drain_neither_evicts_a_finished_pod_nor_waits_for_its_finalizer() -> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    for node in ["one", "other"] {
        join(admin, node, &json!({})).await?;
    }
    for name in ["done", "running"] {
        admin.create(&unkillable_pod(name, "one")).await?;
    }
    admin
        .merge_status(POD, "default/done", &json!({ "phase": "Succeeded" }))
        .await?;
    set_drain_request(admin, "one", DRAIN).await?;
    settles(admin, &["one"], DRAINING, 1).await?;
    // The kubelet has stopped the evicted pod, but its finalizer stays.
    admin
        .merge_status(POD, "default/running", &json!({ "phase": "Failed" }))
        .await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    set_drain_request(admin, "one", IDLE).await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    set_drain_request(admin, "one", REBOOT).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    let done = admin.must_get(POD, "default/done").await?;
    ensure!(done["metadata"]["deletionTimestamp"].is_null(), "{done}");
    let events = events(admin, "one").await?;
    ensure!(events.iter().all(|it| it.0 == "Normal"), "{events:?}");
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn one_warning_names_the_pods_that_return_to_the_cordoned_node() -> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    join(admin, "one", &json!({})).await?;
    for (name, kind) in [
        ("db-0", "StatefulSet"),
        ("job", "Job"),
        ("moved", "ReplicaSet"),
    ] {
        let mut pod = pod(name, "one");
        pod["spec"]["tolerations"] = json!([{ "operator": "Exists" }]);
        pod["metadata"]["ownerReferences"] =
            json!([{ "apiVersion": "v1", "kind": kind, "name": name, "uid": name }]);
        admin.create(&pod).await?;
    }
    admin.create(&unkillable_pod("web-0", "one")).await?;
    set_drain_request(admin, "one", DRAIN).await?;
    // A ReplicaSet creates each successor while the evicted pod stops.
    for (old, new) in [("web-0", "web-1"), ("web-1", "web-2"), ("web-2", "web-3")] {
        eventually(PATIENCE, "the eviction", async || {
            let pod = admin.must_get(POD, &format!("default/{old}")).await?;
            ensure!(
                pod["metadata"]["deletionTimestamp"].is_string(),
                "{old} runs"
            );
            Ok(())
        })
        .await?;
        admin.create(&unkillable_pod(new, "one")).await?;
        let_go(admin, old).await?;
    }
    has_event(admin, "one", "Normal", "DrainCompleted", "").await?;
    let says = "can lose their VFs: default/web-3, \
        the successor of default/db-0, the successor of default/job. After the drain, delete \
        those that kubectl sriov explain node/one names";
    has_event(admin, "one", "Warning", "PodsNotDrained", says).await?;
    let events = events(admin, "one").await?;
    ensure!(
        events.iter().filter(|it| it.0 == "Warning").count() == 1,
        "{events:?}"
    );
    Ok(())
}
