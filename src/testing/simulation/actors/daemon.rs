//! The config daemon of a server. It takes the steps of the upstream program, including those that
//! lead nowhere.

use std::{collections::BTreeSet, future::pending, rc::Rc, sync::Arc, time::Duration};

use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::{
    agents,
    kubelet::key,
    nic::{Nic, NicGlitch, is_vfio},
    operator::DaemonVersion,
    server::{BootService, DrainUse, Server, ServerFault, ServerTruth, SpecWork},
};
use crate::testing::{
    fake_api::FakeWriter,
    simulation::{
        checks::harm,
        objects::{
            CURRENT_STATE, DESIRED_STATE, DEVICE_PLUGIN, DRAIN_COMPLETE, DRAIN_REQUIRED, EVENTS,
            IDLE, NAMESPACE, NODE_REQUEST, NODES, ObjectFields, PODS, REBOOT_REQUIRED, STATES,
            WAIT_FOR_CONFIG, annotation_patch, interface, now_text,
        },
        world::World,
    },
};

/// The longest wait for a pod of the device plugin.
const PLUGIN_TIMEOUT: Duration = Duration::from_secs(120);
pub(super) const REBOOT_LIMIT: &str =
    "reached maximum number of allowed reboots (5) while trying to configure node";
const FIRST_BACKOFF: Duration = Duration::from_millis(5);
const LONGEST_BACKOFF: Duration = Duration::from_secs(1000);

/// One process of the config daemon.
pub(crate) struct ConfigDaemon {
    world: Rc<World>,
    pub(super) server: Rc<Server>,
    pub(super) version: DaemonVersion,
    has_firmware_plugin: bool,
    uses_systemd: bool,
    /// The number outlasts a node state that is created again.
    applied_generation: u64,
    /// A spec has needed the kernel arguments for the IOMMU. No later spec takes them back.
    wants_iommu: bool,
}

/// The next reason to reconcile, beside a change of the node state.
enum Requeue {
    Never,
    /// The config daemon looks at the host every 30 seconds.
    Poll,
    /// The same, while the config daemon waits for its drain.
    Drain,
    Backoff,
}

impl ConfigDaemon {
    pub(crate) async fn run(world: Rc<World>, server: Rc<Server>, arguments: Vec<Value>) {
        let version = if world.platform.is_mixed && server.random.percent(50) {
            DaemonVersion::V1_7
        } else {
            world.platform.daemons
        };
        world
            .journal
            .count(format!("server: with config daemon {version:?}"));
        let mut daemon = Self {
            world,
            server,
            version,
            has_firmware_plugin: !arguments.contains(&"--disable-plugins=mellanox".into()),
            uses_systemd: arguments.contains(&"--use-systemd-service".into()),
            applied_generation: 0,
            wants_iommu: false,
        };
        if !daemon.uses_systemd && daemon.server.truth().boot_service.is_some() {
            daemon.server.change(|truth| truth.boot_service = None);
        }
        let mut backoff = FIRST_BACKOFF;
        loop {
            let state = daemon.state();
            let host_changes = daemon.server.truth().host_changes;
            let requeue = daemon.reconcile(&state).await;
            let is_asleep = matches!(requeue, Requeue::Never);
            daemon
                .server
                .change(|truth| truth.work.is_asleep = is_asleep);
            backoff = match requeue {
                Requeue::Backoff => LONGEST_BACKOFF.min(backoff * 2),
                Requeue::Never | Requeue::Poll | Requeue::Drain => FIRST_BACKOFF,
            };
            let server = &daemon.server;
            let changed = async {
                server
                    .wait_until(|| trigger(&daemon.state()) != trigger(&state))
                    .await;
                sleep(server.pace.reaction).await;
            };
            let requeued = async {
                match requeue {
                    Requeue::Never => pending().await,
                    Requeue::Backoff => sleep(backoff).await,
                    // A poll without a change of the host has no effect, so the simulation skips
                    // it.
                    Requeue::Poll | Requeue::Drain => {
                        server
                            .wait_until(|| server.truth().host_changes != host_changes)
                            .await;
                        sleep(server.random.seconds(0..=30)).await;
                    }
                }
            };
            tokio::select! {
                biased;
                () = changed => {}
                () = requeued => {}
                () = daemon.report_wait(&state), if matches!(requeue, Requeue::Drain) => {}
            }
        }
    }

