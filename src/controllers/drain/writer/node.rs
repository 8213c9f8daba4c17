//! Writes the cordon and the annotations of a Node.

use serde_json::{Value, json};

use super::{DrainWriter, annotate};
use crate::{
    api::annotations::{CORDONED_BY, STATE},
    base::object::Cached,
    k8s::call::CallError as Error,
    rules::{
        drain::{CordonAction, IDLE},
        model::{CORDONED_BY_OPERATOR, NodeSummary},
    },
};

impl DrainWriter {
    /// Fails with a conflict if the Node has a newer version. It sends an empty patch, because the
    /// operator lacks the permission `get` for Nodes.
    pub(crate) async fn confirm_node(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
    ) -> Result<(), Error> {
        self.nodes.patch(name, node, json!({})).await
    }

    /// Sets the annotation of the Node to Idle.
    pub(crate) async fn initialize_node(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
    ) -> Result<(), Error> {
        self.annotate_node(name, node, json!({ STATE: IDLE })).await
    }

    /// Changes annotations of a Node.
    pub(crate) async fn annotate_node(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        annotations: Value,
    ) -> Result<(), Error> {
        self.nodes.patch(name, node, annotate(annotations)).await
    }

    /// Cordons a node, and records that the operator did it.
    pub(crate) async fn cordon(&self, name: &str, node: &Cached<NodeSummary>) -> Result<(), Error> {
        let mut patch = annotate(json!({ CORDONED_BY: CORDONED_BY_OPERATOR }));
        patch["spec"] = json!({ "unschedulable": true });
        self.nodes.patch(name, node, patch).await
    }

    /// Applies the action for the cordon of a node at the end of its drain.
    pub(crate) async fn end_cordon(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        action: CordonAction,
    ) -> Result<(), Error> {
        let mut patch = annotate(json!({ CORDONED_BY: null }));
        match action {
            CordonAction::Keep => return Ok(()),
            CordonAction::Lift => patch["spec"] = json!({ "unschedulable": null }),
            CordonAction::Forget => {}
        }
        self.nodes.patch(name, node, patch).await
    }
}
