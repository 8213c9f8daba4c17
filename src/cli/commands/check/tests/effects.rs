//! Tests how the objects of the files change the cluster.

use super::*;
use crate::{
    api::API_VERSION,
    base::time,
    cli::preview::operator::cluster_preview::{ClusterPreview, NodeOutcome},
    testing::{node, node_state, reported_nic},
};

fn pool(annotations: &Value) -> Value {
    json!({
        "apiVersion": API_VERSION, "kind": "SriovNetworkPoolConfig",
        "metadata": {"name": "all", "namespace": NAMESPACE, "annotations": annotations},
    })
}

#[test]
fn a_pod_can_use_the_networks_of_the_files() {
    let spec = json!({"resourceName": "fast", "networkNamespace": "default"});
    let network = custom_resource("SriovNetwork", "new", spec);
    let plain = json!({"kind": "NetworkAttachmentDefinition", "metadata": {"name": "plain"}});
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod", "spec": {"containers": [{"name": "app"}]},
        "metadata": {"name": "app", "annotations": {"k8s.v1.cni.cncf.io/networks": "new, plain"}},
    });
    let report = report(&[network, plain, pod]);
    assert!(report.objects[1].patch.is_some(), "{report:?}");
}

#[test]
fn a_node_that_a_policy_no_longer_selects_is_shown() {
    let nic = json!({"pciAddress": "0000:18:00.0", "numVfs": 8, "vfGroups": [{"policyName": "a"}]});
    let configured = json!({
        "kind": "SriovNetworkNodeState", "metadata": {"name": "worker-1", "namespace": NAMESPACE},
        "spec": {"interfaces": [nic]}, "status": {"interfaces": [{"pciAddress": "0000:18:00.0"}]},
    });
    let mut policy = policy("a", "ens1f0");
    policy["spec"]["nodeSelector"] = json!({"kubernetes.io/hostname": "worker-0"});
    let report = json(&report(&[configured, policy]));
    assert_eq!(report["nodeStates"][1]["node"], "worker-1", "{report:#}");
}

#[test]
fn the_config_daemon_stays_on_the_nodes_of_its_daemon_set() {
    let mut state = ClusterState::new(settings(&[]));
    let worker = [("node-role.kubernetes.io/worker", "")];
    state.cluster.insert_node("worker", worker, "");
    let linux = json!({"kubernetes.io/os": "linux"});
    state.insert(&node("plain", &linux));
    let has_daemon = |state: &ClusterState| {
        let preview = ClusterPreview::new(state, time::now());
        matches!(preview.nodes["plain"].outcome, NodeOutcome::Planned(_))
    };
    assert!(!has_daemon(&state));
    state.insert(&json!({
        "kind": "DaemonSet", "spec": {"template": {"spec": {"nodeSelector": linux}}},
        "metadata": {"name": "sriov-network-config-daemon", "namespace": NAMESPACE},
    }));
    assert!(has_daemon(&state));
}

#[test]
fn a_pool_needs_no_spec() {
    let mut state = ClusterState::new(settings(&[]));
    state.insert(&pool(&Value::Null));
    assert_eq!(state.pools().len(), 1);
}

#[test]
fn only_the_annotations_of_the_last_file_are_removed() {
    for given in [Value::Null, json!({}), json!({"applied": null})] {
        let mut state = ClusterState::new(settings(&[]));
        state.insert(&pool(&json!({
            "applied": "a", "added": "b",
            "kubectl.kubernetes.io/last-applied-configuration": pool(&json!({"applied": "a"})).to_string(),
        })));
        let pool = pool(&given);
        let mut checker = Checker::new(state);
        checker.accept_all(&[document(&pool)]).unwrap();
        let annotations = &checker.state.stored(&pool).unwrap()["metadata"]["annotations"];
        assert_eq!(annotations.get("applied"), None);
        assert_eq!(annotations["added"], "b");
    }
}

#[test]
fn a_network_that_the_operator_ignores_gets_a_warning() {
    let state = ClusterState::new(settings(&["--networks-in-all-namespaces=false"]));
    let spec = json!({"resourceName": "fast"});
    let network = custom_resource_in("team", "SriovNetwork", "new", spec);
    let checked = Checker::new(state).replace(&network);
    assert!(
        checked.warnings.concat().contains("has no effect"),
        "{checked:?}"
    );
}

#[test]
fn a_pod_gets_the_devices_that_the_settings_of_the_injector_give_it() {
    let flags = [
        "--network-resource-name-keys=example.com/device",
        "--honor-resources",
    ];
    let mut state = ClusterState::new(settings(&flags));
    let annotations = json!({"example.com/device": "example.com/fast"});
    state.insert(&json!({
        "kind": "NetworkAttachmentDefinition",
        "metadata": {"name": "fast", "namespace": "default", "annotations": annotations},
    }));
    let one = json!({"example.com/fast": "1"});
    let mut pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": "app", "annotations": {"k8s.v1.cni.cncf.io/networks": "fast"}},
        "spec": {"containers": [{"name": "app", "resources": {"requests": one, "limits": one}}]},
    });
    let checked = Checker::new(state).replace(&pod);
    let patch: json_patch::Patch = serde_json::from_value(json!(checked.patch.unwrap())).unwrap();
    json_patch::patch(&mut pod, &patch).unwrap();
    let limits = &pod["spec"]["containers"][0]["resources"]["limits"];
    assert_eq!(limits["example.com/fast"], "2");
}

#[test]
fn the_risks_of_a_firmware_change_are_the_first_warnings() {
    let nic = reported_nic(&json!({
        "vendor": "15b3", "deviceID": "a2dc", "totalvfs": 16, "linkType": "ETH",
        "linkSpeed": "200000 Mb/s",
    }));
    let status = json!({"syncStatus": "Succeeded", "interfaces": [nic]});
    let state = node_state(NAMESPACE, "worker-0", &json!({}), &status);
    let nics = json!({
        "kind": "ConfigMap", "metadata": {"name": "supported-nic-ids", "namespace": NAMESPACE},
        "data": {"BlueField": "15b3 a2dc 101e"},
    });
    let mut policy = policy("a", "ens1f0");
    policy["spec"]["linkType"] = "ib".into();
    let report = report(&[state, nics, policy]);
    let warnings = &report.objects[0].warnings;
    assert!(
        warnings[0].ends_with("IB: ens1f0 on worker-0"),
        "{report:?}"
    );
    assert!(warnings[1].starts_with("in DPU mode"), "{warnings:?}");
}

#[test]
fn the_mtu_of_a_policy_is_compared_with_a_stored_network() {
    for (mtu, expected) in [(9000, 1), (1400, 0)] {
        let mut checker = checker();
        let spec = json!({"resourceName": "fast", "mtu": 1400});
        checker
            .state
            .insert(&custom_resource_in(NAMESPACE, "OVSNetwork", "ovs", spec));
        let spec = policy_spec(
            "ens1f0",
            &json!({"nodeSelector": {"rack": "a"}, "mtu": mtu}),
        );
        let policy = custom_resource("SriovNetworkNodePolicy", "p", spec);
        let report = CheckReport::new(&mut checker, &[document(&policy)]);
        assert!(report.allowed, "{report:?}");
        let found = report
            .warnings
            .iter()
            .filter(|it| it.contains("/ovs: spec.mtu"));
        assert_eq!(found.count(), expected, "{:?}", report.warnings);
    }
}
