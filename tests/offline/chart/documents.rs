//! Checks that generated files are up to date: the table of values, the install manifest, the CRDs,
//! and the metrics in alerts and the dashboard. `make generate` writes the first two.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sriov_operator::internals::DeployedImage;
use sriov_operator::internals::Metrics;

use crate::support::NAMESPACE;
use crate::support::generated;
use crate::support::helm::{Helm, chart, everything, render};
use crate::support::kinds::text;
use crate::support::manifests::root;

const README: &str = "deploy/chart/README.md";
const OPENS: &str = "<!-- values: generated from values.yaml, `make generate` -->\n";
const CLOSES: &str = "<!-- /values -->\n";

#[test]
fn the_readme_lists_every_value_with_its_default() -> Result<()> {
    let path = root().join(README);
    let readme = fs::read_to_string(&path)?;
    let (before, rest) = readme
        .split_once(OPENS)
        .context("the table's beginning is not marked")?;
    let (_, after) = rest
        .split_once(CLOSES)
        .context("the table's end is not marked")?;
    let table = table(&fs::read_to_string(
        root().join("deploy/chart/values.yaml"),
    )?)?;
    generated::check(README, &format!("{before}{OPENS}{table}{CLOSES}{after}"))
}

/// Returns the table of values in the order of the file. A value needs a comment that starts with
/// "--", or such a comment above or below it.
fn table(values_yaml: &str) -> Result<String> {
    let values: Value = serde_saphyr::from_str(values_yaml)?;
    let mut rows = String::from("| value | default | meaning |\n| --- | --- | --- |\n");
    let mut path: Vec<(usize, String)> = Vec::new();
    let mut meaning = String::new();
    let mut documented: Vec<String> = Vec::new();
    for line in values_yaml.lines() {
        let trimmed = line.trim_start();
        let indent = line.len() - trimmed.len();
        if let Some(comment) = trimmed.strip_prefix("# ") {
            match comment.strip_prefix("-- ") {
                Some(opening) => opening.clone_into(&mut meaning),
                None if !meaning.is_empty() => meaning = format!("{meaning} {comment}"),
                None => {}
            }
            continue;
        }
        let Some((key, _)) = trimmed
            .split_once(':')
            .filter(|_| !trimmed.starts_with('-'))
        else {
            continue;
        };
        path.retain(|(depth, _)| *depth < indent);
        path.push((indent, key.to_owned()));
        let name = path
            .iter()
            .map(|(_, key)| key.as_str())
            .collect::<Vec<_>>()
            .join(".");
        if documented
            .iter()
            .any(|above| name.starts_with(&format!("{above}.")))
        {
            continue;
        }
        let value = values
            .pointer(&format!("/{}", name.replace('.', "/")))
            .with_context(|| format!("{name} is not in values.yaml"))?;
        if meaning.is_empty() {
            let is_group = value.as_object().is_some_and(|group| !group.is_empty());
            ensure!(is_group, "{name} has no comment that opens with \"--\"");
            continue;
        }
        let default = match value.to_string() {
            long if long.len() > 70 => "see `values.yaml`".to_owned(),
            short => format!("`{short}`"),
        };
        let cell = meaning.replace('|', "\\|");
        writeln!(rows, "| `{name}` | {default} | {cell} |")?;
        documented.push(name);
        meaning.clear();
    }
    Ok(rows)
}

#[test]
fn the_manifests_are_the_chart_with_its_defaults() -> Result<()> {
    for (part, file) in [
        ("operator", "install.yaml"),
        ("namespace-and-crds", "namespace-and-crds.yaml"),
    ] {
        let output = Command::new(root().join("deploy/install-manifest.sh"))
            .arg(part)
            .stdin(Stdio::null())
            .output()?;
        ensure!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        let written = fs::read_to_string(root().join("deploy").join(file))?;
        ensure!(
            written == String::from_utf8(output.stdout)?,
            "deploy/{file} is not up to date: make generate"
        );
    }
    Ok(())
}

#[test]
fn the_images_command_prints_what_the_chart_deploys() -> Result<()> {
    let objects =
        render(&json!({ "operator": { "admissionControllers": { "serving": "dedicated" } } }))?;
    let mut deployed: BTreeSet<String> = objects
        .environment()?
        .into_iter()
        .filter(|(name, _)| name.ends_with("_IMAGE"))
        .map(|(_, image)| image)
        .collect();
    let operator = text(objects.pod()?, "/spec/containers/0/image");
    deployed.insert(operator.to_owned());
    let printed: BTreeSet<String> = DeployedImage::all()?
        .into_iter()
        .map(|image| image.image)
        .collect();
    ensure!(printed == deployed, "{printed:?} are not {deployed:?}");
    Ok(())
}

