//! A pod that runs on after the reset of its NIC.

use http::Method;

use super::configured::{apply_spec, configured, report};
use super::*;
use crate::support::cli;
use crate::support::config_daemons::offer;
use crate::support::operator::METRICS_TOKEN;
use crate::support::world::condition;

const SERIES: &str = r#"sriov_operator_object_problem{kind="SriovNetworkNodeState",name="one",problem="PodWithoutVf"}"#;
const REMEDY: &str = "kubectl -n default delete pod lost";

/// Creates a pod that has had a VF for a long time.
async fn run_pod(admin: &User, name: &str, vf: u8) -> Result<()> {
    let device = json!({ "pci": { "pci-address": format!("0000:18:02.{vf}") } });
    let networks = json!([{ "name": "default/fast", "interface": "net1", "device-info": device }]);
    let mut pod = pod(name, "one");
    pod["metadata"]["annotations"] =
        json!({ "k8s.v1.cni.cncf.io/network-status": networks.to_string() });
    admin.create(&pod).await?;
    let sandbox = json!({ "type": "PodReadyToStartContainers", "status": "True", "lastTransitionTime": "2020-01-01T00:00:00Z" });
    let status = json!({ "phase": "Running", "conditions": [sandbox] });
    admin
        .merge_status(POD, &format!("default/{name}"), &status)
        .await?;
    Ok(())
}

#[tokio::test]
async fn each_output_names_a_pod_without_its_vf_until_the_pod_is_gone() -> Result<()> {
    let scene = configured(&["one"], &[]).await?;
    let (admin, kubeconfig) = (scene.admin(), scene.cluster.admin_kubeconfig());
    offer(admin, "one", "fast_nics", 4).await?;
    apply_spec(admin, "one").await?;
    run_pod(admin, "lost", 0).await?;
    run_pod(admin, "intact", 1).await?;
    let mut vfs = [0, 1, 2, 3].map(
        |id| json!({ "vfID": id, "pciAddress": format!("0000:18:02.{id}"), "driver": "iavf" }),
    );
    vfs[0]["name"] = "ens1v0".into();
    report(admin, "one", "Succeeded", &json!({ "Vfs": vfs })).await?;
    let has_series = async |wanted| {
        let found = scene.operator.metric(SERIES).await?;
        ensure!(found == wanted, "{found:?}");
        Ok(())
    };
    eventually(PATIENCE, "the metric", async || has_series(Some(1.0)).await).await?;

    let state = admin.must_get(NODE_STATE, "one").await?;
    ensure!(condition(&state, "Impaired")?["reason"] == "PodWithoutVf");
    ensure!(condition(&state, "Ready")?["status"] == "True");
    for command in [
        "status -o wide",
        "vfs",
        "explain node/one",
        "explain pod/default/lost",
    ] {
        let said = cli::run(&kubeconfig, &Vec::from_iter(command.split(' ')))
            .await?
            .out;
        ensure!(
            said.contains(REMEDY) && !said.contains("delete pod intact"),
            "{command}: {said}"
        );
    }
    eventually(PATIENCE, "the Event", async || {
        let events = admin
            .call(Method::GET, "/api/v1/namespaces/default/events", "", None)
            .await?
            .object()?;
        let events = events["items"].as_array().into_iter().flatten();
        let named: Vec<_> = events
            .filter(|it| it["reason"] == "VfLost")
            .map(|it| text(it, "/involvedObject/name"))
            .collect();
        ensure!(named == ["lost"], "{named:?}");
        Ok(())
    })
    .await?;
    let metrics = scene.operator.metrics();
    let longer = format!("{METRICS_TOKEN}x");
    for (code, said) in [
        metrics.get("/metrics").await?,
        metrics.scrape("").await?,
        metrics.scrape(&longer).await?,
    ] {
        let has_problem = |line: &str| line.contains(",id=") && line.contains("PodWithoutVf");
        ensure!(
            code == 200 && said.lines().any(has_problem) && !said.contains(r#""one""#),
            "{said}"
        );
    }

    admin.delete(POD, "default/lost").await?;
    eventually(PATIENCE, "the end", async || has_series(None).await).await?;
    admin.must_get(POD, "default/intact").await?;
    scene.was_allowed_everything()
}
