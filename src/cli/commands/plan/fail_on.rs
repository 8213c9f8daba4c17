//! The findings with which a plan can stop a pipeline.

use super::report::PlanReport;
use crate::{cli::output, rules::node::config_daemon::NodeEffect};

/// A value of `--fail-on`.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum PlanFinding {
    Drain,
    Reboot,
    Warning,
}

impl PlanFinding {
    /// Returns true if the files add this finding, even if it is not certain.
    pub(super) fn is_in(self, report: &PlanReport) -> bool {
        let changes = report
            .nodes
            .iter()
            .flat_map(|node| report.pending.added_changes(node));
        let mut effects = changes.map(|change| change.effect);
        match self {
            Self::Drain => effects.any(|it| matches!(it, NodeEffect::Drain | NodeEffect::Restart)),
            Self::Reboot => effects.any(|it| it == NodeEffect::Restart),
            Self::Warning => {
                report
                    .warnings
                    .iter()
                    .any(|it| !report.pending.has_warning(it))
                    || output::has_warned()
            }
        }
    }
}
