//! The cost of a validation depends on the selected nodes, not on the size of the cluster. The
//! tests count comparisons instead of time.

use serde_json::{Value, json};

use super::support::{TestObject, assert_allowed, assert_denied, rules, world};
use crate::{
    rules::{
        model::{Cluster, ClusterView, work},
        validate::ResourceKind,
    },
    testing::reported_nic,
};

const SELECTED: usize = 125;

/// Returns a cluster of `size` nodes with four PFs each. Pool `a` has 125 nodes and 20 stored
/// policies.
fn cluster(size: usize) -> Cluster {
    let mut cluster = Cluster::default();
    cluster.set_nic_ids(world().nic_ids().clone());
    for i in 0..size {
        let name = format!("node-{i:05}");
        let pool = if i % (size / SELECTED) == 0 { "a" } else { "b" };
        cluster.insert_node(
            &name,
            [
                ("kubernetes.io/hostname", name.as_str()),
                ("kubernetes.io/os", "linux"),
                ("pool", pool),
            ],
            "",
        );
        let interfaces: Vec<_> = (0..4)
            .map(|pf| {
                let name = format!("ens1f{pf}");
                let address = format!("0000:18:00.{pf}");
                reported_nic(&json!({"name": name, "pciAddress": address}))
            })
            .collect();
        cluster.insert_state(
            &name,
            serde_json::from_value(json!({"interfaces": interfaces})).unwrap(),
        );
    }
    for i in 0..20 {
        let pf = format!("ens1f{}#{}-{}", i % 4, i, i);
        let spec = json!({"resourceName": format!("r{i}"), "nodeSelector": {"pool": "a"}, "numVfs": 40, "nicSelector": {"pfNames": [pf]}});
        let policy = TestObject::create(ResourceKind::NodePolicy, &format!("p{i}"), spec).object;
        assert_eq!(
            cluster.insert_object(&policy, crate::testing::NAMESPACE),
            []
        );
    }
    cluster
}

fn object(nodes: Value, pf: &str) -> TestObject {
    let mut spec = json!({"resourceName": "new", "numVfs": 40, "nicSelector": {"pfNames": [pf]}});
    spec["nodeSelector"] = nodes;
    TestObject::create(ResourceKind::NodePolicy, "new", spec)
}

#[test]
fn the_cost_does_not_depend_on_the_size_of_the_cluster() {
    let comparisons = |size: usize| {
        let cluster = cluster(size);
        let policy = object(
            json!({"kubernetes.io/os": "linux", "pool": "a"}),
            "ens1f0#30-39",
        );
        work::comparisons(|| assert_allowed(&policy.validation(&cluster, &rules()), &[]))
    };
    let small = comparisons(1_000);
    let large = comparisons(10_000);
    assert_eq!(small, large);
    assert_eq!(
        large,
        SELECTED * 2,
        "one comparison per selected node and different node selector"
    );
}

#[test]
fn the_policies_of_other_hosts_cost_nothing() {
    let mut cluster = cluster(1_000);
    let host = |number: usize| json!({"kubernetes.io/os": "linux", "kubernetes.io/hostname": format!("node-{number:05}")});
    for number in 0..1_000 {
        let mut policy = object(host(number), "ens1f1#30-39").object;
        policy["metadata"]["name"] = format!("host-{number}").into();
        assert_eq!(
            cluster.insert_object(&policy, crate::testing::NAMESPACE),
            []
        );
    }
    let node = cluster.nodes().get("node-00501").unwrap();
    let candidates = ClusterView::from(&cluster).candidates_except("", &[node]);
    assert!(candidates.len() <= 2, "{} policies", candidates.len());
    let validation = object(host(501), "ens1f1#39-39").validation(&cluster, &rules());
    assert_denied(&validation, &["overlaps policy \"host-501\""]);

    let everywhere = object(json!({}), "ens1f0#30-39");
    let comparisons = work::comparisons(|| {
        assert_allowed(&everywhere.validation(&cluster, &rules()), &[]);
    });
    assert_eq!(comparisons, 2 * 1_000 + SELECTED);
}

#[test]
fn conflicts_are_found_in_a_large_cluster() {
    let cluster = cluster(10_000);
    let validation = object(json!({"pool": "a"}), "ens1f0#0-9").validation(&cluster, &rules());
    assert_denied(
        &validation,
        &[
            "overlaps policy \"p0\"",
            "overlaps policy \"p4\"",
            "and 122 more",
        ],
    );
}

#[test]
fn other_kinds_compare_no_nodes() {
    let cluster = cluster(1_000);
    let mut config = TestObject::create(
        ResourceKind::OperatorConfig,
        "default",
        json!({"disableDrain": true}),
    );
    config.old =
        Some(TestObject::create(ResourceKind::OperatorConfig, "default", json!({})).object);
    assert_eq!(
        work::comparisons(|| assert_allowed(&config.validation(&cluster, &rules()), &[])),
        0
    );
}

#[test]
fn a_policy_with_hundreds_of_overlaps_is_denied_quickly() {
    let many: Vec<String> = (0..256)
        .map(|i| format!("ens1f0#{i}-{}", i + 256))
        .collect();
    let spec = json!({"resourceName": "new", "nodeSelector": {"pool": "a"}, "numVfs": 512, "nicSelector": {"pfNames": many}});
    let validation = TestObject::create(ResourceKind::NodePolicy, "new", spec)
        .validation(&cluster(1_000), &rules());
    assert_denied(&validation, &["overlap", "more errors"]);
    assert!(validation.status_message().len() < 20_000);
}

#[test]
fn the_cost_of_overlaps_is_limited() {
    let mut cluster = cluster(1_000);
    let policy = |name: &str, pf_names: Vec<String>| {
        let spec = json!({"resourceName": "new", "nodeSelector": {"pool": "a"}, "numVfs": 64, "nicSelector": {"pfNames": pf_names}});
        TestObject::create(ResourceKind::NodePolicy, name, spec)
    };
    let single: Vec<String> = (0..64).map(|vf| format!("ens1f0#{vf}-{vf}")).collect();
    for number in 0..16 {
        let other = policy(&format!("other-{number}"), single.clone()).object;
        assert_eq!(cluster.insert_object(&other, crate::testing::NAMESPACE), []);
    }
    let hostile = policy("new", vec!["ens1f0#0-63".to_owned(); 256]);
    let comparisons = work::comparisons(|| {
        assert_denied(&hostile.validation(&cluster, &rules()), &["overlap"]);
    });
    assert!(comparisons < 50_000, "{comparisons} comparisons");
}

#[test]
fn a_node_without_a_report_does_not_hide_a_node_without_nics() {
    let mut cluster = cluster(SELECTED);
    for (node, status) in [("node-00001", ""), ("node-00002", "Succeeded")] {
        let state = serde_json::from_value(json!({"syncStatus": status})).unwrap();
        cluster.insert_state(node, state);
    }
    let validation = object(json!({}), "ens1f0#30-39").validation(&cluster, &rules());
    let warnings = validation.warnings().concat();
    assert!(warnings.contains("exists on 123 of 124"), "{warnings}");
}
