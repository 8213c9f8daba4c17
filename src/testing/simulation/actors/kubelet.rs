//! Everything that keeps the Node and the pods of one server current: the kubelet, the node
//! controller, the DaemonSet controller and the scheduler.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use serde_json::{Value, json};
use tokio::{
    task::spawn_local,
    time::{Instant, timeout_at},
};
use tokio_util::task::AbortOnDropHandle;

use super::{
    agents::{self, AGENTS, SILENT, is_agent},
    daemon::ConfigDaemon,
    installation,
    offers::{self, RunningPlugin},
    server::{DrainUse, Membership, Server, ServerFault},
};
use crate::testing::{
    fake_api::FakeWriter,
    simulation::{
        checks::harm,
        objects::{
            CONFIG_DAEMON, DAEMON_SETS, DEVICE_PLUGIN, NODES, ObjectFields, PODS, RESOURCE_PREFIX,
            WAIT_FOR_CONFIG, annotation_patch, interface, is_workload, now_text, owner,
        },
        world::World,
    },
};

pub(crate) struct Kubelet {
    world: Rc<World>,
    server: Rc<Server>,
    booted_at: Option<Instant>,
    /// The running config daemon, with the name of its pod.
    daemon: Option<(String, AbortOnDropHandle<()>)>,
    plugin: Option<RunningPlugin>,
    /// The pods whose init container has run since the last boot.
    initialized: BTreeSet<String>,
    /// The due time of each step that this pass waits for. A step that a pass does not ask for
    /// loses its time.
    timers: BTreeMap<String, Instant>,
    earlier_timers: BTreeMap<String, Instant>,
}

impl Kubelet {
    pub(crate) async fn run(world: Rc<World>, server: Rc<Server>) {
        let mut kubelet = Self {
            world,
            server: Rc::clone(&server),
            booted_at: None,
            daemon: None,
            plugin: None,
            initialized: BTreeSet::new(),
            timers: BTreeMap::new(),
            earlier_timers: BTreeMap::new(),
        };
        loop {
            kubelet.earlier_timers = std::mem::take(&mut kubelet.timers);
            let changed = server.next_change();
            kubelet.sync();
            match kubelet.timers.values().min() {
                Some(next) => drop(timeout_at(*next, changed).await),
                None => changed.await,
            }
        }
    }

    fn sync(&mut self) {
        if self.server.truth().is_down() {
            self.sync_while_down();
        }
        let node = self.world.node(&self.server);
        let pods = self.world.pods_on(&self.server.name);
        if node.is_null() {
            // Kubernetes keeps the pods of a deleted Node for longer than a kubelet needs to
            // register.
            if !self.server.truth().is_down() {
                return;
            }
            for pod in &pods {
                self.writer().delete(PODS, &key(pod), Some(0));
            }
            return;
        }
        self.sync_labels(&node);
        self.sync_taint(&node);
        self.sync_daemon_sets(&node, &pods);
        if self.server.truth().is_down() {
            return;
        }
        let is_ready = self.has_run_for("network", self.server.pace.network_start);
        self.set_ready(if is_ready { "True" } else { "False" });
        self.sync_programs(&pods);
        for pod in &pods {
            self.sync_pod(pod);
        }
        self.sync_offers();
        self.sync_workload(&node, &pods);
        if self.world.platform.has_agents {
            self.sync_agents(&pods);
        }
        self.lose_setting();
    }

    fn sync_while_down(&mut self) {
        self.sync_programs(&[]);
        let is_noticed = self.world.node(&self.server).condition("Ready")["status"] == "Unknown";
        if !is_noticed && self.is_due("notice", 40..=50) {
            self.set_ready("Unknown");
            self.stop_pods();
        }
        let boots_at = self.server.truth().boots_at;
        let is_unplugged = self.server.truth().is_unplugged;
        let is_member = self.server.truth().membership == Membership::Member;
        if is_member && !is_unplugged && self.has_reached("boot", boots_at.unwrap()) {
            self.boot();
        }
    }

