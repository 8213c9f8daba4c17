//! Writes the objects of one node: its node state, its key in the ConfigMap and its label.

use std::time::Duration;

use serde_json::json;
use tracing::{debug, warn};

use super::{
    PolicyController, ReconcileOutcome,
    mode::label_patch,
    snapshot::NodeTarget,
    writer::{NodeWriteError, SpecWrite},
};
use crate::{
    api::{
        PLUGIN_DISABLED, SriovNetworkNodeStateSpec,
        annotations::{FORMER_RESOURCES, STATE},
        event_reason::Reason,
    },
    base::{object::Cached, time},
    controllers::writes::drift::WriteCause,
    k8s::{apply::RepairReason, call::found, object::ObjectKey},
    rules::{
        drain::{IDLE, protocol::has_drain_request},
        node_state::{NodePlan, ResourceNames, hash_spec, known_nics::rename_nics},
        rollout::{
            change::{next::NextChange, plugin_map::PluginEdit},
            progress::tracker::{ChangeRelease, RolloutEvent},
            stored::{NodeStateSummary, WrittenState},
            terms::{CanaryMark, DaemonReport, origin::SpecOrigin},
        },
    },
};

/// The desired state of a node that nothing holds.
pub(super) struct NodeWrites<'a> {
    pub(super) plan: &'a NodePlan,
    pub(super) spec_hash: u64,
    pub(super) origin: SpecOrigin,
    /// The reason why the stored spec differs. The error is the backoff before the next repair.
    pub(super) cause: Result<Option<WriteCause>, Duration>,
    pub(super) next: NextChange,
    pub(super) release: ChangeRelease,
}

impl PolicyController {
    /// Writes the objects of a node that differ from its desired state.
    pub(super) async fn write_node(
        &self,
        target: NodeTarget<'_>,
        writes: &NodeWrites<'_>,
        edit: Option<PluginEdit>,
    ) -> Result<(), NodeWriteError> {
        let NodeTarget {
            name,
            known,
            snapshot,
            ..
        } = target;
        let plan = writes.plan;
        let owner = &snapshot.selected.owner;
        if let (NextChange::Spec, Some(known)) = (&writes.next, known) {
            self.retire_resources(name, known, &plan.spec).await?;
        }
        if known.is_none() && snapshot.selected.label.is_none() && !plan.enabled {
            self.initialize_node(name).await;
        }
        let write_config = async || match edit {
            Some(edit) => self.plugin.edit(edit, owner).await,
            None => Ok(()),
        };
        if plan.enabled {
            if let Err(error) = write_config().await {
                // A denial can last, and a drain must not wait for a spec that does not come.
                if matches!(&error, NodeWriteError::Call(it) if it.is_forbidden() || it.is_invalid())
                    || matches!(error, NodeWriteError::NoRoom)
                {
                    self.record_spec(name, false);
                }
                return Err(error);
            }
            self.write_label(name, plan.enabled, known).await?;
            self.write_spec(target, writes).await?;
        } else {
            self.write_spec(target, writes).await?;
            self.write_label(name, plan.enabled, known).await?;
            write_config().await?;
        }
        self.restart_plugin(name, owner).await?;
        // This comes after the node state, because a canary needs its mark first.
        if let NextChange::Move(_) = writes.next {
            self.begin_move(name, snapshot.node.allocation()).await?;
        }
        Ok(())
    }

    async fn write_spec(
        &self,
        target: NodeTarget<'_>,
        writes: &NodeWrites<'_>,
    ) -> Result<(), NodeWriteError> {
        let NodeTarget {
            name,
            state,
            known,
            snapshot,
            ..
        } = target;
        let Ok(cause) = writes.cause else {
            return Ok(());
        };
        let spec = &writes.plan.spec;
        let spec_hash = writes.spec_hash;
        let wanted = WrittenState {
            canary: match writes.release {
                ChangeRelease::Normal => known.and_then(|known| known.written.canary),
                ChangeRelease::Canary => Some(CanaryMark::new(time::now())),
            },
            ..WrittenState::new(spec, spec_hash, Some(snapshot.selected.owner.clone()))
        };
        // The config daemon may have sent a request during the other writes.
        self.record_spec(name, writes.next == NextChange::Spec);
        let write = self.spec_write(target, spec);
        let written = self
            .writer
            .write_state(name, state, write, wanted, &writes.origin)
            .await?;
        self.queue.record(RolloutEvent::SpecWritten(name));
        let node: Box<str> = name.into();
        match cause {
            None => self.drift.record_unchanged(&node, spec_hash),
            Some(cause) => {
                self.drift
                    .record_write(&node, spec_hash, cause, state.is_some(), None);
            }
        }
        let Some(written) = written else {
            return Ok(());
        };
        if cause == Some(WriteCause::Drifted) {
            let repair = state.map_or(RepairReason::Deleted, |_| RepairReason::Changed(None));
            let note = repair.describe(format!("SriovNetworkNodeState {name}"));
            let about = self.state_reference(name, &written);
            self.events.publish(&about, Reason::DriftRepaired, &note);
        }
        self.states
            .record(&ObjectKey::new(&self.namespace, name), written);
        Ok(())
    }

