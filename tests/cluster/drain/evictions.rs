//! The pods that a drain evicts, and pods that do not end.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use super::{pods::*, *};
use crate::support::kinds::{CONFIG, DISRUPTION_BUDGET};
use crate::support::world;

#[tokio::test]
async fn a_drain_evicts_pods_with_virtual_functions_and_a_reboot_all_except_those_of_daemon_sets()
-> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    for node in ["one", "other"] {
        join(admin, node, &json!({})).await?;
    }
    let agent = create_daemon_set(admin).await?;
    let uid = text(&agent, "/metadata/uid");
    let mut sidecar = plain_pod("sidecar", "one");
    sidecar["spec"]["initContainers"] = json!([{
        "name": "proxy", "image": "example.com/proxy:1", "restartPolicy": "Always",
        "resources": { "requests": { RESOURCE: "1" }, "limits": { RESOURCE: "1" } },
    }]);
    let mut similar = plain_pod("similar", "one");
    similar["spec"]["containers"][0]["resources"] =
        json!({ "requests": { "openshift.iox/y": "1" }, "limits": { "openshift.iox/y": "1" } });
    let mut local = pod("local-storage", "one");
    local["spec"]["volumes"] = json!([{ "name": "scratch", "emptyDir": {} }]);
    let mut silent = of_daemon_set(pod("silent", "one"), "agent", uid);
    silent["metadata"]["annotations"] = json!({ RESTART: "false" });
    for object in [
        pod("fast", "one"),
        local,
        silent,
        sidecar,
        similar,
        plain_pod("plain", "one"),
        of_daemon_set(pod("agent", "one"), "agent", uid),
        of_daemon_set(pod("orphan", "one"), "deleted", uid),
        pod("elsewhere", "other"),
    ] {
        admin.create(&object).await?;
    }
    let all = [
        "agent",
        "elsewhere",
        "fast",
        "local-storage",
        "orphan",
        "plain",
        "sidecar",
        "silent",
        "similar",
    ];
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    ensure!(remaining(admin, &all).await? == ["agent", "elsewhere", "plain", "silent", "similar"]);
    // The operator would restart the other pod of the DaemonSet.
    has_event(
        admin,
        "one",
        "Warning",
        "PodsNotDrained",
        ": default/silent. ",
    )
    .await?;
    set_drain_request(admin, "one", IDLE).await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;

    set_drain_request(admin, "one", REBOOT).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    ensure!(remaining(admin, &all).await? == ["agent", "elsewhere", "silent"]);
    for (kind, reason) in [
        ("Normal", "DrainStarted"),
        ("Normal", "DrainCompleted"),
        ("Normal", "DrainEnded"),
    ] {
        has_event(admin, "one", kind, reason, "").await?;
    }
    scene.was_allowed_everything()
}

/// Waits for the condition `Draining` of the config. Returns its message.
async fn is_draining(admin: &User, status: &str, reason: &str) -> Result<String> {
    eventually(PATIENCE, reason, async || {
        let config = admin.must_get(CONFIG, "default").await?;
        let condition = world::condition(&config, "Draining")?;
        ensure!(
            condition["status"] == status && condition["reason"] == reason,
            "{condition}"
        );
        Ok(text(&condition, "/message").to_owned())
    })
    .await
}

#[tokio::test]
async fn a_denied_eviction_is_repeated_and_recorded_as_an_event() -> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    admin
        .create(&world::custom(CONFIG, "default", &json!({})))
        .await?;
    for node in ["one", "other"] {
        join(admin, node, &json!({})).await?;
    }
    admin.create(&pod("guarded", "one")).await?;
    let running = json!({
        "phase": "Running",
        "conditions": [{ "type": "Ready", "status": "True" }],
    });
    admin.merge_status(POD, "default/guarded", &running).await?;
    let budget = json!({
        "apiVersion": DISRUPTION_BUDGET.api_version,
        "kind": DISRUPTION_BUDGET.name,
        "metadata": { "name": "always-one", "namespace": "default" },
        "spec": { "minAvailable": 1, "selector": { "matchLabels": { "app": "guarded" } } },
    });
    let budget = admin.create(&budget).await?;
    let allowed = |disruptions: u8| {
        json!({
            "observedGeneration": budget["metadata"]["generation"],
            "disruptionsAllowed": disruptions,
            "currentHealthy": 1, "desiredHealthy": 1, "expectedPods": 1,
        })
    };
    admin
        .merge_status(DISRUPTION_BUDGET, "default/always-one", &allowed(0))
        .await?;
    set_drain_request(admin, "one", DRAIN).await?;
    has_event(
        admin,
        "one",
        "Warning",
        "DrainBlocked",
        "pod default/guarded is not evicted",
    )
    .await?;
    has_event(admin, "one", "Warning", "DrainBlocked", "always-one").await?;
    tokio::time::sleep(Duration::from_secs(7)).await;
    let tries = scene
        .cluster
        .calls()?
        .into_iter()
        .filter(|call| call.uri.contains("/pods/guarded/eviction"))
        .count();
    ensure!(
        (2..=4).contains(&tries),
        "the operator tried to evict the pod {tries} times"
    );
    has_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;
    let held = is_draining(admin, "True", "DrainBlocked").await?;
    ensure!(
        held.contains("one: pod default/guarded is not evicted"),
        "{held}"
    );

    admin
        .merge_status(DISRUPTION_BUDGET, "default/always-one", &allowed(1))
        .await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    ensure!(is_deleted(admin, "guarded").await?);
    is_draining(admin, "True", "DrainsInProgress").await?;
    set_drain_request(admin, "one", IDLE).await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    is_draining(admin, "False", "NoDrains").await?;
    has_event(admin, "one", "Normal", "DrainCompleted", "").await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn undecodable_managed_fields_neither_block_a_drain_nor_hide_a_pod() -> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    join(admin, "one", &json!({})).await?;
    let deep = (0..200).fold(json!({}), |inner, _| json!({ "f:x": inner }));
    let pods = [
        ("deep", "2026-01-01T00:00:00Z", deep),
        ("late", "9999-12-31T23:59:59Z", json!({ "f:x": {} })),
        ("bytes", "2026-01-01T00:00:00Z", json!({ "f:?": {} })),
    ];
    for (name, time, fields) in &pods {
        admin.create(&pod(name, "one")).await?;
        let patch = json!([{ "op": "add", "path": "/metadata/managedFields", "value": [{
            "manager": "x", "operation": "Update", "apiVersion": "v1", "time": time, "fieldsType": "FieldsV1",
            "fieldsV1": { "f:metadata": { "f:annotations": fields } },
        }] }]);
        let path = format!("/api/v1/namespaces/default/pods/{name}");
        let answer = admin.patch_with_invalid_bytes(&path, &patch).await?;
        ensure!(answer.allowed(), "{name}: {}", answer.message());
    }
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    let left = remaining(admin, &pods.map(|(name, ..)| name)).await?;
    ensure!(left.is_empty(), "these pods were not evicted: {left:?}");
    Ok(())
}
