//! Releases the nodes when the config is deleted, so that the next installation harms no pod. The
//! finalizer and `sriov-operator cleanup` take the same steps:
//!
//! 1. Remove the label of the device plugin.
//! 2. Remove the owner of each node state with settings, so that Kubernetes does not delete it.
//! 3. Stop the config daemon of each node that has a drain or requests one.
//! 4. Reset the drain, and then uncordon the node. A `DrainComplete` that stays would let the next
//!    config daemon change a node that has pods again.

use std::{collections::BTreeMap, time::Duration};

use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::{Node, Pod};
use kube::{Api, Client, api::Patch, core::ObjectMeta};
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::list::list_by_name;
use crate::{
    api::{
        DEVICE_PLUGIN_LABEL, SriovNetworkNodeState, SriovNetworkNodeStateSpec,
        annotations::{
            CORDONED_BY, CURRENT_STATE, DESIRED_STATE, DRAIN_DOUBT, DRAIN_GIVEN_UP,
            DRAIN_LEFT_POOL, DRAIN_REOPENED, DRAIN_STARTED, EXTERNAL_DRAINER, REBOOTS_STOPPED,
            SPEC_ORIGIN, STATE,
        },
    },
    base::{json_scan::member, time},
    k8s::{
        apply::{Kind, patch_params},
        call::{CallError, call, delete, found, with_uid},
        collection::Collection,
    },
    rules::{
        drain::{
            DRAIN_COMPLETE, IDLE,
            protocol::{has_drain_request, is_draining_or_drained},
        },
        render::CONFIG_DAEMON,
    },
};

/// The number of nodes that are changed at the same time.
const AT_ONCE: usize = 16;
/// The time after its grace period at which a pod counts as stopped. The pod of a node that is down
/// never disappears.
const KILL_TIME: Duration = Duration::from_secs(5);

/// The parts of a Node that the release reads.
struct NodeToRelease {
    has_label: bool,
    has_request: bool,
    has_own_cordon: bool,
}

/// The parts of a node state that the release reads.
pub(crate) struct StateToRelease {
    pub(crate) metadata: ObjectMeta,
    pub(crate) has_settings: bool,
}

impl StateToRelease {
    fn progress(&self) -> Option<&str> {
        annotation(&self.metadata, CURRENT_STATE)
    }

    fn has_request(&self) -> bool {
        has_drain_request(annotation(&self.metadata, DESIRED_STATE))
    }

    /// Returns the patch that ends the drain or its request, if there is one.
    fn drain_reset(&self) -> Option<Value> {
        // An external drainer needs its record to uncordon the node.
        let is_external = annotation(&self.metadata, EXTERNAL_DRAINER) == Some("true");
        if is_draining_or_drained(self.progress()) && !is_external {
            return Some(without_drain());
        }
        if self.has_request() {
            let annotations =
                json!({ DESIRED_STATE: IDLE, DRAIN_GIVEN_UP: null, DRAIN_DOUBT: null });
            return Some(json!({ "metadata": { "annotations": annotations } }));
        }
        None
    }
}

/// The result of a release. An error of one node delays no other node.
#[derive(Default)]
pub(crate) struct ReleaseOutcome {
    /// The changes, such as "remove cordon of Node a".
    pub(crate) steps: Vec<String>,
    pub(crate) errors: Vec<CallError>,
    /// The nodes whose config daemon has not stopped yet. They need another release.
    pub(crate) stopping: Vec<String>,
}

/// One attempt to release the nodes.
pub(crate) struct NodeRelease<'a> {
    client: &'a Client,
    namespace: &'a str,
    dry_run: bool,
    outcome: Mutex<ReleaseOutcome>,
}

impl<'a> NodeRelease<'a> {
    pub(crate) fn new(client: &'a Client, namespace: &'a str, dry_run: bool) -> Self {
        Self {
            client,
            namespace,
            dry_run,
            outcome: Mutex::default(),
        }
    }

    /// Takes all steps. Delete the DaemonSet of the config daemon first.
    pub(crate) async fn release(self) -> ReleaseOutcome {
        let result = self.release_nodes().await;
        self.finish(result)
    }

    /// Only removes the owners of the node states with settings.
    pub(crate) async fn keep_states(self) -> ReleaseOutcome {
        let result = self.list_and_keep_states().await;
        self.finish(result.map(drop))
    }

