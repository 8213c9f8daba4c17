//! Measures how the processor time of commands grows with their input.

use std::{fs, path::Path, process::Command};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::{
    load::count,
    report::{Limit, Report},
    support::operator::binary,
    world,
};

const SMALL: usize = 500;
const LARGE: usize = 5_000;
/// The runs with the large input. The small one runs ten times as often, because the kernel counts in steps of 10 ms.
const RUNS: usize = 2;

/// Measures the commands with one policy for each host.
pub(crate) fn measure(report: &mut Report) -> Result<()> {
    let directory = tempfile::tempdir()?;
    for hosts in [SMALL, LARGE] {
        let write = |name: &str, items: Vec<Value>| {
            let list = json!({ "apiVersion": "v1", "kind": "List", "items": items });
            let path = directory.path().join(format!("{name}-{hosts}.json"));
            fs::write(path, list.to_string())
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
