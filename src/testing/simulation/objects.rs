//! The names in the API, and readers for the fields of objects.
//!
//! The names are spelled out here, so that the simulation notices if the operator changes one.

use serde_json::Value;

use crate::base::time;

pub(super) const NAMESPACE: &str = "sriov";

macro_rules! own_collection {
    ($group:literal, $plural:literal) => {
        concat!("/apis/", $group, "/namespaces/sriov/", $plural)
    };
}

pub(super) const NODES: &str = "/api/v1/nodes";
pub(super) const PODS: &str = "/api/v1/pods";
pub(super) const EVENTS: &str = "/api/v1/events";
pub(super) const CONFIG_MAPS: &str = "/api/v1/namespaces/sriov/configmaps";
pub(super) const SLICES: &str = "/apis/resource.k8s.io/v1/resourceslices";
pub(super) const DAEMON_SETS: &str = own_collection!("apps/v1", "daemonsets");
pub(super) const CONFIGS: &str =
    own_collection!("sriovnetwork.openshift.io/v1", "sriovoperatorconfigs");
pub(super) const STATES: &str =
    own_collection!("sriovnetwork.openshift.io/v1", "sriovnetworknodestates");
pub(super) const POLICIES: &str =
    own_collection!("sriovnetwork.openshift.io/v1", "sriovnetworknodepolicies");
pub(super) const POOLS: &str =
    own_collection!("sriovnetwork.openshift.io/v1", "sriovnetworkpoolconfigs");
pub(super) const DRA_POLICIES: &str = own_collection!(
    "sriovnetwork.k8snetworkplumbingwg.io/v1alpha1",
    "sriovresourcepolicies"
);
pub(super) const DRA_ATTRIBUTES: &str = own_collection!(
    "sriovnetwork.k8snetworkplumbingwg.io/v1alpha1",
    "deviceattributes"
);

pub(super) const CONFIG_DAEMON: &str = "sriov-network-config-daemon";
pub(super) const DEVICE_PLUGIN: &str = "sriov-device-plugin";
/// The ConfigMap with the trials of the pools.
pub(super) const TRIALS: &str = "sriov-operator-trials";
pub(super) const RESOURCE_PREFIX: &str = "openshift.io";

/// The label of `configDaemonNodeSelector`.
pub(super) const DAEMON_LABEL: &str = "example.com/sriov-ready";
pub(super) const HOSTNAME_LABEL: &str = "kubernetes.io/hostname";
pub(super) const FEATURE_LABEL: &str = "feature.node.kubernetes.io/network-sriov.capable";
pub(super) const DRA_LABEL: &str = "sriovnetwork.openshift.io/dra-driver";
pub(super) const ZONE_LABEL: &str = "example.com/zone";

pub(super) const NODE_REQUEST: &str = "sriovnetwork.openshift.io/state";
pub(super) const DESIRED_STATE: &str = "sriovnetwork.openshift.io/desired-state";
pub(super) const CURRENT_STATE: &str = "sriovnetwork.openshift.io/current-state";
pub(super) const KEEP_UNTIL: &str = "sriovnetwork.openshift.io/keep-state-until";
pub(super) const CANARY_SINCE: &str = "sriovnetwork.openshift.io/rollout-canary-since";
pub(super) const CANARY_READY_SINCE: &str = "sriovnetwork.openshift.io/rollout-canary-ready-since";
pub(super) const CORDONED_BY: &str = "sriovnetwork.openshift.io/cordoned-by";
pub(super) const WAIT_FOR_CONFIG: &str = "sriovnetwork.openshift.io/device-plugin-wait-config";
pub(super) const RESTART_AFTER_DRAIN: &str = "sriovnetwork.openshift.io/restart-after-drain";
pub(super) const ALLOCATION: &str = "sriovnetwork.openshift.io/device-allocation";
pub(super) const ALLOCATION_MOVE: &str = "sriovnetwork.openshift.io/device-allocation-move";

/// The message of the conditions that the config daemon 1.7 writes.
pub(super) const DAEMON_MESSAGE: &str = "of the config daemon";
/// The causes that keep a node from its change, each with its reason of `Progressing`.
const WAITS: [(&str, &str); 12] = [
    ("Paused", "Paused"),
    ("InvalidPolicy", "Paused"),
    ("InvalidHold", "Paused"),
    ("TrialNotStored", "Paused"),
    ("WaitingForCanary", "WaitingForCanary"),
    ("CanaryFailed", "CanaryFailed"),
    ("OutsideMaintenanceWindow", "OutsideMaintenanceWindow"),
    ("LabelMissing", "LabelMissing"),
    ("ObjectMissing", "ObjectMissing"),
    ("NoPolicy", "NoPolicy"),
    ("ResourceInUse", "ResourceInUse"),
    ("PluginConfigFull", "DevicePluginConfigFull"),
];

