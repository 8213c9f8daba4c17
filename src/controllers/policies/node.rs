//! Compares one node with its desired state, and asks the holds about its next change.

use std::time::Duration;

use kube::Resource as _;

use super::{
    PolicyController, ReconcileOutcome, node_writes::NodeWrites, snapshot::NodeTarget,
    writer::NodeWriteError,
};
use crate::{
    api::event_reason::Reason,
    base::object::Cached,
    controllers::writes::drift::WriteCause,
    k8s::apply::FieldManagerConflict,
    rules::{
        drain::protocol::has_drain_request,
        node_state::{NodePlan, hash_spec, placement::SelectedNode},
        rollout::{
            change::{
                next::{ComparedNode, NextChange},
                plugin_map::PluginEdit,
            },
            progress::tracker::{ChangeRelease, RolloutEvent},
            stored::NodeStateSummary,
            terms::{NodeWait, moved_names::MovedNames, shrunk::ShrunkResources},
        },
    },
};

impl PolicyController {
    /// Returns the desired state of a node. `is_report_unconfirmed` is true if the spec must not
    /// follow the report yet.
    async fn plan_node(
        &self,
        name: &str,
        state: Option<&Cached<NodeStateSummary>>,
        selected: &SelectedNode,
        is_report_unconfirmed: bool,
    ) -> Result<NodePlan, NodeWriteError> {
        // If NICs are missing, the plan keeps a part of the stored spec, which the cache does not
        // contain.
        let stored = match state {
            Some(state)
                if state.written.configures && (is_report_unconfirmed || state.nics.is_empty()) =>
            {
                self.writer.read_spec(name).await?
            }
            _ => None,
        };
        let mut plan = selected.plan(stored.as_ref());
        if is_report_unconfirmed && plan.resources.is_none() && self.plugin.get(name).is_none() {
            plan.resources = Some(selected.resources_of(&plan.spec));
        }
        Ok(plan)
    }

    /// Finds the next change of a node, and writes it unless it has to wait.
    pub(super) async fn configure(
        &self,
        target: NodeTarget<'_>,
        wait: Option<&NodeWait>,
        in_use: Option<&NodeWait>,
        is_report_unconfirmed: bool,
    ) -> Result<ReconcileOutcome, NodeWriteError> {
        let NodeTarget {
            name,
            state,
            known,
            snapshot,
            ..
        } = target;
        let selected = &*snapshot.selected;
        let plan = self
            .plan_node(name, state, selected, is_report_unconfirmed)
            .await?;
        self.record_problems(name, state, &plan, selected.host_note.as_deref());
        let spec_hash = hash_spec(&plan.spec);
        let has_spec = state.is_some_and(|state| state.written.spec_hash == spec_hash);
        let cause = if has_spec {
            Ok(None)
        } else {
            self.find_write_cause(name, state, spec_hash).map(Some)
        };
        self.record_conflict(name, cause.is_err());

        let plugin_config = self.plugin.get(name);
        let keeps_plugin = has_spec && plugin_config.is_some();
        // A running device plugin reads its configuration once. If the node state changes, the
        // config daemon restarts it.
        let restart = keeps_plugin && self.is_serving(name, selected.label.as_deref());
        let edit = plan.resources.as_ref().and_then(|resources| {
            PluginEdit::of_resources(name, resources, plugin_config.as_deref(), restart)
        });
        let mode = self.choose_mode(target, &plan.spec);
        let compared = ComparedNode {
            node: &snapshot.node,
            stored: known.map(|known| &known.body),
            success: state.map_or_default(|state| self.table.success(name, state)),
            selected,
            spec: &plan.spec,
            spec_hash,
            is_drifted: !matches!(cause, Ok(None | Some(WriteCause::Wanted))),
            has_other_plugin_config: keeps_plugin && edit.is_some(),
            lack_of_room: edit
                .as_ref()
                .and_then(|edit| self.plugin.find_lack_of_room(edit)),
            mode: mode.as_ref().map(|choice| choice.mode),
            wait,
            in_use,
        };
        let refusal = compared.refusal();
        if let Some(cause) = refusal {
            self.report_lack_of_room(target, cause);
        }
        // A drain does not wait for a spec that the node cannot get.
        let awaits_spec =
            compared.has_new_spec() && refusal.is_none() && compared.kept_for_users().is_none();
        let next = compared.next_change();
        if let (Some(mode), None) = (mode, wait.or(compared.kept_for_users())) {
            self.follow_mode(target, mode).await?;
        }
        self.record_spec(name, awaits_spec);
        let kept_origin = || compared.kept_origin(snapshot.installation, &snapshot.pools);
        let Some(release) = self.release(target, &compared, &next) else {
            return self.keep_settings(target, &kept_origin()).await;
        };
        match self.confirm(target, &compared, &next, &plan).await {
            Ok(true) => {}
            Ok(false) => return Ok(self.queue.await_lists(name)),
            Err(error) => {
                self.keep_settings(target, &kept_origin()).await?;
                return Err(error.into());
            }
        }
        let is_complete =
            !is_report_unconfirmed && known.is_some_and(|known| !known.nics.is_empty());
        let mut origin = compared.new_origin(snapshot.installation, &snapshot.pools, is_complete);
        if state.is_none() {
            // With the deletion of the node state, a user accepts a loss.
            origin.shrunk = ShrunkResources::default();
            origin.moved_names = MovedNames::default();
        }
        let writes = NodeWrites {
            origin,
            plan: &plan,
            spec_hash,
            cause,
            next,
            release,
        };
        self.write_node(target, &writes, edit).await?;
        Ok(ReconcileOutcome::Done.requeue_within(cause.err()))
    }

