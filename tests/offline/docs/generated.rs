//! The generated parts of the documentation: the command line, the settings, the feature gates, the metrics, the images, the NICs and the errors
//! of the config daemon.

use std::fmt::Write as _;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::CommandFactory as _;
use sriov_operator::api::features::Feature;
use sriov_operator::cli::images::DeployedImage;
use sriov_operator::cli::{Cli, KubectlPlugin};
use sriov_operator::observe::metrics::Metrics;
use sriov_operator::rules::node::config_daemon::known_errors::KNOWN_ERRORS;
use sriov_operator::settings::{Settings, WebhookSettings};

use super::pages::Page;
use crate::support::manifests::root;
use crate::support::operator::binary;

/// The NICs of each driver, as users know them.
const NICS: [(&str, &str); 10] = [
    ("Intel_igb", "Intel 82576"),
    ("Intel_ixgbe", "Intel X550"),
    ("Intel_i40e", "Intel 700 series: X710, XL710, XXV710"),
    (
        "Intel_ice",
        "Intel 800 series: E810, E823, E825, E830, E835",
    ),
    (
        "Nvidia_mlx5",
        "NVIDIA ConnectX-4 to ConnectX-9, BlueField-2, BlueField-3",
    ),
    ("Broadcom_bnxt", "Broadcom BCM57414, BCM57508"),
    ("Qlogic_qede", "QLogic QL45000 series"),
    ("Marvell_octep", "Marvell OCTEON"),
    ("Amazon_ena", "Amazon Elastic Network Adapter"),
    ("Virtio_net", "virtio, in virtual machines"),
];

#[test]
fn the_command_line() -> Result<()> {
    let (plugin, program) = (KubectlPlugin::command(), Cli::command());
    // The commands for administrators come first. Only pods run the other commands.
    let for_administrators = plugin.get_subcommands().map(|it| ("kubectl sriov", it));
    let for_pods = program
        .get_subcommands()
        .filter(|it| plugin.find_subcommand(it.get_name()).is_none() && !it.is_hide_set())
        .map(|it| ("sriov-operator", it));
    let mut text = String::new();
    let mut summary = String::from("| Command | Task |\n| --- | --- |\n");
    for (caller, command) in for_administrators.chain(for_pods) {
        let name = command.get_name();
        let file = caller.replace(' ', "-");
        let about = command.get_about().unwrap_or_default();
        writeln!(summary, "| [`{caller} {name}`](#{file}-{name}) | {about} |")?;
        let inner = command
            .get_subcommands()
            .map(|it| format!("{name} {}", it.get_name()));
        for name in [name.to_owned()].into_iter().chain(inner) {
            // Runs the program, because it adapts the examples to the name by which it is called.
            let output = Command::new(binary()?.with_file_name(&file))
                .args(name.split(' '))
                .arg("--help")
                .env_clear()
                .output()?;
            ensure!(output.status.success(), "{caller} {name}: {output:?}");
            let help: String = String::from_utf8(output.stdout)?
                .lines()
                .flat_map(|line| [line.trim_end(), "\n"])
                .collect();
            write!(text, "\n## `{caller} {name}`\n\n```text\n{help}```\n")?;
        }
    }
    let mut page = Page::read("docs/reference/commands.md")?;
    page.settle("summary", &summary)?;
    page.settle("commands", &text)
}

#[test]
fn the_feature_gates() -> Result<()> {
    let mut text = String::from("| Feature gate | Default | Effect |\n| --- | --- | --- |\n");
    for gate in Feature::KNOWN {
        let default = if gate.is_enabled_by_default() {
            "on"
        } else {
            "off"
        };
        writeln!(
            text,
            "| `{}` | {default} | {} |",
            gate.name(),
            gate.description()
        )?;
    }
    Page::read("docs/reference/settings.md")?.settle("feature gates", &text)
}

