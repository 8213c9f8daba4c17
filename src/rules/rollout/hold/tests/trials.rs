//! Whole trials: the decisions are applied to the nodes, and the trials pass through their JSON.

use std::{collections::BTreeMap, time::Duration};

use jiff::Timestamp;
use serde_json::json;

use super::super::*;
use crate::{
    api::annotations::{CANARY_NODES, PAUSED, WINDOW},
    base::time::after,
    rules::{
        model::{Cluster, pool::Pool},
        rollout::terms::{CanaryMark, MarkChange, origin::SpecOrigin, versions::Versions},
    },
    testing::object,
};

/// A pool with one canary. Its nodes `a` to `d` have version 1 of the policies `x` and `y`.
struct TestPool {
    annotations: BTreeMap<String, String>,
    /// The holds of the nodes without a pool.
    config: RolloutSettings,
    members: Vec<RolloutMember<'static>>,
    wanted: BTreeMap<&'static str, Versions>,
    trials: Trials,
    now: Timestamp,
    /// The text of the last hold.
    text: String,
}

/// Parses versions such as `x1 y2`.
fn versions(text: &str) -> Versions {
    let versions: BTreeMap<String, &str> = text
        .split_whitespace()
        .map(|word| (format!("policy/{}", &word[..1]), &word[1..]))
        .collect();
    object(json!(versions))
}

fn origin(versions: &Versions) -> SpecOrigin {
    object(json!({"versions": versions, "spec": 1}))
}

impl TestPool {
    fn new() -> Self {
        let mut pool = Self {
            annotations: [(CANARY_NODES.to_owned(), "1".to_owned())].into(),
            config: RolloutSettings::of_config(|_| None),
            members: Vec::new(),
            wanted: BTreeMap::new(),
            trials: Trials::default(),
            now: "2026-12-19T12:00:00Z".parse().unwrap(),
            text: String::new(),
        };
        for name in ["a", "b", "c", "d"] {
            pool.add(name, "x1 y1");
        }
        assert_eq!(pool.decide(), "");
        pool
    }

    /// Returns a pool whose canary `a` has failed with version 2 of `x`.
    fn with_failed_canary() -> Self {
        let mut pool = Self::new();
        pool.want("a b c d", "x2 y1");
        assert_eq!(pool.decide(), "canary a, WaitingForCanary bcd");
        pool.fail("a");
        assert_eq!(pool.decide(), "CanaryFailed bcd");
        pool
    }

    fn add(&mut self, name: &'static str, has: &str) {
        self.members.push(RolloutMember {
            name,
            pools: vec![0],
            uid: name.into(),
            origin: origin(&versions(has)).into(),
            ..RolloutMember::default()
        });
    }

