//! Failures around the operator: the operator names them, other functions continue, and everything
//! recovers without a restart.

use std::net::SocketAddr;
use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use tokio::{net::TcpListener, task::JoinHandle};

use crate::support::issuer::{Issuer, live_bundle};
use crate::support::kinds::{
    ACCOUNT, ADMISSION_POLICY, ADMISSION_POLICY_BINDING, CLUSTER_ROLE, CONFIG, CONFIG_MAP,
    DAEMON_SET, EVENT, Kind, MUTATING, NAD, NETWORK, POD, PROMETHEUS_RULE, ROLE, ROLE_BINDING,
    SERVICE, SERVICE_MONITOR, VALIDATING, text,
};
use crate::support::rights::wait_until_denied;
use crate::support::scene::{OPERATOR_WEBHOOKS, PATIENCE, Scene, both_webhooks};
use crate::support::wait::{Delays, eventually, throughout};
use crate::support::{NAMESPACE, is_long, manifests, world};

const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
const CONFIG_DAEMON: &str = "sriov-network-config-daemon";
const DEVICE_PLUGIN: &str = "sriov-device-plugin";
const EXPORTER: &str = "sriov-network-metrics-exporter";
/// The CRD of Multus.
const NADS: &str = "network-attachment-definitions.k8s.cni.cncf.io";
/// The time limit for noticing a change of a watched object on a busy machine.
const NOTICED: Duration = Duration::from_secs(10);
/// Longer than every timeout and backoff. With `LONG=1`, it is also longer than a cache counts as
/// current.
fn outage() -> Duration {
    Duration::from_secs(if is_long() { 150 } else { 75 })
}
/// The time that the operator may need after an outage: the longest backoff, and some time for a
/// busy machine.
const RECOVERY: Duration = Duration::from_secs(15);