#[test]
fn the_settings() -> Result<()> {
    let (run, webhook) = (Settings::command(), WebhookSettings::command());
    let mut headings: Vec<&str> = Vec::new();
    for setting in run.get_arguments() {
        let heading = setting.get_help_heading().context("no heading")?;
        if !headings.contains(&heading) {
            headings.push(heading);
        }
    }
    let mut text = String::new();
    for heading in headings {
        write!(text, "\n## {heading}\n\n")?;
        text.push_str(
            "| Flag and variable | Default | Description | Commands |\n| --- | --- | --- | --- |\n",
        );
        let settings = run.get_arguments().filter(|setting| !setting.is_hide_set());
        for setting in settings.filter(|setting| setting.get_help_heading() == Some(heading)) {
            let flag = setting.get_long().context("no flag")?;
            let variable = setting.get_env().context("no variable")?.display();
            let value = setting.get_value_names().context("no name of the value")?;
            let default = match setting.get_default_values() {
                [default] if !default.is_empty() => format!("`{}`", default.display()),
                _ if setting.is_required_set() => "required".to_owned(),
                _ => String::new(),
            };
            let help = setting.get_help().context("no help")?.to_string();
            let mut help = format!("{}.", help.trim_end_matches('.'));
            for value in setting.get_possible_values() {
                write!(help, "<br>`{}`", value.get_name())?;
                if let Some(meaning) = value.get_help() {
                    write!(help, ": {meaning}")?;
                }
            }
            let mut served = webhook.get_arguments();
            let is_served = served.any(|setting| setting.get_long() == Some(flag));
            let commands = if is_served {
                "`run`, `webhook`"
            } else {
                "`run`"
            };
            writeln!(
                text,
                "| `--{flag} {}`<br>`{variable}` | {default} | {help} | {commands} |",
                value.join(" ")
            )?;
        }
    }
    text.push('\n');
    Page::read("docs/reference/settings.md")?.settle("settings", &text)
}

#[test]
fn the_metrics() -> Result<()> {
    let encoded = Metrics::sample().encode()?;
    let mut text =
        String::from("| metric | type | labels | meaning |\n| --- | --- | --- | --- |\n");
    let mut lines = encoded.lines().peekable();
    while let Some(line) = lines.next() {
        let Some((name, help)) = line
            .strip_prefix("# HELP ")
            .and_then(|line| line.split_once(' '))
        else {
            continue;
        };
        let kind = lines
            .next()
            .and_then(|line| line.rsplit(' ').next())
            .unwrap_or_default();
        let sample = lines.peek().copied().unwrap_or_default();
        ensure!(
            sample.starts_with(name),
            "{name} has no sample: add it to Metrics::sample"
        );
        let labels: Vec<String> = sample
            .split_once('{')
            .map(|(_, labels)| labels.split('}').next().unwrap_or_default())
            .into_iter()
            .flat_map(|labels| labels.split(','))
            .filter_map(|label| label.split_once('='))
            .map(|(label, _)| format!("`{label}`"))
            .filter(|label| label != "`le`")
            .collect();
        let suffix = if kind == "counter" { "_total" } else { "" };
        writeln!(
            text,
            "| `{name}{suffix}` | {kind} | {} | {} |",
            labels.join(", "),
            help.trim_end_matches('.')
        )?;
    }
    Page::read("docs/reference/metrics.md")?.settle("metrics", &text)
}

#[test]
fn the_errors_of_the_config_daemon() -> Result<()> {
    let mut text = String::from("| The log contains | Cause | What to do |\n| --- | --- | --- |\n");
    for known in KNOWN_ERRORS {
        let (error, cause, remedy) = (known.text, known.cause, known.remedy);
        writeln!(text, "| `{error}` | {cause}. | {remedy}. |")?;
    }
    Page::read("docs/troubleshooting/nodes.md")?.settle("errors", &text)
}

#[test]
fn the_supported_nics() -> Result<()> {
    let template = root().join("deploy/chart/templates/supported-nics.yaml");
    let template = std::fs::read_to_string(template)?;
    let listed: Vec<(&str, &str)> = template
        .lines()
        .filter_map(|line| {
            line.strip_prefix("  ")?
                .strip_suffix('"')?
                .split_once(": \"")
        })
        .collect();
    let mut text = String::from("| NIC | Vendor | Devices |\n| --- | --- | --- |\n");
    let mut described = 0;
    for (driver, name) in NICS {
        let ids = listed.iter().filter(|(key, _)| key.starts_with(driver));
        let ids = ids.filter_map(|(_, ids)| ids.split_once(' '));
        let ids: Vec<_> = ids.collect();
        let (vendor, _) = ids.first().context(driver)?;
        let mut devices: Vec<_> = ids
            .iter()
            .filter_map(|(_, devices)| devices.split(' ').next())
            .map(|device| format!("`{device}`"))
            .collect();
        devices.sort();
        described += devices.len();
        writeln!(text, "| {name} | `{vendor}` | {} |", devices.join(" "))?;
    }
    ensure!(described == listed.len(), "add the new driver to NICS");
    Page::read("docs/reference/supported.md")?.settle("nics", &text)
}

#[test]
fn the_deployed_images() -> Result<()> {
    let mut text = String::from("| Image | Version |\n| --- | --- |\n");
    for image in DeployedImage::all()? {
        let name = image.repository.rsplit('/').next().unwrap_or_default();
        let tag = image.tag.context(name.to_owned())?;
        writeln!(text, "| {name} | {tag} |")?;
    }
    Page::read("docs/reference/supported.md")?.settle("images", &text)
}
