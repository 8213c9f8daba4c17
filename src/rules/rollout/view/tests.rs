//! Tests the view of a node, with and without its history.

use serde_json::{Value, json};

use super::*;
use crate::rules::{
    drain::{CURRENT_STATE, DESIRED_STATE},
    rollout::{
        hold::rollout_settings,
        stored::{AWAY_UNTIL, KEEP_UNTIL},
    },
};

#[test]
fn a_daemon_is_stuck_if_it_fails_or_is_quiet_although_it_has_to_work() {
    let now: Timestamp = "2027-01-15T08:00:00Z".parse().unwrap();
    let idle = json!({DESIRED_STATE: "Idle", CURRENT_STATE: "Idle"});
    let drains = json!({DESIRED_STATE: "Drain_Required", CURRENT_STATE: "Draining"});
    let drained = json!({DESIRED_STATE: "Drain_Required", CURRENT_STATE: "DrainComplete"});
    let in_progress = json!({"syncStatus": "InProgress"});
    for (annotations, changed, status, expected) in [
        (&idle, "07:50:00", json!({"syncStatus": "Succeeded"}), false),
        (&idle, "07:50:00", in_progress.clone(), true),
        (&idle, "07:50:00", Value::Null, true),
        (&idle, "07:51:00", in_progress.clone(), false),
        (&drains, "07:00:00", in_progress.clone(), false),
        (&drained, "07:00:00", in_progress, true),
        (&idle, "08:00:00", json!({"syncStatus": "Failed"}), true),
        (&idle, "08:00:00", json!({"lastSyncError": "x"}), true),
    ] {
        let fields = [
            json!({"time": "2027-01-15T07:00:00Z"}),
            json!({"time": format!("2027-01-15T{changed}Z")}),
        ];
        let state = json!({"metadata": {"annotations": annotations, "managedFields": fields}, "status": status});
        let state = NodeStateSummary::of(&state).unwrap();
        let node = NodeSummary::default();
        let view = view_node(Some(&node), &state, Observer::Command, now);
        assert_eq!(view.is_stuck(), expected, "{view:?} {changed}");
    }
}

#[test]
fn a_node_without_its_config_daemon_is_in_a_rollout_only_while_others_wait_for_it() {
    let (node, now) = (NodeSummary::default(), Timestamp::UNIX_EPOCH);
    let (config, mut cluster) = (rollout_settings(None), Cluster::default());
    cluster.insert_node("a", [], "");
    let holds = CurrentHolds::new(&[], &config, now);
    let kept = json!({KEEP_UNTIL: "2027-01-15T08:00:00Z"});
    let mut away = kept.clone();
    away[AWAY_UNTIL] = kept[KEEP_UNTIL].clone();
    let mut drained = away.clone();
    drained[CURRENT_STATE] = "DrainComplete".into();
    for (node, annotations, expected, is_in_rollout) in [
        (Some(&node), &json!({}), DaemonPresence::Present, true),
        (Some(&node), &away, DaemonPresence::Away, false),
        (Some(&node), &drained, DaemonPresence::Away, true),
        (Some(&node), &kept, DaemonPresence::Gone, false),
        (None, &drained, DaemonPresence::Gone, false),
        (None, &json!({}), DaemonPresence::Gone, false),
    ] {
        let state = json!({"metadata": {"annotations": annotations}});
        let state = NodeStateSummary::of(&state).unwrap();
        let view = view_node(node, &state, Observer::Command, now);
        assert_eq!(view.daemon, expected);
        let takes_part = view.rollout_node("a", &holds, &cluster).is_some();
        assert_eq!(takes_part, is_in_rollout);
    }
}

#[test]
fn a_link_may_be_missing_for_a_minute_after_a_change() {
    let ended = json!({
        "type": "Progressing", "status": "False", "reason": "x", "message": "", "lastTransitionTime": "2027-01-15T08:00:00Z",
    });
    let nic =
        json!({"pciAddress": "a", "name": "ens1", "linkSpeed": "-1 Mb/s", "linkAdminState": "up"});
    let state = json!({
        "metadata": {}, "spec": {"interfaces": [{"pciAddress": "a"}]},
        "status": {"syncStatus": "Succeeded", "interfaces": [nic], "conditions": [ended]},
    });
    let (node, state) = (
        NodeSummary::default(),
        NodeStateSummary::of(&state).unwrap(),
    );
    for (time, expected) in [("08:00:59", None), ("08:01:00", Some("ens1"))] {
        let now = format!("2027-01-15T{time}Z").parse().unwrap();
        let view = view_node(Some(&node), &state, Observer::Command, now);
        assert_eq!(view.without_link(), expected, "{view:?}");
    }
}

