//! Pods that get their VFs from a DRA driver. No scheduler runs, so the tests allocate the claims.

use super::{configured::*, *};
use crate::support::kinds::{CLAIM, CLAIM_TEMPLATE, DEVICE_CLASS, DISRUPTION_BUDGET, Kind};
use crate::support::{assets, cli, world};

const DRIVER: &str = "sriovnetwork.k8snetworkplumbingwg.io";
const GPU: &str = "gpu.example.com";

fn object(kind: Kind, name: &str, spec: &Value) -> Value {
    let mut object = json!({ "apiVersion": kind.api_version, "kind": kind.name, "metadata": { "name": name }, "spec": spec });
    if kind.is_namespaced() {
        object["metadata"]["namespace"] = "default".into();
    }
    object
}

fn claim_spec(class: &str) -> Value {
    json!({ "devices": { "requests": [{ "name": "r", "exactly": { "deviceClassName": class } }] } })
}

/// Creates the class `fast` for the resource of the policy, and the class `gpu`.
async fn create_classes(admin: &User) -> Result<()> {
    for (name, driver, resource) in [("fast", DRIVER, Some(RESOURCE)), ("gpu", GPU, None)] {
        let selector = json!({ "cel": { "expression": format!("device.driver == '{driver}'") } });
        let spec = json!({ "selectors": [selector], "extendedResourceName": resource });
        admin.create(&object(DEVICE_CLASS, name, &spec)).await?;
    }
    Ok(())
}

/// Creates a claim with one device of the node `one`.
async fn allocate(admin: &User, name: &str, driver: &str, device: &str) -> Result<()> {
    let class = if driver == DRIVER { "fast" } else { "gpu" };
    admin
        .create(&object(CLAIM, name, &claim_spec(class)))
        .await?;
    let result = json!({ "request": "r", "driver": driver, "pool": "one", "device": device });
    let status = json!({ "allocation": { "devices": { "results": [result] } } });
    let name = format!("default/{name}");
    admin.merge_status(CLAIM, &name, &status).await.map(drop)
}

/// Creates four pods on the node `one`, each with a claim of its own name. Only the pod `gpu` has
/// no VF.
async fn create_claiming_pods(admin: &User) -> Result<()> {
    create_classes(admin).await?;
    for (name, driver, device) in [
        ("named", DRIVER, "0000-18-02-0"),
        ("generated", DRIVER, "0000-18-02-1"),
        ("extended", DRIVER, "0000-18-02-2"),
        ("gpu", GPU, "gpu-0"),
    ] {
        allocate(admin, name, driver, device).await?;
        let mut pod = plain_pod(name, "one");
        let entry = json!({ "name": "c", "resourceClaimName": name });
        let status = match name {
            "generated" => {
                pod["spec"]["resourceClaims"] =
                    json!([{ "name": "c", "resourceClaimTemplateName": "t" }]);
                json!({ "resourceClaimStatuses": [entry] })
            }
            "extended" => {
                pod["spec"]["containers"][0]["resources"] =
                    json!({ "limits": { "example.com/port": "1" } });
                let mapping = json!({ "containerName": "app", "resourceName": "example.com/port", "requestName": "r" });
                json!({ "extendedResourceClaimStatus": { "resourceClaimName": name, "requestMappings": [mapping] } })
            }
            _ => {
                pod["spec"]["resourceClaims"] = json!([entry]);
                json!({})
            }
        };
        admin.create(&pod).await?;
        admin
            .merge_status(POD, &format!("default/{name}"), &status)
            .await?;
    }
    Ok(())
}

fn names(pods: &Value) -> Vec<&str> {
    let pods = pods.as_array().into_iter().flatten();
    pods.map(|pod| text(pod, "/name")).collect()
}

fn claim_requests(scene: &Scene) -> Result<Vec<String>> {
    let uris = scene.cluster.calls()?.into_iter().map(|call| call.uri);
    Ok(uris.filter(|uri| uri.contains("resource.k8s.io")).collect())
}

