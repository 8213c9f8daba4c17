//! Restarts and kills of the operator, and changes while no operator runs.

use std::time::Duration;

use anyhow::{Result, ensure};
use http::Method;
use serde_json::json;

use super::{
    FINALIZER, has_no_nad, has_own_nad, in_operator_namespace, installed, is_deleted,
    is_provisioned, namespace, network, owner, scene,
};
use crate::support::assets;
use crate::support::cluster::Cluster;
use crate::support::gateway::Trouble;
use crate::support::kinds::{CONFIG, NAD, NETWORK};
use crate::support::scene::{Scene, both_webhooks};
use crate::support::wait::{eventually, throughout};
use crate::support::{NAMESPACE, cli};

#[tokio::test]
async fn changes_without_a_running_operator_are_applied_later() -> Result<()> {
    let mut scene = scene(&["a", "b"]).await?;
    let admin = scene.admin().clone();
    let names = ["deleted", "dropped", "moved", "broken", "stripped", "kept"];
    for name in names {
        admin.create(&network(NETWORK, name, "a")).await?;
    }
    for name in names {
        is_provisioned(&admin, NETWORK, name).await?;
    }
    scene.operator.stop().await?;

    let kept = admin.must_get(NAD, "a/kept").await?;
    admin.delete(NETWORK, "deleted").await?;
    // The finalizer still exists, so that the deletion waits for an operator.
    ensure!(admin.get(NETWORK, "deleted").await?.is_some());
    let no_finalizers = json!({ "metadata": { "finalizers": null } });
    admin.merge(NETWORK, "dropped", &no_finalizers).await?;
    admin.delete(NETWORK, "dropped").await?;
    ensure!(admin.get(NETWORK, "dropped").await?.is_none());
    let to_b = json!({ "spec": { "networkNamespace": "b" } });
    admin.merge(NETWORK, "moved", &to_b).await?;
    admin
        .merge(NAD, "a/broken", &json!({ "spec": { "config": "{}" } }))
        .await?;
    admin.merge(NETWORK, "stripped", &no_finalizers).await?;
    admin.delete(NAD, "a/stripped").await?;
    scene.operator.start()?;

    is_deleted(&admin, NETWORK, "deleted").await?;
    has_no_nad(&admin, "a/deleted").await?;
    has_no_nad(&admin, "a/dropped").await?;
    has_own_nad(&admin, "b/moved", &owner(NETWORK, NAMESPACE, "moved")).await?;
    has_no_nad(&admin, "a/moved").await?;
    super::has_nad(&admin, "a/broken", |nad| {
        ensure!(super::config(nad)?["type"] == "sriov");
        Ok(())
    })
    .await?;
    has_own_nad(&admin, "a/stripped", &owner(NETWORK, NAMESPACE, "stripped")).await?;
    eventually(
        Duration::from_secs(10),
        "the finalizer to exist again",
        async || {
            let stored = admin.must_get(NETWORK, "stripped").await?;
            ensure!(stored["metadata"]["finalizers"] == json!([FINALIZER]));
            Ok(())
        },
    )
    .await?;
    super::stays(&admin, "a/kept", &kept).await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn after_a_kill_at_any_time_the_result_is_correct() -> Result<()> {
    let mut scene = installed(Scene::installed().await?, &["a", "b"]).await?;
    // No other replica exists, so that a new process does not wait for the end of the Lease.
    scene.operator.argument("--leader-elect=false");
    scene.operator.start()?;
    scene.is_ready().await?;
    let admin = scene.admin().clone();
    for (round, life) in [0, 30, 80, 150, 300, 500].into_iter().enumerate() {
        let name = format!("net-{round}");
        let mine = owner(NETWORK, NAMESPACE, &name);
        admin.create(&network(NETWORK, &name, "a")).await?;
        tokio::time::sleep(Duration::from_millis(life / 4)).await;
        admin
            .merge(
                NETWORK,
                &name,
                &json!({ "spec": { "networkNamespace": "b" } }),
            )
            .await?;
        tokio::time::sleep(Duration::from_millis(life / 10)).await;
        scene.operator.kill();
        scene.operator.start()?;
        has_own_nad(&admin, &format!("b/{name}"), &mine).await?;
        has_no_nad(&admin, &format!("a/{name}")).await?;
        is_provisioned(&admin, NETWORK, &name).await?;

        admin.delete(NETWORK, &name).await?;
        tokio::time::sleep(Duration::from_millis(life / 20)).await;
        scene.operator.kill();
        scene.operator.start()?;
        is_deleted(&admin, NETWORK, &name).await?;
        has_no_nad(&admin, &format!("b/{name}")).await?;
    }
    Ok(())
}

#[tokio::test]
async fn another_replica_continues_with_many_networks() -> Result<()> {
    let mut scene = scene(&["a"]).await?;
    let admin = scene.admin().clone();
    let mut second = scene.replica(2).await?;
    second.start()?;
    for number in 0..60 {
        admin
            .create(&network(NETWORK, &format!("net-{number}"), "a"))
            .await?;
    }
    scene.operator.stop().await?;
    namespace(&admin, "c").await?;
    for number in 0..60 {
        let name = format!("net-{number}");
        is_provisioned(&admin, NETWORK, &name).await?;
        has_own_nad(
            &admin,
            &format!("a/{name}"),
            &owner(NETWORK, NAMESPACE, &name),
        )
        .await?;
    }
    second.stop().await?;
    Ok(())
}

#[tokio::test]
async fn without_the_operator_networks_can_be_deleted() -> Result<()> {
    let scene = scene(&[]).await?;
    let admin = scene.admin();
    admin.create(&network(NETWORK, "net", "")).await?;
    is_provisioned(admin, NETWORK, "net").await?;
    let nad = admin.must_get(NAD, &in_operator_namespace("net")).await?;
    cli::run(&scene.cluster.admin_kubeconfig(), &["cleanup"])
        .await?
        .succeeded()?;
    ensure!(admin.get(CONFIG, "default").await?.is_none());
    throughout(super::A_WHILE, "a network without finalizer", async || {
        let stored = admin.must_get(NETWORK, "net").await?;
        ensure!(
            stored["metadata"].get("finalizers").is_none(),
            "the network has a finalizer"
        );
        Ok(())
    })
    .await?;
    super::stays(admin, &in_operator_namespace("net"), &nad).await
}

#[tokio::test]
async fn a_network_returns_to_its_namespace_although_the_watch_hangs() -> Result<()> {
    let mut scene = installed(Scene::installed().await?, &["a"]).await?;
    let gateway = scene.cluster.gateway(21).await?;
    scene.operator.reach(&gateway.url())?;
    scene.operator.start()?;
    let admin = scene.admin();
    admin.create(&network(NETWORK, "net", "a")).await?;
    is_provisioned(admin, NETWORK, "net").await?;

    gateway.make(Trouble::StaleWatch(&["network-attachment-definitions"]));
    let to = |target: &str| json!({ "spec": { "networkNamespace": target } });
    admin.merge(NETWORK, "net", &to("typo")).await?;
    has_no_nad(admin, "a/net").await?;
    admin.merge(NETWORK, "net", &to("a")).await?;
    has_own_nad(admin, "a/net", &owner(NETWORK, NAMESPACE, "net"))
        .await
        .map(drop)
}

#[tokio::test]
async fn a_nad_that_is_too_deep_for_a_list_does_not_stop_the_start() -> Result<()> {
    // A server emulates only the three versions before its own. `make test-oldest` runs this test.
    if assets::skips_unless(..=36, "lists that are encoded as a whole")? {
        return Ok(());
    }
    let mut scene = Scene::on(Cluster::boot_without_streamed_lists().await?).await?;
    scene.configure(&both_webhooks()).await?;
    let admin = scene.admin().clone();
    namespace(&admin, "a").await?;
    let path = "/apis/k8s.cni.cncf.io/v1/namespaces/a/network-attachment-definitions";
    let nad = json!({
        "apiVersion": NAD.api_version, "kind": NAD.name,
        "metadata": { "name": "deep", "managedFields": [{
            "manager": "x", "operation": "Apply", "apiVersion": NAD.api_version, "fieldsType": "FieldsV1", "fieldsV1": 0,
        }] },
    });
    // The object has 10,000 levels, which is the limit of the API server.
    let deep = format!(":{}{{}}{}", r#"{"f:a":"#.repeat(9995), "}".repeat(9995));
    let request = http::Request::post(path)
        .header("Content-Type", "application/json")
        .body(nad.to_string().replace(":0", &deep).into_bytes().into())?;
    let status = admin.client().send(request).await?.status();
    ensure!(status.is_success(), "{status}");
    let list = admin.call(Method::GET, path, "text/plain", None).await?;
    ensure!(list.message().contains("exceeded max depth"), "{list:?}");

    scene.operator.start()?;
    scene.is_ready().await?;
    admin.create(&network(NETWORK, "net", "a")).await?;
    is_provisioned(&admin, NETWORK, "net").await?;
    scene.was_allowed_everything()
}
