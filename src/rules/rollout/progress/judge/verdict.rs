//! The verdict about a node: its phase, its facts and their text.

use std::{borrow::Cow, sync::Arc, time::Duration};

use jiff::Timestamp;

use super::loss::Loss;
use crate::{
    api::annotations::CANARY_SINCE,
    base::{text::ShortList, time::span},
    rules::{
        drain::reboot_stop::STOPPED,
        model::{NodeSummary, allocation::AllocationMode},
        rollout::{
            stored::NodeStateSummary,
            terms::{DaemonReport, DrainPhase, NodeMotion, NodePhase, NodeReadiness, OfferRecord},
        },
    },
};

/// The result of the judge. It changes only if something about the node has changed, so that
/// readers can compare it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeVerdict {
    pub(crate) phase: NodePhase,
    /// The beginning of the phase, or its last step.
    pub(crate) since: Option<Timestamp>,
    /// The report of the config daemon, without the parts that are about an earlier spec.
    pub(crate) report: DaemonReport,
    pub(crate) drain: DrainPhase,
    /// The config daemon should have read the spec by now, but has not.
    pub(crate) is_spec_unread: bool,
    /// The config daemon requests a drain, and VFs that the node had are gone.
    pub(crate) has_lost_vfs: bool,
    /// Somebody has uncordoned the drained node, so that a pause holds the rest of its drain.
    pub(crate) is_uncordoned: bool,
    /// The resources that the node has yet to offer.
    pub(crate) missing: Box<[Box<str>]>,
    /// The resources of which the node offers fewer VFs than it did.
    pub(crate) lost: Box<[Box<str>]>,
    pub(super) offers: Option<Arc<OfferRecord>>,
    /// The phase that counts in a trial. It ignores the losses that are older than the change.
    pub(super) trial_phase: NodePhase,
    /// The phase without a failure.
    pub(crate) activity: NodePhase,
    /// The resources of which the node has offered too few VFs for longer than their start takes.
    pub(crate) short: Box<[ShortResource]>,
    /// The phase with its facts, for users.
    pub(crate) text: Cow<'static, str>,
}

/// A resource of which a node offers fewer devices than it has VFs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ShortResource {
    pub(crate) resource: Box<str>,
    pub(crate) offered: u32,
    pub(crate) existing: u32,
}

/// Returns the resources that the node does not offer completely. Without `prefix`, any prefix
/// matches.
pub(crate) fn short_resources(
    node: &NodeSummary,
    state: &NodeStateSummary,
    prefix: Option<&str>,
) -> Vec<ShortResource> {
    state
        .vfs
        .iter()
        .filter_map(|(resource, existing)| {
            let offered = node.offered(prefix, resource)?;
            (offered < *existing).then(|| ShortResource {
                resource: resource.clone(),
                offered,
                existing: *existing,
            })
        })
        .collect()
}

/// Returns true if a canary has finished, but lacks a NIC. Only a person can tell if the change has
/// cost the NIC.
fn is_canary_without_nic(state: &NodeStateSummary, report: &DaemonReport) -> bool {
    matches!(report, DaemonReport::Differing(_))
        && state.written.canary.is_some()
        && state.has_report_gaps()
}

/// A phase with an unknown beginning counts as old.
pub(super) fn has_lasted(since: Option<Timestamp>, time: Duration, now: Timestamp) -> bool {
    since.is_none_or(|since| span(since, now) >= time)
}

impl NodeVerdict {
    /// Returns a verdict without the facts about the node.
    pub(crate) fn of_report(
        phase: NodePhase,
        since: Option<Timestamp>,
        report: DaemonReport,
        drain: DrainPhase,
    ) -> Self {
        let text = match (phase, &report, since) {
            (NodePhase::Failing, report, _) => match report.error() {
                Some("") => "the config daemon has failed".into(),
                Some(error) => format!("the config daemon has failed: {error}").into(),
                None => phase.text().into(),
            },
            (NodePhase::Stalled, report, Some(since)) => report.stalled_text(since).into(),
            (
                NodePhase::Differing | NodePhase::Incomplete,
                DaemonReport::Differing(difference),
                _,
            ) => format!("{}: {difference}", phase.text()).into(),
            _ => phase.text().into(),
        };
        Self {
            phase,
            since,
            report,
            drain,
            is_spec_unread: false,
            has_lost_vfs: false,
            is_uncordoned: false,
            missing: Box::default(),
            lost: Box::default(),
            offers: None,
            trial_phase: phase,
            activity: phase,
            short: Box::default(),
            text,
        }
    }

