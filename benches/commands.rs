//! Measures how the processor time of commands grows with their input.

use std::{
    fs,
    path::Path,
    process::{Command, ExitStatus, Stdio},
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::{
    load::count,
    operator::memory,
    report::{Limit, Report},
    support::{NAMESPACE, operator::binary, scene::Scene},
    world,
};

const SMALL: usize = 500;
const LARGE: usize = 5_000;
const FEW_POOLS: usize = 5;
const MANY_POOLS: usize = 500;
/// The runs with the large input. The small one runs ten times as often, because the kernel counts
/// in steps of 10 ms.
const RUNS: usize = 2;

/// Measures the commands with one policy for each host.
pub(crate) fn measure(report: &mut Report) -> Result<()> {
    let directory = tempfile::tempdir()?;
    for hosts in [SMALL, LARGE] {
        let write = |name: &str, items: Vec<Value>| {
            let path = directory.path().join(format!("{name}-{hosts}.json"));
            write_list(&path, items)
        };
        write("policies", (0..hosts).map(world::policy_of_host).collect())?;
        let nodes = (0..hosts).flat_map(|number| [world::node(number, 1), world::state(number)]);
        write("cluster", nodes.chain([world::nic_ids()]).collect())?;
    }
    for (name, source) in [
        ("check --offline", ""),
        ("plan", "--cluster-state cluster-HOSTS.json"),
    ] {
        let time = |hosts: usize| {
            let line = format!("{name} {source} -f policies-HOSTS.json");
            let line = line.replace("HOSTS", &hosts.to_string());
            processor_time(directory.path(), &line, RUNS * LARGE / hosts)
        };
        let (small, large) = (time(SMALL)?, time(LARGE)?);
        report.add_without_limit(format!("{name}, {LARGE} policies"), large, "ms");
        report.figure(
            format!("{name}, {LARGE} policies compared to {SMALL}"),
            large / small,
            "times",
            Limit::AtMost(20.0),
        );
    }
    Ok(())
}

/// Measures the commands for a large cluster with few and with many pools. The files change each
/// pool, and have a policy for all nodes.
pub(crate) fn measure_pools(report: &mut Report) -> Result<()> {
    let directory = tempfile::tempdir()?;
    let directory = directory.path();
    for count in [FEW_POOLS, MANY_POOLS] {
        let pools = |limit| (0..count).map(move |rack| world::pool_of_rack(rack, limit));
        let nodes = (0..LARGE).flat_map(|number| {
            let mut node = world::node(number, 1);
            node["metadata"]["labels"]["rack"] = (number % count).to_string().into();
            [node, world::state(number)]
        });
        let cluster = nodes.chain(pools(1)).chain([world::nic_ids()]);
        write_list(&directory.join(format!("cluster-{count}.json")), cluster)?;
        let policy = world::policy_for("all", &json!({}), "ens1f1");
        write_list(
            &directory.join(format!("files-{count}.json")),
            pools(2).chain([policy]),
        )?;
    }
    for name in ["check", "plan"] {
        let time = |count: usize| {
            let line = format!("{name} --cluster-state cluster-{count}.json -f files-{count}.json");
            processor_time(directory, &line, RUNS)
        };
        report.figure(
            format!("{name}, {MANY_POOLS} pools compared to {FEW_POOLS}"),
            time(MANY_POOLS)? / time(FEW_POOLS)?,
            "times",
            Limit::AtMost(2.0),
        );
    }
    Ok(())
}

fn write_list(path: &Path, items: impl IntoIterator<Item = Value>) -> Result<()> {
    let list = json!({ "apiVersion": "v1", "kind": "List", "items": Value::from_iter(items) });
    Ok(fs::write(path, list.to_string())?)
}

/// Measures a command that reads the cluster. Returns its CPU time in milliseconds.
pub(crate) async fn measure_live(
    report: &mut Report,
    scene: &Scene,
    arguments: &[&str],
    most_mib: f64,
) -> Result<f64> {
    let name = arguments[0];
    let mut command = Command::new(binary()?);
    command
        .env_clear()
        .env("KUBECONFIG", scene.cluster.admin_kubeconfig())
        .args(arguments)
        .env("NAMESPACE", NAMESPACE);
    let (status, usage) = ProcessUsage::of(&mut command).await?;
    // No config daemon runs, so `status` can find problems.
    let has_problems = name == "status" && status.code() == Some(1);
    ensure!(status.success() || has_problems, "{name}: {status}");
    report.add_without_limit(format!("{name}: CPU time"), usage.milliseconds, "ms");
    report.figure(
        format!("{name}: highest memory"),
        usage.mebibytes,
        "MiB",
        Limit::AtMost(most_mib),
    );
    Ok(usage.milliseconds)
}

/// The resources that a process has used.
pub(crate) struct ProcessUsage {
    /// The highest memory.
    pub(crate) mebibytes: f64,
    /// The CPU time.
    pub(crate) milliseconds: f64,
}

impl ProcessUsage {
    /// Runs a command, and discards its standard output.
    pub(crate) async fn of(command: &mut Command) -> Result<(ExitStatus, Self)> {
        let before = time_of_children()?;
        let mut child = command.stdout(Stdio::null()).spawn()?;
        let mut mebibytes = 0.0;
        let status = loop {
            // The kernel keeps the highest memory only while the process runs.
            if let Ok((_, highest)) = memory(child.id()) {
                mebibytes = highest;
            }
            if let Some(status) = child.try_wait()? {
                break status;
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        };
        let milliseconds = time_of_children()? - before;
        Ok((
            status,
            Self {
                mebibytes,
                milliseconds,
            },
        ))
    }
}

/// Returns the mean processor time of a command in milliseconds.
fn processor_time(directory: &Path, line: &str, runs: usize) -> Result<f64> {
    let before = time_of_children()?;
    for _ in 0..runs {
        let mut command = Command::new(binary()?);
        command.current_dir(directory).env_clear();
        let output = command.args(line.split_whitespace()).output()?;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{line}: {error}");
    }
    Ok((time_of_children()? - before) / count(runs))
}

/// Returns the processor time of the child processes that have ended, in milliseconds.
fn time_of_children() -> Result<f64> {
    let status = fs::read_to_string("/proc/self/stat")?;
    let (_, fields) = status.rsplit_once(") ").context("no name in /proc")?;
    let ticks = fields.split(' ').skip(13).take(2).map(str::parse::<f64>);
    Ok(ticks.sum::<Result<f64, _>>()? * 10.0)
}
