//! A cluster with one policy and one pool, and a stand-in for its config daemons.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::support::cli;
use crate::support::config_daemons::{COMPLETE, CURRENT, ConfigDaemons, annotation};
use crate::support::kinds::{EVENT, NODE_STATE, POLICY, POOL, text};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::{Wait, eventually};
use crate::support::world::{condition, custom};

pub(crate) const PAUSED: &str = "sriovnetwork.openshift.io/rollout-paused";
pub(crate) const CANARY_NODES: &str = "sriovnetwork.openshift.io/rollout-canary-nodes";
pub(crate) const CANARY_READY_FOR: &str = "sriovnetwork.openshift.io/rollout-canary-ready-for";
pub(crate) const CANARY_SINCE: &str = "sriovnetwork.openshift.io/rollout-canary-since";
pub(crate) const WORKER: &str = "node-role.kubernetes.io/worker";

pub(crate) const NODES: [&str; 5] = ["w-0", "w-1", "w-2", "w-3", "w-4"];
/// The time during which something must not happen. The operator decides within two seconds.
pub(crate) const A_WHILE: Duration = Duration::from_secs(4);

/// A cluster whose nodes have four virtual functions each, and one pool. The second node has an
/// older config daemon.
pub(crate) struct Rollout {
    pub(crate) scene: Scene,
    pub(crate) admin: User,
    pub(crate) daemons: ConfigDaemons,
}

/// The nodes of a pool during the trial of a change.
pub(crate) struct Trial {
    pub(crate) canaries: Vec<String>,
    nodes: Vec<String>,
}

impl Trial {
    /// Returns the nodes that wait for the canaries.
    pub(crate) fn others(&self) -> Vec<&str> {
        let others = self.nodes.iter().filter(|it| !self.canaries.contains(it));
        others.map(String::as_str).collect()
    }

    /// Returns the number of virtual functions of each node, if only the canaries have changed to
    /// these numbers.
    pub(crate) fn counts(&self, of_canaries: &[i64]) -> Vec<i64> {
        let count = |node| {
            let canary = self.canaries.iter().position(|it| it == node);
            canary.map_or(4, |index| of_canaries[index])
        };
        self.nodes.iter().map(count).collect()
    }
}

impl Rollout {
    pub(crate) async fn start() -> Result<Self> {
        Self::with_nodes(NODES.len(), &[]).await
    }

    /// Starts a cluster with this number of nodes, and an operator with these arguments.
    pub(crate) async fn with_nodes(count: usize, arguments: &[&str]) -> Result<Self> {
        let mut scene = Scene::empty().await?;
        let without_webhooks = json!({ "enableInjector": false, "enableOperatorWebhook": false });
        scene.configure(&without_webhooks).await?;
        let admin = scene.admin().clone();
        let pool =
            json!({ "maxUnavailable": 1, "nodeSelector": { "matchLabels": { WORKER: "" } } });
        admin.create(&custom(POOL, "workers", &pool)).await?;
        for number in 0..count {
            let name = format!("w-{number}");
            let labels = json!({ "kubernetes.io/os": "linux", WORKER: "" });
            let node = json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": name, "labels": labels } });
            admin.create(&node).await?;
        }
        admin.create(&policy(4)).await?;
        scene.operator.argument("--leader-elect=false");
        for argument in arguments {
            scene.operator.argument(argument);
        }
        scene.operator.start()?;
        let mut daemons = ConfigDaemons::default();
        if count > 1 {
            daemons.downgrade("w-1");
        }
        let mut rollout = Self {
            scene,
            admin,
            daemons,
        };
        rollout.until(&vec![4; count]).await?;
        Ok(rollout)
    }

    pub(crate) async fn restart(&mut self) -> Result<()> {
        self.scene.operator.kill();
        self.scene.operator.start()?;
        self.scene.operator.ready().await
    }

    pub(crate) async fn change(&self, num_vfs: i64) -> Result<()> {
        let patch = json!({ "spec": { "numVfs": num_vfs } });
        self.admin.merge(POLICY, "fast", &patch).await.map(drop)
    }

    pub(crate) async fn annotate(&self, annotations: &Value) -> Result<()> {
        let patch = json!({ "metadata": { "annotations": annotations } });
        self.admin.merge(POOL, "workers", &patch).await.map(drop)
    }

    /// Gives the pool canaries, and waits until its nodes are ready for a trial.
    pub(crate) async fn use_canaries(&mut self, annotations: &Value) -> Result<()> {
        self.annotate(annotations).await?;
        self.until_ready().await
    }

    /// Waits until the operator has chosen this number of canaries. The config daemons do not run
    /// meanwhile, so a test can still choose their behavior.
    pub(crate) async fn trial(&self, count: usize) -> Result<Trial> {
        let canaries = eventually(PATIENCE, "the canaries must be marked", async || {
            let canaries = self.canaries().await?;
            ensure!(canaries.len() == count, "the canaries are {canaries:?}");
            Ok(canaries)
        })
        .await?;
        let states = self.admin.list(NODE_STATE).await?;
        let name = |state| text(state, "/metadata/name").to_owned();
        let nodes = states.iter().map(name).collect();
        Ok(Trial { canaries, nodes })
    }

    /// Returns the number of virtual functions in the spec of each node state.
    pub(crate) async fn specs(&self) -> Result<Vec<i64>> {
        let states = self.admin.list(NODE_STATE).await?;
        let spec = |state: &Value| state["spec"]["interfaces"][0]["numVfs"].as_i64();
        Ok(states
            .iter()
            .map(|state| spec(state).unwrap_or_default())
            .collect())
    }

