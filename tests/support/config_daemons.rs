//! A stand-in for the config daemons of all nodes. If a NIC has virtual functions, its change needs
//! a drain. `offline::stand_in` compares the steps with the recordings of a real node.

use std::collections::BTreeMap;

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};

use super::NAMESPACE;
use super::kinds::{NODE, NODE_STATE, POD, text};
use super::nics;
use super::user::User;

/// The states of a drain.
pub(crate) const IDLE: &str = "Idle";
pub(crate) const DRAIN: &str = "Drain_Required";
pub(crate) const REBOOT: &str = "Reboot_Required";
pub(crate) const COMPLETE: &str = "DrainComplete";

/// The annotation of a node with the request of its config daemon.
pub(crate) const STATE: &str = "sriovnetwork.openshift.io/state";
/// The annotations of a node state with the progress of the operator and the request of the config
/// daemon.
pub(crate) const CURRENT: &str = "sriovnetwork.openshift.io/current-state";
pub(crate) const DESIRED: &str = "sriovnetwork.openshift.io/desired-state";

/// The message of the conditions that a config daemon writes.
pub(crate) const DAEMON_MESSAGE: &str = "of the config daemon";

/// The number of attempts and reboots after which a config daemon that fails is idle, as a real one
/// is during its backoff.
const RETRIES: u32 = 6;

/// Writes the request of the config daemon of a node.
pub(crate) async fn set_drain_request(admin: &User, node: &str, what: &str) -> Result<()> {
    let annotate = |key: &str| json!({ "metadata": { "annotations": { key: what } } });
    admin.merge(NODE, node, &annotate(STATE)).await?;
    admin
        .merge(NODE_STATE, node, &annotate(DESIRED))
        .await
        .map(drop)
}

/// Writes a report as version 1.7 does: with `Ready` and `Progressing`, and by a forced apply.
/// `state` is the node state that the config daemon has read.
pub(crate) async fn apply_report(admin: &User, state: &Value, mut status: Value) -> Result<()> {
    let [ready, progressing] = match text(&status, "/syncStatus") {
        "InProgress" => [("False", "NotReady"), ("True", "ApplyingConfiguration")],
        "Succeeded" => [
            ("True", "NodeConfigurationReady"),
            ("False", "NotProgressing"),
        ],
        _ => [("False", "NotReady"), ("False", "NotProgressing")],
    };
    let condition = |type_: &str, (status, reason): (&str, &str)| {
        json!({
            "type": type_, "status": status, "reason": reason, "message": DAEMON_MESSAGE,
            "observedGeneration": state["metadata"]["generation"], "lastTransitionTime": "2026-01-01T00:00:00Z",
        })
    };
    status["conditions"] = json!([
        condition("Progressing", progressing),
        condition("Ready", ready)
    ]);
    let name = text(state, "/metadata/name");
    let applied = json!({
        "apiVersion": NODE_STATE.api_version, "kind": NODE_STATE.name, "metadata": { "name": name },
        "status": status,
    });
    let path = format!(
        "{}/{name}/status?fieldManager=sriov-network-config-daemon&force=true",
        NODE_STATE.collection(None)
    );
    let content_type = "application/apply-patch+yaml";
    let answer = admin.call(Method::PATCH, &path, content_type, Some(&applied));
    answer.await?.object().map(drop)
}

/// Writes the condition `Ready` of a node.
pub(crate) async fn set_ready(admin: &User, node: &str, is_ready: bool) -> Result<()> {
    let status = if is_ready { "True" } else { "Unknown" };
    let status = json!({ "conditions": [{ "type": "Ready", "status": status }] });
    admin.merge_status(NODE, node, &status).await.map(drop)
}

/// Writes the number of devices that a node offers of a resource.
pub(crate) async fn offer(admin: &User, node: &str, resource: &str, count: i64) -> Result<()> {
    let status =
        json!({ "allocatable": { format!("openshift.io/{resource}"): count.to_string() } });
    admin.merge_status(NODE, node, &status).await.map(drop)
}

/// Returns an annotation, or an empty text if it is missing.
pub(crate) fn annotation<'a>(object: &'a Value, key: &str) -> &'a str {
    object["metadata"]["annotations"][key]
        .as_str()
        .unwrap_or_default()
}

/// The config daemons of all nodes.
#[derive(Default)]
pub(crate) struct ConfigDaemons {
    nodes: BTreeMap<String, ConfigDaemon>,
    failing: Option<i64>,
}

