//! Deletes the pods that have run while the config daemon destroyed their VFs, because only a new
//! pod gets a new VF. [`RestartedPods`] chooses them.

use std::time::Duration;

use futures::{StreamExt, stream};
use tokio::time::{Instant, timeout};

use super::{DrainController, evictions::PARALLEL, record::Restarts};
use crate::{
    api::event_reason::Reason,
    base::{object::Cached, text::ShortList, time},
    rules::{
        drain::{
            DRAIN_COMPLETE, IDLE, drained_pod::DrainedPod, node_vfs::NodeVfs,
            restart_duty::RestartDuty, vfio::can_restart_early,
        },
        model::{Cluster, NodeSummary},
        rollout::{
            drain_decision::{
                pod_restart::is_plugin_stopped, restarted_pods::RestartedPods, step::expects_reboot,
            },
            stored::NodeStateSummary,
            terms::DaemonReport,
        },
    },
};

/// The longest delay of the uncordon. A user can create many pods whose deletion is slow.
const TIME_LIMIT: Duration = Duration::from_secs(30);
/// The interval at which the operator lists the pods of a node while it waits for one of them. No
/// cache has the pods of users.
const CHECK_AGAIN: Duration = Duration::from_secs(5);
/// The longest time after its drain for which a node counts toward `maxUnavailable`.
const SUCCESSOR_WAIT: Duration = Duration::from_secs(300);

/// The node of a step.
#[derive(Clone, Copy)]
struct DrainedNode<'a> {
    name: &'a str,
    node: &'a NodeSummary,
    state: &'a Cached<NodeStateSummary>,
}

impl DrainController {
    /// Follows the drain of a node, and takes the first step if the config daemon has just ended it.
    pub(super) async fn restart_pods_if_due(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
    ) {
        let (is_due, before_reboot) = self.records.with(name, |it| {
            let is_due = it.seen.record(node, state);
            let ended = it.restarts.as_mut().filter(|_| !it.seen.has_request());
            (is_due, ended.and_then(|it| it.before_reboot.take()))
        });
        let is_due = is_due && self.may_restart_pods(node, state);
        let mut restarts = match before_reboot {
            _ if is_due => {
                let mut restarts = self.open_restarts(name);
                restarts.pods.recall(state.completed_drain());
                restarts
            }
            Some(pods) if !pods.is_empty() && node.drain_request() == Some(IDLE) => Restarts {
                pods: RestartedPods::after_reboot(pods),
                ..Restarts::default()
            },
            _ => return,
        };
        restarts.ended = Some((Instant::now(), node.boot));
        self.store_restarts(name, Some(restarts.clone()));
        self.caches.set_awaits_pods(name, true);
        let drained = DrainedNode { name, node, state };
        self.continue_after_change(drained, restarts, is_due).await;
    }

    /// Takes the next step of the restarts of a node. Returns the time until the next check.
    pub(super) async fn follow_restarts(&self, name: &str) -> Option<Duration> {
        let node = self.caches.nodes.get("", name);
        let state = self.caches.states.get(&self.namespace, name);
        let Some((node, state)) = node.as_ref().zip(state.as_ref()) else {
            self.store_restarts(name, None);
            return None;
        };
        let drained = DrainedNode { name, node, state };
        let (seen, restarts) = self.records.with(name, |it| (it.seen, it.restarts.clone()));
        if seen.allows_change(node, state) {
            return self.continue_during_change(drained).await;
        }
        if seen.has_request() && state.drain_progress() == Some(DRAIN_COMPLETE) {
            return self.remember_before_reboot(drained).await;
        }
        // The caches can show the end of the request before `restart_pods_if_due` has seen it.
        if seen.has_request() && restarts.as_ref().is_some_and(|it| it.ended.is_none()) {
            return None;
        }
        let restarts = restarts
            .map(|it| *it)
            .filter(|it| it.ended.is_some_and(|(_, boot)| boot == node.boot));
        let restarts = restarts.or_else(|| inherit_restarts(node, state));
        let Some((ended, restarts)) = restarts
            .filter(|_| !self.caches.is_uninstalled(node))
            .and_then(|it| Some((it.ended?.0, it)))
        else {
            self.store_restarts(name, None);
            return None;
        };
        let left = SUCCESSOR_WAIT.saturating_sub(ended.elapsed());
        if left.is_zero() {
            self.caches.set_awaits_pods(name, false);
            // A late report still restarts the pods.
            if matches!(
                state.report,
                DaemonReport::Applied | DaemonReport::Differing(_)
            ) {
                self.continue_after_change(drained, restarts, false).await;
                self.store_restarts(name, None);
            }
            return None;
        }
        if restarts.pods.awaits_report() && state.is_in_progress {
            return Some(left);
        }
        self.continue_after_change(drained, restarts, false)
            .await
            .then(|| left.min(CHECK_AGAIN))
    }

