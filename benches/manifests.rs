//! Measures the memory and the CPU time for large YAML files: a repository whose manifests have
//! nothing to do with SR-IOV, and dumps.

use std::{fs, path::Path, process::Command};

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::{
    commands::ProcessUsage,
    report::{Limit, Report},
    support::{assets, operator::binary},
    world,
};

/// A Deployment, a Service and a ConfigMap, whose names contain `NUMBER`.
const APPLICATION: &str = include_str!("application.yaml");
const REPOSITORY_BYTES: usize = 20 << 20;
const DUMP_NODES: usize = 1_000;

pub(crate) async fn measure(report: &mut Report) -> Result<()> {
    report.section("Large YAML files");
    let directory = tempfile::tempdir()?;
    let directory = directory.path();
    let policy = world::policy_of_host(0);
    fs::write(directory.join("policy.json"), policy.to_string())?;
    measure_repository(report, directory).await?;
    measure_dumps(report, directory).await
}

/// The manifests are in one file, as in the output of `helm template`, which needs most memory.
async fn measure_repository(report: &mut Report, directory: &Path) -> Result<()> {
    let numbers = 0..REPOSITORY_BYTES.div_ceil(APPLICATION.len());
    let texts = numbers.map(|number| APPLICATION.replace("NUMBER", &format!("{number:06}")));
    fs::write(directory.join("others.yaml"), texts.collect::<String>())?;
    let files = "-f policy.json -f others.yaml";
    let check = run(&binary()?, directory, &format!("check --offline {files}")).await?;
    let label = format!("label --local {files} -o name a=b");
    let kubectl = run(&assets::binary("kubectl")?, directory, &label).await?;
    let name = "check of 20 MiB of other manifests";
    report.figure(
        format!("{name}: highest memory"),
        check.mebibytes,
        "MiB",
        Limit::AtMost(100.0),
    );
    report.add_without_limit(format!("{name}: CPU time"), check.milliseconds, "ms");
    report.figure(
        format!("{name}: compared to kubectl"),
        check.milliseconds / kubectl.milliseconds,
        "times",
        Limit::AtMost(0.4),
    );
    Ok(())
}

async fn measure_dumps(report: &mut Report, directory: &Path) -> Result<()> {
    let nodes = (0..DUMP_NODES).flat_map(|number| [world::node(number, 1), world::state(number)]);
    let items: Value = nodes.chain([world::nic_ids()]).collect();
    let list = json!({"apiVersion": "v1", "kind": "List", "items": items});
    let dump = serde_saphyr::to_string(&list)?;
    let memory_with = async |value: &str| {
        let map = format!("kind: ConfigMap\nmetadata:\n  name: app\ndata:\n  a: {value}\n");
        fs::write(directory.join("dump.yaml"), format!("{dump}---\n{map}"))?;
        let line = "plan --cluster-state dump.yaml -f policy.json";
        run(&binary()?, directory, line)
            .await
            .map(|it| it.mebibytes)
    };
    let plain = memory_with("text").await?;
    report.add_without_limit("plan with a YAML dump: highest memory", plain, "MiB");
    // kubectl writes this hash without quotes, although it looks like a number.
    for (name, value) in [("a hash", "4021e987"), ("a merge key", "|\n    <<: *base")] {
        report.figure(
            format!("the same with {name}, compared to one without"),
            memory_with(value).await? / plain,
            "times",
            Limit::AtMost(1.1),
        );
    }
    Ok(())
}

async fn run(program: &Path, directory: &Path, line: &str) -> Result<ProcessUsage> {
    let mut command = Command::new(program);
    command.current_dir(directory).env_clear();
    let (status, usage) = ProcessUsage::of(command.args(line.split_whitespace())).await?;
    ensure!(status.success(), "{line}: {status}");
    Ok(usage)
}
