//! Upgrades of the images on three nodes, with the real controller of DaemonSets. The test plays
//! the scheduler, the kubelets and the start of each config daemon.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use http::Method;
use jiff::Timestamp;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::support::account::{Account, all_verbs};
use crate::support::config_daemons::{ConfigDaemons, set_ready};
use crate::support::kinds::{DAEMON_SET, DEPLOYMENT, POD, POLICY, text};
use crate::support::ready_pods::finish_rollout;
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::{eventually, throughout};
use crate::support::{NAMESPACE, cli, world};

const DAEMON: &str = "sriov-network-config-daemon";
const PLUGIN: &str = "sriov-device-plugin";
/// No node can pull this image.
const MISSING: &str = "example.com/plugin:missing";
/// A pod with this image never starts, and has no error.
const BLOCKED: &str = "example.com/plugin:blocked";
/// A pod with this image is ready, but never for 30 seconds.
const CRASHING: &str = "example.com/plugin:crashing";
/// A pod with this image waits for its config daemon, which never lets it start.
const GATED: &str = "example.com/plugin:gated";
const WAITS: &str = "sriovnetwork.openshift.io/device-plugin-wait-config";
/// A pod with this annotation behaves like one with the image [`CRASHING`].
const CRASHES: &str = "crashes";
const NEW_PLUGIN: &str = "example.com/plugin:2";
const NEW_CNI: &str = "example.com/cni:2";
const NODE_OF_POD: &str = "/spec/affinity/nodeAffinity/requiredDuringSchedulingIgnoredDuringExecution\
    /nodeSelectorTerms/0/matchFields/0/values/0";

struct Site {
    _nodes: JoinSet<()>,
    scene: Scene,
}

impl Site {
    async fn start() -> Result<Self> {
        let mut scene = Scene::empty().await?;
        scene.cluster.start_controllers("daemonset-controller")?;
        let admin = scene.admin().clone();
        for name in ["a", "b", "c"] {
            let labels = json!({ "kubernetes.io/os": "linux", "sriov": "true" });
            let metadata = json!({ "name": name, "labels": labels });
            admin
                .create(&json!({ "apiVersion": "v1", "kind": "Node", "metadata": metadata }))
                .await?;
            set_ready(&admin, name, true).await?;
        }
        let policy = json!({
            "resourceName": "fast", "numVfs": 4,
            "nodeSelector": { "sriov": "true" }, "nicSelector": { "vendor": "8086" },
        });
        admin
            .create(&world::custom(POLICY, "fast", &policy))
            .await?;
        scene.configure(&json!({})).await?;
        scene.operator.argument("--leader-elect=false");
        scene.operator.start()?;
        let mut nodes = JoinSet::new();
        nodes.spawn(async move {
            let mut daemons = ConfigDaemons::default();
            loop {
                if let Err(error) = run_pods(&admin).await.and(daemons.turn(&admin).await) {
                    eprintln!("failed to play the nodes: {error:#}");
                }
                tokio::time::sleep(Duration::from_millis(300)).await;
            }
        });
        let site = Self {
            _nodes: nodes,
            scene,
        };
        site.runs_everywhere(DAEMON, "").await?;
        site.runs_everywhere(PLUGIN, "").await?;
        Ok(site)
    }

    /// Restarts the operator with new images for both DaemonSets.
    fn upgrade(&mut self, plugin: &str) -> Result<()> {
        let operator = &mut self.scene.operator;
        operator.kill();
        operator.set("SRIOV_CNI_IMAGE", NEW_CNI);
        operator.set("SRIOV_DEVICE_PLUGIN_IMAGE", plugin);
        operator.start()
    }

    /// Returns the names of the running pods of a DaemonSet whose spec contains a text.
    async fn running(&self, app: &str, part: &str) -> Result<BTreeSet<String>> {
        let mut pods = self.scene.admin().list(POD).await?;
        pods.retain(|pod| {
            pod["metadata"]["labels"]["app"] == app
                && pod["metadata"]["deletionTimestamp"].is_null()
                && pod["status"]["phase"] == "Running"
                && pod["spec"].to_string().contains(part)
        });
        Ok(pods
            .iter()
            .map(|pod| text(pod, "/metadata/name").to_owned())
            .collect())
    }

