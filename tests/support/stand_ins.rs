//! Runs a script of the repository with stand-ins for the tools that it calls.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result};
use tempfile::TempDir;

use super::cli::Outcome;
use super::manifests::root;

/// The real tools in `PATH`. No other one is there, so that a script reaches neither a cluster nor
/// a registry.
const REAL_TOOLS: &str = "awk basename bash cat chmod cp cut date dirname flock grep ln make mkdir mktemp mv rm sed sha256sum sleep \
    sort tail tee timeout tr";

/// A directory with the tools, the cache and the temporary files of a script.
pub(crate) struct StandIns(TempDir);

impl StandIns {
    pub(crate) fn new() -> Result<Self> {
        let folder = tempfile::tempdir()?;
        fs::create_dir(folder.path().join("bin"))?;
        fs::write(folder.path().join("calls"), "")?;
        let path = std::env::var_os("PATH").unwrap_or_default();
        for tool in REAL_TOOLS.split_whitespace() {
            let mut files = std::env::split_paths(&path).map(|folder| folder.join(tool));
            let file = files.find(|file| file.is_file());
            let file = file.with_context(|| format!("failed to find {tool}"))?;
            symlink(file, folder.path().join("bin").join(tool))?;
        }
        Ok(Self(folder))
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    /// Adds or replaces a tool that records its arguments, and then runs a script of bash.
    pub(crate) fn add(&self, name: &str, script: &str) -> Result<()> {
        let file = self.path().join("bin").join(name);
        let text = format!("#!/usr/bin/env bash\necho {name} \"$@\" >>\"$HOME/calls\"\n{script}\n");
        // A write through the link would replace the real tool.
        if file.is_symlink() {
            fs::remove_file(&file)?;
        }
        fs::write(&file, text)?;
        Ok(fs::set_permissions(file, Permissions::from_mode(0o755))?)
    }

    /// Runs a command line of bash in the repository, with only these variables of the user.
    pub(crate) fn run(&self, line: &str, variables: &[(&str, &str)]) -> Result<Outcome> {
        let output = Command::new(self.path().join("bin/bash"))
            .args(["-c", line])
            .current_dir(root())
            .env_clear()
            .env("PATH", self.path().join("bin"))
            .envs(["HOME", "TMPDIR"].map(|name| (name, self.path())))
            .envs(variables.iter().copied())
            .stdin(Stdio::null())
            .output()?;
        Ok(Outcome {
            success: output.status.success(),
            code: output.status.code(),
            out: String::from_utf8(output.stdout)?,
            err: String::from_utf8(output.stderr)?,
        })
    }

    /// Returns the calls of the stand-ins since the last call of this function, one on each line.
    pub(crate) fn take_calls(&self) -> Result<String> {
        let file = self.path().join("calls");
        let calls = fs::read_to_string(&file)?;
        fs::write(file, "")?;
        Ok(calls)
    }
}
