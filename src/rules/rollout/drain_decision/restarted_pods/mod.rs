//! Follows the pods that stay on a drained node: chooses those that the operator deletes, and says
//! how long the node still counts toward `maxUnavailable`.
//!
//! A pod counts only if it has got its VF before the end of the change. The report can be older
//! than the VF of a later pod, and would then show that VF on the host.

use std::{collections::BTreeSet, time::Duration};

use jiff::Timestamp;

use super::pod_restart::is_resource_gone;
use crate::{
    api::SriovNetworkNodeState,
    rules::{
        drain::{
            drained_pod::{DrainedPod, RestartRule},
            node_vfs::{NodeVfs, VfLoss},
            restart_duty::RestartDuty,
        },
        model::NodeSummary,
        node::multus::is_report_newer,
        rollout::stored::NodeStateSummary,
    },
};

/// The time after a drain within which a successor that needs this node is bound to it.
const PLACED_WITHIN: Duration = Duration::from_secs(60);

/// The pods of one drain. Each list of pods that a method gets has the pods with VFs of the node.
#[derive(Clone, Debug, Default)]
pub(crate) struct RestartedPods {
    /// The VFs at the completion of the drain.
    pub(crate) before: Option<NodeVfs>,
    /// The uids of the pods that are older than the change.
    older: Option<BTreeSet<Box<str>>>,
    /// The uids of the pods to delete for a lost VF. `None` until the report is judged.
    lost: Option<BTreeSet<Box<str>>>,
    deleted: Vec<DrainedPod>,
    /// The record of a drain whose end this leader has not seen.
    inherited: Option<RestartDuty>,
    /// The record of a drain whose end this leader has seen, but not its old VFs. A pod that is
    /// younger than this record can still be older than the change.
    recalled: Option<RestartDuty>,
    /// True if the operator has deleted each pod that must restart.
    pub(crate) is_done: bool,
}

impl RestartedPods {
    /// Continues the restarts that a node state records.
    pub(crate) fn resume(duty: RestartDuty) -> Self {
        Self {
            inherited: Some(duty),
            ..Self::default()
        }
    }

    /// Takes the record of the completed drain, unless this leader has seen the old VFs.
    pub(crate) fn recall(&mut self, completed: Option<&RestartDuty>) {
        self.recalled = completed.filter(|_| self.before.is_none()).cloned();
    }

    /// Returns the record for the next leader, unless no pod has to restart any more.
    pub(crate) fn duty(&self, ended_at: Timestamp) -> Option<RestartDuty> {
        let resources = self.before.iter().flat_map(NodeVfs::destroyed_resources);
        let inherited = self.records().flat_map(|it| &it.resources);
        let resources = resources.chain(inherited.map(|it| &**it));
        (!self.is_done).then(|| RestartDuty::new(ended_at, resources))
    }

    /// Returns the start for the next drain of the node, which still awaits the same successors.
    pub(crate) fn for_next_drain(self) -> Self {
        Self {
            deleted: self.deleted,
            ..Self::default()
        }
    }

    /// Returns the wait for the pods of DaemonSets that have worked before a reboot. A reboot gives
    /// each pod new VFs, so none is deleted, and the same pod can be its own successor.
    pub(crate) fn after_reboot(mut pods: Vec<DrainedPod>) -> Self {
        pods.retain(|pod| pod.daemon_set.is_some());
        for pod in &mut pods {
            pod.uid = Box::default();
        }
        Self {
            lost: Some(BTreeSet::new()),
            deleted: pods,
            ..Self::default()
        }
    }

