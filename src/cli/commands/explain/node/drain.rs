//! Explains why the node waits for its drain, drains again and again, or stays cordoned.

use super::facts::NodeFacts;
use crate::{
    base::field_error::annotation_path,
    cli::commands::explain::{
        events::last_event,
        explanation::{Evidence, Explanation},
    },
    k8s::event_time::last_seen,
    rules::{
        drain::{
            CORDONED_BY, CURRENT_STATE, DESIRED_STATE, EXTERNAL_DRAINER,
            protocol::has_drain_request,
        },
        rollout::status::{ConditionKind, DrainPhase},
    },
};

/// The number of `DrainStarted` Events from which the command reports repeated drains. The API server keeps an Event for an hour.
const MANY_DRAINS: usize = 3;

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let answers = [
        explain_drain(facts),
        explain_repetition(facts),
        explain_cordon(facts),
    ];
    answers.into_iter().flatten().collect()
}

fn explain_drain(facts: &NodeFacts) -> Option<Explanation> {
    let annotations = facts.state()?.metadata.annotations.as_ref()?;
    let annotation = |key: &str| annotations.get(key).map(String::as_str);
    let (phase, has_request) = facts.view(|view| (view.drain, has_drain_request(view.request)))?;
    if !has_request || phase == DrainPhase::Drained {
        return None;
    }
    let object = facts.state_name();
    let show = |key: &str| {
        let field = annotation_path(key);
        Evidence::new(&object, &field, annotation(key).unwrap_or("missing"))
    };
    let mut evidence = vec![show(DESIRED_STATE), show(CURRENT_STATE)];
    let mut text = if annotation(EXTERNAL_DRAINER) == Some("true") {
        evidence.push(show(EXTERNAL_DRAINER));
        "The node waits until another controller drains it"
    } else if phase == DrainPhase::Draining {
        "The operator drains the node"
    } else {
        "The node waits until it may drain"
    }
    .to_owned();
    let event = last_event(&facts.events, |event| {
        let reason = event.reason.as_deref();
        reason.is_some_and(|reason| reason.starts_with("Drain"))
    });
    let message = event.and_then(|event| event.message.as_deref());
    let reason = event.and_then(|event| event.reason.as_deref());
    if let (Some(reason), Some(message)) = (reason, message) {
        text = format!("{text}: {message}");
        evidence.push(Evidence::new(
            &object,
            &format!("the Event {reason}"),
            message,
        ));
    }
    let next = if phase == DrainPhase::Draining {
        let name = &facts.name;
        format!("kubectl get pods --all-namespaces --field-selector spec.nodeName={name}")
    } else {
        "sriov-operator status".to_owned()
    };
    Some(if reason == Some("DrainBlocked") {
        Explanation::problem(&text, evidence, next)
    } else {
        Explanation::information(&text, evidence, next)
    })
}

/// Explains why the config daemon requests one drain after the other.
fn explain_repetition(facts: &NodeFacts) -> Option<Explanation> {
    let events = facts.events.read()?.iter();
    // Earlier drains were for other settings, or have helped.
    let unready_since =
        facts.view(|view| view.state.conditions.since(ConditionKind::Ready, false))?;
    let since = unready_since.max(facts.policies_changed_at());
    let drains = events.filter(|event| {
        event.reason.as_deref() == Some("DrainStarted") && last_seen(event) >= since
    });
    let (count, difference) = (drains.count(), facts.difference()?);
    let drains = Evidence::new(&facts.state_name(), "the Events DrainStarted", count);
    (count >= MANY_DRAINS).then(|| {
        Explanation::problem(
            "The node drains again and again, because it does not get the settings of its spec. The log of the config daemon says why.",
            vec![difference, drains],
            facts.show_daemon_log(),
        )
    })
}