    async fn reconcile(&mut self, state: &Value) -> Requeue {
        if !state.has_annotation(CURRENT_STATE) || !state.has_annotation(DESIRED_STATE) {
            return Requeue::Never;
        }
        let spec = &state["spec"];
        let has_drifted = self.wants_iommu && !self.server.truth().has_iommu
            || any_nic(&self.server, spec, |nic, entry| {
                !entry.is_null() && nic.differs(entry)
            });
        let has_request =
            self.version == DaemonVersion::V1_7 && state.annotation(DESIRED_STATE) != IDLE;
        if self.applied_generation == state.generation() && !has_drifted && !has_request {
            self.stay_idle(state);
            return Requeue::Poll;
        }
        self.server.change(|truth| {
            let spec = (state.uid().to_owned(), state.generation());
            if truth.work.spec != spec {
                truth.work = SpecWork {
                    spec,
                    ..SpecWork::default()
                };
            }
            // With other plugins, the config daemon makes another kind of attempt.
            if truth.work.has_firmware_plugin != self.has_firmware_plugin {
                truth.work.has_firmware_plugin = self.has_firmware_plugin;
                (truth.work.setbacks, truth.work.own_boots) = (0, 0);
            }
            truth.work.is_open = true;
        });
        self.report(
            state,
            "InProgress",
            state["status"]["lastSyncError"].clone(),
        );
        self.wants_iommu |= needs_iommu(spec);
        self.run_host_tools().await;
        // The kernel arguments precede the request, so that any boot applies them.
        if self.wants_iommu && self.server.truth().fault != Some(ServerFault::IgnoresBootSettings) {
            self.server.change(|truth| truth.boots_with_iommu = true);
        }
        let mut needed = needed_request(&self.server, spec, self.has_firmware_plugin);
        if self.uses_systemd {
            self.write_boot_service(spec);
            if needed != IDLE || self.boot_result().is_none() {
                needed = REBOOT_REQUIRED;
            }
        }
        let needs_reboot =
            needed == REBOOT_REQUIRED || self.wants_iommu && !self.server.truth().has_iommu;
        match self.wait_for_drain(state, needs_reboot || needed != IDLE, needs_reboot) {
            Some(requeue) => requeue,
            None => self.apply(state, needs_reboot).await,
        }
    }

    /// Stores the spec for the next boot. A new spec removes the result of the last one.
    fn write_boot_service(&self, spec: &Value) {
        self.server.change(|truth| {
            truth.boot_service.take_if(|service| service.spec != *spec);
            truth.boot_service.get_or_insert_with(|| BootService {
                spec: spec.clone(),
                result: None,
            });
        });
    }

