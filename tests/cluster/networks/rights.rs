//! Users need the right to create a NetworkAttachmentDefinition before they can create or change a
//! network.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::{FINALIZER, KINDS, LAST, installed, is_deleted, is_provisioned, network, resident};
use crate::support::account::{Account, all_verbs};
use crate::support::cluster::Cluster;
use crate::support::kinds::NETWORK;
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::{Answer, User};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, manifests};

const TENANT: &str = "tenant";

/// Gives the tenant all rights for networks in a namespace.
async fn grant_networks(cluster: &Cluster, namespace: &str) -> Result<()> {
    let networks = KINDS.map(|kind| kind.plural);
    let rules = json!([all_verbs("sriovnetwork.openshift.io", &networks)]);
    let account = Account::new(cluster, TENANT);
    account.grant("networks", &rules, Some(namespace)).await
}

/// Gives the tenant all rights for NetworkAttachmentDefinitions in the namespace `team`.
async fn grant_nads(cluster: &Cluster) -> Result<()> {
    let rule = all_verbs("k8s.cni.cncf.io", &["network-attachment-definitions"]);
    let account = Account::new(cluster, TENANT);
    account.grant("nads", &json!([rule]), Some("team")).await
}

/// Creates a user with all rights for networks in the namespace `team`, and without rights for
/// NetworkAttachmentDefinitions.
async fn tenant(cluster: &Cluster) -> Result<User> {
    let account = Account::create(cluster, TENANT).await?;
    grant_networks(cluster, "team").await?;
    account.user().await
}

fn is_denied(answer: &Answer, verb: &str, namespace: &str) -> Result<()> {
    ensure!(
        answer.code == 403 && answer.message().ends_with(&right(verb, namespace)),
        "{answer:?}"
    );
    Ok(())
}

/// Returns the text with which the API server names a missing right.
fn right(verb: &str, namespace: &str) -> String {
    format!(
        "you need the permission to {verb} network-attachment-definitions.k8s.cni.cncf.io in namespace {namespace}"
    )
}

#[tokio::test]
async fn a_network_gives_no_more_rights_than_its_nad() -> Result<()> {
    let cluster = Cluster::boot().await?;
    manifests::install(cluster.admin()).await?;
    for name in ["team", "other"] {
        manifests::namespace(cluster.admin(), name).await?;
    }
    let tenant = tenant(&cluster).await?;
    // The rule applies shortly after the installation, even without the CRD of
    // NetworkAttachmentDefinitions.
    eventually(PATIENCE, "the denial", async || {
        let answer = tenant.ask_create(&resident(NETWORK, "net", "team")).await?;
        is_denied(&answer, "create", "team")
    })
    .await?;
    for kind in KINDS {
        let existing = resident(kind, &kind.name.to_lowercase(), "team");
        cluster.admin().create(&existing).await?;
    }

    let mut scene = installed(Scene::on(cluster).await?, &[]).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let admin = scene.admin();
    for kind in KINDS {
        // The operator handles an older network. Its owner can do everything except change what
        // reaches the NAD.
        let existing = format!("team/{}", kind.name.to_lowercase());
        is_provisioned(admin, kind, &existing).await?;
        let marks = json!({ "metadata": {
            "labels": { "app.kubernetes.io/instance": "b" },
            "annotations": { "kubectl.kubernetes.io/last-applied-configuration": "b", LAST: "other" },
            "finalizers": [FINALIZER],
        } });
        tenant.merge(kind, &existing, &marks).await?;
        let many: Value = (0..1001)
            .map(|key| (format!("helm.sh/{key}"), ""))
            .collect();
        for change in [
            json!({ "metadata": { "labels": many } }),
            json!({ "spec": { "resourceName": "others" } }),
            json!({ "metadata": { "labels": { "a": "b" } } }),
            json!({ "metadata": { "annotations": { "example.com/a": "b" } } }),
        ] {
            let denied = tenant.merge(kind, &existing, &change).await;
            let denied = format!("{:#}", denied.err().context("the network was changed")?);
            ensure!(denied.ends_with(&right("create", "team")), "{denied}");
        }
        let answer = tenant.ask_create(&resident(kind, "net", "team")).await?;
        is_denied(&answer, "create", "team")?;
        tenant.delete(kind, &existing).await?;
        is_deleted(admin, kind, &existing).await?;
    }

    grant_nads(&scene.cluster).await?;
    let mut elsewhere = resident(NETWORK, "net", "team");
    elsewhere["spec"]["networkNamespace"] = "other".into();
    eventually(PATIENCE, "the right to be known", async || {
        let answer = tenant.ask_create(&resident(NETWORK, "net", "team")).await?;
        answer.object().map(drop)
    })
    .await?;
    is_denied(&tenant.ask_create(&elsewhere).await?, "create", "other")?;
    for kind in KINDS {
        let allowed = kind.name.to_lowercase();
        tenant.create(&resident(kind, &allowed, "team")).await?;
        is_provisioned(admin, kind, &format!("team/{allowed}")).await?;
    }

    // The right in the target namespace does not allow a network in a third namespace.
    grant_networks(&scene.cluster, "other").await?;
    let mut third = resident(NETWORK, "net", "other");
    third["spec"]["networkNamespace"] = "team".into();
    eventually(PATIENCE, "the right to be known", async || {
        is_denied(&tenant.ask_create(&third).await?, "create", "other")
    })
    .await?;

    // For a network in the operator's namespace, the target namespace counts.
    grant_networks(&scene.cluster, NAMESPACE).await?;
    eventually(PATIENCE, "the right to be known", async || {
        tenant
            .ask_create(&network(NETWORK, "net", "team"))
            .await?
            .object()
            .context("a network for the tenant's own namespace")
    })
    .await?;
    for (target, denied) in [("other", "other"), ("", NAMESPACE)] {
        let answer = tenant.ask_create(&network(NETWORK, "net", target)).await?;
        is_denied(&answer, "create", denied)?;
    }
    // Users can set the annotation with the last namespace only if they may delete objects there.
    let mut led = network(NETWORK, "net", "team");
    led["metadata"]["annotations"] = json!({ LAST: "other" });
    is_denied(&tenant.ask_create(&led).await?, "delete", "other")
}
