//! The wait of a node, and its reasons.

use std::{fmt::Display, sync::Arc};

use crate::api::{condition_message::policy_hold, condition_reason::PLUGIN_CONFIG_FULL};

/// The reason why a node keeps its settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WaitReason {
    /// An annotation of the pool or of the config pauses the rollout, or an object is invalid.
    Paused,
    /// The canaries of the pool must be ready for some time.
    WaitingForCanary,
    /// A canary of the pool has failed, so that the others keep their settings.
    CanaryFailed,
    /// The maintenance window is closed.
    OutsideMaintenanceWindow,
    /// A policy or a pool selected the Node by a label, and the Node no longer has that label key.
    LabelMissing,
    /// A policy or a pool of the node is deleted.
    ObjectMissing,
    /// No policy has existed since the installation.
    NoPolicy,
    /// A pod and a network use a resource that has lost its last policy. Drains continue.
    ResourceInUse,
    /// No ConfigMap has room for the new configuration of the device plugin. Drains continue.
    PluginConfigFull,
}

impl WaitReason {
    pub(crate) const ALL: [Self; 9] = [
        Self::Paused,
        Self::WaitingForCanary,
        Self::CanaryFailed,
        Self::OutsideMaintenanceWindow,
        Self::LabelMissing,
        Self::ObjectMissing,
        Self::NoPolicy,
        Self::ResourceInUse,
        Self::PluginConfigFull,
    ];

    /// Reads the reason of a condition.
    pub(crate) fn parse(reason: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.as_str() == reason)
    }

    /// Returns true if a node that loses its VFs during this wait becomes `Degraded`.
    /// `ObjectMissing` does not count, because each intended deletion causes that wait for a few
    /// seconds.
    pub(crate) fn is_hold(self) -> bool {
        !matches!(self, Self::ObjectMissing | Self::PluginConfigFull)
    }

    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Paused => "Paused",
            Self::WaitingForCanary => "WaitingForCanary",
            Self::CanaryFailed => "CanaryFailed",
            Self::OutsideMaintenanceWindow => "OutsideMaintenanceWindow",
            Self::LabelMissing => "LabelMissing",
            Self::ObjectMissing => "ObjectMissing",
            Self::NoPolicy => "NoPolicy",
            Self::ResourceInUse => "ResourceInUse",
            Self::PluginConfigFull => PLUGIN_CONFIG_FULL,
        }
    }
}

/// The wait of one node, for a hold or for something that is missing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeWait {
    pub reason: WaitReason,
    /// The reason for users, with the object and the annotation.
    pub text: Arc<str>,
}

impl NodeWait {
    /// Creates the hold for a policy that cannot be applied.
    pub(crate) fn of_policy(name: &str, error: impl Display) -> Self {
        Self::paused(policy_hold(name, error))
    }

    /// Creates a `Paused` hold. It continues even if a maintenance window opens or the canaries
    /// become ready.
    pub(crate) fn paused(text: String) -> Self {
        Self {
            reason: WaitReason::Paused,
            text: text.into(),
        }
    }
}
