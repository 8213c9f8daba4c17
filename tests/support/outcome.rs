//! The result of a command.

use anyhow::{Result, ensure};

/// The result of a command.
#[derive(Debug)]
pub(crate) struct Outcome {
    /// True if the command succeeded.
    pub(crate) success: bool,
    /// The exit code. `None` after a signal.
    pub(crate) code: Option<i32>,
    /// The standard output.
    pub(crate) out: String,
    /// The standard error.
    pub(crate) err: String,
}

impl Outcome {
    /// Returns the output. Fails if the command failed.
    pub(crate) fn succeeded(self) -> Result<String> {
        ensure!(self.success, "the command failed: {}{}", self.out, self.err);
        Ok(self.out)
    }

    /// Returns the error message. Fails if the command succeeded.
    pub(crate) fn failed(self) -> Result<String> {
        ensure!(!self.success, "the command succeeded: {}", self.out);
        Ok(self.err)
    }
}
