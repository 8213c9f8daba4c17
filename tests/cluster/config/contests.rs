//! Another controller keeps changing one field of an object of the operator.

use std::time::Duration;

use anyhow::{Result, ensure};
use http::Method;
use serde_json::{Value, json};

use crate::support::kinds::{CONFIG, Kind, NAD, NETWORK, VALIDATING, text};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::{eventually, throughout};
use crate::support::world::{self, condition};

const WEBHOOK: &str = "sriov-operator-webhook-config";

async fn patch(
    admin: &User,
    kind: Kind,
    name: &str,
    manager: &str,
    operation: &Value,
) -> Result<Value> {
    let path = format!("{}/{name}?fieldManager={manager}", kind.collection(None));
    let patch = json!([operation]);
    admin
        .call(
            Method::PATCH,
            &path,
            "application/json-patch+json",
            Some(&patch),
        )
        .await?
        .object()
}

/// Runs `test` while the field manager `platform` sets a field again after each repair.
async fn contested(
    admin: &User,
    (kind, name): (Kind, &str),
    (path, value): (&str, Value),
    test: impl Future<Output = Result<()>>,
) -> Result<()> {
    let operation = json!({ "op": "add", "path": path, "value": value });
    let keep_changing = async {
        loop {
            // The object can be deleted for a moment.
            let _ = patch(admin, kind, name, "platform", &operation).await;
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::select! {
        never = keep_changing => never,
        result = test => result,
    }
}

/// Removes a field, and then the object, and waits for each repair. If these repairs had the pause
/// of the contested field, which doubles each time, the last ones would come too late.
async fn other_damage_is_repaired(admin: &User, kind: Kind, name: &str, field: &str) -> Result<()> {
    let before = admin.must_get(kind, name).await?;
    for is_deletion in [false, false, false, false, true, true] {
        if is_deletion {
            admin.delete(kind, name).await?;
        } else {
            patch(
                admin,
                kind,
                name,
                "user",
                &json!({ "op": "remove", "path": field }),
            )
            .await?;
        }
        eventually(PATIENCE, "the repair", async || {
            let now = admin.must_get(kind, name).await?;
            ensure!(
                now.pointer(field) == before.pointer(field),
                "{field} is missing"
            );
            Ok(())
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_contested_selector_is_only_a_warning_and_delays_no_other_repair() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let selector =
        json!({ "matchExpressions": [{ "key": "control-plane", "operator": "DoesNotExist" }] });
    let is_only_degraded = async || {
        let config = admin.must_get(CONFIG, "default").await?;
        let (ready, degraded) = (
            condition(&config, "Ready")?,
            condition(&config, "Degraded")?,
        );
        ensure!(ready["status"] == "True", "{ready}");
        let said = format!("platform keeps changing ValidatingWebhookConfiguration {WEBHOOK}");
        ensure!(text(&degraded, "/message").contains(&said), "{degraded}");
        Ok(())
    };
    let test = async {
        eventually(PATIENCE, "the warning", is_only_degraded).await?;
        // The first two pauses end in this time.
        throughout(Duration::from_secs(7), "the warning", is_only_degraded).await?;
        other_damage_is_repaired(
            admin,
            VALIDATING,
            WEBHOOK,
            "/webhooks/0/clientConfig/caBundle",
        )
        .await
    };
    contested(
        admin,
        (VALIDATING, WEBHOOK),
        ("/webhooks/0/namespaceSelector", selector),
        test,
    )
    .await?;
    scene
        .records_events(&[("FieldManagerConflict", "platform")])
        .await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_contested_label_leaves_a_network_ready_and_delays_no_other_repair() -> Result<()> {
    let scene = Scene::running().await?;
    let admin = scene.admin();
    let mut network = world::custom(NETWORK, "net", &json!({ "resourceName": "nics" }));
    network["metadata"]["labels"] = json!({ "team": "a" });
    admin.create(&network).await?;
    let is_ready = async || {
        let ready = condition(&admin.must_get(NETWORK, "net").await?, "Ready")?;
        ensure!(ready["status"] == "True", "{ready}");
        Ok(())
    };
    eventually(PATIENCE, "the network", is_ready).await?;
    let test = async {
        throughout(Duration::from_secs(4), "the network", is_ready).await?;
        other_damage_is_repaired(admin, NAD, "net", "/spec/config").await
    };
    contested(
        admin,
        (NAD, "net"),
        ("/metadata/labels/team", "b".into()),
        test,
    )
    .await
}
