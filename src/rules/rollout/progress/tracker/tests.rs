use super::{RolloutEvent::*, node::WITHDRAW_WITHIN, *};
use crate::rules::rollout::{
    hold::PendingChange,
    terms::{NodeWait, WaitReason},
};

fn send(tracker: &mut RolloutTracker, event: RolloutEvent<'_>) -> Requeues {
    tracker.apply(event, tokio::time::Instant::now().into_std())
}

fn step(tracker: &mut RolloutTracker, node: Option<&str>, step: ReconcileStep) {
    send(tracker, Reconcile { node, step });
}

/// Returns the tracker of a leader that has nothing to do.
fn idle() -> RolloutTracker {
    let mut tracker = RolloutTracker::default();
    send(&mut tracker, LeadershipBegan);
    step(&mut tracker, None, ReconcileStep::Began);
    step(&mut tracker, None, ReconcileStep::Succeeded);
    tracker
}

fn request(tracker: &mut RolloutTracker, node: &str, spec_hash: u64) -> Option<ChangeRelease> {
    let change = PendingChange {
        has_new_spec: true,
        needs_drain: None,
    };
    let next = send(
        tracker,
        ChangeFound {
            node,
            spec_hash,
            change,
            content: &crate::rules::rollout::terms::versions::ChangeContent::default(),
        },
    );
    let release = tracker.node(node).release();
    assert_eq!(next.needs_decision, release.is_none());
    release
}

fn paused() -> NodeWait {
    NodeWait::new(WaitReason::Paused, "x")
}

fn hold(tracker: &mut RolloutTracker, nodes: &[&str]) -> Requeues {
    let held = nodes.iter().map(|node| {
        (
            *node,
            HoldDecision::Hold {
                hold: paused(),
                pool: None,
            },
        )
    });
    send(tracker, Decided(&held.collect()))
}

#[test]
fn a_permission_is_for_one_change() {
    let mut tracker = idle();
    let release = [("a", HoldDecision::Release { is_canary: true })].into();
    assert_eq!(request(&mut tracker, "a", 1), None);
    assert_eq!(send(&mut tracker, Decided(&release)).released, ["a".into()]);
    assert_eq!(request(&mut tracker, "a", 1), Some(ChangeRelease::Canary));
    assert_eq!(
        request(&mut tracker, "a", 2),
        None,
        "the policy has changed"
    );
    send(
        &mut tracker,
        Compared {
            node: "a",
            spec_hash: 1,
            needs_drain: false,
        },
    );
    assert_eq!(tracker.node("a").waiting.unwrap().change.needs_drain, None);
    assert!(send(&mut tracker, NoChange("a")).needs_decision);
    assert!(!send(&mut tracker, NoChange("a")).needs_decision);
    assert!(send(&mut tracker, Decided(&release)).released.is_empty());
}

#[test]
fn a_new_leader_knows_all_changes_after_it_has_reconciled_all_nodes() {
    let mut tracker = idle();
    send(&mut tracker, NoChange("a"));
    assert!(!tracker.is_complete());
    send(&mut tracker, NodesListed(&["a".into(), "b".into()]));
    request(&mut tracker, "a", 1);
    assert!(!tracker.is_complete());
    send(&mut tracker, NoChange("b"));
    send(&mut tracker, NodesListed(&["c".into()]));
    assert!(tracker.is_complete());
}

#[test]
fn a_node_with_a_change_is_undecided_until_the_decision() {
    let mut tracker = idle();
    request(&mut tracker, "a", 1);
    assert!(tracker.node("a").is_undecided && tracker.has_decisions());
    hold(&mut tracker, &[]);
    assert!(!tracker.node("a").is_undecided);
    assert_eq!(tracker.node("a").hold, None);
}

#[test]
fn nodes_are_held_until_the_leadership_ends() {
    let mut tracker = idle();
    hold(&mut tracker, &["a", "b"]);
    hold(&mut tracker, &["b"]);
    assert_eq!(
        (tracker.node("a").hold, tracker.node("b").hold),
        (None, Some(paused()))
    );
    assert_eq!(tracker.count_held(WaitReason::Paused), 1);
    send(&mut tracker, LeadershipLost);
    assert_eq!(tracker.node("b").hold, None);
}

