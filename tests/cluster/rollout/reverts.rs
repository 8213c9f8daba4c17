//! Reverts of a wrong edit, with config daemons that never withdraw a request.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::harness::{Rollout, WORKER};
use crate::support::{
    NAMESPACE,
    config_daemons::{COMPLETE, CURRENT, DESIRED, DRAIN, DaemonBehavior, IDLE, annotation},
    kinds::{DAEMON_SET, NODE_STATE, POD, POLICY, text},
    scene::PATIENCE,
    wait::eventually,
};

const COUNT: usize = 20;
const DAEMON: &str = "sriov-network-config-daemon";
const DOUBT: &str = "sriovnetwork.openshift.io/drain-doubt";

fn names() -> impl Iterator<Item = String> {
    (0..COUNT).map(|number| format!("w-{number}"))
}

/// Returns a pod that ends at once, with the label `app`.
fn pod(namespace: &str, app: &str, node: &str, resources: &Value) -> Value {
    let container = json!({ "name": "c", "image": "c", "resources": { "limits": resources } });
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
            let vf = json!({ "openshift.io/fast": "1" });
            admin.create(&pod("default", "user", &node, &vf)).await?;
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

#[tokio::test]
async fn a_revert_during_the_first_drain_costs_one_node_although_the_leader_changes() -> Result<()>
{
    let mut rollout = Rollout::with_pods().await?;
    for node in names() {
        let slow = DaemonBehavior::HangWith(0);
        rollout.daemons.set_behavior(&node, slow);
    }
    rollout.select("typo").await?;
    let asks = |state: &Value| annotation(state, DESIRED) == DRAIN;
    rollout.until_states(COUNT, asks).await?;
    let is_drained = |state: &Value| annotation(state, CURRENT) == COMPLETE;
    rollout.until_states(1, is_drained).await?;

    // The first node finishes while no leader knows of the revert.
    rollout.scene.operator.kill();
    rollout.select("").await?;
    for node in names() {
        let usual = DaemonBehavior::Configure;
        rollout.daemons.set_behavior(&node, usual);
    }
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

#[tokio::test]
async fn an_ordinary_rollout_restarts_no_config_daemon_although_the_leader_changes() -> Result<()> {
    let mut rollout = Rollout::with_pods().await?;
    // The report confirms neither a reboot nor the removal of VFs.
    for node in names() {
        rollout.daemons.set_behavior(&node, DaemonBehavior::Reboot);
    }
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
