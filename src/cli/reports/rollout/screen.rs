//! Chooses and words the rows of the result.

use std::cmp::Reverse;

use serde::Serialize;

use super::{ObjectProgress, RolloutPhase, RolloutReport};
use crate::{
    cli::output::{ColoredText, Report, Shortened},
    rules::rollout::hold::HoldReason,
};

/// The most objects that the default output shows.
const MAX_OBJECTS: usize = 10;

#[derive(Serialize)]
struct RolloutScreen<'a> {
    result: ColoredText,
    rows: Shortened<(&'a ObjectProgress, ColoredText)>,
    hint: Option<&'static str>,
}

impl Report for RolloutReport {
    fn template(_: bool) -> &'static str {
        include_str!("report.txt")
    }

    fn screen(&self, is_wide: bool) -> impl Serialize {
        let mut objects: Vec<&ObjectProgress> = self.objects.iter().collect();
        objects.sort_by_key(|object| Reverse(object.state));
        RolloutScreen {
            result: match self.state {
                RolloutPhase::Complete if objects.is_empty() => {
                    ColoredText::good("The rollout is complete, and there is no policy.")
                }
                RolloutPhase::Complete => ColoredText::good("The rollout is complete."),
                RolloutPhase::Waiting => ColoredText::warn("The rollout has not ended."),
                RolloutPhase::Failed => ColoredText::bad("The rollout has failed."),
            },
            rows: Shortened::new(objects, MAX_OBJECTS, is_wide)
                .map(|object| (object, state_text(object.state))),
            hint: hint(self),
        }
    }
}

fn state_text(state: RolloutPhase) -> ColoredText {
    match state {
        RolloutPhase::Complete => ColoredText::good("Complete"),
        RolloutPhase::Waiting => ColoredText::plain("Waiting"),
        RolloutPhase::Failed => ColoredText::bad("Failed"),
    }
}

fn hint(report: &RolloutReport) -> Option<&'static str> {
    let has_reason = |reason: &str| report.objects.iter().any(|it| it.reason == reason);
    if report.state == RolloutPhase::Failed {
        Some("For the causes and their remedies, run: kubectl sriov status")
    } else if has_reason(HoldReason::Paused.as_str()) {
        Some("To end a pause, run: kubectl sriov rollout resume")
    } else if has_reason("NotReconciled") {
        Some("To check that the operator runs: kubectl sriov status")
    } else {
        None
    }
}
