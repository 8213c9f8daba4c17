//! Configures one node: its node state, its key in the ConfigMap and its label.

use std::time::Duration;

use serde_json::json;
use tracing::{debug, warn};

use super::{PolicyController, ReconcileOutcome, mode::label_patch, writer::NodeWriteError};
use crate::{
    api::{PLUGIN_DISABLED, SriovNetworkNodeStateSpec, event_reason::Reason},
    base::{fingerprint::fingerprint, time},
    caches::{Cached, ObjectKey},
    controllers::drift::WriteCause,
    k8s::{
        apply::{FieldManagerConflict, RepairReason},
        call::found,
    },
    rules::{
        drain::{IDLE, STATE, protocol::has_drain_request},
        node_state::{
            FORMER_RESOURCES, NodePlan, ResourceNames, hash_spec, placement::SelectedNode,
        },
        rollout::{
            hold::{CanaryMark, PendingChange},
            plugin_map::PluginEdit,
            stored::{NodeStateSummary, WrittenState},
            tracker::{ChangeRelease, RolloutEvent},
        },
    },
};

/// Returns whether a spec with this hash can change the node. `known` is the node state, or the deleted one. If there is none, a new
/// node has no settings, and the settings of a node with a device plugin are unknown.
fn is_new_spec(known: Option<&Cached<NodeStateSummary>>, has_plugin: bool, spec_hash: u64) -> bool {
    let empty = || hash_spec(&SriovNetworkNodeStateSpec::default());
    match known {
        Some(known) => known.written.spec_hash != spec_hash,
        None => has_plugin || spec_hash != empty(),
    }
}

impl PolicyController {
    /// Returns the desired state of a node. `is_doubted` is true if the spec must not follow the report yet.
    async fn plan_node(
        &self,
        name: &str,
        state: Option<&Cached<NodeStateSummary>>,
        selected: &SelectedNode,
        is_doubted: bool,
    ) -> Result<NodePlan, NodeWriteError> {
        // If NICs are missing, the plan keeps a part of the stored spec, which the cache does not contain.
        let stored = match state {
            Some(state) if state.written.configures && (is_doubted || state.nics.is_empty()) => {
                self.writer.read_spec(name).await?
            }
            _ => None,
        };
        let mut plan = selected.plan(stored.as_ref());
        if is_doubted && plan.resources.is_none() && self.plugin.get(name).is_none() {
            plan.resources = Some(selected.resources_of(&plan.spec));
        }
        Ok(plan)
    }

    /// Writes the objects of a node that differ from its desired state. `known` is the node state, or the deleted one.
    pub(super) async fn configure(
        &self,
        name: &str,
        state: Option<&Cached<NodeStateSummary>>,
        known: Option<&Cached<NodeStateSummary>>,
        selected: &SelectedNode,
        is_doubted: bool,
    ) -> Result<ReconcileOutcome, NodeWriteError> {
        let SelectedNode { label, owner, .. } = selected;
        let plan = self.plan_node(name, state, selected, is_doubted).await?;
        self.record_problems(name, state, &plan, selected.rdma_note.as_deref());
        let moves_from = self.follow_mode(name, state, &plan.spec).await?;
        let spec_hash = hash_spec(&plan.spec);
        let has_spec = state.is_some_and(|state| state.written.spec_hash == spec_hash);
        let node: Box<str> = name.into();
        let (cause, retry_in) = if has_spec {
            (None, None)
        } else {
            match self.find_write_cause(name, state, spec_hash) {
                Ok(cause) => (Some(cause), None),
                Err(retry_in) => (None, Some(retry_in)),
            }
        };
        self.record_conflict(name, retry_in.is_some());
        let has_plugin = self.is_serving(name, label.as_deref());
        let stored_key = self.plugin.get(name);
        let is_configured = stored_key.is_some();
        // A running device plugin reads its configuration once. If the node state changes, the config daemon restarts it.
        let restart = has_spec && is_configured && has_plugin;
        let edit = plan.resources.as_ref().and_then(|resources| {
            PluginEdit::of_resources(name, resources, stored_key.as_deref(), restart)
        });
        // A repair is never held, because it restores the spec that the node had before.
        let is_new = cause == Some(WriteCause::Wanted) && is_new_spec(known, has_plugin, spec_hash);
        self.record_spec(name, is_new);
        let changes_plugin = has_spec && is_configured && edit.is_some();
        // A move waits for the other changes of its node, and for its own release.
        let moves_from = moves_from.filter(|_| has_spec && !changes_plugin);
        let change = match moves_from {
            Some(before) => Some((fingerprint((spec_hash, before.mode)), PendingChange::DRAIN)),
            None => (is_new || changes_plugin).then_some((
                self.identify_change(spec_hash, state.map(|state| &state.body)),
                PendingChange {
                    has_new_spec: is_new,
                    needs_drain: (!is_new).then_some(false),
                },
            )),
        };
        let Some(release) = self.release(name, change) else {
            return self.hold(name, state, selected).await;
        };
        if let Some(known) = known.filter(|_| is_new) {
            self.retire_resources(name, known, &plan.spec).await?;
        }
        if known.is_none() && label.is_none() && !plan.enabled {
            self.initialize_node(name).await;
        }
        let write_config = async || match edit {
            Some(edit) => self.plugin.edit(edit, owner).await,
            None => Ok(()),
        };
        let write_state = async || {
            if retry_in.is_some() {
                return Ok(());
            }
            let written = WrittenState {
                canary: match release {
                    ChangeRelease::Normal => known.and_then(|known| known.written.canary),
                    ChangeRelease::Canary => Some(CanaryMark::new(time::now())),
                },
                ..WrittenState::new(&plan.spec, spec_hash, Some(owner.clone()))
            };
            // The config daemon may have sent a request during the other writes.
            self.record_spec(name, is_new);
            let written = self.writer.write_state(name, state, &plan.spec, written);
            let written = written.await?;
            self.queue.record(RolloutEvent::SpecWritten(name));
            match cause {
                None => self.drift.record_unchanged(&node, spec_hash),
                Some(cause) => {
                    self.drift
                        .record_write(&node, spec_hash, cause, state.is_some(), None);
                }
            }
            let repair = state.map_or(RepairReason::Deleted, |_| RepairReason::Changed(None));
            if let Some(state) = written {
                if cause == Some(WriteCause::Drifted) {
                    let note = repair.describe(format!("SriovNetworkNodeState {name}"));
                    let about = self.state_reference(name, &state);
                    self.events.publish(&about, Reason::DriftRepaired, &note);
                }
                let key = ObjectKey::new(&self.namespace, name);
                self.states.record(&key, state);
            }
            Ok::<(), NodeWriteError>(())
        };
        if plan.enabled {
            write_config().await?;
            self.write_label(name, plan.enabled, known).await?;
            write_state().await?;
        } else {
            write_state().await?;
            self.write_label(name, plan.enabled, known).await?;
            write_config().await?;
        }
        self.restart_plugin(name, owner).await?;
        // This comes after the node state, because a canary needs its mark first.
        if let Some(before) = moves_from {
            self.begin_move(name, before).await?;
        }
        Ok(ReconcileOutcome::Done.requeue_within(retry_in))
    }

