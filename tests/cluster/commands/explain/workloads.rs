//! The controllers create, replace and await the pods of workloads.

use anyhow::{Context, Result, ensure};
use http::Method;
use serde_json::{Value, json};

use super::{Findings, VF, create_node, pod_spec};
use crate::support::{
    cluster::Cluster,
    kinds::{DEPLOYMENT, JOB, Kind, POD, QUOTA, STATEFUL_SET, text},
    scene::Scene,
    user::User,
    wait::{PATIENCE, eventually},
};

const CONTROLLERS: &str = "deployment-controller,replicaset-controller,statefulset-controller,\
    job-controller,resourcequota-controller";

fn object(kind: Kind, name: &str, spec: &Value) -> Value {
    let metadata = json!({ "name": name, "namespace": "default" });
    json!({ "apiVersion": kind.api_version, "kind": kind.name, "metadata": metadata, "spec": spec })
}

/// Returns a workload whose pods have the label `app` with its name.
fn workload(kind: Kind, name: &str, change: &Value) -> Value {
    let labels = json!({ "app": name });
    let template =
        json!({ "metadata": { "labels": labels }, "spec": pod_spec(&json!({ VF: "1" })) });
    let mut spec = json!({ "template": template });
    if kind == JOB {
        spec["template"]["spec"]["restartPolicy"] = "Never".into();
    } else {
        spec["selector"] = json!({ "matchLabels": labels });
    }
    json_patch::merge(&mut spec, change);
    object(kind, name, &spec)
}

async fn list(admin: &User, query: &str) -> Result<Vec<Value>> {
    let path = format!("/api/v1/namespaces/default/{query}");
    let mut list = admin
        .call(Method::GET, &path, "application/json", None)
        .await?
        .object()?;
    Ok(serde_json::from_value(list["items"].take())?)
}

/// Waits for a denial of the pods of a workload, and returns its message.
async fn denial(admin: &User, name: &str, cause: &str) -> Result<String> {
    eventually(PATIENCE, cause, async || {
        let events = list(admin, "events?fieldSelector=reason%3DFailedCreate").await?;
        let own = events
            .iter()
            .filter(|it| text(it, "/involvedObject/name").starts_with(name));
        let message = own
            .map(|it| text(it, "/message"))
            .find(|it| it.contains(cause));
        message.map(str::to_owned).context("there is no such Event")
    })
    .await
}

