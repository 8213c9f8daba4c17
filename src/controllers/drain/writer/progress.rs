//! Writes the progress of a drain into the annotations of its node state.

use std::time::Duration;

use kube::{Resource, api::Patch, core::Request};
use serde_json::{Value, json};

use super::{DrainWriter, annotate};
use crate::{
    api::{
        SriovNetworkNodeState,
        annotations::{
            CURRENT_STATE, DESIRED_STATE, DRAIN_DOUBT, DRAIN_GIVEN_UP, DRAIN_LEFT_POOL,
            DRAIN_REOPENED, DRAIN_STARTED, REBOOTS_STOPPED, RESTART_DUE, STATE,
        },
    },
    base::{
        object::Cached,
        time::{self, annotation_text},
    },
    controllers::writes::patcher::for_version,
    k8s::{apply::patch_params, call::CallError as Error},
    rules::{
        drain::{
            DRAIN_COMPLETE, DRAIN_REQUIRED, DRAINING, IDLE, node_vfs::NodeVfs,
            reboot_stop::RebootStop, reboots::full_drain_annotations, restart_duty::RestartDuty,
        },
        model::NodeSummary,
        rollout::stored::NodeStateSummary,
    },
};

/// The time limit for the API server to write the start of a drain. It is shorter than the default
/// of `--leader-settle-time`, so that the next leader sees the drain.
const START_TIMEOUT: Duration = Duration::from_secs(2);

impl DrainWriter {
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