    /// Saves the controller of drains its own write of a new Node. After a failure, the usual write sets the label or reports the error.
    async fn initialize_node(&self, name: &str) {
        let node = self.nodes.get("", name);
        let Some(node) = node.filter(|node| node.daemon_request().is_none()) else {
            return;
        };
        let mut patch = label_patch(Some(PLUGIN_DISABLED));
        patch["metadata"]["annotations"] = json!({ STATE: IDLE });
        if let Err(error) = self.patcher.patch(name, &node, patch).await {
            debug!(node = name, %error, "failed to initialize a new Node");
        }
    }

    /// Records the resources that a new spec lacks. This comes before the spec, because the spec can cause a drain.
    async fn retire_resources(
        &self,
        name: &str,
        state: &NodeStateSummary,
        spec: &SriovNetworkNodeStateSpec,
    ) -> Result<(), NodeWriteError> {
        let (node, next) = (self.nodes.get("", name), ResourceNames::new(spec));
        let former = node.and_then(|node| {
            state
                .written
                .resources
                .retire(&next, node.former_resources())
        });
        let Some(former) = former else {
            return Ok(());
        };
        let patch = json!({ "metadata": { "annotations": { FORMER_RESOURCES: former } } });
        match found(self.patcher.patch_any(name, patch).await) {
            Ok(_) => {}
            // A node can fill its annotations, which must not keep its spec from changing.
            Err(error) if error.is_invalid() => {
                warn!(node = name, %error, "failed to record the former resources of a node");
            }
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    fn record_conflict(&self, node: &str, has_conflict: bool) {
        self.queue
            .record(RolloutEvent::Conflict { node, has_conflict });
    }

    /// Tells the controller of drains if the node has a new spec that is not written yet.
    fn record_spec(&self, name: &str, is_new: bool) {
        if is_new {
            let node = self.nodes.get("", name);
            let state = self.states.get(&self.namespace, name);
            // A config daemon at work can still send a request for the earlier spec.
            let has_request = node.is_some_and(|node| has_drain_request(node.drain_request()))
                || state.is_some_and(|state| state.is_in_progress);
            self.queue.record(RolloutEvent::SpecFound {
                node: name,
                has_request,
            });
        } else {
            self.queue.record(RolloutEvent::SpecWritten(name));
        }
    }

    /// Returns why the spec differs. If another field manager keeps changing the spec, the error is the time until the next repair.
    fn find_write_cause(
        &self,
        node: &str,
        state: Option<&Cached<NodeStateSummary>>,
        spec_hash: u64,
    ) -> Result<WriteCause, Duration> {
        self.drift
            .find_cause(&node.into(), &spec_hash, state.is_some())
            .map_err(|conflict| {
                let FieldManagerConflict { retry_in, .. } = conflict;
                if let Some(state) = state {
                    let about = self.state_reference(node, state);
                    let note = format!(
                        "another field manager keeps changing SriovNetworkNodeState {node}"
                    );
                    self.events
                        .publish_once(&about, Reason::FieldManagerConflict, &note);
                }
                retry_in
            })
    }

    /// Restarts the device plugin if it has to read its new configuration.
    async fn restart_plugin(&self, name: &str, owner: &str) -> Result<(), NodeWriteError> {
        if self.plugin.is_restart_due(name) {
            self.writer.restart_plugin(name).await?;
            self.plugin.edit(PluginEdit::restarted(name), owner).await?;
        }
        Ok(())
    }

    /// Returns the permission for a change with its hash, or `None` if the change has to wait.
    fn release(&self, name: &str, change: Option<(u64, PendingChange)>) -> Option<ChangeRelease> {
        let Some((spec_hash, change)) = change.filter(|_| self.can_be_held(name)) else {
            self.queue.record(RolloutEvent::NoChange(name));
            return Some(ChangeRelease::Normal);
        };
        self.queue.record(RolloutEvent::ChangeFound {
            node: name,
            spec_hash,
            change,
        });
        self.delays.get(name).release()
    }

    /// Keeps the settings of a node, and repairs everything that does not depend on the policies.
    async fn hold(
        &self,
        name: &str,
        state: Option<&Cached<NodeStateSummary>>,
        selected: &SelectedNode,
    ) -> Result<ReconcileOutcome, NodeWriteError> {
        if state.is_none() && self.is_serving(name, selected.label.as_deref()) {
            // Without a node state, the config daemon changes nothing. With an empty one, it deletes the virtual functions.
            return Ok(ReconcileOutcome::Done);
        }
        let owner = Some(selected.owner.clone());
        if let Some(state) = state {
            let written = WrittenState {
                owner,
                keep_until: None,
                away_until: None,
                ..state.written.clone()
            };
            self.repair_state(name, state, written).await?;
        } else {
            // The config daemon reports the NICs only if there is a node state.
            let spec = SriovNetworkNodeStateSpec::default();
            let written = WrittenState::new(&spec, hash_spec(&spec), owner);
            let written = self.writer.write_state(name, None, &spec, written);
            if let Some(state) = written.await? {
                let key = ObjectKey::new(&self.namespace, name);
                self.states.record(&key, state);
            }
        }
        let is_enabled = state.is_some_and(|state| state.written.configures);
        // Without its key, a device plugin does not start. The policies describe the held change, so the key comes from the spec.
        if is_enabled
            && self.plugin.get(name).is_none()
            && let Some(spec) = self.writer.read_spec(name).await?
            && let Some(edit) =
                PluginEdit::of_resources(name, &selected.resources_of(&spec), None, false)
        {
            self.plugin.edit(edit, &selected.owner).await?;
        }
        self.write_label(name, is_enabled, state).await?;
        self.restart_plugin(name, &selected.owner).await?;
        Ok(ReconcileOutcome::Done)
    }

    /// Records the parts of policies and pools that have no effect on a node.
    fn record_problems(
        &self,
        name: &str,
        state: Option<&Cached<NodeStateSummary>>,
        plan: &NodePlan,
        rdma_note: Option<&str>,
    ) {
        if let (Some(note), Some(state)) = (rdma_note, state) {
            let note = format!("the RDMA mode does not change: {note}");
            let about = self.state_reference(name, state);
            self.events
                .publish_once(&about, Reason::AmbiguousPools, &note);
        }
        for problem in &plan.problems {
            if let Some(about) = self.policy_reference(&problem.policy) {
                let note = format!("node {name}: {}", problem.error);
                self.events
                    .publish_once(&about, Reason::PolicyConflict, &note);
            }
        }
        for waiting in &plan.waiting {
            if let Some(about) = self.policy_reference(&waiting.policy) {
                let note = format!(
                    "node {name}: {waiting}; the NIC is externally managed, so the operator uses them as soon as they exist"
                );
                self.events
                    .publish_once(&about, Reason::VirtualFunctionsMissing, &note);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::policies::deleted_states::unknown_state;

    #[test]
    fn a_node_without_a_node_state_can_have_settings() {
        let empty = hash_spec(&SriovNetworkNodeStateSpec::default());
        assert!(!is_new_spec(None, false, empty), "a new node");
        assert!(is_new_spec(None, false, 1));
        assert!(is_new_spec(None, true, empty), "its settings are unknown");
        let mut deleted = (*unknown_state()).clone();
        deleted.body.written.spec_hash = 1;
        assert!(!is_new_spec(Some(&deleted), true, 1));
        assert!(is_new_spec(Some(&deleted), true, 2));
    }
}