/// Creates a webhook of others for DaemonSets in the operator's namespace, whose server does not
/// exist.
fn unanswered_webhook() -> Value {
    json!({
        "apiVersion": VALIDATING.api_version, "kind": VALIDATING.name,
        "metadata": { "name": "policy-engine" },
        "webhooks": [{
            "name": "policy-engine.example.com",
            "admissionReviewVersions": ["v1"],
            "clientConfig": { "service": { "name": "policy-engine", "namespace": "default" } },
            "failurePolicy": "Fail",
            "sideEffects": "None",
            "rules": [{ "apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["*"], "resources": ["daemonsets"] }],
        }],
    })
}

#[tokio::test]
async fn a_failure_affects_one_component_is_named_and_recovers_without_a_restart() -> Result<()> {
    let mut scene = Scene::installed().await?;
    // Objects of others with the names of the operator's objects.
    let unmanaged = [
        json!({ "apiVersion": "v1", "kind": "Service",
            "metadata": { "name": "network-resources-injector-service", "namespace": NAMESPACE },
            "spec": { "ports": [{ "port": 80 }], "selector": { "app": "unmanaged" } } }),
        of_a_user(ACCOUNT, DEVICE_PLUGIN, &json!({})),
    ];
    let mut stored = Vec::new();
    for object in &unmanaged {
        stored.push(scene.admin().create(object).await?);
    }
    let mut old_role = of_a_user(ROLE, "sriov-plugin", &json!({}));
    old_role["metadata"]["labels"] = json!({ "app.kubernetes.io/managed-by": "sriov-operator" });
    scene.admin().create(&old_role).await?;
    scene.admin().create(&unanswered_webhook()).await?;
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    scene
        .is_not_ready(
            "OperatorConfigSyncFailed",
            &[
                "injector: Service network-resources-injector-service exists and is not managed by this operator",
                "device-plugin: ServiceAccount sriov-device-plugin exists and is not managed by this operator",
                "config-daemon: failed to apply DaemonSet sriov-network-config-daemon",
                "policy-engine.example.com",
            ],
        )
        .await?;
    // The operator webhook needs no missing object and is registered. The injector has no backend
    // and is not registered.
    scene
        .has_webhooks(&[
            OPERATOR_WEBHOOKS[0],
            OPERATOR_WEBHOOKS[1],
            "ValidatingWebhookConfiguration policy-engine",
        ])
        .await?;
    eventually(PATIENCE, "the operator webhook to be ready", async || {
        let ready = world::condition(&scene.admin().must_get(CONFIG, "default").await?, "Ready")?;
        ensure!(
            !text(&ready, "/message").contains("operator-webhook:"),
            "{ready}"
        );
        Ok(())
    })
    .await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    // The condition does not change while nothing changes, so that it triggers no reconcile.
    let read_status = async || -> Result<Value> {
        let config = scene.admin().must_get(CONFIG, "default").await?;
        Ok(config["status"].clone())
    };
    let status = read_status().await?;
    throughout(Duration::from_secs(2), "the status", async || {
        let now = read_status().await?;
        ensure!(now == status, "the status changed to {now}");
        Ok(())
    })
    .await?;
    // The device plugin needs its old rights until its new objects exist.
    scene.admin().must_get(ROLE, "sriov-plugin").await?;

    // The other webhook is deleted, and the next retry succeeds.
    scene.admin().delete(VALIDATING, "policy-engine").await?;
    eventually(PATIENCE, "the DaemonSet", async || {
        scene.admin().must_get(DAEMON_SET, CONFIG_DAEMON).await
    })
    .await?;
    // The objects of others have not changed, and are deleted now.
    for object in &stored {
        let kind = Kind::of(object)?;
        let now = scene
            .admin()
            .must_get(kind, text(object, "/metadata/name"))
            .await?;
        ensure!(
            now["metadata"]["resourceVersion"] == object["metadata"]["resourceVersion"],
            "the object was changed: {now}"
        );
        scene
            .admin()
            .delete(kind, text(object, "/metadata/name"))
            .await?;
    }
    scene.is_deleted(ROLE, "sriov-plugin").await?;
    a_missing_right_is_named_until_it_is_granted(&scene).await?;
    an_admission_policy_denies_an_object_until_it_is_deleted(&scene).await?;
    scene.is_ready().await?;
    scene
        .admin()
        .must_get(MUTATING, "network-resources-injector-config")
        .await
        .map(drop)
}

/// A webhook of others for DaemonSets, whose server accepts calls and never responds.
struct HangingWebhook {
    connections: Arc<AtomicUsize>,
    address: SocketAddr,
    server: JoinHandle<()>,
}

impl HangingWebhook {
    async fn start() -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let connections = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&connections);
        let server = tokio::spawn(async move {
            let mut open = Vec::new();
            while let Ok((stream, _)) = listener.accept().await {
                open.push(stream);
                count.fetch_add(1, Ordering::Relaxed);
            }
        });
        Ok(Self {
            connections,
            address,
            server,
        })
    }

    fn configuration(&self) -> Value {
        let mut webhook = unanswered_webhook();
        webhook["webhooks"][0]["clientConfig"] =
            json!({ "url": format!("https://{}/", self.address) });
        webhook["webhooks"][0]["timeoutSeconds"] = 10.into();
        webhook
    }
}

impl Drop for HangingWebhook {
    fn drop(&mut self) {
        self.server.abort();
    }
}

