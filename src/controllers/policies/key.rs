//! The keys of the controller, and a queue that tells the tracker of the rollout which nodes wait
//! for a reconcile.

use std::time::Duration;

use crate::{
    controllers::{ControllerInputs, NodeDelays, Queue, ReconcileOutcome},
    k8s::cache::{Cache, CacheChange},
    rules::rollout::progress::tracker::{ReconcileStep, RolloutEvent, RolloutTracker},
};

/// The time for which the controller collects changes before it decides.
pub(super) const BATCH_DELAY: Duration = Duration::from_secs(1);

/// The subject of a reconcile.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum PolicyKey {
    /// All nodes and policies. The reconcile adds a key for each of them.
    All,
    /// A policy. The reconcile records the parts that have no effect.
    Policy(Box<str>),
    /// A node, or the node state of a deleted node.
    Node(Box<str>),
    /// The nodes whose changes wait. The reconcile decides which of them may change.
    Rollout,
}

/// The queue of the controller.
#[derive(Clone)]
pub(super) struct PolicyQueue {
    queue: Queue<PolicyKey>,
    delays: NodeDelays,
}

impl PolicyQueue {
    pub(super) fn new(queue: &Queue<PolicyKey>, delays: &NodeDelays) -> Self {
        Self {
            queue: queue.clone(),
            delays: delays.clone(),
        }
    }

    /// Calls `on_change` with this queue for each change of a cache.
    pub(super) fn watch<T: Send + Sync + 'static>(
        &self,
        inputs: &mut ControllerInputs<PolicyKey>,
        cache: Cache<T>,
        on_change: impl Fn(&CacheChange<'_, T>, &Self) + Send + Sync + 'static,
    ) -> Cache<T> {
        let queue = self.clone();
        inputs.watch(cache, move |change, _| on_change(change, &queue))
    }

    /// Makes a key due now.
    pub(super) fn add(&self, key: PolicyKey) {
        self.record_step(&key, ReconcileStep::Queued);
        self.queue.add(key);
    }

    /// Reconciles the nodes that wait for something that is missing.
    pub(super) fn add_waiting(&self) {
        for node in self.delays.read(RolloutTracker::with_absence) {
            self.add(PolicyKey::Node(node));
        }
    }

    /// Reconciles the nodes that wait for a change of a policy. No version of the policy selects
    /// those that wait to lose it.
    pub(super) fn add_waiting_for(&self, policy: &str) {
        for node in self.delays.read(|it| it.waiting_for_policy(policy)) {
            self.add(PolicyKey::Node(node));
        }
    }

    /// Returns the outcome of a reconcile that has not compared its node. The node stays pending.
    pub(super) fn postpone(&self, node: &str, delay: Duration) -> ReconcileOutcome {
        self.record_step(&PolicyKey::Node(node.into()), ReconcileStep::Queued);
        ReconcileOutcome::RequeueAfter(delay)
    }

    /// Like [`Self::postpone`], for a node whose lists queue its next reconcile.
    pub(super) fn await_lists(&self, node: &str) -> ReconcileOutcome {
        self.record_step(&PolicyKey::Node(node.into()), ReconcileStep::Queued);
        ReconcileOutcome::Done
    }

    /// Lets the holds decide after [`BATCH_DELAY`].
    pub(super) fn decide_soon(&self) {
        self.decide_after(BATCH_DELAY);
    }

    pub(super) fn decide_after(&self, delay: Duration) {
        self.queue.add_after(PolicyKey::Rollout, delay);
    }

    /// Records a step of a reconcile that can change node states.
    pub(super) fn record_step(&self, key: &PolicyKey, step: ReconcileStep) {
        let node = match key {
            PolicyKey::All => None,
            PolicyKey::Node(name) => Some(&**name),
            PolicyKey::Policy(_) | PolicyKey::Rollout => return,
        };
        self.record(RolloutEvent::Reconcile { node, step });
    }

    /// Records an event of the rollout, and adds the keys that it causes.
    pub(super) fn record(&self, event: RolloutEvent<'_>) {
        let next = self.delays.record(event);
        for node in next.released {
            self.queue.add(PolicyKey::Node(node));
        }
        if next.needs_decision {
            self.decide_soon();
        }
    }
}