    /// Returns the restarts that the next leader would have to finish.
    pub(super) fn open_duty(&self, name: &str, node: &NodeSummary) -> Option<RestartDuty> {
        let restarts = *self
            .records
            .with(name, |it| it.restarts.clone())
            .unwrap_or_default();
        let age = match restarts.ended {
            Some((ended, _)) => ended.elapsed(),
            // The restarts wait for the next config.
            None if self.caches.is_uninstalled(node) => Duration::ZERO,
            None => return None,
        };
        restarts.pods.duty(time::before(time::now(), age))
    }

    /// Lists the pods once. After the reboot, a DaemonSet can be between two pods.
    async fn remember_before_reboot(&self, drained: DrainedNode<'_>) -> Option<Duration> {
        let mut restarts = self.open_restarts(drained.name);
        if restarts.before_reboot.is_none() {
            let listed = timeout(TIME_LIMIT, self.list_vf_users(drained)).await;
            restarts.before_reboot = listed.ok().and_then(Result::ok).map(|(mut pods, _)| {
                pods.retain(DrainedPod::is_running);
                pods
            });
        }
        let again = restarts.before_reboot.is_none().then_some(CHECK_AGAIN);
        self.store_restarts(drained.name, Some(restarts));
        again
    }

    /// Remembers the old VFs, and restarts the pods for which the config daemon would wait without
    /// end.
    async fn continue_during_change(&self, drained: DrainedNode<'_>) -> Option<Duration> {
        let DrainedNode { name, node, state } = drained;
        let mut restarts = self.open_restarts(name);
        let pods = &mut restarts.pods;
        if pods.before.is_none() {
            pods.before = self.read_vfs(name).await.ok();
        }
        let config = self.caches.config.installed();
        let is_early = state.details.vfio.is_some()
            && config.is_some_and(|it| can_restart_early(&it.spec, node))
            && self.may_restart_pods(node, state);
        if is_early {
            self.attempt(drained, self.restart_early(drained, pods))
                .await;
        }
        let again = (is_early || pods.before.is_none()).then_some(CHECK_AGAIN);
        self.store_restarts(name, Some(restarts));
        again
    }

    async fn restart_early(
        &self,
        drained: DrainedNode<'_>,
        restarts: &mut RestartedPods,
    ) -> Result<(), String> {
        // One list shows the device plugin and the other pods. With a late cache of the device
        // plugin, the operator would delete a successor that already has a new VF.
        let (pods, is_stopped) = self.list_vf_users(drained).await?;
        if !is_stopped {
            return Ok(());
        }
        let mut vfs = NodeVfs::default();
        if pods.iter().any(DrainedPod::is_running) {
            vfs = self.read_vfs(drained.name).await?;
        }
        let chosen = restarts.choose_early(&pods, drained.node, &vfs);
        self.delete_pods(drained, restarts, chosen).await
    }

    /// Takes a step after the end of the request. Returns true if another step must follow.
    async fn continue_after_change(
        &self,
        drained: DrainedNode<'_>,
        mut restarts: Restarts,
        is_first: bool,
    ) -> bool {
        let elapsed = restarts.ended.map_or_default(|(at, _)| at.elapsed());
        let step = self.restart_after_change(drained, &mut restarts.pods, is_first, elapsed);
        let goes_on = self.attempt(drained, step).await.unwrap_or(true);
        self.store_restarts(drained.name, goes_on.then_some(restarts));
        goes_on
    }

    async fn restart_after_change(
        &self,
        drained: DrainedNode<'_>,
        restarts: &mut RestartedPods,
        is_first: bool,
        elapsed: Duration,
    ) -> Result<bool, String> {
        let DrainedNode { name, state, .. } = drained;
        let (mut pods, _) = self.list_vf_users(drained).await?;
        let mut annotated = Ok(());
        if is_first {
            let chosen = restarts.choose_annotated(&pods);
            let uids: Vec<_> = chosen.iter().map(|pod| pod.uid.clone()).collect();
            annotated = self.delete_pods(drained, restarts, chosen).await;
            pods.retain(|pod| annotated.is_err() || !uids.contains(&pod.uid));
        }
        restarts.record_list(&pods);
        // No cache has the single VFs.
        if restarts.needs_report(&pods)
            && let Some(read) = self.writer.read_state(name).await.map_err(text)?
        {
            let left: ShortList = restarts.judge(&pods, &read).into_iter().map(key).collect();
            if !left.is_empty() {
                let note = format!(
                    "these pods may have lost their VFs, so restart them yourself: {}",
                    left.join(", ")
                );
                self.events
                    .record_cause(name, state, Reason::PodsNotRestarted, &note);
            }
        }
        annotated?;
        let chosen = restarts.choose_lost(&pods);
        self.delete_pods(drained, restarts, chosen).await?;
        restarts.is_done = !restarts.needs_report(&pods);
        if restarts.is_done && state.restart_duty().is_some() {
            self.writer.end_restarts(name).await.map_err(text)?;
        }
        let is_unavailable = restarts.keeps_node_unavailable(&pods, state, elapsed);
        if !is_unavailable {
            self.caches.set_awaits_pods(name, false);
        }
        Ok(is_unavailable || restarts.needs_report(&pods))
    }

