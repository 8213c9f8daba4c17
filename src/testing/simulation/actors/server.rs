//! A simulated server, and the truth about it. Its kubelet and its config daemon change the truth,
//! and the checks read it.

use std::{
    cell::{Ref, RefCell},
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use serde_json::Value;
use tokio::{
    sync::{Notify, futures::Notified},
    time::Instant,
};

use super::nic::{Nic, NicGlitch};
use crate::testing::simulation::{
    checks::delays::HARMLESS_ABSENCE, objects::interface, random::Random,
};

/// The time for which the operator may still show a trouble that has ended.
const AFTERMATH: Duration = Duration::from_secs(120);
/// The same after a loop of lost settings. Only 30 calm minutes show its end, and a reboot can
/// begin them again.
const LOOP_AFTERMATH: Duration = Duration::from_secs(3600);

pub(crate) struct Server {
    pub(crate) name: String,
    pub(crate) pace: ServerPace,
    pub(crate) random: Random,
    truth: RefCell<ServerTruth>,
    /// A watch channel would wake its receivers in a random order.
    changed: Notify,
}

/// The times that a server needs. A slow server is healthy.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ServerPace {
    pub(crate) boot: Duration,
    /// After a boot, the Node is not ready for this time, but the config daemon starts.
    pub(crate) network_start: Duration,
    /// After a boot, a driver container takes away the label of the config daemon for this time.
    pub(crate) driver_start: Duration,
    /// The config daemon notices a change of its node state after this time.
    pub(crate) reaction: Duration,
    pub(crate) per_nic: Duration,
    /// The pods of users need minutes to stop.
    pub(crate) has_slow_pods: bool,
    /// The config daemon needs seconds to compare the host with a spec, and far longer if it sets
    /// kernel arguments.
    pub(crate) has_slow_tools: bool,
}

impl ServerPace {
    /// The times of the server in the recordings.
    pub(crate) const RECORDED: Self = Self {
        boot: Duration::from_secs(85),
        network_start: Duration::ZERO,
        driver_start: Duration::ZERO,
        reaction: Duration::from_secs(2),
        per_nic: Duration::from_secs(15),
        has_slow_pods: false,
        has_slow_tools: false,
    };
}

/// A lasting defect of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServerFault {
    /// Each change of a NIC fails.
    Fails,
    /// A change of a NIC does not end.
    Hangs,
    /// The boot loader ignores new kernel arguments and the firmware keeps its settings, so that
    /// the node reboots in a loop.
    IgnoresBootSettings,
    /// A NIC loses a setting some minutes after each success.
    LosesSetting,
    /// The device plugin offers one VF less of each resource.
    OffersTooFew,
    /// A device plugin or a DRA driver that starts offers no VF.
    OffersNothing,
    /// A change of a NIC fails while the spec has another name for it.
    FailsForOldName,
    /// The boot service of systemd mode fails, as on Debian.
    LacksBootScript,
}

/// The files of systemd mode on a host.
pub(crate) struct BootService {
    pub(crate) spec: Value,
    /// The result of the last boot with this spec.
    pub(crate) result: Option<Result<(), &'static str>>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Membership {
    #[default]
    Member,
    /// The server can join the cluster later.
    Spare,
    /// The server joins when an upgrade needs it.
    Reserved,
    /// The Node is deleted, and the server does not return.
    Removed,
}

/// The use that the config daemon has made of the last drain that it has requested.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum DrainUse {
    /// The config daemon waits for the drain, still works, or has never got the drain.
    #[default]
    Unfinished,
    Rebooted,
    /// The config daemon has applied a spec on the drained node, and has ended the drain.
    Configured,
}

