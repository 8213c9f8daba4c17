//! Writes Nodes, node states, MachineConfigPools and the conditions of the config.
//!
//! A write applies only to the version that the operator read, so that one of two writers wins and
//! the other one reconciles again. The caches have a write as soon as the API server has answered.

use std::{sync::Arc, time::Duration};

use kube::{Client, Resource, api::Patch, core::Request};
use serde_json::{Value, json};

use super::caches::DrainCaches;
use crate::{
    api::{
        Condition, SriovNetworkNodeState, SriovOperatorConfig,
        annotations::{
            CORDONED_BY, CURRENT_STATE, DESIRED_STATE, DRAIN_CANCELED, DRAIN_DOUBT, DRAIN_GIVEN_UP,
            DRAIN_LEFT_POOL, DRAIN_REOPENED, DRAIN_STARTED, REBOOTS_STOPPED, RESTART_DUE, STATE,
        },
    },
    base::{
        object::Cached,
        time::{self, annotation_text},
    },
    controllers::{
        ControllerContext,
        writes::{
            calls::{NODE_STATE, ResourceRef},
            patcher::{Patcher, for_version},
        },
    },
    k8s::{
        apply::{Kind, patch_params},
        call::{CallError as Error, CallSlots},
        collection::Collection,
    },
    rules::{
        drain::{
            CordonAction, DRAIN_COMPLETE, DRAIN_REQUIRED, DRAINING, IDLE, MachinePool,
            node_vfs::NodeVfs, pause, reboot_stop::RebootStop, reboots::full_drain_annotations,
            restart_duty::RestartDuty,
        },
        model::{CORDONED_BY_OPERATOR, NodeSummary},
        rollout::stored::NodeStateSummary,
    },
};

/// The time limit for the API server to write the start of a drain. It is shorter than the default
/// of `--leader-settle-time`, so that the next leader sees the drain.
const START_TIMEOUT: Duration = Duration::from_secs(2);

/// The field manager of the conditions. The controller of the config writes its own conditions.
const CONDITION_MANAGER: &str = "sriov-operator-drain";

/// Sends the writes of the controller.
pub(crate) struct DrainWriter {
    client: Client,
    slots: CallSlots,
    caches: Arc<DrainCaches>,
    namespace: String,
    nodes: Patcher<NodeSummary>,
    states: Patcher<NodeStateSummary>,
    /// `None` without OpenShift.
    machine_pools: Option<Patcher<MachinePool>>,
}

impl DrainWriter {
    pub(crate) fn new(
        context: &ControllerContext,
        slots: &CallSlots,
        caches: &Arc<DrainCaches>,
    ) -> Self {
        let client = &context.client;
        let namespace = context.caches.namespace();
        let openshift = caches.openshift.as_ref();
        Self {
            nodes: Patcher::new(client, slots, Kind::NODE, "", &caches.nodes),
            states: Patcher::new(client, slots, NODE_STATE, namespace, &caches.states),
            machine_pools: openshift.map(|it| {
                Patcher::new(
                    client,
                    slots,
                    Kind::MACHINE_CONFIG_POOL,
                    "",
                    &it.machine_pools,
                )
            }),
            client: context.client.clone(),
            slots: slots.clone(),
            caches: Arc::clone(caches),
            namespace: namespace.to_owned(),
        }
    }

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

    /// Sets annotations of the node state to Idle.
    pub(crate) async fn initialize_state(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        current: bool,
        desired: bool,
    ) -> Result<(), Error> {
        let mut annotations = json!({});
        if current {
            annotations[CURRENT_STATE] = IDLE.into();
        }
        if desired {
            annotations[DESIRED_STATE] = IDLE.into();
        }
        self.patch_state(name, state, annotations).await
    }

    /// Records the start of a drain. The request has a short timeout, so that the API server cannot
    /// apply it after another replica has become the leader.
    pub(crate) async fn start_drain(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        let annotations = json!({
            CURRENT_STATE: DRAINING,
            DRAIN_STARTED: time_now(),
            DRAIN_GIVEN_UP: null,
            DRAIN_LEFT_POOL: null,
        });
        let patch = Patch::Merge(for_version(state, annotate(annotations)));
        let collection = SriovNetworkNodeState::url_path(&(), Some(&self.namespace));
        let written = async {
            let mut request = Request::new(collection)
                .patch(name, &patch_params(), &patch)
                .map_err(kube::Error::BuildRequest)?;
            let seconds = START_TIMEOUT.as_secs();
            if let Ok(uri) = format!("{}&timeout={seconds}s", request.uri()).parse() {
                *request.uri_mut() = uri;
            }
            self.client.request_text(request).await
        };
        let written = self
            .slots
            .call("write", self.states.describe(name), written);
        self.caches.states.record_written_text(&written.await?);
        Ok(())
    }

