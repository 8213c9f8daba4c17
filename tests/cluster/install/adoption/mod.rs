//! Installations on a cluster with another operator. The operator adopts the objects of the
//! upstream operator, but not those of another installation of this operator.

mod way_back;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use http::Method;
use serde_json::{Value, json};

use crate::cluster::admission::outage::has_conditions;
use crate::support::caller::{Caller, creation};
use crate::support::chart;
use crate::support::kinds::{
    CLUSTER_ROLE, CONFIG, CONFIG_MAP, DAEMON_SET, Kind, MUTATING, POLICY, ROLE, ROLE_BINDING,
    SECRET, SERVICE, VALIDATING, text,
};
use crate::support::old_webhook::{DENIAL, OldWebhook};
use crate::support::operator::Operator;
use crate::support::proxy::SERVICE_PORT;
use crate::support::scene::{BOTH_WEBHOOKS, PATIENCE, Scene, both_webhooks};
use crate::support::user::{DeniedBy, User};
use crate::support::wait::eventually;
use crate::support::workload::Workload;
use crate::support::{NAMESPACE, manifests, world};

/// The group, version and plural of policies.
const POLICIES: [&str; 3] = [
    "sriovnetwork.openshift.io",
    "v1",
    "sriovnetworknodepolicies",
];
const OLD_MANAGER: &str = "sriov-network-operator";
/// The settle time of a new CA.
const SETTLE: Duration = Duration::from_secs(1);
/// The time limit for the deletion of old objects.
const SOON: Duration = Duration::from_secs(8);
const SERVICE_NAME: &str = "operator-webhook-service";

/// Creates the objects of the upstream operator.
pub(crate) async fn create_upstream_objects(
    admin: &User,
    owner: &Value,
    ca: &str,
) -> Result<Vec<Value>> {
    let objects = manifests::read_yaml(&manifests::root().join("tests/data/upstream.yaml"))?;
    let mut stored = Vec::new();
    for mut object in objects {
        if let Some(webhook) = object.pointer_mut("/webhooks/0/clientConfig") {
            webhook["caBundle"] = base64::engine::general_purpose::STANDARD.encode(ca).into();
            webhook["service"]["port"] = SERVICE_PORT.into();
        }
        if let Some(port) = object.pointer_mut("/spec/ports/0/port") {
            *port = SERVICE_PORT.into();
        }
        stored.push(create_like_upstream(admin, object, owner).await?);
    }
    Ok(stored)
}

/// Creates an object like the upstream operator: a POST for a new object, and otherwise an update
/// that keeps labels and annotations.
pub(crate) async fn create_like_upstream(
    admin: &User,
    mut object: Value,
    owner: &Value,
) -> Result<Value> {
    let kind = Kind::of(&object)?;
    if kind.is_namespaced() {
        object["metadata"]["namespace"] = NAMESPACE.into();
        object["metadata"]["ownerReferences"] = json!([{
            "apiVersion": CONFIG.api_version, "kind": CONFIG.name, "name": "default",
            "uid": owner["metadata"]["uid"], "controller": true, "blockOwnerDeletion": true,
        }]);
    }
    let query = format!("?fieldManager={OLD_MANAGER}");
    let name = text(&object, "/metadata/name").to_owned();
    let there = if let Some(there) = admin.get(kind, &name).await? {
        there
    } else {
        let path = format!("{}{query}", kind.collection(None));
        admin
            .call(Method::POST, &path, "application/json", Some(&object))
            .await?
            .object()
            .with_context(|| format!("{object}"))?
    };
    for kept in ["resourceVersion", "labels", "annotations"] {
        object["metadata"][kept] = there["metadata"][kept].clone();
    }
    let path = format!("{}/{name}{query}", kind.collection(None));
    admin
        .call(Method::PUT, &path, "application/json", Some(&object))
        .await?
        .object()
        .with_context(|| format!("{object}"))
}

/// Returns a policy that both webhooks deny.
fn impossible() -> Value {
    let spec = json!({
        "resourceName": "fast_nics",
        "nodeSelector": { "node-role.kubernetes.io/worker": "" },
        "numVfs": 500,
        "nicSelector": { "pfNames": ["ens1f0"] },
    });
    world::custom(POLICY, "impossible", &spec)
}

/// Waits until the old webhook has denied a policy.
async fn upstream_webhook_denies(scene: &Scene) -> Result<()> {
    eventually(PATIENCE, "the old webhook to deny a policy", async || {
        let answer = scene.admin().ask_create(&impossible()).await?;
        ensure!(answer.message().contains(DENIAL), "{answer:?}");
        Ok(())
    })
    .await
}