/// Waits until the scheduler has placed a new pod of the app, and makes it ready.
async fn start_pod(admin: &User, app: &str) -> Result<String> {
    let query = format!(
        "pods?labelSelector=app%3D{app}&fieldSelector=status.phase%3DPending,spec.nodeName%3Dn0"
    );
    let name = eventually(PATIENCE, &format!("a pod of {app}"), async || {
        let pods = list(admin, &query).await?;
        Ok(format!(
            "default/{}",
            text(pods.first().context("none has a node")?, "/metadata/name")
        ))
    })
    .await?;
    let status =
        json!({ "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] });
    admin.merge_status(POD, &name, &status).await?;
    Ok(name)
}

async fn check_denials(cluster: &Cluster, findings: &mut Findings) -> Result<()> {
    let admin = cluster.admin();
    let hard = |count: &str| json!({ "hard": { format!("requests.{VF}"): count } });
    admin.create(&object(QUOTA, "vfs", &hard("0"))).await?;
    let annotations = json!({ "k8s.v1.cni.cncf.io/networks": "blue" });
    let with_network = json!({ "template": { "metadata": { "annotations": annotations } } });
    admin
        .create(&workload(DEPLOYMENT, "first", &with_network))
        .await?;
    let message = denial(admin, "first", "denied the request").await?;
    findings
        .messages
        .insert("missing-network".to_owned(), message);
    let nad = json!({ "name": "blue", "namespace": "default" });
    let nad = json!({ "apiVersion": "k8s.cni.cncf.io/v1", "kind": "NetworkAttachmentDefinition", "metadata": nad });
    // The time of an Event has no fraction of a second.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    admin.create(&nad).await?;
    let message = denial(admin, "first", "exceeded quota").await?;
    findings.messages.insert("quota".to_owned(), message);
    let said = ["Raise the quota", "!does not exist"];
    findings
        .explain(
            cluster,
            "newest denial",
            "deployment/default/first",
            1,
            &said,
        )
        .await?;

    admin.create(&workload(JOB, "batch", &json!({}))).await?;
    let message = denial(admin, "batch", "exceeded quota").await?;
    findings.messages.insert("quota-of-job".to_owned(), message);
    findings
        .explain(
            cluster,
            "quota",
            "job/default/batch",
            1,
            &["Raise the quota"],
        )
        .await?;
    admin
        .merge(QUOTA, "default/vfs", &json!({ "spec": hard("20") }))
        .await?;
    start_pod(admin, "first").await?;
    start_pod(admin, "batch").await.map(drop)
}

async fn check_pods(cluster: &Cluster, findings: &mut Findings) -> Result<()> {
    let admin = cluster.admin();
    admin
        .create(&workload(DEPLOYMENT, "web", &json!({})))
        .await?;
    let rejected =
        json!({ "phase": "Failed", "reason": "UnexpectedAdmissionError", "conditions": null });
    admin
        .merge_status(POD, &start_pod(admin, "web").await?, &rejected)
        .await?;
    start_pod(admin, "web").await?;
    let template = json!({ "metadata": { "labels": { "app": "web" } }, "spec": { "nodeSelector": { "no": "node" } } });
    admin
        .create(&workload(
            JOB,
            "migration",
            &json!({ "template": template }),
        ))
        .await?;
    eventually(
        PATIENCE,
        "the ready Deployment and the pod of the Job",
        async || {
            let status = &admin.must_get(DEPLOYMENT, "default/web").await?["status"];
            let pods = list(admin, "pods?labelSelector=job-name%3Dmigration").await?;
            ensure!(
                status["readyReplicas"] == 1
                    && pods.iter().any(|it| it["status"]["conditions"].is_array())
            );
            Ok(())
        },
    )
    .await?;
    findings
        .explain(
            cluster,
            "replaced pod",
            "deployment/default/web",
            0,
            &["No pod has a problem"],
        )
        .await?;
    findings
        .explain(
            cluster,
            "single pod",
            "job/default/migration",
            1,
            &["!0 of the 0"],
        )
        .await?;

    admin
        .create(&workload(JOB, "queued", &json!({ "suspend": true })))
        .await?;
    findings
        .explain(
            cluster,
            "suspended Job",
            "job/default/queued",
            0,
            &["suspended"],
        )
        .await?;

    let slow = json!({ "serviceName": "db", "template": { "spec": { "terminationGracePeriodSeconds": 1 } } });
    admin.create(&workload(STATEFUL_SET, "db", &slow)).await?;
    let name = start_pod(admin, "db").await?;
    admin.delete(POD, &name).await?;
    let pod = admin.must_get(POD, &name).await?;
    let event = json!({
        "apiVersion": "v1", "kind": "Event", "metadata": { "name": "stop", "namespace": "default" },
        "involvedObject": { "kind": "Pod", "namespace": "default", "name": "db-0", "uid": pod["metadata"]["uid"] },
        "type": "Warning", "reason": "FailedKillPod", "message": "error killing pod",
    });
    admin.create(&event).await?;
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    findings
        .explain(
            cluster,
            "stuck pod",
            "statefulset/default/db",
            1,
            &["db-0", "cannot stop it"],
        )
        .await
}

#[tokio::test]
async fn a_workload_is_judged_by_its_newest_denial_and_its_own_pods() -> Result<()> {
    let mut scene = Scene::on(Cluster::boot().await?).await?.register().await?;
    scene.cluster.start_controllers(CONTROLLERS)?;
    let _scheduler = scene.cluster.start_scheduler()?;
    create_node(scene.admin(), "n0", &json!({ VF: "16" }), &json!({})).await?;
    let mut findings = Findings::default();
    check_denials(&scene.cluster, &mut findings).await?;
    check_pods(&scene.cluster, &mut findings).await?;

    scene.operator.kill();
    let annotations = json!({ "k8s.v1.cni.cncf.io/networks": "fast" });
    let without_limits = json!({ "containers": pod_spec(&json!({}))["containers"] });
    let template = json!({ "metadata": { "annotations": annotations }, "spec": without_limits });
    scene
        .admin()
        .create(&workload(JOB, "late", &json!({ "template": template })))
        .await?;
    let message = denial(scene.admin(), "late", "failed calling webhook").await?;
    findings.messages.insert("outage".to_owned(), message);
    findings
        .explain(
            &scene.cluster,
            "outage",
            "job/default/late",
            1,
            &["does not answer"],
        )
        .await?;
    findings.finish("controllers")
}
