//! Tests the judge with the versions of one node, at exact times.

mod conditions;

use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::*;
use crate::{
    api::annotations::{
        ALLOCATION_MOVE, CANARY_SINCE, CURRENT_STATE, DESIRED_STATE, DRAIN_DOUBT, STATE,
    },
    rules::{
        drain::REBOOT_REQUIRED,
        model::{NodeSummary, daemon_settings::DaemonSettings},
        node::config_daemon::failures::{FAILED_ATTEMPTS, LOOP_DRAINS},
        rollout::{
            hold::CanaryProgress,
            stored::{AWAY_UNTIL, KEEP_UNTIL, NodeStateSummary},
            terms::{DaemonReport, NodePhase, NodeWait, WaitReason},
        },
    },
};

const SETTINGS: JudgeSettings<'_> = JudgeSettings {
    timeout: Some(Duration::from_mins(30)),
    prefix: Some("example.com"),
    daemon: None,
};

/// A node whose history the leader follows. It has finished its first spec an hour before the
/// time 0.
struct Followed {
    node: Value,
    state: Value,
    history: NodeHistory,
    settings: JudgeSettings<'static>,
    /// The hold that the next conditions name.
    hold: Option<&'static NodeWait>,
}

fn at(seconds: i64) -> Timestamp {
    Timestamp::from_second(3600 + seconds).unwrap()
}

fn summaries(node: &Value, state: &Value) -> (NodeSummary, NodeStateSummary) {
    (
        serde_json::from_value(node.clone()).unwrap(),
        NodeStateSummary::of(state).unwrap(),
    )
}

impl Followed {
    fn new() -> Self {
        let group = json!({"resourceName": "fast", "vfRange": "0-3", "policyName": "p", "deviceType": "netdevice"});
        let wanted = json!({"name": "ens1", "pciAddress": "a", "numVfs": 4, "vfGroups": [group]});
        let vfs: Vec<_> = (0..4)
            .map(|id| json!({"vfID": id, "pciAddress": format!("a.{id}"), "driver": "iavf"}))
            .collect();
        let nic =
            json!({"name": "ens1", "pciAddress": "a", "numVfs": 4, "totalvfs": 8, "Vfs": vfs});
        let node = json!({
            "metadata": {},
            "status": {"nodeInfo": {"bootID": "0"}, "allocatable": {"cpu": "2", "example.com/fast": "4"}},
        });
        let state = json!({
            "metadata": {"generation": 1, "creationTimestamp": at(-3600)},
            "spec": {"interfaces": [wanted]}, "status": {"syncStatus": "Succeeded", "interfaces": [nic]},
        });
        Self::of(node, state, -3600)
    }

    fn of(node: Value, state: Value, seconds: i64) -> Self {
        let first = summaries(&node, &state);
        let history = NodeHistory::recover(&first.0, &first.1, Some(at(seconds)));
        let mut followed = Self {
            node,
            state,
            history,
            settings: SETTINGS,
            hold: None,
        };
        followed.verdict(seconds);
        followed
    }

    /// Returns a node whose config daemon has begun with a new spec at the time 0.
    fn working() -> Self {
        let mut followed = Self::new();
        followed.change(0, &json!({"metadata": {"generation": 2}}));
        followed.report(0, "InProgress");
        followed
    }

    fn verdict(&mut self, seconds: i64) -> NodeVerdict {
        let (node, state) = summaries(&self.node, &self.state);
        self.history
            .judge(&node, &state, self.settings, at(seconds))
    }

    /// Returns the subjects that the checks find.
    fn findings(&mut self, seconds: i64) -> Vec<String> {
        let verdict = self.verdict(seconds);
        let (node, state) = summaries(&self.node, &self.state);
        let checked = crate::rules::rollout::checks::CheckedNode {
            name: "a",
            node: &node,
            state: &state,
            verdict: &verdict,
            lost_pods: &[],
            is_drain_blocked: false,
            now: at(seconds),
            command: crate::rules::rollout::checks::CommandFacts::default(),
        };
        checked
            .findings()
            .into_iter()
            .map(|it| it.subject)
            .collect()
    }

    fn phase(&mut self, seconds: i64) -> NodePhase {
        self.verdict(seconds).phase
    }

    fn change(&mut self, seconds: i64, patch: &Value) {
        json_patch::merge(&mut self.state, patch);
        self.verdict(seconds);
    }

