//! The facts that a leader remembers about a drain.

use jiff::Timestamp;
use tokio::time::Instant;

/// The history of one drain, as far as this leader knows it.
#[derive(Clone, Copy)]
pub(super) struct DrainHistory {
    /// The time when this leader first saw the drain.
    pub(super) seen: Timestamp,
    /// The fingerprint of the node and its state.
    pub(super) facts: u64,
    /// The time since which the facts are the same.
    pub(super) stable_since: Instant,
    /// The time when the facts changed, or when the operator last looked for the cause.
    pub(super) checked: Instant,
}
