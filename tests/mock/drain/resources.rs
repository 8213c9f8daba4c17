//! The resources whose pods a drain evicts.

use super::{configured::*, *};
use crate::support::cli;
use crate::support::kinds::{DISRUPTION_BUDGET, POLICY};

fn pod_with(resource: &str) -> Value {
    let mut pod = pod(resource, "one");
    let amount = json!({ format!("openshift.io/{resource}"): "1" });
    pod["spec"]["containers"][0]["resources"] = json!({ "requests": amount, "limits": amount });
    pod
}

#[tokio::test(start_paused = true)]
async fn a_drain_evicts_the_pods_of_former_policies_and_no_pod_with_only_a_gpu() -> Result<()> {
    let mut scene = configured(&["one"], &[]).await?;
    let admin = &scene.admin().clone();
    for pod in [pod("first", "one"), pod_with("renamed"), pod_with("gpu")] {
        admin.create(&pod).await?;
    }
    change_policy(admin, &json!({ "resourceName": "renamed" })).await?;
    has_spec(admin, "one", "/vfGroups/0/resourceName", &json!("renamed")).await?;
    admin.delete(POLICY, "fast").await?;
    has_spec(admin, "one", "/numVfs", &Value::Null).await?;
    scene.operator.stop().await?;

    let budget = json!({
        "apiVersion": DISRUPTION_BUDGET.api_version, "kind": DISRUPTION_BUDGET.name,
        "metadata": { "name": "all", "namespace": "default" }, "spec": { "minAvailable": 1, "selector": {} },
    });
    admin.create(&budget).await?;
    let nics = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "supported-nic-ids", "namespace": NAMESPACE },
        "data": { "Intel_XXV710": "8086 158b 154c" },
    });
    admin.create(&nics).await?;
    let policy = json!({ "resourceName": "new", "numVfs": 8, "nicSelector": { "pfNames": ["ens1"] }, "nodeSelector": {} });
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(
        file.path(),
        crate::support::world::custom(POLICY, "new", &policy).to_string(),
    )?;
    let arguments = ["plan", "-o", "json", "-f", &file.path().to_string_lossy()];
    let plan = cli::run(&scene.cluster.admin_kubeconfig(), &arguments).await?;
    let plan: Value = serde_json::from_str(&plan.succeeded()?)?;
    let protected = plan["protectedPods"].as_array().into_iter().flatten();
    let protected: Vec<&str> = protected.map(|pod| text(pod, "/name")).collect();
    ensure!(protected == ["first", "renamed"], "{plan:#}");
    admin.delete(DISRUPTION_BUDGET, "default/all").await?;

    // A new process has never seen the policy.
    set_drain_request(admin, "one", DRAIN).await?;
    scene.operator.start()?;
    // The config daemon has not answered the renamed policy, so it must repeat its request.
    eventually(PATIENCE, "the canceled request", async || {
        let state = admin.must_get(NODE_STATE, "one").await?;
        ensure!(annotation(&state, DESIRED) == IDLE);
        Ok(())
    })
    .await?;
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    ensure!(is_deleted(admin, "first").await? && is_deleted(admin, "renamed").await?);
    ensure!(
        !is_deleted(admin, "gpu").await?,
        "the pod with the GPU is evicted"
    );
    scene.was_allowed_everything()
}
