//! The checks, which compare the operator with the truth of the servers and with the intent of the
//! administrator.
//!
//! A check takes its facts from the servers, the pods and the intent, and not from marks of the
//! operator. An excuse is for one node, one cause and a limited time.

pub(super) mod activity;
mod causes;
pub(super) mod commands;
pub(super) mod deadlocks;
pub(super) mod delays;
mod drains;
pub(super) mod gaps;
pub(super) mod harm;
mod holds;
pub(super) mod impairments;
mod in_use;
pub(super) mod kept_pause;
pub(super) mod plans;
pub(super) mod readiness;
pub(super) mod restarts;
pub(super) mod settled;
pub(super) mod slips;
pub(super) mod specs;
mod trials;
pub(super) mod writes;

/// A promise of the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Check {
    /// No pool has more nodes in a drain than it allows, also together with young cordons of
    /// others. See `drains`.
    Budget,
    /// A hold keeps its promises, and only the canaries get an unproven change. See `holds`,
    /// `drains`, `trials`.
    Holds,
    /// A spec changes only because the objects of the user or the hardware have changed, and stayed
    /// changed. See `specs`.
    Specs,
    /// Once the operator has seen the reports, `Ready` is True only if the VFs exist with their
    /// settings. See `readiness`.
    Readiness,
    /// A healthy server is never `Degraded`, and `status` never calls it unhealthy. See `writes`,
    /// `commands`.
    Health,
    /// The cluster settles. Each node has its settings without our cordon, or a condition names the
    /// true obstacle. A held node keeps its offers, or is `Degraded`. See `settled`, `holds`.
    Settling,
    /// In a settled cluster, a new leader changes nothing. See `settled`.
    NewLeader,
    /// The conditions, `status`, `explain node` and `rollout status` give the same reason. See
    /// `commands`, `holds`.
    Reasons,
    /// An accident that ends within its wait evicts no pod, removes no VF and reboots no node. See
    /// `harm`, `kept_pause`.
    Accidents,
    /// With drains, no pod has a VF when its NIC changes, or runs at a reboot. The device plugin
    /// and the DRA driver never run together. A resource in use outlasts its last policy. See
    /// `harm`, `in_use`.
    Pods,
    /// A cordon that somebody else set before ours stays, and its node does not reboot. A drained
    /// node has a cordon. See `harm`, `settled`.
    Cordons,
    /// When the operator cordons a node, a new config daemon would request that drain too. See
    /// `causes`.
    Causes,
    /// In a settled cluster without faults, `plan` names each drain, reboot and smaller offer that
    /// follows. Those that it calls certain happen, unless something holds the node. See `plans`.
    Plans,
    /// An edit with which a policy cannot work evicts no pod and removes no VF, and each output
    /// names its field and the way out. See `slips`.
    Slips,
    /// Of the pods that no drain removes, the operator deletes only those that ask for a restart.
    /// Each leader does so at most once, between the end of a drain without a reboot and the
    /// uncordon. See `restarts`.
    Restarts,
    /// A pod that has lost its VF is restarted or reported, and no pod with its VFs is. A lost link
    /// is reported until it is back. See `impairments`.
    Impairments,
    /// Another program and the operator never wait for each other. See `deadlocks`.
    Deadlocks,
    /// A seed runs to its end.
    NoPanic,
}

/// The reasons of `Progressing` for a node that a hold or an absence keeps waiting.
const HOLD_REASONS: [&str; 8] = [
    "LabelMissing",
    "ObjectMissing",
    "NoPolicy",
    "ResourceInUse",
    "Paused",
    "WaitingForCanary",
    "CanaryFailed",
    "OutsideMaintenanceWindow",
];