    fn member(&mut self, name: &str) -> &mut RolloutMember<'static> {
        self.members.iter_mut().find(|it| it.name == name).unwrap()
    }

    fn want(&mut self, names: &'static str, wanted: &str) {
        for name in names.split(' ') {
            let wanted = versions(wanted);
            let member = self.member(name);
            let changes = member
                .origin
                .versions
                .changes_to(&wanted, &Cluster::default());
            member.change = (!changes.is_empty()).then_some(PendingChange::DRAIN);
            member.content.changes = changes;
            self.wanted.insert(name, wanted);
        }
    }

    fn fail(&mut self, name: &str) {
        let reason = "no".to_owned();
        self.member(name).progress = CanaryProgress::Failed { reason };
    }

    /// Lets the canaries be ready for longer than necessary, and decides.
    fn decide_later(&mut self) -> String {
        self.decide();
        self.now = after(self.now, Duration::from_secs(3600));
        self.decide()
    }

    /// Applies one decision, and returns it in the form `canary a, Paused bc`.
    fn decide(&mut self) -> String {
        let pool = Pool::new("bm", &object(json!({}))).unwrap();
        let input = RolloutInput {
            pools: &[pool.with_annotations(&self.annotations)],
            config: &self.config,
            members: &self.members.clone(),
            is_complete: true,
            now: self.now,
        };
        // The controller acts only on a decision that leaves the stored trials as they are.
        let decisions = (0..4).find_map(|_| {
            let mut trials = self.trials.clone();
            let decisions = decide(&input, &mut trials);
            let is_stored = trials == self.trials;
            self.trials = object(json!({"data": trials.changed_keys(&Trials::default())}));
            is_stored.then_some(decisions)
        });
        let decisions = decisions.expect("the trials must settle");
        let now = self.now;
        for (name, change) in decisions.marks {
            let mark = &mut self.member(name).canary;
            match change {
                MarkChange::Remove => *mark = None,
                MarkChange::Ready => mark.as_mut().unwrap().ready_since = Some(now),
                MarkChange::NotReady => mark.as_mut().unwrap().ready_since = None,
            }
        }
        let mut groups: Vec<String> = Vec::new();
        for (name, decision) in decisions.nodes {
            let word = self.apply(name, decision);
            match groups.iter_mut().find(|group| group.starts_with(word)) {
                Some(group) => group.push_str(name),
                None => groups.push(format!("{word} {name}")),
            }
        }
        groups.join(", ")
    }

    fn apply(&mut self, name: &str, decision: HoldDecision) -> &'static str {
        let is_canary = match decision {
            HoldDecision::Release { is_canary } => is_canary,
            HoldDecision::Hold { hold, .. } => {
                self.text = hold.text.to_string();
                return hold.reason.as_str();
            }
        };
        let origin = origin(&self.wanted[name]);
        let mark = CanaryMark::new(self.now);
        let member = self.member(name);
        member.origin = origin.into();
        member.content.changes.clear();
        member.change = None;
        member.progress = CanaryProgress::Ready;
        if !is_canary {
            return "release";
        }
        member.canary = Some(mark);
        "canary"
    }
}

#[test]
fn a_passed_trial_proves_its_change_and_leaves_no_canary() {
    let mut pool = TestPool::new();
    pool.want("a b c d", "x2 y1");
    assert_eq!(pool.decide(), "canary a, WaitingForCanary bcd");
    assert_eq!(pool.decide_later(), "release bcd");
    pool.decide_later();
    assert_eq!(pool.member("a").canary, None);
    assert_eq!(pool.trials.canaries().count(), 0);
    pool.want("a b c d", "x1 y1");
    assert_eq!(pool.decide(), "release abcd", "a revert needs no trial");
    pool.want("a b c d", "y1");
    assert_eq!(
        pool.decide(),
        "canary a, WaitingForCanary bcd",
        "a deletion does"
    );
}

#[test]
fn a_canary_that_is_deleted_or_relabeled_still_counts() {
    let losses: [fn(&mut TestPool); 5] = [
        |pool| drop(pool.members.remove(0)),
        |pool| pool.member("a").pools.clear(),
        |pool| pool.member("a").is_outside = true,
        // The node loses the policy with a label, and recovers.
        |pool| {
            pool.member("a").origin = origin(&versions("y1")).into();
            pool.member("a").progress = CanaryProgress::Ready;
        },
        // A new server has the same name.
        |pool| {
            pool.member("a").uid = "new".into();
            pool.member("a").canary = None;
        },
    ];
    for (index, lose) in losses.into_iter().enumerate() {
        let mut pool = TestPool::with_failed_canary();
        lose(&mut pool);
        pool.decide_later();
        assert_eq!(pool.decide(), "CanaryFailed bcd", "{index}");
        let advice = "remove the key bm from the ConfigMap sriov-operator-trials";
        assert!(pool.text.contains(advice), "{}", pool.text);
        pool.trials = Trials::default();
        assert_eq!(pool.decide(), "canary b, WaitingForCanary cd", "{index}");
    }
}

