//! Reverts of a wrong edit, with config daemons that never withdraw a request.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::steps::rollout::{Rollout, WORKER, policy};
use crate::support::released::ensure_fields_kept;
use crate::support::{
    NAMESPACE, cli,
    config_daemons::{COMPLETE, CURRENT, DESIRED, DRAIN, DaemonBehavior, IDLE, annotation},
    kinds::{DAEMON_SET, NODE_STATE, POD, POLICY, POOL, text},
    scene::PATIENCE,
    wait::eventually,
};
use crate::testing::merged;

const COUNT: usize = 20;
const DAEMON: &str = "sriov-network-config-daemon";
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
const DOUBT: &str = "sriovnetwork.openshift.io/drain-doubt";

fn names() -> impl Iterator<Item = String> {
    (0..COUNT).map(|number| format!("w-{number}"))
}

/// Returns a pod that ends at once, with the label `app`.
fn pod(namespace: &str, app: &str, node: &str, resources: &Value) -> Value {
    let container = json!({ "name": "c", "image": "c", "resources": { "requests": resources, "limits": resources } });
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": format!("{app}-{node}"), "namespace": namespace, "labels": { "app": app } },
        "spec": { "nodeName": node, "terminationGracePeriodSeconds": 0, "containers": [container] },
    })
}

impl Rollout {
    /// Starts 20 ready nodes, each with the pod of a config daemon and a pod with a VF.
    async fn with_pods() -> Result<Self> {
        let mut rollout = Self::with_nodes(COUNT, &[]).await?;
        rollout.daemons.keep_requests();
        let admin = &rollout.admin;
        let daemon_set = eventually(PATIENCE, "the DaemonSet", async || {
            admin.must_get(DAEMON_SET, DAEMON).await
        });
        let uid = daemon_set.await?["metadata"]["uid"].clone();
        let owner = json!({ "apiVersion": "apps/v1", "kind": "DaemonSet", "name": DAEMON, "uid": uid, "controller": true });
        for node in names() {
            let mut daemon = pod(NAMESPACE, DAEMON, &node, &json!({}));
            daemon["metadata"]["ownerReferences"] = json!([owner]);
            admin.create(&daemon).await?;
            rollout.create_user_pod(&node).await?;
        }
        rollout.until_ready().await?;
        Ok(rollout)
    }

    async fn count_pods(&self, namespace: &str, app: &str) -> Result<usize> {
        let mut count = 0;
        for node in names() {
            let key = format!("{namespace}/{app}-{node}");
            count += usize::from(self.admin.get(POD, &key).await?.is_some());
        }
        Ok(count)
    }

    /// Returns the nodes whose pod with a VF is gone.
    async fn nodes_without_pod(&self) -> Result<BTreeSet<String>> {
        let mut nodes = BTreeSet::new();
        for node in names() {
            if self
                .admin
                .get(POD, &format!("default/user-{node}"))
                .await?
                .is_none()
            {
                nodes.insert(node);
            }
        }
        Ok(nodes)
    }

    async fn create_user_pod(&self, node: &str) -> Result<()> {
        let vf = json!({ "openshift.io/fast": "1" });
        self.admin
            .create(&pod("default", "user", node, &vf))
            .await
            .map(drop)
    }

    async fn set_limit(&self, max_unavailable: usize) -> Result<()> {
        let patch = json!({ "spec": { "maxUnavailable": max_unavailable } });
        self.admin.merge(POOL, "workers", &patch).await.map(drop)
    }

    fn set_behavior(&mut self, behavior: DaemonBehavior) {
        for node in names() {
            self.daemons.set_behavior(&node, behavior);
        }
    }

    async fn run_command(&self, arguments: &[&str]) -> Result<String> {
        let kubeconfig = self.scene.cluster.admin_kubeconfig();
        cli::run(&kubeconfig, arguments).await?.succeeded()
    }

    /// Applies a mistake, until one node has it and runs a new pod, the next node is drained, and
    /// all others wait.
    async fn roll_out_to_two_nodes(&mut self, mistake: &Value) -> Result<()> {
        self.set_limit(0).await?;
        let mut wrong = policy(4);
        json_patch::merge(&mut wrong["spec"], mistake);
        let metadata = json!({ "annotations": { LAST_APPLIED: wrong.to_string() } });
        let patch = json!({ "metadata": metadata, "spec": mistake });
        self.admin.merge(POLICY, "fast", &patch).await?;
        self.until_states(COUNT, |state| annotation(state, DESIRED) != IDLE)
            .await?;
        self.set_limit(1).await?;
        self.until_states(1, |state| annotation(state, DESIRED) == IDLE)
            .await?;
        let changed = eventually(PATIENCE, "the second drain", async || {
            let states = self.admin.list(NODE_STATE).await?;
            let (changed, asking): (Vec<_>, Vec<_>) = states
                .iter()
                .partition(|it| annotation(it, DESIRED) == IDLE);
            ensure!(asking.iter().any(|it| annotation(it, CURRENT) == COMPLETE));
            Ok(text(changed[0], "/metadata/name").to_owned())
        });
        self.create_user_pod(&changed.await?).await
    }

    async fn set_daemon_finalizers(&self, finalizers: &[&str]) -> Result<()> {
        let patch = json!({ "metadata": { "finalizers": finalizers } });
        for node in names() {
            self.admin
                .merge(POD, &format!("{DAEMON}-{node}"), &patch)
                .await?;
        }
        Ok(())
    }

