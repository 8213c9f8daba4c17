//! Cleans up nodes that are deleted or do not run the config daemon. The operator removes the label and the key in the ConfigMap at once,
//! and the node state after some time, because the node may come back.

use std::time::Duration;

use jiff::Timestamp;

use super::{PolicyController, ReconcileOutcome, writer::NodeWriteError};
use crate::{
    base::time::{after, span},
    caches::Cached,
    k8s::call::Deletion,
    rules::rollout::{plugin_map::PluginEdit, stored::NodeStateSummary},
};

/// The next step for a stale node state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StaleStep {
    /// Delete it.
    Delete,
    /// Record that it is kept until this time.
    Keep(Timestamp),
    /// Wait for this time.
    Wait(Duration),
}

fn next_step(keep_until: Option<&str>, now: Timestamp, stale_after: Duration) -> StaleStep {
    if stale_after.is_zero() {
        return StaleStep::Delete;
    }
    let Some(until) = keep_until.and_then(|text| text.parse::<Timestamp>().ok()) else {
        return StaleStep::Keep(after(now, stale_after));
    };
    match span(now, until) {
        Duration::ZERO => StaleStep::Delete,
        left => StaleStep::Wait(left),
    }
}

impl PolicyController {
    /// Removes the objects of a node that does not run the config daemon.
    pub(super) async fn clean_up(
        &self,
        name: &str,
        has_label: bool,
        state: Option<&Cached<NodeStateSummary>>,
    ) -> Result<ReconcileOutcome, NodeWriteError> {
        self.drift.forget(&name.into());
        self.deleted_states.forget(name);
        if has_label {
            self.writer.set_label(name, None).await?;
        }
        if self.plugin.get(name).is_some()
            && let Some(owner) = self.config().and_then(|config| config.metadata.uid.clone())
        {
            self.plugin.edit(PluginEdit::remove(name), &owner).await?;
        }
        let Some(state) = state else {
            return Ok(ReconcileOutcome::Done);
        };
        match next_step(
            state.written.keep_until.as_deref(),
            Timestamp::now(),
            self.stale_after,
        ) {
            StaleStep::Delete => {
                if self.writer.delete_state(name, state).await? == Deletion::Finished {
                    self.states
                        .record_deletion(&self.namespace, name, &state.uid);
                }
            }
            StaleStep::Wait(left) => return Ok(ReconcileOutcome::RequeueAfter(left)),
            StaleStep::Keep(until) => {
                self.writer.keep_state_until(name, state, until).await?;
                return Ok(ReconcileOutcome::RequeueAfter(self.stale_after));
            }
        }
        Ok(ReconcileOutcome::Done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stale_node_state_is_kept_for_some_time() {
        let now: Timestamp = "2026-01-01T12:00:00Z".parse().unwrap();
        let half_an_hour = Duration::from_secs(1800);
        let kept = StaleStep::Keep("2026-01-01T12:30:00Z".parse().unwrap());
        for (keep_until, after, expected) in [
            (None, half_an_hour, kept),
            (Some("soon"), half_an_hour, kept),
            (Some(""), half_an_hour, kept),
            (
                Some("2026-01-01T12:00:05Z"),
                half_an_hour,
                StaleStep::Wait(Duration::from_secs(5)),
            ),
            (
                Some("2026-01-01T14:00:05+02:00"),
                half_an_hour,
                StaleStep::Wait(Duration::from_secs(5)),
            ),
            (
                Some("2026-01-01T12:00:00Z"),
                half_an_hour,
                StaleStep::Delete,
            ),
            (
                Some("2025-12-31T12:00:00Z"),
                half_an_hour,
                StaleStep::Delete,
            ),
            (None, Duration::ZERO, StaleStep::Delete),
            (
                Some("2027-01-01T12:00:00Z"),
                Duration::ZERO,
                StaleStep::Delete,
            ),
        ] {
            assert_eq!(
                next_step(keep_until, now, after),
                expected,
                "{keep_until:?}"
            );
        }
    }
}
