//! Remembers the reports of the nodes, so that one incomplete report changes no spec. A new leader
//! waits the whole time again.

use tokio::time::Instant;

use super::PolicyController;
use crate::rules::{
    model::Cluster,
    node::config_daemon::settle_time,
    node_state::UnconfirmedReport,
    rollout::{
        stored::NodeStateSummary,
        terms::{DrainPhase, NodePhase},
    },
};

impl PolicyController {
    /// Records the report of a node, and returns it if the spec must not follow it yet.
    pub(super) fn record_report(
        &self,
        name: &str,
        state: &NodeStateSummary,
    ) -> Option<UnconfirmedReport> {
        // A spec never follows an empty report.
        if state.nics.is_empty() {
            return None;
        }
        let is_down = self.nodes.get("", name).is_some_and(|node| node.is_down);
        // A config daemon does not look at the NICs again before its attempt ends. Failed attempts
        // can be the effect of the kept settings, and each one renews the report.
        let is_retrying = self.is_retrying(name);
        let is_busy = state.is_in_progress && !is_retrying;
        // A canary that has lost a NIC must not pass with a spec that lacks it.
        let must_wait = is_down || is_busy || state.written.canary.is_some();
        // The backoff between two attempts grows to 17 minutes. But an old name in the spec fails
        // each attempt, so that the other NICs offer no VFs either.
        let has_old_name = || state.written.nics.renamed(&state.nics).next().is_some();
        let time = if is_retrying && !has_old_name() {
            self.progress_timeout
        } else {
            settle_time(self.progress_timeout)
        };
        let now = Instant::now().into_std();
        let mut reports = self.reports.lock();
        let reports = reports.entry(name.into()).or_default();
        reports.record(&state.nics, &state.written.nics, must_wait, time, now)
    }

    /// Returns true if a config daemon has failed, and waits for no drain before its next attempt.
    fn is_retrying(&self, name: &str) -> bool {
        let skips_drains = self.cluster.read(Cluster::daemon_settings).disables_drain;
        self.table.get(name).is_some_and(|node| {
            let waits = match node.verdict.drain {
                DrainPhase::Requested => !skips_drains,
                drain => drain == DrainPhase::Draining,
            };
            node.verdict.phase == NodePhase::Failing && !waits
        })
    }

    /// Returns true if the report of a node lacks nothing, so that the policies and the report
    /// alone decide about its spec.
    pub(super) fn is_report_complete(&self, name: &str, state: &NodeStateSummary) -> bool {
        let reports = self.reports.lock();
        let has_lost_names = reports
            .get(name)
            .is_some_and(|it| it.has_lost_names(&state.nics));
        !state.nics.is_empty() && !has_lost_names && !state.has_report_gaps()
    }
}
