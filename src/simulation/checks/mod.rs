//! The checks, which compare the operator with the truth of the servers and with the intent of the administrator.
//!
//! | check | rule | file |
//! | --- | --- | --- |
//! | 1 | No pool has more nodes in a drain than it allows. | `writes` |
//! | 2 | A held node gets no new spec, and a failed canary releases nobody. | `writes` |
//! | 3 | A spec changes only because the objects of the user or the hardware have changed. | `writes` |
//! | 4 | Once the operator has seen the reports, `Ready` is True only if the VFs exist. | `readiness` |
//! | 5 | A healthy server is never `Degraded`, and `status` never calls it unhealthy. | `writes`, `commands` |
//! | 6 | In the end, each node has its settings without our cordon, or a condition names what a person must do. | `settled` |
//! | 7 | In a settled cluster, a new leader changes nothing. | `settled` |
//! | 8 | The conditions, `status`, `explain node` and `rollout status` give the same reason. | `commands` |

pub(super) mod commands;
pub(super) mod readiness;
pub(super) mod settled;
pub(super) mod writes;

use std::time::Duration;

use super::faults::MAX_WATCH_DELAY;

/// The time within which the operator must react to a change. It covers a delayed watch and a retry.
pub(super) const GRACE: Duration = Duration::from_secs(MAX_WATCH_DELAY + 15);

/// The reasons of `Progressing` for a node that a hold keeps waiting.
const HOLD_REASONS: [&str; 4] = [
    "Paused",
    "WaitingForCanary",
    "CanaryFailed",
    "OutsideMaintenanceWindow",
];
