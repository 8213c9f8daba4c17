//! Decides which writes wait until the API server has confirmed that nothing holds their node.

use super::{PolicyController, snapshot::NodeTarget};
use crate::{
    base::fingerprint::fingerprint,
    k8s::call::CallError as Error,
    rules::{
        drain::protocol::is_draining_or_drained,
        node_state::{
            NodePlan,
            plugin::{PluginFormat, format_config},
        },
        rollout::change::next::{ComparedNode, NextChange},
    },
};

impl PolicyController {
    /// Returns true if the next change of a node cannot overtake a hold.
    pub(super) async fn confirm(
        &self,
        target: NodeTarget<'_>,
        compared: &ComparedNode<'_>,
        next: &NextChange,
        plan: &NodePlan,
    ) -> Result<bool, Error> {
        if next.pending().is_none() {
            return Ok(true);
        }
        let name = target.name;
        let is_restoration = self
            .cluster
            .read(|cluster| compared.content(next, cluster))
            .is_restoration;
        let is_in_drain = is_draining_or_drained(target.state.and_then(|it| it.drain_progress()));
        if is_restoration && is_in_drain {
            return Ok(true);
        }
        let plugin = plan
            .resources
            .as_ref()
            .map(|it| format_config(it, PluginFormat::Full));
        let change = fingerprint((compared.spec_hash, plugin, std::mem::discriminant(next)));
        match self.lists.confirm(name, target.ticket, change) {
            // No hold delays a restoration without a drain. Only a read of each node state shows
            // that, so the shared lists come first.
            Err(_) if is_restoration && self.restores_without_drain(name).await? => Ok(true),
            result => result,
        }
    }

    async fn restores_without_drain(&self, name: &str) -> Result<bool, Error> {
        let mut effect = None;
        self.writer
            .read_states(Some(name), |read| effect = self.find_effect(read, true))
            .await?;
        Ok(effect.is_some_and(|(_, needs_drain)| !needs_drain))
    }
}