/// Explains why the node is cordoned although the operator does not drain it.
fn explain_cordon(facts: &NodeFacts) -> Option<Explanation> {
    let node = facts.node()?;
    if node.spec.as_ref()?.unschedulable != Some(true) {
        return None;
    }
    if facts.view(|view| view.trouble.allocation.step.is_some())? {
        return None;
    }
    let mut annotations = node.metadata.annotations.iter().flatten();
    let is_cordoned_by_operator = annotations.any(|(key, _)| key == CORDONED_BY);
    let (text, next) = match facts.view(|view| view.drain)? {
        DrainPhase::Drained => (
            "The node is drained, and stays cordoned until its config daemon has finished. Other nodes of its pool can wait for it.",
            facts.show_daemon_log(),
        ),
        DrainPhase::Draining => return None,
        _ if is_cordoned_by_operator => return None,
        _ => (
            "The node is cordoned, but not by the operator. So the operator does not uncordon it.",
            format!("kubectl uncordon {}", facts.name),
        ),
    };
    let object = format!("Node {}", facts.name);
    let evidence = vec![Evidence::new(&object, "spec.unschedulable", true)];
    Some(Explanation::information(text, evidence, next))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cli::{
        commands::explain::node::tests::{change_node, change_state, facts, object, problem},
        snapshot::readable::Readable,
    };
    use crate::rules::drain::DRAIN_COMPLETE;

    #[test]
    fn the_last_event_says_why_a_drain_waits() {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        change_state(&mut facts, |state| {
            state["metadata"]["annotations"] =
                json!({DESIRED_STATE: "Drain_Required", CURRENT_STATE: "Idle"});
        });
        let event = |time: &str, reason: &str, message: &str| {
            object(json!({
                "metadata": {}, "involvedObject": {}, "reason": reason, "message": message,
                "eventTime": format!("2027-01-15T{time}.000000Z"),
            }))
        };
        let mut events = vec![event("07:00:00", "DrainWaiting", "draining now: worker-2")];
        facts.events = Readable::Read(events.clone());
        let waiting = explain(&facts);
        assert!(!waiting[0].is_problem, "{waiting:?}");
        assert!(waiting[0].text.contains("draining now: worker-2"));

        events.insert(
            0,
            event("07:30:00", "DrainBlocked", "pod a/b is not evicted"),
        );
        facts.events = Readable::Read(events);
        change_state(&mut facts, |state| {
            state["metadata"]["annotations"][CURRENT_STATE] = json!("Draining");
        });
        let said = [
            "pod a/b is not evicted",
            "DrainBlocked",
            "spec.nodeName=worker-1",
        ];
        problem(&explain(&facts), &said);
    }

    #[test]
    fn repeated_drains_are_explained_by_the_setting_that_differs() {
        let mut facts = facts();
        let event = json!({"metadata": {}, "involvedObject": {}, "reason": "DrainStarted"});
        facts.events = Readable::Read(vec![object(event); 3]);
        assert_eq!(explain(&facts), [], "the last drain has helped");
        change_state(&mut facts, |state| {
            state["spec"]["interfaces"][0]["numVfs"] = json!(8);
        });
        let said = ["again and again", "numVfs: 4 -> 8", "logs daemon-x"];
        problem(&explain(&facts), &said);
    }

    #[test]
    fn the_drains_of_earlier_changes_are_no_loop() {
        let mut facts = facts();
        let event = |time: &str| {
            let time = format!("2027-01-15T{time}:00Z");
            object(
                json!({"metadata": {}, "involvedObject": {}, "reason": "DrainStarted", "lastTimestamp": time}),
            )
        };
        facts.events = Readable::Read(["07:40", "07:50", "07:59"].map(event).into());
        for (unready_since, answers) in [("07:58", 0), ("07:39", 1)] {
            let time = format!("2027-01-15T{unready_since}:00Z");
            change_state(&mut facts, |state| {
                state["spec"]["interfaces"][0]["numVfs"] = json!(8);
                state["status"]["conditions"] = json!([{
                    "type": "Ready", "status": "False", "reason": "NotReady", "message": "", "lastTransitionTime": time,
                }]);
            });
            assert_eq!(explain(&facts).len(), answers, "{unready_since}");
        }
    }

    #[test]
    fn a_cordon_that_stays_is_explained() {
        let mut facts = facts();
        change_node(&mut facts, |node| {
            node["spec"] = json!({"unschedulable": true});
        });
        let next = |facts: &NodeFacts| {
            let answers = explain(facts).into_iter();
            answers.map(|answer| answer.next).collect::<Vec<_>>()
        };
        assert_eq!(next(&facts), ["kubectl uncordon worker-1"]);
        change_node(&mut facts, |node| {
            node["metadata"]["annotations"] = json!({CORDONED_BY: "x"});
        });
        assert_eq!(next(&facts), [""; 0], "the operator uncordons the node");
        change_state(&mut facts, |state| {
            state["metadata"]["annotations"] =
                json!({DESIRED_STATE: "Drain_Required", CURRENT_STATE: DRAIN_COMPLETE});
        });
        let log = "kubectl -n sriov logs daemon-x --tail=100";
        assert_eq!(next(&facts), [log]);
    }
}
