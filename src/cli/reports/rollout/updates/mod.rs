//! Finds out if Kubernetes is replacing the replicas of the operator, the config daemons or the
//! device plugins. No condition shows this, and each new pod can harm its node, or repair it.

mod daemon_sets;
mod operator;
#[cfg(test)]
mod tests;
mod workloads;

use self::workloads::UpdateRow;
pub(crate) use self::{
    operator::find_running_operator,
    workloads::{DAEMON_SETS, WorkloadPod, Workloads},
};
use super::{RolloutPhase, RolloutReport};
use crate::{
    api::condition_reason::{TEMPLATE_WAITS, WAITING_FOR_DEVICE_PLUGIN, WAITING_FOR_YOUNG_PODS},
    rules::render::CONFIG_DAEMON,
};

impl Workloads<'_> {
    /// Returns true if an update has not ended. The Nodes and their states can only turn this
    /// answer to false.
    pub(crate) fn has_update(&self) -> bool {
        !self.rows(&[]).is_empty()
    }

    /// `reasons` are those of the config, which say if a DaemonSet waits for its new template.
    fn rows(&self, reasons: &[&str]) -> Vec<UpdateRow> {
        let operator = operator::find_row(self);
        let of_daemon_sets = DAEMON_SETS.map(|name| {
            let waits = operator.is_some()
                || reasons.contains(&WAITING_FOR_YOUNG_PODS)
                || name == CONFIG_DAEMON && reasons.contains(&WAITING_FOR_DEVICE_PLUGIN);
            daemon_sets::find_row(self, name, !waits)
        });
        operator
            .into_iter()
            .chain(of_daemon_sets.into_iter().flatten())
            .collect()
    }
}

impl RolloutReport {
    /// Adds the updates. Call this after the policies, pools and nodes, because their failures are
    /// not final during an update.
    pub(crate) fn add_updates(&mut self, workloads: Workloads<'_>) {
        let reasons: Vec<&str> = self.objects.iter().map(|it| &*it.reason).collect();
        let rows = workloads.rows(&reasons);
        let has_failed = rows.iter().any(|row| row.state == RolloutPhase::Failed);
        let mut pods = workloads.pods.iter();
        self.may_recover =
            has_failed && pods.any(|pod| pod.state.recovers_at > Some(workloads.now));
        for row in rows {
            self.add(row.object, row.state, row.reason, &row.message);
            if row.can_repair && !has_failed {
                self.state = RolloutPhase::Waiting;
            }
        }
    }

    /// Returns true if [`Self::add_updates`] can change the result. A failed rollout waits while a
    /// node program waits for its update, which can be the repair.
    pub(crate) fn prepare_for_updates(&mut self) -> bool {
        if self
            .objects
            .iter()
            .any(|it| TEMPLATE_WAITS.contains(&&*it.reason))
        {
            self.state = RolloutPhase::Waiting;
        }
        // A pod that cannot start can be the reason why the config is not ready.
        self.state != RolloutPhase::Waiting
            || self.deciding().any(|it| it.object.starts_with("config/"))
    }

    /// Says that the result does not cover the config daemons.
    pub(crate) fn add_unchecked_daemons(&mut self, reason: &str) {
        let message = format!("not checked: {reason}");
        let object = format!("daemonset/{CONFIG_DAEMON}");
        self.add(object, RolloutPhase::Complete, "NotChecked", &message);
    }
}
