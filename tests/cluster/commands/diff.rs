//! `sriov-operator diff` with read permissions only: beside an idle operator, with other settings,
//! and beside the upstream operator.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use kube::api::DynamicObject;
use serde_json::{Value, json};
use sriov_operator::{internals::AdoptedFields, internals::Preview};

use super::reader::reader;
use crate::cluster::install::adoption::create_upstream_objects;
use crate::cluster::install::migration::upstream_installation;
use crate::support::cli::{self, Outcome};
use crate::support::kinds::{
    CONFIG, DAEMON_SET, DEPLOYMENT, Kind, NETWORK, NODE_STATE, POLICY, POOL, text,
};
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, world};

async fn diff(kubeconfig: &Path, arguments: &[&str]) -> Result<Outcome> {
    cli::run(kubeconfig, &[&["diff"], arguments].concat()).await
}

/// Returns what happens to each object, without the namespace of the operator.
async fn names(kubeconfig: &Path, arguments: &[&str]) -> Result<Vec<String>> {
    let outcome = diff(kubeconfig, &[&["-o", "name"], arguments].concat()).await?;
    ensure!(outcome.code == Some(1), "{outcome:?}");
    let own = format!("{NAMESPACE}/");
    Ok(outcome
        .out
        .lines()
        .map(|line| line.replace(&own, ""))
        .collect())
}

/// Waits until the operator would change nothing. Fails with the differences.
async fn shows_nothing(kubeconfig: &Path) -> Result<()> {
    let patience = std::time::Duration::from_secs(90);
    eventually(patience, "no difference", async || {
        let outcome = diff(kubeconfig, &[]).await?;
        ensure!(outcome.code == Some(0), "{}{}", outcome.out, outcome.err);
        ensure!(
            outcome.out.is_empty() && outcome.err.is_empty(),
            "{outcome:?}"
        );
        Ok(())
    })
    .await
}

fn file(objects: &[Value]) -> Result<tempfile::NamedTempFile> {
    let file = tempfile::NamedTempFile::new()?;
    let list = json!({ "apiVersion": "v1", "kind": "List", "items": objects });
    std::fs::write(file.path(), list.to_string())?;
    Ok(file)
}

fn policy(count: u8) -> Value {
    let spec = json!({
        "resourceName": "fast", "numVfs": count, "nicSelector": { "pfNames": ["ens1f0"] }, "priority": 10,
        "nodeSelector": { "kubernetes.io/hostname": "worker-0" },
    });
    world::custom(POLICY, "fast", &spec)
}

#[tokio::test]
async fn an_idle_operator_changes_nothing_and_other_settings_do() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let admin = scene.admin().clone();
    let reader = reader(&scene).await?;
    let mut spec = both_webhooks();
    spec["featureGates"] =
        json!({ "metricsExporter": true, "resourceInjectorMatchCondition": true });
    spec["configDaemonEnvVars"] = json!({ "EMPTY": "" });
    scene.operator.set_exporter_images();
    admin.create(&scene.operator.deployment()).await?;
    scene.configure(&spec).await?;
    for target in ["default", NAMESPACE] {
        let spec = json!({ "resourceName": "fast", "networkNamespace": target });
        admin
            .create(&world::custom(NETWORK, &format!("in-{target}"), &spec))
            .await?;
    }
    scene.operator.start()?;
    scene.is_ready().await?;
    admin.create(&policy(4)).await?;
    // A new leader changes conditions only after some seconds.
    eventually(PATIENCE, "the status of the node", async || {
        let state = admin.must_get(NODE_STATE, "worker-0").await?;
        let ready = world::condition(&state, "Ready")?;
        ensure!(ready["status"] == "False", "{ready}");
        Ok(())
    })
    .await?;
    scene.is_quiet("after the installation").await?;
    shows_nothing(&reader).await?;

    let deleted = names(&reader, &["--delete", "fast"]).await?;
    let state = "change SriovNetworkNodeState worker-0".to_owned();
    ensure!(deleted.contains(&state), "{deleted:?}");

    // A flag and a changed Deployment mean the same.
    let timeout = ["change MutatingWebhookConfiguration network-resources-injector-config"];
    ensure!(names(&reader, &["--injector-timeout=7s"]).await? == timeout);
    let mut deployment = scene.operator.deployment();
    // The command does not read the paths of a Deployment.
    deployment["spec"]["template"]["spec"]["containers"][0]["args"] = json!([
        "run",
        "--injector-timeout",
        "7s",
        "--templates-dir=/missing"
    ]);
    let changed = file(&[deployment])?;
    let changed = changed.path().to_str().context("the path is not UTF-8")?;
    ensure!(names(&reader, &["-f", changed]).await? == timeout);
    let shown = diff(&reader, &["-f", changed]).await?.out;
    ensure!(
        shown.contains("\n-  timeoutSeconds: 10\n+  timeoutSeconds: 7\n"),
        "{shown}"
    );

    // Objects of a file count as if they were applied.
    spec["enableInjector"] = false.into();
    let network = json!({ "resourceName": "fast" });
    let objects = [
        world::config(&spec),
        policy(6),
        world::custom(NETWORK, "new", &network),
    ];
    let changed = file(&objects)?;
    let changed = changed.path().to_str().context("the path is not UTF-8")?;
    let names = names(&reader, &["-f", changed]).await?;
    for expected in [
        "delete MutatingWebhookConfiguration network-resources-injector-config",
        "delete Service network-resources-injector-service",
        "change SriovNetworkNodeState worker-0",
        "create NetworkAttachmentDefinition new",
    ] {
        ensure!(
            names.iter().any(|name| name == expected),
            "{expected}: {names:#?}"
        );
    }
    ensure!(
        !names.iter().any(|name| name.contains("DaemonSet")),
        "{names:#?}"
    );

    let denied = file(&[policy(200)])?;
    let denied = denied.path().to_str().context("the path is not UTF-8")?;
    let outcome = diff(&reader, &["-f", denied]).await?;
    ensure!(
        outcome.code == Some(2) && outcome.err.contains("spec.numVfs"),
        "{outcome:?}"
    );
    scene.was_allowed_everything()
}

