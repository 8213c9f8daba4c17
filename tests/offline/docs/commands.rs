//! Checks the commands in the documentation. The commands of `sriov-operator` must have valid
//! arguments and run without any variable, and the targets of `make` must exist.

use std::fs::File;
use std::os::unix::fs::symlink;
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use clap::{CommandFactory as _, Parser as _};
use sriov_operator::{internals::Cli, internals::KubectlPlugin};

use super::pages;
use crate::support::assets;
use crate::support::manifests::root;
use crate::support::operator::binary;
/// Returns the commands of `sriov-operator` and `make` in a shell block, as lists of words.
fn find_commands(text: &str) -> Vec<Vec<String>> {
    let joined = text.replace("\\\n", " ");
    let mut commands = Vec::new();
    for line in joined.lines().map(str::trim) {
        let line = line.strip_prefix("$ ").unwrap_or(line);
        if line.starts_with('#') {
            continue;
        }
        for part in line.split(['|', ';', '&', '(', ')', '`']) {
            let mut words = words(part);
            // Skip variables that are set for one command.
            while words.first().is_some_and(|word| {
                word.split_once('=').is_some_and(|(name, _)| {
                    name.chars().all(|c| c.is_ascii_uppercase() || c == '_')
                })
            }) {
                words.remove(0);
            }
            match words.first().map(String::as_str) {
                Some("sriov-operator" | "make") => commands.push(words),
                Some("kubectl") if words.get(1).is_some_and(|word| word == "sriov") => {
                    words.splice(..2, ["kubectl-sriov".to_owned()]);
                    commands.push(words);
                }
                _ => {}
            }
        }
    }
    commands
}

/// Splits a command into words and removes quotes. A redirection ends the command.
fn words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let (mut word, mut quote) = (String::new(), None);
    for c in text.chars() {
        match (c, quote) {
            ('>' | '<', None) => break,
            (c, Some(q)) if c == q => quote = None,
            ('"' | '\'', None) => quote = Some(c),
            (c, None) if c.is_whitespace() => {
                if !word.is_empty() {
                    words.push(std::mem::take(&mut word));
                }
            }
            (c, _) => word.push(c),
        }
    }
    if !word.is_empty() {
        words.push(word);
    }
    words
}

/// The commands of all pages and of the examples in help texts, each with its place.
fn documented() -> Result<Vec<(String, Vec<String>)>> {
    let mut documented = Vec::new();
    let mut add = |place: &str, text: &str| {
        let commands = find_commands(text).into_iter();
        documented.extend(commands.map(|it| (format!("{place}: {}", it.join(" ")), it)));
    };
    for page in pages::all()? {
        for block in page.blocks()? {
            if ["sh", "console"].contains(&block.info.split(' ').next().unwrap_or_default()) {
                add(&page.path.display().to_string(), &block.text);
            }
        }
    }
    for command in Cli::command().get_subcommands() {
        if let Some(examples) = command.get_after_help() {
            add(command.get_name(), &examples.to_string());
        }
    }
    Ok(documented)
}

#[test]
fn documented_commands_are_valid() -> Result<()> {
    let makefile = std::fs::read_to_string(root().join("Makefile"))?;
    let documented = documented()?;
    ensure!(documented.len() > 25, "only {documented:?}");
    for (place, command) in documented {
        let parsed = match command[0].as_str() {
            "make" => {
                for target in command[1..].iter().filter(|word| !word.contains('=')) {
                    ensure!(makefile.contains(&format!("\n{target}:")), "{place}");
                }
                continue;
            }
            "kubectl-sriov" => KubectlPlugin::try_parse_from(&command).map(drop),
            _ => Cli::try_parse_from(&command).map(drop),
        };
        if let Err(error) = parsed
            && error.use_stderr()
        {
            bail!("{place}: {error}");
        }
    }
    Ok(())
}

/// `plan` exits with 0 whatever it predicts, so a block that also applies the file can reboot nodes
/// before anybody has read the plan.
#[test]
fn no_block_applies_what_it_plans() -> Result<()> {
    for page in pages::all()? {
        for block in page.blocks()? {
            ensure!(
                !(block.text.contains("sriov plan") && block.text.contains("kubectl apply")),
                "{}, line {}: put plan and apply into separate blocks",
                page.path.display(),
                block.lines.start
            );
        }
    }
    Ok(())
}

/// Without a cluster, Helm 3.14 assumes Kubernetes 1.29, and rejects the chart.
#[test]
fn documented_commands_tell_helm_the_version_of_kubernetes() -> Result<()> {
    let mut found = 0;
    for page in pages::all()? {
        for block in page.blocks()? {
            for line in block.text.replace("\\\n", " ").lines() {
                let words = words(line);
                let has = |word: &str| words.iter().any(|it| it == word);
                if has("helm") && has("template") {
                    found += 1;
                    ensure!(has("--kube-version"), "{}: {line}", page.path.display());
                }
            }
        }
    }
    ensure!(found >= 4, "found {found} commands");
    Ok(())
}

