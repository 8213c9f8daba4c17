//! The overall result of the status, with one sentence that explains it.

use std::collections::BTreeSet;

use super::{
    gather::StatusObjects,
    report::{StatusReport, StatusVerdict},
};
use crate::{
    base::text::{MAX_LINE, ShortList, one_line, shorten},
    cli::{
        input::cluster::Readable,
        reports::rollout::{
            RolloutPhase, RolloutReport,
            updates::{WorkloadPod, Workloads},
        },
    },
    rules::{model::ParsedPolicy, rollout::terms::WaitReason},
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
    let unanswered = gathered.unanswered_parts();
    for (name, part) in gathered.main_parts().into_iter().chain(unanswered) {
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
            // The rows about the waiting nodes have the whole text.
            RolloutPhase::Waiting if WaitReason::parse(&it.reason).is_some() => {
                let change = describe_waiting_change(gathered);
                let change =
                    change.unwrap_or_else(|| format!("a change for the nodes of {}", it.object));
                short(&format!("{change} waits ({})", it.reason))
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

/// Names the policies that differ from those in the specs of the waiting nodes. The other policies
/// of these nodes wait too, although nobody has edited them.
fn describe_waiting_change(gathered: &StatusObjects) -> Option<String> {
    let stored = gathered.policies.read()?;
    let policies: Vec<_> = stored
        .iter()
        .filter_map(|it| ParsedPolicy::new(it).ok())
        .collect();
    let states = gathered.node_states.read()?.iter();
    let states: Vec<_> = states.filter_map(|it| it.summary.as_ref()).collect();
    let applied: BTreeSet<&str> = states
        .iter()
        .flat_map(|it| it.origin.versions.policies())
        .collect();
    let mut changed = BTreeSet::new();
    for state in states
        .iter()
        .filter(|it| it.conditions.verdict.wait().is_some())
    {
        let origin = &state.origin;
        let is_changed = |policy: &&ParsedPolicy| {
            let is_new = !applied.contains(policy.name())
                && origin.selected_by.policies.contains(policy.name());
            is_new || origin.has_known_versions() && origin.versions.has_earlier_version(policy)
        };
        changed.extend(policies.iter().filter(is_changed).map(ParsedPolicy::name));
        let is_deleted = |name: &&str| {
            stored
                .iter()
                .all(|it| it.metadata.name.as_deref() != Some(name))
        };
        changed.extend(origin.versions.policies().filter(is_deleted));
    }
    let names: ShortList = changed.iter().map(|it| format!("policy/{it}")).collect();
    (!names.is_empty()).then(|| format!("the change of {}", names.join(", ")))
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
