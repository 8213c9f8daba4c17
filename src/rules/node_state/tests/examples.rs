//! Examples of merged policies, and of nodes that report no NICs.

use serde_json::{Value, json};

use super::{super::policy_problems, *};
use crate::{rules::model::host_settings::HostSettings, testing::object};

fn whole(id: &str, num_vfs: i64, resource: &str, change: Value) -> Value {
    policy(id, json!("ens1f0"), num_vfs, resource, change)
}

fn part(id: &str, range: &str, num_vfs: i64, resource: &str, change: Value) -> Value {
    policy(
        id,
        json!(format!("ens1f0#{range}")),
        num_vfs,
        resource,
        change,
    )
}

fn none() -> Value {
    json!({})
}

/// Fails unless the policies result in these interfaces, in this order and in the reverse.
#[track_caller]
fn assert_planned(mut policies: Vec<Value>, expected: &[&str]) {
    assert_eq!(summary(&planned(&policies)), expected);
    policies.reverse();
    assert_eq!(summary(&planned(&policies)), expected, "in reverse order");
}

#[test]
fn one_policy_configures_its_nic() {
    assert_planned(
        vec![whole("10/a", 4, "r1", none())],
        &["ens1f0 4; r1 0-3 a"],
    );
}

#[test]
fn policies_with_ranges_share_a_nic() {
    assert_planned(
        vec![
            part("10/a", "0-1", 4, "r1", none()),
            part(
                "20/b",
                "2-3",
                4,
                "r2",
                json!({"mtu": 9000, "deviceType": "vfio-pci"}),
            ),
        ],
        &["ens1f0 4 mtu 9000; r1 0-1 a; r2 2-3 b mtu 9000"],
    );
    assert_planned(
        vec![
            part("30/a", "0-1", 6, "r1", none()),
            part("20/b", "2-3", 6, "r2", none()),
            part("10/c", "4-5", 6, "r3", none()),
        ],
        &["ens1f0 6; r3 4-5 c; r2 2-3 b; r1 0-1 a"],
    );
}

#[test]
fn the_stronger_policy_replaces_overlapping_groups() {
    assert_planned(
        vec![
            policy(
                "90/low",
                json!({"vendor": "8086"}),
                2,
                "r1",
                json!({"mtu": 1500}),
            ),
            whole("5/high", 6, "r2", json!({"mtu": 9000})),
        ],
        &[
            "ens1f0 6 mtu 9000; r2 0-5 high mtu 9000",
            "ens1f1 2 mtu 1500; r1 0-1 low mtu 1500",
        ],
    );
    assert_planned(
        vec![
            whole("20/a", 4, "r1", json!({"mtu": 2000})),
            whole("10/b", 2, "r2", none()),
        ],
        &["ens1f0 2; r2 0-1 b"],
    );
    // Policy b replaces the whole group of a, so that c can use VFs 0-1.
    assert_planned(
        vec![
            part("30/a", "0-3", 4, "r1", none()),
            part("20/b", "2-3", 4, "r2", none()),
            part("10/c", "0-1", 4, "r3", none()),
        ],
        &["ens1f0 4; r3 0-1 c; r2 2-3 b"],
    );
    // One new range replaces two old groups.
    assert_planned(
        vec![
            part("30/a", "0-1", 4, "r1", none()),
            part("20/b", "2-3", 4, "r2", none()),
            part("10/c", "1-2", 4, "r3", none()),
        ],
        &["ens1f0 4; r3 1-2 c"],
    );
}

#[test]
fn with_equal_priorities_the_last_name_wins_and_both_policies_share_a_nic() {
    assert_planned(
        vec![
            part("50/a", "0-1", 4, "r1", json!({"mtu": 1600})),
            part("50/b", "2-3", 8, "r2", json!({"mtu": 1700})),
        ],
        &["ens1f0 8 mtu 1700; r2 2-3 b mtu 1700; r1 0-1 a mtu 1600"],
    );
    assert_planned(
        vec![
            whole("50/a", 4, "r1", json!({"mtu": 2000})),
            whole("50/b", 2, "r2", none()),
        ],
        &["ens1f0 4 mtu 2000; r2 0-1 b"],
    );
}