#[test]
fn a_lost_canary_still_counts_when_it_tests_another_change() {
    let mut pool = TestPool::with_failed_canary();
    pool.member("a").origin = origin(&versions("y1")).into();
    pool.member("a").progress = CanaryProgress::Ready;
    pool.decide_later();
    assert_eq!(pool.member("a").canary, None);
    pool.want("a", "y2");
    assert_eq!(pool.decide(), "canary a, CanaryFailed bcd");
    assert_eq!(pool.decide_later(), "CanaryFailed bcd");
}

#[test]
fn the_failure_of_another_version_does_not_hide_a_lost_canary() {
    let mut pool = TestPool::with_failed_canary();
    pool.members.remove(0);
    pool.want("b c d", "x3 y1");
    assert_eq!(pool.decide(), "canary b, WaitingForCanary cd");
    pool.fail("b");
    pool.want("b c d", "x2 y1");
    assert_eq!(pool.decide(), "CanaryFailed bcd");
    assert!(pool.text.ends_with("to start a new trial"), "{}", pool.text);
}

#[test]
fn a_correction_gets_a_new_trial_after_the_loss_of_the_canary() {
    let mut pool = TestPool::with_failed_canary();
    pool.members.remove(0);
    pool.want("b c d", "x3 y1");
    assert_eq!(pool.decide(), "canary b, WaitingForCanary cd");
    assert_eq!(pool.decide_later(), "release cd");
    assert!(pool.trials.canaries().all(|name| name != "a"));
}

#[test]
fn a_canary_proves_only_the_change_that_it_has() {
    let mut pool = TestPool::new();
    pool.want("a b", "x2 y1");
    pool.want("c d", "x1 y2");
    assert_eq!(pool.decide(), "canary a, WaitingForCanary bcd");
    assert_eq!(
        pool.decide_later(),
        "release b, canary c, WaitingForCanary d"
    );
    pool.fail("c");
    assert_eq!(pool.decide_later(), "CanaryFailed d");
}

#[test]
fn one_policy_for_each_node_is_as_safe_as_one_for_all() {
    let mut pool = TestPool::new();
    for (name, wanted) in [("a", "x1 y1 a1"), ("b", "x1 y1 b1"), ("c", "x1 y1 c1")] {
        pool.want(name, wanted);
    }
    assert_eq!(pool.decide(), "canary a, WaitingForCanary bc");
    // A name would change the message of each waiting node after each canary.
    assert!(pool.text.ends_with("the others change"), "{}", pool.text);
    pool.fail("a");
    assert_eq!(pool.decide_later(), "CanaryFailed bc");
    pool.want("a", "x1 y1 a2");
    assert_eq!(pool.decide(), "canary a, WaitingForCanary bc");
    assert_eq!(pool.decide_later(), "canary b, WaitingForCanary c");
    // A deleted canary counts only for its own change.
    pool.fail("b");
    pool.decide();
    pool.members.remove(1);
    assert_eq!(pool.decide(), "canary c");
}

#[test]
fn a_deleted_canary_frees_its_place_only_if_it_has_worked() {
    const FREED: &str = "canary b, WaitingForCanary cd";
    const TAKEN: &str = "CanaryFailed bcd";
    for (steps, expected) in [
        ("ready", FREED),
        ("ready taint down", FREED),
        ("down taint ready", FREED),
        ("ready down", TAKEN),
        ("down taint", TAKEN),
        ("down taint ready down", TAKEN),
        ("ready taint untaint down", TAKEN),
    ] {
        let mut pool = TestPool::new();
        pool.want("a b c d", "x2 y1");
        pool.decide();
        for step in steps.split(' ') {
            match step {
                "ready" => pool.member("a").progress = CanaryProgress::Ready,
                "down" => pool.fail("a"),
                taint => pool.member("a").is_leaving = taint == "taint",
            }
            assert!(!pool.decide().contains("canary b"), "{steps}");
        }
        pool.members.remove(0);
        assert_eq!(pool.decide(), expected, "{steps}");
    }
}