    /// Sets the start of a drain to now, or removes the time while the operator cannot evict pods.
    pub(crate) async fn set_start_time(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        can_evict: bool,
    ) -> Result<(), Error> {
        let time = can_evict.then(time_now).unwrap_or_default();
        self.patch_state(name, state, json!({ DRAIN_STARTED: time }))
            .await
    }

    /// Records the pool that a node has left during its drain, so that the next leader also counts
    /// the node there.
    pub(crate) async fn record_left_pool(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        pool: &str,
    ) -> Result<(), Error> {
        self.patch_state(name, state, json!({ DRAIN_LEFT_POOL: pool }))
            .await
    }

    /// Makes the config daemon wait until the drain has evicted all pods.
    pub(crate) async fn drain_all_pods(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        let view = state.view();
        let annotations =
            full_drain_annotations(view.current, view.started_by_operator, time::now());
        self.patch_state(name, state, annotations).await
    }

    /// Takes `DrainComplete` back from a config daemon that may already be changing the node. With
    /// `stop`, the node stays in the drain until a person acts.
    pub(crate) async fn reopen_drain(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        stop: Option<RebootStop>,
    ) -> Result<(), Error> {
        let mut annotations = json!({
            CURRENT_STATE: DRAINING,
            DRAIN_REOPENED: "true",
            REBOOTS_STOPPED: stop.and_then(RebootStop::annotation),
        });
        // The time limit of the first evictions can have expired long ago. But with this
        // annotation, the cordon of an adopted drain would look foreign.
        if stop.is_none() || !state.has_adopted_drain() {
            annotations[DRAIN_STARTED] = time_now().into();
        }
        self.patch_state(name, state, annotations).await
    }

    /// Requests the current drain for the config daemon, so that the drain lasts until its success.
    pub(crate) async fn hand_over_drain(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
        state: &Cached<NodeStateSummary>,
        mut node_annotations: Value,
    ) -> Result<(), Error> {
        // The Node comes first, because a config daemon that needs a reboot resets both at once.
        node_annotations[STATE] = DRAIN_REQUIRED.into();
        self.annotate_node(name, node, node_annotations).await?;
        if state.drain_request(None).is_none() {
            let patch = annotate(json!({ DESIRED_STATE: DRAIN_REQUIRED }));
            self.states.patch_any(name, patch).await?;
        }
        Ok(())
    }

    /// Tells the config daemon that the node is drained. From now on, pods can lose their VFs.
    pub(crate) async fn complete_drain(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        // The next leader may see only the report after the change. No cache has the single VFs.
        let vfs = self
            .read_state(name)
            .await?
            .as_ref()
            .map_or_default(NodeVfs::new);
        let annotations = json!({
            CURRENT_STATE: DRAIN_COMPLETE,
            DRAIN_DOUBT: null,
            DRAIN_REOPENED: null,
            REBOOTS_STOPPED: null,
            RESTART_DUE: RestartDuty::new(time::now(), vfs.destroyed_resources()).to_string(),
        });
        self.patch_state(name, state, annotations).await
    }

    /// Tells the config daemon that it may no longer change the NICs. The node keeps its share of
    /// the drain budget.
    pub(crate) async fn revoke_completion(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        self.patch_state(name, state, json!({ CURRENT_STATE: DRAINING }))
            .await
    }

    /// Records that the operator has given up the drain, so that the request of the config daemon
    /// waits again.
    pub(crate) async fn give_up_drain(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        let mut annotations = without_drain(node);
        annotations[DRAIN_GIVEN_UP] = time_now().into();
        self.patch_state(name, state, annotations).await
    }

