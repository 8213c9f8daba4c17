//! Words the rows of the text.

use serde::Serialize;

use super::report::{Check, PreflightReport, PreflightResult};
use crate::cli::output::{ColoredText, Report};

#[derive(Serialize)]
struct PreflightScreen<'a> {
    verdict: ColoredText,
    rows: Vec<CheckRow<'a>>,
}

/// The first two cells have fixed widths, because the steps of a fix interrupt the table.
#[derive(Serialize)]
struct CheckRow<'a> {
    result: ColoredText,
    title: String,
    message: &'a str,
    fix: &'a [String],
}

impl Report for PreflightReport {
    fn template(_: bool) -> &'static str {
        include_str!("report.txt")
    }

    fn screen(&self, _: bool) -> impl Serialize {
        let has_failed = self
            .checks
            .iter()
            .any(|check| check.finding.result == PreflightResult::Failed);
        let verdict = if self.ready {
            ColoredText::good("The cluster is ready")
        } else if has_failed {
            ColoredText::bad("The cluster is not ready")
        } else {
            ColoredText::warn("Some checks could not run")
        };
        PreflightScreen {
            verdict,
            rows: self.checks.iter().map(check_row).collect(),
        }
    }
}

fn check_row(check: &Check) -> CheckRow<'_> {
    CheckRow {
        result: match check.finding.result {
            PreflightResult::Passed => ColoredText::good("passed "),
            PreflightResult::Warning => ColoredText::warn("warning"),
            PreflightResult::Failed => ColoredText::bad("failed "),
            PreflightResult::Unknown => ColoredText::warn("unknown"),
        },
        title: format!("{:<14}", check.title),
        message: &check.finding.message,
        fix: &check.finding.fix,
    }
}