    fn report(&mut self, seconds: i64, status: &str) {
        self.change(seconds, &json!({"status": {"syncStatus": status}}));
    }

    fn report_nic(&mut self, seconds: i64, field: &str, value: Value) {
        self.state["status"]["interfaces"][0][field] = value;
        self.verdict(seconds);
    }

    fn set_group(&mut self, seconds: i64, field: &str, value: &str) {
        self.state["spec"]["interfaces"][0]["vfGroups"][0][field] = value.into();
        self.verdict(seconds);
    }

    fn report_drivers(&mut self, seconds: i64, driver: &str) {
        let vfs = self.state["status"]["interfaces"][0]["Vfs"].as_array_mut();
        for vf in vfs.unwrap() {
            vf["driver"] = driver.into();
        }
        self.verdict(seconds);
    }

    fn mark(&mut self, seconds: i64) {
        let annotations = json!({CANARY_SINCE: at(seconds)});
        self.change(seconds, &json!({"metadata": {"annotations": annotations}}));
    }

    fn drain(&mut self, seconds: i64, request: &str, progress: &str) {
        let annotations = json!({DESIRED_STATE: request, CURRENT_STATE: progress});
        self.change(seconds, &json!({"metadata": {"annotations": annotations}}));
    }

    fn offer(&mut self, seconds: i64, count: u32) {
        self.node["status"]["allocatable"]["example.com/fast"] = count.to_string().into();
        self.verdict(seconds);
    }

    fn set_ready(&mut self, seconds: i64, status: &str) {
        let ready = json!({"type": "Ready", "status": status, "lastTransitionTime": at(seconds)});
        self.node["status"]["conditions"] = json!([ready]);
        self.verdict(seconds);
    }

    fn boot(&mut self, seconds: i64) {
        self.node["status"]["nodeInfo"]["bootID"] = seconds.to_string().into();
        self.verdict(seconds);
    }

    /// The config daemon loses or regains its label.
    fn set_away(&mut self, seconds: i64, is_away: bool) {
        let until = is_away.then_some(at(7200));
        let annotations = json!({KEEP_UNTIL: until, AWAY_UNTIL: until});
        self.change(seconds, &json!({"metadata": {"annotations": annotations}}));
    }

    /// Returns the message of `Degraded`, if it is True. A canary must fail at the same time.
    fn degraded(&mut self, seconds: i64) -> Option<String> {
        let verdict = self.verdict(seconds);
        let degraded = verdict.wanted_conditions("a", None, None).remove(2);
        let has_failed = matches!(verdict.canary_progress(), CanaryProgress::Failed { .. });
        assert_eq!(has_failed, degraded.status, "{verdict:?}");
        degraded.status.then_some(degraded.message)
    }

    /// Writes the conditions, and replaces the leader. The config daemon has written last at
    /// `reported`.
    fn change_leader(&mut self, seconds: i64, reported: i64) {
        let verdict = self.verdict(seconds);
        let (_, state) = summaries(&self.node, &self.state);
        let conditions = verdict.conditions_of("a", &state, self.hold, None, at(seconds));
        self.state["status"]["conditions"] = json!(conditions);
        self.state["metadata"]["managedFields"] = json!([
            {"manager": "sriov-operator", "time": at(0)},
            {"manager": "daemon", "subresource": "status", "time": at(reported)},
            {"manager": "sriov-operator-status", "subresource": "status", "time": at(seconds)},
        ]);
        *self = Self::of(self.node.clone(), self.state.clone(), seconds);
    }
}

#[test]
fn each_phase_has_its_own_name_and_ends_in_a_failure_if_it_has_a_limit() {
    for phase in NodePhase::ALL {
        assert_eq!(NodePhase::parse(phase.name()), Some(phase));
        assert!(phase.at_timeout().is_none_or(NodePhase::is_failure));
    }
}

#[test]
fn only_a_config_daemon_that_has_to_work_can_stall() {
    use NodePhase::{Configuring, Draining, Failing, Ready, Stalled};
    let idle = "Idle";
    let required = "Drain_Required";
    for (request, progress, status, before, after) in [
        (idle, idle, "Succeeded", Ready, Ready),
        (idle, idle, "InProgress", Configuring, Stalled),
        (required, "Draining", "InProgress", Draining, Draining),
        (
            required,
            "DrainComplete",
            "InProgress",
            Configuring,
            Stalled,
        ),
        (idle, idle, "Failed", Failing, Failing),
    ] {
        let mut node = Followed::working();
        node.drain(0, request, progress);
        node.report(0, status);
        assert_eq!(node.phase(1799), before, "{progress} {status}");
        assert_eq!(node.phase(1800), after, "{progress} {status}");
    }
}

