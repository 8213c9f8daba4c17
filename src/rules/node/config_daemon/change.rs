//! The changes of a node, and their effects.

use serde::Serialize;

use super::reported::ReportedPf;
use crate::rules::model::daemon_settings::DaemonSettings;

/// The effect of a change on a node. The most disruptive effect is the greatest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum NodeEffect {
    #[default]
    Nothing,
    /// The config daemon configures the node without a drain.
    Configure,
    /// The config daemon configures the node after the eviction of the pods that use virtual
    /// functions.
    Drain,
    /// The config daemon restarts the node after the eviction of all pods.
    Restart,
    /// The node cannot get the settings.
    Fail,
}

/// One change of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NodeChange {
    /// The name of the NIC. `None` if the change affects the whole node.
    pub nic: Option<Box<str>>,
    pub effect: NodeEffect,
    /// False if the effect depends on something that the API does not show. Then the text names it.
    #[serde(rename = "certain")]
    pub(crate) is_certain: bool,
    /// The change, such as `numVfs: 4 -> 8`.
    pub text: String,
}

impl NodeChange {
    /// Creates a change of the whole node.
    pub(crate) fn of_node(effect: NodeEffect, text: impl Into<String>) -> Self {
        Self {
            nic: None,
            effect,
            is_certain: true,
            text: text.into(),
        }
    }

    pub(super) fn of_nic(pf: &ReportedPf, effect: NodeEffect, text: impl Into<String>) -> Self {
        Self {
            nic: Some(pf.name.clone()),
            ..Self::of_node(effect, text)
        }
    }

    /// Returns the change of a node whose config daemon has not reported the NICs yet.
    pub(crate) fn unknown() -> Self {
        Self::of_node(NodeEffect::Restart, "the NICs are not reported yet").uncertain()
    }

    /// Returns the later change of an externally managed NIC that has only `existing` of the
    /// `needed` VFs. The spec changes as soon as another tool creates them, and the config daemon
    /// then finds a NIC with VFs.
    pub(crate) fn after_external_vfs(
        nic: &str,
        existing: i64,
        needed: i64,
        settings: DaemonSettings,
    ) -> Self {
        let effect = if settings.uses_systemd {
            NodeEffect::Restart
        } else {
            NodeEffect::Drain
        };
        let text =
            format!("externally managed: as soon as the VFs exist, now {existing} of {needed}");
        let change = Self {
            nic: Some(nic.into()),
            ..Self::of_node(effect, text)
        };
        change.uncertain().with_settings(settings)
    }

    /// Returns the change without its drain if the config disables drains.
    pub(crate) fn with_settings(mut self, settings: DaemonSettings) -> Self {
        if settings.disables_drain && self.effect == NodeEffect::Drain {
            self.effect = NodeEffect::Configure;
            self.text.push_str(" (spec.disableDrain: no drain)");
        }
        self
    }

    /// Returns the change with an effect that is possible but not certain.
    pub(crate) fn uncertain(self) -> Self {
        Self {
            is_certain: false,
            ..self
        }
    }
}

/// Returns the most disruptive effect that is certain.
pub(crate) fn certain_effect(changes: &[NodeChange]) -> NodeEffect {
    let certain = changes.iter().filter(|change| change.is_certain);
    certain
        .map(|change| change.effect)
        .max()
        .unwrap_or_default()
}

/// Returns the most disruptive effect that is possible but not certain, if it is worse than the
/// certain one.
pub(crate) fn possible_effect(changes: &[NodeChange]) -> Option<NodeEffect> {
    let worst = changes.iter().map(|change| change.effect).max();
    worst.filter(|worst| *worst > certain_effect(changes))
}
