//! Stops a node that reboots in a loop, and keeps other nodes from beginning the same change.

use std::time::Duration;

use super::DrainController;
use crate::{
    api::event_reason::Reason,
    base::object::Cached,
    controllers::{
        ReconcileOutcome,
        shared::{NodeTable, reboot_events::read_reboot_events},
    },
    k8s::call::CallError as Error,
    rules::{
        drain::{
            DRAIN_COMPLETE,
            reboot_stop::{RebootStop, STOPPED, StopStep},
        },
        model::{Cluster, NodeSummary},
        rollout::{
            stored::{NodeStateSummary, WrittenState},
            terms::NodePhase,
        },
    },
};

/// The interval at which the controller lists the Events of a node in a loop. A boot takes longer.
const EVENT_CHECK: Duration = Duration::from_secs(5);

impl DrainController {
    /// Takes `DrainComplete` back when a node in a loop begins its next reboot. Only an Event shows
    /// this before the config daemon has started again.
    pub(super) async fn follow_reboots(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
    ) -> Result<ReconcileOutcome, Error> {
        if state.drain_progress() != Some(DRAIN_COMPLETE) || state.view().external {
            return Ok(ReconcileOutcome::Done);
        }
        let settings = self.cluster.read(Cluster::daemon_settings);
        let judged = self.table.get(name).filter(|it| {
            it.verdict.phase == NodePhase::RebootLoop && it.state.generation == state.generation
        });
        let Some(judged) = judged.filter(|_| !settings.disables_drain) else {
            return Ok(ReconcileOutcome::Done);
        };
        let since = judged
            .verdict
            .since
            .max(state.completed_drain().map(|it| it.at));
        let events = read_reboot_events(&self.client, &self.namespace, name).await?;
        let last = events.into_iter().filter_map(|(at, _)| at).max();
        if last.is_none() || last < since {
            return Ok(ReconcileOutcome::RequeueAfter(EVENT_CHECK));
        }
        let has_booted = !node.is_down && node.ready_changed_at > last;
        let stop = RebootStop::new(node, has_booted, settings);
        self.writer.reopen_drain(name, state, Some(stop)).await?;
        let note = format!("the node reboots in a loop, so {STOPPED}");
        self.events
            .record_step(name, state, Reason::RebootsStopped, &note);
        Ok(ReconcileOutcome::Done)
    }

    /// Keeps a node whose reboots the operator has stopped. Returns `None` once somebody has acted.
    pub(super) async fn follow_stop(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
    ) -> Result<Option<ReconcileOutcome>, Error> {
        let Some(stop) = state.reboot_stop() else {
            return Ok(None);
        };
        let judged = self.table.get(name);
        let is_looping = judged.is_none_or(|it| it.verdict.phase == NodePhase::RebootLoop);
        let settings = self.cluster.read(Cluster::daemon_settings);
        match stop.next_step(node, is_looping, settings) {
            StopStep::Wait => self.suspend_time_limit(name, state).await.map(Some),
            StopStep::Record(stop) => {
                self.writer.reopen_drain(name, state, Some(stop)).await?;
                Ok(Some(ReconcileOutcome::Done))
            }
            StopStep::Grant => Ok(None),
        }
    }
}

/// Returns another node that reboots in a loop with one of the policies or host settings of this
/// one.
pub(super) fn find_looping_node(
    table: &NodeTable,
    node: &str,
    own: &WrittenState,
) -> Option<Box<str>> {
    let (other, _) = table.failed().into_iter().find(|(name, other)| {
        let theirs = &other.state.written;
        let has_same_settings =
            own.policies.overlaps(&theirs.policies) || own.host.shares_setting(&theirs.host);
        **name != *node && other.verdict.phase == NodePhase::RebootLoop && has_same_settings
    })?;
    Some(other)
}
