//! The table of all waits of a change and of a drain request, and the wait of one node.

use std::{fmt::Display, sync::Arc};

use jiff::Timestamp;

use crate::{
    api::{causes::Cause, condition::MAX_MESSAGE_BYTES},
    base::{names::check_dns_subdomain, text::shorten},
};

/// The way in which a wait ends, which decides about its health.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// The rollout continues without help.
    Itself,
    /// The rollout is suspended until a time or a step that an administrator has chosen.
    Person,
    /// The rollout has failed, or the drain is blocked.
    Repair,
}

/// One row of the table.
pub(crate) struct WaitRow {
    /// The name in the condition `Causes`.
    pub(crate) name: &'static str,
    /// The documented reason of `Progressing`. Empty for a wait that only a drain has.
    pub(crate) reason: &'static str,
    pub(crate) ending: Ending,
    /// True if the wait raises the alert `SriovOperatorRolloutStopped`.
    pub(crate) alerts: bool,
    /// The next command, with the placeholders `{kubectl}`, `{node}` and `{object}`.
    next: &'static str,
    pub(crate) advice: &'static str,
}

macro_rules! waits {
    ($($(#[$doc:meta])* $name:ident: $reason:literal, $ending:ident, $alerts:literal, $next:expr
        $(, $advice:literal)?;)*) => {
        /// The reason why a node keeps its settings, or does not drain.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(crate) enum WaitReason {
            $($(#[$doc])* $name,)*
        }

        impl WaitReason {
            pub(crate) const ALL: &[Self] = &[$(Self::$name,)*];

            pub(crate) fn row(self) -> WaitRow {
                match self {
                    $(Self::$name => WaitRow {
                        name: stringify!($name),
                        reason: $reason,
                        ending: Ending::$ending,
                        alerts: $alerts,
                        next: $next,
                        advice: concat!($($advice)?),
                    },)*
                }
            }
        }
    };
}

const PLAN: &str = "kubectl sriov plan";
const STATUS: &str = "kubectl sriov status";
const POLICIES: &str = "{kubectl} get sriovnetworknodepolicies";

// The columns are those of `WaitRow`. Run `make generate` after a change.
waits! {
    /// An annotation pauses the rollout. The object is its pool, unless the config has it.
    Paused: "Paused", Person, false, PLAN;
    /// A policy cannot be applied.
    InvalidPolicy: "Paused", Person, false, "{kubectl} edit sriovnetworknodepolicy {object}";
    /// A pool or the config has an invalid annotation or selector.
    InvalidHold: "Paused", Person, false, PLAN;
    /// The operator has failed to store a trial.
    TrialNotStored: "Paused", Person, false, PLAN;
    /// The canaries of the pool must be ready for some time.
    WaitingForCanary: "WaitingForCanary", Itself, false, PLAN;
    /// A canary of the pool has failed, so that the others keep their settings.
    CanaryFailed: "CanaryFailed", Repair, true, PLAN;
    OutsideMaintenanceWindow: "OutsideMaintenanceWindow", Person, false, PLAN;
    /// A policy or a pool selected the Node by a label, and the Node no longer has that label key.
    LabelMissing: "LabelMissing", Itself, false, "kubectl get node {node} --show-labels",
        "If this is an accident, label the node again before the wait ends.";
    /// A policy or a pool of the node is deleted. Without its CRD, no time ends the wait.
    ObjectMissing: "ObjectMissing", Itself, true,
        "{kubectl} get sriovnetworknodepolicies,sriovnetworkpoolconfigs",
        "If this is an accident, apply the object again before the wait ends.";
    /// No policy has existed since the installation.
    NoPolicy: "NoPolicy", Person, true, POLICIES;
    /// A pod and a network use a resource that has lost its last policy. Drains continue.
    ResourceInUse: "ResourceInUse", Person, true, POLICIES;
    /// No ConfigMap has room for the new configuration of the device plugin. Drains continue, and
    /// the node becomes `Degraded`.
    PluginConfigFull: "DevicePluginConfigFull", Repair, false, PLAN;

    /// The pool has reached `maxUnavailable`.
    PoolFull: "", Itself, false, STATUS;
    /// The pool has reached `maxUnavailable` together with the cordons of others.
    PoolCordoned: "", Itself, false, "kubectl get nodes --field-selector spec.unschedulable=true";
    /// The node needs a reboot, and somebody else has cordoned it.
    ForeignCordon: "", Person, true, "kubectl uncordon {node}";
    /// The same while the MachineConfigPool of the node is being updated.
    MachinePoolUpdate: "", Itself, false, "kubectl get machineconfigpools";
    /// The pool of the node or a label for it is missing.
    PoolMissing: "", Person, false, "{kubectl} get sriovnetworkpoolconfigs";
    /// No kubelet would stop the evicted pods, so the drain would block its pool.
    NodeUnreachable: "", Itself, false, STATUS;
    /// The config is deleted.
    Uninstalled: "", Person, false, STATUS;
    /// Another node reboots in a loop with the same settings.
    OtherNodeReboots: "", Repair, false, "kubectl sriov explain node/{object}";
    /// A pod, a pool or a time limit blocks the drain.
    DrainBlocked: "", Repair, false, STATUS;
}

impl WaitReason {
    /// Reads the reason of a condition.
    pub(crate) fn parse(reason: &str) -> Option<Self> {
        Self::documented().find(|known| known.as_str() == reason)
    }

    /// Returns the first row of each reason of `Progressing`.
    pub(crate) fn documented() -> impl Iterator<Item = Self> {
        let groups = Self::ALL.chunk_by(|a, b| a.as_str() == b.as_str());
        groups.map(|rows| rows[0]).filter(|it| !it.is_of_drain())
    }

    /// Returns the waits that the metric of held nodes counts, each with its label.
    pub(crate) fn counted() -> impl Iterator<Item = Self> {
        let of_drains = Self::ALL.iter().copied();
        Self::documented().chain(of_drains.filter(|it| it.is_of_drain() && it.row().alerts))
    }

    /// Returns the label in the metric of held nodes.
    pub(crate) fn label(self) -> &'static str {
        if self.is_of_drain() {
            self.row().name
        } else {
            self.as_str()
        }
    }

    /// Returns true if a drain would also wait with a higher `maxUnavailable`.
    pub(crate) fn outlasts_limit(self) -> bool {
        self.needs_repair() || matches!(self, Self::ForeignCordon | Self::MachinePoolUpdate)
    }

    /// Returns true if a node that loses its VFs during this wait becomes `Degraded`.
    /// `ObjectMissing` does not count, because each intended deletion causes that wait for a few
    /// seconds.
    pub(crate) fn is_hold(self) -> bool {
        !matches!(self, Self::ObjectMissing | Self::PluginConfigFull)
    }

    /// Returns true if the wait continues even if a window opens or the canaries become ready.
    pub(crate) fn is_pause(self) -> bool {
        self.as_str() == Self::Paused.as_str()
    }

    pub(crate) fn is_of_drain(self) -> bool {
        self.as_str().is_empty()
    }

    pub(crate) fn needs_repair(self) -> bool {
        self.row().ending == Ending::Repair
    }

    pub(crate) fn as_str(self) -> &'static str {
        self.row().reason
    }
}

