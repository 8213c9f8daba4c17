//! The results of the checks.

use serde::Serialize;

use crate::cli::input::cluster::Readable;

#[derive(Debug, Serialize)]
pub(super) struct PreflightReport {
    /// True if each check has passed, at least with a warning.
    pub(super) ready: bool,
    pub(super) namespace: String,
    pub(super) checks: Vec<Check>,
}

#[derive(Debug, Serialize)]
pub(super) struct Check {
    /// The name for programs.
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    #[serde(flatten)]
    pub(super) finding: Finding,
}

#[derive(Debug, Serialize)]
pub(super) struct Finding {
    pub(super) result: PreflightResult,
    pub(super) message: String,
    /// The steps that the user should take.
    pub(super) fix: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum PreflightResult {
    Passed,
    Warning,
    Failed,
    /// The check could not run.
    Unknown,
}

impl PreflightResult {
    pub(super) fn because(self, message: impl Into<String>) -> Finding {
        Finding {
            result: self,
            message: message.into(),
            fix: Vec::new(),
        }
    }
}

impl Finding {
    /// Checks a part of the cluster, or says why it cannot be read.
    pub(super) fn of<T>(part: &Readable<T>, check: impl FnOnce(&T) -> Self) -> Self {
        match part {
            Readable::Read(read) => check(read),
            Readable::Unreadable(unreadable) => {
                PreflightResult::Unknown.because(unreadable.to_string())
            }
        }
    }

    /// Adds a problem that does not prevent the installation, with the step that solves it.
    pub(super) fn add_warning(&mut self, problem: &str, step: impl Into<String>) {
        if self.result == PreflightResult::Passed {
            self.result = PreflightResult::Warning;
        }
        self.message = format!("{}. {problem}", self.message);
        self.fix.push(step.into());
    }

    pub(super) fn with_fix(mut self, step: impl Into<String>) -> Self {
        self.fix.push(step.into());
        self
    }
}
