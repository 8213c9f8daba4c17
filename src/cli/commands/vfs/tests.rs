//! Lists the VFs of a fake API server.

use http::StatusCode;
use serde_json::json;

use super::*;
use crate::{
    api::annotations::NETWORK_STATUS,
    cli::output::Report,
    testing::{fake_api::FakeApi, read_recording},
};

const OWN: &str = "/apis/sriovnetwork.openshift.io/v1/namespaces/sriov";

/// Returns a cluster with the recorded node `a`, a node `b` that offers nothing, and a node without
/// VFs.
fn cluster() -> FakeApi {
    let api = FakeApi::default();
    let recording = read_recording("09-second-policy");
    let mut allocatable = recording["after"]["allocatable"].clone();
    allocatable["openshift.io/gpu"] = "1".into();
    allocatable["example.com/example"] = "9".into();
    let former = json!({"sriovnetwork.openshift.io/former-resources": "fast"});
    let down = json!({"conditions": [{"type": "Ready", "status": "Unknown"}]});
    for node in [
        json!({"metadata": {"name": "a", "annotations": former}, "status": {"allocatable": allocatable}}),
        json!({"metadata": {"name": "b"}, "spec": {"unschedulable": true}, "status": down}),
        json!({"metadata": {"name": "master"}}),
    ] {
        api.put("/api/v1/nodes", node);
    }
    for name in ["a", "b"] {
        let mut state = recording["after"]["nodeState"].clone();
        state["metadata"] = json!({"name": name});
        api.put(&format!("{OWN}/sriovnetworknodestates"), state);
    }
    let spec = json!({"resourceName": "idle", "numVfs": 1, "nicSelector": {}, "nodeSelector": {}});
    api.put(
        &format!("{OWN}/sriovnetworknodepolicies"),
        json!({"metadata": {"name": "idle"}, "spec": spec}),
    );
    for (name, node, phase, resource, count) in [
        ("one", "a", "Running", "example", "1"),
        ("done", "a", "Succeeded", "example", "1"),
        ("waits", "", "Pending", "example", "1"),
        ("old", "a", "Running", "fast", "2"),
        ("gpu", "a", "Running", "gpu", "1"),
        ("kept", "b", "Running", "example", "1"),
    ] {
        let requests = json!({format!("openshift.io/{resource}"): count});
        let spec = json!({"nodeName": node, "containers": [{"resources": {"requests": requests}}]});
        let pod = json!({"metadata": {"name": name, "namespace": "app"}, "spec": spec, "status": {"phase": phase}});
        api.put("/api/v1/pods", pod);
    }
    api
}

async fn list(api: &FakeApi, nodes: &[&str], resource: Option<&str>) -> Result<Vec<String>> {
    let cluster = ConnectedCluster {
        client: api.client(),
        namespace: "sriov".to_owned(),
    };
    let query = VfQuery {
        filter: NodeFilterArgs {
            nodes: nodes.iter().map(ToString::to_string).collect(),
            selector: None,
        },
        resource: resource.map(str::to_owned),
        resource_prefix: Some("openshift.io".to_owned()),
    };
    let text = Box::pin(query.read(&cluster, ReportFormat::Text))
        .await?
        .text(false)?;
    let lines = text.lines().filter(|line| !line.is_empty());
    Ok(lines.map(crate::base::text::one_line).collect())
}

#[tokio::test]
async fn each_node_and_resource_has_its_numbers_and_pods() {
    assert_eq!(
        list(&cluster(), &[], None).await.unwrap(),
        [
            "RESOURCE NODES CAPACITY USED FREE",
            "openshift.io/example 2 2 2 1",
            "openshift.io/fast 1 0 2 0",
            "openshift.io/idle 0 0 0 0",
            "openshift.io/second 2 2 0 2",
            "NAMESPACE RESOURCE PODS USED",
            "app openshift.io/example 2 2",
            "app openshift.io/fast 1 2",
            "NODE RESOURCE USED FREE STATUS",
            "a example 1/2 1 Ready",
            "app/one",
            "a fast 2/0 0 Ready",
            "app/old (2)",
            "a second 0/2 2 Ready",
            "b example 1/0 0 NotReady, cordoned, 2 wanted",
            "app/kept",
            "b second 0/0 0 NotReady, cordoned, 2 wanted",
            "A node does not offer the wanted number of VFs. If no rollout is running:",
            "-> kubectl sriov explain node/b",
        ]
    );
}

#[tokio::test]
async fn flags_limit_the_list_and_unknown_names_are_errors() {
    let api = cluster();
    for resource in ["example", "openshift.io/example"] {
        let lines = list(&api, &["a", "master"], Some(resource)).await.unwrap();
        assert_eq!(lines.len(), 7, "{lines:?}");
        assert_eq!(lines[1], "openshift.io/example 1 2 1 1");
    }
    let error = list(&api, &[], Some("gpu")).await.unwrap_err().to_string();
    assert!(
        error.contains("The resources are: example, fast"),
        "{error}"
    );
    let error = list(&api, &["typo"], None).await.unwrap_err().to_string();
    assert_eq!(error, "the node typo does not exist");
}

