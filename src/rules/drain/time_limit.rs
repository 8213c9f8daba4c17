//! The time limit of a drain. The start of the drain is an annotation of the node state, so that
//! another leader continues to count.

use std::{sync::Arc, time::Duration};

use jiff::Timestamp;

use crate::{
    base::time::{after, span},
    rules::model::drain_timeout::{DrainTimeout, TimeoutAction},
    settings::format_duration,
};

/// The time limit of a pool for one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TimeLimit {
    pub pool: Arc<str>,
    pub timeout: DrainTimeout,
    /// The time when the drain began, or when the operator gave it up.
    pub since: Timestamp,
}

impl TimeLimit {
    /// Returns the time that is left. A start in the future counts as now, because the clock of
    /// another leader can be ahead.
    pub(crate) fn remaining(&self, now: Timestamp) -> Duration {
        let elapsed = span(self.since, now);
        self.timeout.after.saturating_sub(elapsed)
    }

    /// Returns the message about an exceeded time limit. `reason` says why pods do not stop.
    pub(crate) fn exceeded_message(&self, reason: Option<&str>) -> String {
        let Self {
            pool,
            timeout,
            since,
        } = self;
        let next = match timeout.action {
            TimeoutAction::Report => "the operator continues",
            TimeoutAction::DeletePods => "the operator deletes the remaining pods",
            TimeoutAction::GiveUp => "the operator uncordons the node and tries again later",
        };
        let after = format_duration(timeout.after);
        let mut text = format!(
            "the drain began at {since:.0} and has exceeded {after}, the time limit of pool {pool}: {next}"
        );
        if let Some(reason) = reason {
            text.push_str("; ");
            text.push_str(reason);
        }
        text
    }

    /// Returns why a node waits after the operator has given up its drain. It waits as long as a
    /// drain may take, so that other nodes of the pool can drain.
    pub(crate) fn given_up(&self) -> String {
        let since = self.since;
        let retry = after(since, self.timeout.after);
        format!(
            "the operator gave up the drain of the node at {since:.0}, and tries again at {retry:.0}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(action: TimeoutAction) -> TimeLimit {
        let after = Duration::from_secs(60);
        TimeLimit {
            pool: "workers".into(),
            timeout: DrainTimeout { after, action },
            since: at(100),
        }
    }

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn the_limit_counts_from_the_annotation() {
        let remaining = |second| limit(TimeoutAction::Report).remaining(at(second)).as_secs();
        assert_eq!(
            [
                remaining(40),
                remaining(100),
                remaining(140),
                remaining(160),
                remaining(999)
            ],
            [60, 60, 20, 0, 0]
        );
    }

    #[test]
    fn the_notes_name_the_times_the_pool_and_the_reason() {
        assert_eq!(
            limit(TimeoutAction::DeletePods).exceeded_message(Some("pod a/b is not evicted")),
            "the drain began at 1970-01-01T00:01:40Z and has exceeded 1m, the time limit of pool workers: \
             the operator deletes the remaining pods; pod a/b is not evicted"
        );
        assert_eq!(
            limit(TimeoutAction::GiveUp).given_up(),
            "the operator gave up the drain of the node at 1970-01-01T00:01:40Z, and tries again at 1970-01-01T00:02:40Z"
        );
    }
}
