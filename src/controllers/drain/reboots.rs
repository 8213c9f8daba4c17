//! Takes `DrainComplete` back if a drain no longer protects the pods of its node.

use super::DrainController;
use crate::{
    api::event_reason::Reason,
    base::object::Cached,
    k8s::call::CallError as Error,
    rules::{
        drain::{
            DRAIN_COMPLETE, DRAIN_REQUIRED, REBOOT_REQUIRED,
            protocol::{has_drain_request, is_draining_or_drained},
        },
        model::{Cluster, NodeSummary},
        rollout::stored::NodeStateSummary,
    },
};

impl DrainController {
    /// Returns true if the config daemon will reboot the drained node, whatever it has requested.
    /// Its request can be older than the spec or the config.
    pub(super) fn expects_reboot(&self, node: &NodeSummary, state: &NodeStateSummary) -> bool {
        let settings = self.cluster.read(Cluster::daemon_settings);
        let has_work = state.is_in_progress || has_drain_request(node.daemon_request());
        // The drain of a move does not wait for the request of the config daemon, and the operator
        // cannot cancel it. So a possible reboot counts too.
        let is_unasked =
            node.allocation().step.is_some() && state.details.reboot_causes.is_possible(settings);
        has_work && (is_unasked || state.details.pending_reboot.is_expected(settings))
    }

    pub(super) fn has_only_one_node(&self) -> bool {
        self.caches.nodes.read(|nodes| nodes.len() == 1)
    }

    /// Extends a drain that is not enough for a reboot, or reopens one whose node has lost our
    /// cordon. Returns true if the node state has changed.
    pub(super) async fn extend_drain(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
    ) -> Result<bool, Error> {
        let view = state.view();
        if !is_draining_or_drained(view.current)
            || view.external
            || view.is_stale
            || self.caches.is_uninstalled(node)
            || self.caches.awaits_config_daemon(&self.namespace)
            || node.daemon_request().is_none()
            || self.cluster.read(Cluster::daemon_settings).disables_drain
        {
            return Ok(false);
        }
        let request = state.drain_request(Some(node));
        let is_reboot = request == Some(REBOOT_REQUIRED);
        let is_open = view.current == Some(DRAIN_COMPLETE)
            && (is_reboot || has_drain_request(node.daemon_request()));
        let note = if request == Some(DRAIN_REQUIRED) && self.expects_reboot(node, state) {
            self.writer.drain_all_pods(name, state).await?;
            "the operator evicts all pods, because the new settings reboot the node"
        } else if is_open && !node.is_cordoned() && !self.has_only_one_node() {
            self.writer.reopen_drain(name, state, None).await?;
            "the operator drains the node again, because it was uncordoned before its config daemon \
             had finished. To keep it uncordoned, first run: kubectl sriov rollout pause"
        } else if is_open && is_reboot && self.forbids_reboot(name) {
            self.writer.reopen_drain(name, state, None).await?;
            "the operator takes the drain back, because the cordon is no longer its own"
        } else if is_open && self.is_parked_and_off(name, node, state) {
            self.writer.revoke_completion(name, state).await?;
            "the operator takes the drain back until the cordoned node is reachable again"
        } else {
            return Ok(false);
        };
        self.events
            .record_step(name, state, Reason::DrainStarted, note);
        Ok(true)
    }
}
