//! Measures how the commands that read a cluster grow with it. Each node has ten pods.

use anyhow::Result;
use serde_json::json;

use crate::{
    commands::measure_live,
    fill::create,
    fleet::EVERYWHERE,
    held::settled_scene,
    report::{Limit, Report},
    sizes,
    support::{
        kinds::{POLICY, text},
        world::pod,
    },
    world,
};

const PODS_PER_NODE: usize = 10;
const MOST_GROWTH: Limit = Limit::AtMost(12.0);
const MOST_MIB: f64 = 512.0;
const COMMANDS: [&str; 4] = ["plan", "status", "explain", "vfs"];

pub(crate) async fn measure(report: &mut Report, nodes: usize) -> Result<()> {
    let small = measure_cluster(report, nodes / 10).await?;
    let large = measure_cluster(report, nodes).await?;
    for (name, (small, large)) in COMMANDS.into_iter().zip(small.into_iter().zip(large)) {
        let name = format!("{name}: CPU time for ten times the cluster");
        report.figure(name, large / small, "times", MOST_GROWTH);
    }
    Ok(())
}

/// Returns the CPU time of each command.
async fn measure_cluster(report: &mut Report, nodes: usize) -> Result<Vec<f64>> {
    report.section(&format!("Commands with {nodes} nodes"));
    let (scene, _) = settled_scene(nodes).await?;
    let admin = scene.admin();
    let mut policy = admin.must_get(POLICY, EVERYWHERE).await?;
    let resource = format!("openshift.io/{}", text(&policy, "/spec/resourceName"));
    let labels = json!({ "app": "agent" });
    // One pod of each node belongs to a DaemonSet, and two others have a VF.
    let user = |number: usize| {
        let mut pod = pod(&format!("user-{number}"), "");
        pod["spec"]["nodeName"] = world::node_name(number % nodes).into();
        match number / nodes {
            0 => pod["metadata"]["labels"] = labels.clone(),
            1 | 2 => {
                pod["spec"]["containers"][0]["resources"] = json!({ "limits": { &resource: 1 } });
            }
            _ => {}
        }
        pod
    };
    create(admin, (0..PODS_PER_NODE * nodes).map(user)).await?;
    let template = json!({ "metadata": { "labels": labels }, "spec": pod("agent", "")["spec"] });
    let daemon_set = json!({
        "apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": { "name": "agent", "namespace": "default" },
        "spec": { "selector": { "matchLabels": labels }, "template": template },
    });
    admin.create(&daemon_set).await?;
    // The first VF with this driver can reboot each node, so the plan has all pods.
    policy["spec"]["deviceType"] = "vfio-pci".into();
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(file.path(), policy.to_string())?;
    let path = file.path().to_string_lossy();
    let lines: [&[&str]; 4] = [
        &["plan", "-f", &path],
        &["status"],
        &["explain", "daemonset/default/agent"],
        &["vfs"],
    ];
    let mut times = Vec::new();
    for arguments in lines {
        times.push(measure_live(report, &scene, arguments, MOST_MIB).await?);
    }
    sizes::finish(scene)?;
    Ok(times)
}
