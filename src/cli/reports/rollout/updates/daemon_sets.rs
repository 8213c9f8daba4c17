//! Decides if the update of the config daemon, the device plugin or the DRA driver has ended.

use std::{collections::BTreeMap, time::Duration};

use k8s_openapi::api::apps::v1::DaemonSet;

use super::workloads::{REPLACING_PODS, UpdateRow, WorkloadPod, Workloads, with_error};
use crate::{
    base::time::span,
    cli::{input::cluster::listed_state::ListedNodeState, reports::rollout::RolloutPhase},
    rules::{
        render::CONFIG_DAEMON,
        workload::{
            daemon_set::{UPDATE_STEP, count_outdated, has_recent_step, has_unread_spec},
            young_pods::{count_young, max_unavailable},
        },
    },
};

/// The time for which a config daemon that has started can still show the result of its
/// predecessor.
const FIRST_RESULT: Duration = Duration::from_secs(30);
/// The time in which Kubernetes continues an update after a pod has become available.
const NEXT_POD: Duration = Duration::from_secs(5);

struct DaemonSetUpdate<'a> {
    workloads: &'a Workloads<'a>,
    live: &'a DaemonSet,
    is_daemon: bool,
    /// The pods whose nodes are up.
    pods: Vec<&'a WorkloadPod>,
    /// The number of the other pods.
    down: usize,
    states: BTreeMap<&'a str, &'a ListedNodeState>,
}

/// `is_final` is false while the operator can still give the DaemonSet another template.
pub(super) fn find_row(workloads: &Workloads<'_>, name: &str, is_final: bool) -> Option<UpdateRow> {
    let live = workloads.daemon_set(name)?;
    let (pods, down) = workloads.pods_of(name);
    let is_daemon = name == CONFIG_DAEMON;
    let update = DaemonSetUpdate {
        workloads,
        live,
        is_daemon,
        pods,
        down,
        states: workloads.states.iter().map(|it| (it.name(), it)).collect(),
    };
    let object = format!("daemonset/{name}");
    let mut pods = update
        .pods
        .iter()
        .filter(|_| is_final && !has_unread_spec(live));
    if let Some(row) = pods.find_map(|pod| workloads.find_broken(&object, pod)) {
        return Some(row);
    }
    if update.will_continue() || update.has_starting_pod() || update.is_untested() {
        let message = if is_daemon {
            "Kubernetes replaces its pods, and each new one checks its node"
        } else {
            "Kubernetes replaces its pods"
        };
        return Some(UpdateRow {
            object,
            state: RolloutPhase::Waiting,
            reason: REPLACING_PODS,
            message: with_error(message, &update.pods),
            // The config daemon of a failed node keeps its device plugin blocked.
            can_repair: has_recent_step(live, workloads.now)
                && !update.pods.iter().any(|pod| pod.state.waits_for_daemon),
        });
    }
    let (reason, end) = match (down, is_daemon) {
        (0, _) => (REPLACING_PODS, "the nodes of the new pods are configured"),
        (_, true) => (
            "NodesDown",
            "the nodes that are down have returned, and nodes can drain then",
        ),
        (_, false) => ("NodesDown", "the nodes that are down have returned"),
    };
    (update.count_pending() > down).then(|| UpdateRow {
        object,
        state: RolloutPhase::Complete,
        reason,
        message: format!("Kubernetes replaces the other pods only after {end}"),
        can_repair: false,
    })
}

impl DaemonSetUpdate<'_> {
    /// Returns true if Kubernetes will replace or create a further pod.
    fn will_continue(&self) -> bool {
        let is_blocked = |pod: &&WorkloadPod| pod.state.waits_for_daemon && !self.has_vfs(pod);
        let stuck = self.down + self.pods.iter().copied().filter(is_blocked).count();
        // Kubernetes continues beside fewer stuck pods than `maxUnavailable`.
        let has_room = stuck == 0
            || self.count_pending() > stuck
                && max_unavailable(self.live).is_some_and(|limit| stuck < limit);
        // While such an update continues, another pod stops or starts.
        let is_step = |pod: &&WorkloadPod| {
            pod.state.is_deleted
                || !is_blocked(pod) && self.is_new(pod, self.min_ready() + NEXT_POD)
        };
        let status = self.live.status.as_ref();
        let lacks_pods =
            status.is_some_and(|it| it.current_number_scheduled < it.desired_number_scheduled);
        // Kubernetes can need twice `minReadySeconds` to notice that a pod is available.
        let has_step = count_young(self.live) > 0 || self.pods.iter().any(is_step);
        has_unread_spec(self.live)
            || self.count_pending() > 0 && (has_room || has_step)
            || lacks_pods && self.is_recent()
    }

    fn has_starting_pod(&self) -> bool {
        self.pods.iter().any(|pod| {
            if self.is_daemon {
                let result_at = self.state_of(pod).and_then(ListedNodeState::result_at);
                pod.state.is_deleted || self.is_new(pod, FIRST_RESULT) && result_at <= pod.created
            } else {
                !pod.state.is_deleted && self.is_new(pod, Duration::ZERO) && self.has_vfs(pod)
            }
        })
    }

    /// Returns false if a device plugin must wait for a change of its node, which has its own row.
    fn has_vfs(&self, pod: &WorkloadPod) -> bool {
        self.state_of(pod)
            .is_none_or(ListedNodeState::has_applied_vfs)
    }

    fn state_of(&self, pod: &WorkloadPod) -> Option<&ListedNodeState> {
        self.states.get(pod.node.as_deref()?).copied()
    }

    /// Returns true soon after an update, but not after the creation of the DaemonSet.
    fn is_recent(&self) -> bool {
        self.live.metadata.generation > Some(1) && has_recent_step(self.live, self.workloads.now)
    }

    /// Returns true if no pod has run for `minReadySeconds` after an update. On a single node,
    /// nothing else waits for a program that crashes after some seconds.
    fn is_untested(&self) -> bool {
        // Kubernetes also counts a pod as available that has stayed ready during a restart.
        let has_passed = |pod: &&WorkloadPod| {
            pod.ready_since
                .is_some_and(|at| span(at, self.workloads.now) >= self.min_ready())
        };
        let is_on_trial =
            |pod: &&WorkloadPod| !pod.state.waits_for_daemon && self.is_new(pod, self.min_ready());
        self.is_recent()
            && !self.min_ready().is_zero()
            && !self.pods.iter().any(has_passed)
            && self.pods.iter().any(is_on_trial)
    }

    /// Returns the number of old pods that Kubernetes will replace by itself.
    fn count_pending(&self) -> usize {
        let spec = self.live.spec.as_ref();
        match spec.and_then(|spec| spec.update_strategy.as_ref()?.type_.as_deref()) {
            Some("OnDelete") => 0,
            _ => usize::try_from(count_outdated(self.live)).unwrap_or_default(),
        }
    }

    fn min_ready(&self) -> Duration {
        let seconds = self
            .live
            .spec
            .as_ref()
            .and_then(|spec| spec.min_ready_seconds);
        Duration::from_secs(seconds.unwrap_or_default().unsigned_abs().into())
    }

    /// Returns true if a young pod has not been ready for this time. The condition `Ready` of the
    /// config reports an older pod.
    fn is_new(&self, pod: &WorkloadPod, ready_for: Duration) -> bool {
        let is_within = |since, limit| span(since, self.workloads.now) < limit;
        pod.created.is_some_and(|at| is_within(at, UPDATE_STEP))
            && pod.ready_since.is_none_or(|at| is_within(at, ready_for))
    }
}
