//! Chooses and words the rows of the result.

use std::cmp::Reverse;

use serde::Serialize;

use super::{ObjectProgress, RolloutPhase, RolloutReport};
use crate::{
    cli::output::{ColoredText, Report, Shortened},
    rules::rollout::terms::WaitReason,
};

/// The most objects that the default output shows.
const MAX_OBJECTS: usize = 10;

#[derive(Serialize)]
struct RolloutScreen<'a> {
    result: ColoredText,
    rows: Shortened<(&'a ObjectProgress, ColoredText, String)>,
    hint: Option<String>,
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
                RolloutPhase::Complete if objects.is_empty() && self.selectors.is_empty() => {
                    ColoredText::good("The rollout is complete, and there is no policy.")
                }
                RolloutPhase::Complete
                    if self.listed_nodes == objects.len() && !objects.is_empty() =>
                {
                    ColoredText::good("The node can serve pods.")
                }
                RolloutPhase::Complete => ColoredText::good("The rollout is complete."),
                RolloutPhase::Waiting => ColoredText::warn("The rollout has not ended."),
                RolloutPhase::Failed => ColoredText::bad("The rollout has failed."),
            },
            rows: Shortened::new(objects, MAX_OBJECTS, is_wide)
                .map(|object| (object, state_text(object.state), message(self, object))),
            hint: hint(self),
        }
    }
}

/// Returns the message of an object. An unfinished pool often has the long message of a policy.
fn message(report: &RolloutReport, object: &ObjectProgress) -> String {
    let can_repeat = object.object.starts_with("pool/") && object.state != RolloutPhase::Complete;
    let same = report.objects.iter().find(|it| {
        can_repeat
            && it.object.starts_with("policy/")
            && (it.state, &it.message) == (object.state, &object.message)
    });
    match same {
        Some(policy) => format!("as {}", policy.object),
        None => object.message.clone(),
    }
}

fn state_text(state: RolloutPhase) -> ColoredText {
    match state {
        RolloutPhase::Complete => ColoredText::good("Complete"),
        RolloutPhase::Waiting => ColoredText::plain("Waiting"),
        RolloutPhase::Failed => ColoredText::bad("Failed"),
    }
}

fn hint(report: &RolloutReport) -> Option<String> {
    let has = |reason: &str| report.objects.iter().any(|it| it.reason == reason);
    let resume = "To end the pause, run: kubectl sriov rollout resume";
    let is_held = has(WaitReason::Paused.as_str());
    let paused_pool = report.pools.iter().find(|it| it.rollout().is_paused);
    Some(match paused_pool {
        _ if report.state == RolloutPhase::Failed => {
            "For the causes and their remedies, run: kubectl sriov status".to_owned()
        }
        _ if is_held && report.is_paused => resume.to_owned(),
        Some(pool) if is_held => format!("{resume} --pool {}", pool.name()),
        _ if has("NotReconciled") => {
            "To check that the operator runs: kubectl sriov status".to_owned()
        }
        _ => return None,
    })
}