    fn boot(&mut self) {
        self.world.journal.detail(&self.server.name, "has booted");
        self.server.change(|truth| {
            truth.boots_at = None;
            truth.has_iommu = truth.boots_with_iommu;
            for nic in &mut truth.nics {
                nic.total_vfs = nic.next_total_vfs;
            }
            truth.run_boot_service();
        });
        self.booted_at = Some(Instant::now());
        self.initialized.clear();
        self.writer().create(
            NODES,
            installation::node(&self.world, &self.server, &now_text()),
        );
        let status = json!({ "nodeInfo": { "bootID": self.world.unique_name("boot") } });
        self.writer().merge_status(NODES, &self.server.name, status);
        offers::publish(&self.world, &self.server, None);
        self.stop_pods();
    }

    fn sync_labels(&mut self, node: &Value) {
        let has_driver = self.has_run_for("driver", self.server.pace.driver_start);
        let has_daemon = has_driver && !self.server.truth().is_excluded;
        let labels = installation::changing_labels(&self.world, &self.server, has_daemon);
        if labels
            .iter()
            .any(|(key, value)| node.label(key) != value.unwrap_or_default())
        {
            let patch = json!({ "metadata": { "labels": labels } });
            self.world
                .api
                .writer("labeler")
                .merge(NODES, node.name(), &patch);
        }
    }

    fn sync_taint(&self, node: &Value) {
        if node.is_cordoned() == node["spec"]["taints"].is_null() {
            let taint = json!({ "key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule", "timeAdded": now_text() });
            let patch = json!({ "spec": { "taints": node.is_cordoned().then_some([taint]) } });
            let writer = self.world.api.writer("node-controller");
            writer.merge(NODES, node.name(), &patch);
        }
    }

    fn sync_daemon_sets(&mut self, node: &Value, pods: &[Arc<Value>]) {
        let daemon_sets = self.world.api.list(DAEMON_SETS);
        let selecting: Vec<_> = daemon_sets
            .iter()
            .filter(|it| installation::selects(it, node))
            .collect();
        for daemon_set in &selecting {
            let has_pod = pods.iter().any(|pod| owner(pod)["uid"] == daemon_set.uid());
            if !has_pod && self.is_due(daemon_set.uid(), 0..=2) {
                let name =
                    self.world
                        .unique_name(&format!("{}-{}", daemon_set.name(), node.name()));
                self.writer().create(
                    PODS,
                    installation::daemon_pod(daemon_set, &name, node.name()),
                );
            }
        }
        let own_pods = pods.iter().filter(|pod| !is_agent(pod));
        for pod in own_pods.filter(|pod| owner(pod)["kind"] == "DaemonSet") {
            let is_current = selecting.iter().any(|daemon_set| {
                let template = &daemon_set["spec"]["template"]["spec"];
                owner(pod)["uid"] == daemon_set.uid()
                    && pod["spec"]["containers"] == template["containers"]
            });
            if !is_current
                && !is_terminating(pod)
                && self.is_due(&format!("delete {}", pod.name()), 0..=2)
            {
                self.writer().delete(PODS, &key(pod), None);
            }
        }
    }

    /// Stops the config daemon and the device plugin, unless their pods are among these and still
    /// run.
    fn sync_programs(&mut self, pods: &[Arc<Value>]) {
        let runs = |name: &str| {
            pods.iter()
                .any(|pod| pod.name() == name && !is_terminating(pod))
        };
        self.plugin.take_if(|plugin| !runs(&plugin.pod));
        if self.daemon.take_if(|(pod, _)| !runs(pod)).is_some() {
            self.server.change(|truth| truth.has_daemon_since = None);
        }
    }