    fn boot_result(&self) -> Option<Result<(), &'static str>> {
        self.server.truth().boot_service.as_ref()?.result
    }

    /// Takes the time between the report `InProgress` and the request. The config daemon does not
    /// read its node state again meanwhile.
    async fn run_host_tools(&self) {
        if self.server.pace.has_slow_tools {
            let sets_arguments = self.wants_iommu && !self.server.truth().has_iommu;
            let seconds = if sets_arguments { 20..=90 } else { 2..=4 };
            sleep(self.server.random.seconds(seconds)).await;
        }
    }

    /// Reports changes of PFs. The config daemon neither corrects the VFs of its report nor ends a
    /// request here.
    fn stay_idle(&self, state: &Value) {
        let without_vfs = |nics: &Value| {
            let mut nics = nics.items().to_vec();
            for nic in &mut nics {
                nic["Vfs"] = Value::Null;
            }
            nics
        };
        let status = &state["status"];
        let is_first_and_empty = state.generation() == 1 && state["spec"]["interfaces"].is_null();
        if is_first_and_empty {
            self.report(state, "Succeeded", Value::Null);
        } else if without_vfs(&self.nic_reports()) != without_vfs(&status["interfaces"]) {
            self.report(
                state,
                status["syncStatus"].text(),
                status["lastSyncError"].clone(),
            );
        }
        if !state["spec"]["interfaces"].is_null() {
            self.unblock_plugin();
        }
        if is_first_and_empty || status["syncStatus"] == "Succeeded" {
            self.server.change(ServerTruth::record_idle);
        } else {
            self.note("abandons its work");
            self.server.change(|truth| truth.is_failing = true);
        }
    }

    /// Requests a drain if the change needs one. Returns `None` if the config daemon may change the
    /// NICs.
    fn wait_for_drain(
        &self,
        state: &Value,
        needs_drain: bool,
        needs_reboot: bool,
    ) -> Option<Requeue> {
        let request = state.annotation(DESIRED_STATE);
        let progress = state.annotation(CURRENT_STATE);
        if state.is_in_drain() {
            // A drain for a reboot evicts more pods, so the latest version ends the other drain
            // first.
            if needs_reboot && request != REBOOT_REQUIRED && self.version > DaemonVersion::V1_6 {
                self.request_after(state, IDLE);
                return Some(Requeue::Drain);
            }
            return (progress != DRAIN_COMPLETE).then_some(Requeue::Drain);
        }
        if self.world.intent().disables_drain {
            return None;
        }
        if needs_drain {
            self.server.change(|truth| {
                truth.work.requests += u32::from(request == IDLE);
                truth.is_failing |= truth.work.requests > 2;
                truth.drain_requests += 1;
                truth.drain_use = DrainUse::Unfinished;
            });
            self.request_after(
                state,
                if needs_reboot {
                    REBOOT_REQUIRED
                } else {
                    DRAIN_REQUIRED
                },
            );
            return Some(Requeue::Drain);
        }
        // Only version 1.5 withdraws a request that it no longer needs.
        (request != IDLE && self.version != DaemonVersion::V1_5).then_some(Requeue::Never)
    }

    async fn apply(&mut self, state: &Value, needs_reboot: bool) -> Requeue {
        let spec = &state["spec"];
        let is_old = self.world.platform.has_old_daemons();
        self.server.change(|truth| {
            truth.work.attempts += 1;
            truth.is_failing |= truth.work.attempts > 3;
            truth.work.skips_drain = !state.is_in_drain() && self.world.intent().disables_drain;
        });
        // One reading of the host decides about the drain, and about the NICs that change.
        let nics = self.server.truth().nics.clone();
        if !is_old {
            self.restart_plugin().await;
        }
        if needs_reboot && !self.count_reboot(state) {
            self.note("gives up its reboots");
            self.report(state, "Failed", REBOOT_LIMIT.into());
            self.server.change(ServerTruth::record_setback);
            return Requeue::Never;
        }
        if needs_reboot {
            self.reboot(spec).await;
            return pending().await;
        }
        if !self.uses_systemd && !self.configure_nics(spec, &nics).await {
            self.note("fails to configure a NIC");
            self.server.change(ServerTruth::record_setback);
            if self.version == DaemonVersion::V1_5 {
                self.report(state, "Failed", "cannot configure sriov interfaces".into());
            }
            return Requeue::Backoff;
        }
        if is_old {
            self.restart_plugin().await;
        } else if !spec["interfaces"].is_null() {
            let is_waiting = || {
                self.plugin_pods()
                    .iter()
                    .any(|pod| pod.has_annotation(WAIT_FOR_CONFIG))
            };
            timeout(PLUGIN_TIMEOUT, self.server.wait_until(is_waiting))
                .await
                .ok();
            self.unblock_plugin();
        }
        let is_drained = [state, &self.state()]
            .iter()
            .any(|it| it.annotation(CURRENT_STATE) == DRAIN_COMPLETE)
            || self.server.truth().is_uncordoned_early;
        if is_drained && self.server.truth().drain_use == DrainUse::Unfinished {
            self.server
                .change(|truth| truth.drain_use = DrainUse::Configured);
        }
        self.request(IDLE);
        sleep(self.server.random.seconds(0..=8)).await;
        self.applied_generation = state.generation();
        self.server.change(|truth| truth.counted_reboots = (0, 0));
        if let Some(Err(error)) = self.boot_result() {
            self.report(state, "Failed", error.into());
            self.server.change(ServerTruth::record_setback);
            return Requeue::Poll;
        }
        self.report(state, "Succeeded", Value::Null);
        self.server.change(|truth| {
            truth.applied_spec = spec.clone();
            truth.replaced_specs.clear();
            truth.record_idle();
        });
        Requeue::Poll
    }

    /// Changes the NICs in turn. Returns false if one fails, which leaves that NIC without VFs.
    async fn configure_nics(&self, spec: &Value, nics: &[Nic]) -> bool {
        let server = &self.server;
        for (index, nic) in nics.iter().enumerate() {
            let entry = interface(spec, &nic.address());
            let has_work = if entry.is_null() {
                nic.num_vfs() > 0
            } else {
                nic.differs(entry)
            };
            let is_missing = nic.glitch == Some(NicGlitch::Missing);
            if is_missing && has_work && entry.is_null() {
                server.change(|truth| truth.nics[index].has_forgotten_vfs = true);
            }
            if !has_work || is_missing {
                continue;
            }
            let hangs = || server.truth().fault == Some(ServerFault::Hangs);
            if hangs() {
                self.note("hangs");
                server.change(ServerTruth::record_setback);
                server.wait_until(|| !hangs()).await;
            }
            harm::check_nic_change(&self.world, server, index);
            sleep(server.pace.per_nic).await;
            let keeps_open_vf = nic.keeps_open_vf(entry);
            if !keeps_open_vf {
                self.wait_for_release(index).await;
            }
            // A pod can have started during the work.
            harm::check_nic_change(&self.world, server, index);
            let has_succeeded = server.change(|truth| {
                let nic = &mut truth.nics[index];
                let users = nic.users.clone();
                nic.reset();
                let fails = truth.fault == Some(ServerFault::Fails)
                    || truth.fault == Some(ServerFault::FailsForOldName)
                        && entry["name"] != nic.present_name();
                let has_succeeded = entry.is_null() || !fails && nic.configure(entry);
                if keeps_open_vf && has_succeeded {
                    nic.users = users;
                }
                nic.had_vfs = !entry.is_null() && (nic.had_vfs || has_succeeded);
                has_succeeded
            });
            if !has_succeeded {
                return false;
            }
        }
        true
    }

    /// Waits like Linux, which removes no VF that a process has open through `vfio-pci`.
    async fn wait_for_release(&self, nic: usize) {
        let holders = || agents::find_holders(&self.world, &self.server, nic);
        if holders().is_empty() {
            return;
        }
        self.note("waits for a pod with an open VF");
        // The operator does not help here, so the administrator follows `explain node`.
        let needs_help = self.world.platform.has_old_daemons() || !self.state().is_in_drain();
        let mut deleted = BTreeSet::new();
        while !holders().is_empty() {
            // The successor of a pod can take the VF again.
            for pod in holders() {
                if needs_help && deleted.insert(key(&pod)) {
                    let kubectl = self.world.api.writer("kubectl");
                    kubectl.delete(PODS, &key(&pod), None);
                }
            }
            if !holders().is_empty() {
                self.server.next_change().await;
            }
        }
    }

    /// Returns false if version 1.7 has rebooted the node too often for this generation.
    fn count_reboot(&self, state: &Value) -> bool {
        self.version < DaemonVersion::V1_7
            || self.server.change(|truth| {
                let (generation, count) = &mut truth.counted_reboots;
                if std::mem::replace(generation, state.generation()) != state.generation() {
                    *count = 0;
                }
                *count += 1;
                *count <= 5
            })
    }

    async fn reboot(&self, spec: &Value) {
        self.note("reboots the node");
        self.server.change(|truth| {
            truth.drain_use = DrainUse::Rebooted;
            truth.work.own_boots += 1;
            if truth.fault == Some(ServerFault::IgnoresBootSettings) {
                return truth.record_setback();
            }
            truth.boots_with_iommu |= self.wants_iommu;
            for nic in &mut truth.nics {
                let entry = interface(spec, &nic.address());
                let next = next_firmware(nic, entry, self.has_firmware_plugin);
                nic.next_total_vfs = next.unwrap_or(nic.total_vfs);
            }
        });
        let event = json!({
            "apiVersion": "v1", "kind": "Event",
            "metadata": { "name": self.world.unique_name(&self.server.name), "namespace": NAMESPACE },
            "involvedObject": { "kind": "SriovNetworkNodeState", "namespace": NAMESPACE, "name": self.server.name, "uid": self.state().uid() },
            "reason": "RebootNode", "message": "Reboot node has been initiated", "type": "Normal",
            "firstTimestamp": now_text(), "lastTimestamp": now_text(), "count": 1,
        });
        self.writer().create(EVENTS, event);
        sleep(Duration::from_secs(2)).await;
        harm::check_reboot(&self.world, &self.server);
        self.server.reboot();
    }

    /// Deletes the pods of the device plugin, and waits until they are gone.
    async fn restart_plugin(&self) {
        for pod in self.plugin_pods() {
            let name = format!("{NAMESPACE}/{}", pod.name());
            self.writer().delete(PODS, &name, None);
            let is_gone = || self.world.api.read(PODS, &name).is_none();
            timeout(PLUGIN_TIMEOUT, self.server.wait_until(is_gone))
                .await
                .ok();
        }
    }

    fn unblock_plugin(&self) {
        for pod in self.plugin_pods() {
            if pod.has_annotation(WAIT_FOR_CONFIG) {
                let name = format!("{NAMESPACE}/{}", pod.name());
                self.writer()
                    .merge(PODS, &name, &annotation_patch(WAIT_FOR_CONFIG, Value::Null));
            }
        }
    }

    fn request(&self, what: &str) {
        self.request_after(&self.state(), what);
    }

    /// Writes a request. The node state gets it only if `read`, the version that the config daemon
    /// has read, has another one.
    fn request_after(&self, read: &Value, what: &str) {
        let name = &self.server.name;
        self.writer()
            .merge(NODES, name, &annotation_patch(NODE_REQUEST, what));
        if read.annotation(DESIRED_STATE) != what {
            self.writer()
                .merge(STATES, name, &annotation_patch(DESIRED_STATE, what));
        }
    }

    fn plugin_pods(&self) -> Vec<Arc<Value>> {
        let mut pods = self.world.pods_on(&self.server.name);
        pods.retain(|pod| pod.label("app") == DEVICE_PLUGIN);
        pods
    }

    pub(super) fn state(&self) -> Arc<Value> {
        self.world.state(&self.server)
    }

    pub(super) fn writer(&self) -> FakeWriter<'_> {
        self.world.api.writer("config-daemon")
    }

    fn note(&self, what: &str) {
        let journal = &self.world.journal;
        journal.detail(&self.server.name, format_args!("the config daemon {what}"));
        journal.count(format!("phase: config daemon {what}"));
    }
}

