//! Conflicts between policies, for each node and NIC.

use std::sync::Arc;

use serde_json::{Value, json};

use super::{
    add_node, new_policy, replace_fields, spec, store, validated, validated_in, world_with,
};
use crate::{
    rules::{
        model::{Cluster, ClusterView, ParsedPolicy},
        validate::{
            ResourceKind,
            tests::support::{
                TestObject, assert_allowed, assert_denied, assert_no_warnings, rules, world,
            },
        },
    },
    testing::NAMESPACE,
};

/// Pairs of a stored and a new selector on `bm-0`, with true if they do not overlap.
fn selector_pairs() -> Vec<(Value, Value, bool)> {
    let pf = |names: &[&str]| json!({"pfNames": names});
    let at = |addresses: &[&str]| json!({"rootDevices": addresses});
    let f0 = "0000:18:00.0";
    vec![
        (pf(&["ens1f0"]), pf(&["ens1f0"]), false),
        (pf(&["ens1f0#0-1"]), pf(&["ens1f0#2-3"]), true),
        (pf(&["ens1f0#0-1"]), pf(&["ens1f0#1-3"]), false),
        (pf(&["ens1f0#0-1"]), pf(&["ens1f0"]), false),
        (pf(&["ens1f0"]), pf(&["ens1f0#3-3"]), false),
        (pf(&["ens1f0#0-1", "ens1f0#3-3"]), pf(&["ens1f0#2-2"]), true),
        (
            pf(&["ens1f0#0-0", "ens1f0#3-3"]),
            pf(&["ens1f0#1-3"]),
            false,
        ),
        // The second pair of entries overlaps.
        (
            pf(&["ens1f0#2-3", "ens2f1#0-3"]),
            pf(&["ens1f0#0-1", "ens2f1#0-3"]),
            false,
        ),
        // The selectors use different names of the same NIC.
        (pf(&["ens1f0#0-1"]), pf(&["lan-a#2-3"]), true),
        (pf(&["ens1f0#0-1"]), pf(&["lan-a#1-1"]), false),
        (pf(&["enp24s0f0"]), pf(&["lan-a"]), false),
        (pf(&["ens1f0"]), at(&[f0]), false),
        (at(&[f0]), at(&[f0]), false),
        (at(&[f0]), pf(&["lan-a#3-3"]), false),
        (at(&[f0]), at(&["0000:18:00.9", "0000:18:00.1"]), true),
        // With PF names, the addresses only filter the NICs.
        (
            json!({"rootDevices": [f0], "pfNames": ["ens1f0#0-1"]}),
            json!({"rootDevices": [f0], "pfNames": ["ens1f0#2-3"]}),
            true,
        ),
        (
            json!({"rootDevices": [f0], "pfNames": ["ens1f0#0-1"]}),
            json!({"rootDevices": [f0], "pfNames": ["ens1f0#1-2"]}),
            false,
        ),
        (
            json!({"rootDevices": ["0000:ff:00.0"], "pfNames": ["ens1f0"]}),
            pf(&["ens1f0"]),
            true,
        ),
        // A selector by vendor or device claims no NIC by name, so that the priority decides.
        (json!({"vendor": "8086"}), pf(&["ens1f0"]), true),
        (
            pf(&["ens1f0"]),
            json!({"vendor": "8086", "deviceID": "158b"}),
            true,
        ),
        (json!({"vendor": "8086"}), json!({"vendor": "8086"}), true),
        (
            json!({"vendor": "8086", "pfNames": ["ens1f0"]}),
            pf(&["ens1f0"]),
            false,
        ),
        (
            json!({"vendor": "15b3", "pfNames": ["ens1f0"]}),
            pf(&["ens1f0"]),
            true,
        ),
        (pf(&["ens1f0"]), pf(&["ens1f1"]), true),
        (pf(&["nonexistent"]), pf(&["nonexistent", "ens1f0"]), true),
    ]
}

/// The recorded nodes without the recorded policies.
fn without_policies() -> Cluster {
    let mut cluster = world();
    cluster.remove_policies();
    cluster
}

