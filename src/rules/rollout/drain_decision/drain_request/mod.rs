//! Decides what happens to a drain request: the drain begins, the request waits for a named reason,
//! or the operator cancels it.
//!
//! The controller of drains carries the decision out. A cancellation never decides that a node is
//! configured. It makes a new config daemon compare the node, which asks again if it needs the
//! drain.

pub(crate) mod cause;

use crate::{
    api::SriovNetworkNodeStateSpec,
    rules::{
        drain::{
            DrainDenial, DrainRequest, REBOOT_REQUIRED, TimeLimit, protocol::has_drain_request,
        },
        model::{NodeSummary, daemon_settings::DaemonSettings},
        node::config_daemon::{ReportedNode, is_reboot_certain},
        rollout::{
            stored::NodeStateSummary,
            terms::{NodeWait, WaitReason},
        },
    },
};

/// The answer to a request whose drain has not cordoned the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RequestDecision {
    Begin,
    Wait(RequestWait),
    /// The operator restarts the config daemon, and resets the request.
    Cancel,
}

/// The reason why a request waits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RequestWait {
    /// A cancellation waits for the end of the old config daemon.
    Canceling,
    /// The report confirms a request for a reboot that may be outdated, and the operator has yet to
    /// remove the annotation `drain-doubt`.
    Confirming,
    /// The Node has the request, but the node state lacks it.
    Incomplete,
    /// The operator has given up the last drain, and tries again after this limit.
    GivenUp(TimeLimit),
    /// A wait of the table, which can last.
    Held(NodeWait),
    /// The operator compares the node with the policies.
    Comparison,
    /// The config daemon may not know the newest spec.
    NewSpec,
    Pool(DrainDenial),
}

/// The text for [`WaitReason::NodeUnreachable`].
pub(crate) const UNREACHABLE: &str =
    "the drain begins when the node is back, and other nodes drain meanwhile";
/// The way out for a node that waits for its drain without VFs.
pub(crate) const HIGHER_LIMIT: &str = "raise spec.maxUnavailable of the pool, or create a pool \
    with a higher one, because the pods of another drain can need these VFs";

/// A node with a request.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct PendingRequest<'a> {
    pub(crate) node: &'a NodeSummary,
    pub(crate) state: &'a NodeStateSummary,
    pub(crate) settings: DaemonSettings,
    pub(crate) is_uninstalled: bool,
    /// True if the spec or the settings of the config daemon are newer than the request, although
    /// the node state does not say so.
    pub(crate) is_outdated: bool,
    /// True if VFs that the node had are gone, for example after a reboot by another program.
    pub(crate) has_lost_vfs: bool,
    /// True if the node has booted since the last cancellation.
    pub(crate) has_booted: bool,
    /// The whole report and the spec. Only a doubtful request for a reboot needs them.
    pub(crate) evidence: Option<(&'a ReportedNode, &'a SriovNetworkNodeStateSpec)>,
}

/// The causes of a wait that lie outside the Node and its node state.
#[derive(Clone, Debug, Default)]
pub(crate) struct RequestObstacles {
    /// The time limit, if it has not passed again since the operator gave up the last drain.
    pub(crate) given_up: Option<TimeLimit>,
    pub(crate) hold: Option<NodeWait>,
    pub(crate) is_comparing: bool,
    pub(crate) has_unread_spec: bool,
    /// A node that reboots in a loop with the same settings.
    pub(crate) looping_node: Option<Box<str>>,
    /// The wait of a reboot for the end of a foreign cordon.
    pub(crate) cordon: Option<NodeWait>,
    /// True if somebody else has cordoned the node, no pod has a VF, and the drain would not
    /// reboot the node. Such a drain takes nothing from the pool.
    pub(crate) needs_no_place: bool,
}

/// Decides about a request. `find_place` checks `maxUnavailable`. It is called only if nothing else
/// delays the drain, so that a node which waits for another reason does not count toward it.
pub(crate) fn decide_request(
    request: &PendingRequest<'_>,
    mut obstacles: RequestObstacles,
    find_place: impl FnOnce() -> Result<(), DrainDenial>,
) -> RequestDecision {
    let (cordon, needs_no_place) = (obstacles.cordon.take(), obstacles.needs_no_place);
    let is_obstacle = |denial: &DrainDenial| !(needs_no_place && denial.is_full());
    let wait = if request.is_uninstalled {
        let text = "the drain waits, because the SriovOperatorConfig is deleted";
        RequestWait::Held(NodeWait::new(WaitReason::Uninstalled, text))
    } else if request.state.canceled_daemon().is_some() {
        RequestWait::Canceling
    } else if request.is_doubtful() {
        if !request.is_confirmed() {
            return RequestDecision::Cancel;
        }
        RequestWait::Confirming
    } else if request.state.lacks_request(request.node) {
        RequestWait::Incomplete
    } else if let Some(wait) = obstacles.first(request.kind()) {
        wait
    } else if request.node.is_unreachable {
        RequestWait::Held(NodeWait::new(WaitReason::NodeUnreachable, UNREACHABLE))
    } else if let Some(cordon) = cordon {
        // The other program can wait for VFs, and its own reboot may have been enough for them.
        if cordon.reason == WaitReason::ForeignCordon && request.is_older_than_boot() {
            return RequestDecision::Cancel;
        }
        RequestWait::Held(cordon)
    } else if let Some(denial) = find_place().err().filter(is_obstacle) {
        // The other drains can wait for pods that need the VFs of this node.
        if denial.is_full() && request.is_for_lost_vfs() {
            return RequestDecision::Cancel;
        }
        RequestWait::Pool(denial)
    } else if request.is_only_for_unbound_vfs() {
        // This comes last, so that the VFs have as much time as possible to get their drivers back.
        return RequestDecision::Cancel;
    } else {
        return RequestDecision::Begin;
    };
    RequestDecision::Wait(wait)
}