/// A node whose history the leader follows. It has finished its first spec an hour before the time 0.
struct Followed {
    node: Value,
    state: Value,
    history: NodeHistory,
    timeout: Duration,
}

fn at(seconds: i64) -> Timestamp {
    Timestamp::from_second(3600 + seconds).unwrap()
}

impl Followed {
    fn new() -> Self {
        let nic = json!({"name": "ens1", "pciAddress": "a", "numVfs": 4, "totalvfs": 8});
        let node = json!({"metadata": {}, "status": {"nodeInfo": {"bootID": "0"}}});
        let state = json!({
            "metadata": {"generation": 1, "creationTimestamp": at(-3600)},
            "spec": {"interfaces": [nic]}, "status": {"syncStatus": "Succeeded", "interfaces": [nic]},
        });
        let summaries = (
            serde_json::from_value(node.clone()).unwrap(),
            NodeStateSummary::of(&state).unwrap(),
        );
        Self {
            history: NodeHistory::start(&summaries.0, &summaries.1),
            node,
            state,
            timeout: DEFAULT_TIMEOUT,
        }
    }

    /// Returns a node whose config daemon has begun with a new spec at the time 0.
    fn working() -> Self {
        let mut followed = Self::new();
        followed.change(0, &json!({"metadata": {"generation": 2}}));
        followed.change(0, &json!({"status": {"syncStatus": "InProgress"}}));
        followed
    }

    fn summaries(&self) -> (NodeSummary, NodeStateSummary) {
        (
            serde_json::from_value(self.node.clone()).unwrap(),
            NodeStateSummary::of(&self.state).unwrap(),
        )
    }

    fn change(&mut self, seconds: i64, patch: &Value) {
        json_patch::merge(&mut self.state, patch);
        let (node, state) = self.summaries();
        self.history.record(&node, &state, at(seconds));
    }

    fn report_nic(&mut self, seconds: i64, field: &str, value: Value) {
        self.state["status"]["interfaces"][0][field] = value;
        self.change(seconds, &json!({}));
    }

    fn boot(&mut self, seconds: i64) {
        self.node["status"]["nodeInfo"]["bootID"] = seconds.to_string().into();
        self.change(seconds, &json!({}));
    }