#[test]
fn a_node_without_its_config_daemon_is_in_a_rollout_only_while_others_wait_for_it() {
    let mut retired = Followed::new();
    retired.set_away(0, true);
    assert!(!retired.verdict(1).is_in_rollout());

    let mut busy = Followed::working();
    busy.set_away(1, true);
    assert_eq!(busy.phase(3000), NodePhase::Away);
    busy.change(
        7200,
        &json!({"metadata": {"annotations": {AWAY_UNTIL: null}}}),
    );
    assert!(!busy.verdict(7200).is_in_rollout());
}

/// The label of a driver container is missing for minutes after each boot.
#[test]
fn the_return_of_the_config_daemon_is_a_step() {
    let mut node = Followed::working();
    node.set_away(100, true);
    node.set_away(1700, false);
    assert_eq!(node.degraded(3499), None);
    assert!(node.degraded(3500).is_some());
}

#[test]
fn a_link_may_be_missing_for_a_minute_after_a_change() {
    let mut node = Followed::working();
    node.report_nic(0, "linkAdminState", json!("up"));
    node.report_nic(0, "linkSpeed", json!("-1 Mb/s"));
    node.report(0, "Succeeded");
    assert_eq!(node.findings(59), [""; 0]);
    assert_eq!(node.findings(60), ["a (ens1 has no link)"]);
}

#[test]
fn a_spec_counts_as_applied_only_after_an_answer_of_the_config_daemon() {
    for leader_changes_at in [1, 20] {
        let mut node = Followed::new();
        node.change(0, &json!({"metadata": {"generation": 2}}));
        node.change_leader(leader_changes_at, -100);
        assert_eq!(node.verdict(100).report, DaemonReport::Outdated);
        assert_eq!(node.degraded(1799), None);
        assert!(node.degraded(1800).unwrap().contains("has not read"));

        // The config daemon answers while no replica leads.
        node.change_leader(1900, 1901);
        assert_eq!(node.verdict(1902).report, DaemonReport::Applied);
        assert_eq!(node.degraded(1902), None);
    }
}

#[test]
fn a_new_installation_gives_the_nodes_of_the_earlier_one_the_whole_timeout() {
    let earlier = Followed::working();
    let mut state = earlier.state;
    state["metadata"]["managedFields"] = json!([{"manager": "daemon", "time": at(-3000)}]);
    let mut node = Followed::of(earlier.node, state, 0);
    assert_eq!(node.degraded(1799), None);
    assert!(node.degraded(1800).is_some());
}

#[test]
fn neither_a_new_leader_nor_new_names_of_vfs_are_progress() {
    let mut node = Followed::working();
    // Pods that start and stop change the names of VFs.
    node.state["status"]["interfaces"][0]["Vfs"][0]["name"] = "eth0".into();
    node.change_leader(200, 200);
    node.change_leader(1000, 200);
    assert_eq!(node.degraded(1799), None);
    assert!(node.degraded(1800).unwrap().contains("no progress"));
}

#[test]
fn slow_hardware_is_no_failure() {
    let mut one_attempt = Followed::working();
    one_attempt.history.record_plugin_pod(at(5));
    assert_eq!(one_attempt.degraded(1799), None);
    assert!(one_attempt.degraded(1800).is_some());

    let mut more_vfs = Followed::working();
    for step in 1..10 {
        more_vfs.report_nic(step * 1700, "numVfs", json!(4 + step));
        assert_eq!(more_vfs.degraded(step * 1700 + 1699), None);
    }
}

#[test]
fn repeated_attempts_are_a_failure_until_the_spec_changes() {
    let mut node = Followed::working();
    for attempt in 0..FAILED_ATTEMPTS {
        assert_eq!(node.degraded(30), None, "{attempt}");
        node.history.record_plugin_pod(at(30));
    }
    let failure = node.degraded(30).unwrap();
    assert!(failure.contains("keeps failing"), "{failure}");
    node.change_leader(31, 0);
    assert_eq!(node.degraded(32), Some(failure));
    node.change(40, &json!({"metadata": {"generation": 3}}));
    assert_eq!(node.degraded(41), None);
}

