//! The fields of a pod that decide about its devices and its eviction. Other fields are skipped,
//! because an error in one of them would hide the pod.

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::{
    api::core::v1::{ResourceRequirements, Toleration},
    apimachinery::pkg::{api::resource::Quantity, apis::meta::v1::OwnerReference},
};
use serde::{Deserialize, de::IgnoredAny};

use super::pod_claims::PodClaim;

/// A decoded pod.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct PodFields {
    pub(crate) metadata: PodMetadataFields,
    pub(crate) spec: PodSpecFields,
    pub(crate) status: PodStatusFields,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct PodMetadataFields {
    pub(crate) namespace: String,
    pub(crate) name: String,
    pub(crate) uid: String,
    pub(crate) labels: Option<PodLabelFields>,
    pub(crate) annotations: Option<BTreeMap<String, String>>,
    pub(crate) owner_references: Option<Vec<OwnerReference>>,
    pub(crate) finalizers: Option<Vec<IgnoredAny>>,
    pub(crate) deletion_timestamp: Option<IgnoredAny>,
    pub(crate) deletion_grace_period_seconds: Option<i64>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct PodLabelFields {
    pub(crate) app: Option<String>,
    #[serde(rename = "app.kubernetes.io/name")]
    pub(crate) name: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct PodSpecFields {
    pub(crate) node_name: Option<String>,
    pub(crate) containers: Vec<ContainerFields>,
    pub(crate) init_containers: Option<Vec<ContainerFields>>,
    pub(crate) overhead: Option<BTreeMap<String, Quantity>>,
    pub(crate) tolerations: Option<Vec<Toleration>>,
    pub(crate) resource_claims: Option<Vec<PodClaim>>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ContainerFields {
    pub(crate) resources: Option<ResourceRequirements>,
    pub(crate) restart_policy: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PodStatusFields {
    pub(crate) phase: Option<String>,
    pub(crate) conditions: Option<Vec<PodConditionFields>>,
    container_statuses: Option<Vec<ContainerStatusFields>>,
    pub(crate) resource_claim_statuses: Option<Vec<PodClaim>>,
    pub(crate) extended_resource_claim_status: Option<PodClaim>,
}

#[derive(Debug, Deserialize)]
struct ContainerStatusFields {
    state: Option<ContainerStateFields>,
}

#[derive(Debug, Deserialize)]
struct ContainerStateFields {
    running: Option<RunningFields>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct RunningFields {
    started_at: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct PodConditionFields {
    #[serde(rename = "type")]
    pub(crate) type_: String,
    pub(crate) status: String,
    pub(crate) last_transition_time: Option<String>,
}

impl PodStatusFields {
    /// Returns a condition if it is true.
    pub(crate) fn true_condition(&self, type_: &str) -> Option<&PodConditionFields> {
        let mut all = self.conditions.iter().flatten();
        all.find(|it| it.type_ == type_ && it.status == "True")
    }

    /// Returns a time at which the pod had its present sandbox, and thus its interfaces.
    pub(crate) fn sandbox_ready_at(&self) -> Option<Timestamp> {
        if let Some(sandbox) = self.sandbox() {
            let time = sandbox.last_transition_time.as_ref()?;
            return time.parse().ok().filter(|_| sandbox.status == "True");
        }
        // Older kubelets do not write the condition.
        let containers = self.container_statuses.iter().flatten();
        let running = containers.filter_map(|it| it.state.as_ref()?.running.as_ref());
        running
            .filter_map(|it| it.started_at.as_ref()?.parse().ok())
            .min()
    }

    pub(crate) fn lacks_sandbox(&self) -> bool {
        self.sandbox().is_some_and(|it| it.status != "True")
    }

    fn sandbox(&self) -> Option<&PodConditionFields> {
        let mut all = self.conditions.iter().flatten();
        all.find(|it| it.type_ == "PodReadyToStartContainers")
    }
}

impl PodFields {
    /// Returns the node of the pod, if it has one.
    pub(crate) fn node(&self) -> Option<&str> {
        self.spec.node_name.as_deref()
    }
}
