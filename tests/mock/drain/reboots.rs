//! No ordinary pod runs when a config daemon reboots its node, and the operator survives the drain.

use super::{configured::*, *};
use crate::support::{kinds::POOL, world::custom};

#[tokio::test(start_paused = true)]
async fn a_firmware_change_evicts_all_pods_despite_an_old_request_and_an_uncordon() -> Result<()> {
    let scene = configured(&["one", "two"], &[]).await?;
    let admin = scene.admin();
    admin.create(&plain_pod("plain", "one")).await?;
    let connectx = json!({ "vendor": "15b3", "deviceID": "1017", "totalvfs": 8 });
    report(admin, "one", "InProgress", &connectx).await?;
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    ensure!(is_deleted(admin, "plain").await?);

    admin.create(&plain_pod("late", "one")).await?;
    admin
        .merge(NODE, "one", &json!({ "spec": { "unschedulable": false } }))
        .await?;
    scene.is_deleted(POD, "default/late").await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn the_last_replica_stays_only_if_no_other_node_can_run_it() -> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    for node in ["server", "worker"] {
        join(admin, node, &json!({})).await?;
    }
    let taint = json!({ "key": "node-role.kubernetes.io/etcd", "effect": "NoExecute" });
    for (name, namespace) in [("a", NAMESPACE), ("b", NAMESPACE), ("other", "default")] {
        let mut pod = plain_pod(name, "worker");
        pod["metadata"]["namespace"] = namespace.into();
        pod["metadata"]["labels"] = json!({ "app.kubernetes.io/name": "sriov-operator" });
        admin.create(&pod).await?;
    }
    for (taints, expected) in [(json!([taint]), 1), (Value::Null, 0)] {
        admin
            .merge(NODE, "server", &json!({ "spec": { "taints": taints } }))
            .await?;
        set_drain_request(admin, "worker", REBOOT).await?;
        wait_for_drain_state(admin, "worker", COMPLETE, UNSCHEDULABLE).await?;
        let mut left = 0;
        for name in ["a", "b"] {
            left += usize::from(
                admin
                    .get(POD, &format!("{NAMESPACE}/{name}"))
                    .await?
                    .is_some(),
            );
        }
        ensure!(left == expected, "{left} replicas are left");
        ensure!(is_deleted(admin, "other").await?);
        set_drain_request(admin, "worker", IDLE).await?;
        wait_for_drain_state(admin, "worker", IDLE, SCHEDULABLE).await?;
    }
    scene.was_allowed_everything()
}

/// Lets the nodes `a` and `b` each keep a replica and request a reboot. Returns the drained node
/// and the node that waits for it, because either drain can begin first.
async fn request_reboots_with_replicas(admin: &User) -> Result<(&'static str, &'static str)> {
    let pool = json!({ "maxUnavailable": 2, "nodeSelector": { "matchLabels": { "kubernetes.io/os": "linux" } } });
    admin.create(&custom(POOL, "both", &pool)).await?;
    for node in ["a", "b"] {
        let mut pod = plain_pod(node, node);
        pod["metadata"]["namespace"] = NAMESPACE.into();
        pod["metadata"]["labels"] = json!({ "app.kubernetes.io/name": "sriov-operator" });
        admin.create(&pod).await?;
    }
    for node in ["a", "b"] {
        set_drain_request(admin, node, REBOOT).await?;
    }
    settles(admin, &["a", "b"], COMPLETE, 1).await?;
    let (first, second) = if current(admin, "a").await? == COMPLETE {
        ("a", "b")
    } else {
        ("b", "a")
    };
    has_drain_state(admin, first, COMPLETE, UNSCHEDULABLE).await?;
    wait_for_drain_state(admin, second, DRAINING, UNSCHEDULABLE).await?;
    throughout(A_WHILE, "the second node to wait", async || {
        has_drain_state(admin, second, DRAINING, UNSCHEDULABLE).await
    })
    .await?;
    Ok((first, second))
}

#[tokio::test(start_paused = true)]
async fn no_node_waits_for_the_reboot_of_one_that_its_config_daemon_has_left() -> Result<()> {
    let scene = configured(&["a", "b"], &[]).await?;
    let admin = scene.admin();
    let (first, second) = request_reboots_with_replicas(admin).await?;

    set_driver(admin, first, "removed").await?;
    wait_for_drain_state(admin, second, COMPLETE, UNSCHEDULABLE).await?;
    has_drain_state(admin, first, COMPLETE, UNSCHEDULABLE).await?;
    scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
async fn two_nodes_that_each_keep_a_replica_reboot_in_turn() -> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    for node in ["a", "b"] {
        join(admin, node, &json!({})).await?;
    }
    let (first, second) = request_reboots_with_replicas(admin).await?;

    let ready = json!({ "conditions": [{ "type": "Ready", "status": "True" }] });
    admin
        .merge_status(POD, &format!("{NAMESPACE}/{first}"), &ready)
        .await?;
    set_drain_request(admin, first, IDLE).await?;
    wait_for_drain_state(admin, second, COMPLETE, UNSCHEDULABLE).await?;
    scene.was_allowed_everything()
}