#[test]
fn two_policies_cannot_claim_the_same_virtual_function() {
    for (stored, new, is_allowed) in selector_pairs() {
        for (stored, new) in [(&stored, &new), (&new, &stored)] {
            let mut cluster = without_policies();
            store(&mut cluster, "old", json!({"nicSelector": stored}));
            let validation = validated_in(&cluster, json!({"nicSelector": new}));
            let overlaps = validation
                .status_message()
                .contains("overlaps policy \"old\"");
            assert_eq!(
                !overlaps,
                is_allowed,
                "{stored} and {new}: {}",
                validation.status_message()
            );
        }
    }
}

#[test]
fn an_overlap_names_entry_policy_node_and_interface() {
    let cluster = world_with(
        "old",
        json!({"nodeSelector": {"role": "bm"}, "nicSelector": {"pfNames": ["ens1f0#0-1"]}}),
    );
    let validation = validated_in(
        &cluster,
        json!({"nodeSelector": {"role": "bm"}, "nicSelector": {"pfNames": ["ens1f1#4-5", "ens1f0#1-3"]}, "numVfs": 8}),
    );
    assert_denied(
        &validation,
        &[
            "spec.nicSelector.pfNames[1]: Invalid value: \"ens1f0#1-3\": overlaps policy \"old\", which uses VFs 0-1 of node bm-0, interface ens1f0; VFs 0-1 of node bm-1, interface ens1f0",
        ],
    );
    assert_eq!(
        validation.errors().len(),
        1,
        "{}",
        validation.status_message()
    );
}

#[test]
fn policies_on_different_nodes_do_not_conflict() {
    let cluster = world_with("old", json!({"nodeSelector": {"rack": "b"}}));
    assert_allowed(
        &validated_in(&cluster, json!({"nodeSelector": {"rack": "a"}})),
        &[],
    );
    assert_denied(
        &validated_in(&cluster, json!({"nodeSelector": {"role": "bm"}})),
        &["node bm-1, interface ens1f0"],
    );
}

#[test]
fn a_policy_does_not_conflict_with_its_stored_version() {
    let stored = spec(
        json!({"nodeSelector": {"role": "bm"}, "nicSelector": {"pfNames": ["ens1f1#0-3"]}, "numVfs": 8}),
    );
    let mut new = stored.clone();
    new["nicSelector"] = json!({"pfNames": ["ens1f1#0-5"]});
    let validation = TestObject::update(ResourceKind::NodePolicy, "intel-a", stored, new.clone())
        .validation(&world(), &rules());
    assert_allowed(&validation, &[]);
    let validation =
        TestObject::create(ResourceKind::NodePolicy, "other", new).validation(&world(), &rules());
    assert_denied(&validation, &["intel-a"]);
}

#[test]
fn the_policy_with_the_name_default_claims_nothing() {
    let cluster = world_with("default", json!({}));
    assert_allowed(&validated_in(&cluster, json!({})), &[]);
}

#[test]
fn a_policy_without_virtual_functions_claims_nothing() {
    let cluster = world_with("old", json!({"numVfs": 0}));
    assert_allowed(&validated_in(&cluster, json!({})), &[]);
}

#[test]
fn entries_with_different_names_of_one_nic_cannot_overlap() {
    let validation = validated(json!({"nicSelector": {"pfNames": ["ens1f0#0-1", "lan-a#1-3"]}}));
    assert_denied(
        &validation,
        &[
            "spec.nicSelector.pfNames[1]: Invalid value: \"lan-a#1-3\": overlaps spec.nicSelector.pfNames[0] (\"ens1f0#0-1\"), which names the same NIC: node bm-0, interface ens1f0",
        ],
    );
    assert_eq!(validation.errors().len(), 1);
    // An overlap of entries with the same name is one error, also if the NIC has another name in
    // the list.
    let names = json!(["ens1f0#0-1", "ens1f0#1-2", "lan-a#3-3"]);
    let validation = validated(json!({"nicSelector": {"pfNames": names}}));
    assert_denied(&validation, &["pfNames[1]", "overlap VFs 0-1"]);
    assert_eq!(validation.errors().len(), 1);
    assert_denied(
        &validated(json!({"nicSelector": {"pfNames": ["ens1f0", "enp24s0f0"]}})),
        &["names the same NIC"],
    );
    assert_allowed(
        &validated(json!({"nicSelector": {"pfNames": ["ens1f0#0-1", "lan-a#2-3"]}})),
        &[],
    );
}

