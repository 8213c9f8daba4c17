//! Explains why the pod does not start on its node, does not return, or does not end. A pod that
//! has run once keeps the phase Running.

use std::{cmp::Reverse, collections::BTreeSet, time::Duration};

use k8s_openapi::api::core::v1::Event;

use super::{crash_log, facts::PodFacts, sandbox};
use crate::{
    base::time::span,
    cli::commands::explain::explanation::{Evidence, Explanation},
    k8s::event_time::last_seen,
    rules::{
        model::vf_use::is_finished,
        node::sandbox_errors::{ADD_FAILED, NOT_READY, STOP_FAILED},
        workload::{
            container::{containers, pod_condition},
            pod::{CREATING, node_of, sandbox_ready_at},
        },
    },
};

/// The advice for a container that has run before, but does not run now.
const AFTER_REBOOT: &str = "If the node has rebooted and the error is about a device, create the \
    pod again, because a pod keeps its devices even if they have changed.";

/// The time that the kubelet needs to remove a pod after its grace period.
const STOP_DELAY: Duration = Duration::from_secs(15);

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    let Some(node) = node_of(&facts.pod) else {
        return Vec::new();
    };
    let warnings = last_warnings(facts);
    if let Some(answer) = explain_stop(facts, node, &warnings) {
        return vec![answer];
    }
    let containers = stopped_containers(facts);
    let is_unready = pod_condition(&facts.pod, "Ready").is_some_and(|it| it.status == "False");
    let has_run = facts.phase() == "Running" && (is_unready || !containers.is_empty());
    if !has_run && facts.phase() != "Pending" {
        return Vec::new();
    }
    let describe = facts.kubectl(&format!("describe pod {}", facts.name));
    let on_node = Evidence::new(&facts.object(), "spec.nodeName", node);
    if warnings.is_empty() && containers.is_empty() {
        let text = "The pod is not ready yet, and reports no error.";
        let answer = Explanation::information(text, vec![on_node], describe);
        return vec![answer.with_wait("the pod waits for its containers")];
    }
    // A newer warning, such as one about DNS, does not end an error of a network. Only the state of
    // a container shows that the first start has got further.
    let is_waiting = sandbox_ready_at(&facts.pod).is_none() && (has_run || containers.is_empty());
    let mut current = warnings
        .iter()
        .take(if is_waiting { warnings.len() } else { 1 });
    let network_error = current.find(|(reason, _)| [ADD_FAILED, NOT_READY].contains(reason));
    let (text, next) = if let Some((_, message)) = network_error {
        let (advice, next) = sandbox::advise(facts, node, message);
        (
            format!("The pod does not start on its node. {advice}"),
            next,
        )
    } else if let Some(logs) = crash_log::command(facts) {
        let text = "The program of a container has ended. Read its log for the cause.";
        (format!("{text} {AFTER_REBOOT}"), logs)
    } else if has_run && !containers.is_empty() {
        let text = "A container of the pod does not start again.";
        (format!("{text} {AFTER_REBOOT}"), describe)
    } else if has_run {
        ("The pod runs, but is not ready.".to_owned(), describe)
    } else if facts.has_node_problem {
        let text = "The pod does not start on its node, and the node has a problem.";
        (
            text.to_owned(),
            format!("kubectl sriov explain node/{node}"),
        )
    } else {
        ("The pod does not start on its node.".to_owned(), describe)
    };
    let events = warnings
        .iter()
        .map(|(reason, message)| event(facts, reason, message));
    let evidence = events.chain(containers).chain([on_node]).collect();
    let mut answers = vec![Explanation::problem(&text, evidence, next)];
    // Another pod that holds the VF can be the cause only until this pod has its interfaces.
    if sandbox_ready_at(&facts.pod).is_none() {
        answers.extend_from_slice(&facts.neighbors);
    }
    answers
}

/// Explains why a deleted pod stays.
fn explain_stop(facts: &PodFacts, node: &str, warnings: &[(&str, &str)]) -> Option<Explanation> {
    let deadline = facts.pod.metadata.deletion_timestamp.as_ref()?.0;
    let Some((reason, message)) = warnings.iter().find(|(reason, _)| *reason == STOP_FAILED) else {
        return (span(deadline, facts.now) >= STOP_DELAY).then(|| explain_late_stop(facts, node));
    };
    let (advice, next) = sandbox::advise(facts, node, message);
    let text = format!("The pod is deleted, but its node cannot stop it. {advice}");
    Some(Explanation::problem(
        &text,
        vec![event(facts, reason, message)],
        next,
    ))
}

