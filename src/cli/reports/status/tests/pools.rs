//! Tests the rows and the warnings about pools.

use super::*;
use crate::{
    api::annotations::{CANARY_NODES, EXTERNAL_DRAINER, PAUSED, WINDOW},
    cli::input::cluster::misplaced::MisplacedObject,
    rules::validate::ResourceKind,
    testing::{custom_resource_in, merged, node},
};

pub(super) fn annotations(key: &str, value: &str) -> Value {
    json!({"metadata": {"annotations": {key: value}}})
}

pub(super) fn pool(rack: &str, change: &Value) -> Value {
    let spec = json!({"maxUnavailable": 1, "nodeSelector": {"matchLabels": {"rack": rack}}});
    merged(
        custom_resource_in("sriov", "SriovNetworkPoolConfig", rack, spec),
        change,
    )
}

/// Returns an installation with one node in rack `a`, and one in rack `b`.
pub(super) fn with_pools(config_change: &Value, pools: &[Value]) -> StatusObjects {
    let nodes = [("bm-0", "a"), ("bm-1", "b")]
        .map(|(name, rack)| (name.to_owned(), object(node(name, &json!({"rack": rack})))));
    let config = merged(config(&[condition("Ready", "True", "")]), config_change);
    StatusObjects {
        nodes: Readable::Read(nodes.into()),
        pools: Readable::Read(object(json!(pools))),
        config: Readable::Read(Some(object(config))),
        ..world()
    }
}

#[test]
fn a_row_has_the_nodes_the_limit_and_the_effective_holds() {
    let none = || json!({});
    let limit = |limit: Value| json!({"spec": {"maxUnavailable": limit}});
    let invalid = json!({"spec": {"maxUnavailable": 0, "nodeSelector": {"matchLabels": {"": ""}}}});
    let offload = json!({"spec": {"ovsHardwareOffloadConfig": {"name": "worker"}}});
    for (config, change, expected) in [
        (
            none(),
            none(),
            "Pool       a: 1 node, 1 drain at a time, no hold",
        ),
        (none(), limit(Value::Null), "a: 1 node, 1 drain at a time"),
        (none(), limit(json!("x")), "a: 1 node, no drain allowed"),
        (
            none(),
            annotations(WINDOW, "Sun 22:00-23:00"),
            "window opens Sun 22:00 UTC",
        ),
        (
            none(),
            annotations(WINDOW, "never"),
            "paused by an invalid annotation",
        ),
        (
            none(),
            invalid,
            "2 nodes, 1 drain at a time, paused by the invalid selector",
        ),
        (
            none(),
            offload,
            "a: OVS hardware offload for the MachineConfigPool worker",
        ),
        (
            annotations(PAUSED, "true"),
            annotations(CANARY_NODES, "1"),
            "1 canary, paused (config)",
        ),
        (
            annotations(CANARY_NODES, "1"),
            none(),
            "1 canary (config)\nPool       a: 1 node, 1 drain at a time, no hold",
        ),
        (
            json!({"spec": {"disableDrain": true}}),
            none(),
            "a: 1 node, no limit because of",
        ),
    ] {
        let report = StatusReport::new(&with_pools(&config, &[pool("a", &change)]));
        for screen in [
            report.text(false).unwrap(),
            report.wide_text(false).unwrap(),
        ] {
            assert!(screen.contains(expected), "{expected}: {screen}");
        }
    }
}

#[test]
fn the_json_has_no_limit_with_an_external_drainer() {
    let mut world = with_pools(&json!({}), &[pool("a", &annotations(PAUSED, "true"))]);
    let mut state = annotations(EXTERNAL_DRAINER, "true");
    state["metadata"]["name"] = "bm-0".into();
    world.node_states = Readable::Read(vec![object(state)]);
    let expected = json!([{
        "name": "a", "nodes": 1, "sharedNodes": 0, "drainer": "external", "drainLimit": null,
        "holds": [{"kind": "pause", "pool": "a", "text": "paused"}],
    }]);
    assert_eq!(json!(StatusReport::new(&world))["pools"], expected);
}

#[test]
fn protections_without_effect_are_warnings() {
    let label = json!({"metadata": {"labels": {PAUSED: "true"}}});
    let pools = [
        pool("a", &label),
        pool("typo", &annotations(PAUSED, "true")),
    ];
    let mut world = with_pools(&annotations(CANARY_NODES, "1"), &pools);
    world.misplaced = vec![MisplacedObject {
        kind: ResourceKind::PoolConfig,
        namespace: "default".to_owned(),
        name: "a".to_owned(),
    }];
    let report = StatusReport::new(&world);
    let expected = [
        "default/a: ",
        "typo: spec.nodeSelector",
        "as a label",
        "no canaries",
    ];
    assert_eq!(
        report.warnings.len(),
        expected.len(),
        "{:#?}",
        report.warnings
    );
    for (warning, expected) in report.warnings.iter().zip(expected) {
        assert!(warning.what.contains(expected), "{warning:?}");
    }
    world.nodes = denied();
    let report = StatusReport::new(&world);
    assert!(report.pools.read().is_none() && report.warnings.is_empty());
}

#[test]
fn the_size_of_the_screen_does_not_depend_on_the_pools() {
    let screen = |count: usize| {
        let pools: Vec<_> = (0..count)
            .map(|it| pool(&format!("r{it:03}"), &json!({})))
            .collect();
        StatusReport::new(&with_pools(&json!({}), &pools))
            .narrow_text()
            .unwrap()
    };
    assert!(!screen(0).contains("pool"));
    assert!(screen(500).contains("and 496 more pools"));
    assert_eq!(screen(500).lines().count(), screen(6).lines().count());
}
