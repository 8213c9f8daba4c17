//! The steps of the demo, in their order. Each step does one thing as a user would, and checks the
//! result.

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::stage::Stage;
use crate::support::kinds::{CONFIG, MUTATING, VALIDATING, text};
use crate::support::user::DeniedBy;
use crate::support::wait::{PATIENCE, eventually};
use crate::support::{NAMESPACE, SERVICE_ACCOUNT, manifests, world};
use crate::transcript::Transcript;

const INJECTOR: &str = "network-resources-injector-config";
pub(crate) const OPERATOR_WEBHOOK: &str = "sriov-operator-webhook-config";

/// Starts the cluster and the operator.
pub(crate) async fn opening(transcript: &Transcript, stage: &mut Stage) -> Result<()> {
    let place = stage.describe();
    transcript
        .step("a Kubernetes API server runs", async || {
            let version = stage.admin.version().await?;
            Ok(vec![format!("Kubernetes {version}, {place}")])
        })
        .await?;
    transcript
        .step(
            "it has the CRDs, the roles of the operator, and two simulated nodes",
            async || {
                stage.seed().await?;
                Ok(vec![
                    "worker-0: ens1f0 and ens1f1 (Intel XXV710, 64 VFs), ens2f0 (ConnectX-5, 8 VFs)"
                        .to_owned(),
                    "worker-1: ens1f0 and ens1f1 (Intel E810-C, 128 VFs)".to_owned(),
                    "network demo: resource openshift.io/fast_nics".to_owned(),
                ])
            },
        )
        .await?;
    transcript
        .step(
            "the operator runs with the permissions of its ServiceAccount",
            async || {
                stage.start_operator().await?;
                Ok(vec![
                    format!("system:serviceaccount:{NAMESPACE}:{SERVICE_ACCOUNT}"),
                    "it is ready, and waits for SriovOperatorConfig/default".to_owned(),
                ])
            },
        )
        .await
}

/// Creates the `SriovOperatorConfig`, which registers the webhooks.
pub(crate) async fn registration(transcript: &Transcript, stage: &mut Stage) -> Result<()> {
    transcript
        .step(
            "you create SriovOperatorConfig/default: the operator registers both webhooks",
            async || {
                let spec =
                    json!({ "enableInjector": true, "enableOperatorWebhook": true, "logLevel": 1 });
                stage
                    .admin
                    .create(&as_applied(world::config(&spec)))
                    .await?;
                let ready = ready(stage).await?;
                is_called(stage).await?;
                let mut lines = Vec::new();
                for (kind, name) in [
                    (MUTATING, OPERATOR_WEBHOOK),
                    (VALIDATING, OPERATOR_WEBHOOK),
                    (MUTATING, INJECTOR),
                ] {
                    let registered = stage.admin.must_get(kind, name).await?;
                    lines.push(described(&registered)?);
                }
                lines.push(format!(
                    "Ready {}: {}",
                    text(&ready, "/status"),
                    text(&ready, "/message")
                ));
                Ok(lines)
            },
        )
        .await
}

/// Creates objects that the webhooks change, deny and complete.
pub(crate) async fn admission(transcript: &Transcript, stage: &mut Stage) -> Result<()> {
    transcript
        .step(
            "you try a policy with a dry run: it gets its defaults",
            async || {
                let stored = stage
                    .admin
                    .ask_create(&manifest("policy.yaml")?)
                    .await?
                    .object()?;
                let spec = &stored["spec"];
                ensure!(
                    spec["priority"] == 99 && spec["deviceType"] == "netdevice",
                    "it is {spec}"
                );
                ensure!(spec["isRdma"] == false, "it is {spec}");
                Ok(vec![
                    "priority: 99, deviceType: netdevice, isRdma: false".to_owned(),
                ])
            },
        )
        .await?;
    transcript
        .main_step(
            "you create an invalid policy: it is denied, with every reason",
            async || {
                let answer = stage
                    .admin
                    .ask_create(&manifest("impossible-policy.yaml")?)
                    .await?;
                ensure!(
                    answer.denied_by() == Some(DeniedBy::Webhook),
                    "the answer was {answer:?}"
                );
                ensure!(answer.code == 422, "the answer was {answer:?}");
                for field in ["spec.numVfs", "spec.resourceName"] {
                    ensure!(
                        answer.message().contains(field),
                        "{field} is missing: {answer:?}"
                    );
                }
                let mut lines = vec![format!("{} {}", answer.code, text(&answer.body, "/reason"))];
                lines.extend(answer.causes());
                Ok(lines)
            },
        )
        .await?;
    transcript
        .main_step(
            "you create a pod that names the network demo twice: it gets two VFs",
            async || {
                let pod = new_pod(stage).await?;
                let resources = &pod["spec"]["containers"][0]["resources"];
                ensure!(
                    resources["limits"]["openshift.io/fast_nics"] == "2",
                    "it has {resources}"
                );
                Ok(vec![format!("resources: {resources}")])
            },
        )
        .await
}

