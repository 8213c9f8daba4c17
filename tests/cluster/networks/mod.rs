//! Networks: each network has a NetworkAttachmentDefinition in the right namespace with the right
//! content, and does not affect those of others.

mod conflicts;
mod copies;
mod invalid;
mod metadata;
pub(crate) mod migration;
pub(crate) mod nads;
mod namespaces;
mod restarts;
mod rights;
mod without_multus;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::kinds::{IB_NETWORK, Kind, NAD, NETWORK, OVS_NETWORK, text};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::{eventually, throughout};
use crate::support::{NAMESPACE, world};

const KINDS: [Kind; 3] = [NETWORK, IB_NETWORK, OVS_NETWORK];
const FINALIZER: &str = "netattdef.finalizers.sriovnetwork.openshift.io";
const OWNER: &str = "sriovnetwork.openshift.io/owner-ref";
const RESOURCE: &str = "k8s.v1.cni.cncf.io/resourceName";
const LAST: &str = "operator.sriovnetwork.openshift.io/last-network-namespace";
/// The time during which something must not happen.
const A_WHILE: Duration = Duration::from_millis(800);

/// Starts an operator without webhooks, so that invalid networks reach the controller, and creates
/// these namespaces.
async fn scene(namespaces: &[&str]) -> Result<Scene> {
    let mut scene = installed(Scene::installed().await?, namespaces).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    Ok(scene)
}

/// Does the same, but does not start the operator.
async fn installed(scene: Scene, namespaces: &[&str]) -> Result<Scene> {
    let without_webhooks =
        json!({ "enableInjector": false, "enableOperatorWebhook": false, "logLevel": 2 });
    scene.configure(&without_webhooks).await?;
    for name in namespaces {
        namespace(scene.admin(), name).await?;
    }
    Ok(scene)
}

async fn namespace(admin: &User, name: &str) -> Result<()> {
    let object = json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": name } });
    admin.create(&object).await.map(drop)
}

/// Creates a network in the operator's namespace for another namespace. If `target` is empty, the
/// network is for its own namespace.
fn network(kind: Kind, name: &str, target: &str) -> Value {
    let mut spec = json!({ "resourceName": "nics" });
    if !target.is_empty() {
        spec["networkNamespace"] = target.into();
    }
    world::custom(kind, name, &spec)
}

/// Creates a network in another namespace.
fn resident(kind: Kind, name: &str, namespace: &str) -> Value {
    let mut network = network(kind, name, "");
    network["metadata"]["namespace"] = namespace.into();
    network
}

fn owner(kind: Kind, namespace: &str, name: &str) -> String {
    format!("{}.sriovnetwork.openshift.io/{namespace}/{name}", kind.name)
}

/// Waits until a NetworkAttachmentDefinition passes the check.
async fn has_nad(admin: &User, name: &str, check: impl Fn(&Value) -> Result<()>) -> Result<Value> {
    eventually(PATIENCE, &format!("NAD {name}"), async || {
        let nad = admin.must_get(NAD, name).await?;
        check(&nad).with_context(|| format!("{nad}"))?;
        Ok(nad)
    })
    .await
}

/// Waits until a NetworkAttachmentDefinition exists whose annotation names the network.
async fn has_own_nad(admin: &User, name: &str, owner: &str) -> Result<Value> {
    has_nad(admin, name, |nad| {
        ensure!(nad["metadata"]["annotations"][OWNER] == owner);
        Ok(())
    })
    .await
}

async fn has_no_nad(admin: &User, name: &str) -> Result<()> {
    eventually(PATIENCE, &format!("NAD {name} to be deleted"), async || {
        let nad = admin.get(NAD, name).await?;
        ensure!(nad.is_none(), "the NAD still exists");
        Ok(())
    })
    .await
}

/// Checks for a while that a NetworkAttachmentDefinition does not change.
async fn stays(admin: &User, name: &str, nad: &Value) -> Result<()> {
    throughout(A_WHILE, &format!("NAD {name}"), async || {
        let now = admin.must_get(NAD, name).await?;
        ensure!(
            now["metadata"]["resourceVersion"] == nad["metadata"]["resourceVersion"],
            "the NAD changed to {now}"
        );
        Ok(())
    })
    .await
}

/// Waits until the condition of the current generation of a network has this reason and message.
async fn until_reason(
    admin: &User,
    kind: Kind,
    name: &str,
    reason: &str,
    part: &str,
) -> Result<Value> {
    eventually(PATIENCE, &format!("{name} to be {reason}"), async || {
        let network = admin.must_get(kind, name).await?;
        let ready = world::condition(&network, "Ready")?;
        let status = if reason == "NetworkReady" {
            "True"
        } else {
            "False"
        };
        ensure!(
            ready["reason"] == reason
                && ready["status"] == status
                && ready["observedGeneration"] == network["metadata"]["generation"]
                && text(&ready, "/message").contains(part),
            "the condition is {ready}"
        );
        Ok(network)
    })
    .await
}

async fn is_provisioned(admin: &User, kind: Kind, name: &str) -> Result<Value> {
    let part = "NetworkAttachmentDefinition is provisioned";
    until_reason(admin, kind, name, "NetworkReady", part).await
}

/// Replaces the spec and the annotations, like a tool that does not know the annotations of the
/// operator.
async fn replace(admin: &User, kind: Kind, name: &str, spec: &Value) -> Result<()> {
    eventually(PATIENCE, "the replacement to apply", async || {
        let mut object = admin.must_get(kind, name).await?;
        object["spec"] = spec.clone();
        if let Some(metadata) = object["metadata"].as_object_mut() {
            metadata.remove("annotations");
        }
        admin.replace(&object).await
    })
    .await
    .map(drop)
}

fn config(nad: &Value) -> Result<Value> {
    serde_json::from_str(text(nad, "/spec/config")).context("the configuration is no JSON")
}

/// Waits until a network is deleted.
async fn is_deleted(admin: &User, kind: Kind, name: &str) -> Result<()> {
    eventually(PATIENCE, &format!("{name} to be deleted"), async || {
        let network = admin.get(kind, name).await?;
        ensure!(network.is_none(), "the network still exists: {network:?}");
        Ok(())
    })
    .await
}

fn in_operator_namespace(name: &str) -> String {
    format!("{NAMESPACE}/{name}")
}
