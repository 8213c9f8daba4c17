//! The facts about a node on which its next step depends.

use std::{sync::Arc, time::Duration};

use jiff::Timestamp;

use crate::{
    api::SriovNetworkNodeStateSpec,
    base::text::ShortList,
    rules::{
        drain::{
            CordonExemption, DRAIN_REQUIRED, DrainDenial, DrainRequest, DrainStep, NodeDrainView,
            TimeLimit, find_next_step, pause::PoolPause, protocol::has_drain_request,
        },
        model::{
            NodeSummary, allocation::NodeAllocation, daemon_settings::DaemonSettings,
            drain_timeout::TimeoutAction,
        },
        node::config_daemon::ReportedNode,
        rollout::{
            drain_decision::drain_request::PendingRequest,
            stored::NodeStateSummary,
            terms::{NodePhase, NodeWait},
        },
    },
};

/// The facts that the caches have, and the answers so far.
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct DrainFacts<'a> {
    pub(crate) name: &'a str,
    /// The Node, its node state and the history of its request.
    pub(crate) request: PendingRequest<'a>,
    pub(crate) resource_prefix: &'a str,
    /// The phase of the node, if it is judged.
    pub(crate) phase: Option<NodePhase>,
    /// The phase is about the present spec.
    pub(crate) is_spec_judged: bool,
    /// The beginning of a loop of reboots for the present spec.
    pub(crate) loops_since: Option<Option<Timestamp>>,
    /// A new config has no config daemon yet.
    pub(crate) awaits_config_daemon: bool,
    /// Kubernetes will delete the node state, because its config is deleted.
    pub(crate) has_deleted_owner: bool,
    pub(crate) is_only_node: bool,
    /// The Node is younger than the progress timeout.
    pub(crate) is_young: bool,
    pub(crate) has_foreign_cordon: bool,
    /// This leader has seen the cordon without `cordoned-by`.
    pub(crate) was_cordon_foreign: bool,
    /// The node has a foreign cordon, and has not joined with it.
    pub(crate) forbids_reboot: bool,
    /// The pool that the node has left during its drain.
    pub(crate) left_pool: Option<Arc<str>>,
    pub(crate) answers: Answers,
}

/// A fact that is too costly for each reconcile, or that is the result of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Inquiry {
    Hold,
    Pods,
    PoolUpdate,
    Evidence,
    NewLeader,
    Comparison,
    /// The time limit of the pool, counted from this time.
    TimeLimit(Option<Timestamp>),
    LastReboot,
    Move,
    /// Checks if a cordon counts in the pool of the node.
    Cordons,
    /// Claims a share of the budget.
    Claim(CordonExemption),
    /// Checks if the budget still allows the share of the node.
    Share(CordonExemption),
    /// Lets new lists confirm that nothing holds the drain.
    Lists,
    /// Pauses the MachineConfigPool.
    Pause,
    /// Cordons the node if necessary, and evicts its pods.
    Evictions(DrainRequest, Option<TimeoutAction>),
}

/// The answer to each [`Inquiry`] that the controller has carried out.
#[derive(Default)]
pub(crate) struct Answers {
    /// The hold of the drain, and the delay after which a hold can change by itself.
    pub(crate) hold: Option<(Option<NodeWait>, Option<Duration>)>,
    pub(crate) pods: Option<VfPods>,
    /// The wait for an update of the MachineConfigPool.
    pub(crate) pool_update: Option<Option<PoolPause>>,
    /// The whole report and the spec, unless the node state is gone.
    pub(crate) evidence: Option<Option<(ReportedNode, SriovNetworkNodeStateSpec)>>,
    /// The delay until a new leader may decide.
    pub(crate) new_leader: Option<Option<Duration>>,
    pub(crate) comparison: Option<Comparison>,
    /// The limit, and the time that is left.
    pub(crate) time_limit: Option<Option<(TimeLimit, Duration)>>,
    pub(crate) last_reboot: Option<Option<Timestamp>>,
    pub(crate) moving: Option<MoveAnswer>,
    pub(crate) has_cordons: Option<bool>,
    pub(crate) share: Option<Result<(), DrainDenial>>,
    /// `Some(None)` if the lists have failed.
    pub(crate) is_confirmed: Option<Option<bool>>,
    pub(crate) pause: Option<PoolPause>,
    pub(crate) evictions: Option<EvictionProgress>,
}

/// The work of the controller of policies on a node, and on its neighbors.
#[derive(Default)]
pub(crate) struct Comparison {
    /// The node may get another spec in a moment, for example after a revert.
    pub(crate) is_running: bool,
    /// The node may have a change that is not in its node state yet.
    pub(crate) has_change: bool,
    /// The wait of that change, or of the drain.
    pub(crate) hold: Option<NodeWait>,
    pub(crate) has_unread_spec: bool,
    /// A node that reboots in a loop with the same settings.
    pub(crate) looping_node: Option<Box<str>>,
}

