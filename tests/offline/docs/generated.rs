//! The generated parts of the documentation: the command line, the settings, the feature gates, the
//! metrics, the Events, the images, the NICs and the errors of the config daemon.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::builder::PossibleValue;
use clap::{Arg, CommandFactory as _};
use sriov_operator::api::features::Feature;
use sriov_operator::internals::DeployedImage;
use sriov_operator::internals::KNOWN_ERRORS;
use sriov_operator::internals::KubectlPlugin;
use sriov_operator::internals::Metrics;
use sriov_operator::{internals::Settings, internals::WebhookSettings};

use super::pages::Page;
use crate::support::manifests::root;
use crate::support::operator::binary;

/// The NICs of each driver, as users know them.
const NICS: [(&str, &str); 15] = [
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
    ("OpenShift_ixgbe", "Intel 82599, X520, X540 †"),
    ("OpenShift_mlx4", "NVIDIA ConnectX-3 Pro †"),
    ("OpenShift_bnxt", "Broadcom BCM57504 †"),
    ("OpenShift_qede", "QLogic QL41000, QL45000 25G †"),
    ("OpenShift_ionic", "Pensando DSC †"),
];

/// A flag that so many commands have with the same description is described only once.
const SHARED_FROM: usize = 3;

/// A flag or a positional argument of a command.
#[derive(PartialEq)]
struct Argument {
    name: String,
    /// The item of a Markdown list that describes the argument.
    item: String,
}

/// Returns a flag with the name of its value, as a user must write it.
fn usage(argument: &Arg) -> String {
    let value = argument.get_value_names().unwrap_or_default().join(" ");
    match argument.get_long() {
        None => value,
        Some(flag) if !argument.get_action().takes_values() => format!("--{flag}"),
        Some(flag) if argument.is_require_equals_set() => format!("--{flag}={value}"),
        Some(flag) => format!("--{flag} {value}"),
    }
}

fn describe(argument: &Arg) -> Result<Argument> {
    let mut item = String::from("- ");
    if let Some(short) = argument.get_short() {
        write!(item, "`-{short}`, ")?;
    }
    write!(item, "`{}`", usage(argument))?;
    if argument.is_required_set() {
        item.push_str(" (required)");
    }
    item.push(':');
    if let Some(help) = argument.get_help() {
        write!(item, " {}.", help.to_string().trim_end_matches('.'))?;
    }
    let values = argument.get_possible_values();
    if argument.get_action().takes_values() && !values.is_empty() {
        let values = values.iter().filter(|value| !value.is_hide_set());
        let values: Vec<&str> = values.map(PossibleValue::get_name).collect();
        write!(item, " Values: `{}`.", values.join("`, `"))?;
    }
    if let [default] = argument.get_default_values()
        && !default.is_empty()
    {
        write!(item, " Default: `{}`.", default.display())?;
    }
    if let Some(variable) = argument.get_env() {
        write!(item, " Variable: `{}`.", variable.display())?;
    }
    let name = argument.get_long().unwrap_or_default().to_owned();
    Ok(Argument { name, item })
}

/// Returns the name, the description and the arguments of each command of the plugin.
fn plugin_commands() -> Result<Vec<(String, String, Vec<Argument>)>> {
    let mut commands = Vec::new();
    for outer in KubectlPlugin::command().get_subcommands() {
        let inner = outer.get_subcommands();
        let inner = inner.map(|it| (format!("{} {}", outer.get_name(), it.get_name()), it));
        let own = (!outer.has_subcommands()).then(|| (outer.get_name().to_owned(), outer));
        for (name, command) in own.into_iter().chain(inner) {
            let about = command.get_long_about().or(command.get_about());
            let about = about.context("no description")?.to_string();
            let arguments = command.get_arguments().filter(|it| !it.is_hide_set());
            let arguments = arguments.map(describe).collect::<Result<_>>()?;
            commands.push((name, format!("{}.", about.trim_end_matches('.')), arguments));
        }
    }
    Ok(commands)
}

