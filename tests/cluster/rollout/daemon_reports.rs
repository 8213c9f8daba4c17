//! The reports of the config daemon 1.7, which uses server-side apply and writes two conditions.

use anyhow::{Result, ensure};
use http::Method;
use serde_json::{Value, json};

use crate::steps::reports::{apply_status, has, has_daemon_condition, report, scene};
use crate::steps::rollout::policy;
use crate::support::config_daemons::{DAEMON_MESSAGE, apply_report, offer, set_ready};
use crate::support::kinds::{Kind, NODE_STATE, POLICY};
use crate::support::scene::PATIENCE;
use crate::support::wait::eventually;
use crate::support::world;

const NODE: (Kind, &str) = (NODE_STATE, "w-1");

#[tokio::test]
async fn the_conditions_of_the_config_daemon_stand_only_while_it_works() -> Result<()> {
    let scene = scene(&["w-1"]).await?;
    let admin = scene.admin();
    has(admin, NODE, ("Ready", "True"), "").await?;
    let cabled = json!({
        "type": "example.com/Cabled", "status": "False", "reason": "Own", "message": "",
        "lastTransitionTime": "2026-01-01T00:00:00Z",
    });
    let applied = json!({
        "apiVersion": NODE_STATE.api_version, "kind": NODE_STATE.name, "metadata": { "name": "w-1" },
        "status": { "conditions": [cabled] },
    });
    let path = format!(
        "{}/w-1/status?fieldManager=cables",
        NODE_STATE.collection(None)
    );
    let content_type = "application/apply-patch+yaml";
    let answer = admin.call(Method::PATCH, &path, content_type, Some(&applied));
    answer.await?.object()?;

    apply_status(admin, "w-1", "InProgress").await?;
    eventually(PATIENCE, "the phase", async || {
        let phase = world::condition(&admin.must_get(NODE_STATE, "w-1").await?, "Phase")?;
        ensure!(phase["reason"] == "Configuring", "{phase}");
        Ok(())
    })
    .await?;
    // A waiting config daemon changes its conditions twice in each cycle.
    scene.settled_writes().await?;
    let mark = scene.mark()?;
    let mut state = admin.must_get(NODE_STATE, "w-1").await?;
    for generation in [0, 1] {
        state["metadata"]["generation"] = generation.into();
        let status =
            json!({ "syncStatus": "InProgress", "interfaces": state["status"]["interfaces"] });
        apply_report(admin, &state, status).await?;
    }
    scene
        .stays_quiet(&mark, "while the config daemon works")
        .await?;
    has(admin, NODE, ("Ready", "False"), DAEMON_MESSAGE).await?;

    apply_status(admin, "w-1", "Succeeded").await?;
    set_ready(admin, "w-1", false).await?;
    let state = has(admin, NODE, ("Ready", "False"), "").await?;
    ensure!(!has_daemon_condition(&state), "{state}");
    ensure!(
        world::condition(&state, "example.com/Cabled")? == cabled,
        "{state}"
    );
    scene.is_quiet("after the report").await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_report_with_unknown_fields_is_judged_as_without_them() -> Result<()> {
    fn add_unknown(value: &mut Value) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(add_unknown),
            Value::Object(fields) => {
                fields.values_mut().for_each(add_unknown);
                fields.insert("future".to_owned(), json!({ "values": [1, "a"] }));
            }
            _ => {}
        }
    }
    let scene = scene(&["w-1"]).await?;
    let admin = scene.admin();
    admin.apply(&policy(4)).await?;
    has(admin, (POLICY, "fast"), ("Ready", "False"), "0 of 1").await?;
    report(admin, "w-1", "InProgress", 4).await?;
    let state = admin.must_get(NODE_STATE, "w-1").await?;
    let uplink = json!({ "pciAddress": "0000:18:00.0", "interface": {} });
    let mut status = json!({
        "syncStatus": "Succeeded", "interfaces": state["status"]["interfaces"], "system": { "rdmaMode": "shared" },
        "bridges": { "ovs": [{ "name": "br", "bridge": {}, "uplinks": [uplink] }] },
    });
    status["interfaces"][0]["Vfs"][0]["adminMac"] = "02:00:00:00:00:01".into();
    add_unknown(&mut status);
    apply_report(admin, &state, status.clone()).await?;
    offer(admin, "w-1", "fast", 4).await?;
    has(admin, (POLICY, "fast"), ("Ready", "True"), "1 of 1").await?;
    let mut stored = admin.must_get(NODE_STATE, "w-1").await?["status"].take();
    json_patch::merge(&mut stored, &json!({ "conditions": null }));
    ensure!(stored == status, "{stored}");
    Ok(())
}