/// The config daemon of one node.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct ConfigDaemon {
    /// The generation of the node state that the node has.
    applied: i64,
    /// The generation of the node state on which the config daemon works.
    read: i64,
    /// The `spec.interfaces` that the node has.
    pub(crate) interfaces: Vec<Value>,
    /// The number of devices of each resource that the node has ever offered.
    offered: BTreeMap<String, i64>,
    is_asking: bool,
    /// Never withdraws a request, as version 1.6 and later.
    keeps_request: bool,
    /// Writes no conditions, as the versions before 1.7.
    is_old: bool,
    pub(crate) behavior: DaemonBehavior,
    is_down: bool,
    /// The number of failed attempts or of reboots for this generation.
    retries: u32,
    /// The number of steps, which makes names unique.
    steps: u32,
    plugin: Option<String>,
}

/// The behavior of a config daemon after a drain.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum DaemonBehavior {
    #[default]
    Configure,
    /// Never finishes, and reports no error, if the spec has this number of virtual functions.
    HangWith(i64),
    /// Reboots the node, which is not ready for one step.
    Reboot,
    /// Reboots the node again and again, if the spec has this number of virtual functions.
    LoopWith(i64),
}

/// A change that a config daemon causes in the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DaemonStep {
    /// Writes `syncStatus` and the settings of the NICs.
    Report(&'static str, Vec<Value>),
    Ask(&'static str),
    ReplacePlugin,
    ShutDown,
    Boot,
    /// The kubelet reports the devices of the new device plugin.
    Offer,
}

impl ConfigDaemons {
    /// Makes all config daemons fail to create this number of virtual functions.
    pub(crate) fn fail_with(&mut self, num_vfs: i64) {
        self.failing = Some(num_vfs);
    }

    /// Ends the failures of [`Self::fail_with`].
    #[allow(dead_code, reason = "only the demo asks for it")]
    pub(crate) fn stop_failing(&mut self) {
        self.failing = None;
    }

    pub(crate) fn set_behavior(&mut self, node: &str, behavior: DaemonBehavior) {
        self.nodes.entry(node.to_owned()).or_default().behavior = behavior;
    }

    /// Gives a node a config daemon that is older than 1.7.
    #[allow(dead_code, reason = "the demo has no such node")]
    pub(crate) fn downgrade(&mut self, node: &str) {
        self.nodes.entry(node.to_owned()).or_default().is_old = true;
    }

    /// Makes the config daemons keep a request that they no longer need.
    #[allow(
        dead_code,
        reason = "only the tests with the mock API server ask for it"
    )]
    pub(crate) fn keep_requests(&mut self) {
        for daemon in self.nodes.values_mut() {
            daemon.keeps_request = true;
        }
    }

    /// Returns the number of virtual functions of each node.
    pub(crate) fn reported(&self) -> Vec<i64> {
        self.nodes
            .values()
            .map(|daemon| nics::count_vfs(&daemon.interfaces))
            .collect()
    }

    /// Performs the next step of each config daemon.
    pub(crate) async fn turn(&mut self, admin: &User) -> Result<()> {
        let (nodes, states) = (admin.list(NODE).await?, admin.list(NODE_STATE).await?);
        for state in &states {
            let name = text(state, "/metadata/name");
            let daemon = self.nodes.entry(name.to_owned()).or_default();
            if nodes.iter().all(|node| node["metadata"]["name"] != name) {
                continue;
            }
            let generation = state["metadata"]["generation"].as_i64().unwrap_or_default();
            let wanted = nics::items(&state["spec"]["interfaces"]);
            let fails = self.failing == Some(nics::count_vfs(wanted));
            // After a reset of its request, a config daemon compares the node again.
            daemon.is_asking &= annotation(state, DESIRED) != IDLE;
            for step in daemon.next_steps(generation, wanted, annotation(state, CURRENT), fails) {
                // One new pod changes no result, and pods for all nodes would double the time of a
                // rollout.
                if fails || step != DaemonStep::ReplacePlugin {
                    daemon.perform(admin, state, step).await?;
                } else {
                    daemon.delete_plugin(admin).await?;
                }
            }
        }
        Ok(())
    }
}

