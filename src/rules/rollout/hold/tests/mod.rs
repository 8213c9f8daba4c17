mod trials;

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::*;
use crate::{
    api::{
        SriovNetworkNodeStateSpec,
        annotations::{CANARY_NODES, CANARY_READY_FOR, PAUSED, WINDOW, WINDOW_APPLIES_TO},
    },
    rules::{
        model::{daemon_settings::DaemonSettings, pool::Pool},
        node::config_daemon::{ReportedNode, ReportedPf},
        rollout::terms::{CanaryMark, NodeWait, WaitReason, origin::SpecOrigin, versions::Change},
    },
};

/// A Saturday.
const NOW: &str = "2026-12-19T12:00:00Z";

fn at(text: &str) -> Timestamp {
    text.parse().unwrap()
}

fn pool(annotations: &[(&str, &str)]) -> Pool {
    let annotations: BTreeMap<String, String> = annotations
        .iter()
        .copied()
        .map(|(key, value)| (key.into(), value.into()))
        .collect();
    let pool = Pool::new("bm", &serde_json::from_value(json!({})).unwrap());
    pool.unwrap().with_annotations(&annotations)
}

fn no_config() -> RolloutSettings {
    RolloutSettings::of_config(|_| None)
}

/// A node of the first pool with a change that needs a drain.
fn changed(name: &str) -> RolloutMember<'_> {
    RolloutMember {
        name,
        pools: vec![0],
        change: Some(PendingChange {
            has_new_spec: true,
            needs_drain: Some(true),
        }),
        ..RolloutMember::default()
    }
}

/// A canary that has its new spec.
fn canary<'a>(name: &'a str, ready_since: &str, progress: CanaryProgress) -> RolloutMember<'a> {
    RolloutMember {
        change: None,
        canary: Some(CanaryMark {
            since: at("2026-12-19T10:00:00Z"),
            ready_since: ready_since.parse().ok(),
        }),
        progress,
        ..changed(name)
    }
}

/// Decides without stored trials. Each new spec has the same change, which all other nodes have.
fn decide_first<'a>(input: &RolloutInput<'_, 'a>) -> RolloutDecisions<'a> {
    let mut members = input.members.to_vec();
    for member in &mut members {
        if member.change.is_some_and(|change| change.has_new_spec) {
            member.content.changes.push(Change::removal("policy/old"));
        }
    }
    let input = RolloutInput {
        members: &members,
        ..*input
    };
    decide(&input, &mut Trials::default())
}