impl RequestObstacles {
    fn first(self, kind: DrainRequest) -> Option<RequestWait> {
        let looping_node = self.looping_node.filter(|_| kind == DrainRequest::Reboot);
        let reboot_loop = looping_node.map(|other| {
            let text = format!(
                "node {other} reboots in a loop with the same settings, so this node does not \
                 begin its reboot; see: kubectl sriov explain node/{other}"
            );
            NodeWait::new(WaitReason::OtherNodeReboots, text).about(Some(&other))
        });
        self.given_up
            .map(RequestWait::GivenUp)
            .or(self.hold.map(RequestWait::Held))
            .or(self.is_comparing.then_some(RequestWait::Comparison))
            .or(self.has_unread_spec.then_some(RequestWait::NewSpec))
            .or(reboot_loop.map(RequestWait::Held))
    }
}

impl PendingRequest<'_> {
    /// Returns the larger one of the requests on the Node and in the node state.
    pub(crate) fn kind(&self) -> DrainRequest {
        let requests = [self.node.daemon_request(), self.state.drain_request(None)];
        if requests.contains(&Some(REBOOT_REQUIRED)) {
            DrainRequest::Reboot
        } else {
            DrainRequest::Drain
        }
    }

    /// Returns true if the request can be for an earlier spec or config, and the operator can ask a
    /// new config daemon.
    pub(crate) fn is_doubtful(&self) -> bool {
        (self.state.has_doubt() || self.is_outdated)
            && self.state.canceled_daemon().is_none()
            && self.can_cancel()
    }

    /// Returns true if the only visible cause of the request is a VF without a driver, and no new
    /// config daemon has confirmed it. The config daemon does not report the return of a driver.
    fn is_only_for_unbound_vfs(&self) -> bool {
        self.kind() == DrainRequest::Drain
            && self.state.details.has_only_unbound_vfs
            && !self.state.has_canceled_generation()
            && self.can_cancel()
    }

    /// Returns true if the VFs for which the config daemon has asked are gone, and no new config
    /// daemon has asked again. A new one creates the VFs of an empty PF without a drain.
    fn is_for_lost_vfs(&self) -> bool {
        self.kind() == DrainRequest::Drain
            && self.has_lost_vfs
            && (self.has_booted || !self.state.has_canceled_generation())
            && self.can_cancel()
    }

    /// Returns true if the node is back from a boot, and no new config daemon has asked again.
    fn is_older_than_boot(&self) -> bool {
        (self.has_booted || self.has_lost_vfs && !self.state.has_canceled_generation())
            && !self.node.is_down
            && self.can_cancel()
    }

    /// Returns true if the config daemon only waits for this operator, and a new one would ask
    /// again.
    fn can_cancel(&self) -> bool {
        has_any_request(self.node, self.state)
            && !self.is_uninstalled
            && allows_cancellation(self.settings)
            && !self.state.view().external
            && self.state.written.keep_until.is_none()
            && self.node.allocation().step.is_none()
    }

    /// Returns true if a new config daemon would request a reboot too. No report confirms
    /// `Drain_Required`, because reports omit some causes of a reboot, such as kernel arguments. A
    /// slow config daemon would find the cause after the drain, and reboot the node with its pods.
    fn is_confirmed(&self) -> bool {
        // The report of a node that is down can be older than its firmware.
        self.kind() == DrainRequest::Reboot
            && !self.node.is_down
            && !self.state.lacks_request(self.node)
            && self
                .evidence
                .is_some_and(|(reported, spec)| is_reboot_certain(reported, spec, self.settings))
    }
}

/// Returns true if the operator may restart a config daemon that waits. Nobody has tried this in
/// systemd mode. Without drains, a restart could interrupt a change.
pub(crate) fn allows_cancellation(settings: DaemonSettings) -> bool {
    !settings.uses_systemd && !settings.disables_drain
}

/// Returns true if the Node or the node state has a request of the config daemon.
pub(crate) fn has_any_request(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    has_drain_request(node.daemon_request()) || state.drain_request(None).is_some()
}

/// Returns true if a drain has not affected its node yet. During the wait for a
/// MachineConfigPool, the cordon can be that of the pool's update.
pub(crate) fn is_before_cordon(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    state.view().started_by_operator
        && !state.is_reopened()
        && !node.is_cordoned_by_operator()
        && (!node.is_cordoned() || state.drain_started().is_none())
}

#[cfg(test)]
mod tests;
