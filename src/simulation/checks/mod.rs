//! The checks, which compare the operator with the truth of the servers and with the intent of the
//! administrator.
//!
//! | check | rule | file |
//! | --- | --- | --- |
//! | 1 | No pool has more nodes in a drain than it allows. | `drains` |
//! | 2 | A hold keeps its promises, and only the canaries get an unproven change. | `holds`, `drains`, `trials` |
//! | 3 | A spec changes only because the objects of the user or the hardware have changed, and stayed changed. | `specs` |
//! | 4 | Once the operator has seen the reports, `Ready` is True only if the VFs exist with their settings. | `readiness` |
//! | 5 | A healthy server is never `Degraded`, and `status` never calls it unhealthy. | `writes`, `commands` |
//! | 6 | The cluster settles. Each node has its settings without our cordon, or a condition names the true obstacle. A held node keeps its offers, or is `Degraded`. | `settled`, `holds` |
//! | 7 | In a settled cluster, a new leader changes nothing. | `settled` |
//! | 8 | The conditions, `status`, `explain node` and `rollout status` give the same reason. | `commands`, `holds` |
//! | 9 | An accident that ends within its wait evicts no pod, removes no VF and reboots no node. | `harm` |
//! | 10 | With drains, no pod has a VF when its NIC changes, or runs at a reboot. The device plugin and the DRA driver never run together. | `harm` |
//! | 11 | A cordon that somebody else set before ours stays. | `harm` |
//! | 12 | When the operator cordons a node, a new config daemon would request that drain too. | `causes` |
//! | 13 | In a settled cluster without faults, `plan` names each drain, reboot and smaller offer that follows. Those that it calls certain happen, unless something holds the node. | `plans` |
//!
//! A check takes its facts from the servers, the pods and the intent, and not from marks of the
//! operator. An excuse is for one node, one cause and a limited time.

pub(super) mod activity;
mod causes;
pub(super) mod commands;
pub(super) mod delays;
mod drains;
pub(super) mod gaps;
pub(super) mod harm;
mod holds;
pub(super) mod plans;
pub(super) mod readiness;
pub(super) mod settled;
pub(super) mod specs;
mod trials;
pub(super) mod writes;

/// The reasons of `Progressing` for a node that a hold or an absence keeps waiting.
const HOLD_REASONS: [&str; 7] = [
    "LabelMissing",
    "ObjectMissing",
    "NoPolicy",
    "Paused",
    "WaitingForCanary",
    "CanaryFailed",
    "OutsideMaintenanceWindow",
];
