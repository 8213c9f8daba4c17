//! A stand-in for the controllers of DaemonSets and Deployments, and for the kubelets. It writes
//! ready pods and the status of their owners, but runs no container.

use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::NAMESPACE;
use super::kinds::{DAEMON_SET, DEPLOYMENT, NODE, POD, text};
use super::user::User;

const PERIOD: Duration = Duration::from_millis(500);

/// Gives each DaemonSet of the operator's namespace its pods, until it is dropped.
pub(crate) struct DaemonSetPods {
    _task: JoinSet<()>,
}

impl DaemonSetPods {
    pub(crate) fn start(admin: &User) -> Self {
        let admin = admin.clone();
        let mut task = JoinSet::new();
        task.spawn(async move {
            loop {
                if let Err(error) = follow_daemon_sets(&admin).await {
                    eprintln!("failed to write the pods of the DaemonSets: {error:#}");
                }
                tokio::time::sleep(PERIOD).await;
            }
        });
        Self { _task: task }
    }
}

async fn follow_daemon_sets(admin: &User) -> Result<()> {
    let nodes = admin.list(NODE).await?;
    let pods = admin.list(POD).await?;
    let mut wanted = Vec::new();
    for daemon_set in admin.list(DAEMON_SET).await? {
        let name = text(&daemon_set, "/metadata/name");
        let selector = &daemon_set["spec"]["template"]["spec"]["nodeSelector"];
        let mut count = 0;
        for node in nodes.iter().filter(|node| has_labels(node, selector)) {
            let node = text(node, "/metadata/name");
            let pod = format!("{name}-{node}");
            if pods.iter().all(|live| live["metadata"]["name"] != pod) {
                create_pod(admin, DAEMON_SET.name, &daemon_set, &pod, Some(node)).await?;
            }
            wanted.push(pod);
            count += 1;
        }
        let status = json!({
            "observedGeneration": daemon_set["metadata"]["generation"],
            "desiredNumberScheduled": count, "currentNumberScheduled": count,
            "updatedNumberScheduled": count, "numberReady": count, "numberAvailable": count,
        });
        let is_current = ["observedGeneration", "numberReady"]
            .iter()
            .all(|field| daemon_set["status"][field] == status[field]);
        if !is_current {
            admin.merge_status(DAEMON_SET, name, &status).await?;
        }
    }
    for pod in &pods {
        let name = text(pod, "/metadata/name");
        let owner = text(pod, "/metadata/ownerReferences/0/kind");
        if owner == DAEMON_SET.name && !wanted.iter().any(|wanted| wanted == name) {
            admin.delete(POD, name).await?;
        }
    }
    Ok(())
}

/// Reports that the rollout of a Deployment has ended. Its pods have no node, because the operator
/// runs as a process of this machine.
pub(crate) async fn finish_rollout(admin: &User, deployment: &Value) -> Result<()> {
    let name = text(deployment, "/metadata/name");
    for pod in admin.list(POD).await? {
        // Without a garbage collector, the pods of an earlier Deployment with this name stay too.
        if pod["metadata"]["ownerReferences"][0]["name"] == name {
            admin.delete(POD, text(&pod, "/metadata/name")).await?;
        }
    }
    let generation = &deployment["metadata"]["generation"];
    let replicas = deployment["spec"]["replicas"].as_u64().unwrap_or_default();
    for number in 0..replicas {
        let pod = format!("{name}-{generation}-{number}");
        create_pod(admin, DEPLOYMENT.name, deployment, &pod, None).await?;
    }
    let status = json!({
        "observedGeneration": generation, "replicas": replicas, "updatedReplicas": replicas,
        "readyReplicas": replicas, "availableReplicas": replicas,
    });
    admin
        .merge_status(DEPLOYMENT, name, &status)
        .await
        .map(drop)
}

fn has_labels(object: &Value, labels: &Value) -> bool {
    let mut labels = labels.as_object().into_iter().flatten();
    labels.all(|(key, value)| object["metadata"]["labels"][key] == *value)
}

/// Creates a ready pod from the template of its owner.
async fn create_pod(
    admin: &User,
    kind: &str,
    owner: &Value,
    name: &str,
    node: Option<&str>,
) -> Result<()> {
    let template = &owner["spec"]["template"];
    let mut pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {
            "name": name, "namespace": NAMESPACE, "labels": template["metadata"]["labels"],
            "ownerReferences": [{
                "apiVersion": "apps/v1", "kind": kind, "controller": true,
                "name": owner["metadata"]["name"], "uid": owner["metadata"]["uid"],
            }],
        },
        "spec": template["spec"],
    });
    pod["spec"]["nodeName"] = node.into();
    // Without a kubelet, a pod with a grace period would stay terminating.
    pod["spec"]["terminationGracePeriodSeconds"] = 0.into();
    let pod = admin.create(&pod).await?;
    let containers = pod["spec"]["containers"].as_array().into_iter().flatten();
    let running = containers.map(|container| {
        json!({
            "name": container["name"], "image": container["image"], "imageID": "",
            "ready": true, "restartCount": 0,
            "state": { "running": { "startedAt": pod["metadata"]["creationTimestamp"] } },
        })
    });
    let status = json!({
        "phase": "Running",
        "conditions": [{ "type": "Ready", "status": "True" }],
        "containerStatuses": running.collect::<Vec<_>>(),
    });
    admin.merge_status(POD, name, &status).await.map(drop)
}
