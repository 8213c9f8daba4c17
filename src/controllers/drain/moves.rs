//! Takes a drained node through the steps of its move between the device plugin and the DRA driver.

use std::time::Duration;

use super::{DrainController, vf_pods::VfPods};
use crate::{
    api::{DEVICE_PLUGIN_LABEL, event_reason::Reason},
    base::{object::Cached, time},
    controllers::ReconcileOutcome,
    k8s::call::CallError as Error,
    rules::{
        drain::{DRAIN_COMPLETE, IDLE},
        model::{NodeSummary, allocation::MoveStep},
        rollout::{
            change::moves::{MoveFacts, MoveWait, allocation_patch, next_step},
            stored::NodeStateSummary,
            terms::DaemonReport,
        },
    },
};

/// The delay between two lists of the pods of a node.
const DELAY: Duration = Duration::from_secs(3);
/// The delay between two lists if the move waits for a user.
const BLOCKED_DELAY: Duration = Duration::from_secs(10);

/// Returns true if the move of a node can go on, because the node is drained and its config daemon
/// does not use the drain.
pub(super) fn can_move(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    node.allocation().step.is_some()
        && node.daemon_request() == Some(IDLE)
        && state.drain_progress() == Some(DRAIN_COMPLETE)
        && state.written.keep_until.is_none()
}

/// Returns true if the config daemon uses the drain of a move.
fn is_daemon_working(state: &NodeStateSummary, is_late: bool) -> bool {
    match state.report {
        DaemonReport::InProgress(_) | DaemonReport::Failed(_) => true,
        // A spec can need a reboot although the NICs have its settings.
        DaemonReport::Applied => !is_late && state.drain_request(None).is_some(),
        // An idle config daemon does not correct each detail of its report.
        _ => !is_late || state.lacks_vfs(),
    }
}

impl DrainController {
    pub(super) async fn continue_move(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
    ) -> Result<ReconcileOutcome, Error> {
        self.records.with(name, |it| it.evictions = None);
        let allocation = node.allocation();
        let pods = match allocation.step {
            Some(MoveStep::Start) => VfPods::default(),
            _ => self.read_vf_pods(name, node, state).await?,
        };
        let last_step = self
            .records
            .with(name, |it| it.move_step.replace(allocation));
        // Pods can have come since the drain. Those that come back again and again must not be
        // evicted without end.
        if allocation.step == Some(MoveStep::Drain)
            && pods.can_evict
            && (last_step != Some(allocation) || !node.is_cordoned())
        {
            self.writer.start_drain(name, state).await?;
            return Ok(ReconcileOutcome::Done);
        }
        let existing = state.vfs.iter().filter(|(_, count)| *count > 0);
        let offered = existing
            .filter_map(|(resource, _)| node.offered(Some(&self.resource_prefix), resource));
        let is_late = self
            .table
            .get(name)
            .is_some_and(|node| node.verdict.has_lasted(self.progress_timeout, time::now()));
        let facts = MoveFacts {
            label: node.labels.get(DEVICE_PLUGIN_LABEL),
            has_users: !pods.users.is_empty(),
            has_program: pods.program.is_some(),
            offers_any: offered.clone().any(|count| count > 0),
            offers_all: offered.clone().all(|count| count > 0),
            is_daemon_working: is_daemon_working(state, is_late),
            is_late,
        };
        let wait = match next_step(allocation, facts) {
            Ok(next) => {
                let patch = allocation_patch(allocation, next);
                if next.step.is_none() && facts.is_daemon_working {
                    // Keep the drain, because its end would let the next node fail in the same way.
                    self.writer
                        .hand_over_drain(name, node, state, patch)
                        .await?;
                } else {
                    self.writer.annotate_node(name, node, patch).await?;
                }
                let note = next
                    .move_text()
                    .unwrap_or_else(|| format!("the node uses {}", next.mode));
                self.events
                    .record_step(name, state, Reason::NodeMoving, &note);
                return Ok(ReconcileOutcome::Done);
            }
            Err(wait) => wait,
        };
        if wait != MoveWait::Users && !facts.is_late {
            // Clear an earlier obstacle, because the write that ended it can have lost its answer.
            self.events.unblock(name);
            return Ok(ReconcileOutcome::RequeueAfter(DELAY));
        }
        let mode = allocation.mode;
        let target = allocation.target();
        let cause = match wait {
            MoveWait::Users => format!(
                "these pods have VFs, and the drain does not remove them: {}",
                pods.users.join(", ")
            ),
            MoveWait::OldProgram => format!(
                "the pod {} of {mode} does not stop",
                pods.program.unwrap_or_default()
            ),
            MoveWait::OldOffer => format!("{mode} has stopped, but the node still offers its VFs"),
            MoveWait::NewOffer => {
                format!("{mode} does not offer the VFs; see: kubectl sriov explain node/{name}")
            }
        };
        let note = format!("the move to {target} waits, because {cause}");
        self.events
            .record_cause(name, state, Reason::DrainBlocked, &note);
        Ok(ReconcileOutcome::RequeueAfter(BLOCKED_DELAY))
    }
}