    fn report_lack_of_room(&self, target: NodeTarget<'_>, cause: &str) {
        let about = target.snapshot.config.object_ref(&());
        let note = format!("node {}: {cause}", target.name);
        self.events
            .publish_once(&about, Reason::DevicePluginConfigFull, &note);
    }

    /// Returns the permission for the next change, or `None` if the node keeps its settings.
    fn release(
        &self,
        target: NodeTarget<'_>,
        compared: &ComparedNode<'_>,
        next: &NextChange,
    ) -> Option<ChangeRelease> {
        let node = target.name;
        if let NextChange::Wait(wait) = next {
            self.queue.record(RolloutEvent::Waits { node, wait });
            return None;
        }
        let has_policy_hold = target.snapshot.has_policy_hold;
        if let Some(change) = next.pending()
            && (target.snapshot.can_be_held() || has_policy_hold)
        {
            let state = target.state.map(|state| &state.body);
            let content = self.cluster.read(|cluster| compared.content(next, cluster));
            self.queue.record(RolloutEvent::ChangeFound {
                node,
                spec_hash: self.fingerprint_change(compared.spec_hash, state),
                change,
                content: &content,
            });
            let release = self.delays.get(node).release();
            if release.is_some() && has_policy_hold && !content.is_restoration {
                // The holds can have released this change while the policy was briefly correct.
                self.queue.decide_soon();
                return None;
            }
            return release;
        }
        self.queue.record(RolloutEvent::NoChange(node));
        Some(ChangeRelease::Normal)
    }

    fn record_conflict(&self, node: &str, has_conflict: bool) {
        self.queue
            .record(RolloutEvent::Conflict { node, has_conflict });
    }

    /// Tells the controller of drains if the node has a new spec that is not written yet.
    pub(super) fn record_spec(&self, name: &str, is_new: bool) {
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

    /// Returns why the spec differs. If another field manager keeps changing the spec, the error is
    /// the time until the next repair.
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

    /// Records the parts of policies and pools that have no effect on a node.
    fn record_problems(
        &self,
        name: &str,
        state: Option<&Cached<NodeStateSummary>>,
        plan: &NodePlan,
        host_note: Option<&str>,
    ) {
        if let (Some(note), Some(state)) = (host_note, state) {
            let note = format!("the RDMA mode and ovsConfig do not change: {note}");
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
                    "node {name}: {waiting}; the NIC is externally managed, so the operator uses \
                     them as soon as they exist"
                );
                self.events
                    .publish_once(&about, Reason::VirtualFunctionsMissing, &note);
            }
        }
    }
}
