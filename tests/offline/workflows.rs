//! The workflows of GitHub.

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::support::manifests::{read_yaml, root};

fn jobs(workflow: &str) -> Result<Value> {
    let path = root().join(format!(".github/workflows/{workflow}.yaml"));
    Ok(read_yaml(&path)?.remove(0)["jobs"].take())
}

#[test]
fn the_jobs_of_a_change_run_each_part_of_the_gate() -> Result<()> {
    let script = std::fs::read_to_string(root().join(".ci/run"))?;
    let defined = script.lines().filter_map(|line| line.strip_prefix("part_"));
    let defined = defined.filter_map(|line| Some(line.split_once("()")?.0.replace('_', "-")));
    let defined: Vec<String> = defined.collect();
    let listed = &jobs("ci")?["gate"]["strategy"]["matrix"]["part"];
    ensure!(*listed == Value::from(defined), "{listed}");
    Ok(())
}

#[test]
fn each_week_and_each_release_have_the_full_run() -> Result<()> {
    ensure!(jobs("full")?.to_string().contains(".ci/run all"));
    for workflow in ["weekly", "release"] {
        ensure!(jobs(workflow)?["full"]["uses"] == "./.github/workflows/full.yaml");
    }
    let release = jobs("release")?;
    for job in ["image", "publish"] {
        let needs = release[job]["needs"].as_array().context(job)?;
        ensure!(needs.contains(&"full".into()), "{job} needs {needs:?}");
    }
    Ok(())
}

#[test]
fn all_jobs_get_their_compiler_from_one_action() -> Result<()> {
    for file in std::fs::read_dir(root().join(".github/workflows"))? {
        let path = file?.path();
        let text = std::fs::read_to_string(&path)?;
        ensure!(!text.contains("rustup"), "{} calls rustup", path.display());
    }
    let action = read_yaml(&root().join(".github/actions/rust/action.yaml"))?.remove(0);
    let version = action["runs"]["steps"][0]["env"]["RUST"].to_string();
    let required = concat!('"', env!("CARGO_PKG_RUST_VERSION"), '.');
    ensure!(version.starts_with(required), "{version}");
    for (workflow, job) in [("release", "image"), ("ci", "image"), ("e2e", "kind")] {
        let steps = jobs(workflow)?[job].to_string();
        let argument = "RUST_TOOLCHAIN=${{ steps.rust.outputs.version }}";
        ensure!(steps.contains(argument), "{workflow}: {job}");
    }
    Ok(())
}

/// The Go modules pin their sources, and a new compiler can reject them.
#[test]
fn only_one_weekly_job_takes_the_newest_go() -> Result<()> {
    let mut floating = Vec::new();
    for file in std::fs::read_dir(root().join(".github/workflows"))? {
        let workflow = read_yaml(&file?.path())?.remove(0);
        for (name, job) in workflow["jobs"].as_object().into_iter().flatten() {
            for step in job["steps"].as_array().into_iter().flatten() {
                let version = &step["with"]["go-version"];
                let is_pinned = version.as_str().is_some_and(|it| it.starts_with("1."));
                if !(version.is_null() || is_pinned) {
                    floating.push(format!("{} {name}", workflow["name"]));
                }
            }
        }
    }
    ensure!(floating == ["\"Weekly\" newest-go"], "{floating:?}");
    Ok(())
}