    /// Waits until Kubernetes counts each device plugin as ready, and none as available.
    async fn has_young_plugins(&self) -> Result<()> {
        eventually(PATIENCE, "three young device plugins", async || {
            let status = &self.scene.admin().must_get(DAEMON_SET, PLUGIN).await?["status"];
            ensure!(
                status["numberReady"] == 3 && status["numberAvailable"].is_null(),
                "{status}"
            );
            Ok(())
        })
        .await
    }

    /// Waits until the DaemonSet of the device plugin has an image, and prints the delay.
    async fn gets_plugin(&self, image: &str, upgraded: Instant) -> Result<()> {
        eventually(PATIENCE * 4, image, async || {
            let live = self.scene.admin().must_get(DAEMON_SET, PLUGIN).await?;
            ensure!(live["spec"].to_string().contains(image));
            Ok(())
        })
        .await?;
        println!("{image} has waited for {:.1?}", upgraded.elapsed());
        Ok(())
    }

    async fn runs_everywhere(&self, app: &str, part: &str) -> Result<()> {
        eventually(PATIENCE * 2, app, async || {
            let pods = self.running(app, part).await?;
            ensure!(pods.len() == 3, "{pods:?}");
            Ok(())
        })
        .await
    }
}

async fn run_pods(admin: &User) -> Result<()> {
    let mut pods = admin.list(POD).await?;
    pods.retain(|pod| text(pod, "/metadata/ownerReferences/0/kind") == DAEMON_SET.name);
    for pod in &pods {
        let name = text(pod, "/metadata/name");
        let image = text(pod, "/spec/containers/0/image");
        let path = format!("/api/v1/namespaces/{NAMESPACE}/pods/{name}");
        if pod["metadata"]["deletionTimestamp"].is_string() {
            let path = format!("{path}?gracePeriodSeconds=0");
            admin
                .call(Method::DELETE, &path, "application/json", None)
                .await?;
        } else if pod["spec"]["nodeName"].is_null() {
            let binding = json!({
                "apiVersion": "v1", "kind": "Binding",
                "metadata": { "name": name }, "target": { "name": text(pod, NODE_OF_POD) },
            });
            let path = format!("{path}/binding");
            admin
                .call(Method::POST, &path, "application/json", Some(&binding))
                .await?
                .object()?;
        } else if image == GATED && pod["metadata"]["annotations"]["has-waited"].is_null() {
            let annotations = json!({ WAITS: "true", "has-waited": "true" });
            admin
                .merge(
                    POD,
                    name,
                    &json!({ "metadata": { "annotations": annotations } }),
                )
                .await?;
        } else if is_crashing(pod) {
            admin.merge_status(POD, name, &first_status(pod)).await?;
        } else if pod["status"]["containerStatuses"].is_null()
            && pod["metadata"]["annotations"][WAITS].is_null()
        {
            if pod["metadata"]["labels"]["app"] == DAEMON {
                delete_plugin(admin, &pods, text(pod, NODE_OF_POD)).await?;
            }
            admin.merge_status(POD, name, &first_status(pod)).await?;
        }
    }
    Ok(())
}

async fn delete_plugin(admin: &User, pods: &[Value], node: &str) -> Result<()> {
    for pod in pods {
        if pod["metadata"]["labels"]["app"] == PLUGIN && pod["spec"]["nodeName"] == node {
            admin.delete(POD, text(pod, "/metadata/name")).await?;
        }
    }
    Ok(())
}

fn is_crashing(pod: &Value) -> bool {
    text(pod, "/spec/containers/0/image") == CRASHING
        || pod["metadata"]["annotations"][CRASHES].is_string()
}

fn first_status(pod: &Value) -> Value {
    let container = &pod["spec"]["containers"][0];
    let waiting = |reason: &str| {
        (
            "Pending",
            "False",
            json!({ "waiting": { "reason": reason } }),
        )
    };
    let (phase, ready, state) = match text(container, "/image") {
        MISSING => waiting("ErrImagePull"),
        BLOCKED => waiting("PodInitializing"),
        _ => ("Running", "True", json!({ "running": {} })),
    };
    // The earlier time saves the wait for `minReadySeconds`.
    let ready_for = if is_crashing(pod) { 12 } else { 30 };
    let since = Timestamp::now() - Duration::from_secs(ready_for);
    json!({
        "phase": phase,
        "conditions": [{ "type": "Ready", "status": ready, "lastTransitionTime": since }],
        "containerStatuses": [{ "name": container["name"], "state": state }],
    })
}

