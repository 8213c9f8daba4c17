//! Writes the node state of a node, and restarts its device plugin.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::{
    Api, Client,
    api::{DeleteParams, GetParams, ObjectMeta, Patch, Preconditions},
    core::Request,
};
use serde::Deserialize;
use serde_json::{Map, Value, json};
use tracing::{debug, info, warn};

use super::reboot_guard::RebootGuard;
use crate::{
    api::{
        SriovNetworkNodeState, SriovNetworkNodeStateSpec,
        annotations::{DRAIN_DOUBT, POLICY_REVISIONS, POOL_REVISION, SPEC_ORIGIN},
    },
    base::{json_scan::member, object::Cached, text::json_error, time::annotation_text},
    controllers::{
        ControllerContext,
        writes::{calls::undecodable, patcher::for_version},
    },
    k8s::{
        apply::{patch_params, post_params},
        cache::version_of,
        call::{
            CALL_TIMEOUT, CallError as Error, CallSlots, Deletion, delete, found, limit_time,
            with_uid,
        },
        collection::Collection,
        metadata::decode_without_field_sets,
        object::RawObject,
    },
    rules::{
        drain::DOUBTFUL,
        render::DEVICE_PLUGIN,
        rollout::{
            change::state_object::{new_state, state_patch},
            stored::{AWAY_UNTIL, KEEP_UNTIL, NodeStateSummary, WrittenState},
            terms::origin::SpecOrigin,
        },
    },
};

/// The reason why the objects of a node could not be written.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum NodeWriteError {
    #[error(transparent)]
    Call(#[from] Error),
    /// The API server has denied a write of the trials.
    #[error(transparent)]
    Trials(Error),
    /// The volume is not extended yet, or other nodes have just taken the last room.
    #[error("the ConfigMaps that the device plugins mount have no room for the node")]
    NoRoom,
}

type PatchRequest = Result<http::Request<Vec<u8>>, kube::core::request::Error>;

/// A spec to write.
#[derive(Clone, Copy)]
pub(crate) struct SpecWrite<'a> {
    pub(crate) spec: &'a SriovNetworkNodeStateSpec,
    /// True if the config daemon has requested a drain for an earlier spec, or can still do so.
    pub(crate) is_request_doubtful: bool,
}

/// Sends the requests about single nodes.
pub(crate) struct NodeWriter {
    client: Client,
    states: Api<SriovNetworkNodeState>,
    pods: Api<Pod>,
    slots: CallSlots,
    reboots: RebootGuard,
}

impl NodeWriter {
    pub(crate) fn new(context: &ControllerContext, slots: &CallSlots) -> Self {
        let client = &context.client;
        let namespace = context.caches.namespace();
        Self {
            client: client.clone(),
            states: Api::namespaced(client.clone(), namespace),
            pods: Api::namespaced(client.clone(), namespace),
            slots: slots.clone(),
            reboots: RebootGuard::new(context, slots),
        }
    }

    /// Reads the spec of a node state from the API server. Does not decode the status, which the
    /// node writes.
    pub(crate) async fn read_spec(
        &self,
        node: &str,
    ) -> Result<Option<SriovNetworkNodeStateSpec>, Error> {
        #[derive(Deserialize)]
        struct SpecOnly {
            #[serde(default)]
            spec: SriovNetworkNodeStateSpec,
        }
        let state = async {
            let request = Request::new(self.states.resource_url())
                .get(node, &GetParams::default())
                .map_err(kube::Error::BuildRequest)?;
            self.client.request::<SpecOnly>(request).await
        };
        let state = found(self.slots.call("read", &state_of(node), state).await)?;
        Ok(state.map(|state| state.spec))
    }

    /// Passes the node state of one node, or all node states, to `read`. Skips those that cannot be
    /// decoded, because each node writes its own status.
    pub(crate) async fn read_states(
        &self,
        only: Option<&str>,
        mut read: impl FnMut(&SriovNetworkNodeState),
    ) -> Result<(), Error> {
        let all = Collection::new(self.states.resource_url());
        let states = match only {
            Some(node) => all.named(node),
            None => all,
        };
        let listed = states.list(&self.client, |page| {
            for state in page {
                match serde_json::from_str(&state.text) {
                    Ok(state) => read(&state),
                    Err(error) => debug!(object = %state.key, error = json_error(&error), "ignoring malformed object"),
                }
            }
        });
        listed.await.map(drop)
    }

