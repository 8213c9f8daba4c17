//! The time after which the state of a node no longer changes by itself.
//!
//! This file follows `pkg/daemon/daemon.go` and `pkg/consts/constants.go`.

use std::time::Duration;

/// A config daemon 1.6 or later compares its node every 30 seconds, and waits up to 4 minutes for
/// the device plugin.
const SETTLE_TIME: Duration = Duration::from_secs(300);

/// Returns the time for which a node state must stay the same before the operator believes that it
/// lasts.
pub(crate) fn settle_time(progress_timeout: Duration) -> Duration {
    SETTLE_TIME.min(progress_timeout)
}