#[test]
fn a_failure_outlasts_each_disturbance_but_ends_with_a_success() {
    let mut node = Followed::working();
    node.report(10, "Failed");
    node.report(11, "InProgress");
    node.set_ready(20, "Unknown");
    node.change_leader(21, 11);
    node.boot(30);
    node.set_ready(30, "True");
    node.set_away(31, true);
    node.set_away(40, false);
    assert_eq!(node.phase(41), NodePhase::Failing);
    node.report(50, "Succeeded");
    assert_eq!(node.phase(50), NodePhase::Ready);
}

#[test]
fn a_reboot_lasts_until_the_node_is_ready() {
    let mut node = Followed::working();
    node.drain(1, REBOOT_REQUIRED, "DrainComplete");
    node.set_ready(50, "False");
    node.boot(100);
    node.drain(110, "Idle", "Idle");
    node.report(111, "Succeeded");
    assert_eq!(node.phase(200), NodePhase::Rebooting);
    node.set_ready(201, "True");
    assert_eq!(node.phase(201), NodePhase::Ready);
}

#[test]
fn only_reboots_that_change_nothing_are_a_loop() {
    let rebooted = || {
        let mut node = Followed::working();
        node.drain(1, REBOOT_REQUIRED, "DrainComplete");
        node.boot(100);
        assert_eq!(node.degraded(101), None);
        node
    };
    let mut looping = rebooted();
    looping.boot(200);
    assert!(looping.degraded(201).unwrap().contains("reboots in a loop"));
    looping.change_leader(201, 0);
    looping.boot(300);
    assert!(looping.degraded(301).unwrap().contains("reboots in a loop"));

    let mut new_firmware = rebooted();
    new_firmware.report_nic(120, "totalvfs", json!(16));
    new_firmware.boot(200);
    assert_eq!(new_firmware.degraded(201), None);

    let mut new_plugin = rebooted();
    for disables_mellanox_plugin in [true, false] {
        new_plugin.settings.daemon = Some(DaemonSettings {
            disables_mellanox_plugin,
            ..DaemonSettings::default()
        });
        new_plugin.verdict(150);
    }
    new_plugin.boot(200);
    assert_eq!(new_plugin.degraded(201), None);

    let mut corrected = rebooted();
    corrected.change(150, &json!({"metadata": {"generation": 3}}));
    corrected.boot(200);
    corrected.boot(300);
    assert_eq!(corrected.degraded(301), None);
}

#[test]
fn a_reboot_for_the_earlier_spec_is_no_part_of_a_loop() {
    for (is_drained, changes_leader) in [(false, false), (true, true)] {
        let mut node = Followed::working();
        if is_drained {
            node.drain(0, REBOOT_REQUIRED, "DrainComplete");
        }
        node.change(0, &json!({"metadata": {"generation": 3}}));
        if changes_leader {
            node.change_leader(10, -10);
        }
        node.boot(100);
        node.boot(200);
        assert_eq!(node.degraded(201), None);
        node.boot(300);
        assert_eq!(node.phase(301), NodePhase::RebootLoop);
    }
}

#[test]
fn an_outage_that_began_before_the_drain_is_no_part_of_a_loop() {
    let mut node = Followed::working();
    node.drain(1, REBOOT_REQUIRED, "Idle");
    node.set_ready(10, "Unknown");
    node.drain(20, REBOOT_REQUIRED, "DrainComplete");
    node.boot(100);
    node.set_ready(100, "True");
    node.boot(200);
    assert_eq!(node.degraded(201), None);
    node.boot(300);
    assert_eq!(node.phase(301), NodePhase::RebootLoop);
}

#[test]
fn a_command_knows_a_reboot_that_began_before_the_spec() {
    let mut node = Followed::working();
    node.set_ready(50, "False");
    node.change_leader(51, 0);
    node.state["metadata"]["generation"] = 3.into();
    let mut read = Followed::of(node.node, node.state, 52);
    assert_eq!(read.phase(52), NodePhase::Rebooting);
}

