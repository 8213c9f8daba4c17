//! Keeps the drains apart from the work of people and other programs that cordon nodes.

use std::time::Duration;

use super::{DrainController, machine_pools::PoolPause};
use crate::{
    api::event_reason::Reason,
    base::{object::Cached, time},
    k8s::call::CallError as Error,
    rules::{
        drain::{CordonAction, DRAIN_REQUIRED, DrainRequest, foreign_cordon::describe_reboot_wait},
        model::NodeSummary,
        rollout::{
            stored::NodeStateSummary,
            terms::{NodeWait, WaitReason},
        },
    },
};

/// The interval at which the controller lists the pods of a node that somebody else may be
/// draining.
const POD_CHECK: Duration = Duration::from_secs(15);
const POOL_UPDATE: &str = "the node is cordoned while its MachineConfigPool is being updated, so \
    its reboot waits for the end of that update";

/// The effect of a foreign cordon on a request of its node.
#[derive(Default)]
pub(super) struct CordonEffect {
    pub(super) wait: Option<NodeWait>,
    pub(super) needs_no_place: bool,
    pub(super) check_after: Option<Duration>,
}

impl DrainController {
    /// Returns true if a foreign cordon forbids the reboot of a node.
    pub(super) fn forbids_reboot(&self, name: &str) -> bool {
        self.caches.nodes.wait_for_subscribers();
        self.caches.states.wait_for_subscribers();
        self.caches.budget(|budget| budget.forbids_reboot(name))
    }

    /// Returns true if somebody has switched a node off under their cordon, as for a repair. Its
    /// drain would stop the pool until the node is back.
    pub(super) fn is_parked_and_off(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &NodeStateSummary,
    ) -> bool {
        node.is_unreachable
            && node.allocation().step.is_none()
            && state.drain_request(Some(node)) == Some(DRAIN_REQUIRED)
            && self.caches.budget(|budget| budget.has_foreign_cordon(name))
    }

    pub(super) async fn find_cordon_effect(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &NodeStateSummary,
        request: DrainRequest,
    ) -> Result<CordonEffect, Error> {
        let mut effect = CordonEffect::default();
        if node.foreign_cordon().is_none() {
            return Ok(effect);
        }
        let update = self.machine_pools.find_update(name, node).await?;
        if request == DrainRequest::Drain && !self.expects_reboot(node, state) {
            effect.needs_no_place =
                update.is_none() && !self.read_vf_pods(name, node, state).await?.can_evict;
            effect.check_after = (!effect.needs_no_place).then_some(POD_CHECK);
        } else if self.forbids_reboot(name) {
            effect.wait = Some(match update {
                None => NodeWait::new(WaitReason::ForeignCordon, describe_reboot_wait(name, name)),
                Some(PoolPause::Blocked(note)) => NodeWait::new(WaitReason::DrainBlocked, note),
                Some(_) => NodeWait::new(WaitReason::MachinePoolUpdate, POOL_UPDATE),
            });
        }
        Ok(effect)
    }

    /// Removes `cordoned-by` from a node whose drain has not begun, unless that annotation hands a
    /// cordon over. Returns true if the Node has changed.
    pub(super) async fn refuse_hand_over(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
    ) -> Result<bool, Error> {
        if !node.is_cordoned_by_operator() {
            return Ok(false);
        }
        // Without a cordon, the annotation would make the next foreign one look like ours.
        if node.is_cordoned() {
            if self.machine_pools.find_update(name, node).await?.is_none() {
                return Ok(false);
            }
            let note = "the operator takes no cordon over while the MachineConfigPool of the node \
                is being updated";
            self.events
                .record_cause(name, state, Reason::DrainWaiting, note);
        }
        self.writer
            .end_cordon(name, node, CordonAction::Forget)
            .await?;
        Ok(true)
    }

    /// Leaves a node uncordoned if somebody has uncordoned it after its drain, and a pause holds
    /// it. The node still counts toward `maxUnavailable`. Returns true for such a node.
    pub(super) async fn stays_uncordoned(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
    ) -> Result<bool, Error> {
        if !state.is_reopened() || node.is_cordoned() {
            return Ok(false);
        }
        let (hold, _) = self.caches.hold(name, state, time::now());
        let Some(pause) = hold.filter(|it| it.reason.is_pause()) else {
            return Ok(false);
        };
        if node.is_cordoned_by_operator() {
            self.writer
                .end_cordon(name, node, CordonAction::Forget)
                .await?;
        }
        self.records.with(name, |it| it.evictions = None);
        self.events.record_wait(name, state, &pause, &pause.text);
        Ok(true)
    }
}
