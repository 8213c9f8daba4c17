//! A pool moves to the DRA driver and back. The test plays the kubelet, the DaemonSets and the
//! driver.

use super::{configured::*, dra::*, *};
use crate::support::kinds::{
    CONFIG, DAEMON_SET, DEVICE_ATTRIBUTES, DEVICE_CLASS, Kind, POOL, RESOURCE_POLICY, SLICE,
};
use crate::support::world::condition;
use crate::support::{assets, chart, cli, cluster::client, helm, operator::pod_kubeconfig};

const BASE_CLASS: &str = "sriovnetwork.k8snetworkplumbingwg.io";
const PAUSED: &str = "sriovnetwork.openshift.io/rollout-paused";
const CANARIES: &str = "sriovnetwork.openshift.io/rollout-canary-nodes";

/// Applies the objects that the chart value `dra.enabled` adds.
async fn install(admin: &User) -> Result<()> {
    let values = json!({ "dra": { "enabled": true, "driverImage": IMAGE } });
    chart::grant_for(admin, &values).await?;
    let objects = helm::render(&values)?;
    let kinds = [
        "CustomResourceDefinition",
        "ValidatingAdmissionPolicy",
        "ValidatingAdmissionPolicyBinding",
        "ClusterRoleBinding",
    ];
    for object in kinds.into_iter().flat_map(|kind| objects.of(kind)) {
        let name = text(object, "/metadata/name");
        if name.contains("dra-") || name.ends_with("k8snetworkplumbingwg.io") {
            admin.apply(object).await?;
        }
    }
    eventually(PATIENCE, "the CRDs", async || {
        admin.list(RESOURCE_POLICY).await
    })
    .await
    .map(drop)
}

/// Waits for the objects of the resources. The base class is none of them.
async fn has_objects(admin: &User, kind: Kind, count: usize) -> Result<Vec<Value>> {
    eventually(PATIENCE, &format!("{count} of {}", kind.name), async || {
        let mut objects = admin.list(kind).await?;
        objects.retain(|it| it["metadata"]["name"] != BASE_CLASS);
        ensure!(objects.len() == count, "there are {}", objects.len());
        Ok(objects)
    })
    .await
}

/// Asks for DRA with one canary. First the gate holds the move, and then a pause.
async fn hold_the_move(scene: &Scene) -> Result<()> {
    let admin = scene.admin();
    annotate_pool(
        admin,
        &json!({ MODE: "dra", PAUSED: "true", CANARIES: "1" }),
    )
    .await?;
    prints(scene, &["status"], "one (the feature gate draPools is off)").await?;
    ensure!(admin.get(DAEMON_SET, "sriov-dra-driver").await?.is_none());

    prints(
        scene,
        &["rollout", "status", "--timeout=1s"],
        "the node uses the device plugin: the feature gate",
    )
    .await?;
    set_gate(admin, true).await?;
    prints(scene, &["status"], "2 of them (one, two): the annotation").await?;
    prints(scene, &["plan"], "the node moves to the DRA driver").await?;
    let driver = eventually(PATIENCE, "the driver", async || {
        admin.must_get(DAEMON_SET, "sriov-dra-driver").await
    })
    .await?;
    let selector = &driver["spec"]["template"]["spec"]["nodeSelector"];
    ensure!(
        *selector == json!({ "driver": "ready", LABEL: "DRA" }),
        "{selector}"
    );
    stays_at(admin, "one", ["", "", "Enabled"]).await?;

    Ok(())
}