#[test]
fn a_freed_canary_counts_again_when_it_returns() {
    let mut pool = TestPool::new();
    pool.want("a", "x2 y1");
    assert_eq!(pool.decide(), "canary a");
    pool.decide();
    let canary = pool.members.remove(0);
    pool.decide();
    pool.members.insert(0, canary);
    pool.want("b", "x2 y1");
    assert_eq!(pool.decide(), "WaitingForCanary b");
}

#[test]
fn a_node_that_a_new_version_leaves_as_it_is_proves_nothing() {
    let mut pool = TestPool::new();
    pool.member("a").origin = origin(&versions("x2 y1")).into();
    assert_eq!(pool.decide(), "");
    pool.want("b c d", "x2 y1");
    assert_eq!(pool.decide(), "canary b, WaitingForCanary cd");
}

#[test]
fn new_nodes_get_proven_settings_at_once_even_in_an_empty_pool() {
    let mut pool = TestPool::new();
    pool.members.clear();
    pool.decide();
    for name in ["e", "f", "g"] {
        pool.add(name, "");
    }
    pool.want("e", "x1 y1");
    assert_eq!(pool.decide(), "release e");
    pool.fail("e");
    pool.want("f g", "x1 y1");
    assert_eq!(pool.decide(), "release fg");
}

#[test]
fn a_correction_goes_to_the_failed_canary_even_if_other_nodes_see_it_first() {
    let mut pool = TestPool::with_failed_canary();
    pool.want("b c d", "x3 y1");
    assert_eq!(pool.decide(), "CanaryFailed bcd");
    pool.want("a", "x3 y1");
    assert_eq!(pool.decide(), "canary a, WaitingForCanary bcd");
    assert_eq!(pool.decide_later(), "release bcd");
}

#[test]
fn a_person_frees_the_place_of_a_canary_by_removing_its_mark() {
    let mut pool = TestPool::with_failed_canary();
    pool.member("a").canary = None;
    assert_eq!(pool.decide(), "canary b, WaitingForCanary cd");
}

#[test]
fn a_trial_without_a_record_continues() {
    let mut pool = TestPool::with_failed_canary();
    pool.trials = Trials::default();
    assert_eq!(pool.decide(), "CanaryFailed bcd");
    pool.member("a").progress = CanaryProgress::Ready;
    assert_eq!(pool.decide_later(), "release bcd");
}

#[test]
fn a_typo_in_the_number_of_canaries_keeps_the_trial() {
    let mut pool = TestPool::with_failed_canary();
    pool.annotations.insert(CANARY_NODES.into(), "one".into());
    assert_eq!(pool.decide(), "Paused bcd");
    pool.annotations.insert(CANARY_NODES.into(), "1".into());
    assert_eq!(pool.decide(), "CanaryFailed bcd");
}

#[test]
fn a_hold_does_not_keep_a_drained_node_broken() {
    let window = (WINDOW, "Sun 22:00-23:00");
    let pause = (PAUSED, "true");
    for ((key, value), is_drained, is_restoration, needs_drain, expected) in [
        (window, true, false, true, "release a"),
        (window, false, true, true, "OutsideMaintenanceWindow a"),
        (pause, true, false, true, "Paused a"),
        (pause, true, true, true, "release a"),
        (pause, false, true, false, "release a"),
        (pause, false, true, true, "Paused a"),
    ] {
        let mut pool = TestPool::new();
        pool.annotations.insert(key.into(), value.into());
        pool.want("a", "x0 y1");
        let member = pool.member("a");
        member.is_draining_or_drained = is_drained;
        member.change.as_mut().unwrap().needs_drain = Some(needs_drain);
        member.content.is_restoration = is_restoration;
        assert_eq!(
            pool.decide(),
            expected,
            "{key} {is_drained} {is_restoration}"
        );
    }
}