#[test]
fn groups_of_one_resource_stay_separate() {
    assert_planned(
        vec![
            part("20/a", "2-3", 4, "r", none()),
            part("10/b", "0-1", 2, "r", none()),
        ],
        &["ens1f0 4; r 0-1 b; r 2-3 a"],
    );
}

#[test]
fn the_priority_of_a_policy_for_another_nic_does_not_matter() {
    assert_planned(
        vec![
            whole("30/c", 8, "r3", none()),
            policy("20/a", json!("ens1f1"), 4, "r1", none()),
            whole("20/b", 4, "r2", none()),
        ],
        &["ens1f0 4; r2 0-3 b", "ens1f1 4; r1 0-3 a"],
    );
}

#[test]
fn the_weaker_policy_sets_fields_that_the_stronger_one_leaves_empty() {
    let switchdev = || json!({"eSwitchMode": "switchdev", "linkType": "eth"});
    assert_planned(
        vec![
            part("20/a", "0-1", 4, "r1", switchdev()),
            part("10/b", "2-3", 4, "r2", none()),
        ],
        &["ens1f0 4 eth switchdev; r2 2-3 b; r1 0-1 a"],
    );
    assert_planned(
        vec![
            whole("20/a", 4, "r1", switchdev()),
            whole("10/b", 4, "r2", none()),
        ],
        &["ens1f0 4; r2 0-3 b"],
    );
    let plan = planned(&[
        part("20/a", "0-1", 4, "r1", switchdev()),
        part("10/b", "2-3", 4, "r2", json!({"eSwitchMode": "legacy"})),
    ]);
    assert_eq!(summary(&plan), ["ens1f0 4 eth legacy; r2 2-3 b; r1 0-1 a"]);
    assert_eq!(plan.problems.len(), 1);
    assert_eq!(&*plan.problems[0].policy, "b");
    assert!(
        plan.problems[0].error.to_string()
            .starts_with("spec.eSwitchMode: Invalid value: \"legacy\": it overrides switchdev of another policy on interface ens1f0")
    );
}

#[test]
fn several_names_of_a_nic_select_the_same_nic() {
    assert_planned(
        vec![policy("10/a", json!("lan-a#0-1"), 4, "r1", none())],
        &["ens1f0 4; r1 0-1 a"],
    );
    assert_planned(
        vec![policy(
            "10/a",
            json!(["ens1f0#0-1", "lan-a#4-5"]),
            6,
            "r1",
            none(),
        )],
        &["ens1f0 6; r1 0-1 a; r1 4-5 a"],
    );
    assert_planned(
        vec![
            policy("20/a", json!("enp24s0f0#0-3"), 4, "r1", none()),
            policy(
                "10/b",
                json!({"rootDevices": ["0000:18:00.0"]}),
                2,
                "r2",
                none(),
            ),
        ],
        &["ens1f0 2; r2 0-1 b"],
    );
    let plan = planned(&[policy(
        "10/a",
        json!(["lan-a#2-5", "ens1f0#0-3"]),
        6,
        "r1",
        none(),
    )]);
    assert_eq!(
        summary(&plan),
        ["ens1f0 6; r1 2-5 a"],
        "the first entry counts"
    );
    assert!(
        plan.problems[0]
            .error
            .to_string()
            .ends_with("an earlier entry contains some of the VFs 0-3 of interface ens1f0")
    );
    let plan = planned(&[policy("10/a", json!(["lan-a", "ens1f0"]), 6, "r1", none())]);
    assert_eq!(summary(&plan), ["ens1f0 6; r1 0-5 a"]);
}

