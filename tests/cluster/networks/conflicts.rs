//! Conflicts: the first of two networks gets the NetworkAttachmentDefinition, and objects of others
//! do not change.

use std::net::TcpListener;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::{
    KINDS, LAST, OWNER, config, has_nad, has_no_nad, has_own_nad, is_deleted, is_provisioned,
    migration::create_as_upstream, namespace, network, owner, resident, scene, stays, until_reason,
};
use crate::support::NAMESPACE;
use crate::support::kinds::{IB_NETWORK, NAD, NETWORK, VALIDATING, text};
use crate::support::scene::PATIENCE;
use crate::support::wait::eventually;
use crate::support::world::condition;

const INVALID: &str = "NetworkAttachmentDefinitionInvalid";

#[tokio::test]
async fn the_second_of_two_networks_gets_the_name_after_the_first_is_deleted() -> Result<()> {
    let scene = scene(&["a", "b"]).await?;
    let admin = scene.admin();
    // One network is in the operator's namespace and one in the target namespace.
    for kind in KINDS {
        let name = kind.name.to_lowercase();
        let (first, second) = (owner(kind, NAMESPACE, &name), owner(kind, "a", &name));
        let there = format!("a/{name}");
        admin.create(&network(kind, &name, "a")).await?;
        is_provisioned(admin, kind, &name).await?;
        let mut later = resident(kind, &name, "a");
        later["spec"]["resourceName"] = "others".into();
        admin.create(&later).await?;
        until_reason(admin, kind, &there, INVALID, &first).await?;
        let nad = has_own_nad(admin, &there, &first).await?;
        stays(admin, &there, &nad).await?;

        // The waiting network is deleted, which changes nothing. It is created again and waits.
        admin.delete(kind, &there).await?;
        is_deleted(admin, kind, &there).await?;
        stays(admin, &there, &nad).await?;
        admin.create(&later).await?;
        until_reason(admin, kind, &there, INVALID, &first).await?;

        admin.delete(kind, &name).await?;
        is_provisioned(admin, kind, &there).await?;
        has_own_nad(admin, &there, &second).await?;
    }

    // Two kinds of networks. The waiting one moves to another namespace, and does not change the
    // object of the other.
    admin.create(&network(NETWORK, "net", "a")).await?;
    is_provisioned(admin, NETWORK, "net").await?;
    admin.create(&network(IB_NETWORK, "net", "a")).await?;
    until_reason(
        admin,
        IB_NETWORK,
        "net",
        INVALID,
        &owner(NETWORK, NAMESPACE, "net"),
    )
    .await?;
    let nad = admin.must_get(NAD, "a/net").await?;
    ensure!(config(&nad)?["type"] == "sriov");
    let elsewhere = json!({ "spec": { "networkNamespace": "b" } });
    admin.merge(IB_NETWORK, "net", &elsewhere).await?;
    is_provisioned(admin, IB_NETWORK, "net").await?;
    stays(admin, "a/net", &nad).await?;

    // Both networks wait for the same namespace. One of them gets the name, and the condition of
    // the other explains the conflict.
    for kind in [NETWORK, IB_NETWORK] {
        admin.create(&network(kind, "race", "late")).await?;
    }
    namespace(admin, "late").await?;
    has_nad(admin, "late/race", |_| Ok(())).await?;
    let winner = admin.must_get(NAD, "late/race").await?["metadata"]["annotations"][OWNER].clone();
    let (won, lost) = if winner == owner(NETWORK, NAMESPACE, "race") {
        (NETWORK, IB_NETWORK)
    } else {
        (IB_NETWORK, NETWORK)
    };
    is_provisioned(admin, won, "race").await?;
    until_reason(admin, lost, "race", INVALID, &owner(won, NAMESPACE, "race")).await?;
    scene.was_allowed_everything()
}

/// Creates a NetworkAttachmentDefinition without a network.
fn plain(name: &str, namespace: &str) -> Value {
    json!({
        "apiVersion": NAD.api_version, "kind": NAD.name,
        "metadata": { "name": name, "namespace": namespace, "annotations": { "user": "x" } },
        "spec": { "config": "not JSON" },
    })
}