#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct ServerTruth {
    pub(crate) nics: Vec<Nic>,
    pub(crate) fault: Option<ServerFault>,
    /// The end of the boot, if the server is down.
    pub(crate) boots_at: Option<Instant>,
    pub(crate) is_unplugged: bool,
    /// An administrator has taken away the label of the config daemon.
    pub(crate) is_excluded: bool,
    pub(crate) membership: Membership,
    /// The keys of the labels that the Node lacks by accident.
    pub(crate) lost_labels: &'static [&'static str],
    /// The zone whose label an administrator has removed, while the operator may wait for its
    /// return.
    pub(crate) former_zone: Option<&'static str>,
    /// The server was at rest when an accident began, and has had no reason to change since.
    pub(crate) has_only_accident: bool,
    /// The cluster had no other Node when the last drain of this one was complete.
    pub(crate) was_drained_alone: bool,
    /// Somebody else has uncordoned the Node after the evictions of its current drain.
    pub(crate) is_uncordoned_early: bool,
    /// The beginning of a cordon that a person or another program has set.
    pub(crate) foreign_cordon_since: Option<Instant>,
    /// A person has handed that cordon over to the operator.
    pub(crate) is_handed_over: bool,
    pub(crate) has_exchanged_names: bool,
    /// The number of times that the config daemon has requested a drain.
    pub(crate) drain_requests: u32,
    pub(crate) drain_use: DrainUse,
    /// The pods that got a VF during a change, because an old config daemon kept the device plugin.
    pub(crate) started_during_change: BTreeSet<String>,
    /// The last spec with which the config daemon has succeeded, or null.
    pub(crate) applied_spec: Value,
    /// The specs that a newer one has replaced since that success.
    pub(crate) replaced_specs: Vec<Value>,
    /// The last program that has started to offer the VFs is the DRA driver.
    pub(crate) runs_dra: bool,
    /// The running device plugin or DRA driver offers none of the VFs.
    pub(crate) is_plugin_blind: bool,
    pub(crate) has_iommu: bool,
    pub(crate) boots_with_iommu: bool,
    /// The number of devices that the node offers of each resource.
    pub(crate) offered: BTreeMap<String, u64>,
    /// The most devices that the node has ever offered of each resource.
    pub(crate) most_offered: BTreeMap<String, u64>,
    /// The time since which the device plugin omits VFs that it has offered.
    pub(crate) omits_vfs_since: Option<Instant>,
    /// Counts the changes that the config daemon finds only by polling.
    pub(crate) host_changes: u64,
    pub(crate) has_daemon_since: Option<Instant>,
    /// The last time at which NICs have got other names or addresses for good.
    pub(crate) rebuilt_at: Option<Instant>,
    /// The resources that have shrunk because NICs have exchanged their names, each with its former
    /// number of VFs.
    pub(crate) lost_by_rename: BTreeMap<String, u64>,
    pub(crate) boot_service: Option<BootService>,
    /// The generation and the number of reboots that the config daemon 1.7 stores on the host.
    pub(crate) counted_reboots: (u64, u32),
    pub(crate) work: SpecWork,
    /// The config daemon has really failed or stalled, and has not succeeded since.
    pub(crate) is_failing: bool,
    failed_at: Option<Instant>,
    /// The number of disturbances that last now.
    pub(crate) disturbances: u32,
    /// The config daemon has not finished since the last disturbance.
    pub(crate) is_recovering: bool,
    recovered_at: Option<Instant>,
}

/// The work of the config daemon on one spec.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct SpecWork {
    /// The uid and the generation of the node state.
    pub(crate) spec: (String, u64),
    /// The config daemon may change firmware.
    pub(crate) has_firmware_plugin: bool,
    pub(crate) is_open: bool,
    /// The config daemon works without a drain, because drains are turned off.
    pub(crate) skips_drain: bool,
    /// The number of reboots that have interrupted the work.
    pub(crate) boots: u32,
    /// The number of reboots that the config daemon has begun since somebody else began one.
    pub(crate) own_boots: u32,
    pub(crate) attempts: u32,
    pub(crate) requests: u32,
    /// The number of attempts that a fault has defeated.
    pub(crate) setbacks: u32,
    /// The config daemon no longer needs the drain that it has requested, and does nothing until
    /// its node state changes.
    pub(crate) is_asleep: bool,
    /// The number of times that the server has lost a setting.
    pub(crate) relapses: u32,
    /// The last time that the server lost a setting in a loop.
    pub(crate) looped_at: Option<Instant>,
}

impl Server {
    pub(crate) fn new(name: String, nics: Vec<Nic>, pace: ServerPace, random: Random) -> Self {
        let truth = ServerTruth {
            nics,
            is_recovering: true,
            ..ServerTruth::default()
        };
        Self {
            name,
            pace,
            random,
            truth: RefCell::new(truth),
            changed: Notify::new(),
        }
    }

    pub(crate) fn truth(&self) -> Ref<'_, ServerTruth> {
        self.truth.borrow()
    }

    /// Changes the truth, and wakes the programs of the server.
    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut ServerTruth) -> T) -> T {
        self.wake();
        change(&mut self.truth.borrow_mut())
    }

    /// Changes the truth in a way that the config daemon finds at its next poll.
    pub(crate) fn change_host(&self, change: impl FnOnce(&mut ServerTruth)) {
        self.change(|truth| {
            truth.host_changes += 1;
            change(truth);
        });
    }

    pub(crate) fn wake(&self) {
        self.changed.notify_waiters();
    }

    /// Returns a future that ends at the next change of the truth or of an object of this server.
    pub(crate) fn next_change(&self) -> Notified<'_> {
        self.changed.notified()
    }

    pub(crate) async fn wait_until(&self, is_done: impl Fn() -> bool) {
        while !is_done() {
            self.next_change().await;
        }
    }

    /// Shuts the server down. It loses its VFs, and boots again.
    pub(crate) fn reboot(&self) {
        self.change(|truth| {
            truth.boots_at = Some(Instant::now() + self.pace.boot);
            if truth.work.is_open {
                truth.work.boots += 1;
                // The operator cannot tell a second reboot for one spec from a loop.
                truth.is_failing |= truth.work.boots > 1;
            }
            for nic in &mut truth.nics {
                nic.reset();
                nic.is_up = false;
            }
        });
    }

    /// Reboots the server without a request of its config daemon.
    pub(crate) fn cut_power(&self) {
        self.change(|truth| {
            truth.record_trouble();
            truth.is_failing |= truth.is_down();
            truth.work.own_boots = 0;
        });
        self.reboot();
    }

    /// Switches the server off, and takes it out of the cluster.
    pub(crate) fn leave(&self, membership: Membership) {
        self.cut_power();
        self.change(|truth| truth.membership = membership);
    }
}

