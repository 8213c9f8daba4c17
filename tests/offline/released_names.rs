//! The released names that programs and scripts use. `tests/data/released` lists them, and none of
//! them may disappear.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::CommandFactory as _;
use serde_json::{Value, json};
use sriov_operator::internals::Metrics;
use sriov_operator::{internals::Cli, internals::KubectlPlugin};

use crate::support::helm;
use crate::support::manifests::{read_yaml, root};
use crate::support::operator::binary;
use crate::support::released::{add_paths, ensure_kept, released};

#[test]
fn commands_flags_and_variables_stay() -> Result<()> {
    let (mut flags, mut variables) = (BTreeSet::new(), BTreeSet::new());
    let (mut program, plugin) = (Cli::command(), KubectlPlugin::command());
    program.build();
    let commands = program.get_subcommands().flat_map(|command| {
        let name = command.get_name();
        let parts = command.get_subcommands();
        let parts = parts.map(move |part| (format!("{name} {}", part.get_name()), part));
        std::iter::once((name.to_owned(), command)).chain(parts)
    });
    for (name, command) in commands {
        let mut add = |word: String| flags.insert(format!("{name} {word}"));
        if plugin.find_subcommand(&name).is_some() {
            add("in the plugin".to_owned());
        }
        for alias in command.get_all_aliases() {
            add(format!("as {alias}"));
        }
        for argument in command.get_arguments() {
            let aliases = argument.get_all_aliases().unwrap_or_default();
            for long in argument.get_long().into_iter().chain(aliases) {
                add(format!("--{long}"));
            }
            if let Some(short) = argument.get_short() {
                add(format!("-{short}"));
            }
            variables.extend(
                argument
                    .get_env()
                    .map(|it| format!("{name} {}", it.display())),
            );
        }
    }
    ensure_kept("flags", &flags)?;
    ensure_kept("variables", &variables)
}

#[test]
fn metrics_and_their_labels_stay() -> Result<()> {
    let mut names = BTreeSet::new();
    for sample in Metrics::sample().encode()?.lines() {
        let mut words = sample.split(['{', ',', ' ']);
        let name = words.next().unwrap_or_default();
        let labels = words.filter_map(|word| word.split_once('='));
        names.extend(labels.map(|(label, _)| format!("{name} {label}")));
        names.insert(name.to_owned());
    }
    ensure_kept("metrics", &names)
}

#[test]
fn alerts_stay() -> Result<()> {
    let objects = helm::render(&helm::everything())?;
    let groups = objects
        .of("PrometheusRule")
        .filter_map(|it| it["spec"]["groups"].as_array());
    let rules = groups
        .flatten()
        .filter_map(|group| group["rules"].as_array());
    let alerts = rules.flatten().filter_map(|rule| rule["alert"].as_str());
    ensure_kept("alerts", &alerts.map(str::to_owned).collect())
}

/// A value stays if the chart has a default or a schema for it.
#[test]
fn chart_values_stay() -> Result<()> {
    let chart = root().join("deploy/chart");
    let mut paths = BTreeSet::new();
    add_paths(
        "",
        &read_yaml(&chart.join("values.yaml"))?.into(),
        &mut paths,
    );
    let schema = fs::read_to_string(chart.join("values.schema.json"))?;
    add_paths("", &serde_json::from_str(&schema)?, &mut paths);
    let paths = paths.iter().map(|path| path.replace(".properties.", "."));
    ensure_kept("chart-values", &paths.collect())
}

/// Adds the texts in quotes of the code in a directory, without tests and comments.
fn add_literals(directory: &Path, literals: &mut BTreeSet<String>) -> Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.file_stem().is_some_and(|name| name == "tests") {
            continue;
        }
        if path.is_dir() {
            add_literals(&path, literals)?;
            continue;
        }
        let text = fs::read_to_string(&path)?;
        let lines = text.lines().take_while(|line| *line != "mod tests {");
        for line in lines.filter(|line| !line.trim_start().starts_with("//")) {
            literals.extend(line.split('"').skip(1).step_by(2).map(str::to_owned));
        }
    }
    Ok(())
}

#[test]
fn reasons_stay() -> Result<()> {
    let table = fs::read_to_string(root().join("src/api/event_reason.rs"))?;
    let events = table
        .lines()
        .filter_map(|line| line.trim().split_once(": "));
    ensure_kept(
        "event-reasons",
        &events.map(|(name, _)| name.to_owned()).collect(),
    )?;
    let mut literals = BTreeSet::new();
    add_literals(&root().join("src"), &mut literals)?;
    ensure_kept("conditions", &literals)
}

/// Each line of the list has a component or `all`, and a variable.
#[test]
fn template_variables_stay() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let variables = released("template-variables")?;
    let variables: Vec<_> = variables
        .iter()
        .filter_map(|it| it.split_once(' '))
        .collect();
    let components: BTreeSet<&str> = variables.iter().map(|(component, _)| *component).collect();
    for component in &components {
        let mut template =
            format!("apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: {component}}}\ndata:\n");
        for (_, variable) in variables
            .iter()
            .filter(|(of, _)| of == component || *of == "all")
        {
            writeln!(template, "  {variable}: {{{{ {variable} is defined }}}}")?;
        }
        fs::create_dir(directory.path().join(component))?;
        fs::write(
            directory.path().join(component).join("010-a.yaml"),
            template,
        )?;
    }
    let config = directory.path().join("config.yaml");
    let spec = "{enableInjector: true, enableOperatorWebhook: true, configurationMode: systemd, featureGates: {metricsExporter: true}}";
    fs::write(
        &config,
        format!(
            "apiVersion: sriovnetwork.openshift.io/v1\nkind: SriovOperatorConfig\nspec: {spec}"
        ),
    )?;
    // A template sees only the fields of a DaemonSet that the user has set.
    let resources = json!({"requests": {}, "limits": {}});
    let pods = json!({
        "tolerations": [], "priorityClassName": "high",
        "resources": resources, "otherResources": resources,
    });
    let daemon_sets = json!({
        "configDaemon": pods, "devicePlugin": pods, "injector": pods, "metricsExporter": pods,
        "operatorWebhook": pods,
    });
    let output = Command::new(binary()?)
        .env_clear()
        .env("DAEMON_SETS", daemon_sets.to_string())
        .env("TEMPLATES_DIR", directory.path())
        .args(["render", "--platform=openshift", "-o=json", "-f"])
        .arg(config)
        .output()?;
    ensure!(output.status.success(), "{output:?}");
    let list: Value = serde_json::from_slice(&output.stdout)?;
    let mut defined = BTreeSet::new();
    for object in list["items"].as_array().context("no items")? {
        let component = object["metadata"]["name"].as_str().context("no name")?;
        for (variable, is_defined) in object["data"].as_object().context("no data")? {
            ensure!(*is_defined == true, "{component} has lost {variable}");
            defined.extend([component, "all"].map(|of| format!("{of} {variable}")));
        }
    }
    ensure_kept("template-variables", &defined)
}