/// Returns the request with which a config daemon that has just started answers a spec.
pub(crate) fn needed_request(
    server: &Server,
    spec: &Value,
    has_firmware_plugin: bool,
) -> &'static str {
    let changes_firmware =
        |nic: &Nic, entry: &Value| next_firmware(nic, entry, has_firmware_plugin).is_some();
    let changes_vfs =
        |nic: &Nic, entry: &Value| nic.num_vfs() > 0 && (entry.is_null() || nic.differs(entry));
    if needs_iommu(spec) && !server.truth().has_iommu || any_nic(server, spec, changes_firmware) {
        REBOOT_REQUIRED
    } else if any_nic(server, spec, changes_vfs) {
        DRAIN_REQUIRED
    } else {
        IDLE
    }
}

/// Returns the number of VFs that the firmware of a NIC must get.
fn next_firmware(nic: &Nic, entry: &Value, has_firmware_plugin: bool) -> Option<u64> {
    let wanted = entry["numVfs"].as_u64()?;
    (has_firmware_plugin && nic.is_mellanox() && wanted != nic.total_vfs).then_some(wanted)
}

/// Returns true if `test` is true for a NIC and its entry in the spec, which can be null.
fn any_nic(server: &Server, spec: &Value, test: impl Fn(&Nic, &Value) -> bool) -> bool {
    let truth = server.truth();
    truth
        .found_nics()
        .any(|nic| test(nic, interface(spec, &nic.address())))
}

/// Returns the parts of a node state whose change makes the config daemon reconcile.
fn trigger(state: &Value) -> (&str, u64, &Value) {
    (
        state.uid(),
        state.generation(),
        &state["metadata"]["annotations"],
    )
}

fn needs_iommu(spec: &Value) -> bool {
    spec["interfaces"]
        .items()
        .iter()
        .flat_map(|nic| nic["vfGroups"].items())
        .any(is_vfio)
}
