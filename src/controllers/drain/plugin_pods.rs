//! The watched pods of the device plugin.

use std::collections::HashMap;

use serde::{Deserialize, de::IgnoredAny};
use tokio_util::task::AbortOnDropHandle;

use crate::k8s::cache::{Cache, Subscription};

/// The watch of the pods of the device plugin.
pub(super) struct PluginPods {
    pub(super) pods: Cache<PluginPod>,
    /// The fingerprint of the versions of a pod and its node state for which the operator has decided, by the uid of the pod.
    pub(super) decided: HashMap<Box<str>, u64>,
    #[allow(dead_code, reason = "dropping it ends the subscription")]
    pub(super) subscription: Subscription,
    #[allow(dead_code, reason = "dropping it ends the watch")]
    pub(super) watch: AbortOnDropHandle<()>,
}

/// A pod of the device plugin.
#[derive(Deserialize)]
pub(super) struct PluginPod {
    pub(super) metadata: PluginPodMetadata,
    pub(super) spec: PluginPodSpec,
}

#[derive(Deserialize)]
pub(super) struct PluginPodMetadata {
    pub(super) annotations: Option<PluginPodAnnotations>,
}

#[derive(Deserialize)]
pub(super) struct PluginPodAnnotations {
    #[serde(rename = "sriovnetwork.openshift.io/device-plugin-wait-config")]
    pub(super) wait_for_config: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PluginPodSpec {
    pub(super) node_name: Option<Box<str>>,
}