    fn sync_pod(&mut self, pod: &Value) {
        let name = pod.name();
        let app = pod.label("app");
        if is_terminating(pod) {
            let seconds = if owner(pod)["kind"] == "DaemonSet" {
                1..=6
            } else if self.server.pace.has_slow_pods {
                100..=280
            } else {
                1..=60
            };
            if self.is_due(&format!("stop {name}"), seconds) {
                self.writer().delete(PODS, &key(pod), Some(0));
            }
            return;
        }
        if agents::lacks_image(pod) {
            return;
        }
        if !pod["spec"]["initContainers"].is_null() && !self.initialized.contains(name) {
            if self.is_due(&format!("initialize {name}"), 1..=5) {
                self.initialized.insert(name.to_owned());
                self.writer()
                    .merge(PODS, &key(pod), &annotation_patch(WAIT_FOR_CONFIG, "true"));
                self.server.change_host(|_| {});
            }
            return;
        }
        // A pod that requests a VF starts only if it gets one.
        let mut nic = None;
        if !pod.is("Ready")
            && let Some(resource) = requested_resource(pod)
        {
            nic = self
                .plugin
                .as_ref()
                .and_then(|it| it.find_nic(&self.server, resource));
            if nic.is_none() {
                return;
            }
        }
        let seconds = match app {
            CONFIG_DAEMON => 5..=50,
            SILENT => 25..=25,
            _ => 2..=12,
        };
        if pod.is("Ready")
            || pod.has_annotation(WAIT_FOR_CONFIG)
            || !self.is_due(&format!("start {name}"), seconds)
        {
            return;
        }
        self.set_pod_ready(pod, "True");
        if let Some(nic) = nic {
            if app == SILENT {
                let networks = agents::network_status(&self.server.truth().nics[nic]);
                self.writer().merge(PODS, &key(pod), &networks);
            }
            self.server.change(|truth| {
                truth.nics[nic].users.insert(name.to_owned());
                if truth.drain_use == DrainUse::Unfinished && self.world.platform.has_old_daemons()
                {
                    truth.started_during_change.insert(name.to_owned());
                }
            });
        } else if app == DEVICE_PLUGIN {
            harm::check_plugin_start(&self.world, &self.server, pod);
            self.plugin = Some(RunningPlugin::start(&self.world, &self.server, pod));
        } else if app == CONFIG_DAEMON {
            let daemon = ConfigDaemon::run(
                Rc::clone(&self.world),
                Rc::clone(&self.server),
                pod["spec"]["containers"][0]["args"].items().to_vec(),
            );
            self.daemon = Some((name.to_owned(), AbortOnDropHandle::new(spawn_local(daemon))));
            self.server
                .change(|truth| truth.has_daemon_since = Some(Instant::now()));
        }
    }

    fn sync_offers(&mut self) {
        let wanted = self
            .plugin
            .as_ref()
            .map(|plugin| plugin.devices(&self.world, &self.server));
        if wanted.unwrap_or_default() != self.server.truth().offered && self.is_due("offer", 1..=12)
        {
            offers::publish(&self.world, &self.server, self.plugin.as_ref());
        }
    }

    /// Keeps one pod with a VF and one without on the node.
    fn sync_workload(&mut self, node: &Value, pods: &[Arc<Value>]) {
        if node.is_cordoned() {
            return;
        }
        let has_pod = |with_vf: bool| {
            pods.iter()
                .any(|pod| is_workload(pod) && requested_resource(pod).is_some() == with_vf)
        };
        let resource = self.server.truth().offered.keys().next().cloned();
        if resource.is_some() && !has_pod(true) && self.is_due("schedule", 10..=60) {
            let pod = installation::workload_pod(&self.world, &self.server, resource.as_deref());
            self.writer().create(PODS, pod);
        }
        if !has_pod(false) && self.is_due("schedule without a VF", 10..=60) {
            let pod = installation::workload_pod(&self.world, &self.server, None);
            self.writer().create(PODS, pod);
        }
    }