#[tokio::test]
async fn a_nad_of_a_user_does_not_change() -> Result<()> {
    let scene = scene(&["a"]).await?;
    let admin = scene.admin();
    let mut controlled = plain("controlled", "a");
    controlled["metadata"]["ownerReferences"] = json!([
        { "apiVersion": "v1", "kind": "Pod", "name": "p", "uid": "p", "controller": true }
    ]);
    // The object looks like that of a network, because a user has copied it.
    let mut copied = plain("copied", "a");
    copied["metadata"]["annotations"] = json!({ OWNER: owner(NETWORK, NAMESPACE, "copied") });
    let unmanaged = "the operator did not create it";
    for (nad, said) in [
        (plain("plain", "a"), unmanaged),
        (copied, unmanaged),
        (controlled, "belongs to Pod p"),
    ] {
        let name = text(&nad, "/metadata/name");
        let there = format!("a/{name}");
        let nad = admin.create(&nad).await?;
        // One network is for the namespace, and one is in the namespace.
        for (own, network) in [
            (name.to_owned(), network(NETWORK, name, "a")),
            (there.clone(), resident(NETWORK, name, "a")),
        ] {
            admin.create(&network).await?;
            let said = if own == there && name == "copied" {
                "is a copy"
            } else {
                said
            };
            let stored = until_reason(admin, NETWORK, &own, INVALID, said).await?;
            let message = condition(&stored, "Ready")?["message"].to_string();
            ensure!(message.contains(&there), "{message}");
            admin.delete(NETWORK, &own).await?;
            is_deleted(admin, NETWORK, &own).await?;
            stays(admin, &there, &nad).await?;
        }
    }

    // The network gets its own NetworkAttachmentDefinition as soon as the name is free.
    admin.create(&network(NETWORK, "plain", "a")).await?;
    until_reason(admin, NETWORK, "plain", INVALID, unmanaged).await?;
    admin.delete(NAD, "a/plain").await?;
    is_provisioned(admin, NETWORK, "plain").await?;

    // The operator deletes a NetworkAttachmentDefinition that it has created for a network that no
    // longer exists.
    let mut leftover = plain("leftover", "a");
    leftover["metadata"]["annotations"] = json!({ OWNER: owner(NETWORK, NAMESPACE, "leftover") });
    create_as_upstream(admin, &leftover).await?;
    has_no_nad(admin, "a/leftover").await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_network_of_one_namespace_deletes_nothing_in_another() -> Result<()> {
    let scene = scene(&["tenant", "victim"]).await?;
    let admin = scene.admin();
    // A user has copied the NetworkAttachmentDefinition of the tenant, with its annotations.
    admin.create(&resident(NETWORK, "shared", "tenant")).await?;
    is_provisioned(admin, NETWORK, "tenant/shared").await?;
    let mut copy = admin.must_get(NAD, "tenant/shared").await?;
    copy["metadata"] = json!({
        "name": "shared", "namespace": "victim", "annotations": copy["metadata"]["annotations"],
    });
    // An annotation of the operator does not change this, because users can copy it.
    let copy = create_as_upstream(admin, &copy).await?;

    // The user has a NetworkAttachmentDefinition of an older upstream operator, and the tenant
    // claims that it belonged to his network.
    let old = create_as_upstream(admin, &plain("old", "victim")).await?;
    let mut network = resident(NETWORK, "old", "tenant");
    network["metadata"]["annotations"] = json!({ LAST: "victim" });
    admin.create(&network).await?;
    is_provisioned(admin, NETWORK, "tenant/old").await?;

    for (name, nad) in [("shared", copy), ("old", old)] {
        let own = format!("tenant/{name}");
        admin.delete(NETWORK, &own).await?;
        has_no_nad(admin, &own).await?;
        stays(admin, &format!("victim/{name}"), &nad).await?;
    }
    scene.was_allowed_everything()
}

/// A tenant can make a deletion fail, for example with an object that is too large for its
/// `deletionTimestamp`.
#[tokio::test]
async fn an_object_that_cannot_be_deleted_does_not_block_a_network() -> Result<()> {
    let scene = scene(&["tenant", "victim"]).await?;
    let admin = scene.admin();
    let (version, metadata) = ("admissionregistration.k8s.io/v1", json!({ "name": "keep" }));
    let rule = json!({
        "apiGroups": ["k8s.cni.cncf.io"], "apiVersions": ["*"], "operations": ["DELETE"], "resources": ["*"],
    });
    let policy = json!({
        "apiVersion": version, "kind": "ValidatingAdmissionPolicy", "metadata": metadata,
        "spec": {
            "matchConstraints": { "resourceRules": [rule] },
            "validations": [{ "expression": "request.namespace != 'tenant'" }],
        },
    });
    let binding = json!({
        "apiVersion": version, "kind": "ValidatingAdmissionPolicyBinding", "metadata": metadata,
        "spec": { "policyName": "keep", "validationActions": ["Deny"] },
    });
    admin.create(&policy).await?;
    admin.create(&binding).await?;
    eventually(PATIENCE, "the denial of deletions", async || {
        admin.ensure(&plain("probe", "tenant")).await?;
        ensure!(admin.delete(NAD, "tenant/probe").await.is_err());
        Ok(())
    })
    .await?;
    let mine = owner(NETWORK, NAMESPACE, "prod");
    let mut forged = plain("prod", "tenant");
    forged["metadata"]["annotations"] = json!({ OWNER: mine });
    create_as_upstream(admin, &forged).await?;

    admin.create(&network(NETWORK, "prod", "victim")).await?;
    has_own_nad(admin, "victim/prod", &mine).await?;
    is_provisioned(admin, NETWORK, "prod").await?;
    admin.delete(NETWORK, "prod").await?;
    has_no_nad(admin, "victim/prod").await?;
    is_deleted(admin, NETWORK, "prod").await?;
    admin.must_get(NAD, "tenant/prod").await.map(drop)
}

/// A tenant can make the requests about its objects slow, for example with very large objects.
/// Here, a webhook does not answer.
#[tokio::test]
async fn slow_objects_of_one_namespace_delay_no_network_of_another() -> Result<()> {
    let scene = scene(&["tenant", "victim"]).await?;
    let admin = scene.admin();
    let silent = TcpListener::bind("127.0.0.1:0")?;
    let webhook = json!({
        "name": "slow.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None", "timeoutSeconds": 5,
        "clientConfig": { "url": format!("https://{}/", silent.local_addr()?) },
        "rules": [{ "apiGroups": ["k8s.cni.cncf.io"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"] }],
        "matchConditions": [{
            "name": "operator-in-tenant",
            "expression": "request.namespace.startsWith('tenant') && (request.name == 'probe' || request.userInfo.username.startsWith('system:serviceaccount:'))",
        }],
    });
    let configuration = json!({
        "apiVersion": VALIDATING.api_version, "kind": VALIDATING.name,
        "metadata": { "name": "slow" }, "webhooks": [webhook],
    });
    admin.create(&configuration).await?;
    eventually(PATIENCE, "the webhook", async || {
        let answer = admin.ask_create(&plain("probe", "tenant")).await?;
        ensure!(answer.message().contains("slow.example.com"), "{answer:?}");
        Ok(())
    })
    .await?;

    // With four reconciles at a time, each of the three kinds of work would take more than a
    // minute.
    for number in 0..60 {
        let name = format!("forged-{number}");
        let mut forged = plain(&name, "tenant");
        forged["metadata"]["annotations"] = json!({ OWNER: owner(NETWORK, NAMESPACE, &name) });
        create_as_upstream(admin, &forged).await?;
        let name = format!("of-tenant-{number}");
        admin.create(&network(NETWORK, &name, "tenant")).await?;
        let other = format!("tenant-{number}");
        namespace(admin, &other).await?;
        admin.create(&resident(NETWORK, "own", &other)).await?;
    }
    admin.create(&network(NETWORK, "prod", "victim")).await?;
    is_provisioned(admin, NETWORK, "prod").await.map(drop)
}
