//! The warnings about protections without effect, and the cost of many pools.

use super::*;
use crate::{
    api::annotations::{CANARY_NODES, PAUSED},
    rules::model::work,
    testing::{data_path, node_state},
};

fn pool(name: &str, spec: Value) -> Value {
    custom_resource_in(NAMESPACE, "SriovNetworkPoolConfig", name, spec)
}

fn config(name: &str, spec: Value) -> Value {
    custom_resource_in(NAMESPACE, "SriovOperatorConfig", name, spec)
}

fn with_metadata(object: Value, metadata: &Value) -> Value {
    merged(object, &json!({"metadata": metadata}))
}

/// Returns the warnings for the recorded cluster with further stored objects.
fn warnings(stored: &[Value], files: &[Value]) -> Vec<String> {
    let dump = data_path("rollout.yaml");
    let command = command(&["--cluster-state", dump.to_str().unwrap()]).unwrap();
    let mut state = command.source.read_dump(&[]).unwrap().unwrap();
    for object in stored {
        state.insert(object);
    }
    let mut plan = plan_of(state, &command, files).unwrap();
    serde_json::from_value(plan["warnings"].take()).unwrap()
}

#[test]
fn a_protection_without_effect_is_named_once() {
    let change = policy(&json!({"mtu": 9000}));
    let workers = || pool("workers", json!({"maxUnavailable": 1}));
    let typo = json!({"matchLabels": {"node-role.kubernetes.io/worker": "true"}});
    let paused = json!({"annotations": {PAUSED: "true"}});
    let canaries = json!({"annotations": {CANARY_NODES: "1"}});
    assert_eq!(warnings(&[], std::slice::from_ref(&change)), [""; 0]);
    for (object, expected) in [
        (
            pool(
                "workers",
                json!({"maxUnavailable": 1, "nodeSelector": typo}),
            ),
            "protects no node",
        ),
        (
            with_metadata(workers(), &json!({"labels": {PAUSED: "true"}})),
            "as a label",
        ),
        (
            with_metadata(workers(), &json!({"namespace": "default"})),
            "default/workers: ",
        ),
        (
            with_metadata(config("default", json!({})), &canaries),
            "no canaries",
        ),
        (
            with_metadata(config("other", json!({})), &paused),
            "ignores this object",
        ),
        (
            with_metadata(change.clone(), &paused),
            "fast: metadata.annotations",
        ),
        (
            config("default", json!({"disableDrain": true})),
            "has no effect",
        ),
    ] {
        for files in [vec![change.clone()], vec![change.clone(), object.clone()]] {
            let found = warnings(std::slice::from_ref(&object), &files);
            let count = found.iter().filter(|it| it.contains(expected)).count();
            assert_eq!(count, 1, "{expected}: {found:#?}");
        }
    }
}

#[test]
fn a_stored_limit_matters_only_for_a_drain() {
    let stored = [
        pool("workers", json!({"maxUnavailable": 1})),
        config("default", json!({"disableDrain": true})),
    ];
    assert_eq!(warnings(&stored, &[]), [""; 0]);
    assert_eq!(warnings(&stored, &stored[..1]).len(), 1);
}

#[test]
fn a_later_file_can_close_a_gap() {
    let canaries = json!({"annotations": {CANARY_NODES: "1"}});
    let stored = with_metadata(config("default", json!({})), &canaries);
    let mut later = config("default", json!({}));
    later["metadata"]["annotations"] = json!({CANARY_NODES: null});
    let files = [pool("workers", json!({"maxUnavailable": 2})), later];
    assert_eq!(
        warnings(std::slice::from_ref(&stored), &files[..1]).len(),
        1
    );
    assert_eq!(warnings(&[stored], &files), [""; 0]);
}

#[test]
fn the_comparisons_do_not_grow_with_the_pools() {
    let comparisons = |count: usize| {
        let mut stored = Vec::new();
        for number in 0..200 {
            let name = format!("n{number}");
            let labels = json!({
                "kubernetes.io/os": "linux", "node-role.kubernetes.io/worker": "",
                "rack": (number % count).to_string(),
            });
            stored.push(node(&name, &labels));
            stored.push(node_state(NAMESPACE, &name, &json!({}), &json!({})));
        }
        let pools = (0..count).map(|number| {
            let labels = json!({"kubernetes.io/os": "linux", "rack": number.to_string()});
            let spec = json!({"nodeSelector": {"matchLabels": labels}, "rdmaMode": "shared"});
            pool(&format!("p{number}"), spec)
        });
        let pools: Vec<Value> = pools.collect();
        work::comparisons(|| drop(warnings(&stored, &pools)))
    };
    let few = comparisons(5);
    let many = comparisons(100);
    assert!(many <= 2 * few, "{many} and {few}");
}

#[tokio::test]
async fn the_pool_of_a_second_installation_is_not_misplaced() {
    let in_use = [crate::api::OPERATOR_CONFIG_FINALIZER];
    for (finalizers, is_named) in [(&in_use[..], false), (&[], true)] {
        let api = FakeApi::default();
        let collection = |plural| format!("/apis/sriovnetwork.openshift.io/v1/{plural}");
        let metadata = json!({"namespace": "second", "finalizers": finalizers});
        let other = with_metadata(config("default", json!({})), &metadata);
        api.put(&collection("sriovoperatorconfigs"), other);
        let pool = with_metadata(pool("own", json!({})), &json!({"namespace": "second"}));
        api.put(&collection("sriovnetworkpoolconfigs"), pool.clone());
        let (_, mut state) = dump_with(|_| {}).unwrap();
        protections::read_misplaced_pools(&ConnectedCluster::fake(&api), &mut state).await;
        assert_eq!(state.stored(&pool).is_some(), is_named);
    }
}