/// Explains a pod that stays beyond its grace period without an error.
fn explain_late_stop(facts: &PodFacts, node: &str) -> Explanation {
    let metadata = &facts.pod.metadata;
    let finalizers = metadata.finalizers.as_deref().unwrap_or_default();
    let has_stopped = is_finished(Some(facts.phase())) && !finalizers.is_empty();
    let (cause, evidence, next) = if has_stopped {
        (
            "It waits for the program that owns its finalizer.",
            Evidence::new(
                &facts.object(),
                "metadata.finalizers",
                finalizers.join(", "),
            ),
            facts.kubectl(&format!("describe pod {}", facts.name)),
        )
    } else {
        (
            "Its node has not stopped it, so check that the node is up.",
            Evidence::new(&facts.object(), "spec.nodeName", node),
            format!("kubectl sriov explain node/{node}"),
        )
    };
    let text = format!("The pod is deleted, but stays beyond its grace period. {cause}");
    Explanation::problem(&text, vec![evidence], next)
}

fn event(facts: &PodFacts, reason: &str, message: &str) -> Evidence {
    Evidence::message(&facts.object(), &format!("the Event {reason}"), message)
}

/// Returns the reason and the message of the last warning of the node for each reason. The newest
/// one comes first.
fn last_warnings(facts: &PodFacts) -> Vec<(&str, &str)> {
    let events = facts.events.read().into_iter().flatten();
    let mut events: Vec<&Event> = events
        .filter(|it| it.type_.as_deref() == Some("Warning"))
        .collect();
    // Warnings from before the pod got its interfaces are outdated.
    if let Some(ready_at) = sandbox_ready_at(&facts.pod) {
        events.retain(|event| last_seen(event).is_none_or(|seen| seen >= ready_at));
    }
    events.sort_by_key(|event| Reverse(last_seen(event)));
    // The pod has found a node since these warnings.
    let mut seen = BTreeSet::from(["FailedScheduling"]);
    let warnings = events.into_iter().map(|it| {
        (
            it.reason.as_deref().unwrap_or_default(),
            it.message.as_deref().unwrap_or_default(),
        )
    });
    warnings.filter(|(reason, _)| seen.insert(reason)).collect()
}