    /// Creates a node state, or changes it to `spec`. `written` describes the result. Returns the
    /// node state if the operator wrote it.
    pub(crate) async fn write_state(
        &self,
        node: &str,
        state: Option<&Cached<NodeStateSummary>>,
        spec: SpecWrite<'_>,
        mut written: WrittenState,
        origin: &SpecOrigin,
    ) -> Result<Option<Cached<NodeStateSummary>>, Error> {
        if let Some(state) = state {
            return self
                .change_state(node, state, Some(spec), written, origin)
                .await;
        }
        let metadata = self.create_state(node, spec, &written, origin).await?;
        written.owner = written.allowed_owner();
        let mut body = NodeStateSummary::created(written).with_drain_of(&metadata);
        body.origin = origin.clone().into();
        Ok(Some(cached(metadata, body)))
    }

    /// Changes the metadata of a node state, and its spec if `spec` is given. Returns the node
    /// state if the operator wrote it.
    pub(crate) async fn change_state(
        &self,
        node: &str,
        state: &Cached<NodeStateSummary>,
        write: Option<SpecWrite<'_>>,
        mut written: WrittenState,
        origin: &SpecOrigin,
    ) -> Result<Option<Cached<NodeStateSummary>>, Error> {
        let spec = write.map(|write| write.spec);
        let mut patch = state_patch(&state.uid, &state.written, spec, &written);
        let mut records = Map::new();
        if *state.origin != *origin || state.has_revisions {
            records.insert(SPEC_ORIGIN.to_owned(), origin.annotation().into());
        }
        // The origin replaces them in the same write, because they show who has written the spec.
        if state.has_revisions {
            records.extend([POLICY_REVISIONS, POOL_REVISION].map(|key| (key.into(), Value::Null)));
        }
        if let (Some(patch), Some(write)) = (&mut patch, write)
            && patch.get("spec").is_some()
        {
            self.reboots
                .extend_patch(node, state, write.spec, patch)
                .await?;
            if write.is_request_doubtful || state.has_doubt() {
                let doubt = write.is_request_doubtful.then_some(DOUBTFUL);
                records.insert(DRAIN_DOUBT.to_owned(), doubt.into());
            }
        }
        let Some(metadata) = self.patch_with_records(node, state, patch, records).await? else {
            return Ok(None);
        };
        written.owner = written.allowed_owner();
        let body = state.with_spec(written, &metadata);
        Ok(Some(cached(metadata, body)))
    }

    /// Sends a patch together with the annotations that describe the spec. Returns `None` without a
    /// write.
    async fn patch_with_records(
        &self,
        node: &str,
        state: &Cached<NodeStateSummary>,
        patch: Option<Value>,
        records: Map<String, Value>,
    ) -> Result<Option<ObjectMeta>, Error> {
        let plain = patch.as_ref().map(|patch| self.patch_request(node, patch));
        if !records.is_empty() {
            let mut whole = patch.unwrap_or_else(|| json!({ "metadata": { "uid": state.uid } }));
            for (key, value) in records {
                whole["metadata"]["annotations"][key] = value;
            }
            let request = self.patch_request(node, &whole);
            // Hundreds of nodes can wait for a slot, and a decoded patch is ten times as large.
            drop(whole);
            match self.patch_state(node, request).await {
                // A node can fill its annotations, which must not keep its spec from changing.
                Err(error) if error.is_invalid() => {
                    warn!(node, %error, "failed to store the origin of a spec");
                }
                result => return result.map(Some),
            }
        }
        match plain {
            Some(request) => self.patch_state(node, request).await.map(Some),
            None => Ok(None),
        }
    }

    async fn create_state(
        &self,
        node: &str,
        write: SpecWrite<'_>,
        written: &WrittenState,
        origin: &SpecOrigin,
    ) -> Result<ObjectMeta, Error> {
        info!(node, "creating the node state");
        let owner = written.owner.as_deref().unwrap_or_default();
        let mut object = new_state(node, write.spec, owner, written.canary);
        if write.is_request_doubtful {
            object["metadata"]["annotations"][DRAIN_DOUBT] = DOUBTFUL.into();
        }
        if let Some(origin) = origin.annotation() {
            object["metadata"]["annotations"][SPEC_ORIGIN] = origin.into();
        }
        let name = state_of(node);
        let object: SriovNetworkNodeState =
            serde_json::from_value(object).map_err(|error| undecodable(&name, error))?;
        let created = self
            .slots
            .call("create", &name, self.states.create(&post_params(), &object))
            .await?;
        Ok(created.metadata)
    }