#[tokio::test]
async fn a_node_has_no_row_for_a_resource_of_other_nodes() {
    let api = cluster();
    let status = json!({"allocatable": {"openshift.io/idle": "0"}});
    api.put(
        "/api/v1/nodes",
        json!({"metadata": {"name": "left"}, "status": status}),
    );
    let lines = list(&api, &["a", "left"], None).await.unwrap();
    assert!(!lines.concat().contains("idle"), "{lines:?}");
    let lines = list(&api, &["left"], None).await.unwrap();
    assert_eq!(lines, ["The chosen nodes have no VFs."]);
}

#[tokio::test]
async fn without_the_pods_the_use_is_unknown() {
    let api = cluster();
    api.fail("/v1/pods", Some(StatusCode::FORBIDDEN));
    let lines = list(&api, &["a"], Some("example")).await.unwrap();
    assert_eq!(lines[3], "a example ?/2 ? Ready");
    assert!(lines[4].ends_with("to list pods"), "{lines:?}");
    api.fail("/v1/nodes", Some(StatusCode::FORBIDDEN));
    let error = list(&api, &[], None).await.unwrap_err().to_string();
    assert!(error.ends_with("to list nodes"), "{error}");
}

#[tokio::test]
async fn a_large_fleet_fits_one_screen_and_closed_nodes_have_no_free_vfs() {
    let api = cluster();
    for number in 0..40 {
        let status = json!({"allocatable": {"openshift.io/idle": "4"}});
        let spec = json!({"unschedulable": number >= 38});
        api.put(
            "/api/v1/nodes",
            json!({"metadata": {"name": format!("n{number}")}, "spec": spec, "status": status}),
        );
    }
    let lines = list(&api, &[], Some("idle")).await.unwrap();
    assert_eq!(lines[1], "openshift.io/idle 40 160 0 152");
    assert!(
        lines[3].starts_with("n38 idle 0/4 4 Ready, cordoned"),
        "{lines:?}"
    );
    assert_eq!(lines[13], "and 30 more rows, which --output wide shows");
}

#[tokio::test]
async fn long_names_stay_whole_and_the_wide_output_has_the_vf_and_the_pf() {
    let api = FakeApi::default();
    let node = "gpu-r12-u00.rack-7.fra1.prod.example.com";
    let recorded = read_recording("09-second-policy")["after"].take();
    api.put(
        "/api/v1/nodes",
        json!({"metadata": {"name": node}, "status": {"allocatable": recorded["allocatable"]}}),
    );
    let mut state = recorded["nodeState"].clone();
    state["metadata"] = json!({"name": node});
    api.put(&format!("{OWN}/sriovnetworknodestates"), state);
    let attached = json!([
        {"interface": "eth0"},
        {"interface": "net1", "device-info": {"pci": {"pci-address": "0000:01:10.2"}}},
        {"interface": "net2", "device-info": {"pci": {"pci-address": "0000:01:10.6"}}},
    ]);
    let requests = json!({"openshift.io/example": "1", "openshift.io/second": "1"});
    let pod = json!({
        "metadata": {
            "name": "upf-866f99b67f-vvt7w", "namespace": "default",
            "annotations": {NETWORK_STATUS: attached.to_string()},
        },
        "spec": {"nodeName": node, "containers": [{"resources": {"requests": requests}}]},
    });
    api.put("/api/v1/pods", pod);
    let query = VfQuery {
        resource_prefix: Some("openshift.io".to_owned()),
        ..VfQuery::default()
    };
    let cluster = ConnectedCluster::fake(&api);
    let report = Box::pin(query.read(&cluster, ReportFormat::Wide))
        .await
        .unwrap();

    let narrow = report.narrow_text().unwrap();
    let row = format!("{node}  example   1/2   1     Ready\n    default/upf-866f99b67f-vvt7w\n");
    assert!(narrow.contains(&row), "{narrow}");
    let wide = report.wide_text(false).unwrap();
    let rows = "\
gpu-r12-u00.rack-7.fra1.prod.example.com  example   1/2   1     Ready
    default/upf-866f99b67f-vvt7w: net1, VF 1 of enp1s0, 0000:01:10.2
gpu-r12-u00.rack-7.fra1.prod.example.com  second    1/2   1     Ready
    default/upf-866f99b67f-vvt7w: net2, VF 3 of enp1s0, 0000:01:10.6
";
    assert!(wide.ends_with(rows), "{wide}");
    assert_eq!(
        json!(report)["nodes"][0]["pods"][0]["devices"],
        json!([{"pciAddress": "0000:01:10.2", "interface": "net1", "pf": "enp1s0", "vfID": 1}])
    );
}
