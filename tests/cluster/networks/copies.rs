//! A restore of a namespace under another name copies its NetworkAttachmentDefinitions.

use anyhow::{Result, ensure};
use http::Method;
use serde_json::json;

use super::{has_no_nad, is_provisioned, network, resident, scene, until_reason};
use crate::support::{
    kinds::{NAD, NETWORK, NEW_EVENT, text},
    scene::PATIENCE,
    user::User,
    wait::eventually,
};

/// Copies a definition from `team` to `copy` with its annotations and its field managers.
async fn restore(admin: &User, name: &str) -> Result<()> {
    let mut nad = admin.must_get(NAD, &format!("team/{name}")).await?;
    let stored = nad["metadata"].take();
    nad["metadata"] =
        json!({"name": name, "namespace": "copy", "annotations": stored["annotations"]});
    admin.create(&nad).await?;
    let managers = json!({"metadata": {"managedFields": stored["managedFields"]}});
    admin
        .merge(NAD, &format!("copy/{name}"), &managers)
        .await
        .map(drop)
}

#[tokio::test]
async fn a_restored_copy_is_named_in_an_event_or_a_condition() -> Result<()> {
    let scene = scene(&["team", "copy"]).await?;
    let admin = scene.admin();
    admin.create(&network(NETWORK, "central", "team")).await?;
    is_provisioned(admin, NETWORK, "central").await?;
    restore(admin, "central").await?;
    has_no_nad(admin, "copy/central").await?;
    eventually(PATIENCE, "the Event about the deletion", async || {
        let path = NEW_EVENT.collection(Some("copy"));
        let list = admin
            .call(Method::GET, &path, "application/json", None)
            .await?
            .object()?;
        ensure!(list["items"].as_array().into_iter().flatten().any(|event| {
            event["reason"] == "DefinitionDeleted" && text(event, "/note").contains("copy/central")
        }));
        Ok(())
    })
    .await?;

    admin.create(&resident(NETWORK, "own", "team")).await?;
    is_provisioned(admin, NETWORK, "team/own").await?;
    restore(admin, "own").await?;
    admin.create(&resident(NETWORK, "own", "copy")).await?;
    let invalid = "NetworkAttachmentDefinitionInvalid";
    until_reason(admin, NETWORK, "copy/own", invalid, "delete the copy").await?;
    admin.delete(NAD, "copy/own").await?;
    is_provisioned(admin, NETWORK, "copy/own").await.map(drop)
}
