//! The restarts of the pods that no drain removes.

use super::{pods::*, *};

#[tokio::test(start_paused = true)]
async fn a_pod_with_a_vfio_vf_restarts_when_the_node_offers_no_vf_and_its_successor_stays()
-> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    scene
        .configure(&json!({ "enableInjector": false, "enableOperatorWebhook": false }))
        .await?;
    join(admin, "one", &json!({})).await?;
    let vf = json!({ "vfID": 0, "pciAddress": "0000:18:02.0", "driver": "vfio-pci" });
    let nic = json!({ "pciAddress": "0000:18:00.0", "numVfs": 1, "Vfs": [vf] });
    let report = json!({ "syncStatus": "InProgress", "interfaces": [nic] });
    admin.merge_status(NODE_STATE, "one", &report).await?;
    let offer = async |count: &str| {
        let devices = json!({ "capacity": { RESOURCE: "1" }, "allocatable": { RESOURCE: count } });
        admin.merge_status(NODE, "one", &devices).await
    };
    offer("1").await?;
    let agent = create_daemon_set(admin).await?;
    let start = async |name: &str, value: &str| {
        let mut pod = of_daemon_set(pod(name, "one"), "agent", text(&agent, "/metadata/uid"));
        pod["metadata"]["annotations"] = json!({ RESTART: value });
        admin.create(&pod).await?;
        let running = json!({ "phase": "Running" });
        admin
            .merge_status(POD, &format!("default/{name}"), &running)
            .await
    };
    start("asks", "true").await?;
    start("silent", "false").await?;
    let are_left = async |wanted: &[&str]| {
        let left = remaining(admin, &["asks", "silent", "successor"]).await?;
        ensure!(left == wanted, "{left:?}");
        Ok(())
    };

    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    let both_stay = async || are_left(&["asks", "silent"]).await;
    throughout(A_WHILE, "the wait for the kubelet", both_stay).await?;
    offer("0").await?;
    eventually(PATIENCE, "the deletion", async || {
        are_left(&["silent"]).await
    })
    .await?;

    let plugin = configured::component_pod("plugin", "one", "sriov-device-plugin");
    admin.create(&plugin).await?;
    offer("1").await?;
    throughout(A_WHILE, "the rest", async || are_left(&["silent"]).await).await?;
    start("successor", "true").await?;
    let stays = async || are_left(&["silent", "successor"]).await;
    throughout(3 * A_WHILE, "the next list of the pods", stays).await?;
    set_drain_request(admin, "one", IDLE).await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    are_left(&["silent", "successor"]).await
}

#[tokio::test(start_paused = true)]
async fn a_report_of_a_lost_vf_restarts_its_pod_and_the_next_node_waits_for_that_report()
-> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    scene
        .configure(&json!({ "enableInjector": false, "enableOperatorWebhook": false }))
        .await?;
    for node in ["one", "other"] {
        join(admin, node, &json!({})).await?;
    }
    let report = async |sync: &str, name: Option<&str>| {
        let vfs = json!([
            { "vfID": 0, "pciAddress": "0000:18:02.0", "driver": "iavf", "name": name },
            { "vfID": 1, "pciAddress": "0000:18:02.1", "driver": "iavf" },
        ]);
        let nic = json!({ "pciAddress": "0000:18:00.0", "numVfs": 2, "Vfs": vfs });
        let report = json!({ "syncStatus": sync, "interfaces": [nic] });
        admin.merge_status(NODE_STATE, "one", &report).await
    };
    report("InProgress", None).await?;
    let agent = create_daemon_set(admin).await?;
    for (name, address) in [("intact", "0000:18:02.1"), ("lost", "0000:18:02.0")] {
        let mut pod = of_daemon_set(pod(name, "one"), "agent", text(&agent, "/metadata/uid"));
        let networks = json!([{ "device-info": { "pci": { "pci-address": address } } }]);
        pod["metadata"]["annotations"] =
            json!({ "k8s.v1.cni.cncf.io/network-status": networks.to_string() });
        admin.create(&pod).await?;
        let running = json!({ "phase": "Running" });
        admin
            .merge_status(POD, &format!("default/{name}"), &running)
            .await?;
    }
    let are_left = async |wanted: &[&str]| {
        let left = remaining(admin, &["intact", "lost"]).await?;
        ensure!(left == wanted, "{left:?}");
        Ok(())
    };

    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    set_drain_request(admin, "other", DRAIN).await?;
    set_drain_request(admin, "one", IDLE).await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    throughout(A_WHILE, "the wait for the report", async || {
        let other = admin.must_get(NODE, "other").await?;
        ensure!(other["spec"]["unschedulable"] != true);
        are_left(&["intact", "lost"]).await
    })
    .await?;

    report("Succeeded", Some("eth0")).await?;
    // The node has no policy, so it waits for no successor.
    wait_for_drain_state(admin, "other", COMPLETE, UNSCHEDULABLE).await?;
    are_left(&["intact"]).await?;
    has_event(admin, "one", "Normal", "PodsRestarted", "default/lost").await
}