#[test]
fn policies_that_name_the_same_nic_need_the_same_externally_managed() {
    let new = |change: Value| {
        let whole = json!({"nicSelector": {"pfNames": ["ens2f0#2-5"]}, "numVfs": 6});
        validated(replace_fields(whole, change))
    };
    assert_allowed(&new(json!({"externallyManaged": true})), &[]);
    for other in [json!({}), json!({"externallyManaged": false})] {
        assert_denied(
            &new(other),
            &[
                "spec.externallyManaged: Invalid value: false: policy \"mlx-ext\" has true for the same NIC: node bm-0, interface ens2f0",
            ],
        );
    }
    let unnamed = validated(json!({"nicSelector": {"vendor": "15b3"}}));
    assert_allowed(&unnamed, &[]);
}

#[test]
fn another_externally_managed_for_a_nic_that_only_one_policy_names_causes_a_warning() {
    let old = json!({"nicSelector": {"vendor": "8086"}, "numVfs": 2, "externallyManaged": true});
    let new = json!({"nicSelector": {"pfNames": ["lan-a#2-3"]}});
    let warning = "spec.externallyManaged: policy \"old\" has another value for the same NIC";
    assert_allowed(&validated_in(&world_with("old", old), new), &[warning]);
}

#[test]
fn policies_of_one_resource_need_the_same_exclude_topology_on_a_node() {
    let topo = |nodes: Value, exclude: Option<bool>| {
        validated(
            json!({"resourceName": "topo_res", "nodeSelector": nodes, "nicSelector": {"vendor": "8086"}, "excludeTopology": exclude}),
        )
    };
    assert_allowed(&topo(json!({"role": "bm"}), Some(true)), &[]);
    for exclude in [None, Some(false)] {
        assert_denied(
            &topo(json!({"rack": "b"}), exclude),
            &[
                "spec.excludeTopology: Invalid value: false: policy \"topo\" has true for the same resourceName: node bm-1",
            ],
        );
    }
    let elsewhere = validated(json!({
        "resourceName": "topo_res", "nodeSelector": {"role": "vm"}, "numVfs": 1, "nicSelector": {"pfNames": ["ens5"]}
    }));
    assert_allowed(&elsewhere, &[]);
}

#[test]
fn different_settings_for_a_shared_nic_cause_a_warning() {
    let old = json!({"nicSelector": {"pfNames": ["ens1f0#0-1"]}, "mtu": 9000, "linkType": "eth", "eSwitchMode": "switchdev"});
    let cluster = world_with("old", old);
    let new = |change: Value| {
        let whole = json!({"nicSelector": {"pfNames": ["lan-a#2-3"]}, "eSwitchMode": "switchdev"});
        validated_in(&cluster, replace_fields(whole, change))
    };
    for (change, warning) in [
        (
            json!({"mtu": 1500}),
            "spec.mtu: policy \"old\" has another value for the same NIC: node bm-0, interface ens1f0",
        ),
        (json!({"bridge": {"ovs": {}}}), "spec.bridge: policy"),
        (json!({"eSwitchMode": null}), "spec.eSwitchMode: policy"),
    ] {
        assert_allowed(&new(change), &[warning]);
    }
    for same in [
        json!({}),
        json!({"numVfs": 8}),
        json!({"mtu": 9000}),
        json!({"linkType": "ETH"}),
    ] {
        let validation = new(same);
        assert_allowed(&validation, &[]);
        assert_no_warnings(&validation);
    }
    // If the claims overlap, only one of the policies gets virtual functions of the NIC.
    let by_vendor = validated_in(
        &cluster,
        json!({"nicSelector": {"vendor": "8086"}, "mtu": 1500}),
    );
    assert_allowed(
        &by_vendor,
        &["spec.priority: policy \"old\" gets the VFs that both select"],
    );
    let mut weak = cluster.clone();
    let mut old = weak.policy("old").unwrap().spec().clone();
    old.priority = Some(99);
    let old = serde_json::from_value(json!({"metadata": {"name": "old"}, "spec": old}));
    weak.insert_policy(&old.unwrap()).unwrap();
    assert_allowed(
        &validated_in(
            &weak,
            json!({"nicSelector": {"vendor": "8086"}, "priority": 1}),
        ),
        &["and policy \"old\" gets none of them"],
    );
    assert!(
        !by_vendor
            .warnings()
            .iter()
            .any(|it| it.starts_with("spec.mtu"))
    );
    let connect_x = |vfs: &str, link: &str| json!({"nodeSelector": {"rack": "b"}, "nicSelector": {"pfNames": [vfs]}, "linkType": link});
    let cluster = world_with("old", connect_x("ens2f0#0-1", "eth"));
    assert_allowed(
        &validated_in(&cluster, connect_x("ens2f0#2-3", "ib")),
        &["spec.linkType: policy"],
    );
}

