//! Tests the pods of components while a node restarts.

use super::*;

/// Returns the problems if `bm-0` has just come up, and one pod of the device plugin is not ready.
/// `pods` has the node and the readiness of each pod that exists.
fn plugin_problems(pods: &[(&str, &str)]) -> Vec<String> {
    problems(|world| {
        let ready = json!({"type": "Ready", "status": "True", "lastTransitionTime": now()});
        let node = json!({"metadata": {}, "status": {"conditions": [ready]}});
        world.nodes = Readable::Read([("bm-0".to_owned(), object(node))].into());
        let state = json!({"metadata": {"name": "bm-0"}, "status": {"syncStatus": "Succeeded"}});
        world.node_states = Readable::Read(vec![object(state)]);
        let labels = json!({"app": "plugin"});
        let mut plugin = daemon_set::<Value>("sriov-device-plugin");
        plugin["spec"] = json!({"selector": {"matchLabels": labels}, "template": {}});
        plugin["status"]["numberReady"] = 2.into();
        let daemon = daemon_set("sriov-network-config-daemon");
        world.daemon_sets = Readable::Read(vec![daemon, object(plugin)]);
        let pods = pods.iter().map(|(node, ready)| {
            json!({
                "metadata": {"name": format!("on-{node}"), "labels": labels},
                "spec": {"containers": [], "nodeName": node},
                "status": {"conditions": [{"type": "Ready", "status": ready}]},
            })
        });
        world.pods = Readable::Read(pods.chain([operator_pod()]).map(object).collect());
    })
}

#[test]
fn a_restart_excuses_only_the_pod_of_its_node() {
    assert_eq!(plugin_problems(&[("bm-0", "False")]), [""; 0]);
    assert_eq!(plugin_problems(&[]), [""; 0]);
    for (pods, said) in [
        (
            &[("bm-0", "True"), ("other", "False")][..],
            "describe pod on-other",
        ),
        (&[("other", "False")], "describe pod on-other"),
        (
            &[("other", "False"), ("bm-0", "False")],
            "describe pod on-other",
        ),
        (&[("bm-0", "True")], "describe daemonset"),
    ] {
        let found = plugin_problems(pods);
        assert!(
            found.len() == 1 && found[0].contains(said),
            "{pods:?}: {found:?}"
        );
    }
}