/// Turns a webhook off and on, and lets the operator repair a deleted object.
pub(crate) async fn toggle_and_repair(transcript: &Transcript, stage: &mut Stage) -> Result<()> {
    transcript
        .step(
            "you turn the injector off: pods stay as they are",
            async || {
                let resources = switch_injector(stage, false).await?;
                Ok(vec![format!(
                    "MutatingWebhookConfiguration {INJECTOR} is deleted, resources: {resources}"
                )])
            },
        )
        .await?;
    transcript
        .step("you turn it on again", async || {
            let resources = switch_injector(stage, true).await?;
            Ok(vec![format!(
                "MutatingWebhookConfiguration {INJECTOR} is back, resources: {resources}"
            )])
        })
        .await?;
    transcript
        .step(
            "somebody deletes a webhook configuration: the operator repairs it",
            async || {
                let admin = &stage.admin;
                let before = admin.must_get(VALIDATING, OPERATOR_WEBHOOK).await?;
                admin.delete(VALIDATING, OPERATOR_WEBHOOK).await?;
                let deleted = Instant::now();
                let after = eventually(PATIENCE, "the configuration to exist", async || {
                    admin.must_get(VALIDATING, OPERATOR_WEBHOOK).await
                })
                .await?;
                ensure!(
                    before["metadata"]["uid"] != after["metadata"]["uid"],
                    "it was not deleted"
                );
                ensure!(
                    before["webhooks"] == after["webhooks"],
                    "it came back as {after}"
                );
                Ok(vec![format!(
                    "it is back after {} ms, unchanged",
                    deleted.elapsed().as_millis()
                )])
            },
        )
        .await
}

/// Deletes the `SriovOperatorConfig`, and checks that only the stored trials stay.
pub(crate) async fn ending(transcript: &Transcript, stage: &mut Stage) -> Result<()> {
    transcript
        .step(
            "you delete SriovOperatorConfig/default: the operator deletes its objects",
            async || {
                let before = world::inventory(&stage.admin).await?;
                stage.admin.delete(CONFIG, "default").await?;
                let left = eventually(PATIENCE, "everything to be deleted", async || {
                    let config = stage.admin.get(CONFIG, "default").await?;
                    ensure!(config.is_none(), "its finalizer is still there");
                    let left = world::inventory(&stage.admin).await?;
                    let managed: Vec<&String> = left
                        .keys()
                        .filter(|name| !stage.found.contains_key(*name))
                        .filter(|name| *name != "ConfigMap sriov-operator-trials")
                        .collect();
                    ensure!(managed.is_empty(), "these objects still exist: {managed:?}");
                    Ok(left)
                })
                .await?;
                let deleted: Vec<&str> = before
                    .keys()
                    .filter(|name| !left.contains_key(*name))
                    .map(String::as_str)
                    .collect();
                Ok(vec![
                    format!("{} objects are deleted:", deleted.len()),
                    deleted.join(", "),
                ])
            },
        )
        .await?;
    transcript
        .step("the operator stops", async || {
            let status = stage.operator.stop().await?;
            ensure!(status.success(), "it ended with {status}");
            let Some(cluster) = &stage.cluster else {
                return Ok(Vec::new());
            };
            let calls = cluster.calls()?;
            let forbidden: Vec<_> = calls.iter().filter(|call| call.is_forbidden()).collect();
            ensure!(forbidden.is_empty(), "its roles lack {forbidden:?}");
            let writes = calls.iter().filter(|call| call.is_write()).count();
            Ok(vec![format!(
                "it made {writes} writes, and no request was forbidden"
            )])
        })
        .await
}

