//! The taints of a Node.

use k8s_openapi::api::core::v1::Toleration;
use serde::Deserialize;

use crate::base::text::non_empty;

/// The key of the taint of a cordoned Node.
pub(crate) const CORDON_TAINT: &str = "node.kubernetes.io/unschedulable";

/// A taint without its time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub(crate) struct NodeTaint {
    key: Box<str>,
    value: Box<str>,
    effect: Box<str>,
}

/// A taint with its time.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct TimedTaint {
    #[serde(flatten)]
    pub(super) taint: NodeTaint,
    /// A text, because the API server accepts later times than the library for times.
    pub(super) time_added: Option<String>,
}

impl NodeTaint {
    /// Returns the taint of a cordoned Node.
    pub(crate) fn of_cordon() -> Self {
        Self {
            key: CORDON_TAINT.into(),
            value: Box::default(),
            effect: "NoSchedule".into(),
        }
    }

    pub(crate) fn key(&self) -> &str {
        &self.key
    }

    /// Returns true if Kubernetes sets the taint for a state of the Node, such as a cordon or an
    /// outage, and removes it afterwards.
    pub(crate) fn is_temporary(&self) -> bool {
        self.key.starts_with("node.kubernetes.io/")
    }

    /// Returns true if a pod with these tolerations can start on the node.
    pub(crate) fn allows(&self, tolerations: &[Toleration]) -> bool {
        &*self.effect == "PreferNoSchedule" || tolerations.iter().any(|it| self.is_tolerated_by(it))
    }

    /// Returns true if the cluster autoscaler is about to delete the Node.
    pub(crate) fn announces_deletion(&self) -> bool {
        &*self.key == "ToBeDeletedByClusterAutoscaler"
    }

    fn is_tolerated_by(&self, toleration: &Toleration) -> bool {
        let has_value = match non_empty(toleration.operator.as_ref()) {
            Some("Exists") => true,
            Some("Equal") | None => toleration.value.as_deref().unwrap_or_default() == &*self.value,
            Some(_) => false,
        };
        has_value
            && non_empty(toleration.key.as_ref()).is_none_or(|key| key == &*self.key)
            && non_empty(toleration.effect.as_ref()).is_none_or(|effect| effect == &*self.effect)
    }
}
