//! The recorded cases: responses of a cluster in a known state, and results of the controllers.
//! Cases that are not expected to pass yet are in a list. They run as well, and the test fails if
//! one of them passes.

mod admission;
mod compare;
mod controllers;

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail};
use serde_json::Value;

use crate::support::manifests;

/// A case with its error, if it failed.
struct Outcome {
    id: String,
    error: Option<String>,
}

/// Reads a recorded file.
fn data(name: &str) -> Result<Value> {
    let file = manifests::root().join("tests/data/conformance").join(name);
    let content = std::fs::read_to_string(&file)
        .with_context(|| format!("failed to read {}", file.display()))?;
    serde_json::from_str(&content).with_context(|| format!("{} is no JSON", file.display()))
}

/// Returns the ids of the cases that are not expected to pass, with the reasons.
fn not_yet() -> Result<BTreeMap<String, String>> {
    Ok(serde_json::from_value(data("not-yet.json")?)?)
}

/// Fails with the errors of all cases.
fn check(outcomes: &[Outcome]) -> Result<()> {
    let listed = not_yet()?;
    let mut errors = Vec::new();
    let mut waiting = 0;
    for Outcome { id, error } in outcomes {
        match (error, listed.get(id)) {
            (None, None) => {}
            (Some(_), Some(_)) => waiting += 1,
            (Some(error), None) => errors.push(format!("{id}: {error}")),
            (None, Some(subject)) => errors.push(format!(
                "{id}: is right, but still listed in not-yet.json as part of \"{subject}\""
            )),
        }
    }
    println!(
        "{} cases: {} right, {waiting} not yet, {} wrong",
        outcomes.len(),
        outcomes.len() - waiting - errors.len(),
        errors.len()
    );
    if errors.is_empty() {
        return Ok(());
    }
    bail!(
        "{} of {} cases are wrong:\n{}",
        errors.len(),
        outcomes.len(),
        errors.join("\n")
    )
}