pub(super) const IDLE: &str = "Idle";
pub(super) const DRAIN_REQUIRED: &str = "Drain_Required";
pub(super) const REBOOT_REQUIRED: &str = "Reboot_Required";
pub(super) const DRAINING: &str = "Draining";
pub(super) const DRAIN_COMPLETE: &str = "DrainComplete";

/// Reads the fields of an object. A missing field is empty.
pub(super) trait ObjectFields {
    fn text(&self) -> &str;
    fn number(&self) -> u64;
    fn items(&self) -> &[Value];
    fn name(&self) -> &str;
    fn uid(&self) -> &str;
    fn generation(&self) -> u64;
    fn label(&self, key: &str) -> &str;
    fn annotation(&self, key: &str) -> &str;
    fn has_annotation(&self, key: &str) -> bool;
    fn condition(&self, type_: &str) -> &Value;
    /// Returns true if the condition has the status `True`.
    fn is(&self, type_: &str) -> bool;
    fn reason(&self, type_: &str) -> &str;
    /// Returns the reason why a node state keeps its settings, also while the config daemon owns
    /// `Progressing`.
    fn wait(&self) -> &'static str;
    /// Returns true if the text of that wait contains this text.
    fn waits_with(&self, text: &str) -> bool;
    /// Returns true if the drain of this node state has begun and not ended.
    fn is_in_drain(&self) -> bool;
    fn is_cordoned(&self) -> bool;
}

impl ObjectFields for Value {
    fn text(&self) -> &str {
        self.as_str().unwrap_or_default()
    }

    fn number(&self) -> u64 {
        self.as_u64().unwrap_or_default()
    }

    fn items(&self) -> &[Value] {
        self.as_array().map_or(&[], Vec::as_slice)
    }

    fn name(&self) -> &str {
        self["metadata"]["name"].text()
    }

    fn uid(&self) -> &str {
        self["metadata"]["uid"].text()
    }

    fn generation(&self) -> u64 {
        self["metadata"]["generation"].number()
    }

    fn label(&self, key: &str) -> &str {
        self["metadata"]["labels"][key].text()
    }

    fn annotation(&self, key: &str) -> &str {
        self["metadata"]["annotations"][key].text()
    }

    fn has_annotation(&self, key: &str) -> bool {
        self["metadata"]["annotations"][key].is_string()
    }

    fn condition(&self, type_: &str) -> &Value {
        self["status"]["conditions"]
            .items()
            .iter()
            .find(|it| it["type"] == type_)
            .unwrap_or(&Value::Null)
    }

    fn is(&self, type_: &str) -> bool {
        self.condition(type_)["status"] == "True"
    }

    fn reason(&self, type_: &str) -> &str {
        self.condition(type_)["reason"].text()
    }

    fn wait(&self) -> &'static str {
        let cause = first_cause(self);
        let row = WAITS.iter().find(|row| cause["reason"] == row.0);
        row.map_or("", |row| row.1)
    }

    fn waits_with(&self, text: &str) -> bool {
        !self.wait().is_empty() && first_cause(self)["text"].text().contains(text)
    }

    fn is_in_drain(&self) -> bool {
        [DRAINING, DRAIN_COMPLETE].contains(&self.annotation(CURRENT_STATE))
    }

    fn is_cordoned(&self) -> bool {
        self["spec"]["unschedulable"] == true
    }
}

fn first_cause(state: &Value) -> Value {
    let causes = state.condition("Causes")["message"].text();
    causes.parse::<Value>().map_or_default(|all| all[0].clone())
}

/// Returns the entry of a NIC in the spec or the status of a node state, or null.
pub(super) fn interface<'a>(part: &'a Value, address: &str) -> &'a Value {
    part["interfaces"]
        .items()
        .iter()
        .find(|it| it["pciAddress"] == address)
        .unwrap_or(&Value::Null)
}

/// Returns a merge patch that sets an annotation. Null removes the annotation.
pub(super) fn annotation_patch(key: &str, value: impl Into<Value>) -> Value {
    serde_json::json!({ "metadata": { "annotations": { key: value.into() } } })
}

pub(super) fn now_text() -> String {
    time::annotation_text(time::now())
}

pub(super) fn owner(pod: &Value) -> &Value {
    &pod["metadata"]["ownerReferences"][0]
}

/// Returns true for a pod of a user, which a drain can evict.
pub(super) fn is_workload(pod: &Value) -> bool {
    owner(pod)["kind"] == "ReplicaSet"
}

pub(super) const NETWORKS: &str = "/apis/k8s.cni.cncf.io/v1/network-attachment-definitions";
pub(super) const NETWORK_RESOURCE: &str = "k8s.v1.cni.cncf.io/resourceName";
