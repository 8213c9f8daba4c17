//! Decides when the operator may delete the pods that have stayed on a drained node: when the
//! config daemon has ended a completed drain without a reboot. A pod with an open VF would prevent
//! this end, so the operator may delete it as soon as no successor can get a VF.
//!
//! The config daemon ends a drain by removing its request, so the leader remembers that request.

use crate::rules::{
    drain::{
        IDLE, REBOOT_REQUIRED,
        drained_pod::DrainedPod,
        protocol::{has_drain_request, is_draining_or_drained},
    },
    model::NodeSummary,
    rollout::stored::NodeStateSummary,
};

/// The part of one drain that a leader has seen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum SeenDrain {
    #[default]
    Nothing,
    /// The config daemon has a request, which the leader first saw during this boot.
    Request { boot: Option<u64>, is_reboot: bool },
    /// The pods are restarted, or need no restart.
    Settled,
}

impl SeenDrain {
    /// Records a version of the node. Returns true if the operator must restart the pods now.
    pub(crate) fn record(&mut self, node: &NodeSummary, state: &NodeStateSummary) -> bool {
        let view = state.view();
        if !is_draining_or_drained(view.current) || view.external || view.is_stale {
            *self = Self::Nothing;
            return false;
        }
        if has_drain_request(node.daemon_request()) {
            self.record_request(node, state);
            return false;
        }
        if node.drain_request() != Some(IDLE) {
            // A move to DRA or back keeps the drain, and waits until no pod has a VF.
            *self = Self::Settled;
            return false;
        }
        let is_due = match std::mem::replace(self, Self::Settled) {
            Self::Request { boot, is_reboot } => !is_reboot && boot == node.boot,
            Self::Nothing => !has_returned(node, state),
            Self::Settled => false,
        };
        is_due && state.has_completed_drain()
    }

    /// Returns true if the config daemon may change the NICs now, and has asked for no reboot.
    pub(crate) fn allows_change(self, node: &NodeSummary, state: &NodeStateSummary) -> bool {
        let unbooted = Self::Request {
            boot: node.boot,
            is_reboot: false,
        };
        self == unbooted && state.has_completed_drain()
    }

    pub(crate) fn has_request(self) -> bool {
        matches!(self, Self::Request { .. })
    }

    fn record_request(&mut self, node: &NodeSummary, state: &NodeStateSummary) {
        let is_raised = state.drain_request(Some(node)) == Some(REBOOT_REQUIRED);
        let boot = match *self {
            Self::Request { boot, .. } => boot,
            // The drain began under another leader, and during an earlier boot.
            Self::Nothing if is_raised && has_returned(node, state) => None,
            Self::Nothing | Self::Settled => node.boot,
        };
        // The operator also raises the request for a reboot that is only possible. Then the boot
        // decides, if the Node shows it.
        let request = match boot {
            Some(_) => node.daemon_request(),
            None => state.drain_request(Some(node)),
        };
        let is_reboot = request == Some(REBOOT_REQUIRED);
        *self = Self::Request { boot, is_reboot };
    }
}

/// Returns true if no new pod can get a VF before the config daemon has finished. `pods` are all
/// pods of a node, and `namespace` is that of the operator.
pub(crate) fn is_plugin_stopped(pods: &[DrainedPod], namespace: &str) -> bool {
    let is_plugin = |pod: &&DrainedPod| pod.is_device_plugin && *pod.namespace == *namespace;
    pods.iter().filter(is_plugin).all(|it| it.waits_for_daemon)
}

/// Returns true if a pod has a resource that its Node no longer offers. Until then, the scheduler
/// would send successors that get an old VF, or that the kubelet rejects.
pub(crate) fn is_resource_gone(pod: &DrainedPod, node: &NodeSummary) -> bool {
    let mut resources = pod.resources.iter().filter_map(|it| it.split_once('/'));
    resources.any(|(prefix, name)| node.offered(Some(prefix), name).unwrap_or(0) == 0)
}

/// Returns true if `Ready` of the Node has changed during its drain. For a new leader, only that
/// shows a reboot.
fn has_returned(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    let started = state.drain_started();
    started.is_some() && node.ready_changed_at > started
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::rules::drain::DRAIN_COMPLETE;
    use crate::{
        api::annotations::{CURRENT_STATE, DESIRED_STATE, DRAIN_STARTED, STATE},
        rules::drain::{DRAIN_REQUIRED, DRAINING},
        testing::object,
    };

    /// The requests on the Node and in the node state, the progress, and the hour of the last boot.
    type Step = (&'static str, &'static str, &'static str, u8);

    const EVICTING: Step = (DRAIN_REQUIRED, DRAIN_REQUIRED, DRAINING, 1);
    const DRAINED: Step = (DRAIN_REQUIRED, DRAIN_REQUIRED, DRAIN_COMPLETE, 1);
    const RAISED: Step = (DRAIN_REQUIRED, REBOOT_REQUIRED, DRAIN_COMPLETE, 1);
    const RAISED_AFTER_BOOT: Step = (DRAIN_REQUIRED, REBOOT_REQUIRED, DRAIN_COMPLETE, 3);
    const REBOOTING: Step = (REBOOT_REQUIRED, REBOOT_REQUIRED, DRAIN_COMPLETE, 1);
    const ENDED: Step = (IDLE, IDLE, DRAIN_COMPLETE, 1);
    const ENDED_AFTER_BOOT: Step = (IDLE, IDLE, DRAIN_COMPLETE, 3);
    const CANCELED: Step = (IDLE, IDLE, DRAINING, 1);
    const GIVEN_UP: Step = (DRAIN_REQUIRED, DRAIN_REQUIRED, IDLE, 1);

    fn count_restarts(steps: &[Step]) -> usize {
        let mut seen = SeenDrain::default();
        let restarts = |(request, copy, progress, boot): &&Step| {
            let since = format!("2027-01-01T0{boot}:00:00Z");
            let ready = json!({"type": "Ready", "status": "True", "lastTransitionTime": since});
            let status = json!({"nodeInfo": {"bootID": since}, "conditions": [ready]});
            let node = json!({"metadata": {"annotations": {STATE: request}}, "status": status});
            let annotations = json!({
                DESIRED_STATE: copy, CURRENT_STATE: progress, DRAIN_STARTED: "2027-01-01T02:00:00Z",
            });
            let state = NodeStateSummary::of(&json!({"metadata": {"annotations": annotations}}));
            seen.record(&object(node), &state.unwrap())
        };
        steps.iter().filter(restarts).count()
    }

    #[test]
    fn each_completed_drain_without_a_reboot_restarts_the_pods_once() {
        for (steps, restarts) in [
            (&[EVICTING, DRAINED][..], 0),
            (&[EVICTING, DRAINED, ENDED, ENDED], 1),
            (&[DRAINED, ENDED, EVICTING, DRAINED, ENDED], 2),
            (&[EVICTING, CANCELED], 0),
            (&[EVICTING, GIVEN_UP], 0),
            (&[DRAINED, REBOOTING, ENDED], 0),
            (&[DRAINED, RAISED, ENDED_AFTER_BOOT], 0),
            (&[DRAINED, RAISED, ENDED], 1),
            (&[ENDED, ENDED], 1),
            (&[ENDED_AFTER_BOOT], 0),
            (&[RAISED_AFTER_BOOT, ENDED_AFTER_BOOT], 0),
            (&[RAISED, ENDED], 1),
        ] {
            assert_eq!(count_restarts(steps), restarts, "{steps:?}");
        }
    }
}
