//! Explains why the node waits for its drain, or stays cordoned.

use kube::ResourceExt;

use super::facts::NodeFacts;
use crate::{
    api::annotations::{CORDONED_BY, CURRENT_STATE, DESIRED_STATE, EXTERNAL_DRAINER},
    base::field_error::annotation_path,
    cli::commands::explain::{
        events::last_event,
        explanation::{Evidence, Explanation},
    },
    rules::{
        drain::protocol::has_drain_request,
        rollout::{
            drain_decision::drain_request::UNREACHABLE,
            terms::{DrainPhase, WaitReason},
        },
    },
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let answers = [explain_drain(facts), explain_cordon(facts)];
    answers.into_iter().flatten().collect()
}

fn explain_drain(facts: &NodeFacts) -> Option<Explanation> {
    let annotations = facts.state()?.metadata.annotations.as_ref()?;
    let annotation = |key: &str| annotations.get(key).map(String::as_str);
    let judged = facts.judged()?;
    let phase = judged.verdict.drain;
    if !has_drain_request(judged.request()) || phase == DrainPhase::Drained {
        return None;
    }
    let object = facts.state_name();
    let show = |key: &str| {
        let field = annotation_path(key);
        Evidence::new(&object, &field, annotation(key).unwrap_or("missing"))
    };
    let mut evidence = vec![show(DESIRED_STATE), show(CURRENT_STATE)];
    // The failure of the node names the way out.
    if judged.state.reboot_stop().is_some() {
        return None;
    }
    let mut text = if annotation(EXTERNAL_DRAINER) == Some("true") {
        evidence.push(show(EXTERNAL_DRAINER));
        "The node waits until another controller drains it"
    } else if phase == DrainPhase::Draining {
        "The operator drains the node"
    } else {
        "The node waits until it may drain"
    }
    .to_owned();
    // Events expire, so they only add details, such as the nodes that drain now.
    let event = last_event(&facts.events, |event| {
        event
            .reason
            .as_deref()
            .is_some_and(|reason| reason.starts_with("Drain"))
    });
    // After the beginning of the drain, an Event about a wait is outdated.
    let waiting = event.filter(|it| {
        it.reason.as_deref() == Some("DrainWaiting") && judged.state.drain_started().is_none()
    });
    let stored = judged.drain_wait.as_ref();
    // The config has the present names of the cordoned nodes.
    let cordons = stored
        .filter(|it| it.reason == WaitReason::PoolCordoned)
        .and_then(|_| facts.config.read()?.as_ref()?.cordon_wait());
    let cause = match (
        judged.blocked_drain(),
        waiting.and_then(|it| it.message.as_deref()),
    ) {
        (Some(cause), _) => Some(("status.conditions[DrainDegraded]", cause)),
        (None, _) if let Some(wait) = cordons => Some((
            "the condition WaitingForCordons of the config",
            &*wait.message,
        )),
        (None, Some(note)) => Some(("the Event DrainWaiting", note)),
        (None, None) => stored.map(|it| ("status.conditions[DrainProgressing]", &*it.text)),
    };
    if judged.verdict.awaits_return(&judged.node, &judged.state) {
        text = format!("{text}: {UNREACHABLE}");
    } else if let Some((field, cause)) = cause {
        text = format!("{text}: {cause}");
        evidence.push(Evidence::new(&object, field, cause));
    }
    let next = if phase == DrainPhase::Draining {
        let name = &facts.name;
        format!("kubectl get pods --all-namespaces --field-selector spec.nodeName={name}")
    } else {
        stored.map_or_else(
            || "kubectl sriov status".to_owned(),
            |it| facts.next_for(it),
        )
    };
    let is_problem = judged.blocked_drain().is_some();
    Some(Explanation::new(is_problem, &text, evidence, next))
}

/// Explains why the node is cordoned although the operator does not drain it.
fn explain_cordon(facts: &NodeFacts) -> Option<Explanation> {
    let node = facts.node()?;
    if node.spec.as_ref()?.unschedulable != Some(true) {
        return None;
    }
    let judged = facts.judged()?;
    if judged.node.allocation().step.is_some() {
        return None;
    }
    let is_cordoned_by_operator = node.annotations().contains_key(CORDONED_BY);
    let (text, next) = match judged.verdict.drain {
        DrainPhase::Drained if is_cordoned_by_operator || judged.state.has_adopted_drain() => (
            "The node is drained, and stays cordoned until its config daemon has finished. Other \
             nodes of its pool can wait for it.",
            facts.show_daemon_log(),
        ),
        DrainPhase::Draining => return None,
        _ if is_cordoned_by_operator => return None,
        // The wait of the drain has the cordon with both ways out.
        _ if judged
            .drain_wait
            .iter()
            .any(|it| it.reason == WaitReason::ForeignCordon) =>
        {
            return None;
        }
        _ => (
            "The node is cordoned, but not by the operator. So the operator does not uncordon it.",
            format!("kubectl uncordon {}", facts.name),
        ),
    };
    let object = facts.node_name();
    let evidence = vec![Evidence::new(&object, "spec.unschedulable", true)];
    Some(Explanation::information(text, evidence, next))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        api::annotations::DRAIN_STARTED,
        cli::{
            commands::explain::node::tests::{change_node, change_state, facts, problem},
            input::cluster::Readable,
        },
        rules::drain::DRAIN_COMPLETE,
        testing::object,
    };

    #[test]
    fn an_event_says_why_a_drain_waits_and_the_condition_why_it_is_blocked() {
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
        let events = vec![event("07:00:00", "DrainWaiting", "draining now: worker-2")];
        facts.events = Readable::Read(events);
        facts.judge();
        let waiting = explain(&facts);
        assert!(!waiting[0].is_problem, "{waiting:?}");
        assert!(waiting[0].text.contains("draining now: worker-2"));

        change_state(&mut facts, |state| {
            state["metadata"]["annotations"][CURRENT_STATE] = json!("Draining");
        });
        assert!(explain(&facts)[0].text.contains("worker-2"));
        change_state(&mut facts, |state| {
            state["metadata"]["annotations"][DRAIN_STARTED] = json!("2027-01-15T07:30:00Z");
        });
        assert_eq!(explain(&facts)[0].text, "The operator drains the node");

        // The Events have expired.
        facts.events = Readable::Read(Vec::new());
        facts.judge();
        change_state(&mut facts, |state| {
            state["metadata"]["annotations"][CURRENT_STATE] = json!("Draining");
            state["status"]["conditions"] = json!([{
                "type": "DrainDegraded", "status": "True", "reason": "DrainFailed", "message": "pod a/b is not evicted",
                "lastTransitionTime": "2027-01-15T06:00:00Z",
            }, {
                "type": "Phase", "status": "True", "reason": "Draining", "message": "",
                "lastTransitionTime": "2027-01-15T06:00:00Z", "observedGeneration": state["metadata"]["generation"],
            }]);
        });
        let said = [
            "pod a/b is not evicted",
            "DrainDegraded",
            "spec.nodeName=worker-1",
        ];
        problem(&explain(&facts), &said);
    }

    #[test]
    fn a_cordon_that_stays_is_explained() {
        let mut facts = facts();
        change_node(&mut facts, |node| {
            node["spec"] = json!({"unschedulable": true});
        });
        let next = |facts: &NodeFacts| {
            explain(facts)
                .into_iter()
                .map(|answer| answer.next)
                .collect::<Vec<_>>()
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