/// As with `env -i`: there are no variables and no kubeconfig. A command that needs a cluster says
/// how to name one.
#[test]
#[ignore = "slow: make test-all"]
fn documented_commands_need_no_variables() -> Result<()> {
    let home = tempfile::tempdir()?;
    let home = home.path();
    let config = "apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata: {name: default}
spec: {enableInjector: true, enableOperatorWebhook: true}
";
    let policy = "apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata: {name: fast}
spec: {resourceName: fast, numVfs: 8, nicSelector: {pfNames: [ens1f0]}, nodeSelector: {rack: a}}
";
    std::fs::write(home.join("config.yaml"), config)?;
    std::fs::write(home.join("policy.yaml"), policy)?;
    std::fs::write(home.join("fast.yaml"), policy)?;
    std::fs::create_dir(home.join("sriov"))?;
    std::fs::write(home.join("sriov/fast.yaml"), policy)?;
    // `--cluster-state` takes a dump in the place of a support bundle.
    let bundle = home.join("sriov-support-20270115-080000.tar.gz");
    symlink(root().join("tests/data/seed.yaml"), bundle)?;
    std::fs::create_dir(home.join("tests"))?;
    symlink(root().join("tests/data"), home.join("tests/data"))?;
    symlink(root().join("examples"), home.join("examples"))?;
    let mut names = std::collections::BTreeSet::new();
    for (place, command) in documented()? {
        let name = command.get(1).cloned().unwrap_or_default();
        if command[0] == "make" || ["run", "webhook", "probe"].contains(&name.as_str()) {
            continue;
        }
        let output = Command::new(binary()?.with_file_name(&command[0]))
            .args(&command[1..])
            .env_clear()
            .env("HOME", home)
            .current_dir(home)
            .stdin(File::open(home.join("policy.yaml"))?)
            .output()?;
        let error = String::from_utf8_lossy(&output.stderr);
        // Where a command can find something, 1 is the exit code for that.
        let has = |flag: &str| command.iter().any(|word| word == flag);
        let without_cluster = match name.as_str() {
            "plan" if has("--cluster-state") => None,
            "status" if has("--wait") || has("--exit-code") => Some(2),
            "status" | "plan" | "cleanup" => Some(1),
            "diff" | "explain" | "preflight" | "nics" | "vfs" | "rollout" | "verify"
            | "support-bundle" => Some(2),
            _ => None,
        };
        let works = match without_cluster {
            Some(code) => output.status.code() == Some(code) && error.contains("--kubeconfig"),
            None => output.status.success() && !output.stdout.is_empty(),
        };
        ensure!(works, "{place}: {}\n{error}", output.status);
        names.insert(name);
    }
    for command in Cli::command().get_subcommands() {
        let name = command.get_name();
        let is_server = ["run", "webhook", "probe"].contains(&name);
        ensure!(is_server || names.contains(name), "{name} has no example");
    }
    Ok(())
}

#[test]
fn wrong_usage_is_answered_with_a_command_that_works() -> Result<()> {
    for (program, arguments, code, said) in [
        (
            "sriov-operator",
            &["render"][..],
            2,
            "kubectl sriov render --config config.yaml",
        ),
        (
            "kubectl-sriov",
            &["check"],
            2,
            "kubectl sriov check policy.yaml",
        ),
        (
            "sriov-operator",
            &["status", "--context=prod"],
            1,
            "there is no kubeconfig. Name one with --kubeconfig or KUBECONFIG",
        ),
        (
            "sriov-operator",
            &["render", "--config=none.yaml"],
            1,
            "failed to read none.yaml",
        ),
        (
            "sriov-operator",
            &["check", "-f", "none.yaml"],
            2,
            "failed to read none.yaml",
        ),
        (
            "sriov-operator",
            &["plan", "none.yaml"],
            2,
            "failed to read none.yaml",
        ),
        (
            "sriov-operator",
            &["diff", "none.yaml"],
            2,
            "failed to read none.yaml",
        ),
        (
            "sriov-operator",
            &["diff", "--injector-timeout=x"],
            2,
            "(INJECTOR_TIMEOUT)",
        ),
    ] {
        let output = Command::new(binary()?.with_file_name(program))
            .args(arguments)
            .env_clear()
            .output()?;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.code() == Some(code), "{arguments:?}: {error}");
        ensure!(error.contains(said), "{arguments:?}: {error}");
    }
    Ok(())
}

#[test]
fn kubectl_runs_and_completes_its_plugin() -> Result<()> {
    let home = tempfile::tempdir()?;
    let program = binary()?;
    let path = program.parent().context("the program has no directory")?;
    let kubectl = |arguments: &[&str]| -> Result<String> {
        let output = Command::new(assets::binary("kubectl")?)
            .args(arguments)
            .env_clear()
            .env("HOME", home.path())
            .env("PATH", path)
            .output()?;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{arguments:?}: {error}");
        Ok(String::from_utf8(output.stdout)?)
    };
    let help = kubectl(&["sriov", "--help"])?;
    ensure!(help.contains("Usage: kubectl sriov <COMMAND>"), "{help}");
    ensure!(!help.contains("  run "), "{help}");
    let images = kubectl(&["sriov", "images"])?;
    ensure!(images.contains("sriov-cni"), "{images}");
    let completions = kubectl(&["__complete", "sriov", "sta"])?;
    ensure!(completions.starts_with("status\t"), "{completions}");
    ensure!(completions.ends_with(":4\n"), "{completions}");
    Ok(())
}

#[test]
fn commands_are_found_in_pipes_and_substitutions() {
    let found = find_commands(
        "# make nothing\nLOG_FORMAT=json sriov-operator run --log-format \\\n  'text' > log\nsriov-operator crds | kubectl apply -f -\nsource <(sriov-operator completions bash)\nmake demo KEEP=1\n",
    );
    assert_eq!(
        found,
        [
            vec!["sriov-operator", "run", "--log-format", "text"],
            vec!["sriov-operator", "crds"],
            vec!["sriov-operator", "completions", "bash"],
            vec!["make", "demo", "KEEP=1"],
        ]
    );
}
