//! Tests the conditions of a verdict.

use jiff::Timestamp;

use crate::{
    rules::rollout::{
        conditions::WantedCondition,
        progress::judge::NodeVerdict,
        terms::{DaemonReport, DrainPhase, NodePhase, NodeWait, WaitReason},
    },
    testing::recordings::verdict,
};

const NAME: &str = "worker-1";

/// Returns the conditions that are True, and the reasons of all conditions.
fn summary(conditions: &[WantedCondition]) -> (String, String) {
    let true_ones = conditions.iter().filter(|condition| condition.status);
    let names: Vec<&str> = true_ones.map(|condition| condition.kind.name()).collect();
    let reasons: Vec<&str> = conditions
        .iter()
        .map(|condition| condition.reason)
        .collect();
    (names.join(" "), reasons.join(" "))
}

#[test]
fn each_step_of_a_rollout_has_its_conditions() {
    let differing = DaemonReport::Differing("ens1f0 numVfs: 0 -> 8".into());
    let retrying = DaemonReport::InProgress(Some("no space".into()));
    let failed = DaemonReport::Failed("no space".into());
    let not_needed = "NotProgressing NotDegraded DrainNotNeeded DrainNotNeeded";
    for (report, drain, expected, reasons, message) in [
        (
            &DaemonReport::Missing,
            DrainPhase::Idle,
            "Progressing",
            format!("NotReady ApplyingConfiguration NotDegraded {not_needed}"),
            "not reported",
        ),
        (
            &DaemonReport::Outdated,
            DrainPhase::Idle,
            "Progressing",
            format!("NotReady ApplyingConfiguration NotDegraded {not_needed}"),
            "not read",
        ),
        (
            &differing,
            DrainPhase::Idle,
            "Progressing",
            format!("NotReady ApplyingConfiguration NotDegraded {not_needed}"),
            "ens1f0 numVfs: 0 -> 8",
        ),
        (
            &DaemonReport::InProgress(None),
            DrainPhase::Idle,
            "Progressing",
            format!("NotReady ConfiguringNode NotDegraded {not_needed}"),
            "configures",
        ),
        (
            &DaemonReport::InProgress(None),
            DrainPhase::Requested,
            "Progressing Draining",
            "NotReady DrainingNode NotDegraded DrainPending NotDegraded DrainPending DrainPending".to_owned(),
            "waits for the drain",
        ),
        (
            &DaemonReport::InProgress(None),
            DrainPhase::Draining,
            "Progressing DrainProgressing Draining",
            "NotReady DrainingNode NotDegraded DrainingNode NotDegraded DrainPending DrainingNode".to_owned(),
            "drains the node",
        ),
        (
            &DaemonReport::InProgress(None),
            DrainPhase::Drained,
            "Progressing DrainComplete",
            "NotReady DrainingNode NotDegraded NotProgressing NotDegraded DrainCompleted DrainCompleted"
                .to_owned(),
            "configures",
        ),
        (
            &DaemonReport::Applied,
            DrainPhase::Drained,
            "Progressing DrainComplete",
            "NotReady DrainingNode NotDegraded NotProgressing NotDegraded DrainCompleted DrainCompleted"
                .to_owned(),
            "configures",
        ),
        (
            &DaemonReport::Applied,
            DrainPhase::Idle,
            "Ready",
            format!("NodeConfigurationReady NotProgressing NotDegraded {not_needed}"),
            "have the settings",
        ),
        (
            &retrying,
            DrainPhase::Idle,
            "Progressing Degraded",
            format!("NotReady ConfiguringNode ConfigurationFailed {not_needed}"),
            "no space",
        ),
        (
            &failed,
            DrainPhase::Idle,
            "Degraded",
            format!("NotReady NotProgressing ConfigurationFailed {not_needed}"),
            "no space",
        ),
    ] {
        let conditions = verdict(report, drain).wanted_conditions(NAME, None, None);
        assert_eq!(
            summary(&conditions),
            (expected.to_owned(), reasons),
            "{report:?} {drain:?}"
        );
        let ready = &conditions[0].message;
        assert!(ready.contains(message), "{report:?} {drain:?}: {ready}");
    }
}

#[test]
fn a_stalled_node_is_degraded_with_its_time_and_its_difference() {
    let report = DaemonReport::InProgress(None);
    let stalled = NodeVerdict::of_report(
        NodePhase::Stalled,
        Some(Timestamp::UNIX_EPOCH),
        report,
        DrainPhase::Drained,
    );
    let conditions = stalled.wanted_conditions(NAME, None, None);
    assert_eq!(summary(&conditions).0, "Degraded DrainComplete");
    let message = &conditions[2].message;
    assert!(
        message.contains("since 1970-01-01T00:00:00Z") && message.contains("node/worker-1"),
        "{message}"
    );
    let report = DaemonReport::Differing("ens1f0 numVfs: 0 -> 8".into());
    let stalled = NodeVerdict::of_report(
        NodePhase::Stalled,
        Some(Timestamp::UNIX_EPOCH),
        report,
        DrainPhase::Idle,
    );
    let conditions = stalled.wanted_conditions(NAME, None, None);
    assert_eq!(summary(&conditions).0, "Degraded");
    let message = &conditions[2].message;
    assert!(
        message.contains("other settings: ens1f0 numVfs"),
        "{message}"
    );
}

#[test]
fn a_held_node_waits_unless_its_change_has_begun() {
    let hold = NodeWait::new(
        WaitReason::Paused,
        "the annotation x of pool a pauses the rollout",
    );
    let held = |report: &DaemonReport, drain| {
        let conditions = verdict(report, drain).wanted_conditions(NAME, Some(&hold), None);
        let progressing = conditions[1].clone();
        (
            summary(&conditions).0,
            progressing.reason,
            progressing.message,
        )
    };
    let waiting = (String::new(), "Paused", hold.text.to_string());
    assert_eq!(held(&DaemonReport::Applied, DrainPhase::Idle), waiting);
    let begun = DaemonReport::InProgress(None);
    let requested = ("Draining".to_owned(), waiting.1, waiting.2);
    assert_eq!(held(&begun, DrainPhase::Requested), requested);
    let (true_ones, reason, _) = held(&begun, DrainPhase::Idle);
    assert_eq!((&*true_ones, reason), ("Progressing", "ConfiguringNode"));
}

#[test]
fn a_blocked_drain_is_reported_with_its_cause() {
    let report = DaemonReport::InProgress(None);
    let blocked = NodeWait::new(WaitReason::DrainBlocked, "the budget web needs 3 pods");
    let conditions =
        verdict(&report, DrainPhase::Draining).wanted_conditions(NAME, None, Some(&blocked));
    assert_eq!(
        summary(&conditions).0,
        "Progressing DrainProgressing DrainDegraded Draining"
    );
    for condition in [&conditions[4], &conditions[6]] {
        assert_eq!(condition.reason, "DrainFailed");
        assert_eq!(condition.message, "the budget web needs 3 pods");
    }
}
