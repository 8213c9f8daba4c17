//! Deletes the pods that ask for a restart after a drain. They have run while the config daemon
//! created their VFs again, and only a new pod gets a new VF.

use std::time::Duration;

use futures::{StreamExt, stream};
use tokio::time::timeout;

use super::{DrainController, evictions::PARALLEL};
use crate::{
    api::{annotations::RESTART_AFTER_DRAIN, event_reason::Reason},
    base::text::ShortList,
    caches::Cached,
    controllers::Error,
    rules::{
        drain::drained_pod::DrainedPod, model::NodeSummary, rollout::stored::NodeStateSummary,
    },
};

/// The longest delay of the uncordon. A user can create many pods whose deletion is slow.
const TIME_LIMIT: Duration = Duration::from_secs(30);

impl DrainController {
    /// Follows the drain of a node, and restarts the pods if the config daemon has just ended it.
    /// A failure only leaves an Event, so that it keeps no node cordoned.
    pub(super) async fn restart_pods_if_due(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
    ) {
        let is_due = self.records.with(name, |it| it.seen.record(node, state));
        // A config daemon also ends a drain to request a reboot instead.
        if !is_due || self.caches.is_uninstalled(node) || self.expects_reboot(node, state) {
            return;
        }
        let cause = match timeout(TIME_LIMIT, self.restart_pods(name, node, state)).await {
            Ok(Ok(())) => return,
            Ok(Err(cause)) => cause,
            Err(_) => format!("the requests took more than {} s", TIME_LIMIT.as_secs()),
        };
        let note = format!(
            "failed to restart pods with the annotation {RESTART_AFTER_DRAIN}, so delete them \
             yourself: {cause}"
        );
        self.events
            .record_step(name, state, Reason::PodsNotRestarted, &note);
    }

    /// Deletes the pods, and does not wait for their end. The error names the failed requests.
    async fn restart_pods(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), String> {
        let resources = self.vf_resources(name, node, state);
        let pods = self.pod_calls.list_unfinished_on(name, &resources).await;
        let mut pods = pods.map_err(|error| error.to_string())?;
        pods.retain(DrainedPod::is_due_for_restart);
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
