//! Tests how many nodes of each pool drain at the same time.

use serde_json::{Value, json};

use super::*;

fn pools(pools: &[(&str, Value)]) -> Vec<Pool> {
    pools
        .iter()
        .filter_map(|(name, spec)| Pool::new(name, &serde_json::from_value(spec.clone()).unwrap()))
        .collect()
}

fn role(role: &str) -> LabelList {
    serde_json::from_value(json!({"role": role})).unwrap()
}

fn of(role: &str, most: Value) -> Value {
    let mut spec = json!({"nodeSelector": {"matchLabels": {"role": role}}});
    if !most.is_null() {
        spec["maxUnavailable"] = most;
    }
    spec
}

/// Creates a budget with `count` nodes of each role: `bm-0`, `vm-0` and so on.
fn budget(all: &[(&str, Value)], count: usize) -> DrainBudget {
    let mut budget = DrainBudget::default();
    for index in 0..count {
        for name in ["bm", "vm"] {
            budget.set_node(&format!("{name}-{index}"), Some(&role(name)));
        }
    }
    budget.set_pools(pools(all));
    budget
}

/// Returns how many of the nodes of a role may drain if all of them ask.
fn granted(budget: &mut DrainBudget, role: &str, count: usize) -> usize {
    (0..count)
        .filter(|index| budget.claim(&format!("{role}-{index}"), None).is_ok())
        .count()
}

#[test]
fn the_pool_of_a_node_limits_the_number_of_drains() {
    let broken = json!({"nodeSelector": {"matchExpressions": [{"key": "a", "operator": "Like"}]}});
    for (what, all, bm, vm) in [
        ("one of all without a pool", vec![], 1, 0),
        ("two", vec![("p", of("bm", json!(2)))], 2, 1),
        ("none", vec![("p", of("bm", json!(0)))], 0, 1),
        ("no limit", vec![("p", of("bm", Value::Null))], 1, 1),
        ("all", vec![("p", of("bm", json!("100%")))], 10, 1),
        (
            "a third, rounded down",
            vec![("p", of("bm", json!("33%")))],
            3,
            1,
        ),
        (
            "a hundredth is one",
            vec![("p", of("bm", json!("1%")))],
            1,
            1,
        ),
        ("invalid", vec![("p", of("bm", json!("ten")))], 0, 1),
        ("negative", vec![("p", of("bm", json!(-1)))], 0, 1),
        (
            "every node",
            vec![("p", json!({"maxUnavailable": 12}))],
            10,
            2,
        ),
        (
            "an empty selector",
            vec![("p", json!({"maxUnavailable": 3, "nodeSelector": {}}))],
            3,
            0,
        ),
        (
            "a pool for hardware offload selects no nodes",
            vec![("p", json!({"ovsHardwareOffloadConfig": {"name": "worker"}}))],
            1,
            0,
        ),
        (
            "an invalid pool does not affect others",
            vec![("p", of("bm", json!(2))), ("q", broken)],
            2,
            1,
        ),
        (
            "two pools that overlap",
            vec![
                ("p", of("bm", json!(2))),
                ("q", json!({"maxUnavailable": "100%"})),
            ],
            0,
            10,
        ),
    ] {
        let mut budget = budget(&all, 10);
        let got = (
            granted(&mut budget, "bm", 10),
            granted(&mut budget, "vm", 10),
        );
        assert_eq!(got, (bm, vm), "{what}");
    }
}

#[test]
fn a_denial_names_the_pool_and_the_limit() {
    for (all, says, lasting) in [
        (
            vec![],
            "the nodes without a pool have reached their drain limit of 1; draining now: bm-1",
            false,
        ),
        (
            vec![("p", of("bm", json!(1)))],
            "pool p has reached its drain limit of 1; draining now: bm-1",
            false,
        ),
        (
            vec![("p", of("bm", json!(0)))],
            "spec.maxUnavailable of pool p is 0",
            true,
        ),
        (
            vec![("p", of("bm", json!("x")))],
            r#"pool p: spec.maxUnavailable: Invalid value: "x": must be"#,
            true,
        ),
        (
            vec![("q", json!({})), ("p", json!({}))],
            "pools p, q all select the node",
            true,
        ),
    ] {
        let mut budget = budget(&all, 2);
        budget.set_draining("bm-1", true);
        let denial = budget.claim("bm-0", None).unwrap_err();
        assert!(denial.to_string().contains(says), "{denial}");
        assert_eq!(denial.is_lasting(), lasting, "{denial}");
    }
}

#[test]
fn nodes_wait_for_the_draining_nodes_of_their_pool() {
    let mut budget = budget(&[("p", of("bm", json!(1)))], 4);
    assert_eq!(granted(&mut budget, "bm", 4), 1);
    assert_eq!(granted(&mut budget, "vm", 2), 1);
    budget.set_draining("bm-0", true);
    assert_eq!(budget.find_waiting_for(&["bm-0"]).len(), 3);
    assert_eq!(budget.find_waiting_for(&["bm-1"]).len(), 0);
    budget.set_draining("vm-0", true);
    assert_eq!(budget.find_waiting_for(&["bm-0", "vm-0", "none"]).len(), 4);
}