/// A second operator with dedicated webhook servers, and their pods.
struct Workloads {
    operator: Operator,
    injector: Workload,
    webhook: Workload,
}

/// Replaces the first operator with the second one, as in a rolling update.
async fn to_workloads(scene: &mut Scene) -> Result<Workloads> {
    let mut operator = scene.replica(2).await?;
    operator.set("ADMISSION_SERVING", "dedicated");
    operator.argument("--shutdown-delay=1s");
    operator.start()?;
    operator.ready().await?;
    scene.operator.stop().await?;
    Ok(Workloads {
        operator,
        injector: scene.run_pod_of("network-resources-injector", 12).await?,
        webhook: scene.run_pod_of("operator-webhook", 11).await?,
    })
}

/// Sends a policy repeatedly. Returns how often each webhook has denied it, and fails if no webhook
/// responds.
async fn count_denials(
    admin: User,
    until: tokio::sync::watch::Receiver<bool>,
) -> Result<(usize, usize)> {
    let (mut old, mut new) = (0, 0);
    while !*until.borrow() {
        let answer = admin.ask_create(&impossible()).await?;
        ensure!(
            answer.denied_by() == Some(DeniedBy::Webhook),
            "no webhook denied the policy after {old} and {new} denials: {answer:?}"
        );
        if answer.message().contains(DENIAL) {
            old += 1;
        } else {
            new += 1;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok((old, new))
}

#[tokio::test]
async fn an_installation_of_the_upstream_operator_is_adopted_without_a_failed_call() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.keep_waits();
    scene.operator.argument("--rotation-settle-time=1s");
    scene.operator.argument("--shutdown-delay=2s");
    let mut spec = both_webhooks();
    spec["featureGates"] = json!({ "blockDevicePluginUntilConfigured": false });
    let mut config = world::config(&spec);
    config["metadata"]["finalizers"] =
        json!(["operatorconfig.finalizers.sriovnetwork.openshift.io"]);
    let config = scene.admin().create(&config).await?;
    let service = format!("{SERVICE_NAME}.{NAMESPACE}.svc");
    let address = scene.cluster.address(20);
    let old = OldWebhook::start(address, "operator-webhook", &service).await?;
    scene.add(old.pod());
    let left = create_upstream_objects(scene.admin(), &config, &old.ca).await?;
    let find = |kind: Kind, name: &str| {
        left.iter()
            .find(|one| one["kind"] == kind.name && text(one, "/metadata/name") == name)
            .cloned()
            .context("the object is not in the recorded data")
    };
    // Users have changed some objects.
    let note = json!({ "data": { "notes": "kept" } });
    scene
        .admin()
        .merge(CONFIG_MAP, "nri-control-switches", &note)
        .await?;
    // The serving Secret of the upstream operator, which the operator does not replace.
    let secret = json!({ "apiVersion": "v1", "kind": SECRET.name, "type": "Opaque",
        "metadata": { "name": "operator-webhook-cert", "namespace": NAMESPACE },
        "stringData": { "ca.crt": "x", "tls.crt": "x", "tls.key": "x" } });
    scene.admin().create(&secret).await?;
    upstream_webhook_denies(&scene).await?;

    let (stop, until) = tokio::sync::watch::channel(false);
    let denials = tokio::spawn(count_denials(scene.admin().clone(), until));
    scene.operator.start()?;
    upstream_webhook_continues(&scene, &left).await?;

    scene
        .admin()
        .delete(SECRET, "operator-webhook-cert")
        .await?;
    scene.is_ready().await?;
    for name in ["operator-webhook", "network-resources-injector"] {
        scene.is_deleted(DAEMON_SET, name).await?;
        scene.is_deleted(CLUSTER_ROLE, name).await?;
    }
    scene.is_deleted(ROLE, "sriov-plugin").await?;
    scene
        .is_deleted(ROLE_BINDING, "sriov-device-plugin")
        .await?;
    // Only the bundle of the operator is left.
    eventually(PATIENCE, "the old CA to be removed", async || {
        for name in [
            "sriov-operator-webhook-config",
            "network-resources-injector-config",
        ] {
            let bundle = bundle(&scene.admin().must_get(MUTATING, name).await?)?;
            ensure!(
                !bundle.contains(&old.ca),
                "{name} still has the CA of the upstream operator"
            );
        }
        Ok(())
    })
    .await?;
    stop.send_replace(true);
    let (by_old, by_new) = denials.await??;
    ensure!(
        by_old > 0 && by_new > 0,
        "the webhooks denied {by_old} and {by_new} policies"
    );
    scene.has_webhooks(&BOTH_WEBHOOKS).await?;

    has_no_old_fields(&scene, &find(DAEMON_SET, "sriov-network-config-daemon")?).await?;

    // The adopted objects are deleted like the others.
    scene.admin().delete(CONFIG, "default").await?;
    scene.is_deleted(CONFIG, "default").await?;
    scene.has_webhooks(&[]).await?;
    scene.is_deleted(CONFIG_MAP, "nri-control-switches").await?;
    scene.is_deleted(DAEMON_SET, "sriov-device-plugin").await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_wait_for_the_ca_bundle_has_its_own_reason() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.argument("--rotation-settle-time=60s");
    let config = scene
        .admin()
        .create(&world::config(&both_webhooks()))
        .await?;
    let service = format!("{SERVICE_NAME}.{NAMESPACE}.svc");
    let old = OldWebhook::start(scene.cluster.address(20), "operator-webhook", &service).await?;
    scene.add(old.pod());
    create_upstream_objects(scene.admin(), &config, &old.ca).await?;
    scene.operator.start()?;
    let said = ["operator-webhook: waiting for every API server"];
    scene.is_not_ready("WaitingForCABundle", &said).await?;
    // The upstream injector would patch a pod twice, so the required entry does not match the
    // pods of the network `fast` yet.
    let matches_none = |conditions: &str| conditions.contains(r#""expression":"false""#);
    has_conditions(scene.admin(), matches_none).await.map(drop)
}

/// Checks that the old webhook continues until the Secret can be replaced, and that the condition
/// explains the solution.
async fn upstream_webhook_continues(scene: &Scene, left: &[Value]) -> Result<()> {
    scene
        .is_not_ready(
            "OperatorConfigSyncFailed",
            &[
                "operator-webhook-cert",
                "delete it",
                "operator-webhook: waiting for",
            ],
        )
        .await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    for kind in [MUTATING, VALIDATING] {
        let name = "sriov-operator-webhook-config";
        let now = scene.admin().must_get(kind, name).await?;
        ensure!(left.contains(&now), "the object was changed: {now}");
    }
    let now = scene.admin().must_get(SERVICE, SERVICE_NAME).await?;
    ensure!(
        now["spec"]["selector"]["app"] == "operator-webhook",
        "{now}"
    );
    Ok(())
}

/// Checks that the pods of the config daemon continue, because the template is the same, and that
/// no old fields are left.
async fn has_no_old_fields(scene: &Scene, was: &Value) -> Result<()> {
    let is = scene
        .admin()
        .must_get(DAEMON_SET, "sriov-network-config-daemon")
        .await?;
    let mut expected = was["spec"].clone();
    expected["minReadySeconds"] = 30.into();
    ensure!(
        expected == is["spec"],
        "{expected} changed to {}",
        is["spec"]
    );
    let generation = "/metadata/annotations/deprecated.daemonset.template.generation";
    ensure!(
        !text(was, generation).is_empty() && text(was, generation) == text(&is, generation),
        "the generation of the template changed, so that pods are replaced"
    );
    let plugin = scene
        .admin()
        .must_get(DAEMON_SET, "sriov-device-plugin")
        .await?;
    let pod = &plugin["spec"]["template"]["spec"];
    ensure!(
        pod["nodeSelector"].get("left").is_none() && pod.get("imagePullSecrets").is_none(),
        "{pod}"
    );
    ensure!(!pod.to_string().contains("cdi"), "{pod}");
    let service = scene.admin().must_get(SERVICE, SERVICE_NAME).await?;
    ensure!(
        service["spec"]["selector"] == json!({ "app.kubernetes.io/name": "sriov-operator" }),
        "{service}"
    );
    ensure!(
        service["spec"]["ports"]
            .as_array()
            .is_some_and(|it| it.len() == 1)
    );
    let control_switches = scene
        .admin()
        .must_get(CONFIG_MAP, "nri-control-switches")
        .await?;
    ensure!(
        control_switches["data"]["notes"] == "kept",
        "{control_switches}"
    );
    for object in [&plugin, &service, &is] {
        let managers = object["metadata"]["managedFields"].to_string();
        ensure!(!managers.contains(OLD_MANAGER), "{managers}");
    }
    Ok(())
}

fn bundle(configuration: &Value) -> Result<String> {
    let encoded = text(configuration, "/webhooks/0/clientConfig/caBundle");
    let pem = base64::engine::general_purpose::STANDARD.decode(encoded)?;
    Ok(String::from_utf8(pem)?)
}

#[tokio::test]
async fn the_workload_of_the_upstream_webhook_is_replaced_pod_by_pod() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.keep_waits();
    chart::grant(scene.admin(), "dedicated").await?;
    scene.operator.set("ADMISSION_SERVING", "dedicated");
    scene
        .operator
        .argument(&format!("--rotation-settle-time={}s", SETTLE.as_secs()));
    let config = world::config(&json!({ "enableOperatorWebhook": true }));
    let config = scene.admin().create(&config).await?;
    let service = format!("{SERVICE_NAME}.{NAMESPACE}.svc");
    let address = scene.cluster.address(20);
    let old = OldWebhook::start(address, "operator-webhook", &service).await?;
    scene.add(old.pod());
    create_upstream_objects(scene.admin(), &config, &old.ca).await?;
    upstream_webhook_denies(&scene).await?;

    let (stop, until) = tokio::sync::watch::channel(false);
    let denials = tokio::spawn(count_denials(scene.admin().clone(), until));
    scene.operator.start()?;
    let name = "operator-webhook";
    eventually(PATIENCE, "the operator to adopt the workload", async || {
        let now = scene.admin().must_get(DAEMON_SET, name).await?;
        let command = &now["spec"]["template"]["spec"]["containers"][0]["command"];
        ensure!(*command == json!(["sriov-operator"]), "{now}");
        Ok(())
    })
    .await?;
    let rolled = async |updated: u8| -> Result<()> {
        let generation = &scene.admin().must_get(DAEMON_SET, name).await?["metadata"]["generation"];
        let status = json!({ "observedGeneration": generation, "desiredNumberScheduled": 2,
            "updatedNumberScheduled": updated, "numberReady": 2 });
        scene
            .admin()
            .merge_status(DAEMON_SET, name, &status)
            .await?;
        Ok(())
    };
    let new = scene.run_pod_of(name, 11).await?;
    rolled(1).await?;
    // Half of the pods are old. The bundle contains both CAs.
    let configuration = "sriov-operator-webhook-config";
    for kind in [MUTATING, VALIDATING] {
        let both = bundle(&scene.admin().must_get(kind, configuration).await?)?;
        ensure!(both.contains(&old.ca), "the old CA is deleted");
        ensure!(
            both.matches("BEGIN").count() == 2,
            "the bundle does not have both CAs"
        );
    }
    // The API server keeps its connection to one pod. It can connect to a new pod at any time.
    let both = bundle(&scene.admin().must_get(VALIDATING, configuration).await?)?;
    let caller = Caller::new((new.pod().ip, 6443).into(), &service, &both)?;
    let review = creation(POLICIES, &impossible());
    let reply = caller
        .review("/validating-custom-resource", &review)
        .await?;
    ensure!(reply.code == 200, "{}", reply.head);
    ensure!(reply.body["response"]["allowed"] == false, "{}", reply.body);
    // The old CA stays as long as an old pod runs. Here, this takes longer than the time limit for
    // CAs of other issuers.
    tokio::time::sleep(SETTLE * 4 + Duration::from_secs(2)).await;
    for kind in [MUTATING, VALIDATING] {
        let both = bundle(&scene.admin().must_get(kind, configuration).await?)?;
        ensure!(
            both.contains(&old.ca),
            "the old CA was removed before the last old pod"
        );
    }
    // After the last old pod, the operator removes the old CA.
    scene.remove(&old.pod());
    rolled(2).await?;
    eventually(SOON, "the old CA to be removed", async || {
        for kind in [MUTATING, VALIDATING] {
            let managed = bundle(&scene.admin().must_get(kind, configuration).await?)?;
            ensure!(
                !managed.contains(&old.ca),
                "{} still has the old CA",
                kind.name
            );
            ensure!(
                managed.matches("BEGIN").count() == 1,
                "{} has {managed}",
                kind.name
            );
        }
        Ok(())
    })
    .await?;
    stop.send_replace(true);
    let (by_old, by_new) = denials.await??;
    ensure!(
        by_old + by_new > 50,
        "the webhooks denied {by_old} and {by_new} policies"
    );
    scene.is_ready().await?;

    drop(new);
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_serving_mode_changes_without_a_failed_call() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.keep_waits();
    let mut scene = scene.register().await?;
    chart::grant(scene.admin(), "dedicated").await?;
    // The condition `Ready` does not wait for this ConfigMap.
    eventually(PATIENCE, "the ConfigMap of the device plugin", async || {
        let name = "device-plugin-config";
        scene.admin().must_get(CONFIG_MAP, name).await
    })
    .await?;
    let before = scene.objects().await?;
    let (stop, until) = tokio::sync::watch::channel(false);
    let denials = tokio::spawn(count_denials(scene.admin().clone(), until));

    // The change to dedicated serving. The process continues until the new server responds.
    // Replicas overlap as in a rolling update.
    let Workloads {
        operator: mut next,
        injector,
        webhook,
    } = to_workloads(&mut scene).await?;
    let service_selects = async |label: &str, value: &str| {
        let (label, value) = (label.to_owned(), value.to_owned());
        eventually(PATIENCE, "the new selector of the Service", async || {
            let service = scene.admin().must_get(SERVICE, SERVICE_NAME).await?;
            ensure!(
                service["spec"]["selector"] == json!({ label.clone(): value }),
                "{service}"
            );
            Ok(())
        })
        .await
    };
    service_selects("app", "operator-webhook").await?;

    // The change back.
    let mut last = scene.replica(3).await?;
    last.argument("--shutdown-delay=1s");
    last.start()?;
    last.ready().await?;
    next.stop().await?;
    service_selects("app.kubernetes.io/name", "sriov-operator").await?;
    for name in ["operator-webhook", "network-resources-injector"] {
        scene.is_deleted(DAEMON_SET, name).await?;
    }
    stop.send_replace(true);
    let (by_old, by_new) = denials.await??;
    ensure!(
        by_old == 0 && by_new > 50,
        "the webhooks denied {by_old} and {by_new} policies"
    );
    drop((webhook, injector));
    eventually(PATIENCE, "the same objects as before", async || {
        let (now, before): (Vec<_>, Vec<_>) = (
            scene.objects().await?.into_keys().collect(),
            before.keys().cloned().collect(),
        );
        ensure!(
            now == before,
            "the objects are {now:?}, and were {before:?}"
        );
        Ok(())
    })
    .await?;
    drop(last);
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_second_installation_changes_nothing_and_names_the_first() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.keep_waits();
    let created = |kind: Kind, name: &str, content: &Value| {
        let mut object = content.clone();
        object["apiVersion"] = kind.api_version.into();
        object["kind"] = kind.name.into();
        object["metadata"] = json!({ "name": name, "labels": { "app.kubernetes.io/managed-by": "sriov-operator" },
            "ownerReferences": [{ "apiVersion": "v1", "kind": "Namespace", "name": "elsewhere", "uid": "7b0c2a53-0c3a-4b43-9a3f-5b8c5d0d5a11" }] });
        object
    };
    let first = [
        created(
            MUTATING,
            "network-resources-injector-config",
            &json!({ "webhooks": [{
                "name": "network-resources-injector-config.k8s.io", "sideEffects": "None", "failurePolicy": "Ignore",
                "admissionReviewVersions": ["v1"],
                "clientConfig": { "service": { "name": "network-resources-injector-service", "namespace": "elsewhere" } },
                "rules": [{ "apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"] }],
            }] }),
        ),
        created(
            CLUSTER_ROLE,
            "sriov-metrics-kube-rbac-role",
            &json!({ "rules": [] }),
        ),
    ];
    let mut stored = Vec::new();
    for object in &first {
        stored.push(scene.admin().create(object).await?);
    }
    let admin = scene.admin().clone();
    let untouched = async || -> Result<()> {
        for object in &stored {
            let kind = Kind::of(object)?;
            let now = admin.must_get(kind, text(object, "/metadata/name")).await?;
            ensure!(
                now["metadata"]["resourceVersion"] == object["metadata"]["resourceVersion"],
                "{now}"
            );
        }
        Ok(())
    };
    scene.operator.start()?;
    scene.operator.ready().await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    untouched().await?;

    scene.configure(&both_webhooks()).await?;
    scene
        .is_not_ready(
            "OperatorConfigSyncFailed",
            &["network-resources-injector-config", "namespace elsewhere"],
        )
        .await?;
    untouched().await?;
    ensure!(
        scene.admin().list(DAEMON_SET).await?.is_empty(),
        "the operator created a DaemonSet"
    );
    // The config of the second installation can be deleted without an effect.
    scene.admin().delete(CONFIG, "default").await?;
    scene.is_deleted(CONFIG, "default").await?;
    untouched().await?;

    // After the first installation is deleted, the second one works.
    for object in &stored {
        let kind = Kind::of(object)?;
        scene
            .admin()
            .delete(kind, text(object, "/metadata/name"))
            .await?;
    }
    scene.configure(&both_webhooks()).await?;
    scene.is_ready().await?;
    scene.was_allowed_everything()
}
