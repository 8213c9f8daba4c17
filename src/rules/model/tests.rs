//! The index of the labels, and updates of single objects.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use serde_json::json;

use super::*;

fn selector(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs
        .iter()
        .map(|(k, v)| ((*k).to_owned(), (*v).to_owned()))
        .collect()
}

fn selected(cluster: &Cluster, pairs: &[(&str, &str)]) -> Vec<String> {
    let nodes = cluster.nodes();
    nodes
        .selection(&selector(pairs))
        .map_or_default(|selection| {
            nodes
                .selected(&selection)
                .iter()
                .map(|n| n.name().to_owned())
                .collect()
        })
}

#[test]
fn nodes_are_selected_by_all_labels() {
    let mut cluster = Cluster::default();
    cluster.insert_node("b", [("role", "bm"), ("empty", "")], "p://b");
    cluster.insert_node("a", [("role", "bm"), ("rack", "1")], "");
    cluster.insert_node("c", [], "");
    assert_eq!(selected(&cluster, &[]), ["a", "b", "c"]);
    assert_eq!(selected(&cluster, &[("role", "bm")]), ["a", "b"]);
    assert_eq!(selected(&cluster, &[("role", "bm"), ("rack", "1")]), ["a"]);
    assert_eq!(selected(&cluster, &[("empty", "")]), ["b"]);
    assert_eq!(selected(&cluster, &[("role", "b")]), [""; 0]);
    assert_eq!(selected(&cluster, &[("rack", "1"), ("empty", "")]), [""; 0]);
    assert!(cluster.nodes().has_label("role", "bm") && !cluster.nodes().has_label("role", "vm"));
    let node = cluster.nodes().get("a").unwrap();
    assert_eq!((node.label("rack"), node.label("rac")), (Some("1"), None));
    assert!(node.has_labels(&selector(&[("role", "bm")])));
    assert!(!node.has_labels(&selector(&[("role", "bm"), ("empty", "")])));
    assert_eq!(
        cluster.nodes().label_values("role").collect::<Vec<_>>(),
        ["bm"]
    );

    cluster.insert_node("b", [("role", "vm")], "");
    assert_eq!(selected(&cluster, &[("role", "bm")]), ["a"]);
    assert_eq!(selected(&cluster, &[("empty", "")]), [""; 0]);
    cluster.remove_node("a");
    cluster.remove_node("unknown");
    assert_eq!(selected(&cluster, &[]), ["b", "c"]);
    assert_eq!(
        cluster.nodes().label_values("role").collect::<Vec<_>>(),
        ["vm"]
    );
    cluster.remove_node("a");
    cluster.remove_node("b");
    assert_eq!(selected(&cluster, &[]), ["c"]);
}

#[test]
fn a_deleted_or_changed_node_state_is_no_longer_in_progress() {
    let mut cluster = Cluster::default();
    let in_progress = || {
        serde_json::from_value::<serde_json::Value>(json!({"syncStatus": "InProgress"})).unwrap()
    };
    cluster.insert_state("a", in_progress());
    cluster.insert_state("b", in_progress());
    cluster.remove_state("a");
    assert!(cluster.nics("a").is_none());
    assert_eq!(cluster.nics("b"), Some(&[][..]));
    assert_eq!(cluster.in_progress().collect::<Vec<_>>(), ["b"]);
    cluster.insert_state("b", json!({}));
    assert_eq!(cluster.in_progress().len(), 0);
}

#[test]
fn node_states_decode_without_unused_fields() {
    let state: serde_json::Value = serde_json::from_value(json!({
        "lastSyncError": "", "syncStatus": "Succeeded", "bridges": {},
        "interfaces": [
            {"pciAddress": "0000:02:00.0", "Vfs": [{"vfID": 0, "pciAddress": "0000:02:00.1"}], "unknown": {}},
            {"pciAddress": "0000:01:00.0", "name": "e0", "netFilter": "aws/NetworkID: x", "mac": "00"},
        ],
    }))
    .unwrap();
    let mut cluster = Cluster::default();
    cluster.insert_state("a", state);
    let nics = cluster.nics("a").unwrap();
    assert_eq!(
        nics.iter().map(Nic::label).collect::<Vec<_>>(),
        ["e0", "0000:02:00.0"]
    );
    assert_eq!(
        nics[0].net_filter.as_ref().unwrap().to_string(),
        "aws/NetworkID:x"
    );
}

#[test]
fn a_policy_that_becomes_invalid_is_not_applied() {
    let mut cluster = Cluster::default();
    let policy = |pf: &str| -> SriovNetworkNodePolicy {
        serde_json::from_value(json!({
            "metadata": {"name": "p"},
            "spec": {"resourceName": "r", "nodeSelector": {}, "numVfs": 1, "nicSelector": {"pfNames": [pf]}},
        }))
        .unwrap()
    };
    assert_eq!(cluster.insert_policy(&policy("ens1")), Ok(()));
    assert_eq!(cluster.policy("p").map(|p| p.name()), Some("p"));
    let ignored = cluster.insert_policy(&policy("ens1#3")).unwrap_err();
    assert_eq!(
        ignored.to_string(),
        "SriovNetworkNodePolicy p is ignored: spec.nicSelector.pfNames[0]: Invalid value: \"ens1#3\": has no range after '#'; for one VF write ens1#3-3"
    );
    assert!(cluster.policy("p").is_none());
}

