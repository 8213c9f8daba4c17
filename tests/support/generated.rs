//! Files that tests generate from the code. `make generate` writes them, and each other run
//! compares them.

use std::fs;

use anyhow::{Result, ensure};

use super::manifests::root;

/// Returns whether this run writes the generated files.
pub(crate) fn is_writing() -> bool {
    std::env::var_os("GENERATE").is_some()
}

/// Checks that a file has this content, or writes it.
pub(crate) fn check(path: &str, content: &str) -> Result<()> {
    let file = root().join(path);
    if is_writing() {
        return Ok(fs::write(file, content)?);
    }
    ensure!(
        fs::read_to_string(file)? == content,
        "{path} is out of date: run make generate"
    );
    Ok(())
}