    /// Returns the pods to delete during the change. The device plugin must be stopped, so that
    /// each later pod gets a new VF.
    pub(crate) fn choose_early<'a>(
        &mut self,
        pods: &'a [DrainedPod],
        node: &NodeSummary,
        now: &NodeVfs,
    ) -> Vec<&'a DrainedPod> {
        self.older = Some(uids(pods.iter().filter(|pod| pod.is_running())));
        // After a revert, the config daemon can still be busy with the earlier spec.
        let blocks = |pod: &DrainedPod| {
            is_deleted_early(pod, now) || self.before.iter().any(|it| is_deleted_early(pod, it))
        };
        let is_due = |pod: &&DrainedPod| pod.is_running() && is_resource_gone(pod, node);
        pods.iter().filter(is_due).filter(|it| blocks(it)).collect()
    }

    /// Returns the pods to delete before the uncordon.
    pub(crate) fn choose_annotated<'a>(&self, pods: &'a [DrainedPod]) -> Vec<&'a DrainedPod> {
        let older = pods.iter().filter(|pod| self.is_older(pod));
        older
            .filter(|it| it.restart == RestartRule::Always)
            .collect()
    }

    /// Returns true if a pod may have lost its VF, and no report has decided that yet.
    pub(crate) fn needs_report(&self, pods: &[DrainedPod]) -> bool {
        self.lost.is_none() && pods.iter().any(|pod| self.is_older(pod))
    }

    /// Records a list of pods after the change. If it has no older pod, each later pod is new.
    pub(crate) fn record_list(&mut self, pods: &[DrainedPod]) {
        if !self.needs_report(pods) {
            self.lost.get_or_insert_default();
        }
    }

    /// Returns true if only the report of the config daemon is missing for the next step.
    pub(crate) fn awaits_report(&self) -> bool {
        self.older.is_some() && self.lost.is_none()
    }

    /// Records a node state that the operator has read after the pods and after the end of the
    /// request. Returns the pods that may have lost VFs, and that the operator must not delete.
    pub(crate) fn judge<'a>(
        &mut self,
        pods: &'a [DrainedPod],
        state: &SriovNetworkNodeState,
    ) -> Vec<&'a DrainedPod> {
        let mut older: Vec<_> = pods.iter().filter(|pod| self.is_older(pod)).collect();
        let status = state.status.as_ref();
        if status.and_then(|it| it.sync_status.as_deref()) != Some("Succeeded") {
            self.older = Some(uids(older));
            return Vec::new();
        }
        if self.older.is_none() {
            let summary = NodeStateSummary::of(state).ok();
            let reported_at = summary.and_then(|it| it.times.report);
            older.retain(|pod| {
                let times = reported_at.zip(pod.attached_at);
                times.is_none_or(|(reported, attached)| is_report_newer(reported, attached))
            });
        }
        let before = self.before.clone().unwrap_or_default();
        let find_loss = before.find_losses(state);
        let after = NodeVfs::new(state);
        let recorded_loss = |record: &RestartDuty, name: &str| {
            // The record has the new name of a renamed resource.
            let is_renamed = !record.resources.is_empty() && !after.has_resource(name);
            let has_all = || after.resources().all(|it| record.has_resource(it));
            if record.has_resource(name) || is_renamed && has_all() {
                return Some(VfLoss::Assumed);
            }
            is_renamed.then_some(VfLoss::Doubtful)
        };
        let loss = |pod: &DrainedPod| {
            let unnamed = after.unnamed_resources(pod);
            let records = self.records().filter(|it| it.covers(pod));
            let recorded =
                records.flat_map(|it| unnamed.iter().map(move |name| recorded_loss(it, name)));
            recorded.max().flatten().max(find_loss(pod))
        };
        let (mut deleted, mut left) = (Vec::new(), Vec::new());
        for pod in older {
            match loss(pod) {
                Some(VfLoss::Assumed) if pod.restart != RestartRule::Never => deleted.push(pod),
                Some(_) => left.push(pod),
                None => {}
            }
        }
        self.lost = Some(uids(deleted));
        left
    }

    /// Returns the pods to delete because they have lost their VFs.
    pub(crate) fn choose_lost<'a>(&self, pods: &'a [DrainedPod]) -> Vec<&'a DrainedPod> {
        let is_lost = |pod: &&DrainedPod| {
            self.lost.as_ref().is_some_and(|it| it.contains(&pod.uid))
                && pod.restart != RestartRule::Never
                && self.is_older(pod)
        };
        pods.iter().filter(is_lost).collect()
    }

    /// Records that a pod is gone or stops. Call this also if the result of a deletion is unknown.
    pub(crate) fn await_successor(&mut self, pod: &DrainedPod) {
        if self.deleted.iter().all(|it| it.uid != pod.uid) {
            self.deleted.push(pod.clone());
        }
    }

    /// Returns true if the node still counts toward `maxUnavailable`, `elapsed` after its drain.
    pub(crate) fn keeps_node_unavailable(
        &self,
        pods: &[DrainedPod],
        state: &NodeStateSummary,
        elapsed: Duration,
    ) -> bool {
        let can_restart = |pod: &DrainedPod| pod.restart != RestartRule::Never;
        let is_open = |pod: &DrainedPod| self.lost.is_none() && self.is_older(pod);
        pods.iter().any(|pod| can_restart(pod) && is_open(pod))
            || self
                .deleted
                .iter()
                .any(|it| lacks_successor(it, pods, state, elapsed))
    }

    fn records(&self) -> impl Iterator<Item = &RestartDuty> {
        self.inherited.iter().chain(&self.recalled)
    }

    fn is_older(&self, pod: &DrainedPod) -> bool {
        // A new leader can miss a boot. A pod without a sandbox gets new VFs with the next one.
        pod.is_running()
            && !pod.lacks_sandbox
            && self.older.as_ref().is_none_or(|it| it.contains(&pod.uid))
            && self.inherited.as_ref().is_none_or(|it| it.covers(pod))
    }
}

/// Returns true if the operator deletes a pod during the change, because the config daemon could
/// wait for that pod without end.
pub(crate) fn is_deleted_early(pod: &DrainedPod, vfs: &NodeVfs) -> bool {
    match pod.restart {
        RestartRule::Never => false,
        RestartRule::AfterLoss => vfs.is_blocked_by(pod),
        RestartRule::Always => pod.vfio_resource.is_some() || vfs.is_blocked_by(pod),
    }
}

fn lacks_successor(
    deleted: &DrainedPod,
    pods: &[DrainedPod],
    state: &NodeStateSummary,
    elapsed: Duration,
) -> bool {
    // The spec decides, because the report can still be that of the earlier VFs.
    let has_resource = |name: &str| state.vfs.iter().any(|(own, _)| **own == *name);
    if state.vfs.is_empty() || !deleted.resource_names().all(has_resource) {
        return false;
    }
    let mut siblings = pods.iter().filter(|it| it.controller == deleted.controller);
    let works = |pod: &DrainedPod| pod.is_ready && pod.is_running() && pod.uid != deleted.uid;
    if deleted.daemon_set.is_some() || (elapsed < PLACED_WITHIN && siblings.clone().count() == 0) {
        !siblings.any(works)
    } else {
        // The successor can be on another node.
        !siblings.all(works)
    }
}

fn uids<'a>(pods: impl IntoIterator<Item = &'a DrainedPod>) -> BTreeSet<Box<str>> {
    pods.into_iter().map(|pod| pod.uid.clone()).collect()
}

#[cfg(test)]
mod tests;
