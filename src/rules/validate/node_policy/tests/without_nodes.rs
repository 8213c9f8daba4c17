//! Policies that wait for their nodes: their admission, and their effect on a node that joins.

use serde_json::{Value, json};

use super::{add_node, new_policy, replace_fields, spec, store, validated_in};
use crate::{
    api::annotations::WAIT_FOR_NODES,
    rules::{
        model::Cluster,
        node_state::refusal::{find_fault, refused_policies},
        validate::{
            ResourceKind, Validation,
            tests::support::{
                TestObject, assert_allowed, assert_denied, assert_no_warnings, rules, world,
            },
        },
    },
    testing::NAMESPACE,
};

const WAITS: &str = "the policy waits for nodes";

/// Returns a change that selects the nodes of `add_node`.
fn in_pool(change: Value) -> Value {
    replace_fields(json!({"nodeSelector": {"pool": "new"}}), change)
}

fn annotated(mut policy: TestObject, value: &str) -> TestObject {
    policy.object["metadata"]["annotations"] = json!({WAIT_FOR_NODES: value});
    policy
}

fn waiting(cluster: &Cluster, change: Value) -> Validation {
    annotated(new_policy(in_pool(change)), "true").validation(cluster, &rules())
}

fn store_waiting(cluster: &mut Cluster, name: &str, change: Value) {
    let policy = TestObject::create(ResourceKind::NodePolicy, name, spec(in_pool(change)));
    let policy = annotated(policy, "true").object;
    assert_eq!(cluster.insert_object(&policy, NAMESPACE), []);
}

fn nics() -> Value {
    json!([
        {"name": "ens1f0", "pciAddress": "0000:18:00.0", "vendor": "8086", "deviceID": "158b", "totalvfs": 64},
        {"name": "ens2f0", "pciAddress": "0000:19:00.0", "vendor": "15b3", "deviceID": "1017", "totalvfs": 8},
    ])
}

fn refused(cluster: &Cluster) -> Vec<String> {
    let refused = refused_policies(cluster, "new-0", cluster.nics("new-0").unwrap());
    refused.iter().map(|it| it.policy.to_string()).collect()
}

#[test]
fn the_annotation_allows_a_policy_until_a_node_reports_its_nics() {
    let mut cluster = world();
    let hint = format!("set the annotation {WAIT_FOR_NODES}: \"true\"");
    for cause in ["no node has the label \"pool\"", "SriovNetworkNodeState"] {
        assert_allowed(&waiting(&cluster, json!({})), &[WAITS, cause]);
        assert_denied(&validated_in(&cluster, in_pool(json!({}))), &[cause, &hint]);
        add_node(&mut cluster, "new-0", None);
    }
    add_node(&mut cluster, "new-0", Some(json!([])));
    assert_allowed(&waiting(&cluster, json!({})), &["not reported"]);
    add_node(&mut cluster, "new-0", Some(nics()));
    assert_no_warnings(&waiting(&cluster, json!({})));
    assert_denied(&waiting(&cluster, json!({"numVfs": 65})), &["64 VFs"]);
    let other_nic = json!({"nicSelector": {"pfNames": ["eth9"]}});
    assert_denied(&waiting(&cluster, other_nic), &["has ens1f0"]);
}

#[test]
fn only_true_allows_the_policy() {
    let with = |value, change| annotated(new_policy(change), value).validation(&world(), &rules());
    assert_denied(&with("false", in_pool(json!({}))), &["spec.nodeSelector"]);
    assert_allowed(&with("false", json!({})), &[]);
    for value in ["True", "yes", "1", ""] {
        let error = format!("[{WAIT_FOR_NODES}]: Invalid value: {value:?}: must be \"true\" or");
        assert_denied(&with(value, json!({})), &[&error]);
    }
}

#[test]
fn the_rules_that_need_no_node_still_apply() {
    let vdpa = json!({"nicSelector": {"vendor": "8086"}, "vdpaType": "virtio", "eSwitchMode": "switchdev"});
    let mellanox = |vfs| json!({"nicSelector": {"vendor": "15b3"}, "numVfs": vfs});
    let virtual_machine =
        |vfs| json!({"nicSelector": {"netFilter": "openstack/NetworkID:a"}, "numVfs": vfs});
    for (change, says) in [
        (json!({"numVfs": 0}), "spec.numVfs"),
        (json!({"resourceName": "a.b"}), "spec.resourceName"),
        (json!({"nodeSelector": {"a/b/c": ""}}), "label key"),
        (json!({"nicSelector": {"vendor": "9999"}}), "does not list"),
        (
            json!({"nicSelector": {"pfNames": ["e#0-9"]}}),
            "the last VF",
        ),
        (mellanox(129), "supports 128 VFs"),
        (virtual_machine(2), "is one VF"),
        (vdpa, "vDPA needs Mellanox"),
    ] {
        assert_denied(&waiting(&world(), change), &[says]);
    }
    for change in [mellanox(128), virtual_machine(1), json!({"numVfs": 256})] {
        assert_allowed(&waiting(&world(), change), &[WAITS]);
    }
}

