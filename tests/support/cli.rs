//! Runs the commands of the program like a user.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::process::Command;

use super::NAMESPACE;
use super::operator::binary;
pub(crate) use super::outcome::Outcome;

/// Runs `sriov-operator` with these arguments. The environment contains only this kubeconfig.
pub(crate) async fn run(kubeconfig: &Path, arguments: &[&str]) -> Result<Outcome> {
    run_program(&binary()?, kubeconfig, Some(NAMESPACE), arguments).await
}

/// Does the same without the variable `NAMESPACE`, so that the command searches for the operator.
pub(crate) async fn run_searching(kubeconfig: &Path, arguments: &[&str]) -> Result<Outcome> {
    run_program(&binary()?, kubeconfig, None, arguments).await
}

/// Does the same with `kubectl-sriov`, whose hints name `kubectl sriov`.
pub(crate) async fn run_plugin(kubeconfig: &Path, arguments: &[&str]) -> Result<Outcome> {
    let plugin = binary()?.with_file_name("kubectl-sriov");
    run_program(&plugin, kubeconfig, Some(NAMESPACE), arguments).await
}

async fn run_program(
    program: &Path,
    kubeconfig: &Path,
    namespace: Option<&str>,
    arguments: &[&str],
) -> Result<Outcome> {
    let output = Command::new(program)
        .args(arguments)
        .env_clear()
        .env("KUBECONFIG", kubeconfig)
        .envs(namespace.map(|namespace| ("NAMESPACE", namespace)))
        .kill_on_drop(true)
        .output();
    let output = tokio::time::timeout(Duration::from_secs(120), output)
        .await
        .with_context(|| format!("{arguments:?} did not end"))??;
    Ok(Outcome {
        success: output.status.success(),
        code: output.status.code(),
        out: String::from_utf8(output.stdout)?,
        err: String::from_utf8(output.stderr)?,
    })
}
