//! Cleans up nodes that are deleted or do not run the config daemon. The operator removes the label
//! and the key in the ConfigMap at once, and the node state after some time, because the node may
//! come back. A node state with settings stays as long as its Node.
//!
//! A label of a Node can change for some minutes, for example while a driver container starts after
//! a reboot. So the config daemon of a node that exists is first *away*: its drain lasts, and other
//! nodes wait for it as a canary. Afterwards it is *gone*.

use std::time::Duration;

use jiff::Timestamp;

use super::{PolicyController, ReconcileOutcome, writer::NodeWriteError};
use crate::{
    base::{
        object::Cached,
        time::{self, after, span},
    },
    k8s::call::Deletion,
    rules::{
        model::NodeSummary,
        rollout::{change::plugin_map::PluginEdit, stored::NodeStateSummary},
    },
};

/// The longest time for which a config daemon is away from a node that is up.
const MAX_AWAY: Duration = Duration::from_mins(30);

/// The next step for a stale node state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StaleStep {
    /// Delete it.
    Delete,
    /// Record that it is kept until the first time, and that its config daemon is away until the
    /// second one.
    Keep(Timestamp, Option<Timestamp>),
    /// Wait for this time.
    Wait(Duration),
    /// Leave it until its Node is deleted.
    Stay,
}

/// Returns the next step. `node` is `None` if the Node is deleted.
fn next_step(
    state: &NodeStateSummary,
    node: Option<&NodeSummary>,
    now: Timestamp,
    stale_after: Duration,
) -> StaleStep {
    let step = step_by_time(state, node, now, stale_after);
    if step != StaleStep::Delete || node.is_none() || !state.written.has_settings() {
        return step;
    }
    // The other controllers learn from the annotations that the config daemon is gone.
    if state.written.keep_until.is_none() || state.is_daemon_away() {
        return StaleStep::Keep(now, None);
    }
    StaleStep::Stay
}

/// Returns the next step for a node state that may be deleted.
fn step_by_time(
    state: &NodeStateSummary,
    node: Option<&NodeSummary>,
    now: Timestamp,
    stale_after: Duration,
) -> StaleStep {
    let time = |text: Option<&str>| text?.parse::<Timestamp>().ok();
    let keep_until = time(state.written.keep_until.as_deref());
    let away_until = time(state.written.away_until.as_deref());
    let is_new_or_away = keep_until.is_none() || state.is_daemon_away();
    // No config daemon can return while its node is down, for example during the reboot for which
    // it was drained.
    if is_new_or_away && state.is_awaited() && node.is_some_and(|node| node.is_down) {
        let left = keep_until
            .min(away_until)
            .map_or(Duration::ZERO, |until| span(now, until));
        return match left.saturating_sub(MAX_AWAY / 2) {
            Duration::ZERO => StaleStep::Keep(
                after(now, stale_after.max(MAX_AWAY)),
                Some(after(now, MAX_AWAY)),
            ),
            left => StaleStep::Wait(left),
        };
    }
    if stale_after.is_zero() && (keep_until.is_none() || away_until.is_none()) {
        return StaleStep::Delete;
    }
    let Some(keep_until) = keep_until else {
        let away_until = node.map(|_| after(now, stale_after.min(MAX_AWAY)));
        return StaleStep::Keep(after(now, stale_after), away_until);
    };
    let away_for = away_until.map_or(Duration::ZERO, |until| span(now, until));
    match span(now, keep_until) {
        Duration::ZERO => StaleStep::Delete,
        left if !state.is_daemon_away() => StaleStep::Wait(left),
        _ if away_for.is_zero() => StaleStep::Keep(keep_until, None),
        left => StaleStep::Wait(left.min(away_for)),
    }
}

impl PolicyController {
    /// Removes the objects of a node that does not run the config daemon.
    pub(super) async fn clean_up_unselected(
        &self,
        name: &str,
        has_label: bool,
        state: Option<&Cached<NodeStateSummary>>,
    ) -> Result<ReconcileOutcome, NodeWriteError> {
        self.drift.forget(&name.into());
        self.deleted_states.forget(name);
        if has_label {
            self.remove_label(name).await?;
        }
        if self.plugin.get(name).is_some()
            && let Some(owner) = self.config().and_then(|config| config.metadata.uid.clone())
        {
            self.plugin.edit(PluginEdit::remove(name), &owner).await?;
        }
        let Some(state) = state else {
            return Ok(ReconcileOutcome::Done);
        };
        if state.written.owner != state.written.allowed_owner() {
            // The change of the node state triggers the next reconcile.
            let written = state.written.clone();
            self.writer
                .change_state(name, state, None, written, &state.origin)
                .await?;
            return Ok(ReconcileOutcome::Done);
        }
        let node = self.nodes.get("", name);
        let node = node.as_ref().map(|node| &node.body);
        match next_step(state, node, time::now(), self.stale_after) {
            StaleStep::Delete => {
                // Without VFs, no pod can have a claim. Otherwise, the annotations keep the device
                // plugin away if the node returns.
                if !state.has_vfs() {
                    self.forget_allocation(name).await?;
                }
                if self.writer.delete_state(name, state).await? == Deletion::Finished {
                    self.states
                        .record_deletion(&self.namespace, name, &state.uid);
                }
            }
            StaleStep::Stay => {
                if !state.has_vfs() {
                    self.forget_allocation(name).await?;
                }
            }
            StaleStep::Wait(left) => return Ok(ReconcileOutcome::RequeueAfter(left)),
            // The change of the node state triggers the next reconcile.
            StaleStep::Keep(until, away_until) => {
                self.writer
                    .keep_state_until(name, state, until, away_until)
                    .await?;
            }
        }
        Ok(ReconcileOutcome::Done)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        api::annotations::CURRENT_STATE,
        rules::rollout::stored::{AWAY_UNTIL, KEEP_UNTIL},
    };