impl ConfigDaemon {
    /// Returns the next steps towards these interfaces. `progress` is that of the drain.
    pub(crate) fn next_steps(
        &mut self,
        generation: i64,
        interfaces: &[Value],
        progress: &str,
        fails: bool,
    ) -> Vec<DaemonStep> {
        if std::mem::take(&mut self.is_down) {
            return vec![DaemonStep::Boot];
        }
        let wanted = nics::count_vfs(interfaces);
        let changes_vfs = nics::changes_vfs(&self.interfaces, interfaces);
        let mut steps = Vec::new();
        if generation != self.read {
            (self.read, self.retries) = (generation, 0);
            steps.push(DaemonStep::Report("InProgress", self.interfaces.clone()));
        }
        let loops = self.behavior == DaemonBehavior::LoopWith(wanted);
        let reboots = loops || self.behavior == DaemonBehavior::Reboot;
        if generation == self.applied || self.retries == RETRIES {
            return steps;
        }
        if changes_vfs && !self.is_asking {
            self.is_asking = progress == IDLE;
            steps.extend(self.is_asking.then_some(DaemonStep::Ask(if reboots {
                REBOOT
            } else {
                DRAIN
            })));
            return steps;
        }
        // Config daemon 1.5 withdraws its request, but only before the drain begins.
        let needs_drain = self.is_asking && (self.keeps_request || changes_vfs || progress != IDLE);
        if needs_drain
            && (progress != COMPLETE || self.behavior == DaemonBehavior::HangWith(wanted))
        {
            return steps;
        }
        steps.push(DaemonStep::ReplacePlugin);
        if needs_drain && (loops || reboots && self.retries == 0) {
            (self.is_down, self.retries) = (true, self.retries + 1);
            steps.push(DaemonStep::ShutDown);
        } else if fails {
            // The config daemon deletes the virtual functions, and reports no error. The node stays
            // drained.
            (self.interfaces, self.retries) = (Vec::new(), self.retries + 1);
            steps.push(DaemonStep::Report("InProgress", Vec::new()));
        } else {
            (self.interfaces, self.applied) = (interfaces.to_vec(), generation);
            steps.extend(std::mem::take(&mut self.is_asking).then_some(DaemonStep::Ask(IDLE)));
            steps.extend([
                DaemonStep::Report("Succeeded", interfaces.to_vec()),
                DaemonStep::Offer,
            ]);
        }
        steps
    }

    async fn perform(&mut self, admin: &User, state: &Value, step: DaemonStep) -> Result<()> {
        let name = text(state, "/metadata/name");
        self.steps += 1;
        match step {
            DaemonStep::Report(sync_status, interfaces) => {
                let nics = nics::reported(&state["status"]["interfaces"], &interfaces);
                let status = json!({ "syncStatus": sync_status, "interfaces": nics });
                if self.is_old {
                    admin.merge_status(NODE_STATE, name, &status).await?;
                    return Ok(());
                }
                apply_report(admin, state, status).await
            }
            DaemonStep::Ask(what) => set_drain_request(admin, name, what).await,
            DaemonStep::ReplacePlugin => self.replace_plugin(admin, name).await,
            DaemonStep::ShutDown => set_ready(admin, name, false).await,
            DaemonStep::Boot => {
                let status = json!({ "nodeInfo": { "bootID": self.steps.to_string() } });
                admin.merge_status(NODE, name, &status).await?;
                set_ready(admin, name, true).await
            }
            DaemonStep::Offer => {
                // The kubelet keeps a resource that has gone, without devices.
                self.offered.values_mut().for_each(|count| *count = 0);
                self.offered.extend(nics::resources(&self.interfaces)?);
                for (resource, count) in &self.offered {
                    offer(admin, name, resource, *count).await?;
                }
                Ok(())
            }
        }
    }

    /// Deletes the pod that [`Self::replace_plugin`] has created.
    async fn delete_plugin(&mut self, admin: &User) -> Result<()> {
        if let Some(old) = self.plugin.take()
            && admin.get(POD, &old).await?.is_some()
        {
            admin.delete(POD, &old).await?;
        }
        Ok(())
    }

    /// Deletes the pod of the device plugin, and creates the next one as its DaemonSet does.
    async fn replace_plugin(&mut self, admin: &User, node: &str) -> Result<()> {
        let name = format!("sriov-device-plugin-{node}-{}", self.steps);
        self.delete_plugin(admin).await?;
        self.plugin = Some(format!("{NAMESPACE}/{name}"));
        let pod = json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": { "name": name, "namespace": NAMESPACE, "labels": { "app": "sriov-device-plugin" } },
            "spec": { "nodeName": node, "terminationGracePeriodSeconds": 0, "containers": [{ "name": "plugin", "image": "plugin" }] },
        });
        admin.create(&pod).await.map(drop)
    }
}