    /// Removes the record of a drain that was given up, so that another request does not wait.
    pub(crate) async fn forget_given_up(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<(), Error> {
        self.patch_state(name, state, json!({ DRAIN_GIVEN_UP: null }))
            .await
    }

    /// Tells the config daemon that the drain has ended. `duty` has the restarts that are open.
    pub(crate) async fn end_drain(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &Cached<NodeStateSummary>,
        duty: Option<RestartDuty>,
    ) -> Result<(), Error> {
        let mut annotations = without_drain(node);
        // An incomplete drain has changed no VF, so it keeps the record of an earlier one.
        if state.has_completed_drain() {
            annotations[RESTART_DUE] = duty.map(|it| it.to_string()).into();
        }
        self.patch_state(name, state, annotations).await
    }

    /// Records that no pod has to restart any more.
    pub(crate) async fn end_restarts(&self, name: &str) -> Result<(), Error> {
        let patch = annotate(json!({ RESTART_DUE: null }));
        self.states.patch_any(name, patch).await
    }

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

    /// Reads a whole node state, because the cache has neither its spec nor its VFs.
    pub(crate) async fn read_state(
        &self,
        name: &str,
    ) -> Result<Option<SriovNetworkNodeState>, Error> {
        let states = Collection::of::<SriovNetworkNodeState>(Some(&self.namespace));
        let _slot = self.slots.acquire().await;
        states.get(&self.client, name).await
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

    /// Writes the conditions of the config.
    pub(crate) async fn write_conditions(
        &self,
        config: &SriovOperatorConfig,
        conditions: &[Condition],
    ) -> Result<(), Error> {
        let status = json!({ "conditions": conditions });
        let written =
            ResourceRef::of_config(config).write_status(&self.client, CONDITION_MANAGER, &status);
        if let Some(written) = written.await? {
            self.caches.config.record_written_text(&written);
        }
        Ok(())
    }

    /// Reads the name of the MachineConfigPool that a MachineConfig was rendered for.
    pub(crate) async fn read_owner(&self, machine_config: &str) -> Result<Option<Box<str>>, Error> {
        let api = Kind::MACHINE_CONFIG.api(&self.client, "");
        let object = format!("MachineConfig {machine_config}");
        let read = self
            .slots
            .call("read", object, api.get_metadata(machine_config));
        let mut owners = read.await?.metadata.owner_references.into_iter().flatten();
        let owner = owners.find(|owner| owner.kind == "MachineConfigPool");
        Ok(owner.map(|owner| owner.name.into()))
    }

    /// Reads a MachineConfigPool from the API server.
    pub(crate) async fn read_pool(&self, name: &str) -> Result<Cached<MachinePool>, Error> {
        let api = Kind::MACHINE_CONFIG_POOL.api(&self.client, "");
        let object = format!("MachineConfigPool {name}");
        Cached::read(&self.slots.call("read", object, api.get(name)).await?)
    }

    /// Pauses or resumes a MachineConfigPool, and records it.
    pub(crate) async fn pause_pool(
        &self,
        name: &str,
        pool: &Cached<MachinePool>,
        pause: bool,
    ) -> Result<(), Error> {
        let Some(pools) = &self.machine_pools else {
            return Ok(());
        };
        let (record, paused) = pause::fields_to_write(pause);
        let mut patch = annotate(json!({ STATE: record }));
        patch["spec"] = json!({ "paused": paused });
        let verb = if pause { "pause" } else { "resume" };
        pools.send(verb, name, for_version(pool, patch)).await
    }

    async fn patch_state(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        annotations: Value,
    ) -> Result<(), Error> {
        self.states.patch(name, state, annotate(annotations)).await
    }
}

/// Returns the annotations that end a drain.
fn without_drain(node: &NodeSummary) -> Value {
    let mut annotations = json!({
        CURRENT_STATE: IDLE,
        DRAIN_STARTED: null,
        DRAIN_LEFT_POOL: null,
        DRAIN_REOPENED: null,
        REBOOTS_STOPPED: null,
    });
    // The config daemon would wait without end for a request that only the operator has written.
    if node.daemon_request() == Some(IDLE) {
        annotations[DESIRED_STATE] = IDLE.into();
    }
    annotations
}

/// Returns the time in the format of an annotation.
fn time_now() -> String {
    annotation_text(time::now())
}

/// Returns the merge patch for these annotations.
fn annotate(annotations: Value) -> Value {
    let mut patch = json!({});
    patch["metadata"]["annotations"] = annotations;
    patch
}
