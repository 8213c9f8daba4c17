//! Flags and environment variables of the program.

use std::process::{Command, Output};

use anyhow::{Result, ensure};

use crate::support::operator::binary;

const CONFIG: &str = "apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata: {name: default, namespace: sriov}
spec: {enableInjector: true}
";

/// Runs `sriov-operator render` for the injector with only these variables and flags.
fn render(variables: &[(&str, &str)], flags: &[&str]) -> Result<Output> {
    let config = tempfile::NamedTempFile::new()?;
    std::fs::write(config.path(), CONFIG)?;
    let output = Command::new(binary()?)
        .env_clear()
        .envs(variables.iter().copied())
        .args(["render", "--component=injector", "--config"])
        .arg(config.path())
        .args(flags)
        .output()?;
    Ok(output)
}

/// Returns the timeout of the injector in the rendered objects.
fn timeout(variables: &[(&str, &str)], flags: &[&str]) -> Result<String> {
    let variables: Vec<_> = [("CLUSTER_TYPE", "kubernetes")]
        .iter()
        .chain(variables)
        .copied()
        .collect();
    let output = render(&variables, flags)?;
    let error = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{error}");
    let objects = String::from_utf8(output.stdout)?;
    let mut lines = objects.lines();
    let line = lines.find_map(|line| line.trim().strip_prefix("timeoutSeconds: "));
    Ok(line.unwrap_or_default().to_owned())
}

#[test]
fn a_flag_overrides_its_variable_and_empty_variables_are_ignored() -> Result<()> {
    let variable = [("INJECTOR_TIMEOUT", "7s")];
    let empty = [("INJECTOR_TIMEOUT", "")];
    for (variables, flags, seconds) in [
        (&[][..], &[][..], "10"),
        (&variable, &[], "7"),
        (&variable, &["--injector-timeout=5s"], "5"),
        (&variable, &["--injector-timeout="], "7"),
        (&variable, &["--injector-timeout", ""], "7"),
        (&empty, &[], "10"),
        (&empty, &["--injector-timeout=5s"], "5"),
    ] {
        let rendered = timeout(variables, flags)?;
        ensure!(rendered == seconds, "{variables:?} {flags:?}: {rendered}");
    }
    Ok(())
}

#[test]
fn an_invalid_setting_ends_the_process_with_an_error() -> Result<()> {
    let valid = ("CLUSTER_TYPE", "kubernetes");
    for (variables, flags, code, message) in [
        (
            &[valid, ("INJECTOR_TIMEOUT", "1h")][..],
            &[][..],
            1,
            "--injector-timeout (INJECTOR_TIMEOUT): \"1h\" must be whole seconds from 1s to 30s",
        ),
        (
            &[valid],
            &["--injector-timeout=1h"],
            1,
            "(INJECTOR_TIMEOUT)",
        ),
        (&[valid], &["--injector-timout=1s"], 2, "--injector-timeout"),
        (&[valid], &["--injector-timeout"], 2, "value is required"),
    ] {
        let output = render(variables, flags)?;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.code() == Some(code), "{flags:?}: {output:?}");
        ensure!(error.contains(message), "{flags:?}: {error}");
        ensure!(output.stdout.is_empty());
    }
    Ok(())
}

#[test]
fn required_settings_are_named() -> Result<()> {
    let output = Command::new(binary()?)
        .env_clear()
        .env("NAMESPACE", "sriov")
        .env("RESOURCE_PREFIX", "")
        .arg("run")
        .output()?;
    let error = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.code() == Some(1), "{output:?}");
    let message = "missing required settings: --cluster-type (CLUSTER_TYPE), --resource-prefix (RESOURCE_PREFIX)";
    ensure!(error.contains(message), "{error}");
    Ok(())
}

#[test]
fn the_help_text_names_variables_but_not_their_values() -> Result<()> {
    for value in ["", "secret"] {
        let output = Command::new(binary()?)
            .env("POD_NAME", value)
            .args(["run", "--help"])
            .output()?;
        let help = String::from_utf8(output.stdout)?;
        ensure!(output.status.success());
        ensure!(help.contains("[env: POD_NAME]"), "{help}");
    }
    Ok(())
}
