//! Runs the commands of `kubectl sriov`. A step decides by their JSON, whose fields are stable, and
//! only shows their screens, whose words can change.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::support::cli;

/// Returns the report of a command, whatever its exit code is.
pub(crate) async fn report(kubeconfig: &Path, arguments: &[&str]) -> Result<Value> {
    let outcome = cli::run(kubeconfig, &[arguments, &["--output=json"]].concat()).await?;
    serde_json::from_str(&outcome.out)
        .with_context(|| format!("{arguments:?} printed no report: {}", outcome.err))
}

/// Returns a command as a user types it, and its screen. Fails unless it exits with this code.
pub(crate) async fn show(kubeconfig: &Path, arguments: &[&str], code: i32) -> Result<Vec<String>> {
    let outcome = cli::run_plugin(kubeconfig, arguments).await?;
    let words = arguments.iter().map(|word| without_directory(word));
    let command = format!("kubectl sriov {}", words.collect::<Vec<_>>().join(" "));
    ensure!(
        outcome.code == Some(code),
        "`{command}` did not exit with {code}:\n{}{}",
        outcome.out,
        outcome.err
    );
    Ok(vec![format!("$ {command}"), outcome.out])
}

/// Returns only the name of a file with an absolute path, and each other argument as it is.
fn without_directory(argument: &str) -> &str {
    match argument.rsplit_once('/') {
        Some((_, name)) if argument.starts_with('/') => name,
        _ => argument,
    }
}

/// Returns a field of each item of a list.
pub(crate) fn each<'a>(list: &'a Value, field: &str) -> Vec<&'a Value> {
    let items = list.as_array().into_iter().flatten();
    items.map(|item| &item[field]).collect()
}
