//! Lists the pods that use or offer the VFs of a node.

use super::DrainController;
use crate::{
    k8s::call::CallError as Error,
    rules::{
        drain::{DrainRequest, drained_pod::DrainedPod, pods::should_evict},
        model::NodeSummary,
        rollout::{drain_decision::step::VfPods, stored::NodeStateSummary},
    },
};

impl DrainController {
    /// Lists the pods from the API server, because a cache could miss a pod that has just got a VF.
    pub(super) async fn read_vf_pods(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &NodeStateSummary,
    ) -> Result<VfPods, Error> {
        let resources = self.vf_resources(name, node, state);
        let mut pods = VfPods::default();
        for pod in self.pod_calls.list_on(name, &resources).await? {
            if pod.view(false).is_finished {
                continue;
            }
            pods.can_evict_any |= should_evict(
                pod.view_with_claims(pod.daemon_set.is_some()),
                DrainRequest::Reboot,
            );
            if pod.is_device_plugin && *pod.namespace == *self.namespace {
                pods.program = Some(pod.name);
            } else if self.has_vf(&pod).await? {
                pods.can_evict |= should_evict(
                    pod.view_with_claims(pod.daemon_set.is_some()),
                    DrainRequest::Drain,
                );
                pods.users.add(|| format!("{}/{}", pod.namespace, pod.name));
            }
        }
        Ok(pods)
    }

    pub(super) async fn has_vf(&self, pod: &DrainedPod) -> Result<bool, Error> {
        for claim in &pod.claims {
            if self.pod_calls.has_claimed_vf(&pod.namespace, claim).await? {
                return Ok(true);
            }
        }
        Ok(pod.view(false).has_virtual_functions)
    }
}