#[test]
fn two_ranges_of_one_nic_are_two_groups() {
    assert_planned(
        vec![policy(
            "10/a",
            json!(["ens1f0#0-1", "ens1f0#4-5"]),
            6,
            "r1",
            none(),
        )],
        &["ens1f0 6; r1 0-1 a; r1 4-5 a"],
    );
}

#[test]
fn interfaces_are_in_the_order_of_the_policies() {
    assert_planned(
        vec![
            policy(
                "30/c",
                json!({"vendor": "15b3", "deviceID": "1017"}),
                4,
                "r3",
                none(),
            ),
            policy("20/b", json!("ens1f1"), 4, "r2", none()),
            policy("10/a", json!("ens1f0"), 4, "r1", none()),
        ],
        &[
            "ens2f0 4; r3 0-3 c",
            "ens2f1 4; r3 0-3 c",
            "ens1f1 4; r2 0-3 b",
            "ens1f0 4; r1 0-3 a",
        ],
    );
}

#[test]
fn groups_have_the_settings_of_their_policy() {
    assert_planned(
        vec![
            policy(
                "20/v",
                json!("ens2f0#2-3"),
                4,
                "r2",
                json!({"vdpaType": "virtio", "eSwitchMode": "switchdev"}),
            ),
            policy(
                "10/h",
                json!("ens2f0#0-1"),
                4,
                "r1",
                json!({"vdpaType": "vhost", "eSwitchMode": "switchdev"}),
            ),
        ],
        &["ens2f0 4 switchdev; r1 0-1 h vhost; r2 2-3 v virtio"],
    );
    let plan = planned(&[policy(
        "10/a",
        json!("ens2f0"),
        4,
        "r",
        json!({"isRdma": true, "externallyManaged": true, "mtu": 9000}),
    )]);
    assert_eq!(
        serde_json::to_value(&plan.spec).unwrap(),
        json!({
            "bridges": {}, "system": {},
            "interfaces": [{
                "name": "ens2f0", "pciAddress": "0000:3b:00.0", "numVfs": 4, "mtu": 9000, "externallyManaged": true,
                "vfGroups": [{
                    "resourceName": "r", "policyName": "a", "deviceType": "netdevice", "vfRange": "0-3",
                    "isRdma": true, "mtu": 9000,
                }],
            }],
        })
    );
}

#[test]
fn an_externally_managed_nic_has_the_virtual_functions_that_exist() {
    let external = |nic: &str, count: i64| {
        let change = json!({"externallyManaged": true});
        planned(&[policy("10/a", json!(nic), count, "r", change)])
    };
    // ens1f0 has none, and ens2f0 has 6.
    for (nic, count, interfaces, waiting) in [
        ("ens2f0", 6, vec!["ens2f0 6 external; r 0-5 a"], None),
        (
            "ens2f0",
            8,
            vec!["ens2f0 6 external; r 0-5 a"],
            Some("ens2f0 has 6 of 8"),
        ),
        (
            "ens2f0#4-7",
            8,
            vec!["ens2f0 6 external; r 4-5 a"],
            Some("ens2f0 has 6 of 8"),
        ),
        ("ens2f0#6-7", 8, vec![], Some("ens2f0 has 6 of 8")),
        ("ens1f0", 8, vec![], Some("ens1f0 has 0 of 8")),
    ] {
        let plan = external(nic, count);
        assert_eq!(summary(&plan), interfaces, "{nic}");
        assert_eq!(plan.enabled, !interfaces.is_empty());
        let found: Vec<String> = plan.waiting.iter().map(ToString::to_string).collect();
        let waiting = waiting.map(|text| format!("interface {text} virtual functions"));
        assert_eq!(found, waiting.into_iter().collect::<Vec<_>>());
    }
}