/// The operator applies the Service between its decision about `caBundle` and the apply of the
/// webhook configuration.
#[tokio::test]
async fn a_slow_reconcile_keeps_the_bundle_that_a_new_issuer_writes() -> Result<()> {
    let mut scene = Scene::registered().await?;
    scene.operator.stop().await?;
    let admin = scene.admin().clone();
    let webhook = HangingWebhook::start().await?;
    let calls = || webhook.connections.load(Ordering::Relaxed);
    let mut slow = webhook.configuration();
    let changes = json!({
        "failurePolicy": "Ignore", "timeoutSeconds": 3, "objectSelector": null,
        "rules": [{ "apiGroups": [""], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["services"] }],
        "matchConditions": [{ "name": "service", "expression": "request.name == 'operator-webhook-service'" }],
    });
    json_patch::merge(&mut slow["webhooks"][0], &changes);
    admin.create(&slow).await?;
    eventually(PATIENCE, "the webhook to apply", async || {
        admin
            .merge(SERVICE, "operator-webhook-service", &json!({}))
            .await?;
        ensure!(calls() > 0);
        Ok(())
    })
    .await?;
    let before = calls();
    scene.operator.set(
        "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED",
        "true",
    );
    scene.operator.start()?;
    eventually(PATIENCE, "the apply of the Service", async || {
        ensure!(calls() > before);
        Ok(())
    })
    .await?;

    let name = "sriov-operator-webhook-config";
    let bundle = live_bundle(&admin, VALIDATING, name).await? + &Issuer::new("new")?.bundle();
    let mut webhooks = admin.must_get(VALIDATING, name).await?["webhooks"].take();
    webhooks[0]["clientConfig"]["caBundle"] = STANDARD.encode(&bundle).into();
    admin
        .merge(VALIDATING, name, &json!({ "webhooks": webhooks }))
        .await?;
    eventually(PATIENCE, "the annotation for cert-manager", async || {
        let live = admin.must_get(VALIDATING, name).await?;
        ensure!(live["metadata"]["annotations"]["cert-manager.io/inject-ca-from"].is_string());
        Ok(())
    })
    .await?;
    ensure!(
        live_bundle(&admin, VALIDATING, name).await? == bundle,
        "the operator has restored its earlier bundle"
    );
    Ok(())
}

#[tokio::test]
async fn a_component_that_hangs_is_named_and_all_objects_are_repaired() -> Result<()> {
    let_a_component_hang().await.map(drop)
}

/// Lets the calls of one component hang, and waits for the repairs of the others.
pub(crate) async fn let_a_component_hang() -> Result<Delays> {
    let mut scene = Scene::registered().await?;
    let webhook = HangingWebhook::start().await?;
    scene.admin().create(&webhook.configuration()).await?;
    // The webhook applies after a short delay.
    tokio::time::sleep(Duration::from_secs(1)).await;
    scene.reconfigure(&json!({ "useCDI": true })).await?;
    eventually(PATIENCE, "a call that hangs", async || {
        ensure!(webhook.connections.load(Ordering::Relaxed) > 0);
        Ok(())
    })
    .await?;
    let mut delays = Delays::default();
    for (kind, name) in [
        (VALIDATING, "sriov-operator-webhook-config"),
        (MUTATING, "network-resources-injector-config"),
        (SERVICE, "operator-webhook-service"),
        (ACCOUNT, DEVICE_PLUGIN),
    ] {
        scene.admin().delete(kind, name).await?;
        let exists = async || scene.admin().must_get(kind, name).await;
        if kind == ACCOUNT {
            // The ServiceAccount belongs to the component that hangs.
            eventually(PATIENCE, name, exists).await?;
        } else {
            delays.measure(name, exists).await?;
        }
    }
    scene
        .is_not_ready(
            "OperatorConfigSyncFailed",
            &[
                "device-plugin: failed to apply DaemonSet sriov-device-plugin",
                "policy-engine.example.com",
            ],
        )
        .await?;
    scene.admin().delete(VALIDATING, "policy-engine").await?;
    scene.is_ready().await?;
    Ok(delays)
}

