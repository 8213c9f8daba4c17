//! The guards that take `DrainComplete` back, because a drain no longer protects the pods of its
//! node, or because the node reboots in a loop.

use std::time::Duration;

use super::{
    decision::{DrainAction, Guarded},
    facts::{DrainFacts, Inquiry},
    resting::rest,
};
use crate::{
    api::event_reason::Reason,
    rules::drain::{
        DRAIN_COMPLETE, DRAIN_REQUIRED, DrainStep, REBOOT_REQUIRED,
        protocol::{has_drain_request, is_draining_or_drained},
        reboot_stop::{RebootStop, STOPPED},
    },
};

/// The interval at which the controller lists the Events of a node in a loop. A boot takes longer.
const EVENT_CHECK: Duration = Duration::from_secs(5);

/// Returns true if a config daemon relies on a drain of this operator.
fn is_relied_on(facts: &DrainFacts<'_>) -> bool {
    let (node, state) = facts.objects();
    let view = state.view();
    is_draining_or_drained(view.current)
        && !view.external
        && !view.is_stale
        && !facts.request.is_uninstalled
        && !facts.awaits_config_daemon
        && node.daemon_request().is_some()
        && !facts.request.settings.disables_drain
}

/// Extends a drain that is not enough for a reboot.
pub(super) fn reboot_expected(facts: &DrainFacts<'_>) -> Guarded {
    let (node, state) = facts.objects();
    let is_partial = state.drain_request(Some(node)) == Some(DRAIN_REQUIRED);
    let note = "the operator evicts all pods, because the new settings reboot the node";
    Ok(
        (is_relied_on(facts) && is_partial && facts.expects_reboot())
            .then(|| DrainAction::DrainAllPods.step(Reason::DrainStarted, note)),
    )
}

/// Reopens a completed drain whose node has lost our cordon, or is switched off under another one.
pub(super) fn unprotected(facts: &DrainFacts<'_>) -> Guarded {
    let (node, state) = facts.objects();
    let is_reboot = state.drain_request(Some(node)) == Some(REBOOT_REQUIRED);
    let is_open = state.drain_progress() == Some(DRAIN_COMPLETE)
        && (is_reboot || has_drain_request(node.daemon_request()));
    let (action, note) = if !is_open || !is_relied_on(facts) {
        return Ok(None);
    } else if !node.is_cordoned() && !facts.is_only_node {
        let note = "the operator drains the node again, because it was uncordoned before its config \
            daemon had finished. To keep it uncordoned, first run: kubectl sriov rollout pause";
        (DrainAction::Reopen(None), note)
    } else if is_reboot && facts.forbids_reboot {
        let note = "the operator takes the drain back, because the cordon is no longer its own";
        (DrainAction::Reopen(None), note)
    } else if facts.is_parked_and_off() {
        let note = "the operator takes the drain back until the cordoned node is reachable again";
        (DrainAction::Revoke, note)
    } else {
        return Ok(None);
    };
    Ok(Some(action.step(Reason::DrainStarted, note)))
}

/// Stops a node in a loop when it begins its next reboot. Only an Event shows this before the
/// config daemon has started again.
pub(super) fn reboot_loop(facts: &DrainFacts<'_>) -> Guarded {
    let (node, state) = facts.objects();
    let settings = facts.request.settings;
    let may_reboot = facts.protocol_step() == DrainStep::Idle
        && state.drain_progress() == Some(DRAIN_COMPLETE)
        && !state.view().external
        && !settings.disables_drain;
    let Some(since) = facts.loops_since.filter(|_| may_reboot) else {
        return Ok(None);
    };
    let since = since.max(state.completed_drain().map(|it| it.at));
    let last = facts.answers.last_reboot.ok_or(Inquiry::LastReboot)?;
    if last.is_none() || last < since {
        return Ok(Some(rest(facts).again(EVENT_CHECK)));
    }
    let has_booted = !node.is_down && node.ready_changed_at > last;
    let stop = RebootStop::new(node, has_booted, settings);
    let note = format!("the node reboots in a loop, so {STOPPED}");
    Ok(Some(
        DrainAction::Reopen(Some(stop)).step(Reason::RebootsStopped, note),
    ))
}
