//! Keeps a new spec from rebooting a node whose drain leaves the pods without VFs.

use std::sync::Arc;

use kube::Client;
use serde_json::{Value, json};

use crate::{
    api::{SriovNetworkNodeState, SriovNetworkNodeStateSpec},
    base::time,
    caches::ClusterStores,
    controllers::ControllerContext,
    k8s::{
        call::{CallError as Error, CallSlots},
        collection::Collection,
    },
    rules::{
        drain::reboots::{annotations_for_spec, is_partial_drain},
        model::Cluster,
        rollout::stored::NodeStateSummary,
    },
};

/// Applies [`crate::rules::drain::reboots`] to the writes of specs.
pub(super) struct RebootGuard {
    client: Client,
    slots: CallSlots,
    states: Collection,
    cluster: Arc<ClusterStores>,
}

impl RebootGuard {
    pub(super) fn new(context: &ControllerContext, slots: &CallSlots) -> Self {
        Self {
            client: context.client.clone(),
            slots: slots.clone(),
            states: Collection::of::<SriovNetworkNodeState>(Some(context.caches.namespace())),
            cluster: Arc::clone(&context.cluster),
        }
    }

    /// Adds the drain of all pods to the patch of a spec, if the new spec needs that drain.
    pub(super) async fn extend_patch(
        &self,
        node: &str,
        state: &NodeStateSummary,
        spec: &SriovNetworkNodeStateSpec,
        patch: &mut Value,
    ) -> Result<(), Error> {
        if !is_partial_drain(state.drain_request(None), state.drain_progress()) {
            return Ok(());
        }
        let _slot = self.slots.acquire().await;
        let read: Option<SriovNetworkNodeState> = self.states.get(&self.client, node).await?;
        let Some(read) = read else {
            return Ok(());
        };
        let settings = self.cluster.read(Cluster::daemon_settings);
        if let Some(Value::Object(annotations)) =
            annotations_for_spec(&read, spec, settings, time::now())
        {
            for (key, value) in annotations {
                patch["metadata"]["annotations"][key] = value;
            }
            // The drain must not complete or end between the read and the write.
            patch["metadata"]["resourceVersion"] = json!(read.metadata.resource_version);
        }
        Ok(())
    }
}