    /// Keeps one pod of each agent on the node, also if the node is cordoned.
    fn sync_agents(&mut self, pods: &[Arc<Value>]) {
        let Some(resource) = self.server.truth().offered.keys().next().cloned() else {
            return;
        };
        for app in AGENTS {
            if pods.iter().all(|pod| pod.label("app") != app) && self.is_due(app, 0..=2) {
                let pod = agents::pod(&self.world, &self.server, app, &resource);
                self.writer().create(PODS, pod);
            }
        }
    }

    fn lose_setting(&mut self) {
        let server = Rc::clone(&self.server);
        let state = self.world.state(&self.server);
        let truth = server.truth();
        if truth.fault != Some(ServerFault::LosesSetting) || truth.work.is_open {
            return;
        }
        let configured = truth.nics.iter().enumerate().find_map(|(index, nic)| {
            let entry = interface(&state["spec"], &nic.address());
            (!entry.is_null() && !nic.differs(entry)).then_some((index, entry))
        });
        drop(truth);
        if let Some((index, entry)) = configured
            && self.is_due("lose", 180..=300)
        {
            self.world.journal.detail(&server.name, "loses a setting");
            server.change_host(|truth| {
                truth.nics[index].lose_setting(entry);
                truth.record_setback();
                truth.record_relapse();
            });
        }
    }

    fn set_ready(&self, status: &str) {
        if self.world.node(&self.server).condition("Ready")["status"] != status {
            let ready =
                json!({ "type": "Ready", "status": status, "lastTransitionTime": now_text() });
            self.writer()
                .merge_status(NODES, &self.server.name, json!({ "conditions": [ready] }));
        }
    }

    fn stop_pods(&self) {
        for pod in self.world.pods_on(&self.server.name) {
            if pod.is("Ready") {
                self.set_pod_ready(&pod, "False");
            }
        }
    }

    fn set_pod_ready(&self, pod: &Value, status: &str) {
        let conditions = ["Ready", "PodReadyToStartContainers"].map(
            |type_| json!({ "type": type_, "status": status, "lastTransitionTime": now_text() }),
        );
        self.writer().merge_status(
            PODS,
            &key(pod),
            json!({ "phase": "Running", "conditions": conditions }),
        );
    }

    /// Returns true if the last boot ended at least this long ago.
    fn has_run_for(&mut self, step: &str, time: Duration) -> bool {
        self.booted_at
            .is_none_or(|at| self.has_reached(step, at + time))
    }

    /// Returns true if the passes have asked for this step for a random time in the range.
    fn is_due(&mut self, step: &str, seconds: RangeInclusive<u64>) -> bool {
        let due = self
            .earlier_timers
            .get(step)
            .copied()
            .unwrap_or_else(|| Instant::now() + self.server.random.seconds(seconds));
        self.has_reached(step, due)
    }

    /// Returns true if the time has come. Otherwise, plans a pass for that time.
    fn has_reached(&mut self, step: &str, due: Instant) -> bool {
        if due > Instant::now() {
            self.timers.insert(step.to_owned(), due);
        }
        due <= Instant::now()
    }

    fn writer(&self) -> FakeWriter<'_> {
        self.world.api.writer("kubelet")
    }
}

/// Returns the name of a pod in the collection of all namespaces.
pub(crate) fn key(pod: &Value) -> String {
    format!("{}/{}", pod["metadata"]["namespace"].text(), pod.name())
}

fn is_terminating(pod: &Value) -> bool {
    pod["metadata"]["deletionTimestamp"].is_string()
}

pub(crate) fn requested_resource(pod: &Value) -> Option<&str> {
    let limits = pod["spec"]["containers"][0]["resources"]["limits"].as_object()?;
    limits
        .keys()
        .map(String::as_str)
        .find(|name| name.starts_with(RESOURCE_PREFIX))
}