#[test]
fn a_conflict_is_denied_if_the_policies_are_certain_to_share_a_node() {
    for (selector, is_certain) in [
        (json!({}), true),
        (json!({"pool": "new"}), true),
        (json!({"pool": "new", "zone": "a"}), true),
        (json!({"pool": "old"}), false),
        (json!({"zone": "a"}), false),
    ] {
        let mut cluster = world();
        store(&mut cluster, "other", json!({"nodeSelector": selector}));
        let beside = json!({"nicSelector": {"pfNames": ["ens1f0#4-7"]}, "numVfs": 8});
        assert_allowed(&waiting(&cluster, beside), &[WAITS]);
        let topology = json!({"nicSelector": {"pfNames": ["eth9"]}, "excludeTopology": true});
        for change in [json!({}), topology] {
            let validation = waiting(&cluster, change);
            if is_certain {
                assert_denied(&validation, &["policy \"other\""]);
            } else {
                assert_allowed(&validation, &[WAITS]);
            }
        }
    }
}

#[test]
fn a_policy_with_nodes_gets_a_warning_about_a_waiting_one() {
    let mut cluster = world();
    store_waiting(
        &mut cluster,
        "later",
        json!({"nodeSelector": {"rack": "a", "pool": "new"}}),
    );
    let warning = "spec.nicSelector.pfNames[0]: conflicts with policy \"later\"";
    assert_allowed(&validated_in(&cluster, json!({})), &[warning]);
}

#[test]
fn a_policy_can_change_while_its_pool_is_empty() {
    let update =
        |old, new| TestObject::update(ResourceKind::NodePolicy, "new", spec(old), spec(new));
    let cluster = world();
    let old = in_pool(json!({}));
    let more = update(old.clone(), in_pool(json!({"numVfs": 8})));
    assert_denied(&more.validation(&cluster, &rules()), &[WAIT_FOR_NODES]);
    let validation = annotated(more, "true").validation(&cluster, &rules());
    assert_allowed(&validation, &[WAITS]);
    assert!(validation.admitted().unwrap().may_wait_for_nodes());

    let mut removal = update(old.clone(), old.clone());
    removal.old = Some(annotated(removal.clone(), "true").object);
    assert_allowed(&removal.validation(&cluster, &rules()), &[]);

    let leaving = annotated(update(json!({}), old), "true");
    assert_allowed(&leaving.validation(&cluster, &rules()), &[WAITS, "drain"]);
}

/// Admission and the controllers have separate code for the conflicts, because admission lists all
/// of them.
#[test]
fn a_node_that_joins_gets_the_policy_only_if_admission_would_allow_it() {
    let on = |nic: &str, change| {
        replace_fields(
            json!({"nicSelector": {"pfNames": [nic]}, "numVfs": 8}),
            change,
        )
    };
    let vdpa = json!({"vdpaType": "virtio", "eSwitchMode": "switchdev", "resourceName": "b"});
    for (change, fault) in [
        (on("ens1f0#2-5", json!({})), Some("uses VFs 0-3")),
        (
            json!({"nicSelector": {"rootDevices": ["0000:18:00.0"]}}),
            Some("overlaps policy \"old\""),
        ),
        (
            on("ens1f0#4-7", json!({"externallyManaged": true})),
            Some("spec.externallyManaged"),
        ),
        (
            on("ens1f0#4-7", json!({"numVfs": 65})),
            Some("supports 64 VFs"),
        ),
        (on("ens1f0#4-7", vdpa.clone()), Some("has vendor 8086")),
        (
            on("ens2f0", json!({"excludeTopology": true})),
            Some("spec.excludeTopology"),
        ),
        (on("ens2f0", json!({"isRdma": true})), Some("spec.isRdma")),
        (on("ens1f0#4-7", json!({})), None),
        (on("ens2f0", vdpa), None),
        (json!({"nicSelector": {"vendor": "8086"}}), None),
    ] {
        let change = replace_fields(change, json!({"priority": 1}));
        let old = json!({"nodeSelector": {"kubernetes.io/hostname": "new-0"}, "priority": 50, "deviceType": "vfio-pci"});
        let mut cluster = world();
        store(&mut cluster, "old", old.clone());
        assert_allowed(&waiting(&cluster, change.clone()), &[WAITS]);

        add_node(&mut cluster, "new-0", Some(nics()));
        let is_allowed = waiting(&cluster, change.clone()).is_allowed();
        assert_eq!(is_allowed, fault.is_none(), "{change}");
        store_waiting(&mut cluster, "new", change.clone());
        assert_eq!(
            refused(&cluster),
            fault.map(|_| "new").as_slice(),
            "{change}"
        );
        let node = cluster.nodes().get("new-0").unwrap();
        let found =
            |name| find_fault(cluster.policy(name).unwrap(), &[node], &cluster).map(|it| it.text);
        assert_eq!(found("old"), None, "{change}");
        let message = found("new").unwrap_or_default();
        assert!(message.contains(fault.unwrap_or_default()), "{message}");

        let new = replace_fields(old.clone(), json!({"mtu": 9000}));
        let update = TestObject::update(ResourceKind::NodePolicy, "old", spec(old), spec(new));
        assert_allowed(&update.validation(&cluster, &rules()), &[]);
    }
}

#[test]
fn of_two_waiting_policies_the_weaker_one_gives_way() {
    let mut cluster = world();
    add_node(&mut cluster, "new-0", Some(nics()));
    let on = |nic: &str, priority: u8| json!({"nicSelector": {"pfNames": [nic]}, "numVfs": 8, "priority": priority});
    store_waiting(&mut cluster, "strong", on("ens1f0#2-5", 1));
    store_waiting(&mut cluster, "weak", on("ens1f0#4-7", 2));
    assert_eq!(refused(&cluster), ["weak"]);
    // A policy that is not applied displaces no other one.
    store(&mut cluster, "plain", in_pool(on("ens1f0#0-3", 99)));
    assert_eq!(refused(&cluster), ["strong"]);
}
