//! Remembers the reports of the nodes, so that one incomplete report changes no spec. A new leader waits the whole time again.

use tokio::time::Instant;

use super::PolicyController;
use crate::rules::{
    node::config_daemon::settle_time,
    node_state::DoubtedReport,
    rollout::{status::NodePhase, stored::NodeStateSummary},
};

impl PolicyController {
    /// Records the report of a node, and returns it if the spec must not follow it yet.
    pub(super) fn doubt(&self, name: &str, state: &NodeStateSummary) -> Option<DoubtedReport> {
        // A spec never follows an empty report.
        if state.nics.is_empty() {
            return None;
        }
        let is_down = self.nodes.get("", name).is_some_and(|node| node.is_down);
        // A config daemon does not look at the NICs again before its attempt ends. Failed attempts can be the effect of the kept
        // settings, and each one renews the report.
        let judged = self.table.get(name);
        let has_failed = judged.is_some_and(|node| node.verdict.phase == NodePhase::Failing);
        let is_busy = state.is_in_progress && !has_failed;
        // A canary that has lost a NIC must not pass with a spec that lacks it.
        let must_wait = is_down || is_busy || state.written.canary.is_some();
        let (time, now) = (
            settle_time(self.progress_timeout),
            Instant::now().into_std(),
        );
        let mut reports = self.reports.lock();
        let reports = reports.entry(name.into()).or_default();
        reports.record(&state.nics, &state.written.nics, must_wait, time, now)
    }

    /// Returns true if the report of a node lacks nothing, so that the policies and the report alone decide about its spec.
    pub(super) fn is_report_complete(&self, name: &str, state: &NodeStateSummary) -> bool {
        let reports = self.reports.lock();
        let has_lost_names = reports
            .get(name)
            .is_some_and(|it| it.has_lost_names(&state.nics));
        !state.nics.is_empty() && !has_lost_names && !state.written.nics.has_gaps(&state.nics)
    }
}