#[test]
fn the_end_of_a_drain_triggers_a_reconcile_of_the_next_node() {
    let mut budget = budget(&[("p", of("bm", json!(2)))], 5);
    assert_eq!(granted(&mut budget, "bm", 5), 2);
    assert_eq!(budget.set_draining("bm-0", true), Vec::<SharedName>::new());
    let enqueued = budget.set_draining("bm-0", false);
    assert_eq!(enqueued, [SharedName::from("bm-2")]);
    assert_eq!(budget.claim("bm-2", None), Ok(()));
    assert_eq!(
        budget.release_slot("bm-1"),
        [SharedName::from("bm-3")],
        "the write failed"
    );
    budget.claim("bm-3", None).unwrap();
    assert_eq!(
        budget.set_node("bm-2", None),
        [SharedName::from("bm-4")],
        "the node is deleted"
    );
    assert!(budget.release_slot("bm-4").is_empty(), "no node waits");
    assert!(budget.set_draining("bm-3", false).is_empty());
}

#[test]
fn a_node_that_cannot_drain_is_not_reconciled_after_the_end_of_a_drain() {
    let all = [
        ("p", of("bm", json!(1))),
        ("q", json!({"nodeSelector": {"matchLabels": {"both": ""}}})),
    ];
    let mut budget = budget(&all, 3);
    let both = serde_json::from_value(json!({"role": "bm", "both": ""})).unwrap();
    budget.set_node("a-first", Some(&both));
    assert!(matches!(
        budget.claim("a-first", None),
        Err(DrainDenial::SeveralPools(_))
    ));
    assert_eq!(granted(&mut budget, "bm", 2), 1);
    assert_eq!(budget.release_slot("bm-0"), [SharedName::from("bm-1")]);
    assert_eq!(
        budget.set_pools(pools(&all)).len(),
        2,
        "a change of pools affects all waiting nodes"
    );
}

#[test]
fn a_changed_pool_triggers_a_reconcile_of_the_waiting_nodes() {
    let mut budget = budget(&[("p", of("bm", json!(0)))], 3);
    assert_eq!(granted(&mut budget, "bm", 3), 0);
    let enqueued = budget.set_pools(pools(&[("p", of("bm", json!(1)))]));
    assert_eq!(enqueued.len(), 3);
    assert_eq!(granted(&mut budget, "bm", 3), 1);
    let other = Arc::default();
    assert_eq!(
        budget.set_node("bm-0", Some(&other)).len(),
        1,
        "the node left the pool"
    );
}

#[test]
fn a_draining_node_counts_for_its_current_pool() {
    let mut budget = budget(&[("p", of("bm", json!(1)))], 2);
    budget.set_draining("vm-0", true);
    budget.set_draining("unknown", true);
    assert!(budget.claim("bm-0", None).is_ok());
    budget.release_slot("bm-0");
    budget.set_node("vm-0", Some(&role("bm")));
    assert!(budget.claim("bm-0", None).is_err());
    assert_eq!(budget.claim("unknown", None), Err(DrainDenial::NoNode));
    budget.set_node("unknown", Some(&role("vm")));
    assert!(budget.claim("vm-1", None).is_err());
}

#[test]
fn a_draining_node_also_counts_for_the_pool_that_it_has_left() {
    let mut budget = budget(&[("p", of("bm", json!(1)))], 2);
    budget.set_draining("bm-0", true);
    for label in ["loading", "still-loading"] {
        budget.set_node("bm-0", Some(&role(label)));
        assert!(budget.claim("bm-1", None).is_err());
    }
    let left = budget.left_pool("bm-0").unwrap();
    assert_eq!(budget.set_draining("bm-0", false), ["bm-1".into()]);

    // The next leader knows only the new label and the stored pool.
    budget.set_draining("bm-0", true);
    budget.set_left_pool("bm-0", &left);
    assert!(budget.claim("bm-1", None).is_err());
}

#[test]
fn a_new_pool_frees_no_place_among_the_nodes_without_a_pool() {
    let mut budget = budget(&[], 1);
    budget.set_draining("bm-0", true);
    let changed = budget.edit_pools(pools(&[("p", of("bm", json!(1)))]));
    assert_eq!(changed, ["bm-0".into()]);
    assert!(budget.claim("vm-0", None).is_err());
    assert_eq!(budget.set_draining("bm-0", false), ["vm-0".into()]);
}

#[test]
fn a_draining_node_without_its_label_counts_for_the_pool_of_its_spec() {
    let mut budget = budget(&[("p", of("bm", json!(1)))], 2);
    budget.set_node("bm-0", Some(&LabelList::default()));
    budget.set_draining("bm-0", true);
    budget.set_kept_pools("bm-0", &BTreeSet::from(["p".into()]), &BTreeMap::new());
    assert!(budget.claim("bm-1", None).is_err());
    assert_eq!(
        budget.set_kept_pools("bm-0", &BTreeSet::new(), &BTreeMap::new()),
        ["bm-1".into()]
    );
}

