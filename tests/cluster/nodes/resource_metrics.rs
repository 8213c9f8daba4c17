//! The metrics of the capacity and the use of resources.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::config_daemons::offer;
use crate::support::kinds::{POD, POLICY};
use crate::support::operator::Operator;
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::world::{self, custom};

/// Waits until a replica exports this capacity and this use of the resource `fast`.
async fn exports(operator: &Operator, capacity: Option<f64>, used: Option<f64>) -> Result<()> {
    let metric = async |name: &str| {
        let series =
            format!("sriov_operator_resource_{name}_vfs{{resource=\"openshift.io/fast\"}}");
        operator.metric(&series).await
    };
    eventually(PATIENCE, "the metrics of the resource", async || {
        let found = (metric("capacity").await?, metric("used").await?);
        ensure!(found == (capacity, used), "{found:?}");
        Ok(())
    })
    .await
}

fn pod(name: &str, node: Option<&str>, vfs: &str) -> Value {
    let mut pod = world::pod(name, "");
    pod["spec"]["nodeName"] = node.into();
    pod["spec"]["containers"][0]["resources"] = json!({ "limits": { "openshift.io/fast": vfs } });
    pod
}

#[tokio::test]
async fn the_leader_exports_the_capacity_and_with_the_feature_gate_the_use() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let admin = &scene.admin().clone();
    let spec = json!({
        "resourceName": "fast", "nodeSelector": {}, "numVfs": 8, "nicSelector": { "pfNames": ["ens1f0"] },
    });
    admin.create(&custom(POLICY, "fast", &spec)).await?;
    offer(admin, "worker-0", "fast", 8).await?;
    admin.create(&pod("first", Some("worker-0"), "2")).await?;
    admin.create(&pod("pending", None, "16")).await?;
    let without_webhooks = json!({ "enableInjector": false, "enableOperatorWebhook": false });
    scene.configure(&without_webhooks).await?;
    scene.operator.start()?;
    scene.operator.ready().await?;
    exports(&scene.operator, Some(8.0), None).await?;

    let gate = |is_on: bool| json!({ "featureGates": { "resourceUseMetrics": is_on } });
    scene.reconfigure(&gate(true)).await?;
    exports(&scene.operator, Some(8.0), Some(2.0)).await?;
    offer(admin, "worker-1", "fast", 4).await?;
    admin.create(&pod("second", Some("worker-1"), "1")).await?;
    let finished = json!({ "phase": "Succeeded" });
    admin.merge_status(POD, "default/first", &finished).await?;
    exports(&scene.operator, Some(12.0), Some(1.0)).await?;

    scene.reconfigure(&gate(false)).await?;
    exports(&scene.operator, Some(12.0), None).await?;
    admin.delete(POLICY, "fast").await?;
    exports(&scene.operator, None, None).await?;
    scene.was_allowed_everything()
}
