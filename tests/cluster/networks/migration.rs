//! Networks of the upstream operator: equal NetworkAttachmentDefinitions are not written, and
//! others are adopted.

use anyhow::{Result, ensure};
use http::Method;
use serde_json::{Value, json};

use super::{
    FINALIZER, LAST, OWNER, RESOURCE, config, has_nad, has_no_nad, installed, is_provisioned,
    network, owner, stays,
};
use crate::support::NAMESPACE;
use crate::support::kinds::{Kind, NAD, NETWORK, text};
use crate::support::scene::Scene;
use crate::support::user::User;

/// The field manager of the upstream operator.
const UPSTREAM: &str = "sriov-network-operator";

/// Returns the configuration with the layout and the key order of the upstream operator.
fn written(name: &str, vlan: u16) -> String {
    format!(
        r#"{{
    "cniVersion": "1.0.0",
    "name": "{name}",
    "type": "sriov",
    "vlan": {vlan},
    "vlanQoS": 0,
    "logLevel": "info",
    "ipam": {{
        "type": "host-local",
        "subnet": "10.0.0.0/24"
    }}
}}"#
    )
}

fn nad(name: &str, annotations: &Value, config: &str) -> Value {
    json!({
        "apiVersion": NAD.api_version, "kind": NAD.name,
        "metadata": { "name": name, "namespace": "a", "annotations": annotations },
        "spec": { "config": config },
    })
}

pub(crate) async fn create_as_upstream(admin: &User, object: &Value) -> Result<Value> {
    let collection = Kind::of(object)?.collection(Some(text(object, "/metadata/namespace")));
    let path = format!("{collection}?fieldManager={UPSTREAM}");
    admin
        .call(Method::POST, &path, "application/json", Some(object))
        .await?
        .object()
}

/// Creates a network for the namespace `default` and its NetworkAttachmentDefinition, like the
/// upstream operator.
pub(crate) async fn provisioned_nad(admin: &User, name: &str) -> Result<()> {
    provisioned(admin, name).await?;
    let here = json!({
        "spec": { "networkNamespace": "default" },
        "metadata": { "annotations": { LAST: "default" } },
    });
    admin.merge(NETWORK, name, &here).await?;
    let generation = json!({ "conditions": [{
        "type": "Ready", "status": "True", "reason": "NetworkReady", "observedGeneration": 2,
        "message": "another message", "lastTransitionTime": "2026-01-01T00:00:00Z",
    }] });
    admin.merge_status(NETWORK, name, &generation).await?;
    let marks = json!({ RESOURCE: "openshift.io/nics", OWNER: owner(NETWORK, NAMESPACE, name) });
    let mut nad = nad(name, &marks, &written(name, 0));
    nad["metadata"]["namespace"] = "default".into();
    create_as_upstream(admin, &nad).await.map(drop)
}

/// Creates a network like the upstream operator.
async fn provisioned(admin: &User, name: &str) -> Result<Value> {
    let mut object = network(NETWORK, name, "a");
    object["metadata"]["finalizers"] = json!([FINALIZER]);
    object["metadata"]["annotations"] = json!({ LAST: "a" });
    object["spec"]["ipam"] = "{ \"type\": \"host-local\",\n \"subnet\": \"10.0.0.0/24\" }".into();
    admin.create(&object).await?;
    let ready = json!({ "conditions": [{
        "type": "Ready", "status": "True", "reason": "NetworkReady", "observedGeneration": 1,
        "message": "another message", "lastTransitionTime": "2026-01-01T00:00:00Z",
    }] });
    admin.merge_status(NETWORK, name, &ready).await
}

#[tokio::test]
async fn equal_nads_are_not_written_and_others_are_adopted() -> Result<()> {
    let mut scene = installed(Scene::installed().await?, &["a", "b"]).await?;
    let admin = scene.admin().clone();
    let marks = |name: &str| json!({ RESOURCE: "openshift.io/nics", OWNER: owner(NETWORK, NAMESPACE, name) });
    let equal = provisioned(&admin, "equal").await?;
    let equal_one =
        create_as_upstream(&admin, &nad("equal", &marks("equal"), &written("equal", 0))).await?;
    provisioned(&admin, "older").await?;
    let unmarked = json!({ RESOURCE: "openshift.io/nics" });
    create_as_upstream(&admin, &nad("older", &unmarked, &written("older", 0))).await?;
    provisioned(&admin, "changed").await?;
    let mut changed = nad("changed", &marks("changed"), &written("changed", 9));
    changed["metadata"]["annotations"]["left/over"] = "x".into();
    create_as_upstream(&admin, &changed).await?;
    provisioned(&admin, "moved").await?;
    create_as_upstream(&admin, &nad("moved", &unmarked, &written("moved", 0))).await?;
    admin
        .merge(
            NETWORK,
            "moved",
            &json!({ "spec": { "networkNamespace": "b" } }),
        )
        .await?;
    scene.operator.start()?;
    scene.operator.ready().await?;

    // An object without the owner annotation gets it. The operator removes fields that only the
    // upstream operator owns.
    has_nad(&admin, "a/older", |nad| {
        ensure!(nad["metadata"]["annotations"] == marks("older"));
        Ok(())
    })
    .await?;
    let taken = has_nad(&admin, "a/changed", |nad| {
        ensure!(config(nad)?["vlan"] == 0);
        ensure!(nad["metadata"]["annotations"] == marks("changed"));
        Ok(())
    })
    .await?;
    let managers: Vec<&str> = taken["metadata"]["managedFields"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|entry| text(entry, "/manager"))
        .collect();
    ensure!(managers == ["sriov-operator"], "{managers:?}");
    has_nad(&admin, "b/moved", |_| Ok(())).await?;
    has_no_nad(&admin, "a/moved").await?;
    is_provisioned(&admin, NETWORK, "moved").await?;

    stays(&admin, "a/equal", &equal_one).await?;
    let now = admin.must_get(NETWORK, "equal").await?;
    ensure!(
        now["metadata"]["resourceVersion"] == equal["metadata"]["resourceVersion"],
        "the network changed to {now}"
    );
    scene.was_allowed_everything()
}