    /// Adds the facts about the node to the text. `lost_settings` are those for which the node has
    /// drained again.
    pub(super) fn add_facts(
        &mut self,
        node: &NodeSummary,
        state: &NodeStateSummary,
        lost_settings: Option<&str>,
    ) {
        self.is_uncordoned =
            self.drain == DrainPhase::Draining && state.is_reopened() && !node.is_cordoned();
        let text = &self.text;
        let details = &state.details;
        let differences = details.differences.as_deref();
        let with = |separator: &str, fact: Option<&str>| match fact {
            Some(fact) => Cow::from(format!("{text}{separator}{fact}")),
            None => text.clone(),
        };
        self.text = match self.phase {
            NodePhase::Reading => with(": ", differences),
            NodePhase::Failing if self.report.error().is_none() => with(": ", differences),
            NodePhase::RebootLoop if state.reboot_stop().is_some() => {
                format!("{text}, so {STOPPED}: {}", details.reboot_causes.remedy()).into()
            }
            NodePhase::RebootLoop => with(": ", Some(&details.reboot_causes.remedy())),
            NodePhase::DrainLoop => {
                // Prefer the differences in the report, because a new leader does not know the
                // settings that were lost earlier.
                let text = with(": ", differences.or(lost_settings));
                format!("{text}; stop the program that changes them, such as a network manager")
                    .into()
            }
            NodePhase::NotOffered => with(" ", Some(&self.missing.join(", "))),
            NodePhase::VfsLost | NodePhase::OfferLost => {
                let cause = match self.phase {
                    NodePhase::VfsLost => text,
                    _ => "the node offers no VFs while its drain is held",
                };
                let lacking: ShortList = state
                    .written
                    .resources
                    .iter()
                    .filter(|resource| node.offered(None, resource) == Some(0))
                    .collect();
                if lacking.is_empty() {
                    cause.to_owned().into()
                } else {
                    format!("{cause}, so pods cannot get {}", lacking.join(", ")).into()
                }
            }
            NodePhase::Configuring if state.canceled_daemon().is_some() => {
                "the operator restarts the config daemon, whose drain request can be outdated".into()
            }
            NodePhase::Stalled if state.canceled_daemon().is_some() => {
                with(", and ", Some("its deleted pod does not stop"))
            }
            NodePhase::Stalled if self.is_spec_unread => {
                with(", and ", Some("has not read the new settings"))
            }
            NodePhase::Stalled if is_canary_without_nic(state, &self.report) => format!(
                "{text}; if the change is not the cause, remove the annotation {CANARY_SINCE} of the node state"
            )
            .into(),
            NodePhase::WaitingForDrain | NodePhase::Draining | NodePhase::Moving => {
                match node.allocation().move_text() {
                    Some(moving) if self.report == DaemonReport::Applied => moving.into(),
                    Some(moving) if self.phase == NodePhase::Moving => {
                        format!("{moving}, and the config daemon has not finished").into()
                    }
                    _ if state.view().external => {
                        with(", ", Some("which is the job of the external drainer"))
                    }
                    _ => return,
                }
            }
            NodePhase::Offering | NodePhase::Ready => self.finished_text(node, state),
            _ => text.clone(),
        };
        if node.is_down && matches!(self.phase, NodePhase::Stalled | NodePhase::Failing) {
            self.text = format!("the node is NotReady, and {}", self.text).into();
        }
    }

    /// Adds the losses of the node. `can_fail` is false while something runs that can end them.
    pub(super) fn add_losses(&mut self, state: &NodeStateSummary, losses: &[Loss], can_fail: bool) {
        self.lost = losses.iter().map(|it| it.resource.clone()).collect();
        let is_old = |resource: &str| {
            let mut old = losses.iter().filter(|it| it.precedes_trial);
            old.any(|it| *it.resource == *resource)
        };
        if !self.missing.is_empty() && self.missing.iter().all(|it| is_old(it)) {
            self.trial_phase = NodePhase::Ready;
        }
        for loss in losses.iter().filter(|it| !it.precedes_trial) {
            if loss.is_late && can_fail && !self.trial_phase.is_failure() {
                self.trial_phase = NodePhase::OfferLost;
            } else if self.trial_phase == NodePhase::Ready {
                self.trial_phase = NodePhase::Offering;
            }
        }
        let late: Vec<&Loss> = losses.iter().filter(|it| it.is_late).collect();
        if late.is_empty() || !can_fail || self.phase.is_failure() {
            return;
        }
        let facts: ShortList = late.iter().map(|loss| loss.describe(state)).collect();
        // A held node does not get a deleted node state back.
        let way_out = if state.conditions.verdict.is_held() {
            "bring the VFs back, or let the rollout continue"
        } else if state.written.nics.has_external() {
            "bring the VFs back, or delete the SriovNetworkNodeState to accept fewer VFs, which \
             drains a node with externally managed NICs"
        } else {
            "bring the VFs back, or delete the SriovNetworkNodeState to accept fewer VFs"
        };
        self.phase = NodePhase::OfferLost;
        self.since = late.iter().map(|loss| loss.since).min();
        self.text = format!("{}; {way_out}", facts.join(", and ")).into();
    }