    /// Resets the finished drains of nodes that are not cordoned, which a backup can contain.
    pub(crate) async fn reset_outdated_drains(self) -> ReleaseOutcome {
        let result = self.reset_uncordoned().await;
        self.finish(result)
    }

    fn finish(self, result: Result<(), CallError>) -> ReleaseOutcome {
        let mut outcome = self.outcome.into_inner();
        outcome.errors.extend(result.err());
        outcome.stopping.sort_unstable();
        outcome
    }

    async fn release_nodes(&self) -> Result<(), CallError> {
        let nodes = self.list_nodes(Collection::of::<Node>(None)).await?;
        let unlabeled = nodes
            .iter()
            .map(|(name, node)| self.remove_label(name, node));
        self.run_all(unlabeled.collect()).await;
        let states = self.list_and_keep_states().await?;
        let mut drains = Vec::new();
        for (name, node) in &nodes {
            let reset = states.get(name).and_then(StateToRelease::drain_reset);
            if reset.is_some() || node.has_request || node.has_own_cordon {
                drains.push(self.end_drain(name, node, reset));
            }
        }
        self.run_all(drains).await;
        for (name, state) in &states {
            if !nodes.contains_key(name) {
                self.delete_state(name, state).await?;
            }
        }
        Ok(())
    }

    async fn remove_label(&self, name: &str, node: &NodeToRelease) -> Result<(), CallError> {
        if !node.has_label {
            return Ok(());
        }
        let patch = json!({ "metadata": { "labels": { DEVICE_PLUGIN_LABEL: null } } });
        let step = format!("remove label {DEVICE_PLUGIN_LABEL}");
        self.patch(Kind::NODE, name, patch, &step).await
    }

    async fn list_and_keep_states(&self) -> Result<BTreeMap<String, StateToRelease>, CallError> {
        let states = list_states(self.client, self.namespace).await?;
        let mut patches = Vec::new();
        for (name, state) in &states {
            // Until the drain that removes its last VFs, a node needs the origin with its pool.
            let awaits_removal =
                state.has_request() && annotation(&state.metadata, SPEC_ORIGIN).is_some();
            if (state.has_settings || awaits_removal) && state.metadata.owner_references.is_some() {
                let patch = json!({ "metadata": { "ownerReferences": null } });
                patches.push(self.patch(Kind::NODE_STATE, name, patch, "remove owner"));
            }
        }
        self.run_all(patches).await;
        Ok(states)
    }

    async fn end_drain(
        &self,
        name: &str,
        node: &NodeToRelease,
        reset: Option<Value>,
    ) -> Result<(), CallError> {
        if !self.dry_run {
            let has_stopped = self.stop_daemon(name).await?;
            if !has_stopped {
                self.outcome.lock().stopping.push(name.to_owned());
                return Ok(());
            }
        }
        if let Some(reset) = reset {
            self.patch(Kind::NODE_STATE, name, reset, "reset drain")
                .await?;
        }
        if node.has_request {
            self.reset_request(name).await?;
        }
        if node.has_own_cordon {
            let patch = json!({
                "metadata": { "annotations": { CORDONED_BY: null } },
                "spec": { "unschedulable": null },
            });
            self.patch(Kind::NODE, name, patch, "remove cordon").await?;
        }
        Ok(())
    }

    /// Deletes the pods of the config daemon on a node. Returns true if they have stopped.
    async fn stop_daemon(&self, node: &str) -> Result<bool, CallError> {
        let pods = Collection::of::<Pod>(Some(self.namespace))
            .with_label("app", CONFIG_DAEMON)
            .with_field("spec.nodeName", node)
            .metadata_only()
            .in_small_pages();
        let pods = list_by_name(self.client, pods, |pod, _| {
            (pod.uid, pod.deletion_timestamp)
        })
        .await?;
        let api: Api<Pod> = Api::namespaced(self.client.clone(), self.namespace);
        let mut has_stopped = true;
        for (name, (uid, deadline)) in pods {
            if let Some(deadline) = deadline {
                has_stopped &= time::span(deadline.0, time::now()) >= KILL_TIME;
                continue;
            }
            // The garbage collector needs minutes for the pods of a large cluster.
            let params = with_uid(&uid.unwrap_or_default());
            found(call("delete", format!("Pod {name}"), api.delete(&name, &params)).await)?;
            has_stopped = false;
        }
        Ok(has_stopped)
    }