/// Returns the states of the containers that wait because of an error, or that have failed.
pub(super) fn stopped_containers(facts: &PodFacts) -> Vec<Evidence> {
    containers(&facts.pod)
        .filter_map(|container| {
            let state = container.status.state.as_ref()?;
            let failed = container.unplanned_end();
            let waiting = state.waiting.as_ref().map(|it| [&it.reason, &it.message]);
            let texts = waiting.or(failed.map(|it| [&it.reason, &it.message]))?;
            let texts: Vec<&str> = texts.into_iter().filter_map(Option::as_deref).collect();
            let is_starting = matches!(texts[..], [CREATING | "PodInitializing", ..]);
            let field = format!("the container {}", container.status.name);
            (!is_starting).then(|| Evidence::message(&facts.object(), &field, &texts.join(": ")))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        cli::{
            commands::explain::pod::tests::{attach, change_pod, facts, problem},
            input::cluster::Readable,
        },
        testing::object,
    };

    #[test]
    fn the_last_warning_says_why_a_pod_does_not_start() {
        let mut facts = facts();
        let event = |time: &str, message: &str| {
            object(json!({
                "metadata": {}, "involvedObject": {}, "type": "Warning", "reason": "FailedCreatePodSandBox",
                "message": message, "lastTimestamp": format!("2027-01-15T{time}Z"),
            }))
        };
        let old = event("07:00:00", "no link");
        facts.events = Readable::Read(vec![event("07:30:00", "no address"), old]);
        assert_eq!(explain(&facts), [], "the pod runs");
        change_pod(&mut facts, |pod| pod["status"]["phase"] = json!("Pending"));
        facts.has_node_problem = true;
        let said = [
            "FailedCreatePodSandBox",
            "no address",
            "explain node/worker-1",
        ];
        problem(&explain(&facts), &said);
        facts.events = Readable::Read(vec![event("07:40:00", "load: VF pci addr is required")]);
        problem(&explain(&facts), &["has no device", "get pod app"]);
        facts.events = Readable::Read(vec![event(
            "07:50:00",
            r#"failed to find plugin "whereabouts" in path"#,
        )]);
        problem(&explain(&facts), &["lacks a plugin", "spec.ipam"]);
    }

    fn warning(reason: &str, message: &str) -> Event {
        object(
            json!({"metadata": {}, "involvedObject": {}, "type": "Warning", "reason": reason, "message": message}),
        )
    }

    #[test]
    fn the_cause_after_the_prefixes_of_the_kubelet_and_multus_is_shown() {
        let mut facts = facts();
        let sandbox = "0123456789abcdef".repeat(4);
        let cause =
            "failed to allocate for range 0: network 203.0.113.1/32 too small to allocate from";
        let message = format!(
            "Failed to create pod sandbox: rpc error: code = Unknown desc = failed to setup network for sandbox {sandbox}: plugin \
             type=multus-shim failed (add): ContainerID:{sandbox} {}: {cause}: StdinData: {}",
            "K8S_POD_NAMESPACE=default;".repeat(40),
            "e30".repeat(1000)
        );
        change_pod(&mut facts, |pod| pod["status"]["phase"] = json!("Pending"));
        facts.events = Readable::Read(vec![warning("FailedCreatePodSandBox", &message)]);
        problem(&explain(&facts), &[cause]);
    }

    #[test]
    fn only_a_node_with_a_problem_is_the_next_step() {
        let mut facts = facts();
        change_pod(&mut facts, |pod| pod["status"]["phase"] = json!("Pending"));
        for reason in [ADD_FAILED, "FailedMount"] {
            facts.events = Readable::Read(vec![warning(reason, "new")]);
            for has_node_problem in [false, true] {
                facts.has_node_problem = has_node_problem;
                let next = explain(&facts).remove(0).next;
                assert_eq!(next.contains("explain node"), has_node_problem, "{next}");
            }
        }
    }

    #[test]
    fn a_newer_warning_does_not_hide_the_error_of_a_network() {
        let mut facts = facts();
        change_pod(&mut facts, |pod| pod["status"]["phase"] = json!("Pending"));
        let mut newer = warning("DNSConfigForming", "too many nameservers");
        newer.last_timestamp = object(json!("2027-01-15T07:00:00Z"));
        let error = "Could not allocate IP in range: ip: 192.0.2.1 / - 192.0.2.6";
        facts.events = Readable::Read(vec![warning(ADD_FAILED, error), newer]);
        problem(&explain(&facts), &["Whereabouts range", "Enlarge"]);
    }

    #[test]
    fn a_deleted_pod_whose_network_stays_is_a_problem() {
        let mut facts = facts();
        let error = warning(STOP_FAILED, "error dialing DHCP daemon");
        facts.events = Readable::Read(vec![error]);
        assert_eq!(explain(&facts), []);
        change_pod(&mut facts, |pod| {
            pod["metadata"]["deletionTimestamp"] = json!("2027-01-15T07:00:00Z");
        });
        problem(&explain(&facts), &["cannot stop it", "dhcp daemon"]);
    }

    #[test]
    fn a_pod_that_does_not_return_after_a_reboot_is_a_problem() {
        let mut facts = facts();
        change_pod(&mut facts, |pod| {
            pod["status"]["containerStatuses"] = json!([{
                "name": "a", "image": "", "imageID": "", "ready": false, "restartCount": 1,
                "state": {"waiting": {"reason": "CreateContainerError"}},
            }]);
        });
        problem(
            &explain(&facts),
            &["CreateContainerError", "create the pod again"],
        );
        facts.events = Readable::Read(vec![warning("Failed", "lstat /dev/vfio/37: no such file")]);
        problem(&explain(&facts), &["/dev/vfio/37"]);
    }

    #[test]
    fn earlier_errors_and_other_pods_are_no_problem_of_a_pod_that_has_its_vf() {
        let mut facts = facts();
        change_pod(&mut facts, |pod| pod["status"]["phase"] = json!("Pending"));
        let mut event = warning("FailedCreatePodSandBox", "no address");
        event.last_timestamp = object(json!("2027-01-15T07:00:00Z"));
        facts.events = Readable::Read(vec![event]);
        facts.neighbors = vec![Explanation::problem(
            "keeps a VF",
            Vec::new(),
            String::new(),
        )];
        problem(&explain(&facts)[1..], &["keeps a VF"]);

        attach(&mut facts, "0000:01:10.2", "2027-01-15T07:00:10Z");
        let answers = explain(&facts);
        assert!(answers.iter().all(|it| !it.is_problem), "{answers:?}");
        assert!(answers[0].wait.is_some());
    }

    #[test]
    fn a_crashed_container_leads_to_its_log() {
        let looping = json!({"waiting": {"reason": "CrashLoopBackOff"}});
        let ended = |reason: &str| json!({"terminated": {"reason": reason, "exitCode": 1}});
        for (state, last, next) in [
            (&looping, "Error", "logs app -c a --previous"),
            (&ended("Error"), "Error", "logs app -c a"),
            (&looping, "StartError", "describe pod app"),
            (&ended("Unknown"), "Error", "describe pod app"),
        ] {
            for (phase, list) in [
                ("Running", "containerStatuses"),
                ("Pending", "initContainerStatuses"),
            ] {
                let mut facts = facts();
                change_pod(&mut facts, |pod| {
                    pod["status"]["phase"] = json!(phase);
                    pod["status"][list] =
                        json!([{"name": "a", "state": state, "lastState": ended(last)}]);
                });
                let answer = explain(&facts).remove(0);
                assert!(
                    answer.is_problem && answer.next.ends_with(next),
                    "{answer:?}"
                );
            }
        }
    }
}