#[test]
fn policies_without_an_effect_change_nothing() {
    for nothing in [
        policy("10/a", json!("nope"), 4, "r", none()),
        policy("10/a", json!({}), 4, "r", none()),
        policy("10/default", json!("ens1f0"), 4, "r", none()),
        policy("10/a", json!("ens1f0"), 0, "r", none()),
    ] {
        let plan = planned(std::slice::from_ref(&nothing));
        assert_eq!(summary(&plan), [""; 0], "{nothing}");
        assert!(!plan.enabled);
        assert_eq!(plan.resources, Some(Vec::new()));
    }
    // A strong policy without VFs replaces nothing.
    assert_planned(
        vec![
            whole("20/a", 4, "r", none()),
            whole("10/b", 0, "r2", none()),
        ],
        &["ens1f0 4; r 0-3 a"],
    );
}

#[test]
fn problems_name_the_fields_without_an_effect() {
    let bridge = |change: Value| {
        let mut fields = json!({"bridge": {"ovs": {}}, "eSwitchMode": "switchdev"});
        fields
            .as_object_mut()
            .unwrap()
            .extend(change.as_object().unwrap().clone());
        whole("10/a", 4, "r", fields)
    };
    for (policy, gate, says) in [
        (whole("10/a", 4, "r", none()), true, None),
        (
            whole("10/a", 0, "r", none()),
            false,
            Some("spec.numVfs: Invalid value: 0"),
        ),
        (
            policy("10/a", json!({}), 4, "r", none()),
            false,
            Some("spec.nicSelector"),
        ),
        (
            whole("10/a", 4, "", none()),
            false,
            Some("spec.resourceName: Invalid value: \"\": must not be empty"),
        ),
        (
            whole("10/a", 4, "a.b", none()),
            false,
            Some("spec.resourceName: Invalid value: \"a.b\""),
        ),
        (bridge(none()), true, None),
        (
            bridge(json!({"eSwitchMode": "legacy"})),
            true,
            Some("spec.eSwitchMode"),
        ),
        (
            bridge(json!({"linkType": "ib"})),
            true,
            Some("spec.linkType"),
        ),
        (
            bridge(json!({"externallyManaged": true})),
            true,
            Some("spec.bridge.ovs"),
        ),
        (bridge(json!({"externallyManaged": true})), false, None),
    ] {
        let found = policy_problems(&parsed(std::slice::from_ref(&policy))[0], gate);
        assert_eq!(
            found.len(),
            usize::from(says.is_some()),
            "{policy}: {found:?}"
        );
        assert!(
            says.is_none_or(|says| found[0].to_string().starts_with(says)),
            "{found:?}"
        );
    }
}

#[test]
fn a_node_without_nics_keeps_the_groups_of_its_policies() {
    let stored = planned(&[
        part("10/a", "0-1", 4, "r1", none()),
        part("20/b", "2-3", 4, "r2", none()),
        policy("20/c", json!("ens1f1"), 4, "r3", none()),
    ])
    .spec;
    let again = |policies: &[Value]| {
        let policies = parsed(policies);
        let policies: Vec<&ParsedPolicy> = policies.iter().collect();
        plan(&NodePlanInput {
            nics: &[],
            policies: &policies,
            nic_ids: &no_ids(),
            bridges: false,
            host: &HostPlan {
                wanted: HostSettings::of_pool(&object(json!({"rdmaMode": "exclusive"}))),
                ..HostPlan::default()
            },
            stored: Some(&stored),
        })
    };
    let kept = again(&[part("10/a", "0-1", 4, "r1", none())]);
    assert_eq!(summary(&kept), ["ens1f0 4; r1 0-1 a"]);
    assert!(kept.enabled && kept.resources.is_none());
    assert_eq!(
        kept.spec.system.unwrap().rdma_mode.as_deref(),
        Some("exclusive")
    );
    let cleared = again(&[]);
    assert_eq!(summary(&cleared), [""; 0]);
    assert!(!cleared.enabled);
    assert_eq!(cleared.resources, Some(Vec::new()));
}
