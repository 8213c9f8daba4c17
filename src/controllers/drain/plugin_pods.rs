//! The watched pods of the device plugin.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use k8s_openapi::api::core::v1::Pod;
use kube::Client;
use serde::{Deserialize, de::IgnoredAny};
use tokio_util::task::AbortOnDropHandle;

use super::key::{BATCH_DELAY, DrainKey};
use crate::{
    controllers::Queue,
    k8s::{
        cache::{Cache, Cached, Subscription, from_json},
        collection::Collection,
        object::ObjectKey,
    },
    rules::render::DEVICE_PLUGIN,
};

/// The watch of the pods of the device plugin. It ends when this is dropped.
pub(super) struct PluginPods {
    pods: Cache<PluginPod>,
    /// The fingerprint of the versions of a pod and its node state for which the operator has decided, by the uid of the pod.
    pub(super) decided: HashMap<Box<str>, u64>,
    _subscription: Subscription,
    _watch: AbortOnDropHandle<()>,
}

impl PluginPods {
    /// Starts the watch. A pod that waits for its config daemon triggers a reconcile.
    pub(super) fn watch(client: &Client, namespace: &str, queue: &Queue<DrainKey>) -> Self {
        let pods = Collection::of::<Pod>(Some(namespace)).with_label("app", DEVICE_PLUGIN);
        let (pods, watch) = Cache::new(client, pods.required(), from_json::<PluginPod>);
        let queue = queue.clone();
        let subscription = pods.subscribe(move |change| {
            if change.after.is_some_and(|pod| pod.waits_on().is_some()) {
                queue.add_after(DrainKey::DevicePlugins, BATCH_DELAY);
            }
        });
        Self {
            pods,
            decided: HashMap::new(),
            _subscription: subscription,
            _watch: AbortOnDropHandle::new(tokio::spawn(async move { match watch.await {} })),
        }
    }

    /// Returns the pods that wait for the config daemon of one of these nodes.
    pub(super) fn waiting_on(
        &self,
        nodes: &BTreeSet<Box<str>>,
    ) -> Vec<(ObjectKey, Arc<Cached<PluginPod>>)> {
        self.pods.read(|pods| {
            let waiting = pods
                .iter()
                .filter(|(_, pod)| pod.waits_on().is_some_and(|node| nodes.contains(node)));
            waiting
                .map(|(key, pod)| (key.clone(), Arc::clone(pod)))
                .collect()
        })
    }
}

/// A pod of the device plugin.
#[derive(Deserialize)]
pub(super) struct PluginPod {
    metadata: PluginPodMetadata,
    spec: PluginPodSpec,
}

impl PluginPod {
    /// Returns the node of the pod, if the pod waits for the config daemon.
    pub(super) fn waits_on(&self) -> Option<&str> {
        self.metadata.annotations.as_ref()?.wait_for_config?;
        self.spec.node_name.as_deref()
    }
}

#[derive(Deserialize)]
struct PluginPodMetadata {
    annotations: Option<PluginPodAnnotations>,
}

#[derive(Deserialize)]
struct PluginPodAnnotations {
    #[serde(rename = "sriovnetwork.openshift.io/device-plugin-wait-config")]
    wait_for_config: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PluginPodSpec {
    node_name: Option<Box<str>>,
}