/// The objects of an API server contain defaults, and lack some empty fields. None of them is a
/// difference.
#[tokio::test]
async fn stored_objects_have_no_difference_to_their_rendering() -> Result<()> {
    let scene = Scene::installed().await?;
    let admin = scene.admin();
    let mut spec = both_webhooks();
    spec["featureGates"] =
        json!({ "metricsExporter": true, "blockDevicePluginUntilConfigured": true });
    spec["configDaemonEnvVars"] = json!({ "EMPTY": "" });
    spec["useCDI"] = true.into();
    let config = file(&[world::config(&spec)])?;
    let config = std::fs::read_to_string(config.path())?;
    let config: Value = serde_json::from_str(&config)?;
    let path = scene.cluster.directory().join("config.yaml");
    std::fs::write(&path, config["items"][0].to_string())?;
    let path = path.to_str().context("the path is not UTF-8")?;
    let arguments = [
        "render",
        "--admission-serving=dedicated",
        "-o=json",
        "--config",
        path,
    ];
    let rendered = cli::run(&scene.cluster.admin_kubeconfig(), &arguments).await?;
    let rendered: Value = serde_json::from_str(&rendered.succeeded()?)?;
    let rendered = rendered["items"]
        .as_array()
        .context("there are no objects")?;
    ensure!(rendered.len() > 15, "{rendered:#?}");
    for object in rendered {
        let kind = Kind::of(object)?;
        // Like the upstream operator, which owns the defaults too.
        let path = format!(
            "{}?fieldManager=sriov-network-operator",
            kind.collection(None)
        );
        let created = admin
            .call(http::Method::POST, &path, "application/json", Some(object))
            .await?;
        created.object().with_context(|| object.to_string())?;
        is_equal(admin, kind, object).await?;
        admin.apply(object).await?;
        is_equal(admin, kind, object).await?;
    }
    Ok(())
}

async fn is_equal(admin: &crate::support::user::User, kind: Kind, rendered: &Value) -> Result<()> {
    let live = admin
        .must_get(kind, text(rendered, "/metadata/name"))
        .await?;
    let live: DynamicObject = serde_json::from_value(live)?;
    let Preview { before, after } =
        Preview::of_apply(Some(&live), rendered, AdoptedFields::OfUpstream);
    let (before, mut after) = (before.context("no object")?, after.context("no object")?);
    // The API server sets this annotation again.
    let annotations = &before["metadata"]["annotations"];
    if !annotations.is_null() {
        after["metadata"]["annotations"] = annotations.clone();
    }
    ensure!(before == after, "before: {before:#}\nafter: {after:#}");
    Ok(())
}

