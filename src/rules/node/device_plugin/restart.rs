//! Predicts what happens to the pod of the device plugin during a change. From its end until the
//! node is configured, all SR-IOV resources of the node are 0. Running pods keep their VFs.
//!
//! This file follows `pkg/daemon/daemon.go` of sriov-network-operator.

use serde::Serialize;

use crate::rules::model::allocation::AllocationMode;

/// The effect of a change on the device plugin of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum PluginEffect {
    Start,
    Restart,
    Stop,
}

impl PluginEffect {
    /// Returns the effect on a device plugin that ran before the change, runs after it, or both.
    /// The config daemon deletes the pod each time that it applies a spec, also
    /// if no NIC changes.
    pub(crate) fn predict(was_enabled: bool, is_enabled: bool) -> Option<Self> {
        match (was_enabled, is_enabled) {
            (false, false) => None,
            (false, true) => Some(Self::Start),
            (true, true) => Some(Self::Restart),
            (true, false) => Some(Self::Stop),
        }
    }

    /// Describes the effect on the program of a mode. The config daemon treats the DRA driver like
    /// the device plugin.
    pub(crate) fn text(self, program: AllocationMode) -> String {
        match self {
            Self::Start => format!("{program} starts"),
            Self::Restart => format!("{program} restarts: new pods with VFs wait"),
            Self::Stop => format!("{program} stops"),
        }
    }
}
