//! The canaries of a pool: the nodes that change first.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::{
    canary_mark::MarkChange,
    decision::{CanaryProgress, HoldDecision, RolloutDecisions, RolloutNode, RolloutState},
    reason::{Hold, HoldReason},
};
use crate::{
    base::{text::ShortList, time::after},
    rules::{
        model::rollout_settings::{CANARY_NODES, CanarySettings, RolloutSettings},
        node::config_daemon::READ_WITHIN,
    },
    settings::format_duration,
};

/// The canaries for which no node has waited at some time, each with the time of its mark. A node that waits later can have another
/// change. So such a canary holds the node until it has passed, and then makes room for a new canary.
#[derive(Debug, Default)]
pub(crate) struct LoneCanaries(BTreeMap<Box<str>, Timestamp>);

impl LoneCanaries {
    fn has(&self, node: &RolloutNode<'_>) -> bool {
        node.canary
            .is_some_and(|mark| self.0.get(node.name) == Some(&mark.since))
    }
}

/// The nodes of one pool, or those without a pool.
#[derive(Default)]
pub(super) struct CanaryGroup<'a> {
    /// True if a node has a pending change.
    pub(super) is_pending: bool,
    /// The nodes with a new spec that nothing else holds, sorted by name.
    pub(super) free: Vec<&'a RolloutNode<'a>>,
    /// The nodes that changed first.
    pub(super) canaries: Vec<&'a RolloutNode<'a>>,
}

impl<'a> CanaryGroup<'a> {
    /// Releases or holds the nodes in `free`, and decides how the marks of the canaries change.
    pub(super) fn decide(
        mut self,
        settings: &RolloutSettings,
        state: &RolloutState<'_>,
        lone: &mut LoneCanaries,
        decisions: &mut RolloutDecisions<'a>,
    ) {
        let passes_at =
            |node: &RolloutNode<'_>| settings.canary.map(|canary| passes_at(node, canary));
        let has_passed = |node: &RolloutNode<'_>| {
            passes_at(node).is_none_or(|at| at.is_some_and(|at| at <= state.now))
        };
        let have_all_passed = self.canaries.iter().all(|node| has_passed(node));
        self.canaries.retain(|node| {
            // A node that waits can lose its pending change for a moment, for example with an incomplete report. So the lack of such
            // nodes alone does not end the rollout.
            let has_ended = if self.is_pending {
                have_all_passed && lone.has(node)
            } else {
                has_passed(node)
            };
            if has_ended {
                let removal = (node.name, MarkChange::Remove);
                decisions.marks.extend(state.is_complete.then_some(removal));
                return false;
            }
            decisions
                .marks
                .extend(readiness_change(node).map(|change| (node.name, change)));
            if !self.is_pending {
                decisions.next = decisions
                    .next
                    .into_iter()
                    .chain(passes_at(node).flatten())
                    .min();
                let mark = node.canary.filter(|_| state.is_complete);
                lone.0
                    .extend(mark.map(|mark| (node.name.into(), mark.since)));
            }
            true
        });
        if self.free.is_empty() {
            return;
        }
        let Some(canary) = settings.canary else {
            let release = HoldDecision::Release { is_canary: false };
            let free = self.free.iter().map(|node| (node.name, release.clone()));
            return decisions.nodes.extend(free);
        };
        self.choose(canary.nodes);
        let (hold, next) = self.hold(settings, canary, state.now).unzip();
        decisions.next = decisions.next.into_iter().chain(next.flatten()).min();
        for node in &self.free {
            let is_canary = self.canaries.iter().any(|canary| canary.name == node.name);
            let decision = match &hold {
                Some(hold) if !is_canary => HoldDecision::Hold {
                    hold: hold.clone(),
                    pool: settings.pool.clone(),
                },
                _ => HoldDecision::Release { is_canary },
            };
            decisions.nodes.insert(node.name, decision);
        }
    }

    /// Adds canaries until there are enough. Prefers ready nodes, because a node that is not ready cannot show if the change works.
    fn choose(&mut self, count: usize) {
        let missing = count.saturating_sub(self.canaries.len());
        let mut candidates = self.free.clone();
        candidates.retain(|node| node.canary.is_none());
        candidates.sort_by_key(|node| node.progress != CanaryProgress::Ready);
        self.canaries.extend(candidates.into_iter().take(missing));
    }

    /// Returns why the other nodes wait, and when this can end. `None` if they may change.
    fn hold(
        &self,
        settings: &RolloutSettings,
        canary: CanarySettings,
        now: Timestamp,
    ) -> Option<(Hold, Option<Timestamp>)> {
        let owner = match &settings.pool {
            Some(pool) => format!("pool {pool}"),
            None => "the nodes without a pool".to_owned(),
        };
        let hold = |reason, text: String| Hold {
            reason,
            text: text.into(),
        };
        let keeps_spec =
            |node: &RolloutNode<'_>| node.change.is_none() || node.policy_hold.is_some();
        let failed = self.canaries.iter().find_map(|node| match &node.progress {
            CanaryProgress::Failed { reason } if keeps_spec(node) => Some((node.name, reason)),
            _ => None,
        });
        if let Some((node, reason)) = failed {
            let text = format!(
                "node {node} of {owner} changed first and has failed: {reason}. To continue, correct the policy, or remove the annotation {CANARY_NODES}"
            );
            return Some((hold(HoldReason::CanaryFailed, text), None));
        }
        // `None` if a canary is not ready.
        let ready_at = self.canaries.iter().map(|node| passes_at(node, canary));
        let ready_at: Option<Vec<Timestamp>> = ready_at.collect();
        let next = match ready_at.map(|times| times.into_iter().max()) {
            Some(None) => return None,
            Some(Some(at)) if at <= now => return None,
            Some(at) => at,
            None => {
                let working = self
                    .canaries
                    .iter()
                    .filter_map(|node| match &node.progress {
                        CanaryProgress::Working { fails_at } => *fails_at,
                        _ => None,
                    });
                working.min()
            }
        };
        let mut names = ShortList::default();
        names.extend(self.canaries.iter().map(|node| node.name));
        let text = format!(
            "the canaries of {owner} must be ready for {} before the others change: {}",
            format_duration(canary.ready_for),
            names.join(", ")
        );
        Some((hold(HoldReason::WaitingForCanary, text), next))
    }
}

/// Returns the time at which a canary has passed, or `None` while it is not ready.
fn passes_at(node: &RolloutNode<'_>, canary: CanarySettings) -> Option<Timestamp> {
    let mark = node.canary?;
    if !is_ready(node) {
        return None;
    }
    Some(after(mark.ready_since?, canary.ready_for).max(after(mark.since, READ_WITHIN)))
}

fn is_ready(node: &RolloutNode<'_>) -> bool {
    node.progress == CanaryProgress::Ready && node.change.is_none()
}

fn readiness_change(node: &RolloutNode<'_>) -> Option<MarkChange> {
    let was_ready = node.canary.is_some_and(|mark| mark.ready_since.is_some());
    match (was_ready, is_ready(node)) {
        (false, true) => Some(MarkChange::Ready),
        (true, false) => Some(MarkChange::NotReady),
        _ => None,
    }
}