#[test]
fn equal_names_conflict_on_a_node_without_reported_nics() {
    let mut cluster = world();
    add_node(&mut cluster, "new-0", Some(json!([])));
    let pool = |nics: Value| json!({"nodeSelector": {"pool": "new"}, "nicSelector": nics});
    store(
        &mut cluster,
        "old",
        pool(json!({"vendor": "8086", "pfNames": ["ens1f0#0-1"]})),
    );
    for (nics, is_allowed) in [
        (json!({"pfNames": ["ens1f0#2-3"]}), true),
        (json!({"pfNames": ["ens1f0"]}), false),
        (json!({"vendor": "15b3", "pfNames": ["ens1f0"]}), true),
        (json!({"pfNames": ["ens1f1"]}), true),
        (json!({"rootDevices": ["0000:18:00.0"]}), true),
    ] {
        let validation = validated_in(&cluster, pool(nics.clone()));
        assert_eq!(
            validation.is_allowed(),
            is_allowed,
            "{nics}: {}",
            validation.status_message()
        );
    }
    let validation = validated_in(&cluster, pool(json!({"pfNames": ["ens1f0"]})));
    assert_denied(
        &validation,
        &["overlaps policy \"old\", which uses VFs 0-1 of this NIC on node new-0"],
    );
}

#[test]
fn a_policy_conflicts_with_a_policy_that_was_just_admitted() {
    let cluster = without_policies();
    let first = new_policy(json!({}));
    let admitted = first
        .validation(&cluster, &rules())
        .admitted()
        .cloned()
        .unwrap();
    assert_eq!(admitted.name(), "new");

    let second = TestObject::create(ResourceKind::NodePolicy, "second", spec(json!({})));
    let view = |admitted: &[Arc<ParsedPolicy>]| {
        second.validation(
            ClusterView {
                cluster: &cluster,
                admitted,
            },
            &rules(),
        )
    };
    assert_allowed(&view(&[]), &[]);
    assert_denied(
        &view(std::slice::from_ref(&admitted)),
        &["overlaps policy \"new\""],
    );

    // An admitted policy replaces its stored version.
    let moved = TestObject::create(
        ResourceKind::NodePolicy,
        "new",
        spec(json!({"nicSelector": {"pfNames": ["ens1f1"]}})),
    );
    let moved = moved
        .validation(&cluster, &rules())
        .admitted()
        .cloned()
        .unwrap();
    let mut stored = cluster.clone();
    store(&mut stored, "new", json!({}));
    assert_denied(
        &second.validation(&stored, &rules()),
        &["overlaps policy \"new\""],
    );
    let view = ClusterView {
        cluster: &stored,
        admitted: &[moved],
    };
    assert_allowed(&second.validation(view, &rules()), &[]);

    // A denied policy is not admitted.
    assert!(validated(json!({"numVfs": 0})).admitted().is_none());
}

#[test]
fn an_invalid_stored_policy_is_ignored() {
    for bad in [
        json!({"nicSelector": {"pfNames": ["ens1f0#3"]}}),
        json!({"nicSelector": {"netFilter": "nonsense"}}),
        json!({"numVfs": "four"}),
    ] {
        let mut cluster = world();
        let object = TestObject::create(ResourceKind::NodePolicy, "bad", spec(bad.clone())).object;
        let ignored = cluster.insert_object(&object, NAMESPACE);
        assert_eq!(ignored.len(), 1, "{bad}");
        assert!(
            ignored[0]
                .to_string()
                .contains("SriovNetworkNodePolicy bad is ignored: "),
            "{}",
            ignored[0]
        );
        assert_allowed(&validated_in(&cluster, json!({})), &[]);
    }
}