#[test]
fn drains_after_each_success_are_a_loop_until_the_settings_last() {
    let mut node = Followed::new();
    let mut seconds = 0;
    for _ in 0..LOOP_DRAINS {
        assert_eq!(node.degraded(seconds), None);
        node.report_nic(seconds, "numVfs", json!(0));
        node.report(seconds + 1, "InProgress");
        node.drain(seconds + 2, "Drain_Required", "Draining");
        node.drain(seconds + 3, "Drain_Required", "DrainComplete");
        node.report_nic(seconds + 4, "numVfs", json!(4));
        node.drain(seconds + 5, "Idle", "DrainComplete");
        node.report(seconds + 5, "Succeeded");
        node.drain(seconds + 6, "Idle", "Idle");
        seconds += 100;
    }
    let failure = node.degraded(seconds).unwrap();
    assert!(failure.contains("numVfs: 0 -> 4"), "{failure}");
    node.change_leader(seconds, seconds - 95);
    let last_step = seconds - 94;
    assert_eq!(node.phase(last_step + 1799), NodePhase::DrainLoop);
    assert_eq!(node.phase(last_step + 1800), NodePhase::Ready);
}

#[test]
fn repairs_without_a_drain_are_a_loop_unless_a_boot_explains_them() {
    for (boots, expected) in [(false, NodePhase::DrainLoop), (true, NodePhase::Ready)] {
        let mut node = Followed::new();
        for seconds in (0..).step_by(100).take(LOOP_DRAINS as usize) {
            if boots {
                node.boot(seconds + 1);
            }
            node.report_nic(seconds + 2, "numVfs", json!(0));
            node.report(seconds + 2, "InProgress");
            node.report_nic(seconds + 3, "numVfs", json!(4));
            node.report(seconds + 3, "Succeeded");
        }
        assert_eq!(node.phase(400), expected);
    }
}

#[test]
fn a_missing_nic_stalls_only_a_canary() {
    let mut node = Followed::new();
    node.report_nic(0, "pciAddress", json!("b"));
    assert_eq!(node.phase(5000), NodePhase::Incomplete);
    node.change(
        5000,
        &json!({"metadata": {"annotations": {CANARY_SINCE: at(0)}}}),
    );
    assert_eq!(node.phase(6799), NodePhase::Differing);
    assert!(node.degraded(6800).unwrap().contains(CANARY_SINCE));
}

#[test]
fn a_node_with_fewer_devices_than_vfs_is_ready_but_one_without_any_fails() {
    let configured = |offered| {
        let mut node = Followed::working();
        node.set_group(0, "deviceType", "vfio-pci");
        node.report_drivers(0, "vfio-pci");
        node.offer(1, offered);
        node.report(10, "Succeeded");
        node
    };
    let mut fewer = configured(3);
    assert_eq!(fewer.phase(69), NodePhase::Offering);
    let verdict = fewer.verdict(70);
    assert_eq!(verdict.canary_progress(), CanaryProgress::Ready);
    assert_eq!(fewer.findings(70), ["a (offers 3 of 4 VFs of fast)"]);

    let mut none = configured(0);
    assert_eq!(none.phase(1809), NodePhase::Offering);
    assert!(none.degraded(1810).unwrap().contains("does not offer"));
    none.offer(1900, 4);
    assert_eq!(none.phase(1900), NodePhase::Ready);
}

#[test]
fn a_further_edit_does_not_excuse_the_loss_of_a_canary() {
    for (is_canary_at_loss, passes) in [(true, false), (false, true)] {
        let mut node = Followed::new();
        if is_canary_at_loss {
            node.mark(0);
        }
        node.offer(10, 1);
        node.mark(100);
        node.change_leader(101, -3600);
        let progress = node.verdict(2000).canary_progress();
        assert_eq!(progress == CanaryProgress::Ready, passes, "{progress:?}");
    }
}

#[test]
fn the_offer_of_an_earlier_spec_is_not_expected_of_a_smaller_one() {
    let mut node = Followed::working();
    node.set_group(0, "vfRange", "0-1");
    node.report(10, "Succeeded");
    node.offer(20, 1);
    assert_eq!(node.degraded(4000), None);
}

#[test]
fn a_reverted_change_that_has_drained_the_node_is_no_loss() {
    let mut node = Followed::working();
    node.set_group(0, "vfRange", "0-1");
    node.drain(1, "Drain_Required", "DrainComplete");
    node.set_group(2, "vfRange", "0-3");
    node.offer(3, 2);
    node.drain(4, "Idle", "Idle");
    node.report(5, "Succeeded");
    assert!(node.verdict(4000).lost.is_empty());
}

