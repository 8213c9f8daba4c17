//! Users need the right to create a NetworkAttachmentDefinition before they can create or change a network.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::{FINALIZER, KINDS, LAST, installed, is_deleted, is_provisioned, network, resident};
use crate::support::cluster::{Cluster, client};
use crate::support::kinds::NETWORK;
use crate::support::operator::account_kubeconfig;
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::{Answer, User};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, manifests};

const TENANT: &str = "tenant";

fn role(name: &str, group: &str, resources: &[&str]) -> Value {
    json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": { "name": name },
        "rules": [{ "apiGroups": [group], "resources": resources, "verbs": ["*"] }],
    })
}

/// Gives the tenant a role in a namespace.
async fn grant(admin: &User, role: &str, namespace: &str) -> Result<()> {
    let binding = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
        "metadata": { "name": role, "namespace": namespace },
        "roleRef": { "apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role },
        "subjects": [{ "kind": "ServiceAccount", "name": TENANT, "namespace": NAMESPACE }],
    });
    admin.create(&binding).await.map(drop)
}

/// Creates a user with all rights for networks in the namespace `team`, and without rights for NetworkAttachmentDefinitions.
async fn tenant(cluster: &Cluster) -> Result<User> {
    let admin = cluster.admin();
    let networks = KINDS.map(|kind| kind.plural);
    let account = json!({
        "apiVersion": "v1", "kind": "ServiceAccount",
        "metadata": { "name": TENANT, "namespace": NAMESPACE },
    });
    for object in [
        role("networks", "sriovnetwork.openshift.io", &networks),
        role(
            "nads",
            "k8s.cni.cncf.io",
            &["network-attachment-definitions"],
        ),
        account,
    ] {
        admin.create(&object).await?;
    }
    grant(admin, "networks", "team").await?;
    let kubeconfig = std::fs::read_to_string(cluster.admin_kubeconfig())?;
    let own = account_kubeconfig(admin, &kubeconfig, TENANT).await?;
    Ok(User::new(client(&own).await?))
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
        "you need the right to {verb} network-attachment-definitions.k8s.cni.cncf.io in namespace {namespace}"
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
    // The rule applies shortly after the installation, even without the CRD of NetworkAttachmentDefinitions.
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
        // The operator handles an older network. Its owner can do everything except change what reaches the NAD.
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

    grant(admin, "nads", "team").await?;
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

    // For a network in the operator's namespace, the target namespace counts.
    grant(admin, "networks", NAMESPACE).await?;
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
