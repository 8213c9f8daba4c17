//! A denied write deletes nothing.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::{kubectl, policy};
use crate::support::kinds::{
    ADMISSION_POLICY, ADMISSION_POLICY_BINDING, CONFIG_MAP, DAEMON_SET, IB_NETWORK, Kind, NETWORK,
    OVS_NETWORK, POOL, ROLE_BINDING, text,
};
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::user::User;
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, world};

const DAEMON: &str = "sriov-network-config-daemon";
const PLUGIN: &str = "sriov-device-plugin";
const BINDING: &str = "sriov-operator-device-plugin";
const DENIAL: &str = "images must use an immutable digest";

#[tokio::test]
async fn kubectl_apply_with_force_keeps_an_object_whose_update_is_denied() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let nics = json!({
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": { "name": "supported-nic-ids", "namespace": NAMESPACE },
    });
    let mut cases = vec![
        (policy(), "spec", "numVfs", json!(400)),
        (
            world::config(&both_webhooks()),
            "spec",
            "configDaemonNodeSelector",
            json!({ "role": "nic " }),
        ),
        (
            world::custom(POOL, "all", &json!({})),
            "spec",
            "maxUnavailable",
            json!("200%"),
        ),
        (nics, "data", "Acme", json!("8086")),
    ];
    for kind in [NETWORK, IB_NETWORK, OVS_NETWORK] {
        let network = world::custom(kind, kind.plural, &json!({ "resourceName": "fast_nics" }));
        cases.push((network, "spec", "ipam", json!("{")));
    }
    for (object, part, field, value) in cases {
        let kind = Kind::of(&object)?;
        let name = text(&object, "/metadata/name");
        let before = admin.apply(&object).await?;
        let mut typo = object.clone();
        typo[part][field] = value;
        let output = kubectl(&scene, &["apply", "--force"], &typo).await?;
        let error = String::from_utf8(output.stderr)?;
        let reason = if kind == CONFIG_MAP {
            "(Forbidden)"
        } else {
            "(BadRequest)"
        };
        let denial = error.split_once("denied").unwrap_or_default().1;
        ensure!(error.contains(reason) && denial.contains(field), "{error}");
        let after = admin.must_get(kind, name).await?;
        ensure!(
            after["metadata"]["uid"] == before["metadata"]["uid"],
            "{after}"
        );
        ensure!(after["metadata"]["deletionTimestamp"].is_null(), "{after}");
        ensure!(after[part] == before[part], "{after}");
    }
    Ok(())
}

#[tokio::test]
async fn only_an_immutable_field_with_an_allowed_replacement_recreates_an_object() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let admin = &scene.admin().clone();
    scene.configure(&json!({})).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    scene.operator.stop().await?;
    let labels = json!({ "former": "selector" });
    let selector = json!({ "spec": { "selector": { "matchLabels": labels }, "template": { "metadata": { "labels": labels } } } });
    let plugin = recreate(admin, DAEMON_SET, PLUGIN, &selector).await?;
    let binding = recreate(
        admin,
        ROLE_BINDING,
        BINDING,
        &json!({ "roleRef": { "name": "former" } }),
    )
    .await?;
    let daemon = admin.must_get(DAEMON_SET, DAEMON).await?;
    deny_tags(admin, &daemon).await?;
    let is_kept = async |before: &Value| -> Result<bool> {
        let now = admin
            .must_get(Kind::of(before)?, text(before, "/metadata/name"))
            .await?;
        Ok(now["metadata"]["uid"] == before["metadata"]["uid"])
    };

    scene.operator.start()?;
    scene
        .is_not_ready("OperatorConfigSyncFailed", &[DENIAL, DAEMON, PLUGIN])
        .await?;
    ensure!(is_kept(&daemon).await? && is_kept(&plugin).await?);

    admin.delete(ADMISSION_POLICY_BINDING, "digests").await?;
    scene.is_ready().await?;
    ensure!(is_kept(&daemon).await?);
    ensure!(!is_kept(&plugin).await? && !is_kept(&binding).await?);
    scene.was_allowed_everything()
}

/// Creates an object again with a change that an update cannot make.
async fn recreate(admin: &User, kind: Kind, name: &str, change: &Value) -> Result<Value> {
    let mut object = admin.must_get(kind, name).await?;
    json_patch::merge(&mut object, change);
    json_patch::merge(
        &mut object,
        &json!({ "metadata": { "uid": null, "resourceVersion": null } }),
    );
    admin.delete(kind, name).await?;
    admin.create(&object).await
}

/// Creates an admission policy for images, and waits until it denies this DaemonSet.
async fn deny_tags(admin: &User, daemon_set: &Value) -> Result<()> {
    let rule = json!({ "apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": ["daemonsets"] });
    let expression = "object.spec.template.spec.containers.all(it, it.image.contains('@'))";
    let policy = json!({
        "matchConstraints": { "resourceRules": [rule] },
        "validations": [{ "expression": expression, "message": DENIAL }],
    });
    let binding = json!({ "policyName": "digests", "validationActions": ["Deny"] });
    for (kind, spec) in [
        (ADMISSION_POLICY, policy),
        (ADMISSION_POLICY_BINDING, binding),
    ] {
        let object = json!({ "apiVersion": kind.api_version, "kind": kind.name, "metadata": { "name": "digests" }, "spec": spec });
        admin.create(&object).await?;
    }
    eventually(PATIENCE, "the denial", async || {
        let answer = admin.ask_update(daemon_set).await?;
        ensure!(
            answer.code == 422 && answer.message().contains(DENIAL),
            "{}",
            answer.code
        );
        Ok(())
    })
    .await
}
