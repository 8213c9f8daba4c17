//! Tests which pod of a workload is explained, and the denials of its pods.

use serde_json::json;

use super::*;
use crate::{
    base::time,
    cli::input::cluster::ConnectedCluster,
    testing::{fake_api::FakeApi, merged, messages},
};

/// Returns the owners of a pod of the workload `app`.
fn owners(kind: WorkloadKind) -> Value {
    let (kind, name) = match kind {
        WorkloadKind::Deployment => ("ReplicaSet", "app-5d9c"),
        _ => (kind.name(), "app"),
    };
    json!([{"apiVersion": "v1", "kind": kind, "name": name, "uid": "1", "controller": true}])
}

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
                let metadata = json!({"name": format!("{name}-{number}"), "labels": {"app": "a"}, "ownerReferences": owners(WorkloadKind::Deployment)});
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
    let message = messages::newest("missing-network");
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
            "default/blue"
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
    let event = json!({"metadata": {"name": "a"}, "involvedObject": {"uid": "1"}, "reason": "FailedCreate", "message": messages::newest("quota-of-job")});
    api.put("/api/v1/namespaces/ran/events", event);
    let ended = |end: &str| json!({"status": {"conditions": [{"type": end, "status": "True"}]}});
    let failed = answers(&api, WorkloadKind::Job, &ended("Failed")).await;
    assert!(failed[0].is_problem && failed[0].text.contains("has failed"));
    assert!(failed[1].text.contains("denies the pods: exceeded quota"));
    let pod = json!({"metadata": {"name": "first", "labels": {"app": "a"}, "ownerReferences": owners(WorkloadKind::Job)}, "spec": {"containers": []}, "status": {"phase": "Failed"}});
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
        let metadata = json!({"name": name, "ownerReferences": owners(WorkloadKind::Deployment), "annotations": {crate::api::annotations::NETWORK_STATUS: attached}});
        api.put(
            "/api/v1/namespaces/ran/pods",
            json!({"metadata": metadata, "spec": {"nodeName": name, "containers": []}}),
        );
    }
    let all = Collection::of::<Pod>(Some("ran"));
    let reader = FactReader::new(&cluster);
    let workload = Workload {
        kind: WorkloadKind::Deployment,
        namespace: "ran",
        name: "app",
        object: json!({}),
    };
    let groups = pods::read_groups(&reader, &workload, &all).await.unwrap();
    assert_eq!((&*groups[0].oldest, groups[0].size), ("n-17", 1));
    api.fail("sriovnetworknodestates", Some(http::StatusCode::FORBIDDEN));
    assert_eq!(
        pods::read_groups(&reader, &workload, &all)
            .await
            .unwrap()
            .len(),
        1
    );
    assert_eq!(reader.unreadable(), [""; 0], "a tenant gets an answer");
}

#[tokio::test]
async fn each_recorded_denial_is_reduced_to_its_cause() {
    for (situation, said) in [
        ("missing-network", "default/blue"),
        ("quota", "pods: exceeded quota: vfs, "),
        ("quota-of-job", "Raise the quota"),
        ("outage", "pods: a webhook does not answer"),
    ] {
        for message in messages::all(situation) {
            let api = FakeApi::default();
            let event = json!({"metadata": {"name": "a"}, "involvedObject": {"uid": "1"}, "reason": "FailedCreate", "message": message});
            api.put("/api/v1/namespaces/ran/events", event);
            let text = &answers(&api, WorkloadKind::Job, &json!({})).await[0].text;
            assert!(
                text.contains(said) && !text.contains("Error creating"),
                "{text}"
            );
        }
    }
}

#[tokio::test]
async fn a_finished_deleted_or_foreign_pod_counts_only_if_it_keeps_the_workload_from_running() {
    use WorkloadKind::{DaemonSet, Deployment, Job, StatefulSet};
    time::set_now("2027-01-15T08:00:00Z".parse().unwrap());
    let at = |minute: &str| format!("2027-01-15T{minute}:00Z");
    let failed = |minute| json!({"metadata": {"creationTimestamp": at(minute)}, "status": {"phase": "Failed"}});
    let deleted = |minute| json!({"metadata": {"deletionTimestamp": at(minute)}});
    let foreign = |owners: Value| {
        let waiting = json!([{"type": "PodScheduled", "status": "False"}]);
        json!({"metadata": {"ownerReferences": owners}, "status": {"phase": "Pending", "conditions": waiting}})
    };
    let mut of_sibling = owners(Deployment);
    of_sibling[0]["name"] = "app-canary-5d9c".into();
    let full = json!({"status": {"readyReplicas": 1, "active": 1}});
    let short = json!({"spec": {"replicas": 2}, "status": {"readyReplicas": 1}});
    for (kind, workload, pod, counts) in [
        (Deployment, &full, failed("07:59"), false),
        (Deployment, &short, failed("07:59"), true),
        (Deployment, &short, failed("07:57"), false),
        (Deployment, &short, failed("06:00"), false),
        (Job, &full, failed("07:59"), false),
        (Deployment, &full, foreign(owners(Job)), false),
        (Deployment, &full, foreign(of_sibling), false),
        (Deployment, &full, foreign(owners(Deployment)), true),
        (StatefulSet, &full, foreign(Value::Null), false),
        (StatefulSet, &full, deleted("07:59"), true),
        (DaemonSet, &full, deleted("07:59"), true),
        (StatefulSet, &full, deleted("08:01"), false),
        (Deployment, &full, deleted("07:59"), false),
        (
            Deployment,
            &json!({"spec": {"strategy": {"type": "Recreate"}}}),
            deleted("07:59"),
            true,
        ),
    ] {
        let api = FakeApi::default();
        let ready = json!({
            "metadata": {
                "name": "ready", "labels": {"app": "a", "pod-template-hash": "5d9c"},
                "ownerReferences": owners(kind), "creationTimestamp": at("07:58"),
            },
            "spec": {"nodeName": "n", "containers": []},
            "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]},
        });
        let other = merged(ready.clone(), &json!({"metadata": {"name": "other"}}));
        for pod in [ready, merged(other, &pod)] {
            api.put("/api/v1/namespaces/ran/pods", pod);
        }
        let answers = answers(&api, kind, workload).await;
        let is_blamed = answers[0].text == "The pod other has a problem.";
        assert_eq!(
            (is_blamed, answers[0].is_problem),
            (counts, counts),
            "{kind:?} {pod} {answers:?}"
        );
    }
}

#[tokio::test]
async fn a_denial_has_ended_if_the_controller_has_created_a_pod_since() {
    for (created_at, is_denied) in [("07:00", true), ("08:00", true), ("09:00", false)] {
        let api = FakeApi::default();
        for (reason, time) in [("FailedCreate", "08:00"), ("SuccessfulCreate", created_at)] {
            let event = json!({
                "metadata": {"name": reason}, "involvedObject": {"uid": "1"}, "reason": reason,
                "message": messages::newest("missing-network"), "lastTimestamp": format!("2027-01-15T{time}:00Z"),
            });
            api.put("/api/v1/namespaces/ran/events", event);
        }
        let answers = answers(&api, WorkloadKind::StatefulSet, &json!({})).await;
        assert_eq!(answers[0].is_problem, is_denied, "{answers:?}");
    }
}