impl ServerTruth {
    pub(crate) fn is_down(&self) -> bool {
        self.boots_at.is_some()
    }

    /// Returns true if the server does not take part in rollouts until a person acts.
    pub(crate) fn is_away(&self) -> bool {
        self.is_unplugged || self.is_excluded
    }

    /// Returns the NICs that the config daemon finds.
    pub(crate) fn found_nics(&self) -> impl Iterator<Item = &Nic> {
        self.nics
            .iter()
            .filter(|nic| nic.glitch != Some(NicGlitch::Missing))
    }

    /// Configures the NICs during a boot in systemd mode.
    pub(crate) fn run_boot_service(&mut self) {
        let Some(service) = &mut self.boot_service else {
            return;
        };
        let configure = |nic: &mut Nic| {
            let entry = interface(&service.spec, &nic.address());
            entry.is_null() || nic.configure(entry)
        };
        service.result = Some(if self.fault == Some(ServerFault::LacksBootScript) {
            Err("pre: failed to run OnNodeStateChange to update the plugin status exit status 2")
        } else if self.nics.iter_mut().all(configure) {
            Ok(())
        } else {
            Err("pre: failed to apply configuration: cannot configure sriov interfaces")
        });
    }

    /// Records that a fault gives the server a reason to change.
    pub(crate) fn record_trouble(&mut self) {
        self.is_recovering = true;
        self.has_only_accident = false;
    }

    pub(crate) fn set_plugin_blind(&mut self, is_blind: bool) {
        if std::mem::replace(&mut self.is_plugin_blind, is_blind) {
            self.failed_at = Some(Instant::now());
        }
    }

    pub(crate) fn set_omits_vfs(&mut self, omits: bool) {
        if self.has_lasting_loss() {
            self.failed_at = Some(Instant::now());
        }
        self.omits_vfs_since = (omits && !self.most_offered.is_empty()).then(Instant::now);
    }

    fn has_lasting_loss(&self) -> bool {
        self.omits_vfs_since
            .is_some_and(|since| since.elapsed() >= HARMLESS_ABSENCE)
    }

    pub(crate) fn record_setback(&mut self) {
        self.work.setbacks += 1;
        self.is_failing = true;
    }

    /// Records the loss of a setting, or of the driver of a VF.
    pub(crate) fn record_relapse(&mut self) {
        self.work.relapses += 1;
        if self.is_repeating() || self.work.relapses >= 3 {
            self.work.looped_at = Some(Instant::now());
        }
    }

    /// Records that a person accepts the VFs that are left after an exchange of names.
    pub(crate) fn accept_loss(&mut self) {
        self.lost_by_rename.clear();
        self.failed_at = Some(Instant::now());
    }

    /// Records that the config daemon has no work left.
    pub(crate) fn record_idle(&mut self) {
        self.work.is_open = false;
        if !self.is_away() && std::mem::take(&mut self.is_failing) {
            self.failed_at = Some(Instant::now());
        }
        if self.disturbances == 0 && std::mem::take(&mut self.is_recovering) {
            self.recovered_at = Some(Instant::now());
        }
    }

    /// Returns true if a fault makes the server repeat its steps without end.
    pub(crate) fn is_repeating(&self) -> bool {
        self.work.setbacks >= 3
    }

    /// Returns true if the operator has no reason to call the server `Degraded`.
    pub(crate) fn is_healthy(&self) -> bool {
        let is_calm = |at: Instant| at.elapsed() >= LOOP_AFTERMATH;
        !self.is_failing
            && !self.is_plugin_blind
            && !self.has_lasting_loss()
            && is_over(self.failed_at)
            && self.work.looped_at.is_none_or(is_calm)
    }

    /// Returns true if the server does only what its spec demands.
    pub(crate) fn is_undisturbed(&self) -> bool {
        self.is_healthy() && !self.is_recovering && is_over(self.recovered_at)
    }
}

fn is_over(trouble_ended: Option<Instant>) -> bool {
    trouble_ended.is_none_or(|at| at.elapsed() >= AFTERMATH)
}