/// Returns the decisions, such as `a canary, b release, c Paused`, the changes of marks and the
/// next time.
fn decide_at(pool: &Pool, nodes: &[RolloutMember<'_>], now: &str) -> Value {
    let config = no_config();
    let decisions = decide_first(&RolloutInput {
        pools: std::slice::from_ref(pool),
        config: &config,
        members: nodes,
        is_complete: true,
        now: at(now),
    });
    let text = |(name, decision): (&&str, &HoldDecision)| match decision {
        HoldDecision::Release { is_canary: true } => format!("{name} canary"),
        HoldDecision::Release { is_canary: false } => format!("{name} release"),
        HoldDecision::Hold { hold, .. } => format!("{name} {}", hold.reason.as_str()),
    };
    let nodes: Vec<String> = decisions.nodes.iter().map(text).collect();
    let marks: Vec<String> = decisions
        .marks
        .iter()
        .map(|(name, mark)| format!("{name} {mark:?}"))
        .collect();
    json!([nodes.join(", "), marks.join(", "), decisions.next])
}

#[test]
fn without_annotations_all_nodes_change() {
    let nodes = [changed("a"), changed("b")];
    let expected = json!(["a release, b release", "", null]);
    assert_eq!(decide_at(&pool(&[]), &nodes, NOW), expected);
}

#[test]
fn a_pause_and_an_invalid_annotation_hold_all_changes_and_drains() {
    let mut no_drain = changed("b");
    no_drain.change = Some(PendingChange {
        has_new_spec: false,
        needs_drain: Some(false),
    });
    let drains = RolloutMember {
        change: None,
        waits_for_drain: true,
        ..changed("c")
    };
    let nodes = [changed("a"), no_drain, drains];
    let expected = json!(["a Paused, b Paused, c Paused", "", null]);
    for annotation in [
        (PAUSED, "true"),
        (PAUSED, "yes"),
        (WINDOW, "at night"),
        (CANARY_NODES, "-1"),
    ] {
        assert_eq!(
            decide_at(&pool(&[annotation]), &nodes, NOW),
            expected,
            "{annotation:?}"
        );
    }
    assert_eq!(
        decide_at(&pool(&[(PAUSED, "false")]), &nodes, NOW)[0],
        "a release, b release",
        "the other controller drains c"
    );
}

#[test]
fn the_config_holds_nodes_of_all_pools_and_the_text_names_the_annotation() {
    let config =
        |value: &'static str| RolloutSettings::of_config(|key| (key == PAUSED).then_some(value));
    for (value, expected) in [
        (
            "true",
            "the annotation sriovnetwork.openshift.io/rollout-paused of the SriovOperatorConfig pauses the rollout",
        ),
        (
            "on",
            r#"the rollout waits until you correct an annotation of the SriovOperatorConfig: metadata.annotations[sriovnetwork.openshift.io/rollout-paused]: Invalid value: "on": must be "true" or "false""#,
        ),
    ] {
        let mut alone = changed("a");
        alone.pools.clear();
        let pools = [pool(&[])];
        let config = config(value);
        let nodes = [alone, changed("b")];
        let decisions = decide_first(&RolloutInput {
            pools: &pools,
            config: &config,
            members: &nodes,
            is_complete: true,
            now: at(NOW),
        });
        for name in ["a", "b"] {
            let HoldDecision::Hold { hold, pool: None } = &decisions.nodes[name] else {
                panic!("{decisions:?}");
            };
            assert_eq!(&*hold.text, expected);
        }
    }
}

#[test]
fn a_closed_window_holds_changes_that_need_a_drain() {
    let change = |name, needs_drain| RolloutMember {
        change: Some(PendingChange {
            has_new_spec: true,
            needs_drain,
        }),
        ..changed(name)
    };
    let nodes = [
        change("a", Some(true)),
        change("b", Some(false)),
        change("c", None),
    ];
    let window = (WINDOW, "Sat 22:00-04:00");
    let closed = "OutsideMaintenanceWindow";
    assert_eq!(
        decide_at(&pool(&[window]), &nodes, NOW),
        json!([
            format!("a {closed}, b release, c {closed}"),
            "",
            "2026-12-19T22:00:00Z"
        ])
    );
    assert_eq!(
        decide_at(&pool(&[window, (WINDOW_APPLIES_TO, "all")]), &nodes, NOW)[0],
        format!("a {closed}, b {closed}, c {closed}")
    );
    assert_eq!(
        decide_at(&pool(&[window]), &nodes, "2026-12-19T23:00:00Z"),
        json!([
            "a release, b release, c release",
            "",
            "2026-12-20T04:00:00Z"
        ])
    );
    let pools = [pool(&[window])];
    let config = no_config();
    let decisions = decide_first(&RolloutInput {
        pools: &pools,
        config: &config,
        members: &nodes,
        is_complete: true,
        now: at(NOW),
    });
    assert_eq!(decisions.unclear, ["c"]);
    let HoldDecision::Hold { hold, .. } = &decisions.nodes["a"] else {
        panic!("{decisions:?}");
    };
    let text = "the maintenance window of pool bm opens on Sat 2026-12-19 22:00 UTC";
    assert_eq!(&*hold.text, text);
}

#[test]
fn a_drain_that_waits_is_decided_again_when_the_window_closes() {
    let waiting = RolloutMember {
        change: None,
        waits_for_drain: true,
        ..changed("a")
    };
    let pool = pool(&[(WINDOW, "09:00-11:00")]);
    let decided = decide_at(&pool, &[waiting], "2026-12-19T10:00:00Z");
    assert_eq!(decided, json!(["", "", "2026-12-19T11:00:00Z"]));
}

#[test]
fn the_others_wait_until_the_canaries_are_ready_for_some_time() {
    let pool = pool(&[(CANARY_NODES, "2"), (CANARY_READY_FOR, "10m")]);
    let working = || CanaryProgress::Working;
    let failed = || CanaryProgress::Failed {
        reason: "x".to_owned(),
    };
    let ready = || CanaryProgress::Ready;
    let broken = |name| RolloutMember {
        progress: failed(),
        ..changed(name)
    };
    let changed_again = |name| RolloutMember {
        change: changed(name).change,
        ..canary(name, "2026-12-19T11:00:00Z", ready())
    };
    let waits = "WaitingForCanary";
    for (nodes, expected) in [
        // Nodes that are ready come first.
        (
            vec![broken("a"), changed("b"), changed("c"), changed("d")],
            json!([
                format!("a {waits}, b canary, c canary, d {waits}"),
                "",
                null
            ]),
        ),
        (
            vec![
                canary("b", "", working()),
                canary("c", "", ready()),
                changed("d"),
            ],
            json!([format!("d {waits}"), "c Ready", null]),
        ),
        (
            vec![
                canary("b", "2026-12-19T11:50:01Z", ready()),
                canary("c", "2026-12-19T11:00:00Z", ready()),
                changed("d"),
            ],
            json!([format!("d {waits}"), "", "2026-12-19T12:00:01Z"]),
        ),
        (
            vec![
                canary("b", "2026-12-19T11:50:00Z", ready()),
                canary("c", "2026-12-19T11:00:00Z", ready()),
                changed("d"),
            ],
            json!(["d release", "", null]),
        ),
        (
            vec![
                canary("b", "2026-12-19T11:00:00Z", failed()),
                canary("c", "2026-12-19T11:00:00Z", ready()),
                changed("d"),
            ],
            json!(["d CanaryFailed", "b NotReady", null]),
        ),
        // The policy has changed: the same nodes are the first ones again.
        (
            vec![changed("a"), changed_again("b"), changed_again("c")],
            json!([
                format!("a {waits}, b canary, c canary"),
                "b NotReady, c NotReady",
                null
            ]),
        ),
        // A canary is deleted, and another node becomes the canary.
        (
            vec![
                canary("b", "2026-12-19T11:00:00Z", ready()),
                changed("d"),
                changed("e"),
            ],
            json!([format!("d canary, e {waits}"), "", null]),
        ),
        (
            vec![canary("b", "", working()), canary("c", "", ready())],
            json!(["", "c Ready", null]),
        ),
        // No node waits now, but only a canary that has passed loses its mark.
        (
            vec![
                canary("a", "", failed()),
                canary("b", "2026-12-19T11:55:00Z", ready()),
                canary("c", "2026-12-19T11:00:00Z", ready()),
            ],
            json!(["", "c Remove", "2026-12-19T12:05:00Z"]),
        ),
    ] {
        assert_eq!(decide_at(&pool, &nodes, NOW), expected, "{nodes:?}");
    }
}

#[test]
fn the_others_wait_until_the_config_daemon_of_a_canary_has_read_its_spec() {
    let pool = pool(&[(CANARY_NODES, "1"), (CANARY_READY_FOR, "0s")]);
    let first = canary("a", "2026-12-19T10:00:01Z", CanaryProgress::Ready);
    let nodes = [first, changed("b")];
    let waiting = json!(["b WaitingForCanary", "", "2026-12-19T10:00:10Z"]);
    assert_eq!(decide_at(&pool, &nodes, "2026-12-19T10:00:02Z"), waiting);
    let released = json!(["b release", "", null]);
    assert_eq!(decide_at(&pool, &nodes, "2026-12-19T10:00:10Z"), released);
}

#[test]
fn a_node_in_several_pools_waits_for_the_canaries_of_one_of_them() {
    let pools = [pool(&[]), pool(&[(CANARY_NODES, "1")])];
    let in_both = |name| RolloutMember {
        pools: vec![0, 1],
        ..changed(name)
    };
    let config = no_config();
    let nodes = [in_both("a"), in_both("b")];
    let decisions = decide_first(&RolloutInput {
        pools: &pools,
        config: &config,
        members: &nodes,
        is_complete: true,
        now: at(NOW),
    });
    let first = HoldDecision::Release { is_canary: true };
    assert_eq!(decisions.nodes["a"], first);
    assert!(matches!(decisions.nodes["b"], HoldDecision::Hold { .. }));
}

#[test]
fn a_rollout_ends_only_after_all_nodes_were_compared() {
    let pools = [pool(&[(CANARY_NODES, "1")])];
    let nodes = [canary("a", "2026-12-19T11:00:00Z", CanaryProgress::Ready)];
    let config = no_config();
    let decisions = decide_first(&RolloutInput {
        pools: &pools,
        config: &config,
        members: &nodes,
        is_complete: false,
        now: at(NOW),
    });
    assert_eq!(decisions.marks, []);
}

#[test]
fn a_failed_canary_is_named_with_the_way_on() {
    let pools = [pool(&[(CANARY_NODES, "1")])];
    let failed = CanaryProgress::Failed {
        reason: "the config daemon reports an error".to_owned(),
    };
    let nodes = [canary("a", "", failed), changed("b")];
    let config = no_config();
    let decisions = decide_first(&RolloutInput {
        pools: &pools,
        config: &config,
        members: &nodes,
        is_complete: true,
        now: at(NOW),
    });
    let HoldDecision::Hold { hold, pool } = &decisions.nodes["b"] else {
        panic!("{decisions:?}");
    };
    assert_eq!(pool.as_deref(), Some("bm"));
    assert_eq!(
        &*hold.text,
        "node a of pool bm changed first and has failed: the config daemon reports an error. To continue, correct the policy, or remove the annotation sriovnetwork.openshift.io/rollout-canary-nodes. If the node itself is defective, remove the annotation sriovnetwork.openshift.io/rollout-canary-since of its node state, and another node becomes the canary"
    );
}

#[test]
fn a_change_of_virtual_functions_in_use_needs_a_drain() {
    let spec = |num_vfs: i64| {
        let interface = json!({"pciAddress": "0000:18:00.0", "numVfs": num_vfs});
        serde_json::from_value::<SriovNetworkNodeStateSpec>(json!({"interfaces": [interface]}))
            .unwrap()
    };
    let reported = |num_vfs| {
        let pf = ReportedPf {
            pci_address: "0000:18:00.0".into(),
            e_switch_mode: "legacy".into(),
            total_vfs: 8,
            num_vfs,
            ..ReportedPf::default()
        };
        ReportedNode {
            pfs: vec![pf],
            rdma_mode: None,
            is_synced: true,
        }
    };
    let settings = DaemonSettings {
        disables_drain: true,
        ..DaemonSettings::default()
    };
    assert!(is_drain_needed(&reported(4), &spec(4), &spec(8), settings));
    let has_no_pods = !is_drain_needed(&reported(0), &spec(0), &spec(8), settings);
    assert!(has_no_pods, "nobody uses a NIC without virtual functions");
}

#[test]
fn a_node_with_an_invalid_policy_takes_no_part_in_other_rollouts() {
    let pool = pool(&[(CANARY_NODES, "1")]);
    let held = |node| RolloutMember {
        change: changed("").change,
        policy_hold: Some(NodeWait::new(WaitReason::Paused, "invalid".to_owned())),
        ..node
    };
    let ready = |name| canary(name, "2026-12-19T11:00:00Z", CanaryProgress::Ready);
    // The earlier rollout ends, so that the next one has its own canaries.
    let nodes = [held(changed("a")), ready("b")];
    assert_eq!(
        decide_at(&pool, &nodes, NOW),
        json!(["a Paused", "b Remove", null])
    );
    let mut without_change = held(ready("a"));
    let origin = SpecOrigin::parse(r#"{"versions": {"policy/old": "1"}}"#);
    without_change.origin = origin.unwrap().into();
    let nodes = [without_change, changed("b"), changed("c")];
    let expected = json!(["a Paused, b canary, c WaitingForCanary", "a Remove", null]);
    assert_eq!(decide_at(&pool, &nodes, NOW), expected);

    // A canary that has not finished its change keeps its place.
    let reason = "no".to_owned();
    for (progress, expected) in [
        (
            CanaryProgress::Failed { reason },
            "a Paused, b CanaryFailed",
        ),
        (CanaryProgress::Working, "a Paused, b WaitingForCanary"),
    ] {
        let nodes = [
            held(RolloutMember {
                progress,
                ..ready("a")
            }),
            changed("b"),
        ];
        assert_eq!(decide_at(&pool, &nodes, NOW)[0], expected);
    }
}

#[test]
fn a_pool_with_an_invalid_selector_holds_the_nodes_without_a_pool_if_it_held_its_own() {
    let selector = json!({ "matchExpressions": [{ "key": "a", "operator": "exists" }] });
    let nodes = [RolloutMember {
        pools: Vec::new(),
        ..changed("a")
    }];
    for (limit, paused, expected) in [
        (1, "false", "a release"),
        (1, "true", "a Paused"),
        (0, "false", "a Paused"),
    ] {
        let spec = json!({ "nodeSelector": selector, "maxUnavailable": limit });
        let pool = Pool::new("bm", &serde_json::from_value(spec).unwrap()).unwrap();
        let pool = pool.with_annotations(&[(PAUSED.into(), paused.into())].into());
        assert_eq!(
            decide_at(&pool, &nodes, NOW)[0],
            expected,
            "{limit} {paused}"
        );
    }
}