impl Comparison {
    /// Returns true if a node that is handed over gets another spec in a moment.
    pub(super) fn awaits_spec(&self) -> bool {
        self.has_change && self.hold.as_ref().is_none_or(NodeWait::is_window)
    }
}

/// The pods that use or offer the VFs of a node.
#[derive(Default)]
pub(crate) struct VfPods {
    /// The pods with a VF.
    pub(crate) users: ShortList,
    /// True if a drain evicts at least one of the pods in `users`.
    pub(crate) can_evict: bool,
    /// True if a drain for a reboot evicts at least one pod.
    pub(crate) can_evict_any: bool,
    /// The name of a pod of the device plugin or of the driver.
    pub(crate) program: Option<Box<str>>,
}

/// The history of a move.
#[derive(Clone, Copy)]
pub(crate) struct MoveAnswer {
    /// The step that this leader has seen before.
    pub(crate) last_step: Option<NodeAllocation>,
    /// The phase has lasted for the progress timeout.
    pub(crate) is_late: bool,
}

/// The progress of the evictions of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum EvictionProgress {
    /// The operator does not know the pods yet.
    Listing,
    /// All pods have stopped.
    Done,
    /// Some pods are left, or the pods cannot be listed.
    Waiting {
        /// The reason why pods do not stop, if a user may have to do something.
        reason: Option<String>,
        /// The time until the next attempt.
        again: Duration,
    },
}

/// Returns true if the config daemon will reboot the drained node, whatever it has requested. Its
/// request can be older than the spec or the config.
pub(crate) fn expects_reboot(
    node: &NodeSummary,
    state: &NodeStateSummary,
    settings: DaemonSettings,
) -> bool {
    let has_work = state.is_in_progress || has_drain_request(node.daemon_request());
    // The drain of a move does not wait for the request of the config daemon, and the operator
    // cannot cancel it. So a possible reboot counts too.
    let is_unasked =
        node.allocation().step.is_some() && state.details.reboot_causes.is_possible(settings);
    has_work && (is_unasked || state.details.pending_reboot.is_expected(settings))
}

impl<'a> DrainFacts<'a> {
    pub(super) fn objects(&self) -> (&'a NodeSummary, &'a NodeStateSummary) {
        (self.request.node, self.request.state)
    }

    /// Returns the step that the annotations alone ask for.
    pub(super) fn protocol_step(&self) -> DrainStep<'a> {
        let (node, state) = self.objects();
        let wanted = match node.daemon_request() {
            Some(_) => state.drain_request(Some(node)),
            None => node.drain_request(),
        };
        let view = NodeDrainView {
            wanted,
            ..node.view()
        };
        find_next_step(view, Some(state.view()))
    }

    pub(super) fn expects_reboot(&self) -> bool {
        let (node, state) = self.objects();
        expects_reboot(node, state, self.request.settings)
    }

    /// Returns true if somebody has switched a node off under their cordon, as for a repair. Its
    /// drain would stop the pool until the node is back.
    pub(super) fn is_parked_and_off(&self) -> bool {
        let (node, state) = self.objects();
        node.is_unreachable
            && node.allocation().step.is_none()
            && state.drain_request(Some(node)) == Some(DRAIN_REQUIRED)
            && self.has_foreign_cordon
    }

    pub(super) fn is_handed_over(&self) -> bool {
        let (node, state) = self.objects();
        state.is_handed_over(node, self.request.settings)
    }

    /// Returns true if a drain for this request leaves the pods without VFs on the node.
    pub(super) fn is_partial(&self, kind: DrainRequest) -> bool {
        kind == DrainRequest::Drain && !self.expects_reboot()
    }

    pub(super) fn comparison(&self) -> Result<&Comparison, Inquiry> {
        self.answers.comparison.as_ref().ok_or(Inquiry::Comparison)
    }

    pub(super) fn pods(&self) -> Result<&VfPods, Inquiry> {
        self.answers.pods.as_ref().ok_or(Inquiry::Pods)
    }

    pub(super) fn pool_update(&self) -> Result<Option<&PoolPause>, Inquiry> {
        let answer = self.answers.pool_update.as_ref();
        answer.map(Option::as_ref).ok_or(Inquiry::PoolUpdate)
    }

    pub(super) fn time_limit(
        &self,
        since: Option<Timestamp>,
    ) -> Result<Option<&(TimeLimit, Duration)>, Inquiry> {
        let answer = self.answers.time_limit.as_ref();
        answer.map(Option::as_ref).ok_or(Inquiry::TimeLimit(since))
    }
}