#[test]
fn the_way_out_of_a_loss_warns_of_the_drain_for_externally_managed_nics() {
    for is_external in [false, true] {
        let mut node = Followed::new();
        node.state["spec"]["interfaces"][0]["externallyManaged"] = is_external.into();
        node.offer(10, 1);
        let message = node.degraded(2000).unwrap();
        assert_eq!(message.contains("which drains"), is_external, "{message}");
    }
}

/// In systemd mode, the config daemon keeps the text of an error until the next result.
#[test]
fn an_error_that_is_older_than_the_spec_is_no_failure() {
    let mut node = Followed::working();
    let failed = json!({"status": {"syncStatus": "Failed", "lastSyncError": "no"}});
    node.change(10, &failed);
    node.report(11, "InProgress");
    assert!(node.degraded(12).is_some(), "it tries the same spec again");
    node.change(13, &failed);
    node.change(20, &json!({"metadata": {"generation": 3}}));
    assert_eq!(node.degraded(21), None);
    node.report(22, "InProgress");
    assert_eq!(node.degraded(23), None);
    node.change_leader(23, 22);
    assert_eq!(node.degraded(24), None);
    assert_eq!(node.phase(2000), NodePhase::Stalled);
    node.change_leader(2000, 22);
    assert_eq!(node.phase(2001), NodePhase::Stalled);
    node.change(2100, &failed);
    assert_eq!(node.phase(2101), NodePhase::Failing);
}

#[test]
fn with_disable_drain_a_request_that_waits_does_not_stop_the_config_daemon() {
    use NodePhase::{Configuring, RebootLoop, WaitingForDrain};
    for (skips_drains, first, last) in [
        (false, WaitingForDrain, WaitingForDrain),
        (true, Configuring, RebootLoop),
    ] {
        let mut node = Followed::working();
        node.settings.daemon = Some(DaemonSettings {
            disables_drain: skips_drains,
            ..DaemonSettings::default()
        });
        node.drain(1, REBOOT_REQUIRED, "Idle");
        assert_eq!(node.phase(2), first);
        // Like a command, the next history does not know the config.
        node.change_leader(3, 0);
        assert_eq!(node.phase(4), first);
        node.boot(100);
        node.boot(200);
        assert_eq!(node.phase(201), last);
    }
}

#[test]
fn a_config_daemon_that_waits_for_the_end_of_a_move_does_not_stall() {
    let mut node = Followed::working();
    node.node["metadata"]["annotations"] = json!({ALLOCATION_MOVE: "Start", STATE: "Idle"});
    node.drain(0, "Idle", "DrainComplete");
    assert_eq!(node.phase(1800), NodePhase::Moving);
    node.node["metadata"]["annotations"][ALLOCATION_MOVE] = Value::Null;
    node.drain(1800, "Idle", "Idle");
    assert_eq!(node.degraded(3599), None);
    assert!(node.degraded(3600).is_some());
}

#[test]
fn a_vf_without_a_driver_in_a_success_is_no_difference() {
    let mut node = Followed::working();
    node.state["status"]["interfaces"][0]["Vfs"][0]["driver"] = Value::Null;
    node.report(10, "Succeeded");
    assert_eq!(node.phase(2000), NodePhase::Ready);
}

static PAUSE: std::sync::LazyLock<NodeWait> =
    std::sync::LazyLock::new(|| NodeWait::new(WaitReason::Paused, "a pool pauses the rollout"));

#[test]
fn a_node_that_has_lost_its_vfs_is_degraded_while_its_drain_is_held() {
    for request in ["Drain_Required", REBOOT_REQUIRED] {
        let mut node = Followed::working();
        node.drain(0, request, "Idle");
        node.boot(100);
        node.report_nic(110, "numVfs", 0.into());
        assert_eq!(node.degraded(5000), None);
        for seconds in [5000, 5100] {
            node.hold = Some(&PAUSE);
            node.change_leader(seconds, 110);
            assert!(node.degraded(seconds).unwrap().contains("lost its VFs"));
        }
        node.change_leader(5200, 110);
        assert_eq!(node.phase(5200), NodePhase::WaitingWithoutVfs);
    }
}