    /// Returns a spec with the doubt that it casts on a drain request. `InProgress` is no result,
    /// because the config daemon reports it before it requests a drain.
    fn spec_write<'a>(
        &self,
        target: NodeTarget<'_>,
        spec: &'a SriovNetworkNodeStateSpec,
    ) -> SpecWrite<'a> {
        let node = self.nodes.get("", target.name);
        let has_request = node.is_some_and(|node| has_drain_request(node.daemon_request()));
        let has_work = target.known.is_some_and(|state| {
            state.drain_request(None).is_some() || state.report != DaemonReport::Applied
        });
        // Only the judge knows if a success is about the stored spec.
        self.states.wait_for_subscribers();
        let judged = self.table.get(target.name);
        let is_unanswered = judged.is_some_and(|it| it.verdict.report != DaemonReport::Applied);
        SpecWrite {
            spec,
            is_request_doubtful: has_request || has_work || is_unanswered,
        }
    }

    /// Keeps the settings of a node, and repairs everything that does not depend on the policies.
    pub(super) async fn keep_settings(
        &self,
        target: NodeTarget<'_>,
        origin: &SpecOrigin,
    ) -> Result<ReconcileOutcome, NodeWriteError> {
        let NodeTarget {
            name,
            state,
            known,
            snapshot,
            ..
        } = target;
        let selected = &snapshot.selected;
        let has_settings = known.is_some_and(|known| known.written.has_settings())
            || self.is_serving(name, selected.label.as_deref());
        if state.is_none() && has_settings {
            // Without a node state, the config daemon changes nothing. With an empty one, it
            // deletes the virtual functions.
            return Ok(ReconcileOutcome::Done);
        }
        let owner = Some(selected.owner.clone());
        if let Some(state) = state {
            let needs_repair = state.has_old_name() || selected.host.lacks_default();
            if needs_repair && self.repair_kept_spec(target, state, origin).await? {
                return Ok(ReconcileOutcome::RequeueAfter(Duration::ZERO));
            }
            let written = WrittenState {
                owner,
                keep_until: None,
                away_until: None,
                ..state.written.clone()
            };
            self.write_state_metadata(name, state, written, origin)
                .await?;
        } else {
            // The config daemon reports the NICs only if there is a node state.
            let spec = SriovNetworkNodeStateSpec::default();
            let written = WrittenState {
                canary: known.and_then(|known| known.written.canary),
                ..WrittenState::new(&spec, hash_spec(&spec), owner)
            };
            let write = self.spec_write(target, &spec);
            let written = self.writer.write_state(name, None, write, written, origin);
            if let Some(state) = written.await? {
                let key = ObjectKey::new(&self.namespace, name);
                self.states.record(&key, state);
            }
        }
        let is_enabled = state.is_some_and(|state| state.written.configures);
        // Without its key, a device plugin does not start. The policies describe the held change,
        // so the key comes from the spec.
        if is_enabled
            && state.is_some_and(|state| self.plugin.has_lost_key(name, &state.written.resources))
            && let Some(spec) = self.writer.read_spec(name).await?
            && let Some(edit) = PluginEdit::of_resources(
                name,
                &selected.resources_of(&spec),
                self.plugin.get(name).as_deref(),
                false,
            )
            && self.plugin.find_lack_of_room(&edit).is_none()
        {
            self.plugin.edit(edit, &selected.owner).await?;
        }
        self.write_label(name, is_enabled, state).await?;
        self.restart_plugin(name, &selected.owner).await?;
        Ok(ReconcileOutcome::Done)
    }

    /// Gives a spec that the node keeps the default of `ovsConfig` and the new names of its NICs,
    /// because the config daemon fails for a name that no NIC has. Returns true if the node state
    /// has changed.
    async fn repair_kept_spec(
        &self,
        target: NodeTarget<'_>,
        state: &Cached<NodeStateSummary>,
        origin: &SpecOrigin,
    ) -> Result<bool, NodeWriteError> {
        let (name, selected) = (target.name, &target.snapshot.selected);
        let stored = self.writer.read_spec(name).await?;
        let Some(mut spec) = stored.filter(|it| hash_spec(it) == state.written.spec_hash) else {
            return Ok(false);
        };
        let has_new_default = selected.host.add_default(&mut spec);
        if rename_nics(&mut spec, &state.details.renames) {
            let config = self.plugin.get(name);
            let resources = selected.resources_of(&spec);
            if let Some(edit) = PluginEdit::of_resources(name, &resources, config.as_deref(), false)
                && self.plugin.find_lack_of_room(&edit).is_none()
            {
                self.plugin.edit(edit, &selected.owner).await?;
            }
        } else if !has_new_default {
            return Ok(false);
        }
        let written = WrittenState {
            canary: state.written.canary,
            ..WrittenState::new(&spec, hash_spec(&spec), Some(selected.owner.clone()))
        };
        let mut origin = origin.clone();
        origin.rename(&spec);
        let write = Some(self.spec_write(target, &spec));
        let written = self
            .writer
            .change_state(name, state, write, written, &origin);
        let Some(written) = written.await? else {
            return Ok(false);
        };
        // Otherwise, the return of the old name would look like a change by somebody else.
        self.drift.forget(&name.into());
        self.states
            .record(&ObjectKey::new(&self.namespace, name), written);
        Ok(true)
    }

    /// Writes the label and the drain annotation of a new Node together, which saves the controller
    /// of drains a request. After a failure, `write_label` sets the label or reports the error.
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

    /// Records the resources that a new spec lacks. This comes before the spec, because the spec
    /// can cause a drain.
    async fn retire_resources(
        &self,
        name: &str,
        state: &NodeStateSummary,
        spec: &SriovNetworkNodeStateSpec,
    ) -> Result<(), NodeWriteError> {
        let node = self.nodes.get("", name);
        let next = ResourceNames::new(spec);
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

    /// Restarts the device plugin if it has to read its new configuration.
    async fn restart_plugin(&self, name: &str, owner: &str) -> Result<(), NodeWriteError> {
        if self.plugin.is_restart_due(name) {
            self.writer.restart_plugin(name).await?;
            self.plugin.edit(PluginEdit::restarted(name), owner).await?;
        }
        Ok(())
    }
}