#[test]
fn a_window_holds_a_reboot_of_a_node_that_only_its_pods_with_vfs_have_left() {
    for (reboots, expected) in [(true, "OutsideMaintenanceWindow a"), (false, "release a")] {
        let mut pool = TestPool::new();
        pool.annotations
            .insert(WINDOW.into(), "Sun 22:00-23:00".into());
        pool.want("a", "x2 y1");
        let member = pool.member("a");
        member.is_draining_or_drained = true;
        member.has_partial_drain = true;
        member.change.as_mut().unwrap().needs_drain = Some(reboots);
        assert_eq!(pool.decide(), expected);
    }
}

#[test]
fn a_correction_with_another_name_waits_for_the_failed_canary() {
    let mut pool = TestPool::with_failed_canary();
    pool.member("a").has_absence = true;
    pool.want("b c d", "x1 y1 z1");
    assert_eq!(pool.decide(), "CanaryFailed bcd");
    pool.member("a").has_absence = false;
    pool.want("a", "x1 y1 z1");
    assert_eq!(pool.decide(), "canary a, WaitingForCanary bcd");
}

#[test]
fn an_edit_that_changes_some_nodes_and_drops_others_has_one_canary_at_a_time() {
    let mut pool = TestPool::new();
    pool.want("a b", "x2 y1");
    pool.want("c d", "y1");
    assert_eq!(pool.decide(), "canary a, WaitingForCanary bcd");
    assert_eq!(
        pool.decide_later(),
        "release b, canary c, WaitingForCanary d"
    );
}

#[test]
fn the_stored_format_stays_readable() {
    let stored = r#"{"proven":[{"subject":"policy/x","version":"1"}],"canaries":{"gone":
        {"changes":[{"subject":"policy/x","version":"2"}],"markedNode":"uid"}}}"#;
    let mut pool = TestPool::new();
    pool.trials = object(json!({"data": {"bm": stored, "other": "{"}}));
    pool.want("a b c d", "x2 y1");
    assert_eq!(pool.decide(), "CanaryFailed abcd");
}

#[test]
fn a_node_that_is_down_takes_no_place_and_waits_for_its_return_or_for_the_proof() {
    let mut pool = TestPool::new();
    pool.member("a").is_down = true;
    pool.fail("a");
    pool.want("a", "x2 y1");
    assert_eq!(pool.decide(), "WaitingForCanary a");
    assert!(pool.text.contains("the node is down"), "{}", pool.text);
    pool.want("b", "x1 y2");
    assert_eq!(pool.decide(), "WaitingForCanary a, canary b");
    pool.decide_later();
    pool.member("a").is_down = false;
    assert_eq!(pool.decide(), "canary a");

    let mut pool = TestPool::new();
    pool.member("a").is_down = true;
    pool.want("a b c d", "x2 y1");
    assert_eq!(pool.decide(), "WaitingForCanary acd, canary b");
    assert_eq!(pool.decide_later(), "release acd");
}

#[test]
fn a_canary_that_is_down_still_gets_a_correction() {
    let mut pool = TestPool::with_failed_canary();
    pool.member("a").is_down = true;
    pool.want("a b c d", "x3 y1");
    assert_eq!(pool.decide(), "canary a, WaitingForCanary bcd");
}

#[test]
fn a_canary_proves_nothing_in_the_pool_to_which_it_moves() {
    let mut pool = TestPool::new();
    pool.config = RolloutSettings::of_config(|key| (key == CANARY_NODES).then_some("1"));
    pool.member("a").pools.clear();
    pool.want("a", "x2 y1");
    assert_eq!(pool.decide(), "canary a");
    pool.decide();

    pool.member("a").pools = vec![0];
    pool.want("b c d", "x2 y1");
    assert_eq!(pool.decide(), "WaitingForCanary bcd");
    assert_eq!(pool.decide_later(), "canary b, WaitingForCanary cd");
    assert_eq!(pool.decide_later(), "release cd");
    pool.decide_later();
    assert_eq!(pool.member("a").canary, None);
}