/// The wait of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeWait {
    pub(crate) reason: WaitReason,
    /// The reason for users, with the object and the annotation.
    pub(crate) text: Arc<str>,
    pub(crate) object: Option<Arc<str>>,
    /// The earliest time at which the wait ends by itself.
    pub(crate) end: Option<Timestamp>,
}

impl NodeWait {
    pub(crate) fn new(reason: WaitReason, text: impl Into<Arc<str>>) -> Self {
        Self {
            reason,
            text: text.into(),
            object: None,
            end: None,
        }
    }

    #[must_use]
    pub(crate) fn about(self, object: Option<&str>) -> Self {
        let object = object.map(Arc::from);
        Self { object, ..self }
    }

    /// Creates the hold for a policy that cannot be applied.
    pub(crate) fn of_policy(name: &str, error: impl Display) -> Self {
        let text = format!(
            "the rollout waits until you correct or delete SriovNetworkNodePolicy {name}: {error}"
        );
        Self::new(WaitReason::InvalidPolicy, text).about(Some(name))
    }

    /// Creates the wait of a node for its turn. `reason` is `PoolFull` or `PoolCordoned`. The text
    /// names no other node, because each drain would then change all waiting nodes.
    pub(crate) fn of_full_pool(reason: WaitReason, pool: Option<&str>) -> Self {
        let mut text = match pool {
            Some(pool) => format!("pool {pool} has reached its drain limit"),
            None => "the nodes without a pool have reached their drain limit".to_owned(),
        };
        if reason == WaitReason::PoolCordoned {
            text.push_str(", because the cordons of people and other programs count too");
        }
        Self::new(reason, text).about(pool)
    }

    /// Reads a stored wait. The node can write it, so its object is checked.
    pub(crate) fn of_cause(cause: &Cause) -> Option<Self> {
        let mut known = WaitReason::ALL.iter();
        let reason = *known.find(|it| *it.row().name == *cause.reason)?;
        let object = cause.object.as_deref();
        let text = cause.text.as_deref().unwrap_or_default();
        let wait =
            Self::new(reason, text).about(object.filter(|it| check_dns_subdomain(it).is_ok()));
        Some(Self {
            end: cause.end,
            ..wait
        })
    }

    pub(crate) fn is_window(&self) -> bool {
        self.reason == WaitReason::OutsideMaintenanceWindow
    }

    pub(crate) fn cause(&self) -> Cause {
        Cause {
            end: self.end,
            text: Some(shorten(&self.text, MAX_MESSAGE_BYTES).into()),
            ..Cause::new(self.reason.row().name, self.object.as_deref())
        }
    }

    /// `kubectl` begins a command in the namespace of the operator.
    pub(crate) fn next_command(&self, kubectl: &str, node: &str) -> String {
        let next = self.reason.row().next.replace("{kubectl}", kubectl);
        next.replace("{node}", node)
            .replace("{object}", self.object.as_deref().unwrap_or("NAME"))
    }
}

#[cfg(test)]
mod tests;