    async fn reset_uncordoned(&self) -> Result<(), CallError> {
        let states = list_states(self.client, self.namespace).await?;
        let cordoned = Collection::of::<Node>(None).with_field("spec.unschedulable", "true");
        let cordoned = self.list_nodes(cordoned).await?;
        for (name, state) in &states {
            if state.progress() == Some(DRAIN_COMPLETE) && !cordoned.contains_key(name) {
                // The request comes first, because the operator would begin a new drain for it.
                self.reset_request(name).await?;
                self.patch(Kind::NODE_STATE, name, without_drain(), "reset drain")
                    .await?;
            }
        }
        Ok(())
    }

    async fn reset_request(&self, node: &str) -> Result<(), CallError> {
        let patch = json!({ "metadata": { "annotations": { STATE: IDLE } } });
        self.patch(Kind::NODE, node, patch, "reset drain request")
            .await
    }

    async fn list_nodes(
        &self,
        nodes: Collection,
    ) -> Result<BTreeMap<String, NodeToRelease>, CallError> {
        list_by_name(self.client, nodes.metadata_only(), |node, _| {
            NodeToRelease {
                has_request: has_drain_request(annotation(&node, STATE)),
                has_own_cordon: annotation(&node, CORDONED_BY).is_some(),
                has_label: node
                    .labels
                    .is_some_and(|labels| labels.contains_key(DEVICE_PLUGIN_LABEL)),
            }
        })
        .await
    }

    async fn delete_state(&self, name: &str, state: &StateToRelease) -> Result<(), CallError> {
        let object = format!("{} {name}", Kind::NODE_STATE.kind);
        if !self.dry_run {
            let api = Kind::NODE_STATE.api(self.client, self.namespace);
            let params = with_uid(state.metadata.uid.as_deref().unwrap_or_default());
            call("delete", &object, delete(&api, name, &params)).await?;
        }
        self.outcome.lock().steps.push(format!("remove {object}"));
        Ok(())
    }

    /// Sends a merge patch, and records the step.
    async fn patch(
        &self,
        kind: Kind,
        name: &str,
        patch: Value,
        step: &str,
    ) -> Result<(), CallError> {
        let object = format!("{} {name}", kind.kind);
        if !self.dry_run {
            let api = kind.api(self.client, self.namespace);
            let params = patch_params();
            let patch = Patch::Merge(patch);
            // Thousands of these futures can wait at the same time, so they must be small.
            let request = Box::pin(api.patch_metadata(name, &params, &patch));
            found(call("patch", &object, request).await)?;
        }
        self.outcome
            .lock()
            .steps
            .push(format!("{step} of {object}"));
        Ok(())
    }

    async fn run_all(&self, changes: Vec<impl Future<Output = Result<(), CallError>>>) {
        let mut results = stream::iter(changes).buffer_unordered(AT_ONCE);
        while let Some(result) = results.next().await {
            self.outcome.lock().errors.extend(result.err());
        }
    }
}

/// Returns the node states by name. A missing CRD is no error.
pub(crate) async fn list_states(
    client: &Client,
    namespace: &str,
) -> Result<BTreeMap<String, StateToRelease>, CallError> {
    let states = Collection::of::<SriovNetworkNodeState>(Some(namespace));
    let listed = list_by_name(client, states, |metadata, text| {
        let spec = member(text, "spec").unwrap_or("{}");
        let spec = serde_json::from_str::<SriovNetworkNodeStateSpec>(spec);
        StateToRelease {
            metadata,
            has_settings: spec.is_ok_and(|spec| spec.has_settings()),
        }
    });
    match listed.await {
        Err(error) if error.is_unknown_kind() => Ok(BTreeMap::new()),
        listed => listed,
    }
}

fn annotation<'a>(metadata: &'a ObjectMeta, key: &str) -> Option<&'a str> {
    metadata.annotations.as_ref()?.get(key).map(String::as_str)
}

/// Returns the patch that removes a drain and its request from a node state.
fn without_drain() -> Value {
    json!({ "metadata": { "annotations": {
        CURRENT_STATE: IDLE,
        DESIRED_STATE: IDLE,
        DRAIN_STARTED: null,
        DRAIN_GIVEN_UP: null,
        DRAIN_LEFT_POOL: null,
        DRAIN_REOPENED: null,
        REBOOTS_STOPPED: null,
        DRAIN_DOUBT: null,
    } } })
}
