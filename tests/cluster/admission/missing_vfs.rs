//! No pod is admitted without a request for its VF, and no pod is denied without a need.

use std::sync::Arc;

use anyhow::{Result, ensure};
use axum::{Router, response::IntoResponse, routing::any};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _};
use serde_json::{Value, json};
use tokio::{net::TcpListener, task::JoinSet};
use tokio_rustls::TlsAcceptor;

use super::injection::{fast_nics, labeled, plain};
use crate::support::issuer::Issuer;
use crate::support::kinds::{MUTATING, NETWORK};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::{cli, old_webhook, world};

async fn add_network(review: String) -> impl IntoResponse {
    let review: Value = serde_json::from_str(&review).unwrap_or_default();
    let path = "/metadata/annotations/k8s.v1.cni.cncf.io~1networks";
    let patch = json!([{"op": "add", "path": path, "value": "fast"}]);
    let answer = json!({
        "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
        "response": {
            "uid": review["request"]["uid"], "allowed": true,
            "patchType": "JSONPatch", "patch": STANDARD.encode(patch.to_string()),
        },
    });
    ([("content-type", "application/json")], answer.to_string())
}

/// Starts a webhook that comes after the injector, and adds a network to pods with a label.
async fn start_later_webhook(scene: &Scene) -> Result<JoinSet<()>> {
    let listener = TcpListener::bind((scene.cluster.address(5), 0)).await?;
    let address = listener.local_addr()?;
    let issuer = Issuer::new("later")?;
    let serving = issuer.issue_for(&address.ip().to_string())?;
    let certificate = CertificateDer::from_pem_slice(serving.certificate.as_bytes())?;
    let key = PrivateKeyDer::from_pem_slice(serving.key.as_bytes())?;
    let tls = rustls::ServerConfig::builder_with_provider(
        rustls::crypto::aws_lc_rs::default_provider().into(),
    )
    .with_safe_default_protocol_versions()?
    .with_no_client_auth()
    .with_single_cert(vec![certificate], key)?;
    let router = Router::new().fallback(any(add_network));
    let mut server = JoinSet::new();
    server.spawn(old_webhook::serve(
        listener,
        TlsAcceptor::from(Arc::new(tls)),
        router,
    ));
    let configuration = json!({
        "apiVersion": MUTATING.api_version, "kind": MUTATING.name, "metadata": {"name": "z-later"},
        "webhooks": [{
            "name": "later.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
            "clientConfig": {
                "url": format!("https://{address}/"), "caBundle": STANDARD.encode(issuer.bundle()),
            },
            "objectSelector": {"matchLabels": {"later": "true"}},
            "rules": [{
                "apiGroups": [""], "apiVersions": ["v1"],
                "operations": ["CREATE"], "resources": ["pods"],
            }],
        }],
    });
    scene.admin().create(&configuration).await?;
    Ok(server)
}

#[tokio::test]
async fn a_required_injector_sees_later_annotations_and_blocks_only_networks() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.set("REQUIRE_INJECTOR", "true");
    // In this mode, a second call could add a second VF.
    scene.operator.set("HONOR_RESOURCES", "true");
    let admin = scene.admin().clone();
    admin.create(&scene.operator.deployment()).await?;
    let mut scene = scene.register().await?;
    let _later = start_later_webhook(&scene).await?;
    for pod in [world::pod("app", "fast"), labeled("late", "later", "true")] {
        eventually(PATIENCE, "one VF", async || {
            let admitted = admin.ask_create(&pod).await?.object()?;
            ensure!(fast_nics(&admitted) == "1", "{admitted}");
            Ok(())
        })
        .await?;
    }

    let kubeconfig = scene.cluster.admin_kubeconfig();
    let same = cli::run(&kubeconfig, &["diff"]).await?;
    ensure!(!same.out.contains("requires-injector"), "{same:?}");
    let other = cli::run(&kubeconfig, &["diff", "--require-injector=false"]).await?;
    ensure!(other.out.contains("requires-injector"), "{other:?}");

    scene.operator.stop().await?;
    let mut pod = world::pod("app", "fast");
    let denied = admin.ask_create(&pod).await?;
    ensure!(
        denied
            .message()
            .contains("failed calling webhook \"required."),
        "{denied:?}"
    );
    let status = cli::run(&kubeconfig, &["status", "-o=json"]).await?;
    ensure!(
        status.out.contains("denies pods that need VFs"),
        "{status:?}"
    );
    admin.ask_create(&plain("plain")).await?.object()?;
    for none in ["", "[]", " [ ]\n"] {
        let empty = world::pod("empty", none);
        admin.ask_create(&empty).await?.object()?;
    }
    let listed = world::pod("listed", r#"[{"name": "fast", "ips": []}]"#);
    ensure!(!admin.ask_create(&listed).await?.allowed());
    let mut replacing = world::pod("replacing", "[]");
    replacing["metadata"]["annotations"]["v1.multus-cni.io/default-network"] = "fast".into();
    ensure!(!admin.ask_create(&replacing).await?.allowed());
    pod["metadata"]["annotations"].take();
    admin.ask_create(&pod).await?.object()?;
    Ok(())
}

#[tokio::test]
async fn a_pod_that_is_applied_with_its_network_gets_its_vf() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let spec = json!({"resourceName": "fast_nics", "networkNamespace": "default"});
    // The first network shows that the controller of networks has started.
    admin
        .create(&world::custom(NETWORK, "first", &spec))
        .await?;
    eventually(PATIENCE, "the first definition", async || {
        admin
            .ask_create(&world::pod("app", "first"))
            .await?
            .object()
    })
    .await?;
    for number in 0..20 {
        let name = format!("net-{number}");
        admin.create(&world::custom(NETWORK, &name, &spec)).await?;
        let pod = admin.create(&world::pod(&name, &name)).await?;
        ensure!(fast_nics(&pod) == "1", "{pod}");
    }
    Ok(())
}
