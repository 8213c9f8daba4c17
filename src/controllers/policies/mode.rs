//! Chooses between the device plugin and the DRA driver for a node, begins its move, and writes the
//! label that starts one of them. The controller of drains takes the other steps of
//! [`crate::rules::rollout::change::moves`].

use serde_json::{Value, json};

use super::{PolicyController, snapshot::NodeTarget, writer::NodeWriteError};
use crate::{
    api::{
        DEVICE_PLUGIN_LABEL, SriovNetworkNodeStateSpec, annotations::ALLOCATION_PROBLEM,
        event_reason::Reason,
    },
    base::object::Cached,
    controllers::writes::patcher::for_version,
    k8s::call::{CallError as Error, found},
    rules::{
        drain::protocol::is_draining_or_drained,
        model::{
            NodeSummary,
            allocation::{MoveStep, NodeAllocation},
        },
        node::dra::{DRIVER_DAEMON_SET, is_upstream_driver},
        rollout::{
            change::moves::{
                ModeChoice, ModeInput, allocation_patch, choose_mode, is_unused, redirect,
            },
            stored::NodeStateSummary,
        },
    },
};

/// Returns the patch that sets or removes the label of the device plugin.
pub(super) fn label_patch(value: Option<&str>) -> Value {
    json!({ "metadata": { "labels": { DEVICE_PLUGIN_LABEL: value } } })
}

impl PolicyController {
    /// Returns the mode that a node with this spec should have. `None` without a node state.
    pub(super) fn choose_mode(
        &self,
        target: NodeTarget<'_>,
        spec: &SriovNetworkNodeStateSpec,
    ) -> Option<ModeChoice> {
        let state = target.state?;
        let driver = self.daemon_sets.get(&self.namespace, DRIVER_DAEMON_SET);
        let driver = driver.filter(|it| !it.as_daemon_set().is_some_and(is_upstream_driver));
        Some(self.cluster.read(|cluster| {
            choose_mode(&ModeInput {
                name: target.name,
                node: &target.snapshot.node,
                cluster,
                config: &target.snapshot.config,
                pools: &target.snapshot.pools,
                spec,
                has_driver: self.has_dra_image && driver.is_some(),
                has_external_drainer: self.has_external_drainer || state.view().external,
            })
        }))
    }

    /// Writes the changes of the mode that no hold delays.
    pub(super) async fn follow_mode(
        &self,
        target: NodeTarget<'_>,
        ModeChoice { mode, problem }: ModeChoice,
    ) -> Result<(), NodeWriteError> {
        let name = target.name;
        let node = &target.snapshot.node;
        let Some(state) = target.state else {
            return Ok(());
        };
        let next = if is_unused(node, state) {
            NodeAllocation { mode, step: None }
        } else if node.is_down
            && node.allocation().step == Some(MoveStep::Drain)
            && !is_draining_or_drained(state.drain_progress())
        {
            node.allocation().at(None)
        } else {
            redirect(node.allocation(), mode)
        };
        if next != node.allocation() || problem.as_deref() != node.allocation_problem() {
            self.write_allocation(name, node, next, problem.as_deref())
                .await?;
            if let Some(problem) = problem {
                let note = format!("the node uses {mode}: {problem}");
                self.events.publish_once(
                    &self.state_reference(name, state),
                    Reason::NodeNotMoved,
                    &note,
                );
            }
        }
        Ok(())
    }

    /// Begins the move of a node that is still in the state `before`.
    pub(super) async fn begin_move(
        &self,
        name: &str,
        before: NodeAllocation,
    ) -> Result<(), NodeWriteError> {
        let Some(node) = self
            .nodes
            .get("", name)
            .filter(|node| node.allocation() == before)
        else {
            return Ok(());
        };
        let next = before.at(Some(MoveStep::Drain));
        self.write_allocation(name, &node, next, node.allocation_problem())
            .await
    }

    /// Removes the mode and the move of a retired node, because the driver and its classes stay
    /// while a node has this mode.
    pub(super) async fn forget_allocation(&self, name: &str) -> Result<(), NodeWriteError> {
        let plain = NodeAllocation::default();
        match self.nodes.get("", name) {
            Some(node) if node.allocation() != plain || node.allocation_problem().is_some() => {
                self.write_allocation(name, &node, plain, None).await
            }
            _ => Ok(()),
        }
    }

    async fn write_allocation(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        next: NodeAllocation,
        problem: Option<&str>,
    ) -> Result<(), NodeWriteError> {
        let mut annotations = allocation_patch(node.allocation(), next);
        annotations[ALLOCATION_PROBLEM] = problem.into();
        let patch = json!({ "metadata": { "annotations": annotations } });
        Ok(self.patcher.patch(name, node, patch).await?)
    }

    /// Sets the label that starts the program of the node. `is_enabled` is true if the node should
    /// have VFs.
    pub(super) async fn write_label(
        &self,
        name: &str,
        is_enabled: bool,
        state: Option<&Cached<NodeStateSummary>>,
    ) -> Result<(), NodeWriteError> {
        let Some(node) = self.nodes.get("", name) else {
            return Ok(());
        };
        // The finalizer of the config may have removed the labels since this reconcile began.
        if self.config().is_none() {
            return Ok(());
        }
        let label = node
            .allocation()
            .label(is_enabled, state.is_some_and(|state| state.has_vfs()));
        if node.labels.get(DEVICE_PLUGIN_LABEL) != Some(label) {
            // A late write must not start the program that a move has stopped, so the patch
            // requires the version of the Node. A node that cannot move omits it, to avoid
            // conflicts.
            let can_move = self.has_dra_image || node.allocation() != NodeAllocation::default();
            let mut patch = label_patch(Some(label));
            if can_move {
                patch = for_version(&node, patch);
            }
            found(self.patcher.patch_any(name, patch).await)?;
        }
        Ok(())
    }

    pub(super) async fn remove_label(&self, name: &str) -> Result<(), Error> {
        found(self.patcher.patch_any(name, label_patch(None)).await).map(drop)
    }

    /// Returns true if a node offers VFs, or does so after its move.
    pub(super) fn is_serving(&self, name: &str, label: Option<&str>) -> bool {
        let node = self.nodes.get("", name);
        node.map_or_default(|node| node.allocation())
            .is_serving(label)
    }
}
