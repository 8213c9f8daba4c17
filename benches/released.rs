//! Compares the CPU time for a changed node with that of a release. Each program has its own
//! cluster, and both change in turns, so that other work of the machine affects both.

use std::{path::Path, time::Instant};

use anyhow::Result;
use serde_json::json;

use crate::{
    fill::create,
    fleet::{self, EVERYWHERE},
    load::count,
    operator::cpu,
    report::{Limit, Report},
    sizes::finish,
    support::{kinds::POLICY, operator::binary, scene::Scene},
    world,
    written::Written,
};

const NODES: usize = 1_000;
/// Each round changes the MTU of all nodes.
const MTUS: [u32; 3] = [9000, 8000, 7000];

/// `program` must have the same build profile as the benchmark.
pub(crate) async fn measure(report: &mut Report, program: &Path) -> Result<()> {
    report.section("CPU time for a changed node");
    let mut released = MeasuredFleet::start(program).await?;
    let mut current = MeasuredFleet::start(&binary()?).await?;
    for mtu in MTUS {
        released.change(mtu).await?;
        current.change(mtu).await?;
    }
    let changes = count(NODES * MTUS.len());
    report.add_without_limit("the release", released.cpu / changes, "us");
    report.add_without_limit("this program", current.cpu / changes, "us");
    let ratio = current.cpu / released.cpu;
    report.figure(
        "compared to the release",
        ratio,
        "times",
        Limit::AtMost(1.0),
    );
    finish(released.scene)?;
    finish(current.scene)
}

struct MeasuredFleet {
    scene: Scene,
    written: Written,
    /// The operator's CPU time for all changes, in microseconds.
    cpu: f64,
}

impl MeasuredFleet {
    async fn start(program: &Path) -> Result<Self> {
        let mut scene = fleet::scene(NODES).await?;
        scene.operator.start_program(program)?;
        let mut written = Written::default();
        written.settled(&scene, Instant::now(), NODES).await?;
        create(scene.admin(), (0..NODES).map(world::state)).await?;
        written.settled(&scene, Instant::now(), 2 * NODES).await?;
        Ok(Self {
            scene,
            written,
            cpu: 0.0,
        })
    }

    async fn change(&mut self, mtu: u32) -> Result<()> {
        let process = self.scene.operator.process_id()?;
        let before = cpu(process)?;
        let states = self.written.states + NODES;
        let patch = json!({ "spec": { "mtu": mtu } });
        self.scene.admin().merge(POLICY, EVERYWHERE, &patch).await?;
        self.written
            .settled(&self.scene, Instant::now(), states)
            .await?;
        self.cpu += cpu(process)? - before;
        Ok(())
    }
}