    /// Puts the renamed NICs before the text, because outputs shorten a long one.
    pub(super) fn add_renamed_nics(&mut self, state: &NodeStateSummary) {
        let renamed = state.renamed_nics().into_iter();
        let renamed: ShortList = renamed
            .map(|(old, new)| format!("{old} is now {new}"))
            .collect();
        if !renamed.is_empty() {
            let renamed = renamed.join(", ");
            self.text =
                format!("{renamed} (add the new name to pfNames), and {}", self.text).into();
        }
    }

    fn finished_text(&self, node: &NodeSummary, state: &NodeStateSummary) -> Cow<'static, str> {
        // After a boot, the report is older than the NICs, so it proves no settings.
        let mut text = match &*self.missing {
            [] => self.text.clone(),
            missing => format!("the node does not offer {} yet", missing.join(", ")).into(),
        };
        let mode = node.allocation().mode;
        if let Some(problem) = node.allocation_problem() {
            text = format!("{text}, and the node keeps {mode}: {problem}").into();
        } else if mode == AllocationMode::Dra {
            text = format!("{text}, and the node uses {mode}").into();
        }
        if !self.missing.is_empty() {
            return text;
        }
        if let Some(nics) = &state.details.without_link {
            text = format!("{text}, but {nics} has no link").into();
        } else if let Some(nics) = &state.details.without_guids {
            text = format!("{text}, but VFs of {nics} have no GUID").into();
        }
        text
    }

    /// Returns the text with the command that explains a failure.
    pub(crate) fn text_with_advice(&self, node: &str) -> Cow<'_, str> {
        if self.phase.is_failure() {
            format!("{}; see: kubectl sriov explain node/{node}", self.text).into()
        } else {
            Cow::from(&*self.text)
        }
    }

    /// Returns the text with its advice, and with the hold that keeps the node in its phase.
    pub(crate) fn text_with_hold(&self, node: &str, hold: Option<&str>) -> Cow<'_, str> {
        let text = self.text_with_advice(node);
        match hold {
            // The hold comes first, because outputs shorten a long error.
            Some(hold) => format!("{hold}, and {text}").into(),
            None => text,
        }
    }

    /// Returns true if the holds and the conditions count the node: it runs the config daemon, or a
    /// rollout waits for its return.
    pub(crate) fn is_in_rollout(&self) -> bool {
        self.phase != NodePhase::Unselected
    }

    /// Returns true if a node with VFs or with work is NotReady, and no reboot explains this.
    pub(crate) fn is_missed(&self, state: &NodeStateSummary) -> bool {
        match self.activity {
            NodePhase::Down => state.written.configures || self.drain != DrainPhase::Idle,
            activity => activity == NodePhase::Interrupted,
        }
    }

    /// Returns true if the operator begins the drain of the node only after the node is back.
    pub(crate) fn awaits_return(&self, node: &NodeSummary, state: &NodeStateSummary) -> bool {
        node.is_unreachable && self.drain == DrainPhase::Requested && !state.view().external
    }

    /// Returns true if the phase has had no step for this time.
    pub(crate) fn has_lasted(&self, time: Duration, now: Timestamp) -> bool {
        has_lasted(self.since, time, now)
    }

    /// Returns the readiness of the NICs. Only a policy needs its resource too.
    pub(crate) fn readiness(&self) -> NodeReadiness {
        let motion = match self.phase {
            NodePhase::Offering | NodePhase::Ready => NodeMotion::Ready,
            NodePhase::Failing if matches!(self.report, DaemonReport::InProgress(Some(_))) => {
                NodeMotion::Progressing
            }
            phase if phase.is_progressing() => NodeMotion::Progressing,
            _ => NodeMotion::Stopped,
        };
        NodeReadiness {
            motion,
            is_degraded: self.phase.is_failure(),
            is_begun: match self.drain {
                DrainPhase::Idle => matches!(self.report, DaemonReport::InProgress(_)),
                // An administrator can also hold a drain that has not begun.
                drain => drain.has_begun() && !self.is_uncordoned,
            },
        }
    }
}