/// An admission policy denies an object of the operator. The condition contains its message until
/// the policy is deleted.
async fn an_admission_policy_denies_an_object_until_it_is_deleted(scene: &Scene) -> Result<()> {
    let name = "no-device-plugins";
    let policy = json!({
        "apiVersion": ADMISSION_POLICY.api_version, "kind": ADMISSION_POLICY.name,
        "metadata": { "name": name },
        "spec": {
            "failurePolicy": "Fail",
            "matchConstraints": { "resourceRules": [{ "apiGroups": ["apps"], "apiVersions": ["v1"],
                "operations": ["CREATE", "UPDATE"], "resources": ["daemonsets"] }] },
            "validations": [{ "expression": "object.metadata.name != 'sriov-device-plugin'",
                "message": "not on our cluster" }],
        },
    });
    let binding = json!({
        "apiVersion": ADMISSION_POLICY_BINDING.api_version, "kind": ADMISSION_POLICY_BINDING.name,
        "metadata": { "name": name },
        "spec": { "policyName": name, "validationActions": ["Deny"] },
    });
    scene.admin().create(&policy).await?;
    scene.admin().create(&binding).await?;
    // The policy applies after a short delay.
    eventually(PATIENCE, "the denial", async || {
        scene.admin().delete(DAEMON_SET, DEVICE_PLUGIN).await.ok();
        let config = scene.admin().must_get(CONFIG, "default").await?;
        let ready = world::condition(&config, "Ready")?;
        let message = text(&ready, "/message");
        ensure!(
            message.contains("device-plugin: failed to apply DaemonSet sriov-device-plugin")
                && message.contains("not on our cluster"),
            "{ready}"
        );
        Ok(())
    })
    .await?;
    scene.admin().delete(ADMISSION_POLICY_BINDING, name).await?;
    scene.admin().delete(ADMISSION_POLICY, name).await?;
    eventually(PATIENCE, "the device plugin", async || {
        scene.admin().must_get(DAEMON_SET, DEVICE_PLUGIN).await
    })
    .await
    .map(drop)
}

/// The condition names a missing right until the right is granted again.
async fn a_missing_right_is_named_until_it_is_granted(scene: &Scene) -> Result<()> {
    let role = scene
        .admin()
        .must_get(ROLE, "sriov-network-operator")
        .await?;
    let mut less = role.clone();
    for rule in less["rules"].as_array_mut().into_iter().flatten() {
        if rule["resources"] == json!(["daemonsets"]) && rule.get("resourceNames").is_some() {
            rule["verbs"] = json!(["get"]);
        }
    }
    scene
        .admin()
        .merge(
            ROLE,
            "sriov-network-operator",
            &json!({ "rules": less["rules"] }),
        )
        .await?;
    let apply = json!({ "verb": "patch", "group": "apps", "resource": DAEMON_SET.plural, "namespace": NAMESPACE, "name": DEVICE_PLUGIN });
    wait_until_denied(scene.admin(), &apply).await?;
    scene.reconfigure(&json!({ "useCDI": true })).await?;
    scene
        .is_not_ready(
            "OperatorConfigSyncFailed",
            &[
                "device-plugin: failed to apply DaemonSet sriov-device-plugin",
                "forbidden",
            ],
        )
        .await?;
    scene
        .admin()
        .merge(
            ROLE,
            "sriov-network-operator",
            &json!({ "rules": role["rules"] }),
        )
        .await
        .map(drop)
}