#[test]
fn holds_and_blocked_drains_are_reported_once() {
    let mut tracker = idle();
    for expected in [1, 0] {
        let conflict = send(
            &mut tracker,
            Conflict {
                node: "other",
                has_conflict: true,
            },
        );
        assert_eq!(conflict, Requeues::default());
        assert_eq!(
            hold(&mut tracker, &["held"]).outdated_status.len(),
            expected
        );
        let blocked = send(
            &mut tracker,
            DrainWaits {
                node: "blocked",
                wait: Some(&NodeWait::new(WaitReason::DrainBlocked, "y")),
            },
        );
        assert_eq!(blocked.outdated_status.len(), expected);
    }
    assert_eq!(
        tracker.blocked_drains(),
        [("blocked".into(), "y".into())].into()
    );
    assert_eq!(
        send(&mut tracker, LeadershipLost).outdated_status,
        ["held".into()]
    );
    assert_eq!(
        send(&mut tracker, DrainsRestarted).outdated_status,
        ["blocked".into()]
    );
    assert!(tracker.nodes.is_empty());
}

#[test]
fn only_a_request_from_before_the_spec_waits_after_the_write() {
    let mut tracker = idle();
    let now = tokio::time::Instant::now().into_std();
    for has_request in [false, true] {
        tracker.apply(
            SpecFound {
                node: "a",
                has_request,
            },
            now,
        );
        assert!(tracker.node("a").has_outdated_request(now));
        tracker.apply(SpecWritten("a"), now);
        assert_eq!(tracker.node("a").has_outdated_request(now), has_request);
    }
    let later = now + WITHDRAW_WITHIN;
    tracker.apply(SpecWritten("a"), later);
    assert!(!tracker.node("a").has_outdated_request(later));
}

#[test]
fn a_node_is_pending_while_its_node_state_can_change() {
    assert!(
        RolloutTracker::default().is_pending("idle"),
        "the controller has not started"
    );
    let mut tracker = idle();
    step(&mut tracker, Some("queued"), ReconcileStep::Queued);
    step(&mut tracker, Some("running"), ReconcileStep::Began);
    step(&mut tracker, Some("failed"), ReconcileStep::Failed);
    send(
        &mut tracker,
        Conflict {
            node: "conflict",
            has_conflict: true,
        },
    );
    request(&mut tracker, "undecided", 1);
    for node in ["queued", "running", "failed", "conflict", "undecided"] {
        assert!(tracker.is_pending(node), "{node}");
    }
    assert!(!tracker.is_pending("idle"));
    send(&mut tracker, LeadershipLost);
    assert!(tracker.is_pending("idle"), "the controller has ended");
}

#[test]
fn a_backlog_of_failing_nodes_does_not_count() {
    let mut tracker = idle();
    let nodes: Vec<String> = (0..101).map(|node| node.to_string()).collect();
    for (next, expected) in [
        (ReconcileStep::Queued, true),
        (ReconcileStep::Began, true),
        (ReconcileStep::Failed, false),
    ] {
        for node in &nodes {
            step(&mut tracker, Some(node), next);
        }
        assert_eq!(tracker.has_backlog(), expected);
    }
    let end = tracker.backlog_at.unwrap();
    assert!(tracker.had_backlog(end + READ_WITHIN));
    assert!(!tracker.had_backlog(end + 2 * READ_WITHIN));
}

#[test]
fn a_new_leader_awaits_each_node_whose_reconcile_has_not_failed() {
    let mut tracker = RolloutTracker::default();
    let nodes = ["a".into(), "b".into()];
    let failure = RolloutEvent::Reconcile {
        node: Some("a"),
        step: ReconcileStep::Failed,
    };
    for event in [
        RolloutEvent::LeadershipBegan,
        RolloutEvent::NodesListed(&nodes),
        RolloutEvent::NoChange("b"),
    ] {
        tracker.apply(event, tokio::time::Instant::now().into_std());
        assert!(tracker.awaits_nodes(), "{event:?}");
    }
    tracker.apply(failure, tokio::time::Instant::now().into_std());
    assert!(!tracker.awaits_nodes() && !tracker.is_complete());
}
