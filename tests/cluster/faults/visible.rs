//! Each lasting fault shows in a condition, in `status` and in a metric that an alert reads. After
//! the repair, all three are clear.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::config_daemons::ConfigDaemons;
use crate::support::issuer::{ENDPOINTS, Issuer, secret};
use crate::support::kinds::{
    ADMISSION_POLICY, ADMISSION_POLICY_BINDING, CLUSTER_ROLE_BINDING, CONFIG, CONFIG_MAP,
    DAEMON_SET, DISRUPTION_BUDGET, EVENT, Kind, NETWORK, NODE, POD, POLICY, POOL, SECRET, text,
};
use crate::support::rights::wait_until_denied;
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::{NAMESPACE, cli, manifests, world};

const DAEMON: &str = "sriov-network-config-daemon";
const NIC_IDS: &str = "supported-nic-ids";
const BINDING: &str = "sriov-network-operator";
const RESOURCE: &str = "openshift.io/fast_nics";
const DENIAL: &str = "denied by the platform team";

/// A row of the table.
struct Fault {
    cause: Vec<Step>,
    repair: Vec<Step>,
    signal: Signal,
    /// A text of the condition, and of exactly one problem of `status`.
    says: &'static str,
}

/// The condition and the series that show a fault.
#[derive(Clone, Copy)]
struct Signal {
    object: (Kind, &'static str),
    /// The type of the condition, and its status during the fault.
    condition: (&'static str, &'static str),
    series: &'static str,
}

const DEGRADED: Signal = Signal {
    object: (CONFIG, "default"),
    condition: ("Degraded", "True"),
    series: r#"sriov_operator_object_problem{kind="SriovOperatorConfig",name="default",problem="Degraded"}"#,
};
const NOT_READY: Signal = Signal {
    object: (CONFIG, "default"),
    condition: ("Ready", "False"),
    series: r#"sriov_operator_object_problem{kind="SriovOperatorConfig",name="default",problem="NotReady"}"#,
};

enum Step {
    Create(Value),
    Merge(Kind, &'static str, Value),
    Status(Kind, &'static str, Value),
    Delete(Kind, &'static str),
    /// Waits until the admission policy denies this object.
    AwaitDenial(Value),
    /// Waits until the operator has lost its permissions in the cluster.
    AwaitLostRights,
    /// Starts the operator again where the API server cannot reach it.
    Disconnect,
    Connect,
}

#[tokio::test]
async fn each_fault_shows_in_a_condition_in_status_and_in_a_metric() -> Result<()> {
    let issuer = Issuer::new("administrator")?;
    let mut site = Site::start(&issuer).await?;
    let mut faults = annotation_faults();
    faults.extend(setting_faults(&issuer)?);
    faults.extend(pod_faults());
    faults.extend(node_faults());
    faults.extend(access_faults()?);
    let mut hidden = Vec::new();
    for fault in &faults {
        is_read_by_an_alert(fault.signal.series)?;
        site.perform(&fault.cause).await?;
        // A denied watch shows when the operator renews it, after a minute.
        let shown = eventually(PATIENCE * 4, fault.says, async || site.shows(fault).await).await;
        if let Err(error) = shown {
            println!("{error:#}");
            hidden.push(fault.says);
        }
        site.perform(&fault.repair).await?;
        let end = format!("the end of {:?}", fault.says);
        eventually(PATIENCE * 4, &end, async || {
            site.is_clear(fault.signal).await
        })
        .await?;
    }
    ensure!(hidden.is_empty(), "these faults did not show: {hidden:?}");
    Ok(())
}

fn annotation_faults() -> Vec<Fault> {
    let paused = "sriovnetwork.openshift.io/rollout-paused";
    let misspelled = "sriovnetwork.openshift.io/rollout-canary-node";
    let annotate =
        |key: &str, value: Option<&str>| json!({ "metadata": { "annotations": { key: value } } });
    [
        (POOL, "all", misspelled, "1", "rollout-canary-nodes?"),
        (POOL, "all", "rollout-window", "22:00-04:00", "window?"),
        (POLICY, "fast", paused, "true", "has no effect"),
        (CONFIG, "default", paused, "yes", "Invalid value"),
    ]
    .into_iter()
    .map(|(kind, name, key, value, says)| Fault {
        cause: vec![Step::Merge(kind, name, annotate(key, Some(value)))],
        repair: vec![Step::Merge(kind, name, annotate(key, None))],
        signal: DEGRADED,
        says,
    })
    .collect()
}

fn setting_faults(issuer: &Issuer) -> Result<Vec<Fault>> {
    let select = |labels: Value| {
        let spec = json!({ "configDaemonNodeSelector": labels });
        Step::Merge(CONFIG, "default", json!({ "spec": spec }))
    };
    let nic_ids = find(world::seeds()?, CONFIG_MAP, NIC_IDS)?;
    let (service, name) = ENDPOINTS[0];
    let certify = |service: &str| -> Result<Step> {
        let secret = secret(name, "Opaque", &issuer.issue(service)?, "");
        Ok(Step::Merge(SECRET, name, secret))
    };
    Ok(vec![
        Fault {
            cause: vec![select(json!({ "kubernetes.io/os": "linuz" }))],
            repair: vec![select(Value::Null)],
            signal: DEGRADED,
            says: "no node has the labels kubernetes.io/os=linuz",
        },
        Fault {
            cause: vec![Step::Delete(CONFIG_MAP, NIC_IDS)],
            repair: vec![Step::Create(nic_ids.clone())],
            signal: DEGRADED,
            says: "supported-nic-ids is missing",
        },
        Fault {
            cause: vec![Step::Merge(CONFIG_MAP, NIC_IDS, json!({ "data": null }))],
            repair: vec![Step::Merge(CONFIG_MAP, NIC_IDS, nic_ids)],
            signal: DEGRADED,
            says: "supported-nic-ids is empty",
        },
        Fault {
            cause: vec![certify("another-service")?],
            repair: vec![certify(service)?],
            signal: Signal {
                series: r#"sriov_operator_certificate_invalid{certificate="operator-webhook"}"#,
                ..DEGRADED
            },
            says: "does not cover",
        },
    ])
}

fn pod_faults() -> Vec<Fault> {
    let schedule = |pods: u8| {
        let status = json!({
            "desiredNumberScheduled": 3, "currentNumberScheduled": pods,
            "updatedNumberScheduled": pods, "numberReady": pods,
        });
        Step::Status(DAEMON_SET, DAEMON, status)
    };
    let event = json!({
        "apiVersion": EVENT.api_version, "kind": EVENT.name,
        "metadata": { "name": "denied", "namespace": NAMESPACE },
        "involvedObject": { "kind": "DaemonSet", "name": DAEMON, "namespace": NAMESPACE },
        "type": "Warning", "reason": "FailedCreate", "message": "exceeded quota",
    });
    let crashing = json!({
        "conditions": [{ "type": "Ready", "status": "False", "lastTransitionTime": "2026-01-01T00:00:00Z" }],
        "containerStatuses": [{
            "name": "app", "image": "app", "imageID": "", "ready": false, "restartCount": 5,
            "state": { "waiting": { "reason": "CrashLoopBackOff", "message": "back-off" } },
        }],
    });
    let plugin = "sriov-device-plugin";
    vec![
        Fault {
            cause: vec![Step::Create(event), schedule(1)],
            repair: vec![schedule(3)],
            signal: NOT_READY,
            says: "has no pods on 2 of 3 nodes: exceeded quota",
        },
        Fault {
            cause: vec![
                Step::Create(pod(plugin)),
                Step::Status(POD, plugin, crashing),
            ],
            repair: vec![Step::Delete(POD, plugin)],
            signal: NOT_READY,
            says: "CrashLoopBackOff",
        },
    ]
}

fn node_faults() -> Vec<Fault> {
    let offer = |count: &str| {
        let status = json!({ "allocatable": { RESOURCE: count } });
        Vec::from(["worker-0", "worker-1"].map(|node| Step::Status(NODE, node, status.clone())))
    };
    let mut guarded = pod("guarded");
    guarded["metadata"]["namespace"] = "default".into();
    guarded["spec"]["containers"][0]["resources"] = json!({ "limits": { RESOURCE: "1" } });
    let running =
        json!({ "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] });
    let spec = json!({ "minAvailable": 1, "selector": { "matchLabels": { "app": "guarded" } } });
    let mut budget = world::custom(DISRUPTION_BUDGET, "always-one", &spec);
    budget["metadata"]["namespace"] = "default".into();
    let used_up = json!({ "observedGeneration": 1, "currentHealthy": 1, "desiredHealthy": 1 });
    vec![
        Fault {
            cause: offer("0"),
            repair: offer("4"),
            signal: Signal {
                object: (POLICY, "fast"),
                condition: ("Degraded", "True"),
                series: r#"sriov_operator_nodes{phase="NotOffered"}"#,
            },
            says: "worker-0, worker-1",
        },
        Fault {
            cause: vec![
                Step::Create(guarded),
                Step::Status(POD, "default/guarded", running),
                Step::Create(budget),
                Step::Status(DISRUPTION_BUDGET, "default/always-one", used_up),
                Step::Merge(POLICY, "fast", json!({ "spec": { "numVfs": 6 } })),
            ],
            repair: vec![Step::Delete(DISRUPTION_BUDGET, "default/always-one")],
            signal: Signal {
                object: (CONFIG, "default"),
                condition: ("Draining", "True"),
                series: r#"sriov_operator_object_problem{kind="SriovNetworkNodeState",name="worker-0",problem="DrainBlocked"}"#,
            },
            says: "always-one",
        },
    ]
}

fn access_faults() -> Result<Vec<Fault>> {
    let object = |kind: Kind, spec: Value| json!({ "apiVersion": kind.api_version, "kind": kind.name, "metadata": { "name": "frozen" }, "spec": spec });
    let rule = json!({ "apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": ["configmaps"] });
    let policy = json!({
        "matchConstraints": { "resourceRules": [rule] },
        "validations": [{ "expression": "object.metadata.name != 'device-plugin-config'", "message": DENIAL }],
    });
    let enforcement = json!({ "policyName": "frozen", "validationActions": ["Deny"] });
    let plugin_config = json!({
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": { "name": "device-plugin-config", "namespace": NAMESPACE },
    });
    let binding = find(manifests::shipped()?, CLUSTER_ROLE_BINDING, BINDING)?;
    let network = world::custom(NETWORK, "late", &json!({ "resourceName": "fast_nics" }));
    Ok(vec![
        Fault {
            cause: vec![
                Step::Create(object(ADMISSION_POLICY, policy)),
                Step::Create(object(ADMISSION_POLICY_BINDING, enforcement)),
                Step::AwaitDenial(plugin_config),
                Step::Merge(
                    POLICY,
                    "fast",
                    json!({ "spec": { "excludeTopology": true } }),
                ),
            ],
            repair: vec![Step::Delete(ADMISSION_POLICY_BINDING, "frozen")],
            signal: DEGRADED,
            says: DENIAL,
        },
        Fault {
            cause: vec![
                Step::Delete(CLUSTER_ROLE_BINDING, BINDING),
                Step::AwaitLostRights,
                Step::Create(network),
            ],
            repair: vec![Step::Create(binding.clone())],
            signal: DEGRADED,
            says: "cannot create NetworkAttachmentDefinitions",
        },
        Fault {
            cause: vec![Step::Delete(CLUSTER_ROLE_BINDING, BINDING)],
            repair: vec![Step::Create(binding)],
            signal: DEGRADED,
            says: "cannot watch resource",
        },
        Fault {
            cause: vec![Step::Disconnect],
            repair: vec![Step::Connect],
            signal: DEGRADED,
            says: "the API server cannot call",
        },
    ])
}

fn pod(app: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": app, "namespace": NAMESPACE, "labels": { "app": app } },
        "spec": {
            "nodeName": "worker-0", "terminationGracePeriodSeconds": 0,
            "containers": [{ "name": "app", "image": "app" }],
        },
    })
}

fn find(objects: Vec<Value>, kind: Kind, name: &str) -> Result<Value> {
    objects
        .into_iter()
        .find(|object| object["kind"] == kind.name && object["metadata"]["name"] == name)
        .with_context(|| format!("{} {name} is missing", kind.name))
}

fn is_read_by_an_alert(series: &str) -> Result<()> {
    let path = manifests::root().join("deploy/chart/templates/monitoring/prometheusrule.yaml");
    let (metric, _) = series.split_once('{').context("the series has no labels")?;
    ensure!(
        std::fs::read_to_string(path)?.contains(metric),
        "no alert reads {metric}"
    );
    Ok(())
}

/// A healthy installation with provided certificates, whose two nodes offer four VFs each.
struct Site {
    scene: Scene,
    daemons: ConfigDaemons,
}

impl Site {
    async fn start(issuer: &Issuer) -> Result<Self> {
        let mut scene = Scene::installed().await?;
        scene.operator.argument("--node-progress-timeout=20s");
        for webhook in ["OPERATOR", "INJECTOR"] {
            let variable = format!("ADMISSION_CONTROLLERS_CERTIFICATES_{webhook}_CA_CRT");
            scene.operator.set(&variable, &issuer.bundle());
        }
        let admin = scene.admin().clone();
        for (service, name) in ENDPOINTS {
            admin
                .create(&secret(name, "Opaque", &issuer.issue(service)?, ""))
                .await?;
        }
        let scene = scene.register().await?;
        let linux = json!({ "kubernetes.io/os": "linux" });
        let policy = json!({
            "resourceName": "fast_nics", "numVfs": 4,
            "nodeSelector": linux, "nicSelector": { "pfNames": ["ens1f0"] },
        });
        admin
            .create(&world::custom(POLICY, "fast", &policy))
            .await?;
        let pool = json!({ "maxUnavailable": 1, "nodeSelector": { "matchLabels": linux } });
        admin.create(&world::custom(POOL, "all", &pool)).await?;
        // `status` looks for a ready pod behind the Services of the webhooks.
        let mut replica = pod("replica");
        replica["metadata"]["labels"] = json!({ "app.kubernetes.io/name": "sriov-operator" });
        replica["spec"]["nodeName"] = "control-plane".into();
        admin.create(&replica).await?;
        let ready = json!({ "conditions": [{ "type": "Ready", "status": "True" }] });
        admin.merge_status(POD, "replica", &ready).await?;
        let mut site = Self {
            scene,
            daemons: ConfigDaemons::default(),
        };
        eventually(PATIENCE * 2, "a healthy cluster", async || {
            site.is_clear(DEGRADED).await
        })
        .await?;
        Ok(site)
    }

    async fn perform(&mut self, steps: &[Step]) -> Result<()> {
        let admin = self.scene.admin().clone();
        for step in steps {
            match step {
                Step::Create(object) => drop(admin.create(object).await?),
                Step::Merge(kind, name, patch) => drop(admin.merge(*kind, name, patch).await?),
                Step::Status(kind, name, status) => {
                    admin.merge_status(*kind, name, status).await?;
                }
                Step::Delete(kind, name) => admin.delete(*kind, name).await?,
                Step::AwaitDenial(object) => {
                    eventually(PATIENCE, "the denial", async || {
                        ensure!(admin.ask_create(object).await?.message().contains(DENIAL));
                        Ok(())
                    })
                    .await?;
                }
                Step::AwaitLostRights => {
                    let request = json!({ "verb": "list", "resource": "nodes" });
                    wait_until_denied(&admin, &request).await?;
                }
                Step::Disconnect => {
                    self.scene.operator.stop().await?;
                    self.scene.remove(&self.scene.operator.pod());
                    self.scene.operator.start()?;
                }
                Step::Connect => self.scene.add(self.scene.operator.pod()),
            }
        }
        Ok(())
    }

    async fn shows(&mut self, fault: &Fault) -> Result<()> {
        self.daemons.turn(self.scene.admin()).await?;
        let signal = fault.signal;
        let condition = self.condition(signal).await?;
        ensure!(condition["status"] == signal.condition.1, "{condition}");
        ensure!(
            text(&condition, "/message").contains(fault.says),
            "{condition}"
        );
        ensure!(
            self.is_counted(signal).await?,
            "{} is not set",
            signal.series
        );
        let status = self.status().await?;
        let problems = status["problems"]
            .as_array()
            .context("no list of problems")?;
        let mentions = problems
            .iter()
            .filter(|problem| text(problem, "/what").contains(fault.says))
            .count();
        ensure!(
            status["verdict"] == "Unhealthy" && mentions == 1,
            "{problems:?}"
        );
        // The test runner shows the earlier faults if the test fails.
        println!("{} {}", status["observedAt"], status["problems"]);
        Ok(())
    }

    async fn is_clear(&mut self, signal: Signal) -> Result<()> {
        self.daemons.turn(self.scene.admin()).await?;
        let condition = self.condition(signal).await?;
        ensure!(condition["status"] != signal.condition.1, "{condition}");
        ensure!(!self.is_counted(signal).await?, "{} is set", signal.series);
        let status = self.status().await?;
        ensure!(status["verdict"] == "Healthy", "{}", status["summary"]);
        Ok(())
    }

    async fn condition(&self, signal: Signal) -> Result<Value> {
        let (kind, name) = signal.object;
        let object = self.scene.admin().must_get(kind, name).await?;
        world::condition(&object, signal.condition.0)
    }

    async fn is_counted(&self, signal: Signal) -> Result<bool> {
        let value = self.scene.operator.metric(signal.series).await?;
        Ok(value.is_some_and(|value| value > 0.0))
    }

    async fn status(&self) -> Result<Value> {
        let kubeconfig = self.scene.cluster.admin_kubeconfig();
        let status = cli::run(&kubeconfig, &["status", "-o", "json"]).await?;
        Ok(serde_json::from_str(&status.succeeded()?)?)
    }
}
