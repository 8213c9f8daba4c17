//! Deletes the pods that ask for a restart after a drain. They have run while the config daemon
//! created their VFs again, and only a new pod gets a new VF.

use std::time::Duration;

use futures::{StreamExt, stream};
use tokio::time::timeout;

use super::{DrainController, evictions::PARALLEL};
use crate::{
    api::{annotations::RESTART_AFTER_DRAIN, event_reason::Reason},
    base::{object::Cached, text::ShortList},
    k8s::call::CallError as Error,
    rules::{
        drain::{drained_pod::DrainedPod, vfio::can_restart_early},
        model::NodeSummary,
        rollout::{
            pod_restart::{is_plugin_stopped, is_resource_gone},
            stored::NodeStateSummary,
        },
    },
};

/// The longest delay of the uncordon. A user can create many pods whose deletion is slow.
const TIME_LIMIT: Duration = Duration::from_secs(30);
/// The interval at which the operator lists the pods of a drained node with VFs of `vfio-pci`. No
/// cache has the pods of users, and one of them can start late.
const CHECK_AGAIN: Duration = Duration::from_secs(5);

impl DrainController {
    /// Follows the drain of a node, and restarts the pods if the config daemon has just ended it.
    pub(super) async fn restart_pods_if_due(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
    ) {
        let (is_due, older_pods) = self.records.with(name, |it| {
            let is_due = it.seen.record(node, state);
            let has_ended = !it.seen.allows_change(node, state);
            (is_due, it.older_pods.take_if(|_| has_ended))
        });
        if !is_due || !self.may_restart_pods(node, state) {
            return;
        }
        let is_older =
            |pod: &DrainedPod| older_pods.as_ref().is_none_or(|it| it.contains(&pod.uid));
        self.restart_pods(name, node, state, |pods| {
            pods.retain(|pod| pod.is_due_for_restart() && is_older(pod));
        })
        .await;
    }

    /// Restarts the pods for which the config daemon would wait without end. Returns the time until
    /// the next check.
    pub(super) async fn restart_vfio_pods(&self, name: &str) -> Option<Duration> {
        let state = self.caches.states.get(&self.namespace, name)?;
        state.details.vfio.as_ref()?;
        let node = self.caches.nodes.get("", name)?;
        let seen = self.records.with(name, |it| it.seen);
        if !seen.allows_change(&node, &state)
            || !can_restart_early(&self.caches.config.installed()?.spec, &node)
            || !self.may_restart_pods(&node, &state)
        {
            return None;
        }
        // One list shows the device plugin and the other pods. With a late cache of the device
        // plugin, the operator would delete a successor that already has a new VF.
        self.restart_pods(name, &node, &state, |pods| {
            let is_stopped = is_plugin_stopped(pods, &self.namespace);
            if is_stopped {
                let asking = pods.iter().filter(|pod| pod.asks_for_restart);
                let uids = asking.map(|pod| pod.uid.clone()).collect();
                self.records.with(name, |it| it.older_pods = Some(uids));
            }
            pods.retain(|pod| {
                is_stopped && pod.is_due_for_restart() && is_resource_gone(pod, &node)
            });
        })
        .await;
        Some(CHECK_AGAIN)
    }

    fn may_restart_pods(&self, node: &NodeSummary, state: &NodeStateSummary) -> bool {
        // A config daemon also ends a drain to request a reboot instead.
        !self.caches.is_uninstalled(node) && !self.expects_reboot(node, state)
    }

    /// Lists the pods of a node, and deletes those that `choose` leaves in the list. A failure only
    /// leaves an Event, so that it keeps no node cordoned.
    async fn restart_pods(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
        choose: impl FnOnce(&mut Vec<DrainedPod>),
    ) {
        let resources = self.vf_resources(name, node, state);
        let resources = resources.with_vfio(state.details.vfio.as_ref());
        let restarted = async {
            let pods = self.pod_calls.list_unfinished_on(name, &resources).await;
            let mut pods = pods.map_err(|error| error.to_string())?;
            choose(&mut pods);
            self.delete_pods(name, state, pods).await
        };
        let cause = match timeout(TIME_LIMIT, restarted).await {
            Ok(Ok(())) => return,
            Ok(Err(cause)) => cause,
            Err(_) => format!("the requests took more than {} s", TIME_LIMIT.as_secs()),
        };
        let note = format!(
            "failed to restart pods with the annotation {RESTART_AFTER_DRAIN}, so delete them \
             yourself: {cause}"
        );
        self.events
            .record_cause(name, state, Reason::PodsNotRestarted, &note);
    }

    /// Deletes the pods, and does not wait for their end. The error names the failed requests.
    async fn delete_pods(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        pods: Vec<DrainedPod>,
    ) -> Result<(), String> {
        let mut results = stream::iter(pods)
            .map(|pod| self.restart_pod(pod))
            .buffer_unordered(PARALLEL);
        let mut deleted = ShortList::default();
        let mut errors = ShortList::default();
        while let Some(result) = results.next().await {
            match result {
                Ok(pod) => deleted.extend(pod),
                // The pod with this uid has gone meanwhile.
                Err(error) if error.is_outdated() => {}
                Err(error) => errors.add(|| error.to_string()),
            }
        }
        if !deleted.is_empty() {
            let note = format!(
                "the operator has deleted the pods with the annotation {RESTART_AFTER_DRAIN}: {}",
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

    /// Deletes a pod if it has a VF, and then returns its name. An eviction would let a disruption
    /// budget keep the broken pod.
    async fn restart_pod(&self, pod: DrainedPod) -> Result<Option<String>, Error> {
        if !self.has_vf(&pod).await? {
            return Ok(None);
        }
        self.pod_calls
            .delete_pod(&pod.namespace, &pod.name, &pod.uid)
            .await?;
        Ok(Some(format!("{}/{}", pod.namespace, pod.name)))
    }
}
