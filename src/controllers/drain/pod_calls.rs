//! The requests of a drain about single pods: evictions, deletions, annotations, and the reads of
//! their DaemonSets and claims.

use k8s_openapi::api::core::v1::Pod;
use kube::{
    Api, Client,
    api::{GetParams, Patch, PostParams},
    core::Request,
};
use serde_json::{Value, json};

use crate::{
    api::{OPERATOR_LABEL, OPERATOR_NAME, STARTED_EARLY, WAIT_FOR_CONFIG},
    base::{json_scan::decode_limited, object::Cached},
    controllers::writes::calls::undecodable,
    k8s::{
        apply::{Kind, patch_params},
        call::{CallError, CallError as Error, CallSlots, found, patch_as_text, with_uid},
        claims,
        collection::Collection,
    },
    rules::{
        drain::{VfResources, drained_pod::DrainedPod},
        model::vf_use::HOLDING_PODS,
        node::dra::ResourceClaim,
    },
};

/// Sends the requests about pods.
pub(crate) struct PodCalls {
    client: Client,
    /// Sends each request once. The operator itself repeats a denied eviction.
    client_without_retry: Client,
    slots: CallSlots,
}

impl PodCalls {
    pub(crate) fn new(client: &Client, client_without_retry: &Client, slots: &CallSlots) -> Self {
        Self {
            client: client.clone(),
            client_without_retry: client_without_retry.clone(),
            slots: slots.clone(),
        }
    }

    /// Evicts the pod, and no other pod with the same name. An error says why the API server denied
    /// the eviction.
    pub(super) async fn evict(&self, pod: &Cached<DrainedPod>) -> Result<(), String> {
        let DrainedPod {
            namespace, name, ..
        } = &pod.body;
        // `Api::evict` of kube does not send the precondition.
        let eviction = json!({
            "apiVersion": "policy/v1",
            "kind": "Eviction",
            "metadata": { "name": name, "namespace": namespace },
            "deleteOptions": { "preconditions": { "uid": pod.uid } },
        });
        let evicted = async {
            let path = format!("/api/v1/namespaces/{namespace}/pods/{name}/eviction");
            let body = eviction.to_string().into_bytes();
            let request = Request::new(path)
                .create(&PostParams::default(), body)
                .map_err(kube::Error::BuildRequest)?;
            self.client_without_retry.request::<Value>(request).await
        };
        let object = format!("Pod {namespace}/{name}");
        ignore_missing_pod(self.slots.call("evict", object, evicted).await)
    }

    /// Deletes the pod although a disruption budget may protect it. The pod has its grace period to
    /// stop.
    pub(super) async fn delete(&self, pod: &Cached<DrainedPod>) -> Result<(), String> {
        ignore_missing_pod(self.delete_pod(&pod.namespace, &pod.name, &pod.uid).await)
    }

    pub(super) async fn delete_pod(
        &self,
        namespace: &str,
        name: &str,
        uid: &str,
    ) -> Result<(), Error> {
        let api: Api<Pod> = Api::namespaced(self.client.clone(), namespace);
        let params = with_uid(uid);
        let object = format!("Pod {namespace}/{name}");
        let deleted = self.slots.call("delete", object, api.delete(name, &params));
        deleted.await.map(drop)
    }

    /// Lists the pods of a node at one point in time.
    pub(super) async fn list_on(
        &self,
        node: &str,
        resources: &VfResources,
    ) -> Result<Vec<DrainedPod>, Error> {
        self.list_by(format!("spec.nodeName={node}"), node, resources)
            .await
    }

    /// Like [`Self::list_on`], without the pods that have finished.
    pub(super) async fn list_unfinished_on(
        &self,
        node: &str,
        resources: &VfResources,
    ) -> Result<Vec<DrainedPod>, Error> {
        self.list_by(
            format!("spec.nodeName={node},{HOLDING_PODS}"),
            node,
            resources,
        )
        .await
    }