#[test]
fn a_draining_node_without_its_label_counts_for_a_new_pool_of_that_label() {
    let mut budget = budget(&[], 2);
    budget.set_draining("bm-0", true);
    let kept = BTreeMap::from([("role".into(), "bm".into())]);
    budget.set_kept_pools("bm-0", &BTreeSet::new(), &kept);
    budget.set_node("bm-0", Some(&LabelList::default()));
    budget.edit_pools(pools(&[("p", of("bm", json!(1)))]));
    assert!(budget.claim("bm-1", None).is_err());
    // Another value is a decision, so the node never joins the pool.
    assert_eq!(budget.set_node("bm-0", Some(&role("vm"))), ["bm-1".into()]);
}

#[test]
fn a_node_that_was_given_up_waits_behind_the_other_nodes_of_its_pool() {
    let mut budget = budget(&[("p", of("bm", json!(1)))], 4);
    let at = |second| Timestamp::from_second(second).ok();
    budget.set_draining("bm-3", true);
    budget.set_draining("vm-0", true);
    let waiting = [("bm-2", None), ("bm-1", at(1)), ("bm-0", at(2))];
    for (name, given_up) in waiting.into_iter().chain([("vm-1", None)]) {
        budget.claim(name, given_up).unwrap_err();
    }
    let mut next = budget.set_draining("bm-3", false);
    for (position, (name, given_up)) in waiting.into_iter().enumerate() {
        assert_eq!(next, [SharedName::from(name)]);
        for (later, given_up) in &waiting[position + 1..] {
            budget.claim(later, *given_up).unwrap_err();
        }
        assert_eq!(budget.claim(name, given_up), Ok(()));
        next = budget.release_slot(name);
    }
}

fn systemd_budget(limit: u8) -> DrainBudget {
    let mut budget = budget(&[("p", of("bm", json!(limit)))], 4);
    budget.set_systemd_mode(true);
    budget
}

#[test]
fn in_systemd_mode_a_node_counts_from_its_drain_until_its_success() {
    let mut budget = systemd_budget(1);
    budget.set_draining("bm-0", true);
    budget.set_result("bm-0", NodeResult::Awaited);
    let while_drained = budget.claim("bm-1", None).unwrap_err();
    assert_eq!(budget.set_draining("bm-0", false), []);
    assert_eq!(budget.claim("bm-1", None), Err(while_drained));
    assert_eq!(budget.describe_failed_nodes("bm-1"), None);

    assert_eq!(
        budget.set_result("bm-0", NodeResult::Failed),
        ["bm-1".into()]
    );
    assert!(budget.claim("bm-1", None).is_err() && budget.claim("vm-0", None).is_ok());
    assert!(
        budget
            .describe_failed_nodes("bm-1")
            .unwrap()
            .contains("bm-0")
    );
    assert_eq!(budget.find_waiting_for(&["bm-0"]), ["bm-1".into()]);

    let ways_out: [fn(&mut DrainBudget) -> Vec<SharedName>; 4] = [
        |budget| budget.set_result("bm-0", NodeResult::Settled),
        |budget| budget.set_systemd_mode(false),
        |budget| budget.set_node("bm-0", None),
        |budget| budget.set_pools(pools(&[("p", of("bm", json!(2)))])),
    ];
    for way_out in ways_out {
        let mut budget = budget.clone();
        assert_eq!(way_out(&mut budget), ["bm-1".into()]);
        assert_eq!(budget.claim("bm-1", None), Ok(()));
    }
}

#[test]
fn failed_nodes_drain_in_turn_even_after_a_drain_that_was_given_up() {
    let mut budget = systemd_budget(1);
    let given_up = Some(Timestamp::UNIX_EPOCH);
    budget.set_result("bm-1", NodeResult::Failed);
    budget.set_result("bm-2", NodeResult::Failed);
    assert!(budget.claim("bm-0", None).is_err());
    assert_eq!(budget.claim("bm-1", given_up), Ok(()));
    assert!(budget.claim("bm-2", given_up).is_err());
    assert_eq!(budget.release_slot("bm-1"), ["bm-2".into()]);
    assert_eq!(budget.claim("bm-2", given_up), Ok(()));
}

#[test]
fn a_node_that_awaits_its_pods_delays_only_the_other_nodes() {
    let mut budget = budget(&[], 2);
    budget.set_awaits_pods("bm-0", true);
    let denial = budget.claim("bm-1", None).unwrap_err().to_string();
    assert!(
        denial.ends_with("bm-0 (until its pods are ready)"),
        "{denial}"
    );
    assert_eq!(budget.claim("bm-0", None), Ok(()));
    assert!(budget.release_slot("bm-0").is_empty());
    assert_eq!(budget.set_awaits_pods("bm-0", false), ["bm-1".into()]);
}
