//! Checks the manifests in `examples/`, which the pages in `docs/workloads` describe.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::pages::Page;
use crate::support::manifests::{read_yaml, root};
use crate::support::operator::binary;

const CONFIG: &str = "examples/config.yaml";
const README: &str = "examples/README.md";

#[test]
fn check_allows_every_example_without_a_warning() -> Result<()> {
    for example in workload_examples()?
        .into_iter()
        .chain([root().join(CONFIG)])
    {
        check(&example).with_context(|| example.display().to_string())?;
    }
    Ok(())
}

#[test]
fn every_workload_page_links_to_its_example() -> Result<()> {
    let names = |files: Vec<PathBuf>| -> BTreeSet<String> {
        let stems = files.iter().filter_map(|file| file.file_stem());
        stems.map(|stem| stem.display().to_string()).collect()
    };
    let (pages, examples) = (names(files("docs/workloads")?), names(workload_examples()?));
    let readme = Page::read(README)?;
    ensure!(pages == examples, "pages {pages:?}, examples {examples:?}");
    for name in pages {
        let page = Page::read(&format!("docs/workloads/{name}.md"))?;
        let link = format!("](../../examples/{name}.yaml)");
        ensure!(page.text.contains(&link), "{name}.md has no link {link}");
        for link in [
            format!("]({name}.yaml)"),
            format!("](../docs/workloads/{name}.md)"),
        ] {
            ensure!(readme.text.contains(&link), "{README} has no link {link}");
        }
    }
    Ok(())
}

/// Returns the examples that have a workload.
pub(super) fn workload_examples() -> Result<Vec<PathBuf>> {
    let mut examples = files("examples")?;
    examples.retain(|file| !file.ends_with(CONFIG) && !file.ends_with(README));
    Ok(examples)
}

fn files(directory: &str) -> Result<Vec<PathBuf>> {
    let entries = std::fs::read_dir(root().join(directory))?;
    entries.map(|entry| Ok(entry?.path())).collect()
}

/// Runs `check` on the objects of an example, and on a pod of each Deployment.
fn check(example: &Path) -> Result<()> {
    let objects = read_yaml(example)?;
    let of_kind = |kind: &'static str| objects.iter().filter(move |it| it["kind"] == kind);
    let pods: Vec<Value> = of_kind("Deployment").map(pod_of).collect();
    let pod_file = tempfile::NamedTempFile::new()?;
    let list = json!({"apiVersion": "v1", "kind": "List", "items": pods});
    std::fs::write(&pod_file, list.to_string())?;

    let output = Command::new(binary()?)
        .args(["check", "--offline", "--output=json"])
        .args([example, pod_file.path()])
        .env_clear()
        .output()?;
    let stdout = String::from_utf8(output.stdout)?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{stdout}{stderr}");
    let report: Value = serde_json::from_str(&stdout)?;
    for object in report["objects"].as_array().context("no objects")? {
        // An unknown field is only a warning.
        ensure!(object["warnings"] == json!([]), "{object:#}");
        if object["kind"] == "Pod" {
            let patch = object["patch"].to_string();
            for policy in of_kind("SriovNetworkNodePolicy") {
                let resource = policy["spec"]["resourceName"].as_str().unwrap_or_default();
                let names = ["/", "~1"].map(|slash| format!("openshift.io{slash}{resource}\""));
                let is_requested = names.iter().any(|name| patch.contains(name));
                ensure!(is_requested, "the pod gets no VF of {resource}: {patch}");
            }
        }
    }
    Ok(())
}

fn pod_of(deployment: &Value) -> Value {
    let template = &deployment["spec"]["template"];
    let mut metadata = deployment["metadata"].clone();
    metadata["annotations"] = template["metadata"]["annotations"].clone();
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]})
}
