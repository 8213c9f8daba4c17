//! Invalid networks: the webhook denies them, and the controller sets a condition.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::{
    KINDS, has_own_nad, is_deleted, is_provisioned, network, owner, resident, scene, stays,
    until_reason,
};
use crate::support::NAMESPACE;
use crate::support::kinds::{NAD, NETWORK};
use crate::support::scene::Scene;
use crate::support::user::DeniedBy;

const INVALID: &str = "NetworkAttachmentDefinitionInvalid";

/// Returns invalid fields with their errors.
fn malformed() -> [(&'static str, Value, &'static str); 6] {
    [
        (
            "ipam",
            json!("{\n  \"type\": }"),
            "spec.ipam: Invalid value: \"{\\n  \\\"type\\\": }\": line 2, column 11",
        ),
        (
            "ipam",
            json!("{},\"type\":\"host-device\""),
            "spec.ipam: Invalid value",
        ),
        (
            "capabilities",
            json!("[]"),
            "spec.capabilities: Invalid value: \"[]\": line 1, column 1",
        ),
        (
            "metaPlugins",
            json!("{\"type\":\"a\"},"),
            "spec.metaPlugins: Invalid value",
        ),
        (
            "metaPlugins",
            json!("{}"),
            "spec.metaPlugins: Invalid value: \"{}\": plugin 1 needs a \"type\"",
        ),
        (
            "resourceName",
            json!("r\n  namespace: kube-system"),
            "spec.resourceName: Invalid value",
        ),
    ]
}

#[tokio::test]
async fn the_webhook_denies_invalid_fields_with_their_position() -> Result<()> {
    let scene = Scene::registered().await?;
    for kind in KINDS {
        for (field, value, error) in malformed() {
            let mut object = network(kind, "net", "");
            object["spec"][field] = value;
            let answer = scene.admin().ask_create(&object).await?;
            ensure!(answer.denied_by() == Some(DeniedBy::Webhook), "{answer:?}");
            ensure!(answer.message().contains(error), "{}", answer.message());
        }
        let mut object = resident(kind, "net", "default");
        object["spec"]["networkNamespace"] = "kube-system".into();
        let answer = scene.admin().ask_create(&object).await?;
        ensure!(
            answer
                .message()
                .contains("spec.networkNamespace: Forbidden"),
            "{answer:?}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn an_invalid_stored_network_changes_nothing_until_it_is_corrected() -> Result<()> {
    let scene = scene(&["a"]).await?;
    let admin = scene.admin();
    for kind in KINDS {
        for (field, value, error) in malformed() {
            let mut object = network(kind, "net", "a");
            object["spec"][field] = value;
            admin.create(&object).await?;
            until_reason(admin, kind, "net", INVALID, error).await?;
            ensure!(admin.get(NAD, "a/net").await?.is_none());
            admin.delete(kind, "net").await?;
            is_deleted(admin, kind, "net").await?;
        }
    }

    // If a valid network becomes invalid, its NetworkAttachmentDefinition stays.
    admin.create(&network(NETWORK, "net", "a")).await?;
    is_provisioned(admin, NETWORK, "net").await?;
    let before = admin.must_get(NAD, "a/net").await?;
    let bad = json!({ "spec": { "ipam": "{", "vlan": 7 } });
    admin.merge(NETWORK, "net", &bad).await?;
    until_reason(admin, NETWORK, "net", INVALID, "spec.ipam").await?;
    stays(admin, "a/net", &before).await?;
    let good = json!({ "spec": { "ipam": "{}" } });
    admin.merge(NETWORK, "net", &good).await?;
    is_provisioned(admin, NETWORK, "net").await?;
    let after = admin.must_get(NAD, "a/net").await?;
    ensure!(super::config(&after)?["vlan"] == 7);

    // A network in another namespace that targets a third one, with the finalizer of an older
    // operator. It can be deleted.
    let mut outside = resident(NETWORK, "out", "default");
    outside["spec"]["networkNamespace"] = "a".into();
    outside["metadata"]["finalizers"] = json!([super::FINALIZER]);
    admin.create(&outside).await?;
    until_reason(
        admin,
        NETWORK,
        "default/out",
        INVALID,
        "networkNamespace cannot be set",
    )
    .await?;
    ensure!(admin.get(NAD, "a/out").await?.is_none());
    admin.delete(NETWORK, "default/out").await?;
    is_deleted(admin, NETWORK, "default/out").await?;
    has_own_nad(admin, "a/net", &owner(NETWORK, NAMESPACE, "net")).await?;
    scene.was_allowed_everything()
}
