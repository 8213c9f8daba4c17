//! The schedule of the kills.

use std::time::Duration;

/// The time between two kills of a replica.
const KILL_EVERY: Duration = Duration::from_secs(30);
/// The time before the first kill.
const FIRST_KILL: Duration = Duration::from_secs(12);
/// The time until a killed replica starts again, as with a kubelet.
const RESTARTED_AFTER: Duration = Duration::from_secs(2);
/// The longest outage of the API server.
const LONGEST_AWAY: Duration = Duration::from_secs(60);

/// Returns the duration of the second outage of the API server.
pub(crate) fn away(length: Duration) -> Duration {
    (length / 20).min(LONGEST_AWAY)
}

/// Returns the lifetime of a CA in seconds. A certificate that needs a renewal during an outage
/// must stay valid until the end, so that the outage is at most a third of the lifetime.
pub(crate) fn ca_lifetime(length: Duration) -> u64 {
    60 + 3 * away(length).as_secs()
}

/// A scheduled action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    /// Kill a replica.
    Kill(usize),
    /// Start the replica again.
    Start(usize),
    /// Kill the API server, and start it after this time.
    RestartApiServer(Duration),
}

/// Returns the actions of a run in their order. In the second half, one replica is never killed, so
/// that its memory can be measured over a long time.
pub(crate) fn actions(length: Duration) -> Vec<(Duration, Action)> {
    let mut actions = Vec::new();
    let mut at = FIRST_KILL;
    for turn in 0.. {
        if at + RESTARTED_AFTER > length {
            break;
        }
        let replica = if at < length / 2 { turn % 2 } else { 1 };
        actions.push((at, Action::Kill(replica)));
        actions.push((at + RESTARTED_AFTER, Action::Start(replica)));
        at += KILL_EVERY;
    }
    // One outage is short, and one is long enough for every retry.
    actions.push((length * 3 / 10, Action::RestartApiServer(Duration::ZERO)));
    actions.push((length * 6 / 10, Action::RestartApiServer(away(length))));
    actions.sort_by_key(|(at, _)| *at);
    actions
}
