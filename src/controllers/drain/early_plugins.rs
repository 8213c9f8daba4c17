//! Restarts a device plugin or a DRA driver that has started before its VFs existed.
//!
//! Both find the VFs only at their start. The config daemon replaces their pod at the beginning of
//! an attempt, so a pod that the operator lets start during the attempt would stay.

use std::sync::Arc;

use tracing::info;

use super::DrainController;
use crate::{
    k8s::call::{CallError as Error, found},
    rules::rollout::terms::DaemonReport,
};

impl DrainController {
    /// Deletes the pods that have started early, and that have outlasted the configuration.
    pub(super) async fn restart_early_plugins(&self) -> Result<(), Error> {
        let early: Vec<_> = self.component_pods.read(|pods| {
            pods.iter()
                .filter(|(_, pod)| pod.has_started_early)
                .map(|(key, pod)| (key.name.clone(), Arc::clone(pod)))
                .collect()
        });
        for (name, pod) in early {
            let node = pod.node.as_deref().unwrap_or_default();
            let state = self.caches.states.get(&self.namespace, node);
            if state.is_some_and(|state| state.report == DaemonReport::Applied) {
                info!(
                    node,
                    pod = &*name,
                    "restarting a device plugin that started before the configuration"
                );
                found(
                    self.pod_calls
                        .delete_pod(&self.namespace, &name, &pod.uid)
                        .await,
                )?;
            }
        }
        Ok(())
    }
}