#[tokio::test]
async fn a_drain_and_the_commands_find_the_pods_with_claimed_vfs() -> Result<()> {
    let scene = configured(&["one"], &[]).await?;
    let admin = scene.admin();
    if assets::skips_dra()? {
        return Ok(());
    }
    create_claiming_pods(admin).await?;
    let budget = json!({ "minAvailable": 1, "selector": {} });
    admin
        .create(&object(DISRUPTION_BUDGET, "all", &budget))
        .await?;
    let mut router = plain_pod("router", "one");
    router["metadata"]["ownerReferences"] = json!([{ "apiVersion": "apps/v1", "kind": "DaemonSet", "name": "r", "uid": "u", "controller": true }]);
    router["spec"]["resourceClaims"] = json!([{ "name": "c", "resourceClaimName": "named" }]);
    admin.create(&router).await?;

    let run = async |arguments: &[&str]| {
        let outcome = cli::run(&scene.cluster.admin_kubeconfig(), arguments).await?;
        println!("{arguments:?}\n{}{}", outcome.out, outcome.err);
        anyhow::Ok(outcome.out)
    };
    let with_vfs = ["extended", "generated", "named"];
    let plan: Value =
        serde_json::from_str(&run(&["plan", "--delete", "fast", "-o", "json"]).await?)?;
    ensure!(names(&plan["protectedPods"]) == with_vfs);
    ensure!(names(&plan["daemonSetPods"]) == ["router"]);
    let vfs: Value = serde_json::from_str(&run(&["vfs", "-o", "json"]).await?)?;
    ensure!(vfs["nodes"][0]["resource"] == RESOURCE && vfs["nodes"][0]["used"] == 3);
    ensure!(names(&vfs["nodes"][0]["pods"]) == ["extended", "generated", "named", "router"]);
    for (pod, vf) in [("generated", "0000:18:02.1"), ("extended", "0000:18:02.2")] {
        let said = run(&["explain", &format!("pod/default/{pod}")]).await?;
        ensure!(said.contains(vf) && said.contains("DeviceClass fast"));
    }
    admin.delete(DISRUPTION_BUDGET, "default/all").await?;
    admin.delete(POD, "default/router").await?;

    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    for pod in with_vfs {
        ensure!(is_deleted(admin, pod).await?, "{pod} is not evicted");
    }
    ensure!(
        !is_deleted(admin, "gpu").await?,
        "the pod with the GPU is evicted"
    );
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_injector_and_check_leave_out_claimed_vfs() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let mut pod = world::pod("app", "fast,fast");
    let added = |pod: &Value| pod["spec"]["containers"][0]["resources"]["limits"][RESOURCE].clone();
    ensure!(added(&admin.ask_create(&pod).await?.object()?) == "2");
    ensure!(
        claim_requests(&scene)?.is_empty(),
        "a pod without claims causes a request"
    );

    pod["spec"]["resourceClaims"] = json!([{ "name": "c", "resourceClaimTemplateName": "t" }]);
    // On a slow machine, a read can exceed its time limit.
    let is_admitted = async |devices: &str, warning: &str| {
        eventually(PATIENCE, "the injection", async || {
            let answer = admin.ask_create(&pod).await?;
            let mut warnings = answer.warnings.iter().filter(|it| it.contains("twice"));
            let said = warnings.next().map_or("", String::as_str);
            ensure!(
                said.ends_with(warning) && said.is_empty() == warning.is_empty(),
                "{said}"
            );
            let admitted = answer.object()?;
            ensure!(added(&admitted) == devices, "{admitted}");
            Ok(())
        })
        .await
    };
    if assets::skips_dra()? {
        return is_admitted("2", "").await;
    }
    is_admitted(
        "2",
        "ResourceClaimTemplate t does not exist; create it first",
    )
    .await?;
    create_classes(admin).await?;
    let template = json!({ "spec": claim_spec("fast") });
    admin
        .create(&object(CLAIM_TEMPLATE, "t", &template))
        .await?;
    is_admitted("1", "").await?;

    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(file.path(), pod.to_string())?;
    let arguments = ["check", "-o", "json", &file.path().to_string_lossy()];
    let report = cli::run(&scene.cluster.admin_kubeconfig(), &arguments).await?;
    let report: Value = serde_json::from_str(&report.succeeded()?)?;
    let patch: json_patch::Patch = serde_json::from_value(report["objects"][0]["patch"].clone())?;
    json_patch::patch(&mut pod, &patch)?;
    ensure!(added(&pod) == "1", "{report:#}");
    scene.was_allowed_everything()
}

/// `make test-oldest` runs this test with a Kubernetes that lacks the API.
#[tokio::test]
async fn a_drain_of_pods_without_claims_reads_no_claims() -> Result<()> {
    let scene = configured(&["one"], &[]).await?;
    let admin = scene.admin();
    for pod in [pod("vf", "one"), plain_pod("plain", "one")] {
        admin.create(&pod).await?;
    }
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    ensure!(is_deleted(admin, "vf").await? && !is_deleted(admin, "plain").await?);
    let requests = claim_requests(&scene)?;
    ensure!(requests.is_empty(), "{requests:?}");
    for text in ["resource.k8s.io", "resourceclaim", "ERROR"] {
        ensure!(scene.operator.said(text)? == 0, "the log contains {text}");
    }
    scene.was_allowed_everything()
}
