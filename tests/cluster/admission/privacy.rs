//! Only the API server learns about nodes from the operator webhook.

use std::io::Read;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::cluster::faults::outages::{POLICIES, policy};
use crate::support::account::{Account, all_verbs};
use crate::support::caller::{Caller, creation};
use crate::support::issuer::{live_bundle, validating_path};
use crate::support::kinds::{NETWORK, POD, VALIDATING};
use crate::support::load::Load;
use crate::support::old_webhook::OldWebhook;
use crate::support::scene::{INJECTOR_WEBHOOK, PATIENCE, Scene, both_webhooks};
use crate::support::wait::{eventually, throughout};
use crate::support::{NAMESPACE, chart, cli, manifests, world};

const CONFIGURATION: &str = "sriov-operator-webhook-config";
const PLAIN: &str = "/validating-custom-resource";
/// Longer than the time for which the leader waits for a sign of an old server.
const BEYOND_THE_WAIT: Duration = Duration::from_secs(7);

fn host() -> String {
    format!("operator-webhook-service.{NAMESPACE}.svc")
}

async fn stranger(scene: &Scene, address: SocketAddr) -> Result<Caller> {
    let bundle = live_bundle(scene.admin(), VALIDATING, CONFIGURATION).await?;
    Caller::new(address, &host(), &bundle)
}

fn of_tenant() -> Value {
    let mut policy = policy(500);
    policy["metadata"]["namespace"] = "default".into();
    policy
}

async fn learns_nothing(stranger: &Caller) -> Result<()> {
    for path in [PLAIN, &format!("{PLAIN}/{}", "0".repeat(32))] {
        let reply = stranger
            .review(path, &creation(POLICIES, &policy(500)))
            .await?;
        ensure!(
            reply.code == 503 && reply.head.contains("retry-after: 1"),
            "{reply:?}"
        );
        let reply = stranger
            .review(path, &creation(POLICIES, &of_tenant()))
            .await?;
        ensure!(reply.body["response"]["allowed"] == true, "{reply:?}");
        ensure!(!reply.body.to_string().contains("worker"), "{reply:?}");
    }
    Ok(())
}

async fn names_the_node(scene: &Scene) -> Result<()> {
    let denied = scene.admin().ask_create(&policy(500)).await?;
    ensure!(denied.message().contains("node worker-0"), "{denied:?}");
    Ok(())
}

