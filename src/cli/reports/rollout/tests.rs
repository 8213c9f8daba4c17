//! Tests the state of a rollout.

use serde_json::json;

use super::{RolloutPhase::*, *};
use crate::{
    api::annotations::PAUSED,
    cli::{input::cluster::node::NodesByName, output::Report},
    rules::rollout::{
        conditions::SelectedNodes,
        terms::{DrainPhase, NodeReadiness, NodeWait},
    },
    testing::{object, recordings::verdict},
};

fn readiness(report: &DaemonReport) -> NodeReadiness {
    verdict(report, DrainPhase::Idle).readiness()
}

/// Returns generation 2 of a policy, with the status that the operator writes for these nodes.
fn policy(nodes: &SelectedNodes, invalid: Option<&str>) -> SriovNetworkNodePolicy {
    let conditions = nodes.conditions(invalid).into_iter().map(|it| {
        let status = if it.status { "True" } else { "False" };
        let kind = it.kind.name();
        let now = Timestamp::UNIX_EPOCH;
        Condition::new(&[], kind, status, it.reason, &it.message, Some(2), now)
    });
    object(json!({
        "metadata": {"name": "fast", "generation": 2},
        "spec": {"resourceName": "fast", "numVfs": 4, "nicSelector": {}, "nodeSelector": {"rack": "a"}},
        "status": {"conditions": conditions.collect::<Vec<_>>(), "matchedNodeCount": nodes.matched(), "readyNodeCount": nodes.ready()},
    }))
}

fn one_node(report: &DaemonReport, hold: Option<WaitReason>) -> SelectedNodes {
    let mut nodes = SelectedNodes::default();
    let hold = hold.map(|reason| NodeWait::new(reason, "the text of the hold"));
    nodes.add("a", readiness(report), hold.as_ref());
    nodes
}

fn judge(policy: &SriovNetworkNodePolicy) -> (RolloutPhase, String) {
    let mut report = RolloutReport::default();
    report.add_policy(policy);
    (report.state, report.objects.remove(0).reason)
}

#[test]
fn the_conditions_of_an_earlier_generation_decide_nothing() {
    for report in [DaemonReport::Applied, DaemonReport::Failed("x".into())] {
        let mut policy = policy(&one_node(&report, None), None);
        policy.metadata.generation = Some(3);
        assert_eq!(judge(&policy), (Waiting, "NotReconciled".to_owned()));
        policy.status = None;
        assert_eq!(judge(&policy).0, Waiting);
    }
}

#[test]
fn a_policy_ends_waits_or_fails_with_its_nodes() {
    for (report, expected) in [
        (DaemonReport::Applied, Complete),
        (DaemonReport::InProgress(None), Waiting),
        (DaemonReport::Outdated, Waiting),
        (DaemonReport::Failed("x".into()), Failed),
    ] {
        assert_eq!(judge(&policy(&one_node(&report, None), None)).0, expected);
    }
    for hold in WaitReason::documented() {
        let held = policy(&one_node(&DaemonReport::Applied, Some(hold)), None);
        let state = match hold {
            WaitReason::CanaryFailed | WaitReason::PluginConfigFull => Failed,
            _ => Waiting,
        };
        assert_eq!(judge(&held), (state, hold.as_str().to_owned()));
    }
}

#[test]
fn a_policy_without_an_effect_fails_unless_this_is_intended() {
    let unmatched = policy(&SelectedNodes::default(), None);
    assert_eq!(judge(&unmatched), (Failed, "NoMatchingNodes".to_owned()));
    let mut awaiting = unmatched.clone();
    awaiting.status.as_mut().unwrap().conditions[0].reason = "WaitingForNodes".to_owned();
    assert_eq!(judge(&awaiting).0, Complete);
    let held = one_node(&DaemonReport::Applied, Some(WaitReason::Paused));
    let mut refused = policy(&held, Some("too many VFs"));
    let degraded = &mut refused.status.as_mut().unwrap().conditions[2];
    (degraded.status, degraded.reason) = ("True".to_owned(), "PolicyDoesNotFit".to_owned());
    assert_eq!(judge(&refused), (Failed, "PolicyDoesNotFit".to_owned()));
    let mut without_vfs = policy(&one_node(&DaemonReport::Applied, None), Some("no VF"));
    assert_eq!(judge(&without_vfs).0, Failed);
    without_vfs.spec.as_mut().unwrap().num_vfs = 0;
    assert_eq!(judge(&without_vfs).0, Complete);

    let mut report = RolloutReport::default();
    let empty = json!({"metadata": unmatched.metadata, "spec": {}, "status": unmatched.status});
    report.add_pool(&object(empty));
    assert_eq!(report.state, Complete, "a pool may be empty");
}

#[test]
fn a_blocked_drain_is_named_only_while_the_rollout_waits() {
    let now = Timestamp::UNIX_EPOCH;
    let condition =
        |kind, reason| Condition::new(&[], kind, "True", reason, "budget", Some(1), now);
    let conditions = [
        condition("Ready", "R"),
        condition("Draining", "DrainBlocked"),
    ];
    let mut config: SriovOperatorConfig = object(
        json!({"metadata": {"name": "default", "generation": 1}, "status": {"conditions": conditions}}),
    );
    for (generation, expected) in [(1, vec![]), (2, vec!["NotReconciled", "DrainBlocked"])] {
        config.metadata.generation = Some(generation);
        let mut report = RolloutReport::default();
        report.add_config(&config);
        report.add_blocked_drains(&config);
        let reasons: Vec<&str> = report.deciding().map(|it| &*it.reason).collect();
        assert_eq!(reasons, expected);
    }
}

