//! The overall result of the status, with one sentence that explains it.

use super::{
    gather::StatusObjects,
    report::{StatusReport, StatusVerdict},
};
use crate::{
    base::text::{MAX_LINE, one_line, shorten},
    cli::{
        input::cluster::Readable,
        reports::rollout::{
            RolloutPhase, RolloutReport,
            updates::{WorkloadPod, Workloads},
        },
    },
    rules::rollout::terms::WaitReason,
};

pub(super) fn find(report: &StatusReport, gathered: &StatusObjects) -> (StatusVerdict, String) {
    let short = |text: &str| shorten(&one_line(text), MAX_LINE).into_owned();
    match &report.problems[..] {
        [] => {}
        [only] => return (StatusVerdict::Unhealthy, short(&only.what)),
        [first, ..] => {
            let count = report.problems.len();
            let first = short(&first.what);
            let summary = format!("{count} problems. The first: {first}");
            return (StatusVerdict::Unhealthy, summary);
        }
    }
    for (name, part) in gathered.main_parts() {
        if let Readable::Unreadable(unreadable) = part {
            let summary = format!("failed to check {name}: {unreadable}");
            return (StatusVerdict::Unknown, short(&summary));
        }
    }
    let rollout = find_rollout(gathered);
    let first = rollout
        .deciding()
        .next()
        .map_or_default(|it| match it.state {
            // The rows about the waiting nodes have the whole text. The change can be that of
            // another object, such as a deleted policy.
            RolloutPhase::Waiting if WaitReason::parse(&it.reason).is_some() => {
                format!(
                    "a change for the nodes of {} waits ({})",
                    it.object, it.reason
                )
            }
            _ => short(&it.line()),
        });
    let mut workloads = report
        .components
        .iter()
        .filter_map(|it| it.workload.read()?.as_ref());
    let updating =
        workloads.find(|it| it.is_updating && (it.ready < it.desired || it.outdated > 0));
    if rollout.state == RolloutPhase::Complete
        && let Some(nodes) = report.nodes.read()
        && let Some(wait) = nodes.findings.first_timed_wait(gathered.now)
    {
        return (StatusVerdict::Progressing, short(&wait));
    }
    match rollout.state {
        RolloutPhase::Complete => match updating {
            Some(workload) => (
                StatusVerdict::Progressing,
                format!("{} replaces its pods", workload.name),
            ),
            None => (StatusVerdict::Healthy, "no problems found".to_owned()),
        },
        RolloutPhase::Waiting => (StatusVerdict::Progressing, first),
        RolloutPhase::Failed => (StatusVerdict::Unhealthy, first),
    }
}

fn find_rollout(gathered: &StatusObjects) -> RolloutReport {
    let mut rollout = RolloutReport::new(
        gathered.config.read().and_then(Option::as_ref),
        gathered.policies.read().into_iter().flatten(),
        gathered.pools.read().map_or(&[], Vec::as_slice),
    );
    let nodes = gathered.nodes.read();
    for state in gathered.node_states.read().into_iter().flatten() {
        if let Some(node) = nodes.and_then(|nodes| nodes.get(state.name())) {
            rollout.add_node(node, state, gathered.now);
        }
    }
    if rollout.prepare_for_updates() {
        add_updates(&mut rollout, gathered);
    }
    rollout
}

fn add_updates(rollout: &mut RolloutReport, gathered: &StatusObjects) {
    let pods = gathered.pods.read().into_iter().flatten();
    let pods: Vec<WorkloadPod> = pods.map(WorkloadPod::from).collect();
    rollout.add_updates(Workloads {
        deployments: gathered.deployments.read().map_or(&[], Vec::as_slice),
        lease: gathered.lease.read().and_then(Option::as_ref),
        daemon_sets: gathered.daemon_sets.read().map_or(&[], Vec::as_slice),
        pods: &pods,
        nodes: gathered.nodes.read(),
        states: gathered.node_states.read().map_or(&[], Vec::as_slice),
        now: gathered.now,
    });
}