#[tokio::test]
async fn neither_a_stranger_nor_a_tenant_nor_an_output_learns_about_nodes() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.admin().create(&scene.operator.deployment()).await?;
    scene = scene.register().await?;
    scene.ready_with(&json!({"logLevel": 2})).await?;
    let stranger = stranger(&scene, scene.operator.webhook()).await?;
    learns_nothing(&stranger).await?;
    names_the_node(&scene).await?;

    let account = Account::create(&scene.cluster, "tenant").await?;
    let rules = json!([all_verbs(POLICIES[0], &[POLICIES[2]])]);
    account.grant("tenant", &rules, Some("default")).await?;
    let tenant = account.user().await?;
    eventually(PATIENCE, "the policy of the tenant", async || {
        tenant.ask_create(&of_tenant()).await?.object()
    })
    .await?;
    let mut invalid = of_tenant();
    invalid["spec"]["numVfs"] = 0.into();
    ensure!(!tenant.ask_create(&invalid).await?.allowed());

    let path = validating_path(scene.admin()).await?;
    let segment = path.strip_prefix(PLAIN).context("another path")?;
    ensure!(segment.len() == 33, "{path}");
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let file = scene.cluster.directory().join("bundle.tar.gz");
    let file = file.to_str().context("the path is not UTF-8")?;
    let mut outputs = vec![scene.operator.metrics().get("/metrics").await?.1];
    for arguments in [
        &["support-bundle", "--file", file][..],
        &["status", "-o=json"],
        &["diff", "-o=json", "--port-of-webhook-services=1"],
    ] {
        outputs.push(cli::run(&kubeconfig, arguments).await?.out);
    }
    let mut bundle = Vec::new();
    flate2::read::GzDecoder::new(std::fs::File::open(file)?).read_to_end(&mut bundle)?;
    outputs.push(String::from_utf8_lossy(&bundle).into_owned());
    for output in &outputs[3..] {
        ensure!(
            output.to_lowercase().contains(&format!("{PLAIN}/redacted")),
            "{output}"
        );
    }
    ensure!(!outputs.concat().contains(segment) && scene.operator.said(segment)? == 0);

    // An error of the API server shows the path of the entry to whoever has sent the request.
    scene.operator.stop().await?;
    let mut network = world::custom(NETWORK, "net", &json!({"resourceName": "a"}));
    network["metadata"]["namespace"] = "default".into();
    let failed = scene.admin().ask_create(&network).await?;
    ensure!(
        failed.message().contains(&format!("{PLAIN}?")),
        "{failed:?}"
    );

    scene.operator.start()?;
    scene.is_ready().await?;
    scene.is_called().await?;
    ensure!(
        validating_path(scene.admin()).await? == path,
        "a new leader has another path"
    );
    scene
        .ready_with(&json!({"enableOperatorWebhook": false}))
        .await?;
    scene.has_webhooks(INJECTOR_WEBHOOK).await?;
    if stranger.connect().await.is_ok() {
        learns_nothing(&stranger).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_dedicated_server_tells_a_stranger_nothing() -> Result<()> {
    let mut scene = Scene::installed().await?;
    chart::grant(scene.admin(), "dedicated").await?;
    scene.operator.set("ADMISSION_SERVING", "dedicated");
    scene.operator.start()?;
    scene
        .configure(&json!({"enableOperatorWebhook": true}))
        .await?;
    let server = scene.run_pod_of("operator-webhook", 11).await?;
    scene.is_ready().await?;
    scene.is_validating().await?;
    names_the_node(&scene).await?;
    for address in [(server.pod().ip, 6443).into(), scene.operator.webhook()] {
        learns_nothing(&stranger(&scene, address).await?).await?;
    }
    Ok(())
}

/// Returns a copy of the template that has only the plain path.
fn plain_templates() -> Result<tempfile::TempDir> {
    let name = "operator-webhook/090-validating.yaml";
    let text = std::fs::read_to_string(manifests::root().join("templates").join(name))?;
    let copy = tempfile::tempdir()?;
    std::fs::create_dir(copy.path().join("operator-webhook"))?;
    std::fs::write(copy.path().join(name), text.replace("private_path", "none"))?;
    Ok(copy)
}

#[tokio::test]
async fn the_plain_path_stays_until_no_old_server_is_left() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let copy = plain_templates()?;
    scene
        .operator
        .set("TEMPLATES_DIR", &copy.path().display().to_string());
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    scene.is_called().await?;
    names_the_node(&scene).await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    let warns = async || {
        let status = cli::run(&kubeconfig, &["status", "-o=json"]).await?;
        anyhow::Ok(status.out.contains("has no private path"))
    };
    ensure!(warns().await?);

    let admin = scene.admin().clone();
    let is_plain = async || {
        ensure!(validating_path(&admin).await? == PLAIN);
        Ok(())
    };
    let old = OldWebhook::start(scene.cluster.address(5), "old", &host()).await?;
    let mut endpoint = old.pod();
    endpoint.labels = scene.operator.pod().labels;
    endpoint.ports = [("webhook".to_owned(), 6443)].into();
    scene.add(endpoint.clone());
    scene.operator.stop().await?;
    scene.operator.set("TEMPLATES_DIR", "");
    scene.operator.start()?;
    scene.operator.ready().await?;
    throughout(BEYOND_THE_WAIT, "a server that answers with 404", &is_plain).await?;

    for revision in ["old", "new"] {
        let mut pod = world::pod(revision, "");
        pod["metadata"]["namespace"] = NAMESPACE.into();
        pod["metadata"]["labels"] = json!(endpoint.labels);
        pod["metadata"]["labels"]["pod-template-hash"] = revision.into();
        admin.create(&pod).await?;
    }
    scene.remove(&endpoint);
    // The operator creates a missing configuration again.
    admin.delete(VALIDATING, CONFIGURATION).await?;
    eventually(PATIENCE, "a new configuration", &is_plain).await?;
    let load = Load::start(&admin, 50).await?;
    throughout(BEYOND_THE_WAIT, "a pod of another revision", &is_plain).await?;

    admin.delete(POD, "old").await?;
    eventually(PATIENCE, "the private path", async || {
        ensure!(validating_path(&admin).await? != PLAIN);
        Ok(())
    })
    .await?;
    ensure!(!warns().await?);
    load.stop().await.has_no_failures(20)
}