    async fn list_by(
        &self,
        fields: String,
        node: &str,
        resources: &VfResources,
    ) -> Result<Vec<DrainedPod>, Error> {
        let all = Collection::of::<Pod>(None)
            .with_fields(fields)
            .in_small_pages();
        let mut pods = Vec::new();
        let _slot = self.slots.acquire().await;
        all.list(&self.client, |page| {
            pods.extend(
                page.iter()
                    .map(|pod| Ok(DrainedPod::new(serde_json::from_str(&pod.text)?, resources))),
            );
        })
        .await?;
        // A pod that cannot be decoded may have a VF.
        let pods: Result<_, serde_json::Error> = pods.into_iter().collect();
        pods.map_err(|error| undecodable(&format!("a pod of node {node}"), error))
    }

    /// Lists the pods of the operator. A pod that cannot be decoded does not count as a replica.
    pub(super) async fn list_replicas(&self, namespace: &str) -> Result<Vec<Pod>, Error> {
        let all = Collection::of::<Pod>(Some(namespace))
            .with_label(OPERATOR_LABEL, OPERATOR_NAME)
            .in_small_pages();
        let mut pods: Vec<Pod> = Vec::new();
        let _slot = self.slots.acquire().await;
        all.list(&self.client, |page| {
            pods.extend(
                page.iter()
                    .filter_map(|pod| decode_limited::<Pod>(&pod.text).ok()),
            );
        })
        .await?;
        Ok(pods)
    }

    /// Removes the annotation for which a pod of the device plugin waits. `is_early` is true if the
    /// config daemon can still change the VFs.
    pub(super) async fn stop_waiting(
        &self,
        namespace: &str,
        name: &str,
        uid: &str,
        is_early: bool,
    ) -> Result<(), Error> {
        let api: Api<Pod> = Api::namespaced(self.client.clone(), namespace);
        let annotations =
            json!({ WAIT_FOR_CONFIG: null, STARTED_EARLY: is_early.then_some("true") });
        let patch = json!({ "metadata": { "uid": uid, "annotations": annotations } });
        let params = patch_params();
        let patch = Patch::Merge(patch);
        let object = format!("Pod {namespace}/{name}");
        let written = self
            .slots
            .call("write", object, patch_as_text(&api, name, &params, &patch));
        found(written.await).map(drop)
    }

    /// Does not decode the answer, because a user can store a DaemonSet that cannot be decoded.
    pub(super) async fn has_daemon_set(&self, namespace: &str, name: &str) -> Result<bool, Error> {
        let read = async {
            let request = Request::new(Kind::DAEMON_SET.path(namespace));
            let request = request
                .get_metadata(name, &GetParams::default())
                .map_err(kube::Error::BuildRequest)?;
            self.client.request_text(request).await
        };
        let object = format!("DaemonSet {namespace}/{name}");
        let read = self.slots.call("read", object, read);
        Ok(found(read.await)?.is_some())
    }

    /// Returns true if a `ResourceClaim` exists and has a VF.
    pub(super) async fn has_claimed_vf(&self, namespace: &str, name: &str) -> Result<bool, Error> {
        let all = claims::claims(Some(namespace));
        let _slot = self.slots.acquire().await;
        match all.get::<ResourceClaim>(&self.client, name).await {
            // The pod uses an earlier version of the API, with which the driver does not work.
            Err(error) if error.is_unknown_kind() => Ok(false),
            claim => Ok(claim?.is_some_and(|claim| !claim.vfs().is_empty())),
        }
    }
}

/// Returns the message of an error, unless the pod with this uid does not exist any more.
fn ignore_missing_pod<T>(result: Result<T, CallError>) -> Result<(), String> {
    match result {
        Err(error) if !error.is_outdated() => Err(error.message().to_owned()),
        Ok(_) | Err(_) => Ok(()),
    }
}