#[test]
fn a_node_that_a_policy_has_left_is_awaited() {
    let policies = [policy(&SelectedNodes::default(), None)];
    let judge = |policies: &[_], rack: &str, status: &str, nodes: usize| {
        let node = object(json!({"metadata": {"labels": {"rack": rack}}}));
        let groups = json!([{"policyName": "fast"}]);
        let state = object(json!({
            "metadata": {"name": "a"},
            "spec": {"interfaces": [{"pciAddress": "p", "vfGroups": groups}]},
            "status": {"syncStatus": status, "interfaces": [{"pciAddress": "p"}]},
        }));
        let mut report = RolloutReport::default();
        for _ in 0..nodes {
            report.selectors = RolloutReport::new(None, policies, &[]).selectors;
            report.add_node(&node, &state, Timestamp::UNIX_EPOCH);
        }
        report
    };
    assert_eq!(judge(&policies, "a", "Succeeded", 1).state, Complete);
    assert_eq!(judge(&policies, "a", "InProgress", 1).state, Waiting);
    assert_eq!(judge(&policies, "a", "Failed", 1).state, Failed);
    assert_eq!(judge(&policies, "b", "Succeeded", 1).state, Waiting);
    let deleted = judge(&[], "a", "Succeeded", 5000);
    assert!(deleted.objects[0].line().contains("policy fast yet"));
    assert_eq!((deleted.objects.len(), deleted.unlisted_nodes), (10, 4990));
    assert_eq!(
        deleted.step_lines(&NodesByName::new()),
        ["nodes: 5000 unfinished"]
    );

    let mut mixed = deleted;
    let failed =
        object(json!({"metadata": {"name": "z"}, "spec": {}, "status": {"syncStatus": "Failed"}}));
    for _ in 0..3 {
        mixed.add_node(&NodeSummary::default(), &failed, Timestamp::UNIX_EPOCH);
    }
    assert_eq!((mixed.deciding().count(), mixed.unlisted_nodes), (3, 4993));
}

#[test]
fn each_step_has_one_short_line() {
    let report_of = |nodes: &SelectedNodes| {
        let mut report = RolloutReport::default();
        report.add_policy(&policy(nodes, None));
        report
    };
    let mut nodes = SelectedNodes::default();
    for number in 0..10 {
        let report = if number < 7 {
            DaemonReport::Applied
        } else {
            DaemonReport::InProgress(None)
        };
        nodes.add("a", readiness(&report), None);
    }
    let in_rack = |rack: &str| object(json!({"metadata": {"labels": {"rack": rack}}}));
    let draining = NodesByName::from([
        ("other".to_owned(), in_rack("b")),
        ("worker-8".to_owned(), in_rack("a")),
    ]);
    let running = report_of(&nodes);
    assert_eq!(
        running.step_lines(&draining),
        ["fast: 7/10 ready, changing worker-8"]
    );
    assert_eq!(running.unexplained_wait(&draining), None);

    let none = NodesByName::new();
    assert_eq!(running.step_lines(&none), ["fast: 7/10 ready"]);
    assert!(running.unexplained_wait(&none).unwrap().contains("3 nodes"));
    let held = report_of(&one_node(&DaemonReport::Applied, Some(WaitReason::Paused)));
    assert_eq!(
        held.step_lines(&none),
        ["fast: 0/1 ready, 1 node waits: the text of the hold"]
    );
    let failed = report_of(&one_node(&DaemonReport::Failed("x".into()), None));
    assert_eq!(
        failed.step_lines(&none),
        ["fast: 0/1 ready, failing (SomeNodesFailed)"]
    );
}

#[test]
fn only_a_pause_by_the_annotation_gets_the_advice_to_resume() {
    let held = policy(
        &one_node(&DaemonReport::Applied, Some(WaitReason::Paused)),
        None,
    );
    for (of_config, of_pool, end) in [
        ("true", "false", "rollout resume\n"),
        ("false", "true", "rollout resume --pool a\n"),
        ("false", "x", "the text of the hold\n"),
    ] {
        let paused = |value: &str| json!({"metadata": {"name": "a", "annotations": {PAUSED: value}}, "spec": {}});
        let mut report = RolloutReport::new(Some(&object(paused(of_config))), [&held], &[])
            .with_pauses_of(&[object(paused(of_pool))]);
        report.objects.retain(|it| it.reason != "NotReconciled");
        let screen = report.text(false).unwrap();
        assert!(screen.ends_with(end), "{screen}");
    }
}

#[test]
fn a_pool_does_not_repeat_the_message_of_a_policy() {
    let held = policy(
        &one_node(&DaemonReport::Applied, Some(WaitReason::Paused)),
        None,
    );
    let mut report = RolloutReport::default();
    report.add_policy(&held);
    report.add_pool(&object(
        json!({"metadata": held.metadata, "spec": {}, "status": held.status}),
    ));
    let screen = report.text(false).unwrap();
    assert_eq!(
        screen.matches("the text of the hold").count(),
        1,
        "{screen}"
    );
    assert!(screen.contains("Waiting  as policy/fast"), "{screen}");
}