#[test]
fn a_held_node_that_offers_nothing_is_degraded_after_the_timeout() {
    let mut node = Followed::working();
    node.drain(0, "Drain_Required", "Idle");
    node.hold = Some(&PAUSE);
    node.change_leader(10, 0);
    assert_eq!(node.degraded(5000), None);
    node.offer(5000, 0);
    assert_eq!(node.degraded(6799), None);
    assert!(node.degraded(6800).unwrap().contains("offers no VFs"));
    node.hold = Some(&PAUSE);
    node.change_leader(6900, 0);
    assert_eq!(node.phase(6900), NodePhase::OfferLost);
    node.offer(7000, 4);
    assert_eq!(node.phase(7000), NodePhase::WaitingForDrain);
}

#[test]
fn a_held_node_that_waits_for_its_first_vfs_has_lost_nothing() {
    let mut node = Followed::working();
    node.state["status"]["interfaces"][0]["numVfs"] = 0.into();
    let mut node = Followed::of(node.node, node.state, 0);
    node.drain(0, REBOOT_REQUIRED, "Idle");
    node.hold = Some(&PAUSE);
    node.change_leader(10, 0);
    node.boot(100);
    node.set_ready(100, "True");
    assert_eq!(node.phase(5000), NodePhase::WaitingForDrain);
}

#[test]
fn the_hold_of_a_drained_node_shows_when_the_node_fails() {
    let mut node = Followed::working();
    node.drain(0, "Drain_Required", "DrainComplete");
    let conditions = node.verdict(1).wanted_conditions("a", Some(&PAUSE), None);
    assert_eq!(conditions[1].reason, "DrainingNode");
    node.report(2, "Failed");
    let conditions = node.verdict(2).wanted_conditions("a", Some(&PAUSE), None);
    assert_eq!(conditions[1].reason, "Paused");
    assert!(conditions[2].status && conditions[2].message.contains(&*PAUSE.text));
}

#[test]
fn a_move_whose_new_program_offers_nothing_fails_after_the_timeout() {
    let mut node = Followed::new();
    node.node["metadata"]["annotations"] = json!({ALLOCATION_MOVE: "Start", STATE: "Idle"});
    node.drain(0, "Idle", "DrainComplete");
    node.offer(0, 0);
    assert_eq!(node.degraded(1799), None);
    assert!(node.degraded(1800).unwrap().contains("the resource fast"));
    node.change_leader(1900, 0);
    assert_eq!(node.phase(1900), NodePhase::NotOffered);
    node.offer(2000, 4);
    assert_eq!(node.degraded(2000), None);
}

#[test]
fn a_reboot_without_the_drain_that_the_config_demands_is_no_part_of_a_loop() {
    let mut node = Followed::working();
    node.settings.daemon = Some(DaemonSettings::default());
    node.boot(100);
    node.drain(110, REBOOT_REQUIRED, "DrainComplete");
    node.boot(200);
    assert_eq!(node.degraded(201), None);
    node.boot(300);
    assert_eq!(node.phase(301), NodePhase::RebootLoop);
}

#[test]
fn the_drain_after_the_success_for_an_earlier_spec_is_no_part_of_a_loop() {
    let doubt = |value: Value| json!({"metadata": {"annotations": {DRAIN_DOUBT: value}}});
    let mut node = Followed::working();
    node.state["metadata"]["generation"] = 3.into();
    node.change(5, &doubt("true".into()));
    node.report(20, "Succeeded");
    node.change(20, &doubt(Value::Null));
    for seconds in (100..).step_by(100).take(LOOP_DRAINS as usize + 1) {
        assert_eq!(node.degraded(seconds), None, "{seconds}");
        node.report(seconds + 1, "InProgress");
        node.drain(seconds + 2, "Drain_Required", "DrainComplete");
        node.drain(seconds + 3, "Idle", "Idle");
        node.report(seconds + 4, "Succeeded");
    }
    assert_eq!(node.phase(500), NodePhase::DrainLoop);
}

#[test]
fn a_success_counts_until_the_next_spec() {
    use crate::rules::rollout::terms::SeenSuccess;
    let mut node = Followed::working();
    assert_eq!(node.history.success(), SeenSuccess::None);
    node.report(20, "Succeeded");
    node.boot(100);
    node.report(110, "InProgress");
    assert_eq!(node.history.success(), SeenSuccess::StoredSpec);
    node.change(115, &json!({"metadata": {"generation": 3}}));
    node.report(140, "Succeeded");
    assert_eq!(
        node.history.success(),
        SeenSuccess::None,
        "the spec is unread"
    );
}