#[test]
fn the_script_for_images_upgrades_only_the_exporter_and_its_proxy() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let (deploy, tools) = (folder.path().join("deploy"), folder.path().join("tools"));
    fs::create_dir_all(deploy.join("chart"))?;
    fs::create_dir(&tools)?;
    for file in ["update-images.sh", "chart/values.yaml"] {
        fs::copy(root().join("deploy").join(file), deploy.join(file))?;
    }
    // git finds these releases in every repository, and the registry has the digest of only one
    // image.
    let tools_and_answers = [
        (
            "git",
            "for tag in v9.9.0 v9.10.0 v10.0.0-rc1; do echo \"1 refs/tags/$tag\"; done",
        ),
        ("crane", "[[ $2 == *exporter:v9.10.0 ]] && echo sha256:1234"),
    ];
    for (name, answer) in tools_and_answers {
        let tool = tools.join(name);
        fs::write(&tool, format!("#!/usr/bin/env bash\n{answer}\n"))?;
        fs::set_permissions(&tool, Permissions::from_mode(0o755))?;
    }
    let path = format!("{}:{}", tools.display(), std::env::var("PATH")?);
    let output = Command::new(deploy.join("update-images.sh"))
        .env("PATH", path)
        .stdin(Stdio::null())
        .output()?;
    ensure!(output.status.success(), "{output:?}");
    let values = fs::read_to_string(deploy.join("chart/values.yaml"))?;
    for line in [
        "/sriov-network-metrics-exporter:v9.10.0@sha256:1234\n",
        "/kube-rbac-proxy:v9.10.0\n",
    ] {
        ensure!(values.contains(line), "{line} is not in {values}");
    }
    ensure!(values.matches(":v9.10.0").count() == 2, "{values}");
    let said = String::from_utf8([output.stdout, output.stderr].concat())?;
    for part in [
        "proxy:v9.10.0 is not known",
        "sriovConfigDaemon: keeps its tag. Test v9.10.0",
    ] {
        ensure!(said.contains(part), "{said}");
    }
    Ok(())
}

#[test]
fn the_chart_contains_the_crds() -> Result<()> {
    for helm in Helm::BOTH {
        let shown = helm.run(&["show", "crds", &chart()])?;
        let shown: Vec<Value> = serde_saphyr::from_multiple(&shown)?;
        let mut files: Vec<_> = fs::read_dir(root().join("deploy/crds"))?
            .map(|entry| Ok(entry?.path()))
            .collect::<Result<_>>()?;
        files.sort();
        let mut crds = Vec::new();
        for file in files {
            crds.push(serde_saphyr::from_str::<Value>(&fs::read_to_string(file)?)?);
        }
        let shown: Vec<Value> = shown
            .into_iter()
            .filter(|object| !object.is_null())
            .collect();
        ensure!(shown == crds, "{helm:?} shows others");
    }
    Ok(())
}

#[test]
fn alerts_and_dashboard_use_existing_metrics() -> Result<()> {
    let encoded = Metrics::sample().encode()?;
    let registered: BTreeSet<&str> = encoded
        .lines()
        .filter_map(|line| line.strip_prefix("# HELP ")?.split(' ').next())
        .collect();
    ensure!(registered.len() > 10, "found {registered:?}");

    let objects = render(&everything())?;
    let rules = objects.get("PrometheusRule", "sriov-network-operator")?;
    let dashboard = text(
        objects.get("ConfigMap", "sriov-network-operator-dashboard")?,
        "/data/sriov-operator.json",
    );
    let dashboard: Value = serde_json::from_str(dashboard)?;
    let mut used = BTreeSet::new();
    for expression in strings(rules).into_iter().chain(strings(&dashboard)) {
        let words =
            expression.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        let prefixes = ["sriov_operator_", "controller_runtime_", "leader_election_"];
        used.extend(words.filter(|word| prefixes.iter().any(|prefix| word.starts_with(prefix))));
    }
    ensure!(used.len() > 10, "found {used:?}");
    for name in used {
        let base = ["_total", "_bucket"]
            .iter()
            .find_map(|suffix| name.strip_suffix(suffix))
            .unwrap_or(name);
        ensure!(
            registered.contains(base),
            "the metric {name} does not exist"
        );
    }
    Ok(())
}

#[test]
fn every_alert_has_a_description_and_a_test() -> Result<()> {
    let tests = std::fs::read_to_string(root().join("tests/tools/prometheus/alerts.yaml"))?;
    let objects = render(&everything())?;
    let rules = objects.get("PrometheusRule", "sriov-network-operator")?;
    let alerts = rules["spec"]["groups"][0]["rules"]
        .as_array()
        .context("the PrometheusRule has no rules")?;
    ensure!(alerts.len() == 21, "found {} alerts", alerts.len());
    for alert in alerts {
        for field in [
            "/alert",
            "/expr",
            "/labels/severity",
            "/annotations/summary",
            "/annotations/description",
        ] {
            ensure!(!text(alert, field).is_empty(), "{field} of {alert}");
        }
        ensure!(alert["labels"]["namespace"] == NAMESPACE, "{alert}");
        let name = text(alert, "/alert");
        ensure!(
            tests.contains(&format!("alertname=\"{name}\"")),
            "no test in tests/tools/prometheus/alerts.yaml makes {name} fire"
        );
    }
    Ok(())
}

/// Returns every text in a document.
fn strings(value: &Value) -> Vec<&str> {
    match value {
        Value::String(text) => vec![text],
        Value::Array(items) => items.iter().flat_map(strings).collect(),
        Value::Object(fields) => fields.values().flat_map(strings).collect(),
        _ => Vec::new(),
    }
}