#[tokio::test]
async fn a_canary_moves_to_the_driver_and_back_with_changing_leaders() -> Result<()> {
    if assets::skips_dra()? {
        return Ok(());
    }
    let mut scene = with_dra(install).await?;
    let admin = &scene.admin().clone();
    hold_the_move(&scene).await?;

    let mut router = pod("router", "one");
    router["metadata"]["annotations"] = json!({ "kubernetes.io/config.mirror": "hash" });
    for pod in [
        router,
        pod("app", "one"),
        plain_pod("plain", "one"),
        component_pod("plugin", "one", "sriov-device-plugin"),
    ] {
        admin.create(&pod).await?;
    }
    annotate_pool(admin, &json!({ PAUSED: null })).await?;
    has_event(
        admin,
        "one",
        "Warning",
        "DrainBlocked",
        "does not remove them: default/router",
    )
    .await?;
    ensure!(is_deleted(admin, "app").await? && !is_deleted(admin, "plain").await?);
    prints(&scene, &["explain", "node/one"], "default/router").await?;
    is_at(admin, "one", ["", "Drain", "Enabled"]).await?;

    scene.operator.kill();
    admin.delete(POD, "default/router").await?;
    offer(admin, "one", "0").await?;
    scene.operator.start()?;
    stays_at(admin, "one", ["", "Stop", "Disabled"]).await?;
    admin.create(&pod("late", "one")).await?;
    scene.is_deleted(POD, "default/late").await?;
    reaches(admin, "one", ["", "Stop", "Disabled"]).await?;
    admin.delete(POD, &format!("{NAMESPACE}/plugin")).await?;
    reaches(admin, "one", ["dra", "Start", "DRA"]).await?;
    let policies = has_objects(admin, RESOURCE_POLICY, 1).await?;
    let filters = &policies[0]["spec"]["configs"][0]["resourceFilters"];
    let addresses = [0, 1, 2, 3].map(|id| format!("0000:18:02.{id}"));
    ensure!(
        *filters == json!([{ "pciAddresses": addresses }]),
        "{filters}"
    );
    let classes = has_objects(admin, DEVICE_CLASS, 1).await?;
    ensure!(classes[0]["spec"]["extendedResourceName"] == RESOURCE);
    has_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;

    publish(admin, "one").await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    eventually(PATIENCE, "the node to be ready", async || {
        let ready = condition(&admin.must_get(NODE_STATE, "one").await?, "Ready")?;
        ensure!(
            ready["status"] == "True" && text(&ready, "/message").contains("uses the DRA driver"),
            "{ready}"
        );
        Ok(())
    })
    .await?;
    is_at(admin, "one", ["dra", "", "DRA"]).await?;
    is_at(admin, "two", ["", "", "Enabled"]).await?;
    prints(&scene, &["status", "--output", "json"], r#""mode": "dra""#).await?;
    admin
        .delete(DEVICE_CLASS, text(&classes[0], "/metadata/name"))
        .await?;
    has_objects(admin, DEVICE_CLASS, 1).await?;

    // Without the gate, the driver stays until the node has moved back.
    set_gate(admin, false).await?;
    stays_at(admin, "one", ["dra", "Stop", "Disabled"]).await?;
    admin.must_get(DAEMON_SET, "sriov-dra-driver").await?;
    admin.delete(SLICE, "one").await?;
    reaches(admin, "one", ["", "Start", "Enabled"]).await?;
    has_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    offer(admin, "one", "4").await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    for kind in [DEVICE_CLASS, DEVICE_ATTRIBUTES, RESOURCE_POLICY] {
        has_objects(admin, kind, 0).await?;
    }
    scene.is_deleted(DAEMON_SET, "sriov-dra-driver").await?;
    has_drain_state(admin, "two", IDLE, SCHEDULABLE).await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_move_can_be_reversed_during_a_pause_and_the_cleanup_removes_the_rest() -> Result<()> {
    if assets::skips_dra()? {
        return Ok(());
    }
    let mut scene = with_dra(install).await?;
    let admin = &scene.admin().clone();
    set_gate(admin, true).await?;
    annotate_pool(admin, &json!({ MODE: "dra" })).await?;
    offer(admin, "two", "0").await?;
    stays_at(admin, "one", ["", "Stop", "Disabled"]).await?;
    reaches(admin, "two", ["dra", "Start", "DRA"]).await?;
    annotate_config(admin, "rollout-paused", "true").await?;
    let leaves = json!({ "spec": { "nodeSelector": { "matchLabels": { "kubernetes.io/hostname": "two" } } } });
    admin.merge(POOL, "workers", &leaves).await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    is_at(admin, "one", ["", "", "Enabled"]).await?;

    has_objects(admin, DEVICE_CLASS, 1).await?;
    let foreign = json!({ "apiVersion": DEVICE_CLASS.api_version, "kind": DEVICE_CLASS.name, "metadata": { "name": "gpu" }, "spec": {} });
    chart::ensure_denied(
        scene.operator.account().await?.create(&foreign).await,
        "sriov-operator-",
    )?;
    admin.create(&foreign).await?;

    let mut driver = component_pod("driver", "two", "sriov-device-plugin");
    driver["spec"]["serviceAccountName"] = "sriov-device-plugin".into();
    let kubeconfig = std::fs::read_to_string(scene.cluster.admin_kubeconfig())?;
    let kubeconfig = pod_kubeconfig(admin, &kubeconfig, &admin.create(&driver).await?).await?;
    let driver = User::new(client(&kubeconfig).await?);
    chart::ensure_denied(publish(&driver, "one").await, "only change its own slices")?;
    publish(&driver, "two").await?;
    wait_for_drain_state(admin, "two", IDLE, SCHEDULABLE).await?;

    scene.operator.stop().await?;
    cli::run(&scene.cluster.admin_kubeconfig(), &["cleanup"])
        .await?
        .succeeded()?;
    is_at(admin, "two", ["dra", "", ""]).await?;
    let classes = admin.list(DEVICE_CLASS).await?;
    ensure!(classes.len() == 1 && text(&classes[0], "/metadata/name") == "gpu");
    Ok(())
}

#[tokio::test]
async fn the_base_class_of_others_stays_and_a_missing_one_is_created() -> Result<()> {
    if assets::skips_dra()? {
        return Ok(());
    }
    let scene = with_dra(async |admin| {
        install(admin).await?;
        let class = json!({ "apiVersion": DEVICE_CLASS.api_version, "kind": DEVICE_CLASS.name, "metadata": { "name": BASE_CLASS }, "spec": {} });
        admin.create(&class).await.map(drop)
    })
    .await?;
    let admin = scene.admin();
    set_gate(admin, true).await?;
    eventually(PATIENCE, "the driver", async || {
        admin.must_get(DAEMON_SET, "sriov-dra-driver").await
    })
    .await?;
    let operator = scene.operator.account().await?;
    let mut foreign = admin.must_get(DEVICE_CLASS, BASE_CLASS).await?;
    ensure!(foreign["spec"] == json!({}), "{foreign}");
    foreign["metadata"] = json!({ "name": BASE_CLASS, "labels": { "taken": "true" } });
    chart::ensure_denied(
        operator.merge(DEVICE_CLASS, BASE_CLASS, &foreign).await,
        "its own base class",
    )?;

    admin.delete(DEVICE_CLASS, BASE_CLASS).await?;
    let class = eventually(PATIENCE, "the base class", async || {
        admin.must_get(DEVICE_CLASS, BASE_CLASS).await
    })
    .await?;
    let expression = text(&class, "/spec/selectors/0/cel/expression");
    ensure!(
        expression == format!("device.driver == \"{BASE_CLASS}\""),
        "{class}"
    );
    Ok(())
}

#[tokio::test]
async fn a_restored_class_loses_the_settings_that_no_policy_has() -> Result<()> {
    if assets::skips_dra()? {
        return Ok(());
    }
    let mut scene = with_dra(install).await?;
    let admin = &scene.admin().clone();
    set_gate(admin, true).await?;
    annotate_pool(admin, &json!({ MODE: "dra" })).await?;
    offer(admin, "one", "0").await?;
    reaches(admin, "one", ["dra", "Start", "DRA"]).await?;
    let name = has_objects(admin, DEVICE_CLASS, 1).await?[0]["metadata"]["name"].take();
    let name = name.as_str().unwrap_or_default();
    scene.operator.stop().await?;
    let mut copy = admin.must_get(DEVICE_CLASS, name).await?;
    let labels = copy["metadata"]["labels"].take();
    copy["metadata"] = json!({ "name": name, "labels": labels });
    let parameters = json!({ "driver": "vfio-pci" });
    copy["spec"]["config"] =
        json!([{ "opaque": { "driver": "example.com", "parameters": parameters } }]);
    admin.delete(DEVICE_CLASS, name).await?;
    admin.create(&copy).await?;
    scene.operator.start()?;
    eventually(PATIENCE, "the class", async || {
        let class = admin.must_get(DEVICE_CLASS, name).await?;
        ensure!(class["spec"]["config"].is_null(), "{class}");
        Ok(())
    })
    .await
}

/// With `disableDrain`, an old request can begin a drain during an attempt of the config daemon.
#[tokio::test]
async fn a_driver_that_starts_during_an_attempt_restarts_after_the_success() -> Result<()> {
    if assets::skips_dra()? {
        return Ok(());
    }
    let mut scene = with_dra(install).await?;
    let admin = &scene.admin().clone();
    start_driver(admin).await?;
    publish(admin, "one").await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    admin
        .merge(
            CONFIG,
            "default",
            &json!({ "spec": { "disableDrain": true } }),
        )
        .await?;
    admin.create(&unkillable_pod("app", "one")).await?;
    report(
        admin,
        "one",
        "InProgress",
        &json!({ "numVfs": 0, "Vfs": null }),
    )
    .await?;
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;
    pods::new_plugin(admin, "driver").await?;
    pods::starts(admin, "driver").await?;
    let driver = format!("{NAMESPACE}/driver");
    throughout(A_WHILE, "the driver", async || {
        admin.must_get(POD, &driver).await.map(drop)
    })
    .await?;

    scene.operator.kill();
    set_drain_request(admin, "one", IDLE).await?;
    report(admin, "one", "Succeeded", &json!({})).await?;
    scene.operator.start()?;
    scene.is_deleted(POD, &driver).await?;
    scene.was_allowed_everything()
}
