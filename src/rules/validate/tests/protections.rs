//! The warnings about pools, holds and limits that protect less than they seem to.

use serde_json::{Value, json};

use super::support::{TestObject, cluster_of, rules};
use crate::{
    api::annotations::{CANARY_NODES, DRAIN_TIMEOUT, EXTERNAL_DRAINER, PAUSED, WAIT_FOR_NODES},
    rules::{
        model::{Cluster, installation::Installation},
        validate::{ResourceKind, ineffective_labels},
    },
    testing::{NAMESPACE, node, node_state, policy_spec},
};

fn annotated(mut object: TestObject, key: &str, value: &str) -> TestObject {
    object.object["metadata"]["annotations"][key] = value.into();
    object
}

fn pool(spec: Value) -> TestObject {
    TestObject::create(ResourceKind::PoolConfig, "p", spec)
}

fn pool_of(role: &str) -> TestObject {
    pool(json!({"maxUnavailable": 1, "nodeSelector": {"matchLabels": {"role": role}}}))
}

fn config(spec: Value) -> TestObject {
    TestObject::config(spec)
}

/// Returns a cluster with these objects, two workers, and a node without a config daemon.
fn cluster(others: &[&Value]) -> Cluster {
    let mut objects = vec![node("c", &json!({"role": "control"}))];
    for name in ["a", "b"] {
        objects.push(node(name, &json!({"role": "worker"})));
        objects.push(node_state(NAMESPACE, name, &json!({}), &json!({})));
    }
    cluster_of(objects.iter().chain(others.iter().copied()))
}

/// Fails unless the object is allowed, and has one warning for each expected text.
#[track_caller]
fn assert_warnings(cluster: &Cluster, object: &TestObject, expected: &[&str]) {
    let validation = object.validation(cluster, &rules());
    assert!(validation.is_allowed(), "{}", validation.status_message());
    let warnings = validation.warnings();
    assert_eq!(warnings.len(), expected.len(), "{warnings:#?}");
    for (warning, expected) in warnings.iter().zip(expected) {
        assert!(warning.contains(expected), "{warning}");
    }
}

#[test]
fn an_empty_pool_gets_its_cause() {
    let selector = json!({"matchExpressions": [{"key": "role", "operator": "DoesNotExist"}]});
    for (pool, cause) in [
        (
            pool_of("true"),
            "role=true; existing values are \"control\", \"worker\"",
        ),
        (pool_of("control"), "the config daemon runs on none"),
        (
            pool(json!({"maxUnavailable": 1, "nodeSelector": selector})),
            "no node meets",
        ),
    ] {
        assert_warnings(&cluster(&[]), &pool, &[cause]);
    }
}

#[test]
fn the_ordinary_cases_stay_quiet() {
    for pool in [
        annotated(pool_of("worker"), CANARY_NODES, "1"),
        pool(json!({"maxUnavailable": "100%"})),
        pool(json!({"ovsHardwareOffloadConfig": {"name": "worker"}})),
    ] {
        assert_warnings(&cluster(&[]), &pool, &[]);
    }
    let policy = TestObject::create(ResourceKind::NodePolicy, "p", policy_spec("e", &json!({})));
    let waiting = annotated(policy, WAIT_FOR_NODES, "true");
    let installing = cluster_of([&node("a", &json!({"role": "gpu"}))]);
    for cluster in [Cluster::default(), cluster(&[&waiting.object]), installing] {
        assert_warnings(&cluster, &pool_of("gpu"), &[]);
    }
}

#[test]
fn a_pool_needs_no_limit() {
    let unlimited = pool(json!({}));
    assert_warnings(&cluster(&[]), &unlimited, &[]);
    let disabled = config(json!({"disableDrain": true}));
    assert_warnings(&cluster(&[&disabled.object]), &unlimited, &[]);
}

#[test]
fn no_text_promises_a_limit_that_nobody_keeps() {
    let disabled = config(json!({"disableDrain": true}));
    let mut state = node_state(NAMESPACE, "a", &json!({}), &json!({}));
    state["metadata"]["annotations"] = json!({EXTERNAL_DRAINER: "true"});
    let mut with_flag = cluster(&[]);
    with_flag.set_installation(Installation {
        has_external_drainer: true,
        ..Installation::default()
    });
    for (cluster, cause, reboots) in [
        (
            cluster(&[&disabled.object]),
            "because spec.disableDrain",
            "reboot at the same time (",
        ),
        (
            cluster(&[&state]),
            "because an external drainer",
            "reboot (",
        ),
        (with_flag, "because an external drainer", "reboot ("),
    ] {
        let frozen = annotated(pool(json!({"maxUnavailable": 0})), DRAIN_TIMEOUT, "1h");
        assert_warnings(&cluster, &frozen, &[cause, "drain-timeout]: has no effect"]);
        let rdma = pool(json!({"maxUnavailable": 1, "rdmaMode": "shared"}));
        assert_warnings(&cluster, &rdma, &[reboots, cause]);
    }
    assert_warnings(
        &cluster(&[&pool_of("worker").object]),
        &disabled,
        &[
            "without a drain",
            "maxUnavailable has no effect in these pools: p;",
        ],
    );
}

#[test]
fn canaries_that_hold_no_node_are_named_on_each_object() {
    let config = annotated(config(json!({})), CANARY_NODES, "1");
    let plain = pool_of("worker");
    let own = annotated(plain.clone(), CANARY_NODES, "1");
    assert_warnings(&cluster(&[]), &config, &[]);
    assert_warnings(
        &cluster(&[&plain.object]),
        &config,
        &["have no canaries: p;"],
    );
    assert_warnings(&cluster(&[&own.object]), &config, &["covers no node"]);
    assert_warnings(
        &cluster(&[&config.object]),
        &plain,
        &["the pool has no canaries"],
    );
    assert_warnings(&cluster(&[&config.object]), &own, &[]);
    for object in [plain, config] {
        let all = annotated(object, CANARY_NODES, "2");
        assert_warnings(&cluster(&[]), &all, &["all 2 nodes are canaries"]);
    }
}

#[test]
fn a_hold_as_a_label_has_no_effect() {
    let remedy = |kind, key: &str, annotations: Value| {
        let mut gaps = ineffective_labels(kind, &json!({key: "true"}), &annotations);
        gaps.pop().map(|gap| gap.remedy)
    };
    for kind in [ResourceKind::PoolConfig, ResourceKind::OperatorConfig] {
        let expected = Some(format!("set the annotation {PAUSED}"));
        assert_eq!(remedy(kind, PAUSED, json!({PAUSED: "false"})), expected);
        assert_eq!(remedy(kind, "rollout-paused", Value::Null), expected);
        assert_eq!(remedy(kind, PAUSED, json!({PAUSED: "true"})), None);
        assert_eq!(
            remedy(kind, "example.com/rollout-paused", Value::Null),
            None
        );
    }
    let of_policy = remedy(ResourceKind::NodePolicy, PAUSED, Value::Null).unwrap();
    assert!(
        of_policy.contains("on a SriovNetworkPoolConfig"),
        "{of_policy}"
    );
}