    #[test]
    fn a_config_daemon_is_away_for_a_limited_time_while_its_node_is_up() {
        use StaleStep::{Delete, Keep, Wait};
        let at = |minute: i64| Timestamp::from_second(minute * 60).unwrap();
        let minutes = |count: u64| Duration::from_secs(count * 60);
        for (current, times, is_down, stale_after, expected) in [
            ("DrainComplete", None, false, 30, Keep(at(30), Some(at(30)))),
            ("DrainComplete", None, false, 5, Keep(at(5), Some(at(5)))),
            (
                "DrainComplete",
                None,
                false,
                600,
                Keep(at(600), Some(at(30))),
            ),
            ("DrainComplete", None, false, 0, Delete),
            (
                "DrainComplete",
                Some((500, 10)),
                false,
                600,
                Wait(minutes(10)),
            ),
            (
                "DrainComplete",
                Some((500, 0)),
                false,
                600,
                Keep(at(500), None),
            ),
            ("DrainComplete", Some((0, 0)), false, 30, Delete),
            // The node is down, or has just come back.
            ("DrainComplete", None, true, 0, Keep(at(30), Some(at(30)))),
            ("DrainComplete", Some((20, 20)), true, 30, Wait(minutes(5))),
            (
                "DrainComplete",
                Some((15, 15)),
                true,
                30,
                Keep(at(30), Some(at(30))),
            ),
            ("DrainComplete", Some((20, 20)), false, 0, Wait(minutes(20))),
            ("Idle", Some((0, 0)), true, 30, Delete),
        ] {
            let mut annotations = json!({CURRENT_STATE: current});
            if let Some((keep, away)) = times {
                annotations[KEEP_UNTIL] = json!(at(keep));
                annotations[AWAY_UNTIL] = json!(at(away));
            }
            let state = NodeStateSummary::of(&json!({"metadata": {"annotations": annotations}}));
            let mut node = NodeSummary::default();
            node.is_down = is_down;
            let step = next_step(&state.unwrap(), Some(&node), at(0), minutes(stale_after));
            assert_eq!(
                step, expected,
                "{current} {times:?} {is_down} {stale_after}"
            );
        }
    }

    #[test]
    fn a_node_state_with_settings_stays_as_long_as_its_node() {
        let now = Timestamp::UNIX_EPOCH;
        let node = NodeSummary::default();
        let gone = StaleStep::Keep(now, None);
        for spec in [
            json!({"interfaces": [{"pciAddress": "0000:18:00.0", "numVfs": 4}]}),
            json!({"system": {"rdmaMode": "exclusive"}}),
        ] {
            for (annotations, stale_after, expected) in [
                (json!({}), Duration::ZERO, gone),
                (json!({KEEP_UNTIL: now, AWAY_UNTIL: now}), MAX_AWAY, gone),
                (json!({KEEP_UNTIL: now}), MAX_AWAY, StaleStep::Stay),
                (json!({KEEP_UNTIL: now}), Duration::ZERO, StaleStep::Stay),
            ] {
                let state = json!({"metadata": {"annotations": annotations}, "spec": spec});
                let state = NodeStateSummary::of(&state).unwrap();
                assert_eq!(next_step(&state, Some(&node), now, stale_after), expected);
                assert_eq!(next_step(&state, None, now, stale_after), StaleStep::Delete);
            }
        }
    }

    #[test]
    fn a_stale_node_state_is_kept_for_some_time() {
        let now: Timestamp = "2026-01-01T12:00:00Z".parse().unwrap();
        let half_an_hour = Duration::from_mins(30);
        let kept = StaleStep::Keep("2026-01-01T12:30:00Z".parse().unwrap(), None);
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
            let mut state = NodeStateSummary::unknown();
            state.written.keep_until = keep_until.map(Box::from);
            assert_eq!(
                next_step(&state, None, now, after),
                expected,
                "{keep_until:?}"
            );
        }
    }
}
