//! Namespaces of NetworkAttachmentDefinitions: late namespaces, moves, and the deletion of old
//! objects.

use anyhow::{Result, ensure};
use serde_json::json;

use super::{
    A_WHILE, KINDS, LAST, has_no_nad, has_own_nad, in_operator_namespace, is_deleted,
    is_provisioned, migration::create_as_upstream, namespace, network, owner, replace, resident,
    scene, until_reason,
};
use crate::support::NAMESPACE;
use crate::support::cluster::Cluster;
use crate::support::kinds::{EVENT, NAD, NAMESPACES, NETWORK, OVS_NETWORK};
use crate::support::scene::Scene;
use crate::support::wait::throughout;

fn to(target: &str) -> serde_json::Value {
    json!({ "spec": { "networkNamespace": target } })
}

#[tokio::test]
async fn a_network_waits_for_its_namespace_and_follows_it() -> Result<()> {
    let scene = scene(&["a", "b"]).await?;
    let admin = scene.admin();
    // The namespace is created later.
    for kind in KINDS {
        admin
            .create(&network(kind, kind.name.to_lowercase().as_str(), "late"))
            .await?;
    }
    for kind in KINDS {
        let name = kind.name.to_lowercase();
        until_reason(admin, kind, &name, "NamespaceNotFound", "does not exist").await?;
    }
    namespace(admin, "late").await?;
    for kind in KINDS {
        let name = kind.name.to_lowercase();
        has_own_nad(
            admin,
            &format!("late/{name}"),
            &owner(kind, NAMESPACE, &name),
        )
        .await?;
        is_provisioned(admin, kind, &name).await?;
    }

    // The network moves to another namespace, and to one that does not exist yet.
    let mine = owner(NETWORK, NAMESPACE, "net");
    admin.create(&network(NETWORK, "net", "a")).await?;
    has_own_nad(admin, "a/net", &mine).await?;
    is_provisioned(admin, NETWORK, "net").await?;
    admin.merge(NETWORK, "net", &to("b")).await?;
    has_own_nad(admin, "b/net", &mine).await?;
    has_no_nad(admin, "a/net").await?;
    let stored = is_provisioned(admin, NETWORK, "net").await?;
    ensure!(stored["metadata"]["annotations"][LAST] == "b");
    admin.merge(NETWORK, "net", &to("c")).await?;
    until_reason(
        admin,
        NETWORK,
        "net",
        "NamespaceNotFound",
        "namespace c does not exist",
    )
    .await?;
    has_no_nad(admin, "b/net").await?;
    namespace(admin, "c").await?;
    has_own_nad(admin, "c/net", &mine).await?;

    // After a typo and its correction, the operator creates the object again. This is no repair.
    admin.merge(NETWORK, "net", &to("typo")).await?;
    until_reason(admin, NETWORK, "net", "NamespaceNotFound", "typo").await?;
    admin.merge(NETWORK, "net", &to("c")).await?;
    has_own_nad(admin, "c/net", &mine).await?;
    scene.settled_writes().await?;
    let mut events = admin.list(EVENT).await?;
    events.retain(|event| event["reason"] == "DriftRepaired");
    ensure!(events.is_empty(), "{events:?}");

    // The network moves back to its own namespace, where it owns the object.
    admin
        .merge(
            NETWORK,
            "net",
            &json!({ "spec": { "networkNamespace": null } }),
        )
        .await?;
    let home = has_own_nad(admin, &in_operator_namespace("net"), &mine).await?;
    ensure!(home["metadata"]["ownerReferences"][0]["name"] == "net");
    has_no_nad(admin, "c/net").await?;

    // The network moves and is deleted immediately. No object remains.
    for target in ["a", "b", "nowhere"] {
        admin.merge(NETWORK, "net", &to(target)).await?;
        admin.delete(NETWORK, "net").await?;
        is_deleted(admin, NETWORK, "net").await?;
        for namespace in ["a", "b", "c", NAMESPACE] {
            has_no_nad(admin, &format!("{namespace}/net")).await?;
        }
        admin.create(&network(NETWORK, "net", "a")).await?;
        has_own_nad(admin, "a/net", &mine).await?;
    }
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_annotation_about_the_last_namespace_does_not_affect_objects_of_others() -> Result<()> {
    let scene = scene(&["a", "b"]).await?;
    let admin = scene.admin();
    // The annotation names a namespace that never existed, or is empty, as the upstream operator
    // leaves it.
    for (name, last) in [("never", "non-existent-namespace"), ("empty", "")] {
        let mut object = network(NETWORK, name, "a");
        object["metadata"]["annotations"] = json!({ LAST: last });
        admin.create(&object).await?;
        let mine = owner(NETWORK, NAMESPACE, name);
        has_own_nad(admin, &format!("a/{name}"), &mine).await?;
        let stored = is_provisioned(admin, NETWORK, name).await?;
        ensure!(stored["metadata"]["annotations"][LAST] == "a");
    }
    // The annotation names a namespace in which a user has an object with this name.
    let users = json!({
        "apiVersion": NAD.api_version, "kind": NAD.name,
        "metadata": { "name": "mine", "namespace": "b" }, "spec": { "config": "{\"type\":\"bridge\"}" },
    });
    let users = admin.create(&users).await?;
    let mut object = network(NETWORK, "mine", "a");
    object["metadata"]["annotations"] = json!({ LAST: "b" });
    admin.create(&object).await?;
    is_provisioned(admin, NETWORK, "mine").await?;
    super::stays(admin, "b/mine", &users).await?;

    // The operator adopts an object of an older upstream operator without an owner annotation, and
    // moves it.
    admin
        .create(&network(NETWORK, "adopted", "nowhere"))
        .await?;
    until_reason(admin, NETWORK, "adopted", "NamespaceNotFound", "").await?;
    let mut plain = users.clone();
    plain["metadata"] = json!({ "name": "adopted", "namespace": "b" });
    create_as_upstream(admin, &plain).await?;
    admin.merge(NETWORK, "adopted", &to("b")).await?;
    let mine = owner(NETWORK, NAMESPACE, "adopted");
    has_own_nad(admin, "b/adopted", &mine).await?;
    let stored = is_provisioned(admin, NETWORK, "adopted").await?;
    ensure!(stored["metadata"]["annotations"][LAST] == "b");
    replace(
        admin,
        NETWORK,
        "adopted",
        &network(NETWORK, "adopted", "a")["spec"],
    )
    .await?;
    has_own_nad(admin, "a/adopted", &mine).await?;
    has_no_nad(admin, "b/adopted").await?;

    // A copy of the object with all annotations belongs to the user.
    let mut copy = admin.must_get(NAD, "a/adopted").await?;
    copy["metadata"] = json!({ "name": "adopted", "namespace": "b", "annotations": copy["metadata"]["annotations"] });
    let copy = admin.create(&copy).await?;
    super::stays(admin, "b/adopted", &copy).await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_network_waits_for_the_deletion_of_its_namespace() -> Result<()> {
    let cluster = Cluster::boot().await?.with_controller_manager()?;
    let mut scene = super::installed(Scene::on(cluster).await?, &["team"]).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let admin = scene.admin();
    // An object with a finalizer keeps the namespace in deletion.
    let blocker = json!({
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": { "name": "blocker", "namespace": "team", "finalizers": ["example.com/blocker"] },
    });
    admin.create(&blocker).await?;
    admin.create(&network(NETWORK, "net", "team")).await?;
    admin.create(&resident(OVS_NETWORK, "own", "team")).await?;
    is_provisioned(admin, NETWORK, "net").await?;
    is_provisioned(admin, OVS_NETWORK, "team/own").await?;
    admin.delete(NAMESPACES, "team").await?;
    until_reason(admin, NETWORK, "net", "NamespaceNotFound", "").await?;
    has_no_nad(admin, "team/net").await?;
    throughout(A_WHILE, "no NAD", async || {
        ensure!(
            admin.get(NAD, "team/net").await?.is_none(),
            "the operator created the NAD"
        );
        Ok(())
    })
    .await?;
    let free = json!({ "metadata": { "finalizers": null } });
    admin
        .merge(crate::support::kinds::CONFIG_MAP, "team/blocker", &free)
        .await?;
    until_reason(admin, NETWORK, "net", "NamespaceNotFound", "does not exist").await?;
    namespace(admin, "team").await?;
    // An Event can arrive too late for its namespace, so that the API server denies some requests.
    is_provisioned(admin, NETWORK, "net").await.map(drop)
}

#[tokio::test]
async fn networks_of_users_can_be_turned_off() -> Result<()> {
    let mut scene = super::installed(Scene::installed().await?, &["a"]).await?;
    scene.operator.set("NETWORKS_IN_ALL_NAMESPACES", "false");
    scene.operator.start()?;
    let admin = scene.admin();
    admin.create(&resident(NETWORK, "of-user", "a")).await?;
    admin.create(&network(NETWORK, "of-admin", "a")).await?;
    is_provisioned(admin, NETWORK, "of-admin").await?;
    let reason = "NetworkAttachmentDefinitionInvalid";
    until_reason(
        admin,
        NETWORK,
        "a/of-user",
        reason,
        "NETWORKS_IN_ALL_NAMESPACES",
    )
    .await?;
    has_no_nad(admin, "a/of-user").await
}
