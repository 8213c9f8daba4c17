//! Measures how the CPU time for a policy with a mistyped NIC name grows with the cluster. The
//! hold of each node depends on the NICs of all other nodes.

use std::time::Instant;

use anyhow::{Result, ensure};
use serde_json::json;

use crate::{
    fill::create,
    fleet::{self, EVERYWHERE},
    operator::cpu,
    report::{Limit, Report},
    sizes,
    support::kinds::{POLICY, text},
    world,
    written::Written,
};

/// Linear growth gives 10, and quadratic growth 100.
const MOST_GROWTH: Limit = Limit::AtMost(20.0);

pub(crate) async fn measure(report: &mut Report, nodes: usize) -> Result<()> {
    report.section("A held policy");
    let small = measure_hold(report, nodes / 10).await?;
    let large = measure_hold(report, nodes).await?;
    let name = "a held policy: CPU time for ten times the nodes";
    report.figure(name, large / small, "times", MOST_GROWTH);
    Ok(())
}

/// Returns the CPU seconds from the edit until each node shows its hold.
async fn measure_hold(report: &mut Report, nodes: usize) -> Result<f64> {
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

    let mut written = written.restart();
    let process = scene.operator.process_id()?;
    let before = cpu(process)?;
    let slip = json!({ "spec": { "nicSelector": { "pfNames": ["mistyped"] } } });
    admin.merge(POLICY, EVERYWHERE, &slip).await?;
    // The operator can compare all nodes before it writes their conditions.
    let began = Instant::now();
    while written.statuses.len() < nodes {
        written.settled(&scene, began, 0).await?;
    }
    let used = (cpu(process)? - before) / 1e6;
    report.add_without_limit(
        format!("a held policy of {nodes} nodes: CPU time"),
        used,
        "s",
    );
    ensure!(written.states == 0, "nodes have got the edit");
    sizes::finish(scene)?;
    Ok(used)
}
