//! Writes the records of a request that may be outdated, and resets such a request.

use serde_json::json;

use super::DrainWriter;
use crate::{
    api::annotations::{DESIRED_STATE, DRAIN_CANCELED, DRAIN_DOUBT, STATE},
    base::object::Cached,
    k8s::call::CallError as Error,
    rules::{drain::IDLE, model::NodeSummary, rollout::stored::NodeStateSummary},
};

impl DrainWriter {
    /// Records that the request has a cause, or that no request can be for an earlier spec.
    pub(crate) async fn end_doubt(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        self.patch_state(name, state, json!({ DRAIN_DOUBT: null }))
            .await
    }

    /// Removes the record of the last cancellation, so that the operator can cancel another request
    /// for the same spec.
    pub(crate) async fn forget_cancellation(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        self.patch_state(name, state, json!({ DRAIN_CANCELED: null }))
            .await
    }

    /// Records the start of a cancellation, so that the next leader finishes it. `daemon` is the
    /// uid of the pod that must stop.
    pub(crate) async fn start_cancellation(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        daemon: &str,
    ) -> Result<(), Error> {
        self.patch_state(name, state, json!({ DRAIN_DOUBT: daemon }))
            .await
    }

    /// Resets the request of the config daemon, which ends the cancellation and the drain. The
    /// config daemon repeats the request if it needs the drain.
    pub(crate) async fn reset_request(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        if node.daemon_request() != Some(IDLE) {
            self.annotate_node(name, node, json!({ STATE: IDLE }))
                .await?;
        }
        // This is the last write, because only a change of the node state wakes the config daemon.
        let generation = state.generation.unwrap_or_default().to_string();
        let annotations =
            json!({ DESIRED_STATE: IDLE, DRAIN_DOUBT: null, DRAIN_CANCELED: generation });
        self.patch_state(name, state, annotations).await
    }
}