#[test]
fn the_command_line() -> Result<()> {
    let commands = plugin_commands()?;
    let all = || commands.iter().flat_map(|(_, _, arguments)| arguments);
    // `--output` has another description for most commands, so the name would not identify a shared
    // one.
    let is_shared = |argument: &&Argument| {
        argument.name != "output" && all().filter(|it| it == argument).count() >= SHARED_FROM
    };
    let shared: BTreeMap<&str, &str> = all()
        .filter(is_shared)
        .map(|it| (it.name.as_str(), it.item.as_str()))
        .collect();
    let mut text = String::from("\n## Shared flags\n\n");
    for item in shared.values() {
        writeln!(text, "{item}")?;
    }
    for (name, about, arguments) in &commands {
        write!(text, "\n## `{name}`\n\n{about}\n\n")?;
        let (shared, own): (Vec<_>, Vec<_>) = arguments
            .iter()
            .partition(|it| shared.get(it.name.as_str()) == Some(&it.item.as_str()));
        for argument in own {
            writeln!(text, "{}", argument.item)?;
        }
        if !shared.is_empty() {
            let names: Vec<&str> = shared.iter().map(|it| it.name.as_str()).collect();
            writeln!(text, "- Shared: `--{}`", names.join("`, `--"))?;
        }
    }
    text.push('\n');
    Page::read("docs/reference/commands.md")?.settle("commands", &text)
}

/// The program adapts the examples of its help to the name by which it is called.
#[test]
fn each_command_has_a_help_text() -> Result<()> {
    for (name, _, _) in plugin_commands()? {
        let output = Command::new(binary()?.with_file_name("kubectl-sriov"))
            .args(name.split(' '))
            .arg("--help")
            .env_clear()
            .output()?;
        ensure!(output.status.success(), "{name}: {output:?}");
        let help = String::from_utf8(output.stdout)?;
        let examples = help.split_once("Examples:").unwrap_or_default().1;
        let example = format!("kubectl sriov {name}");
        ensure!(examples.contains(&example), "{name}: {help}");
    }
    Ok(())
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
        text.push_str("| Flag and variable | Default | Description |\n| --- | --- | --- |\n");
        let settings = run.get_arguments().filter(|setting| !setting.is_hide_set());
        for setting in settings.filter(|setting| setting.get_help_heading() == Some(heading)) {
            let flag = setting.get_long().context("no flag")?;
            let variable = setting.get_env().context("no variable")?.display();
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
            let mark = if is_served { "†" } else { "" };
            writeln!(
                text,
                "| `{}`{mark}<br>`{variable}` | {default} | {help} |",
                usage(setting)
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

/// The reasons are private, so the test reads the table in their source.
#[test]
fn the_events() -> Result<()> {
    let source = std::fs::read_to_string(root().join("src/api/event_reason.rs"))?;
    let (_, table) = source.split_once("\nreasons! {\n").context("no table")?;
    let mut rows = Vec::new();
    let mut comment = Vec::new();
    for line in table.lines().take_while(|line| *line != "}") {
        if let Some(words) = line.trim().strip_prefix("/// ") {
            comment.push(words);
            continue;
        }
        let (reason, rest) = line.trim().split_once(": ").context("no reason")?;
        let (kind, _action) = rest.split_once(' ').context("no type")?;
        let meaning = std::mem::take(&mut comment).join(" ");
        rows.push(format!("| `{reason}` | {kind} | {meaning} |\n"));
    }
    rows.sort();
    let rows = rows.concat();
    let text = format!("| Reason | Type | Meaning |\n| --- | --- | --- |\n{rows}");
    Page::read("docs/reference/conditions.md")?.settle("events", &text)
}

#[test]
fn the_errors_of_the_config_daemon() -> Result<()> {
    let mut text = String::from("| The log contains | Cause | What to do |\n| --- | --- | --- |\n");
    for known in KNOWN_ERRORS {
        let (error, cause, remedy) = (known.text, known.cause, known.remedy);
        writeln!(text, "| `{error}` | {cause}. | {remedy}. |")?;
    }
    Page::read("docs/reference/errors.md")?.settle("errors", &text)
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
