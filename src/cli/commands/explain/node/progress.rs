//! Names the phase of a node that has not finished, and explains why its config daemon fails.

use std::time::Duration;

use super::facts::NodeFacts;
use crate::{
    api::SriovNetworkNodeState,
    base::time::span,
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::judged_node::NodeWithVerdict,
    },
    rules::{node::config_daemon::known_errors, render::CONFIG_DAEMON, rollout::terms::NodePhase},
    settings::format_duration,
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    match (facts.state.read(), facts.pod(CONFIG_DAEMON)) {
        (Some(Some(state)), _) => {
            let judged = facts
                .judged()
                .filter(|node| node.verdict.phase != NodePhase::Ready);
            judged
                .into_iter()
                .map(|node| answer(facts, state, node))
                .collect()
        }
        (Some(None), Some(_)) => vec![Explanation::problem(
            "The config daemon runs, but the operator has not created the node state.",
            vec![Evidence::new(
                &facts.state_name(),
                "metadata.name",
                "missing",
            )],
            facts.operator_log(),
        )],
        _ => Vec::new(),
    }
}

fn answer(facts: &NodeFacts, state: &SriovNetworkNodeState, node: &NodeWithVerdict) -> Explanation {
    let status = state.status.as_ref();
    let sync_status = status.and_then(|status| status.sync_status.as_deref());
    let object = facts.state_name();
    let sync_status = sync_status.unwrap_or("missing");
    let mut evidence = vec![Evidence::new(&object, "status.syncStatus", sync_status)];
    evidence.push(Evidence::new(
        &object,
        "status.conditions[Phase]",
        describe_phase(facts, node),
    ));
    let verdict = &node.verdict;
    let log = facts.log.as_ref();
    let has_failed = log.is_some_and(|log| log.has_failed);
    let mut text = if verdict.phase.is_failure() {
        format!("The node is not configured: {}.", verdict.text)
    } else if has_failed {
        "The config daemon failed to configure the node, and tries again.".to_owned()
    } else if verdict.phase == NodePhase::Reading && verdict.is_spec_unread {
        "The config daemon has not read the new settings. If this lasts, delete its pod.".to_owned()
    } else {
        format!("The node is not ready: {}.", verdict.text)
    };
    let error = node.whole_error(state);
    let mut known = error.as_deref().and_then(known_errors::find);
    evidence.extend(error.map(|error| Evidence::message(&object, "status.lastSyncError", &error)));
    evidence.extend(facts.difference());
    let is_problem = verdict.phase.is_failure() || has_failed;
    // A config daemon can log errors from which it recovers.
    if is_problem && let Some(log) = log {
        let pod = format!("Pod {}", log.pod);
        for error in log.errors.read().into_iter().flatten() {
            known = known.or(error.known);
            evidence.push(Evidence::new(&pod, "the log", &error.text));
        }
    }
    if let Some(known) = known {
        text = format!("{text} {}.", known.advice());
    }
    let next = if node.has_daemon_work() {
        facts.show_daemon_log()
    } else {
        "kubectl sriov rollout status".to_owned()
    };
    let answer = Explanation::new(is_problem, &text, evidence, next);
    if is_problem {
        answer
    } else {
        answer.with_wait(&verdict.text)
    }
}

/// Returns the phase with its duration, such as `Configuring for 3m`.
fn describe_phase(facts: &NodeFacts, node: &NodeWithVerdict) -> String {
    let mut text = node.verdict.phase.name().to_owned();
    if let Some(since) = node.verdict.since {
        let lasted = Duration::from_secs(span(since, facts.now).as_secs());
        text = format!("{text} for {}", format_duration(lasted));
    }
    if !node.is_current {
        text.push_str(", judged by this command, because the conditions of the operator are missing or outdated");
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        api::annotations::{CURRENT_STATE, DESIRED_STATE},
        cli::{
            commands::explain::node::tests::{change_state, facts, problem},
            input::cluster::{
                Readable,
                daemon_log::{DaemonLog, LoggedError},
            },
        },
        rules::drain::REBOOT_REQUIRED,
        testing::object,
    };

    #[test]
    fn a_daemon_that_does_not_finish_is_explained_by_its_log() {
        let mut working = facts();
        change_state(&mut working, |state| {
            state["status"]["syncStatus"] = json!("InProgress");
            state["metadata"]["creationTimestamp"] = json!("2027-01-15T07:59:00Z");
            state["spec"]["interfaces"][0]["numVfs"] = json!(8);
        });
        let answers = explain(&working);
        assert!(!answers[0].is_problem, "{answers:?}");

        let text = "sriov_numvfs: cannot allocate memory".to_owned();
        let known = known_errors::find(&text);
        working.log = Some(DaemonLog {
            pod: "daemon-x".to_owned(),
            errors: Readable::Read(vec![LoggedError { text, known }]),
            has_failed: false,
        });
        assert_eq!(explain(&working), answers, "the attempt has not ended");
        working.log.as_mut().unwrap().has_failed = true;
        let said = [
            "pci=realloc",
            "sriov_numvfs",
            "numVfs: 4 -> 8",
            "logs daemon-x",
        ];
        problem(&explain(&working), &said);
    }

    #[test]
    fn the_events_show_a_loop_of_reboots_inside_one_drain() {
        let mut facts = facts();
        change_state(&mut facts, |state| {
            state["metadata"]["creationTimestamp"] = json!("2027-01-15T07:59:00Z");
            state["metadata"]["annotations"] =
                json!({DESIRED_STATE: REBOOT_REQUIRED, CURRENT_STATE: "DrainComplete"});
            state["spec"]["interfaces"][0]["vfGroups"][0]["deviceType"] = json!("vfio-pci");
            state["status"]["syncStatus"] = json!("InProgress");
        });
        let events = |count: i32| {
            let event = json!({"metadata": {}, "involvedObject": {}, "reason": "RebootNode", "count": count});
            Readable::Read(vec![object(event)])
        };
        facts.events = events(1);
        facts.judge();
        assert!(!explain(&facts)[0].is_problem);
        facts.events = events(6);
        facts.judge();
        problem(
            &explain(&facts),
            &["reboots in a loop", "iommu=pt", "grubby"],
        );
    }

    #[test]
    fn a_reported_error_and_a_missing_node_state_are_problems() {
        let mut failed = facts();
        change_state(&mut failed, |state| {
            state["status"]["lastSyncError"] =
                json!("mellanox device detected when in lockdown mode");
        });
        problem(&explain(&failed), &["Secure Boot", "disablePlugins"]);
        failed.state = Readable::Read(None);
        failed.judge();
        problem(&explain(&failed), &["has not created the node state"]);
    }
}