#[tokio::test]
async fn a_migration_does_what_the_command_has_shown() -> Result<()> {
    let mut scene = upstream_installation().await?;
    let admin = scene.admin().clone();
    let reader = reader(&scene).await?;
    admin.create(&scene.operator.deployment()).await?;
    let outcome = diff(&reader, &["-o", "json"]).await?;
    ensure!(outcome.code == Some(1), "{outcome:?}");
    let report: Value = serde_json::from_str(&outcome.out)?;
    let changes = report["changes"].as_array().context("no changes")?;
    // The node states lose only their owner, so that the config daemons do nothing.
    for change in changes {
        if change["after"]["kind"] == NODE_STATE.name {
            let mut expected = change["before"].clone();
            json_patch::merge(
                &mut expected,
                &json!({ "metadata": { "ownerReferences": null } }),
            );
            ensure!(change["after"] == expected, "{change:#}");
        }
    }
    let writes = scene.writes()?;
    ensure!(writes.is_empty(), "{writes:?}");

    scene.operator.start()?;
    scene.is_ready().await?;
    // A new leader reports the drain only after some seconds.
    eventually(PATIENCE, "the condition Draining", async || {
        world::condition(&admin.must_get(CONFIG, "default").await?, "Draining")
    })
    .await?;
    scene.is_quiet("after the migration").await?;
    shows_nothing(&reader).await?;
    let mut compared = 0;
    for change in changes {
        let after = &change["after"];
        if after["kind"] != DAEMON_SET.name {
            continue;
        }
        let live = admin
            .must_get(DAEMON_SET, text(after, "/metadata/name"))
            .await?;
        ensure!(
            live["metadata"]["labels"] == after["metadata"]["labels"],
            "{live:#}"
        );
        ensure!(
            live["spec"] == after["spec"],
            "{:#}\n{:#}",
            live["spec"],
            after["spec"]
        );
        compared += 1;
    }
    ensure!(compared > 0, "{report:#}");
    Ok(())
}

#[tokio::test]
async fn the_webhooks_of_the_upstream_operator_are_replaced() -> Result<()> {
    let scene = Scene::installed().await?;
    let admin = scene.admin();
    let config = admin.create(&world::config(&both_webhooks())).await?;
    create_upstream_objects(admin, &config, "the CA of the upstream operator").await?;
    let mut deployment = scene.operator.deployment();
    deployment["metadata"]["name"] = "sriov-network-operator".into();
    for part in [
        "/spec/selector/matchLabels",
        "/spec/template/metadata/labels",
    ] {
        let labels = deployment.pointer_mut(part).context("no labels")?;
        *labels = json!({ "name": "sriov-network-operator" });
    }
    admin.create(&deployment).await?;
    ensure!(admin.list(DEPLOYMENT).await?.len() == 1);
    let reader = reader(&scene).await?;
    let names = names(&reader, &[]).await?;
    for expected in [
        "delete DaemonSet operator-webhook",
        "delete ServiceAccount network-resources-injector-sa",
        "delete ClusterRole operator-webhook",
        "change Service operator-webhook-service",
        "change ValidatingWebhookConfiguration sriov-operator-webhook-config",
    ] {
        ensure!(
            names.iter().any(|name| name == expected),
            "{expected}: {names:#?}"
        );
    }
    let shown = diff(&reader, &[]).await?.out;
    ensure!(
        shown.contains("+    caBundle: (created by the operator)\n"),
        "{shown}"
    );
    // The data of this ConfigMap belongs to the users.
    ensure!(!shown.contains("-  config.json"), "{shown}");
    Ok(())
}

#[tokio::test]
async fn an_undecodable_pool_of_a_tenant_does_not_stop_the_command() -> Result<()> {
    let scene = Scene::installed().await?;
    let mut pool = world::custom(POOL, "odd", &json!({ "maxUnavailable": 1_u64 << 40 }));
    pool["metadata"]["namespace"] = "default".into();
    scene.admin().create(&pool).await?;
    let config = file(&[world::config(&json!({}))])?;
    let file = config.path().to_string_lossy();
    let names = names(&reader(&scene).await?, &["-f", &file]).await?;
    let daemon = "create DaemonSet sriov-network-config-daemon";
    ensure!(names.iter().any(|name| name == daemon), "{names:?}");
    Ok(())
}
