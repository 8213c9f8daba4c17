//! Tests which pod of a workload is explained, and the denials of its pods.

use serde_json::json;

use super::*;
use crate::{
    cli::input::cluster::ConnectedCluster,
    testing::{fake_api::FakeApi, merged},
};

async fn answers(api: &FakeApi, kind: WorkloadKind, patch: &Value) -> Vec<Explanation> {
    let workload = json!({"metadata": {"name": "app", "uid": "1"}, "spec": {"selector": {"matchLabels": {"app": "a"}}}});
    let group = if kind == WorkloadKind::Job {
        "batch"
    } else {
        "apps"
    };
    let plural = kind.name().to_lowercase();
    api.put(
        &format!("/apis/{group}/v1/namespaces/ran/{plural}s"),
        merged(workload, patch),
    );
    let cluster = ConnectedCluster::fake(api);
    Box::pin(explain(&FactReader::new(&cluster), kind, "ran", "app"))
        .await
        .unwrap()
}

#[tokio::test]
async fn a_pod_with_a_problem_is_explained_and_the_others_are_counted() {
    for (running, pending, said) in [
        (2, 0, "No pod has a problem"),
        (
            2,
            3,
            "The pod pending-0 has a problem, and so do 2 of the 4 other pods.",
        ),
        (200, 30, "and so do 29 of the 229 other pods."),
    ] {
        let api = FakeApi::default();
        let ready =
            json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]});
        let waiting = json!({"phase": "Pending", "conditions": [{"type": "PodScheduled", "status": "False"}]});
        for (name, count, status) in [("running", running, ready), ("pending", pending, waiting)] {
            for number in 0..count {
                let metadata = json!({"name": format!("{name}-{number}"), "labels": {"app": "a"}});
                let pod =
                    json!({"metadata": metadata, "spec": {"containers": []}, "status": status});
                api.put("/api/v1/namespaces/ran/pods", pod);
            }
        }
        let answers = answers(&api, WorkloadKind::Deployment, &json!({})).await;
        assert!(answers[0].text.contains(said), "{answers:?}");
        assert_eq!(answers[0].is_problem, pending > 0);
        assert_eq!(
            json!(answers).to_string().contains("waits for a node"),
            pending > 0
        );
        assert!(api.requests("/pods/").len() <= 5);
    }
}

#[tokio::test]
async fn a_denial_is_shown_only_while_pods_are_missing() {
    use WorkloadKind::{DaemonSet, Deployment, Job, StatefulSet};
    let message = r#"Error creating: admission webhook "a" denied the request: no network fast"#;
    let failure = json!({"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate", "message": message});
    for (kind, status, is_denied) in [
        (
            Deployment,
            json!({"replicas": 1, "conditions": [failure]}),
            true,
        ),
        (Deployment, json!({}), false),
        (StatefulSet, json!({}), true),
        (StatefulSet, json!({"replicas": 1}), false),
        (DaemonSet, json!({"desiredNumberScheduled": 2}), true),
        (DaemonSet, json!({}), false),
        (Job, json!({}), true),
        (
            Job,
            json!({"conditions": [{"type": "Suspended", "status": "True"}]}),
            false,
        ),
    ] {
        let api = FakeApi::default();
        let event = json!({"metadata": {"name": "a"}, "involvedObject": {"uid": "1"}, "reason": "FailedCreate", "message": message});
        api.put("/api/v1/namespaces/ran/events", event);
        let answers = answers(&api, kind, &json!({"status": status})).await;
        let said = if is_denied {
            "denies the pods: no network fast"
        } else {
            "has no pod"
        };
        assert!(
            answers[0].text.contains(said),
            "{kind:?} {status} {answers:?}"
        );
        assert_eq!(answers[0].is_problem, is_denied);
    }
}

#[tokio::test]
async fn the_end_of_a_job_decides_about_its_pods() {
    let api = FakeApi::default();
    let event = json!({"metadata": {"name": "a"}, "involvedObject": {"uid": "1"}, "reason": "FailedCreate", "message": "pods is forbidden: quota"});
    api.put("/api/v1/namespaces/ran/events", event);
    let ended = |end: &str| json!({"status": {"conditions": [{"type": end, "status": "True"}]}});
    let failed = answers(&api, WorkloadKind::Job, &ended("Failed")).await;
    assert!(failed[0].is_problem && failed[0].text.contains("has failed"));
    assert!(failed[1].text.contains("denies the pods: quota"));
    let pod = json!({"metadata": {"name": "first", "labels": {"app": "a"}}, "spec": {"containers": []}, "status": {"phase": "Failed"}});
    api.put("/api/v1/namespaces/ran/pods", pod);
    let complete = answers(&api, WorkloadKind::Job, &ended("Complete")).await;
    assert!(
        complete.len() == 1 && !complete[0].is_problem,
        "{complete:?}"
    );
}

#[tokio::test]
async fn a_pod_without_a_link_is_not_hidden_among_many() {
    let api = FakeApi::default();
    let cluster = ConnectedCluster::fake(&api);
    let states = format!(
        "/apis/sriovnetwork.openshift.io/v1/namespaces/{}/sriovnetworknodestates",
        cluster.namespace
    );
    for number in 0..30 {
        let name = format!("n-{number}");
        let speed = if number == 17 { "-1 Mb/s" } else { "1000 Mb/s" };
        let nic = json!({"name": "ens1", "pciAddress": "a", "linkSpeed": speed, "Vfs": [{"vfID": 0, "pciAddress": "0000:01:10.0"}]});
        let wanted =
            json!({"pciAddress": "a", "vfGroups": [{"resourceName": "fast", "vfRange": "0-0"}]});
        api.put(&states, json!({"metadata": {"name": name}, "spec": {"interfaces": [wanted]}, "status": {"interfaces": [nic]}}));
        let attached = r#"[{"device-info": {"pci": {"pci-address": "0000:01:10.0"}}}]"#;
        let metadata = json!({"name": name, "annotations": {crate::api::annotations::NETWORK_STATUS: attached}});
        api.put(
            "/api/v1/namespaces/ran/pods",
            json!({"metadata": metadata, "spec": {"nodeName": name, "containers": []}}),
        );
    }
    let all = Collection::of::<Pod>(Some("ran"));
    let reader = FactReader::new(&cluster);
    let groups = pods::read_groups(&reader, &all).await.unwrap();
    assert_eq!((&*groups[0].oldest, groups[0].size), ("n-17", 1));
    api.fail("sriovnetworknodestates", Some(http::StatusCode::FORBIDDEN));
    assert_eq!(pods::read_groups(&reader, &all).await.unwrap().len(), 1);
    assert_eq!(reader.unreadable(), [""; 0], "a tenant gets an answer");
}
