//! Measures how the CPU time for a policy with a mistyped NIC name grows with the cluster. The
//! hold of each node depends on the NICs of all other nodes. Measures the same for a resource in
//! use whose policy is deleted.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::json;

use crate::{
    fill::create,
    fleet::{self, EVERYWHERE},
    load::count,
    operator::{cpu, memory},
    report::{Limit, Report},
    sizes,
    support::{
        kinds::{NAD, NODE_STATE, POLICY, text},
        scene::Scene,
        user::User,
        world::{custom, pod},
    },
    world,
    written::Written,
};

/// Linear growth gives 10, and quadratic growth 100.
const MOST_GROWTH: Limit = Limit::AtMost(20.0);
const MOST_GROWTH_OF_USE: Limit = Limit::AtMost(12.0);
const MOST_MEMORY: Limit = Limit::AtMost(128.0);

pub(crate) async fn measure(report: &mut Report, nodes: usize) -> Result<()> {
    report.section("A held policy");
    let small = measure_hold(report, nodes / 10).await?;
    let large = measure_hold(report, nodes).await?;
    let name = "a held policy: CPU time for ten times the nodes";
    report.figure(name, large / small, "times", MOST_GROWTH);
    let small = measure_use(report, nodes / 10).await?;
    let large = measure_use(report, nodes).await?;
    let name = "a resource in use: CPU time for ten times the nodes";
    report.figure(name, large / small, "times", MOST_GROWTH_OF_USE);
    Ok(())
}

/// Returns a settled cluster that has only the policy of every node.
pub(crate) async fn settled_scene(nodes: usize) -> Result<(Scene, Written)> {
    let mut scene = fleet::scene(nodes).await?;
    let admin = scene.admin().clone();
    // The conditions of the other policies would take most of the time.
    for policy in admin.list(POLICY).await? {
        let name = text(&policy, "/metadata/name");
        if name != EVERYWHERE {
            admin.delete(POLICY, name).await?;
        }
    }
    create(&admin, (0..nodes).map(world::state)).await?;
    scene.operator.start()?;
    let mut written = Written::default();
    written.settled(&scene, Instant::now(), nodes).await?;
    tokio::time::sleep(fleet::LEADS).await;
    written.settled(&scene, Instant::now(), nodes).await?;
    Ok((scene, written.restart()))
}

/// Returns the CPU seconds from a change until each node shows its wait.
async fn time_wait(
    (scene, written): &mut (Scene, Written),
    nodes: usize,
    change: impl AsyncFnOnce(&User) -> Result<()>,
) -> Result<f64> {
    let process = scene.operator.process_id()?;
    let before = cpu(process)?;
    change(scene.admin()).await?;
    // The operator can compare all nodes before it writes their conditions.
    let began = Instant::now();
    while written.statuses.len() < nodes {
        written.settled(scene, began, 0).await?;
    }
    Ok((cpu(process)? - before) / 1e6)
}

async fn measure_hold(report: &mut Report, nodes: usize) -> Result<f64> {
    let mut settled = settled_scene(nodes).await?;
    let slip = json!({ "spec": { "nicSelector": { "pfNames": ["mistyped"] } } });
    let edit = async |admin: &User| admin.merge(POLICY, EVERYWHERE, &slip).await.map(drop);
    let used = time_wait(&mut settled, nodes, edit).await?;
    report.add_without_limit(
        format!("a held policy of {nodes} nodes: CPU time"),
        used,
        "s",
    );
    ensure!(settled.1.states == 0, "nodes have got the edit");
    sizes::finish(settled.0)?;
    Ok(used)
}

/// Deletes the policy under four pods on each node.
async fn measure_use(report: &mut Report, nodes: usize) -> Result<f64> {
    let mut settled = settled_scene(nodes).await?;
    let admin = settled.0.admin().clone();
    let policy = admin.must_get(POLICY, EVERYWHERE).await?;
    let resource = format!("openshift.io/{}", text(&policy, "/spec/resourceName"));
    let mut network = custom(NAD, "used", &json!({ "config": "{}" }));
    network["metadata"]["annotations"] = json!({ "k8s.v1.cni.cncf.io/resourceName": resource });
    admin.create(&network).await?;
    let user = |number: usize| {
        let mut pod = pod(&format!("user-{number}"), "");
        pod["spec"]["nodeName"] = world::node(number % nodes, 1)["metadata"]["name"].take();
        pod["spec"]["containers"][0]["resources"] = json!({ "limits": { &resource: 1 } });
        pod
    };
    create(&admin, (0..4 * nodes).map(user)).await?;
    let process = settled.0.operator.process_id()?;
    let before = cpu(process)?;
    admin.delete(POLICY, EVERYWHERE).await?;
    // The nodes first wait for the return of the policy.
    let is_shown = r#"sriov_operator_held_nodes{reason="ResourceInUse"}"#;
    while settled.0.operator.metric(is_shown).await? < Some(count(nodes)) {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    time_wait(&mut settled, nodes, async |_| Ok(())).await?;
    let used = (cpu(process)? - before) / 1e6;
    let name = format!("a resource in use on {nodes} nodes");
    report.add_without_limit(format!("{name}: CPU time"), used, "s");
    let (_, most) = memory(process)?;
    report.figure(format!("{name}: highest memory"), most, "MiB", MOST_MEMORY);
    for state in admin.list(NODE_STATE).await? {
        ensure!(
            state["spec"]["interfaces"][0].is_object(),
            "a node has lost its VFs"
        );
    }
    sizes::finish(settled.0)?;
    Ok(used)
}
