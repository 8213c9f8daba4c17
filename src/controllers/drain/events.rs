//! Records Events about the drains of nodes, and remembers which nodes cannot drain.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::ObjectReference;
use tracing::info;

use super::key::{BATCH_DELAY, DrainKey};
use crate::{
    api::{annotations::RESTART_AFTER_DRAIN, event_reason::Reason},
    base::{object::Cached, text::ShortList},
    controllers::{
        ControllerContext, NodeDelays, Queue,
        writes::calls::{NODE_STATE, ResourceRef},
    },
    k8s::events::Events,
    rules::rollout::{
        progress::tracker::RolloutEvent,
        stored::NodeStateSummary,
        terms::{NodeWait, WaitReason},
    },
};

/// The number of pods that a warning names.
const LISTED_PODS: usize = 10;

/// Records Events about node states.
pub(crate) struct DrainEvents {
    events: Events,
    namespace: String,
    queue: Queue<DrainKey>,
    delays: NodeDelays,
}

impl DrainEvents {
    pub(crate) fn new(context: &ControllerContext, queue: &Queue<DrainKey>) -> Self {
        context.delays.record(RolloutEvent::DrainsRestarted);
        Self {
            events: context.events.clone(),
            namespace: context.caches.namespace().to_owned(),
            queue: queue.clone(),
            delays: context.delays.clone(),
        }
    }

    /// Records a step of the drain that has just happened.
    pub(crate) fn record_step(
        &self,
        node: &str,
        state: &Cached<NodeStateSummary>,
        reason: Reason,
        note: &str,
    ) {
        info!(node, ?reason, note, "the drain has advanced");
        self.unblock(node);
        let about = self.reference(node, state);
        self.events.publish(&about, reason, note);
        if reason == Reason::DrainEnded {
            // The next drain gets its own Events, even for the same cause.
            for cause in [
                Reason::DrainBlocked,
                Reason::DrainWaiting,
                Reason::PodsNotDrained,
                Reason::PodsNotRestarted,
            ] {
                self.events.publish_current(&about, cause, &[""; 0]);
            }
        }
    }

    /// Records why a drain waits. Call this at each reconcile. The Event gets `note`, which can
    /// change more often than the wait.
    pub(crate) fn record_wait(
        &self,
        node: &str,
        state: &Cached<NodeStateSummary>,
        wait: &NodeWait,
        note: &str,
    ) {
        // The controller of policies records the holds.
        let own = Some(wait).filter(|it| it.reason.is_of_drain());
        self.set_wait(node, own);
        let reason = match own {
            Some(wait) if wait.reason.needs_repair() => Reason::DrainBlocked,
            _ => Reason::DrainWaiting,
        };
        let about = self.reference(node, state);
        self.events.publish_current(&about, reason, &[note]);
    }

    /// Records why a node waits or makes no progress. Call this at each reconcile.
    pub(crate) fn record_cause(
        &self,
        node: &str,
        state: &Cached<NodeStateSummary>,
        reason: Reason,
        note: &str,
    ) {
        if !matches!(reason, Reason::NodeStalled | Reason::DevicePluginWaiting) {
            let blocked = NodeWait::new(WaitReason::DrainBlocked, note);
            self.set_wait(node, (reason == Reason::DrainBlocked).then_some(&blocked));
        }
        let about = self.reference(node, state);
        self.events.publish_current(&about, reason, &[note]);
    }

    /// Warns about the pods that can have VFs while the config daemon changes the NICs.
    pub(super) fn record_remaining_users(
        &self,
        node: &str,
        state: &Cached<NodeStateSummary>,
        pods: &BTreeSet<String>,
    ) {
        if pods.is_empty() {
            return;
        }
        let mut names = ShortList::new(LISTED_PODS);
        for pod in pods {
            names.add(|| pod.clone());
        }
        let note = format!(
            "these pods stay on the drained node or return to it, and can lose their VFs: {}. After \
             the drain, delete those that kubectl sriov explain node/{node} names. The operator \
             deletes no static pod, no pod without a controller, and none with the annotation \
             {RESTART_AFTER_DRAIN}=false",
            names.join(", ")
        );
        let about = self.reference(node, state);
        self.events
            .publish_current(&about, Reason::PodsNotDrained, &[note]);
    }

    /// Records that the node can drain, or does not need to.
    pub(crate) fn unblock(&self, node: &str) {
        self.set_wait(node, None);
    }

    /// Records the invalid annotations of a pool. Call this at each change.
    pub(crate) fn record_errors(&self, pool: &ObjectReference, errors: &[String]) {
        self.events
            .publish_current(pool, Reason::InvalidDrainTimeout, errors);
    }

    fn reference(&self, node: &str, state: &Cached<NodeStateSummary>) -> ObjectReference {
        ResourceRef::new(NODE_STATE, &self.namespace, node, &state.uid).for_events()
    }

    fn set_wait(&self, node: &str, wait: Option<&NodeWait>) {
        let next = self.delays.record(RolloutEvent::DrainWaits { node, wait });
        if !next.outdated_status.is_empty() {
            self.queue.add_after(DrainKey::Conditions, BATCH_DELAY);
        }
    }
}