#[test]
fn only_invalid_objects_of_the_operator_are_reported() {
    let mut cluster = Cluster::default();
    for (object, ignored) in [
        (
            json!({"kind": "Node", "metadata": {"name": "n", "labels": {"a": "b"}}, "spec": {"providerID": "aws://1"}}),
            0,
        ),
        (json!({"kind": "Node", "metadata": {"name": "m"}}), 0),
        (
            json!({"kind": "SriovNetworkNodeState", "metadata": {"name": "n", "namespace": "ns"}}),
            0,
        ),
        (
            json!({"kind": "SriovNetworkNodeState", "metadata": {"name": "x", "namespace": "other"}}),
            0,
        ),
        (
            json!({"kind": "SriovNetworkNodeState", "metadata": {"name": "y", "namespace": "ns"}, "status": {"interfaces": 5}}),
            1,
        ),
        (
            json!({"kind": "ConfigMap", "metadata": {"name": "supported-nic-ids", "namespace": "ns"}, "data": {"a": "8086 158b 154c", "b": "x"}}),
            1,
        ),
        (
            json!({"kind": "ConfigMap", "metadata": {"name": "another", "namespace": "ns"}, "data": {"a": "x"}}),
            0,
        ),
        (json!({"kind": "Pod", "metadata": {"name": "p"}}), 0),
        (json!(5), 1),
    ] {
        assert_eq!(
            cluster.insert_object(&object, "ns").len(),
            ignored,
            "{object}"
        );
    }
    assert_eq!(selected(&cluster, &[]), ["m", "n"]);
    assert_eq!(cluster.nics("n"), Some(&[][..]));
    assert!(cluster.nics("x").is_none() && cluster.nics("y").is_none());
    assert!(cluster.nic_ids().has_pf("8086", "158b"));
}

type NumberedLabels = BTreeSet<(u8, u8)>;

proptest! {
    #[test]
    fn the_index_selects_the_same_nodes_as_a_scan(
        steps in prop::collection::vec((0u8..6, prop::option::of(prop::collection::btree_set((0u8..3, 0u8..3), 0..4))), 0..30),
        wanted in prop::collection::btree_set((0u8..3, 0u8..3), 0..3),
    ) {
        let text = |labels: &NumberedLabels| -> Vec<(String, String)> {
            let map: BTreeMap<u8, u8> = labels.iter().copied().collect();
            map.iter().map(|(k, v)| (format!("k{k}"), format!("v{v}"))).collect()
        };
        let mut plain: BTreeMap<String, Vec<(String, String)>> = BTreeMap::new();
        let mut cluster = Cluster::default();
        for (node, labels) in &steps {
            let name = format!("node-{node}");
            if let Some(labels) = labels {
                let labels = text(labels);
                cluster.insert_node(&name, labels.iter().map(|(k, v)| (k.as_str(), v.as_str())), "");
                plain.insert(name, labels);
            } else {
                cluster.remove_node(&name);
                plain.remove(&name);
            }
        }
        let wanted = text(&wanted);
        let expected: Vec<String> = plain
            .iter()
            .filter(|(_, labels)| wanted.iter().all(|pair| labels.contains(pair)))
            .map(|(name, _)| name.clone())
            .collect();
        let wanted: Vec<(&str, &str)> = wanted.iter().map(|(k, v)| (k.as_str(), v.as_str())).collect();
        prop_assert_eq!(selected(&cluster, &wanted), expected);
    }
}

proptest::proptest! {
    #[test]
    fn the_index_finds_the_policies_that_select_a_node(
        changes in proptest::collection::vec((0..30_u8, proptest::option::of(proptest::collection::btree_map("[abc]", "[xy]", 0..3))), 0..80),
    ) {
        let mut cluster = Cluster::default();
        cluster.insert_node("node", [("a", "x"), ("b", "y")], "");
        let mut selectors = BTreeMap::new();
        for (number, selector) in changes {
            let name = format!("p{number}");
            let Some(selector) = selector else {
                cluster.remove_policy(&name);
                selectors.remove(&name);
                continue;
            };
            let spec = serde_json::json!({"resourceName": "r", "numVfs": 1, "nodeSelector": selector, "nicSelector": {"vendor": "8086"}});
            let policy = serde_json::json!({"metadata": {"name": name}, "spec": spec});
            cluster.insert_policy(&serde_json::from_value(policy).unwrap()).unwrap();
            selectors.insert(name, selector);
        }
        let node = cluster.nodes().get("node").unwrap();
        selectors.retain(|_, selector| node.has_labels(selector));
        let found: Vec<&str> = cluster.policies_of(node).iter().map(|it| it.name()).collect();
        proptest::prop_assert_eq!(found, selectors.keys().collect::<Vec<_>>());
    }
}
