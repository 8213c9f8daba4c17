//! The plan names a stored field that the files lack, if its removal would change the plan.

use super::*;
use crate::api::annotations::{CANARY_NODES, PAUSED};

const POLICY: &str = "SriovNetworkNodePolicy";
const CONFIG: &str = "SriovOperatorConfig";

/// Returns the warnings of a plan for a cluster in which the objects of a kind have this change.
fn warnings(kind: &str, stored: &Value, files: &[Value]) -> String {
    let (command, state) = dump_with(|it| each(it, kind, stored)).unwrap();
    plan_of(state, &command, files).unwrap()["warnings"].to_string()
}

fn config() -> Value {
    custom_resource(CONFIG, "default", json!({"enableOperatorWebhook": true}))
}

#[test]
fn only_the_field_that_changes_the_plan_is_named() {
    for (spec, named) in [
        (json!({"deviceType": "vfio-pci"}), "spec.deviceType"),
        (
            json!({"nodeSelector": {"a.b/c": "d"}}),
            "spec.nodeSelector.a.b/c",
        ),
    ] {
        let stored = json!({"spec": merged(spec, &json!({"priority": 7}))});
        let said = warnings(POLICY, &stored, &[policy(&json!({}))]);
        assert!(
            said.contains(&format!("lack: {named} of {POLICY} fast. If")),
            "{said}"
        );
    }
}

#[test]
fn defaults_harmless_fields_and_patches_are_not_named() {
    let whole = policy(&json!({"numVfs": 8}));
    let patch = custom_resource(POLICY, "fast", json!({"numVfs": 8}));
    for (kind, spec, file) in [
        (POLICY, json!({}), whole.clone()),
        (POLICY, json!({"priority": 7}), whole),
        (POLICY, json!({"mtu": 9000}), patch),
        (CONFIG, json!({"enableInjector": true}), config()),
    ] {
        assert_eq!(warnings(kind, &json!({"spec": spec}), &[file]), "[]");
    }
}

#[test]
fn a_hold_is_named_only_if_a_node_waits_for_it() {
    let paused = json!({"metadata": {"annotations": {PAUSED: "true"}}});
    let (command, state) = dump_with(|items| {
        each(items, CONFIG, &paused);
        items.retain(|it| it["metadata"]["name"] != "worker-2");
    })
    .unwrap();
    let idle = plan_of(state.clone(), &command, &[config()]).unwrap();
    assert_eq!(idle["warnings"], json!([]));
    let files = [config(), policy(&json!({"numVfs": 8}))];
    let said = plan_of(state, &command, &files).unwrap()["warnings"].to_string();
    assert!(said.contains(PAUSED) && said.contains("0 wait"), "{said}");
}

#[test]
fn the_pause_of_the_plugin_is_not_named() {
    let files = [pruning::pool(), policy(&json!({"numVfs": 8}))];
    for (manager, is_named) in [
        ("sriov-rollout", false),
        ("kubectl-annotate", true),
        ("helm", true),
    ] {
        let fields = json!({"f:metadata": {"f:annotations": {format!("f:{PAUSED}"): {}}}});
        let managers = json!([{"manager": manager, "fieldsV1": fields}]);
        let paused =
            json!({"metadata": {"annotations": {PAUSED: "true"}, "managedFields": managers}});
        let said = warnings("SriovNetworkPoolConfig", &paused, &files);
        assert_eq!(said.contains(PAUSED), is_named, "{said}");
    }
}

#[test]
fn a_hold_behind_another_one_is_named_too() {
    let holds = json!({"metadata": {"annotations": {PAUSED: "true", CANARY_NODES: "1"}}});
    let files = [pruning::pool(), policy(&json!({"numVfs": 8}))];
    let said = warnings("SriovNetworkPoolConfig", &holds, &files);
    assert!(
        said.contains(PAUSED) && said.contains(CANARY_NODES),
        "{said}"
    );
}

#[test]
fn a_resource_that_shrinks_without_a_kept_field_is_named() {
    let (command, state) = dump_with(|items| {
        each(
            items,
            CONFIG,
            &json!({"spec": {"enableOperatorWebhook": false}}),
        );
        each(items, POLICY, &json!({"spec": {"priority": 50}}));
        items.push(merged(webhook::rival(), &json!({"spec": {"priority": 99}})));
    })
    .unwrap();
    let said = plan_of(state, &command, &[webhook::rival()]).unwrap()["warnings"].to_string();
    assert!(
        said.contains("spec.priority") && said.contains("fast_nics: 8 -> 4 VFs"),
        "{said}"
    );
}
