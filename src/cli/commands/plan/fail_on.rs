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
    /// Returns true if the plan has this finding, even if it is not certain.
    pub(super) fn is_in(self, report: &PlanReport) -> bool {
        let changes = report.nodes.iter().flat_map(|node| &node.changes);
        let mut effects = changes.map(|change| change.effect);
        match self {
            Self::Drain => effects.any(|it| matches!(it, NodeEffect::Drain | NodeEffect::Restart)),
            Self::Reboot => effects.any(|it| it == NodeEffect::Restart),
            Self::Warning => !report.warnings.is_empty() || output::has_warned(),
        }
    }
}
