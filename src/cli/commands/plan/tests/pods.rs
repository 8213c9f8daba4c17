//! The pods that stay on a drained node.

use super::{
    harm::{report, words},
    *,
};

/// Plans 8 VFs for the changed dump, with the pods of this API server.
async fn report_with_pods(change: impl Fn(&mut Vec<Value>), api: &FakeApi) -> PlanReport {
    let cluster = ConnectedCluster::fake(api);
    let resources = dump_with(&change).unwrap().1.vf_resources();
    let mut report = report(&change, &[], &[policy(&json!({"numVfs": 8}))]);
    add_pods(&mut report, &FactReader::new(&cluster), resources).await;
    report
}

#[tokio::test]
async fn a_pod_that_tolerates_the_cordon_is_listed() {
    let api = FakeApi::default();
    for (name, toleration) in [
        ("all", json!({"operator": "Exists"})),
        (
            "cordon",
            json!({"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}),
        ),
        (
            "outage",
            json!({"operator": "Exists", "effect": "NoExecute"}),
        ),
    ] {
        let container = json!({"resources": {"requests": {"openshift.io/fast_nics": "1"}}});
        let spec =
            json!({"nodeName": "worker-1", "tolerations": [toleration], "containers": [container]});
        api.put(
            "/api/v1/pods",
            json!({"metadata": {"name": name, "namespace": "apps"}, "spec": spec}),
        );
    }
    let report = report_with_pods(|_| {}, &api).await;
    let names: Vec<&str> = report.daemon_set_pods.iter().map(|it| &*it.name).collect();
    assert_eq!(names, ["all", "cordon"]);
    assert!(words(&report).contains("apps/all worker-1 - (tolerates the cordon)"));
}

#[test]
fn the_operator_restarts_no_pod_on_a_node_that_moves_to_dra() {
    let gate = json!({"spec": {"featureGates": {"draPools": true}}});
    let key = crate::api::annotations::DEVICE_ALLOCATION;
    for (mode, restarts) in [("dra", false), ("device-plugin", true)] {
        let change = |items: &mut Vec<Value>| {
            each(items, "SriovOperatorConfig", &gate);
            let mode = json!({"metadata": {"annotations": {key: mode}}});
            each(items, "SriovNetworkPoolConfig", &mode);
        };
        let report = report(change, &[], &[policy(&json!({"numVfs": 8}))]);
        assert!(report.disturbed_nodes().contains("worker-1"));
        let text = words(&report);
        assert_eq!(
            report.restarting_nodes().contains("worker-1"),
            restarts,
            "{text}"
        );
    }
}

/// Returns an API server with the pod of a DaemonSet that has this value in `restart-after-drain`.
fn api_with_router(value: &str) -> FakeApi {
    let annotation = crate::api::annotations::RESTART_AFTER_DRAIN;
    let owner = json!({"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "router", "uid": "1", "controller": true});
    let metadata = json!({"name": "p", "namespace": "apps", "ownerReferences": [owner], "annotations": {annotation: value}});
    let container = json!({"resources": {"requests": {"openshift.io/fast_nics": "1"}}});
    let spec = json!({"nodeName": "worker-1", "containers": [container]});
    let api = FakeApi::default();
    api.put("/api/v1/pods", json!({"metadata": metadata, "spec": spec}));
    api
}

#[tokio::test]
async fn only_a_pod_that_the_operator_does_not_restart_needs_the_user() {
    let annotation = crate::api::annotations::RESTART_AFTER_DRAIN;
    for (value, drainer, restarts, has_advice) in [
        ("true", Drainer::Operator, true, false),
        ("", Drainer::Operator, true, false),
        ("false", Drainer::Operator, false, true),
        ("true", Drainer::External, false, false),
        ("true", Drainer::Disabled, false, false),
    ] {
        let api = api_with_router(value);
        let cluster = ConnectedCluster::fake(&api);
        let reader = FactReader::new(&cluster);
        let resources = dump_with(|_| {}).unwrap().1.vf_resources();
        let mut report = report(|_| {}, &[], &[policy(&json!({"numVfs": 8}))]);
        report.drainer = drainer;
        add_pods(&mut report, &reader, resources).await;
        assert_eq!(
            json!(report)["daemonSetPods"][0]["restartsAfterDrain"],
            restarts
        );
        let text = words(&report);
        assert_eq!(text.contains("needs your restart"), !restarts, "{text}");
        assert_eq!(text.contains(annotation), has_advice, "{text}");
    }
}

#[tokio::test]
async fn the_plan_says_which_pods_restart() {
    let vfio = json!({"mtu": 9000, "deviceType": "vfio-pci"});
    for (driver, edit, says) in [
        ("iavf", json!({"numVfs": 8}), "router restarts"),
        ("iavf", json!({"mtu": 9000}), "router maybe restarts"),
        ("vfio-pci", vfio, "router keeps its VF"),
    ] {
        let change = |items: &mut Vec<Value>| {
            let vf = |id| json!({"vfID": id, "pciAddress": "", "driver": driver});
            for item in items {
                if let Some(nic) = item.pointer_mut("/status/interfaces/0") {
                    nic["Vfs"] = (0..4).map(vf).collect();
                }
            }
        };
        let api = api_with_router("");
        let cluster = ConnectedCluster::fake(&api);
        let resources = dump_with(change).unwrap().1.vf_resources();
        let mut report = report(change, &[], &[policy(&edit)]);
        add_pods(&mut report, &FactReader::new(&cluster), resources).await;
        let text = words(&report);
        assert!(text.contains(says), "{text}");
    }
}

#[tokio::test]
async fn a_pod_with_a_vfio_vf_blocks_its_node_unless_the_operator_deletes_it_early() {
    for (driver, value, gate, mode, blocks) in [
        ("vfio-pci", "false", true, "daemon", true),
        ("vfio-pci", "true", true, "daemon", false),
        ("vfio-pci", "", true, "daemon", false),
        ("vfio-pci", "", false, "daemon", true),
        ("vfio-pci", "true", false, "daemon", true),
        ("vfio-pci", "false", true, "systemd", false),
        ("iavf", "false", true, "daemon", false),
    ] {
        let change = |items: &mut Vec<Value>| {
            let gates = json!({"blockDevicePluginUntilConfigured": gate});
            let config = json!({"spec": {"featureGates": gates, "configurationMode": mode}});
            each(items, "SriovOperatorConfig", &config);
            let nics = items
                .iter_mut()
                .filter_map(|it| it.pointer_mut("/status/interfaces/0"));
            for nic in nics {
                nic["Vfs"] = json!([{"vfID": 0, "pciAddress": "0000:18:02.0", "driver": driver}]);
            }
        };
        let report = report_with_pods(change, &api_with_router(value)).await;
        let text = words(&report);
        assert_eq!(
            json!(report)["daemonSetPods"][0]["canBlockNode"],
            blocks,
            "{text}"
        );
        assert_eq!(
            text.contains("apps/p worker-1 router can block the node"),
            blocks
        );
        assert_eq!(text.contains("open through vfio-pci"), blocks);
    }
}

#[tokio::test]
async fn a_pod_with_a_vfio_vf_blocks_a_reset_of_the_firmware_despite_its_annotation() {
    for (driver, gate, blocks) in [
        ("vfio-pci", true, true),
        ("vfio-pci", false, false),
        ("mlx5_core", true, false),
    ] {
        let change = |items: &mut Vec<Value>| {
            let config = json!({"spec": {"featureGates": {"mellanoxFirmwareReset": gate}}});
            each(items, "SriovOperatorConfig", &config);
            let vf = json!({"vfID": 0, "pciAddress": "0000:18:02.0", "driver": driver});
            let card = json!({"vendor": "15b3", "deviceID": "1017", "totalvfs": 4, "Vfs": [vf]});
            for item in items {
                if let Some(nic) = item.pointer_mut("/status/interfaces/0") {
                    json_patch::merge(nic, &card);
                }
                if item["metadata"]["name"] == "supported-nic-ids" {
                    item["data"]["ConnectX-5"] = "15b3 1017 1018".into();
                }
            }
        };
        let report = report_with_pods(change, &api_with_router("true")).await;
        let text = words(&report);
        assert!(text.contains("ConnectX firmware: 4 -> 8 VFs"), "{text}");
        assert_eq!(text.contains("can block the node"), blocks, "{text}");
    }
}