#[tokio::test]
async fn a_right_that_a_controller_lacks_is_named_with_what_does_not_work() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let admin = scene.admin().clone();
    let name = "sriov-network-operator";
    let role = admin.must_get(CLUSTER_ROLE, name).await?;
    let mut less = role["rules"].clone();
    for rule in less.as_array_mut().into_iter().flatten() {
        if rule["resources"].to_string().contains("\"sriovnetworks\"") {
            rule["verbs"] = json!(["get"]);
        }
    }
    ensure!(less != role["rules"], "no rule is about networks: {role}");
    let set_rules = async |rules: &Value| {
        let patch = json!({ "rules": rules });
        admin.merge(CLUSTER_ROLE, name, &patch).await
    };
    set_rules(&less).await?;
    let list =
        json!({ "verb": "list", "group": "sriovnetwork.openshift.io", "resource": NETWORK.plural });
    wait_until_denied(&admin, &list).await?;
    let network = json!({ "resourceName": "fast_nics", "networkNamespace": "default" });
    let network = world::custom(NETWORK, "late", &network);
    admin.create(&network).await?;
    let is_degraded = async |status: &str, said: &[&str]| {
        eventually(PATIENCE, "the condition Degraded", async || {
            let config = admin.must_get(CONFIG, "default").await?;
            let degraded = world::condition(&config, "Degraded")?;
            ensure!(degraded["status"] == status, "{degraded}");
            for said in said {
                let message = text(&degraded, "/message");
                ensure!(message.contains(said), "{said:?} is not said: {message}");
            }
            Ok(())
        })
        .await
    };
    scene.operator.start()?;
    scene.configure(&json!({ "enableInjector": false })).await?;
    let said = [
        "the operator cannot create NetworkAttachmentDefinitions",
        "cannot list resource \"sriovnetworks\"",
    ];
    is_degraded("True", &said).await?;
    ensure!(admin.get(NAD, "default/late").await?.is_none());

    set_rules(&role["rules"]).await?;
    is_degraded("False", &[]).await?;
    eventually(PATIENCE, "the NetworkAttachmentDefinition", async || {
        admin.must_get(NAD, "default/late").await
    })
    .await?;
    scene.is_ready().await
}

/// Enables all objects of the metrics exporter for the Prometheus operator.
fn wants_prometheus(scene: &mut Scene) {
    scene.operator.set_exporter_images();
    for name in [
        "METRICS_EXPORTER_PROMETHEUS_OPERATOR_ENABLED",
        "METRICS_EXPORTER_PROMETHEUS_DEPLOY_RULES",
    ] {
        scene.operator.set(name, "true");
    }
}

#[tokio::test]
async fn without_the_prometheus_operator_its_objects_are_left_out_until_it_comes() -> Result<()> {
    let mut scene = Scene::installed().await?;
    wants_prometheus(&mut scene);
    scene.operator.start()?;
    scene
        .configure(&json!({ "featureGates": { "metricsExporter": true }, "logLevel": 2 }))
        .await?;
    scene.is_ready().await?;
    let config = scene.admin().must_get(CONFIG, "default").await?;
    let degraded = world::condition(&config, "Degraded")?;
    ensure!(
        text(&degraded, "/message").contains("ServiceMonitor"),
        "{degraded}"
    );

    for (kind, plural) in [
        ("ServiceMonitor", "servicemonitors"),
        ("PrometheusRule", "prometheusrules"),
    ] {
        let crd = manifests::stand_in("monitoring.coreos.com", kind, plural, "Namespaced");
        scene.admin().create(&crd).await?;
        manifests::established(scene.admin(), text(&crd, "/metadata/name")).await?;
    }
    eventually(PATIENCE, "the ServiceMonitor", async || {
        scene.admin().must_get(SERVICE_MONITOR, EXPORTER).await
    })
    .await?;
    eventually(PATIENCE, "the warning to be removed", async || {
        let config = scene.admin().must_get(CONFIG, "default").await?;
        let degraded = world::condition(&config, "Degraded")?;
        ensure!(degraded["status"] == "False", "{degraded}");
        Ok(())
    })
    .await?;

    // After the setting is disabled, the objects are deleted.
    scene.operator.stop().await?;
    scene
        .operator
        .set("METRICS_EXPORTER_PROMETHEUS_OPERATOR_ENABLED", "false");
    scene.operator.start()?;
    scene.is_deleted(SERVICE_MONITOR, EXPORTER).await?;
    scene
        .is_deleted(ROLE_BINDING, "sriov-operator-prometheus")
        .await?;
    scene.admin().must_get(DAEMON_SET, EXPORTER).await?;
    scene.was_allowed_everything()
}

