//! Compares the names of today with those that `tests/data/released` lists.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Result, ensure};
use serde_json::Value;

use super::manifests::root;

pub(crate) fn released(list: &str) -> Result<Vec<String>> {
    let text = fs::read_to_string(root().join(format!("tests/data/released/{list}.txt")))?;
    let names: Vec<String> = text.lines().map(str::to_owned).collect();
    ensure!(!names.is_empty(), "the list {list} is empty");
    Ok(names)
}

/// Fails if a name of a list is not among today's names.
pub(crate) fn ensure_kept(list: &str, current: &BTreeSet<String>) -> Result<()> {
    let mut missing = released(list)?;
    missing.retain(|name| !current.contains(name));
    ensure!(
        missing.is_empty(),
        "released {list} have disappeared: {missing:#?}"
    );
    Ok(())
}

/// Adds the path of each field in a value. The items of a list have the path of the list.
pub(crate) fn add_paths(path: &str, value: &Value, paths: &mut BTreeSet<String>) {
    for item in value.as_array().into_iter().flatten() {
        add_paths(path, item, paths);
    }
    for (name, value) in value.as_object().into_iter().flatten() {
        let path = format!("{path}.{name}");
        add_paths(&path, value, paths);
        paths.insert(path);
    }
}

/// Fails if the report of a command lacks a released field. Such a command has its own list,
/// because it needs its own cluster.
pub(crate) fn ensure_fields_kept(command: &str, report: &Value) -> Result<()> {
    let mut paths = BTreeSet::new();
    add_paths(command, report, &mut paths);
    ensure_kept(&format!("json-fields-of-{command}"), &paths)
}
