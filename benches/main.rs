//! `make bench` measures the speed, the memory and the requests of the operator, and compares each
//! result with its limit.
//!
//! ```text
//! report       prints the results, as text and as JSON (BENCH_JSON=file), and writes the plot into BENCH_PLOTS
//! pure         measures the time of pure functions
//! answered     answers a complete review without a socket, as one of these functions
//! instructions counts the instructions of these functions
//! commands     measures how the time of commands grows with their input
//! manifests    measures the commands with large YAML files, and runs alone as `-- manifests`
//! sizes        measures the operator on a real API server while the cluster grows
//! changes      measures the start and changes of the config
//! endpoints    measures reviews whose cost does not depend on the size of the cluster
//! leases       measures validations while many Leases are written
//! fleet        measures how a large cluster follows its policies, and the idle operator
//! gpu_fleet    measures the same for nodes with eight NICs and eight resources
//! write_ratio  compares the time to write all specs with that of a plain client
//! held         measures a policy that holds all nodes
//! live_commands measures the commands in a small and a large cluster with pods
//! link         compares the commands with kubectl over a slow link
//! released     compares the CPU time for a changed node with that of a release
//! written      counts the writes of the operator
//! fill         creates the generated objects
//! operator     reads the webhooks, the memory and the processor time of the operator
//! served       compares an endpoint of the operator with the baseline
//! baseline     runs the same listener with a handler that returns a constant
//! load         sends requests over open TLS connections
//! world        generates nodes, node states, policies, networks and reviews
//! ```
//!
//! `BENCH_QUICK=1` omits the large clusters. `cargo bench --bench bench -- fleet 1000` runs only
//! the part `fleet`, with 1000 nodes. `-- gpu-fleet 1000`, `-- held`, `-- commands`, `-- link`,
//! `-- endpoints` and `-- instructions` run only these parts, and `-- offline` the parts without an
//! API server. Only `-- released PROGRAM` compares with a release.

#![allow(clippy::disallowed_methods, reason = "real processes run in real time")]

#[allow(
    dead_code,
    reason = "the benchmark uses only parts of the test support"
)]
#[path = "../tests/support/mod.rs"]
mod support;

mod answered;
mod baseline;
mod changes;
mod commands;
mod endpoints;
mod extent;
mod fill;
mod fleet;
mod gpu_fleet;
mod held;
mod instructions;
mod leases;
mod link;
mod live_commands;
mod load;
mod manifests;
mod operator;
mod plot;
mod pure;
mod released;
mod report;
mod served;
mod sizes;
mod world;
mod write_ratio;
mod written;

use std::{path::PathBuf, process::ExitCode};

use anyhow::{Context, Result};

use report::Report;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let outcome = match words[..] {
        ["baseline", directory] => baseline::serve(directory.as_ref()).map(|()| true),
        ["pure", name, count] => count
            .parse()
            .context("a count")
            .and_then(|count| instructions::run(name, count))
            .map(|()| true),
        ["fleet", ref more @ ..] => bench(&Part::Fleet(
            more.first().and_then(|nodes| nodes.parse().ok()),
        )),
        ["gpu-fleet", ref more @ ..] => bench(&Part::GpuFleet(
            more.first().and_then(|nodes| nodes.parse().ok()),
        )),
        ["released", program, ..] => bench(&Part::Released(program.into())),
        ["held", ..] => bench(&Part::Held),
        ["commands", ..] => bench(&Part::Commands),
        ["link", ..] => bench(&Part::Link),
        ["endpoints", ..] => bench(&Part::Endpoints),
        ["instructions", ..] => bench(&Part::Instructions),
        ["manifests", ..] => bench(&Part::Manifests),
        ["offline", ..] => bench(&Part::Offline),
        _ => bench(&Part::All),
    };
    match outcome {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("bench: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// The part of the benchmark to run.
enum Part {
    All,
    /// A cluster with this number of nodes that follows its policies.
    Fleet(Option<usize>),
    /// The same with eight NICs and eight policies for each node.
    GpuFleet(Option<usize>),
    /// A policy that cannot work, in two clusters of different size.
    Held,
    /// The commands that read a cluster, in two clusters of different size.
    Commands,
    /// The commands and kubectl over a slow link.
    Link,
    /// The comparison with the program of a release.
    Released(PathBuf),
    /// The endpoints whose cost does not depend on the cluster.
    Endpoints,
    /// The functions and commands that need no API server.
    Offline,
    /// The commands with large YAML files.
    Manifests,
    /// The counts of instructions, which other work of the machine does not change.
    Instructions,
}

/// Runs a part. Returns whether every result is within its limit.
fn bench(part: &Part) -> Result<bool> {
    let mut report = Report::default();
    let quick = std::env::var_os("BENCH_QUICK").is_some_and(|quick| !quick.is_empty());
    let extent = if quick { extent::QUICK } else { extent::FULL };
    if matches!(part, Part::All | Part::Offline | Part::Instructions) {
        report.section("Instructions of pure functions");
        instructions::measure(&mut report)?;
    }
    if matches!(part, Part::All | Part::Offline) {
        report.section("Pure functions");
        pure::measure(&mut report)?;
        report.section("Commands");
        commands::measure(&mut report)?;
        commands::measure_pools(&mut report)?;
    }
    // A child process ends with the thread that started it, so that one thread starts all of them.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let outcome = runtime.block_on(async {
        match part {
            Part::All => {
                manifests::measure(&mut report).await?;
                sizes::measure(&mut report, extent).await?;
                fleet::measure(&mut report, extent.fleet, extent.idle).await?;
                held::measure(&mut report, extent.fleet).await?;
                live_commands::measure(&mut report, extent.fleet).await?;
                link::measure(&mut report, extent.fleet).await?;
                gpu_fleet::measure(&mut report, extent.fleet).await
            }
            Part::Offline | Part::Instructions => Ok(()),
            Part::Manifests => manifests::measure(&mut report).await,
            Part::Fleet(nodes) => {
                fleet::measure(&mut report, nodes.unwrap_or(extent.fleet), extent.idle).await
            }
            Part::GpuFleet(nodes) => {
                gpu_fleet::measure(&mut report, nodes.unwrap_or(extent.fleet)).await
            }
            Part::Held => held::measure(&mut report, extent.fleet).await,
            Part::Commands => live_commands::measure(&mut report, extent.fleet).await,
            Part::Link => link::measure(&mut report, extent.fleet).await,
            Part::Released(program) => released::measure(&mut report, program).await,
            Part::Endpoints => {
                let mut scene = sizes::scene().await?;
                changes::start(&mut scene).await?;
                changes::configure(&mut scene).await?;
                tokio::time::sleep(operator::SETTLES).await;
                let baseline = baseline::Baseline::start().await?;
                endpoints::measure(&mut report, &scene, &baseline, extent).await?;
                sizes::finish(scene)
            }
        }
    });
    report.finish()?;
    outcome?;
    Ok(report.is_met())
}
