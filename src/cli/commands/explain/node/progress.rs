//! Explains why the config daemon does not finish.

use super::facts::NodeFacts;
use crate::{
    api::SriovNetworkNodeState,
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        snapshot::{daemon_log::DaemonLog, node::whole_error},
    },
    rules::{
        node::config_daemon::known_errors,
        render::CONFIG_DAEMON,
        rollout::view::{DaemonProgress, ObservedNode},
    },
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    match (facts.state.read(), facts.pod(CONFIG_DAEMON)) {
        (Some(Some(state)), _) => {
            let answer = facts.view(|view| answer(facts, state, view));
            answer.flatten().into_iter().collect()
        }
        (Some(None), Some(_)) => vec![Explanation::problem(
            "The config daemon runs, but the operator has not created the node state.",
            vec![Evidence::new(
                &facts.state_name(),
                "metadata.name",
                "missing",
            )],
            "sriov-operator status".to_owned(),
        )],
        _ => Vec::new(),
    }
}

fn answer(
    facts: &NodeFacts,
    state: &SriovNetworkNodeState,
    view: &ObservedNode<'_>,
) -> Option<Explanation> {
    let status = state.status.as_ref();
    let sync_status = status.and_then(|status| status.sync_status.as_deref());
    let object = facts.state_name();
    let sync_status = sync_status.unwrap_or("missing");
    let mut evidence = vec![Evidence::new(&object, "status.syncStatus", sync_status)];
    let (mut text, mut known) = match view.progress {
        DaemonProgress::Finished | DaemonProgress::Waiting => return None,
        DaemonProgress::Working(since) => {
            if let Some(since) = since {
                evidence.push(Evidence::new(&object, "the last change", since));
            }
            ("The config daemon has not finished.".to_owned(), None)
        }
        DaemonProgress::Failed(_) => {
            let error = whole_error(state, view);
            let error = error
                .as_deref()
                .unwrap_or("the config daemon reports no reason");
            evidence.push(Evidence::new(&object, "status.lastSyncError", error));
            let text = "The config daemon failed to configure the node.".to_owned();
            (text, known_errors::find(error))
        }
    };
    evidence.extend(facts.difference());
    let log = facts.log.as_ref();
    let errors = log.and_then(|log| log.errors.read()).into_iter().flatten();
    let mut is_problem = view.is_stuck();
    for error in errors {
        is_problem = true;
        known = known.or(error.known);
        let pod = log.map_or("", |log: &DaemonLog| log.pod.as_str());
        evidence.push(Evidence::new(&format!("Pod {pod}"), "the log", &error.text));
    }
    if let Some(known) = known {
        text = format!("{text} {}.", known.advice());
    }
    let next = facts.show_daemon_log();
    Some(if is_problem {
        Explanation::problem(&text, evidence, next)
    } else {
        Explanation::information(&text, evidence, next)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cli::{
        commands::explain::node::tests::{change_state, facts, problem},
        snapshot::{daemon_log::LoggedError, readable::Readable},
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
        });
        let said = [
            "pci=realloc",
            "sriov_numvfs",
            "numVfs: 4 -> 8",
            "logs daemon-x",
        ];
        problem(&explain(&working), &said);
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
        problem(&explain(&failed), &["has not created the node state"]);
    }
}
