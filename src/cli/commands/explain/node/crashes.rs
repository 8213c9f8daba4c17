//! Explains why the pod of the config daemon, the device plugin or the DRA driver fails.

use k8s_openapi::api::core::v1::Pod;

use super::facts::{NodeFacts, name_of};
use crate::{
    base::names::check_dns_label,
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::{
        model::allocation::AllocationMode,
        render::DEVICE_PLUGIN,
        workload::{
            container::containers,
            pod_state::{PodState, PodVerdict},
        },
    },
};

pub(super) fn explain_plugin(facts: &NodeFacts) -> Vec<Explanation> {
    let answer = facts.pod(DEVICE_PLUGIN).and_then(|pod| {
        let program = match facts.judged()?.node.allocation().mode {
            AllocationMode::DevicePlugin => "device plugin",
            AllocationMode::Dra => "DRA driver",
        };
        let may_start = facts.is_new(pod) && !PodState::new(pod).judge(facts.now).is_broken();
        explain_failure(facts, pod, program, ", so new pods get no VFs").filter(|_| !may_start)
    });
    answer.into_iter().collect()
}

/// `program` names the pod for users, and `effect` ends the sentence that it does not run.
pub(super) fn explain_failure(
    facts: &NodeFacts,
    pod: &Pod,
    program: &str,
    effect: &str,
) -> Option<Explanation> {
    let state = PodState::new(pod);
    let verdict = Some(state.judge(facts.now)).filter(|it| it.has_error())?;
    let name = name_of(pod);
    let object = format!("Pod {name}");
    let mut evidence = Vec::from_iter(state.error.map(|it| Evidence::new(&object, "status", it)));
    // The node writes the name of the container, and the user gives it to a shell.
    let crashed = containers(pod).map(|it| it.status).find(|it| {
        verdict == PodVerdict::Crashing
            && Some(&it.name) == state.crashed.as_ref()
            && check_dns_label(&it.name).is_ok()
    });
    let Some(container) = crashed else {
        let text = format!("The pod of the {program} does not run{effect}.");
        let next = facts.kubectl(&format!("describe pod {name}"));
        return Some(Explanation::problem(&text, evidence, next));
    };
    let field = format!("status.containerStatuses[{}].restartCount", container.name);
    evidence.insert(0, Evidence::new(&object, &field, container.restart_count));
    Some(Explanation::problem(
        &format!(
            "The {program} keeps crashing on the node. The log of its last run has the cause."
        ),
        evidence,
        facts.kubectl(&format!("logs {name} -c {} --previous", container.name)),
    ))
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