/// Waits until the API server calls the webhooks. It reads a new configuration a moment after the
/// operator has written it.
async fn is_called(stage: &Stage) -> Result<()> {
    let policy = manifest("impossible-policy.yaml")?;
    eventually(PATIENCE, "the webhooks to be called", async || {
        let valid = stage
            .admin
            .ask_create(&manifest("policy.yaml")?)
            .await?
            .object()?;
        ensure!(valid["spec"]["priority"] == 99, "a policy gets no defaults");
        let pod = new_pod(stage).await?;
        ensure!(
            pod.pointer("/spec/containers/0/resources/limits").is_some(),
            "a pod gets no VFs"
        );
        let answer = stage.admin.ask_create(&policy).await?;
        ensure!(!answer.allowed(), "an invalid policy is allowed");
        Ok(())
    })
    .await
}

/// Turns the injector on or off, and returns the resources that a new pod gets then.
async fn switch_injector(stage: &Stage, on: bool) -> Result<Value> {
    let patch = json!({ "spec": { "enableInjector": on } });
    stage.admin.merge(CONFIG, "default", &patch).await?;
    ready(stage).await?;
    let registered = stage.admin.get(MUTATING, INJECTOR).await?.is_some();
    ensure!(registered == on, "the injector is registered: {registered}");
    let vfs = json!({ "openshift.io/fast_nics": "2" });
    let wanted = if on {
        json!({ "limits": vfs, "requests": vfs })
    } else {
        json!({})
    };
    eventually(PATIENCE, "the API server to follow", async || {
        let pod = new_pod(stage).await?;
        let resources = &pod["spec"]["containers"][0]["resources"];
        ensure!(*resources == wanted, "a pod has {resources}");
        Ok(resources.clone())
    })
    .await
}

/// Waits until the condition `Ready` is True for the current generation, and returns it.
pub(crate) async fn ready(stage: &Stage) -> Result<Value> {
    eventually(PATIENCE, "the configuration to be Ready", async || {
        let config = stage.admin.must_get(CONFIG, "default").await?;
        let ready = world::condition(&config, "Ready")?;
        ensure!(ready["status"] == "True", "the condition is {ready}");
        let generation = &config["metadata"]["generation"];
        ensure!(
            ready["observedGeneration"] == *generation,
            "the condition is {ready}"
        );
        Ok(ready)
    })
    .await
}

/// Adds the annotation of `kubectl apply`, without which kubectl warns at the user's first apply.
fn as_applied(mut object: Value) -> Value {
    let key = "kubectl.kubernetes.io/last-applied-configuration";
    object["metadata"]["annotations"][key] = object.to_string().into();
    object
}

fn described(configuration: &Value) -> Result<String> {
    let webhook = &configuration["webhooks"][0];
    let bundle = text(webhook, "/clientConfig/caBundle");
    ensure!(!bundle.is_empty(), "{configuration} has no caBundle");
    // The last segment of the validating webhook's path is a secret.
    let path = text(webhook, "/clientConfig/service/path")
        .split('/')
        .nth(1);
    Ok(format!(
        "{} {}: {}/{}, {}",
        text(configuration, "/kind"),
        text(configuration, "/metadata/name"),
        text(webhook, "/clientConfig/service/name"),
        path.unwrap_or_default(),
        text(webhook, "/failurePolicy"),
    ))
}

/// Returns the object of a file of the demo.
pub(crate) fn manifest(name: &str) -> Result<Value> {
    let file = manifests::root().join("tests/demo").join(name);
    let objects = manifests::read_yaml(&file)?;
    objects
        .into_iter()
        .next()
        .with_context(|| format!("{name} is empty"))
}

/// Returns the pod of the demo as the API server would store it.
async fn new_pod(stage: &Stage) -> Result<Value> {
    stage
        .admin
        .ask_create(&manifest("pod.yaml")?)
        .await?
        .object()
}