    /// Runs the config daemons until this is true.
    pub(crate) async fn run_until(
        &mut self,
        what: &str,
        mut is_true: impl AsyncFnMut(&Self) -> Result<bool>,
    ) -> Result<()> {
        let mut wait = Wait::new(PATIENCE * 2, what);
        loop {
            self.daemons.turn(&self.admin).await?;
            if is_true(self).await? {
                return Ok(());
            }
            if let Err(error) = wait.sees(&self.daemons.reported()) {
                return Err(error.context(format!("the specs are {:?}", self.specs().await?)));
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Runs the config daemons until they report these numbers of virtual functions.
    pub(crate) async fn until(&mut self, expected: &[i64]) -> Result<()> {
        let what = format!("the nodes must have {expected:?}");
        self.run_until(&what, async |rollout| {
            Ok(rollout.daemons.reported() == expected)
        })
        .await
    }

    /// Runs the config daemons until the specs have these numbers of virtual functions.
    pub(crate) async fn until_specs(&mut self, expected: &[i64]) -> Result<()> {
        let what = format!("the specs must have {expected:?}");
        self.run_until(
            &what,
            async |rollout| Ok(rollout.specs().await? == expected),
        )
        .await
    }

    /// Runs the config daemons for a while, and checks that the nodes have these specs all the
    /// time.
    pub(crate) async fn keeps(&mut self, expected: &[i64]) -> Result<()> {
        let began = Instant::now();
        self.run_until("the specs must not change", async |rollout| {
            let specs = rollout.specs().await?;
            ensure!(
                specs == expected,
                "the specs are {specs:?}, not {expected:?}"
            );
            Ok(began.elapsed() > A_WHILE)
        })
        .await
    }

    /// Waits until `sriov-operator status` says that nodes wait for this reason. The text must
    /// contain `says`.
    pub(crate) async fn is_in_status(
        &mut self,
        nodes: &[&str],
        reason: &str,
        says: &str,
    ) -> Result<()> {
        let kubeconfig = self.scene.cluster.admin_kubeconfig();
        self.run_until("status must show the held nodes", async |_| {
            let status = cli::run(&kubeconfig, &["status", "-o", "json"]).await?;
            let status: Value = serde_json::from_str(&status.succeeded()?)?;
            let held = &status["heldNodes"][0];
            Ok(held["reason"] == reason
                && held["nodes"] == json!(nodes)
                && text(held, "/text").contains(says))
        })
        .await
    }

    /// Like [`Self::is_in_status`], and the metric must count the nodes too.
    pub(crate) async fn is_shown(
        &mut self,
        nodes: &[&str],
        reason: &str,
        says: &str,
    ) -> Result<()> {
        self.is_in_status(nodes, reason, says).await?;
        let expected = f64::from(u32::try_from(nodes.len())?);
        let name = format!("sriov_operator_held_nodes{{reason=\"{reason}\"}} ");
        self.run_until("the metric must count the held nodes", async |rollout| {
            let value = rollout.scene.operator.metric(&name).await?;
            Ok(value == Some(expected))
        })
        .await
    }

    pub(crate) async fn has_event(&mut self, reason: &str, says: &str) -> Result<()> {
        self.run_until(&format!("an Event {reason} must exist"), async |rollout| {
            let events = rollout.admin.list(EVENT).await?;
            Ok(events.iter().any(|event| {
                event["reason"] == reason
                    && event["involvedObject"]["name"] == "workers"
                    && text(event, "/message").contains(says)
            }))
        })
        .await
    }

    /// Returns the number of drains that have begun.
    pub(crate) async fn drains(&self) -> Result<usize> {
        let events = self.admin.list(EVENT).await?;
        Ok(events
            .iter()
            .filter(|event| event["reason"] == "DrainStarted")
            .count())
    }

    /// Runs the config daemons until a node is drained.
    pub(crate) async fn until_drained(&mut self, nodes: &[&str]) -> Result<()> {
        self.run_until("a node must be drained", async |rollout| {
            let states = rollout.admin.list(NODE_STATE).await?;
            Ok(states.iter().any(|state| {
                nodes.contains(&text(state, "/metadata/name"))
                    && annotation(state, CURRENT) == COMPLETE
            }))
        })
        .await
    }

    /// Runs the config daemons until the policy is ready.
    pub(crate) async fn until_ready(&mut self) -> Result<()> {
        self.run_until("the policy must be ready", async |rollout| {
            let policy = rollout.admin.must_get(POLICY, "fast").await?;
            Ok(condition(&policy, "Ready").is_ok_and(|ready| {
                ready["status"] == "True"
                    && ready["observedGeneration"] == policy["metadata"]["generation"]
            }))
        })
        .await
    }

    /// Returns the nodes that changed first.
    pub(crate) async fn canaries(&self) -> Result<Vec<String>> {
        let states = self.admin.list(NODE_STATE).await?;
        let marked = states
            .iter()
            .filter(|state| !state["metadata"]["annotations"][CANARY_SINCE].is_null());
        Ok(marked
            .map(|state| text(state, "/metadata/name").to_owned())
            .collect())
    }
}

pub(crate) fn policy(num_vfs: i64) -> Value {
    let spec = json!({
        "resourceName": "fast", "nodeSelector": { WORKER: "" }, "numVfs": num_vfs, "priority": 10,
        "deviceType": "netdevice", "nicSelector": { "pfNames": ["ens1f0"] },
    });
    custom(POLICY, "fast", &spec)
}
