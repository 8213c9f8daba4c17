//! Lists the VFs of a fake API server.

use http::StatusCode;
use serde_json::json;

use super::*;
use crate::{cli::output::Report, k8s::fake_api::FakeApi, testing::read_recording};

const OWN: &str = "/apis/sriovnetwork.openshift.io/v1/namespaces/sriov";

/// Returns a cluster with the recorded node `a`, a node `b` that offers nothing, and a node without VFs.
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
    let text = Box::pin(query.read(&cluster)).await?.text(false)?;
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
            "NODE RESOURCE CAPACITY USED FREE STATUS PODS",
            "a openshift.io/example 2 1 1 Ready app/one",
            "a openshift.io/fast 0 2 0 Ready app/old (2)",
            "a openshift.io/second 2 0 2 Ready -",
            "b openshift.io/example 0 1 0 NotReady, cordoned, 2 wanted app/kept",
            "b openshift.io/second 0 0 0 NotReady, cordoned, 2 wanted -",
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
        assert_eq!(lines.len(), 4, "{lines:?}");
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
async fn without_the_pods_the_use_is_unknown() {
    let api = cluster();
    api.fail("/v1/pods", Some(StatusCode::FORBIDDEN));
    let lines = list(&api, &["a"], Some("example")).await.unwrap();
    assert_eq!(lines[3], "a openshift.io/example 2 ? ? Ready ?");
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
        let spec = json!({"unschedulable": number < 2});
        api.put(
            "/api/v1/nodes",
            json!({"metadata": {"name": format!("n{number}")}, "spec": spec, "status": status}),
        );
    }
    let lines = list(&api, &[], Some("idle")).await.unwrap();
    assert_eq!(lines[1], "openshift.io/idle 40 160 0 152");
    assert_eq!(lines[13], "and 30 more rows, which --output wide shows");
}