    fn view<T>(&self, seconds: i64, read: impl FnOnce(&ObservedNode<'_>) -> T) -> T {
        let ((node, state), observer) = (
            self.summaries(),
            Observer::Operator(ProgressTimeout(self.timeout)),
        );
        read(&view_with_history(
            Some(&node),
            &state,
            &self.history,
            observer,
            at(seconds),
        ))
    }

    /// Returns the message of `Degraded`, if it is True.
    fn degraded(&self, seconds: i64) -> Option<String> {
        self.view(seconds, |view| {
            let degraded = view
                .node_progress("a")
                .conditions_with(&view.trouble, None, None)
                .remove(2);
            let has_failed = matches!(view.canary_progress(), CanaryProgress::Failed { .. });
            assert_eq!(has_failed, degraded.status, "{view:?}");
            degraded.status.then_some(degraded.message)
        })
    }

    /// Writes the conditions, and replaces the leader. The config daemon has written last at `reported`.
    fn change_leader(&mut self, seconds: i64, reported: i64) {
        let conditions = self.view(seconds, |view| {
            let wanted = view
                .node_progress("a")
                .conditions_with(&view.trouble, None, None);
            view.state
                .conditions
                .next(&wanted, view.state.generation, at(seconds))
        });
        self.state["status"]["conditions"] = json!(conditions);
        self.state["metadata"]["managedFields"] = json!([
            {"manager": "sriov-operator", "time": at(0)},
            {"manager": "daemon", "subresource": "status", "time": at(reported)},
            {"manager": "sriov-operator-status", "subresource": "status", "time": at(seconds)},
        ]);
        let (node, state) = self.summaries();
        self.history = NodeHistory::start(&node, &state);
    }
}

#[test]
fn a_spec_counts_as_applied_only_after_an_answer_of_the_config_daemon() {
    for leader_changes_at in [1, 20] {
        let mut node = Followed::new();
        node.change(0, &json!({"metadata": {"generation": 2}}));
        node.change_leader(leader_changes_at, -100);
        assert_eq!(
            node.view(100, |view| view.report.clone()),
            DaemonReport::Outdated
        );
        assert_eq!(node.degraded(239), None);
        assert!(node.degraded(240).unwrap().contains("has not read"));

        // The config daemon answers while no replica leads.
        node.change_leader(300, 301);
        assert_eq!(
            node.view(302, |view| view.report.clone()),
            DaemonReport::Applied
        );
    }
}

#[test]
fn a_config_daemon_that_begins_no_attempt_fails_within_five_minutes() {
    let mut node = Followed::working();
    // Pods that start and stop change the names of VFs.
    node.report_nic(
        200,
        "Vfs",
        json!([{"vfID": 0, "pciAddress": "b", "name": "eth0"}]),
    );
    assert_eq!(node.degraded(239), None);
    assert!(node.degraded(240).unwrap().contains("no progress"));
    node.timeout = DEFAULT_TIMEOUT * 2;
    assert_eq!(node.degraded(3000), None);
}

#[test]
fn slow_hardware_is_no_failure() {
    let mut one_attempt = Followed::working();
    one_attempt.history.record_plugin_pod(at(5));
    assert_eq!(one_attempt.degraded(1799), None);
    assert!(one_attempt.degraded(1800).is_some());

    let mut more_vfs = Followed::working();
    for step in 1..10 {
        more_vfs.report_nic(step * 200, "numVfs", json!(4 + step));
        assert_eq!(more_vfs.degraded(step * 200 + 199), None);
    }
}

#[test]
fn work_whose_attempts_leave_no_trace_gets_the_whole_timeout() {
    let mut without_gate = Followed::working();
    without_gate.history.forget_attempts();
    let mut without_policy = Followed::working();
    without_policy.change(0, &json!({"spec": {"interfaces": []}}));
    let mut away = Followed::working();
    away.change(
        0,
        &json!({"metadata": {"annotations": {KEEP_UNTIL: at(7200), AWAY_UNTIL: at(7200)}}}),
    );
    for node in [without_gate, without_policy, away] {
        assert_eq!(node.degraded(1799), None);
        assert!(node.degraded(1800).is_some());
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
fn only_reboots_that_change_nothing_are_a_loop() {
    let drained = json!({DESIRED_STATE: REBOOT_REQUIRED, CURRENT_STATE: "DrainComplete"});
    let rebooted = || {
        let mut node = Followed::working();
        node.change(1, &json!({"metadata": {"annotations": drained}}));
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

    let mut corrected = rebooted();
    corrected.change(150, &json!({"metadata": {"generation": 3}}));
    corrected.boot(200);
    corrected.boot(300);
    assert_eq!(corrected.degraded(301), None);
}

/// In systemd mode, the config daemon keeps the text of an error until the next result.
#[test]
fn an_error_that_is_older_than_the_spec_is_no_failure() {
    let mut node = Followed::working();
    let failed = json!({"status": {"syncStatus": "Failed", "lastSyncError": "no"}});
    let in_progress = json!({"status": {"syncStatus": "InProgress"}});
    node.change(10, &failed);
    node.change(11, &in_progress);
    assert!(node.degraded(12).is_some(), "it tries the same spec again");
    node.change(13, &failed);
    node.change(20, &json!({"metadata": {"generation": 3}}));
    assert_eq!(node.degraded(21), None);
    node.change(22, &in_progress);
    assert_eq!(node.degraded(23), None);
    node.change_leader(23, 22);
    assert_eq!(node.degraded(24), None);
    node.change(100, &failed);
    assert!(node.degraded(101).is_some());
}
