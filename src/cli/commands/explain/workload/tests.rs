//! Tests which pod of a workload is explained, and the denials of its pods.

use serde_json::json;

use super::*;
use crate::{
    cli::snapshot::cluster::reader::ConnectedCluster, k8s::fake_api::FakeApi, testing::merged,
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
            json!({"conditions": [{"type": "Complete", "status": "True"}]}),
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