/// Creates an object of a user with the name of an object of the operator.
fn of_a_user(kind: Kind, name: &str, content: &Value) -> Value {
    let mut object = content.clone();
    object["apiVersion"] = kind.api_version.into();
    object["kind"] = kind.name.into();
    object["metadata"] = json!({ "name": name, "namespace": NAMESPACE });
    object
}

#[tokio::test]
async fn missing_kinds_and_names_of_others_cause_no_requests_until_they_change() -> Result<()> {
    let mut scene = Scene::empty().await?;
    // The cluster has neither Multus nor the Prometheus operator.
    let (networks, others): (Vec<Value>, Vec<Value>) = world::seeds()?
        .into_iter()
        .partition(|object| object["kind"] == NAD.name || text(object, "/metadata/name") == NADS);
    world::load(scene.admin(), &others).await?;
    wants_prometheus(&mut scene);
    let unmanaged = [
        of_a_user(
            SERVICE,
            "network-resources-injector-service",
            &json!({ "spec": { "ports": [{ "port": 80 }], "selector": { "app": "unmanaged" } } }),
        ),
        of_a_user(ACCOUNT, DEVICE_PLUGIN, &json!({})),
        of_a_user(
            CONFIG_MAP,
            "nri-control-switches",
            &json!({ "data": { "config.json": "{}" } }),
        ),
    ];
    for object in &unmanaged {
        scene.admin().create(object).await?;
    }
    let mut spec = both_webhooks();
    spec["featureGates"] = json!({ "metricsExporter": true });
    scene.configure(&spec).await?;
    scene.operator.start()?;
    let said = [
        "network-resources-injector-service",
        "ServiceAccount sriov-device-plugin",
    ];
    scene
        .is_not_ready("OperatorConfigSyncFailed", &said)
        .await?;
    scene.is_quiet("without kinds, beside others").await?;

    // A reconcile sends no request for these kinds. It only writes the status of the new
    // generation.
    let before = scene.requests()?.len();
    scene.reconfigure(&json!({ "disableDrain": true })).await?;
    eventually(PATIENCE, "the status of the new generation", async || {
        let config = scene.admin().must_get(CONFIG, "default").await?;
        let ready = world::condition(&config, "Ready")?;
        ensure!(
            ready["observedGeneration"] == config["metadata"]["generation"],
            "{ready}"
        );
        Ok(())
    })
    .await?;
    tokio::time::sleep(Duration::from_secs(2)).await;
    let since = scene.requests()?.split_off(before);
    ensure!(
        since.len() == 1 && since[0].uri.contains("/default/status"),
        "unexpected requests: {since:?}"
    );

    // The operator creates each object as soon as the name is free.
    for object in &unmanaged {
        let (kind, name) = (Kind::of(object)?, text(object, "/metadata/name"));
        scene.admin().delete(kind, name).await?;
        eventually(
            NOTICED,
            &format!("the managed {} {name}", kind.name),
            async || {
                let now = scene.admin().must_get(kind, name).await?;
                let label = &now["metadata"]["labels"][MANAGED_BY];
                ensure!(*label == "sriov-operator", "the object is {now}");
                Ok(())
            },
        )
        .await?;
    }
    scene.is_ready().await?;

    let config = scene.admin().must_get(CONFIG, "default").await?;
    let degraded = world::condition(&config, "Degraded")?;
    let missing = "the CRD servicemonitors.monitoring.coreos.com is not installed";
    ensure!(text(&degraded, "/message").contains(missing), "{degraded}");

    // The operator notices new kinds as soon as the API server serves them.
    for (kind, plural, name) in [
        (SERVICE_MONITOR, "servicemonitors", EXPORTER),
        (PROMETHEUS_RULE, "prometheusrules", "sriov-vf-rules"),
    ] {
        let crd = manifests::stand_in("monitoring.coreos.com", kind.name, plural, "Namespaced");
        scene.admin().create(&crd).await?;
        eventually(NOTICED, &format!("the {}", kind.name), async || {
            scene.admin().must_get(kind, name).await
        })
        .await?;
    }
    world::load(scene.admin(), &networks).await?;
    eventually(NOTICED, "the injector to change a pod", async || {
        let pod = scene.admin().ask_create(&world::pod("app", "fast")).await?;
        let pod = pod.object()?;
        let limits = &pod["spec"]["containers"][0]["resources"]["limits"];
        ensure!(limits["openshift.io/fast_nics"] == "1", "{pod}");
        Ok(())
    })
    .await?;
    scene.is_quiet("with all kinds").await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_operator_waits_for_an_api_server_that_is_away_for_minutes() -> Result<()> {
    let mut scene = Scene::registered().await?;
    tokio::time::sleep(Duration::from_secs(2)).await;
    let (process, files) = (scene.operator.process_id()?, scene.operator.open_files()?);
    scene.probe_rarely();

    scene.cluster.stop_api_server();
    throughout(outage(), "readiness", async || {
        scene.operator.health().ready().await
    })
    .await?;
    ensure!(
        scene.operator.open_files()? <= files,
        "more files are open than before"
    );
    let (healthy, _) = scene.operator.health().get("/healthz").await?;
    ensure!(healthy == 200, "/healthz does not answer 200");
    scene.cluster.start_api_server().await?;

    // The first pod gets its virtual function, because the replica was ready all the time.
    let back = Instant::now();
    let pod = scene.admin().ask_create(&world::pod("app", "fast")).await?;
    let pod = pod.object()?;
    let limits = &pod["spec"]["containers"][0]["resources"]["limits"];
    ensure!(limits["openshift.io/fast_nics"] == "1", "{pod}");
    // The operator immediately leads, watches, repairs and serves again.
    let webhook = "network-resources-injector-config";
    scene.admin().delete(MUTATING, webhook).await?;
    // The webhook of the operator validates the change as soon as the replica is ready.
    eventually(RECOVERY, "a webhook to validate the change", async || {
        scene.reconfigure(&json!({ "useCDI": true })).await
    })
    .await?;
    eventually(RECOVERY, "repairs", async || {
        scene.admin().must_get(MUTATING, webhook).await
    })
    .await?;
    eventually(RECOVERY, "the change to apply", async || {
        let plugin = scene
            .admin()
            .must_get(DAEMON_SET, "sriov-device-plugin")
            .await?;
        ensure!(plugin.to_string().contains("--use-cdi"), "{plugin}");
        Ok(())
    })
    .await?;
    eventually(RECOVERY, "the webhook to inject pods", async || {
        let pod = scene.admin().ask_create(&world::pod("app", "fast")).await?;
        let pod = pod.object()?;
        let limits = &pod["spec"]["containers"][0]["resources"]["limits"];
        ensure!(limits["openshift.io/fast_nics"] == "1", "{pod}");
        Ok(())
    })
    .await?;
    scene.operator.ready().await?;
    scene.is_ready().await?;
    println!("everything was ready after {:?}", back.elapsed());
    ensure!(
        scene.operator.process_id()? == process,
        "the operator was restarted"
    );
    tokio::time::sleep(Duration::from_secs(2)).await;
    let now = scene.operator.open_files()?;
    ensure!(
        now <= files + 8,
        "{files} files were open before, and {now} are open now"
    );
    // Denied requests are no error, because an API server does not know its roles immediately after
    // the start.
    Ok(())
}

/// Creates a pod of a DaemonSet that does not start, with the status of a kubelet.
async fn waiting_pod(scene: &Scene, app: &str, reason: &str, message: &str) -> Result<()> {
    let pod = json!({
        "apiVersion": POD.api_version, "kind": POD.name,
        "metadata": { "name": app, "namespace": NAMESPACE, "labels": { "app": app } },
        "spec": { "serviceAccountName": "sriov-network-operator", "automountServiceAccountToken": false,
            "containers": [{ "name": "daemon", "image": "example.com/daemon" }] },
    });
    scene.admin().create(&pod).await?;
    let status = json!({
        "phase": "Pending",
        "conditions": [{ "type": "Ready", "status": "False", "lastTransitionTime": "2026-01-01T00:00:00Z" }],
        "containerStatuses": [{ "name": "daemon", "image": "example.com/daemon", "imageID": "",
            "ready": false, "restartCount": 0, "state": { "waiting": { "reason": reason, "message": message } } }],
    });
    scene
        .admin()
        .merge_status(POD, app, &status)
        .await
        .map(drop)
}

#[tokio::test]
async fn pods_that_do_not_start_are_named_with_the_reason() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let missing = "secret \"metrics-exporter-cert\" not found";
    let event = json!({
        "apiVersion": EVENT.api_version, "kind": EVENT.name,
        "metadata": { "name": "mount", "namespace": NAMESPACE },
        "involvedObject": { "kind": "Pod", "name": EXPORTER, "namespace": NAMESPACE },
        "type": "Warning", "reason": "FailedMount", "message": missing, "lastTimestamp": "2026-01-01T00:00:00Z",
    });
    scene.admin().create(&event).await?;
    let message = "Back-off pulling image \"example.com/daemon\"";
    waiting_pod(&scene, CONFIG_DAEMON, "ImagePullBackOff", message).await?;
    waiting_pod(&scene, EXPORTER, "ContainerCreating", "").await?;
    let said = [
        &format!("config-daemon: 1 of 1 pods are not ready: ImagePullBackOff: {message}"),
        &format!("metrics-exporter: 1 of 1 pods are not ready: ContainerCreating: {missing}"),
    ];
    scene
        .is_not_ready("OperatorConfigSyncFailed", &said.map(String::as_str))
        .await?;
    for app in [CONFIG_DAEMON, EXPORTER] {
        scene.admin().delete(POD, app).await?;
    }
    scene.is_ready().await?;
    scene.is_quiet("with healthy pods").await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_daemon_set_whose_pods_are_denied_is_named_with_the_reason() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let admin = scene.admin().clone();
    let status = json!({ "desiredNumberScheduled": 3, "currentNumberScheduled": 0 });
    admin
        .merge_status(DAEMON_SET, CONFIG_DAEMON, &status)
        .await?;
    let denial =
        "Error creating: pods \"x\" is forbidden: violates PodSecurity \"baseline:latest\"";
    let event = json!({
        "apiVersion": EVENT.api_version, "kind": EVENT.name,
        "metadata": { "name": "denied", "namespace": NAMESPACE },
        "involvedObject": { "kind": "DaemonSet", "name": CONFIG_DAEMON, "namespace": NAMESPACE },
        "type": "Warning", "reason": "FailedCreate", "message": denial, "lastTimestamp": "2026-01-01T00:00:00Z",
    });
    admin.create(&event).await?;
    let said = format!("config-daemon: DaemonSet {CONFIG_DAEMON} has no pods: {denial}");
    scene
        .is_not_ready("OperatorConfigSyncFailed", &[&said])
        .await?;

    let status = json!({ "currentNumberScheduled": 3 });
    admin
        .merge_status(DAEMON_SET, CONFIG_DAEMON, &status)
        .await?;
    scene.is_ready().await?;
    scene.is_quiet("with pods").await?;

    // The old Event does not explain a pod that an update replaces.
    let status = json!({ "currentNumberScheduled": 2 });
    admin
        .merge_status(DAEMON_SET, CONFIG_DAEMON, &status)
        .await?;
    scene.ready_with(&json!({ "logLevel": 1 })).await?;
    scene.was_allowed_everything()
}
