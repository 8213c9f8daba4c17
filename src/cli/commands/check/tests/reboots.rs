//! Tests that the warnings about reboots describe the result of all files.

use super::*;
use crate::testing::{node, node_state, reported_nic};

fn pool(name: &str, racks: &[&str], mode: &str) -> Value {
    let racks = json!({"key": "rack", "operator": "In", "values": racks});
    let spec = json!({"rdmaMode": mode, "nodeSelector": {"matchExpressions": [racks]}});
    custom_resource_in(NAMESPACE, "SriovNetworkPoolConfig", name, spec)
}

/// Returns the warnings about reboots of two nodes that have the mode `exclusive`.
fn reboots(stored: &[&Value], files: &[&Value]) -> Vec<String> {
    let mut state = ClusterState::new(settings(&[]));
    let spec = json!({"system": {"rdmaMode": "exclusive"}});
    let nics = [reported_nic(&json!({}))];
    let status = json!({"syncStatus": "Succeeded", "interfaces": nics, "system": spec["system"]});
    for rack in ["a", "b"] {
        state.insert(&node(rack, &json!({"rack": rack})));
        state.insert(&node_state(NAMESPACE, rack, &spec, &status));
    }
    for pool in stored {
        state.insert(pool);
    }
    let documents: Vec<Document> = files.iter().copied().map(document).collect();
    let checked = Checker::new(state).check_all(&documents);
    assert!(checked.iter().all(|it| it.allowed), "{checked:?}");
    let warnings = checked.into_iter().flat_map(|it| it.warnings);
    warnings.filter(|it| it.contains("reboot")).collect()
}

#[test]
fn a_pool_announces_a_reboot_only_if_the_mode_of_a_node_changes() {
    let both = &pool("old", &["a", "b"], "exclusive");
    let smaller = &pool("old", &["a"], "exclusive");
    let same = &pool("new", &["b"], "exclusive");
    let other = &pool("new", &["b"], "shared");
    let held = &pool("old", &["a", "b"], "shared");
    for (stored, files) in [
        (vec![both], vec![smaller, same]),
        (vec![both], vec![same, smaller]),
        (vec![both], vec![other]),
        (vec![both, same], vec![smaller]),
        (vec![held], vec![both]),
    ] {
        assert_eq!(reboots(&stored, &files), [""; 0], "{files:?}");
    }
    for (stored, files, mode) in [
        (vec![both], vec![smaller], "none"),
        (vec![both], vec![smaller, other], "shared"),
        (vec![both, other], vec![smaller], "shared"),
    ] {
        let found = reboots(&stored, &files);
        let said = format!("1 node will reboot (rdmaMode: exclusive -> {mode}");
        assert!(
            matches!(&found[..], [only] if only.starts_with(&said)),
            "{found:?}"
        );
    }
}

/// Returns the warnings for a new `numVfs` in systemd mode. The stored policy asks for 16 VFs, and
/// two nodes still have 4. `worker-2` has none.
fn edit_held_policy(has_worker_2: bool, count: u32) -> String {
    let mut state = ClusterState::new(settings(&[]));
    for document in input::read(&[data_path("rollout.yaml")], FileLimit::Dump).unwrap() {
        if has_worker_2 || document.object["metadata"]["name"] != "worker-2" {
            state.insert(&document.object);
        }
    }
    let mut config = state.stored_config().unwrap().clone();
    config["spec"]["configurationMode"] = "systemd".into();
    let mut policy = state.all(ResourceKind::NodePolicy).next().unwrap().clone();
    policy["spec"]["numVfs"] = 16.into();
    state.insert(&config);
    state.insert(&policy);
    policy["spec"]["numVfs"] = count.into();
    Checker::new(state).replace(&policy).warnings.concat()
}

#[test]
fn the_revert_of_a_held_policy_announces_no_reboot() {
    for (count, reboots) in [(4, false), (8, true)] {
        let warnings = edit_held_policy(false, count);
        assert_eq!(warnings.contains("reboot"), reboots, "{warnings}");
    }
}

#[test]
fn a_revert_counts_only_the_nodes_that_lack_its_result() {
    for (count, said) in [(4, "1 node will reboot"), (8, "3 nodes will reboot")] {
        let warnings = edit_held_policy(true, count);
        assert!(warnings.contains(said), "{warnings}");
    }
}