    /// Sets the time until which the state of a node is kept, and the time until which its config
    /// daemon counts as away.
    pub(crate) async fn keep_state_until(
        &self,
        node: &str,
        state: &Cached<NodeStateSummary>,
        until: Timestamp,
        away_until: Option<Timestamp>,
    ) -> Result<(), Error> {
        info!(node, %until, "keeping the node state although the node does not run the config daemon");
        let annotations = json!({ KEEP_UNTIL: annotation_text(until), AWAY_UNTIL: away_until.map(annotation_text) });
        let patch = for_version(state, json!({ "metadata": { "annotations": annotations } }));
        let request = self.patch_request(node, &patch);
        self.patch_state(node, request).await.map(drop)
    }

    /// Returns a request whose answer has only the metadata, because node states are large.
    fn patch_request(&self, node: &str, patch: &Value) -> PatchRequest {
        Request::new(self.states.resource_url()).patch_metadata(
            node,
            &patch_params(),
            &Patch::Merge(patch),
        )
    }

    async fn patch_state(&self, node: &str, request: PatchRequest) -> Result<ObjectMeta, Error> {
        debug!(node, "writing the node state");
        let written = async {
            let request = request.map_err(kube::Error::BuildRequest)?;
            let answer = self.client.request_text(request).await?;
            decode_without_field_sets(&answer).map_err(kube::Error::SerdeError)
        };
        self.slots.call("write", &state_of(node), written).await
    }

    /// Deletes a node state, unless it has changed.
    pub(crate) async fn delete_state(
        &self,
        node: &str,
        state: &Cached<NodeStateSummary>,
    ) -> Result<Deletion, Error> {
        info!(node, "deleting the node state");
        let params = DeleteParams::default().preconditions(Preconditions {
            uid: Some(state.uid.to_string()),
            resource_version: Some(state.version.to_string()),
        });
        let request = delete(&self.states, node, &params);
        self.slots.call("delete", state_of(node), request).await
    }

    /// Deletes the pods of the device plugin on a node. The `DaemonSet` creates new pods, which
    /// read the new configuration.
    pub(crate) async fn restart_plugin(&self, node: &str) -> Result<(), Error> {
        for (name, uid) in self.list_plugins(node).await? {
            info!(node, pod = &*name, "restarting the device plugin");
            let params = with_uid(&uid);
            let delete = self.pods.delete(&name, &params);
            found(
                self.slots
                    .call("delete", format!("Pod {name}"), delete)
                    .await,
            )?;
        }
        Ok(())
    }

    /// Returns the name and the uid of each pod of the device plugin on a node, except those that
    /// are being deleted.
    async fn list_plugins(&self, node: &str) -> Result<Vec<(Box<str>, Box<str>)>, Error> {
        // A compromised node can collect many large pods.
        let all = Collection::new(self.pods.resource_url())
            .with_label("app", DEVICE_PLUGIN)
            .with_field("spec.nodeName", node)
            .metadata_only()
            .in_small_pages();
        let mut pods = Vec::new();
        let listed = all.list(&self.client, |page| {
            let running = page.into_iter().filter(|pod| !is_being_deleted(pod));
            pods.extend(running.map(|pod| (pod.key.name, pod.uid)));
        });
        let what = format!("the device plugins on node {node}");
        let _slot = self.slots.acquire().await;
        limit_time(CALL_TIMEOUT, "list", what, Box::pin(listed)).await?;
        Ok(pods)
    }
}

fn is_being_deleted(pod: &RawObject) -> bool {
    let metadata = member(&pod.text, "metadata");
    metadata.is_some_and(|metadata| member(metadata, "deletionTimestamp").is_some())
}

/// Returns the name of the node state for messages.
fn state_of(node: &str) -> String {
    format!("SriovNetworkNodeState {node}")
}

/// Returns the node state for the cache after a write.
fn cached(metadata: ObjectMeta, body: NodeStateSummary) -> Cached<NodeStateSummary> {
    Cached {
        version: version_of(&metadata),
        uid: metadata.uid.unwrap_or_default().into(),
        body,
    }
}