    async fn select(&self, role: &str) -> Result<()> {
        let patch = json!({ "spec": { "nodeSelector": { WORKER: role } } });
        self.admin.merge(POLICY, "fast", &patch).await.map(drop)
    }

    /// Runs the config daemons until this number of node states passes a test.
    async fn until_states(&mut self, count: usize, test: impl Fn(&Value) -> bool) -> Result<()> {
        self.run_until(&format!("{count} node states"), async |rollout| {
            let states = rollout.admin.list(NODE_STATE).await?;
            Ok(states.iter().filter(|it| test(it)).count() >= count)
        })
        .await
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn a_revert_during_the_first_drain_costs_one_node_although_the_leader_changes() -> Result<()>
{
    let mut rollout = Rollout::with_pods().await?;
    rollout.set_behavior(DaemonBehavior::HangWith(0));
    rollout.select("typo").await?;
    let asks = |state: &Value| annotation(state, DESIRED) == DRAIN;
    rollout.until_states(COUNT, asks).await?;
    let is_drained = |state: &Value| annotation(state, CURRENT) == COMPLETE;
    rollout.until_states(1, is_drained).await?;

    // The first node finishes while no leader knows of the revert.
    rollout.scene.operator.kill();
    rollout.select("").await?;
    rollout.set_behavior(DaemonBehavior::Configure);
    let is_idle = |state: &Value| annotation(state, DESIRED) == IDLE;
    rollout.until_states(1, is_idle).await?;
    // With pods that end at once, all cancellations can begin and end between two looks.
    rollout.set_daemon_finalizers(&["example.com/slow"]).await?;
    rollout.scene.operator.start()?;
    let is_canceling = |state: &Value| !["", "true"].contains(&annotation(state, DOUBT));
    rollout.until_states(1, is_canceling).await?;
    rollout.restart().await?;
    rollout.set_daemon_finalizers(&[]).await?;

    rollout.until_ready().await?;
    ensure!(rollout.daemons.reported() == [4; COUNT]);
    let left = rollout.count_pods("default", "user").await?;
    ensure!(left == COUNT - 1, "{left} pods are left");
    rollout.scene.was_allowed_everything()
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn an_ordinary_rollout_restarts_no_config_daemon_although_the_leader_changes() -> Result<()> {
    let mut rollout = Rollout::with_pods().await?;
    // The report confirms neither a reboot nor the removal of VFs.
    rollout.set_behavior(DaemonBehavior::Reboot);
    rollout.select("other").await?;
    let has_finished = |state: &Value| {
        text(state, "/status/syncStatus") == "Succeeded"
            && state["status"]["interfaces"][0]["numVfs"] == 0
    };
    rollout.until_states(3, has_finished).await?;
    rollout.restart().await?;
    rollout.until(&[0; COUNT]).await?;
    ensure!(rollout.count_pods("default", "user").await? == 0);
    ensure!(rollout.count_pods(NAMESPACE, DAEMON).await? == COUNT);
    rollout.scene.was_allowed_everything()
}

/// Takes the steps of "Stop a bad rollout" in the manual.
#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn the_plan_of_a_revert_names_exactly_the_nodes_that_lose_pods() -> Result<()> {
    let mut rollout = Rollout::with_pods().await?;
    let metadata = json!({ "name": "supported-nic-ids", "namespace": NAMESPACE });
    let data = json!({ "Intel_XXV710": "8086 158b 154c" });
    let nics =
        json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data });
    rollout.admin.create(&nics).await?;
    let file = tempfile::NamedTempFile::new()?;
    let without_type = merged(policy(4), &json!({ "spec": { "deviceType": null } }));
    std::fs::write(&file, without_type.to_string())?;
    let path = file.path().to_string_lossy();
    for (mistake, behavior) in [
        (json!({ "numVfs": 1 }), DaemonBehavior::Configure),
        (json!({ "deviceType": "vfio-pci" }), DaemonBehavior::Reboot),
    ] {
        rollout.set_behavior(behavior);
        rollout.roll_out_to_two_nodes(&mistake).await?;
        rollout.run_command(&["rollout", "pause"]).await?;
        let plan = rollout
            .run_command(&["plan", "-f", &path, "-o", "json"])
            .await?;
        let plan: Value = serde_json::from_str(&plan)?;
        ensure_fields_kept("plan", &plan)?;
        let nodes_with = |test: fn(&Value) -> bool| -> BTreeSet<String> {
            let nodes = plan["nodes"].as_array().into_iter().flatten();
            nodes
                .filter(|it| test(it))
                .map(|it| text(it, "/name").to_owned())
                .collect()
        };
        let drained =
            nodes_with(|it| it["effect"] != "configure" || !it["possibleEffect"].is_null());
        let canceled = nodes_with(|it| it["cancelsRequest"] == true);
        ensure!(
            (drained.len(), canceled.len()) == (2, COUNT - 2),
            "{plan:#}"
        );

        let revert = json!({ "spec": { "numVfs": 4, "deviceType": "netdevice" } });
        rollout.admin.merge(POLICY, "fast", &revert).await?;
        rollout.run_command(&["rollout", "resume"]).await?;
        rollout.until_ready().await?;
        let lost = rollout.nodes_without_pod().await?;
        ensure!(lost == drained, "{lost:?} have lost pods: {plan:#}");
        for node in &lost {
            rollout.create_user_pod(node).await?;
        }
    }
    rollout.scene.was_allowed_everything()
}