#[tokio::test]
async fn a_missing_image_of_the_device_plugin_stops_at_one_node_until_it_is_corrected() -> Result<()>
{
    let mut site = Site::start().await?;
    let daemons = site.running(DAEMON, "").await?;
    site.upgrade(MISSING)?;
    throughout(Duration::from_secs(12), "the other pods stay", async || {
        ensure!(
            site.running(DAEMON, "").await? == daemons,
            "a config daemon has restarted"
        );
        ensure!(site.running(PLUGIN, "").await?.len() >= 2);
        Ok(())
    })
    .await?;
    let said = [
        "waiting for a new device plugin",
        "ImagePullBackOff",
        "correct or revert",
    ];
    site.scene
        .is_not_ready("OperatorConfigSyncFailed", &said)
        .await?;
    ensure!(site.running(DAEMON, "").await? == daemons);

    site.upgrade(NEW_PLUGIN)?;
    let kubeconfig = site.scene.cluster.admin_kubeconfig();
    cli::run(&kubeconfig, &["rollout", "status", "--timeout=5m"])
        .await?
        .succeeded()?;
    ensure!(site.running(DAEMON, NEW_CNI).await?.len() == 3);
    site.runs_everywhere(PLUGIN, NEW_PLUGIN).await?;
    site.scene.was_allowed_everything()
}

