//! Explains a pod of the operator that keeps crashing. Such a pod also runs between its crashes.

use k8s_openapi::api::core::v1::{ContainerStatus, Pod};

use super::facts::{NodeFacts, name_of};
use crate::{
    base::{names::check_dns_label, time::span},
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::{
        node::config_daemon::failures::SETTLING,
        workload::{container::containers, pod::why_not_running},
    },
};

/// `program` names the pod for users, such as `device plugin`.
pub(super) fn explain_crashes(facts: &NodeFacts, pod: &Pod, program: &str) -> Option<Explanation> {
    let container = containers(pod)
        .find(|it| it.is_crashing() && !has_recovered(facts, it.status))?
        .status;
    // The node writes this name, and the user gives it to a shell.
    check_dns_label(&container.name).ok()?;
    let name = name_of(pod);
    let object = format!("Pod {name}");
    let field = format!("status.containerStatuses[{}].restartCount", container.name);
    let mut evidence = vec![Evidence::new(&object, &field, container.restart_count)];
    evidence.extend(why_not_running(pod).map(|reason| Evidence::new(&object, "status", reason)));
    Some(Explanation::problem(
        &format!(
            "The {program} keeps crashing on the node. The log of its last run has the cause."
        ),
        evidence,
        facts.kubectl(&format!("logs {name} -c {} --previous", container.name)),
    ))
}

/// Returns true if a container has run for a while.
fn has_recovered(facts: &NodeFacts, container: &ContainerStatus) -> bool {
    container.state.as_ref().is_some_and(|state| {
        let started = state.running.as_ref().and_then(|it| it.started_at.as_ref());
        started.is_some_and(|started| span(started.0, facts.now) >= SETTLING)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::{
        cli::commands::explain::node::{
            NodeFacts, explain,
            tests::{change_node, change_pod, change_state, condition, facts, problem},
        },
        rules::rollout::terms::NodePhase,
    };

    fn crash(facts: &mut NodeFacts, pod: &str, state: &Value) {
        change_pod(facts, pod, |pod| {
            pod["status"]["containerStatuses"] = json!([{
                "name": "main", "image": "", "imageID": "", "ready": false, "restartCount": 6,
                "state": state, "lastState": {"terminated": {"exitCode": 1}},
            }]);
        });
    }

    #[test]
    fn a_crashing_device_plugin_is_the_one_problem_before_the_progress_timeout() {
        let mut facts = facts();
        change_node(&mut facts, |node| {
            node["status"]["allocatable"]["example.com/fast"] = json!("0");
        });
        change_state(&mut facts, |state| {
            state["metadata"]["generation"] = json!(1);
            state["status"]["conditions"] = json!([condition("Phase", "True", "Offering", "")]);
        });
        assert_eq!(facts.judged().unwrap().verdict.phase, NodePhase::Offering);
        let text = &facts.judged().unwrap().verdict.text;
        assert_eq!(text, "the node does not offer fast yet");
        assert!(explain(&facts).iter().all(|it| !it.is_problem));
        for state in [
            json!({"waiting": {"reason": "CrashLoopBackOff"}}),
            json!({"running": {"startedAt": "2027-01-15T07:59:58Z"}}),
            json!({"terminated": {"exitCode": 1}}),
            json!({"terminated": {"exitCode": 0, "reason": "Completed"}}),
        ] {
            crash(&mut facts, "plugin-x", &state);
            let mut answers = explain(&facts);
            answers.retain(|it| it.is_problem);
            assert_eq!(answers.len(), 1, "{answers:?}");
            problem(
                &answers,
                &["device plugin keeps", "logs plugin-x -c main --previous"],
            );
        }
    }

    #[test]
    fn a_device_plugin_whose_runs_end_with_code_0_crashes() {
        let ended = json!({"terminated": {"exitCode": 0, "reason": "Completed"}});
        for state in [&ended, &json!({"waiting": {"reason": "CrashLoopBackOff"}})] {
            let mut facts = facts();
            crash(&mut facts, "plugin-x", state);
            change_pod(&mut facts, "plugin-x", |pod| {
                pod["status"]["containerStatuses"][0]["lastState"] = ended.clone();
            });
            problem(&explain(&facts), &["logs plugin-x -c main --previous"]);
        }
    }

    #[test]
    fn the_crashes_of_a_pod_count_until_it_has_run_for_a_minute() {
        for pod in ["plugin-x", "daemon-x"] {
            let mut facts = facts();
            let running = |since: &str| json!({"running": {"startedAt": since}});
            crash(&mut facts, pod, &running("2027-01-15T07:59:30Z"));
            problem(&explain(&facts), &["keeps crashing", pod]);
            crash(&mut facts, pod, &running("2027-01-15T07:58:00Z"));
            assert!(explain(&facts).iter().all(|it| !it.is_problem));
        }
    }

    #[test]
    fn a_device_plugin_without_its_image_is_a_problem() {
        let mut facts = facts();
        change_pod(&mut facts, "plugin-x", |pod| {
            pod["status"]["containerStatuses"] = json!([{
                "name": "main", "image": "", "imageID": "", "ready": false, "restartCount": 0,
                "state": {"waiting": {"reason": "ImagePullBackOff"}},
            }]);
        });
        problem(
            &explain(&facts),
            &["ImagePullBackOff", "describe pod plugin-x"],
        );
    }
}