    fn may_restart_pods(&self, node: &NodeSummary, state: &NodeStateSummary) -> bool {
        // A config daemon also ends a drain to request a reboot instead.
        let settings = self.cluster.read(Cluster::daemon_settings);
        !self.caches.is_uninstalled(node) && !expects_reboot(node, state, settings)
    }

    /// Returns the restarts of the current drain.
    fn open_restarts(&self, name: &str) -> Restarts {
        let known = self.records.with(name, |it| it.restarts.clone());
        let mut restarts = *known.unwrap_or_default();
        if restarts.ended.take().is_some() {
            restarts.pods = restarts.pods.for_next_drain();
        }
        restarts
    }

    fn store_restarts(&self, name: &str, restarts: Option<Restarts>) {
        if restarts.as_ref().is_none_or(|it| it.ended.is_none()) {
            self.caches.set_awaits_pods(name, false);
        }
        self.records
            .with(name, |it| it.restarts = restarts.map(Box::new));
    }

    /// Runs a step. A failure only leaves an Event, so that it keeps no node cordoned.
    async fn attempt<T>(
        &self,
        drained: DrainedNode<'_>,
        step: impl Future<Output = Result<T, String>>,
    ) -> Option<T> {
        let cause = match timeout(TIME_LIMIT, step).await {
            Ok(Ok(result)) => return Some(result),
            Ok(Err(cause)) => cause,
            Err(_) => format!("the requests took more than {} s", TIME_LIMIT.as_secs()),
        };
        let DrainedNode { name, state, .. } = drained;
        let note = format!(
            "failed to restart the pods that need new VFs, so delete those that kubectl sriov \
             explain node/{name} names: {cause}"
        );
        self.events
            .record_cause(name, state, Reason::PodsNotRestarted, &note);
        None
    }

    async fn read_vfs(&self, name: &str) -> Result<NodeVfs, String> {
        let state = self.writer.read_state(name).await.map_err(text)?;
        Ok(state.as_ref().map_or_default(NodeVfs::new))
    }

    /// Returns the pods with VFs, and true if the device plugin is stopped.
    async fn list_vf_users(
        &self,
        DrainedNode { name, node, state }: DrainedNode<'_>,
    ) -> Result<(Vec<DrainedPod>, bool), String> {
        let resources = self.vf_resources(name, node, state);
        let resources = resources.with_vfio(state.details.vfio.as_ref());
        let pods = self.pod_calls.list_unfinished_on(name, &resources).await;
        let pods = pods.map_err(text)?;
        let is_stopped = is_plugin_stopped(&pods, &self.namespace);
        let mut users = Vec::new();
        for pod in pods {
            if self.has_vf(&pod).await.map_err(text)? {
                users.push(pod);
            }
        }
        Ok((users, is_stopped))
    }

    /// Deletes the pods, and does not wait for their end. An eviction would let a disruption budget
    /// keep a broken pod. The error names the failed requests.
    async fn delete_pods(
        &self,
        DrainedNode { name, state, .. }: DrainedNode<'_>,
        restarts: &mut RestartedPods,
        pods: Vec<&DrainedPod>,
    ) -> Result<(), String> {
        let mut calls = Vec::new();
        for pod in pods {
            restarts.await_successor(pod);
            calls.push(async move {
                let calls = &self.pod_calls;
                let deleted = calls.delete_pod(&pod.namespace, &pod.name, &pod.uid);
                deleted.await.map(|()| key(pod))
            });
        }
        let mut results = stream::iter(calls).buffer_unordered(PARALLEL);
        let mut deleted = ShortList::default();
        let mut errors = ShortList::default();
        while let Some(result) = results.next().await {
            match result {
                Ok(pod) => deleted.add(|| pod),
                // The pod with this uid has gone meanwhile.
                Err(error) if error.is_outdated() => {}
                Err(error) => errors.add(|| error.to_string()),
            }
        }
        if !deleted.is_empty() {
            let note = format!(
                "the operator has deleted these pods, so that their successors get new VFs: {}",
                deleted.join(", ")
            );
            self.events
                .record_step(name, state, Reason::PodsRestarted, &note);
        }
        if errors.is_empty() {
            Ok(())
        } else {
            Err(errors.join("; "))
        }
    }
}

/// Returns the restarts that an earlier leader, config or boot has left open.
fn inherit_restarts(node: &NodeSummary, state: &NodeStateSummary) -> Option<Restarts> {
    let duty = state.restart_duty()?;
    let age = time::span(duty.at, time::now()).min(SUCCESSOR_WAIT);
    let now = Instant::now();
    Some(Restarts {
        pods: RestartedPods::resume(duty.clone()),
        ended: Some((now.checked_sub(age).unwrap_or(now), node.boot)),
        before_reboot: None,
    })
}

fn key(pod: &DrainedPod) -> String {
    format!("{}/{}", pod.namespace, pod.name)
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