#[tokio::test]
async fn a_missing_image_stays_on_one_node_directly_after_a_rollout() -> Result<()> {
    let mut site = Site::start().await?;
    // The end of a rollout has restarted each device plugin.
    let ready =
        json!({ "type": "Ready", "status": "True", "lastTransitionTime": Timestamp::now() });
    let status = json!({ "conditions": [ready] });
    for name in site.running(PLUGIN, "").await? {
        site.scene.admin().merge_status(POD, &name, &status).await?;
    }
    site.has_young_plugins().await?;
    site.upgrade(MISSING)?;
    site.gets_plugin(MISSING, Instant::now()).await?;
    let count_working = async || anyhow::Ok(site.running(PLUGIN, "").await?.len());
    eventually(PATIENCE, "the first new pod", async || {
        ensure!(count_working().await? < 3);
        Ok(())
    })
    .await?;
    throughout(Duration::from_secs(5), "the other pods stay", async || {
        let working = count_working().await?;
        ensure!(working == 2, "{working} of 3 device plugins work");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn device_plugins_in_a_crash_loop_get_their_repair_after_a_wait_that_has_a_name() -> Result<()>
{
    let mut site = Site::start().await?;
    let crashes = json!({ "metadata": { "annotations": { CRASHES: "true" } } });
    for name in site.running(PLUGIN, "").await? {
        site.scene.admin().merge(POD, &name, &crashes).await?;
    }
    site.has_young_plugins().await?;
    site.upgrade(NEW_PLUGIN)?;
    let upgraded = Instant::now();
    let kubeconfig = site.scene.cluster.admin_kubeconfig();
    eventually(PATIENCE, "the name of the wait", async || {
        let outcome = cli::run(&kubeconfig, &["rollout", "status", "--watch=false"]).await?;
        let said = outcome.out.split_whitespace().collect::<Vec<_>>().join(" ");
        let wait = "waiting for the young pods of DaemonSet sriov-device-plugin ";
        ensure!(
            outcome.code == Some(3) && said.contains(wait),
            "{outcome:?}"
        );
        Ok(())
    })
    .await?;
    site.gets_plugin(NEW_PLUGIN, upgraded).await?;
    site.runs_everywhere(PLUGIN, NEW_PLUGIN).await?;
    site.runs_everywhere(DAEMON, NEW_CNI).await
}

#[tokio::test]
async fn a_device_plugin_that_crashes_after_some_seconds_stays_on_one_node() -> Result<()> {
    let mut site = Site::start().await?;
    let daemons = site.running(DAEMON, "").await?;
    site.upgrade(CRASHING)?;
    let is_on_one_node = async || {
        ensure!(site.running(PLUGIN, CRASHING).await?.len() == 1);
        ensure!(site.running(DAEMON, "").await? == daemons);
        Ok(())
    };
    eventually(PATIENCE, "the first pod", is_on_one_node).await?;
    throughout(Duration::from_secs(8), "the others stay", is_on_one_node).await
}

#[tokio::test]
async fn the_operator_starts_a_new_device_plugin_that_its_config_daemon_leaves_blocked()
-> Result<()> {
    let mut site = Site::start().await?;
    site.upgrade(GATED)?;
    eventually(PATIENCE, "a new device plugin", async || {
        ensure!(!site.running(PLUGIN, GATED).await?.is_empty());
        Ok(())
    })
    .await?;
    site.runs_everywhere(DAEMON, NEW_CNI).await?;
    site.scene.was_allowed_everything()
}

#[tokio::test]
async fn rollout_status_waits_from_the_edit_of_the_deployment_to_the_last_pod() -> Result<()> {
    let mut site = Site::start().await?;
    let (admin, kubeconfig) = (
        site.scene.admin().clone(),
        site.scene.cluster.admin_kubeconfig(),
    );
    let follow = async |flag: &str| cli::run(&kubeconfig, &["rollout", "status", flag]).await;
    let deployment = admin.create(&site.scene.operator.deployment()).await?;
    finish_rollout(&admin, &deployment).await?;
    follow("--timeout=2m").await?.succeeded()?;

    site.scene
        .operator
        .set("SRIOV_DEVICE_PLUGIN_IMAGE", NEW_PLUGIN);
    let name = text(&deployment, "/metadata/name");
    admin
        .merge(DEPLOYMENT, name, &site.scene.operator.deployment())
        .await?;
    // A role that was written for an earlier release keeps its answer.
    let account = Account::create(&site.scene.cluster, "earlier").await?;
    let rules = json!([
        all_verbs("sriovnetwork.openshift.io", &["*"]),
        all_verbs("", &["nodes", "pods"]),
        all_verbs("apps", &["daemonsets"]),
    ]);
    account.grant("earlier", &rules, None).await?;
    let earlier = account.write_kubeconfig().await?;
    eventually(PATIENCE, "the role to apply", async || {
        cli::run(&earlier, &["rollout", "status", "--watch=false"])
            .await?
            .succeeded()
    })
    .await?;
    for said in ["replaces the replicas", "the new leader has not applied"] {
        let outcome = follow("--watch=false").await?;
        ensure!(
            outcome.code == Some(3) && outcome.out.contains(said),
            "{outcome:?}"
        );
        finish_rollout(&admin, &admin.must_get(DEPLOYMENT, name).await?).await?;
    }
    site.scene.operator.kill();
    site.scene.operator.start()?;
    follow("--timeout=2m").await?.succeeded()?;
    ensure!(site.running(PLUGIN, NEW_PLUGIN).await?.len() == 3);
    Ok(())
}

#[tokio::test]
async fn a_new_node_selector_and_a_deleted_daemon_set_do_not_wait_for_the_device_plugin()
-> Result<()> {
    let mut site = Site::start().await?;
    site.upgrade(BLOCKED)?;
    let waits = async || {
        site.scene
            .is_not_ready("WaitingForDevicePlugin", &["140 seconds"])
            .await
    };
    let has_template = async |part: &str| {
        eventually(PATIENCE, part, async || {
            let live = site.scene.admin().must_get(DAEMON_SET, DAEMON).await?;
            ensure!(live["spec"].to_string().contains(part));
            Ok(())
        })
        .await
    };
    waits().await?;
    // New config daemons would replace the old device plugins, and so end each later wait.
    site.scene.cluster.signal_controller_manager("STOP")?;
    site.scene.admin().delete(DAEMON_SET, DAEMON).await?;
    has_template(NEW_CNI).await?;

    site.scene
        .reconfigure(&json!({ "disablePlugins": ["mellanox"] }))
        .await?;
    waits().await?;
    site.scene
        .reconfigure(&json!({ "configDaemonNodeSelector": { "sriov": "true" } }))
        .await?;
    has_template("mellanox").await?;
    site.scene.cluster.signal_controller_manager("CONT")
}
