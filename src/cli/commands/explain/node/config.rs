//! Shows the problems of the config, and decides which of them stop the node.

use super::facts::NodeFacts;
use crate::{
    api::{
        Condition,
        causes::{Cause, DUTY_BLOCKED},
        condition::{DRA_DUTY, DRAIN_DUTY, POLICY_DUTY, READY},
        condition_reason::{PLANNED_WAITS, UNSUPPORTED_CONFIGURATION},
    },
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::{
        model::allocation::AllocationMode,
        rollout::{conditions::ConditionKind, terms::DrainPhase},
    },
};

const OBJECT: &str = "SriovOperatorConfig default";

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let config = match facts.config.read() {
        None => return Vec::new(),
        Some(None) => return vec![explain_absence("missing")],
        Some(Some(config)) => config,
    };
    if config.metadata.deletion_timestamp.is_some() {
        return vec![explain_absence("being deleted")];
    }
    let causes = Cause::read_all(config.conditions());
    config
        .conditions()
        .iter()
        .filter(|it| it.observed_generation == config.metadata.generation && is_problem(it))
        .map(|condition| explain_condition(facts, condition, &causes))
        .collect()
}

fn explain_absence(state: &str) -> Explanation {
    Explanation::problem(
        &format!("The node gets no change, because the {OBJECT} is {state}. Create it again."),
        vec![Evidence::new(OBJECT, "metadata", state)],
        "kubectl sriov status".to_owned(),
    )
}

fn is_problem(condition: &Condition) -> bool {
    if condition.type_ == READY {
        condition.status == "False" && !PLANNED_WAITS.contains(&&*condition.reason)
    } else {
        condition.type_ == ConditionKind::Degraded.name() && condition.status == "True"
    }
}

fn explain_condition(facts: &NodeFacts, condition: &Condition, causes: &[Cause]) -> Explanation {
    let stops_node = if condition.type_ == READY {
        condition.reason == UNSUPPORTED_CONFIGURATION
    } else {
        // Without its causes, a warning can be about any node.
        causes.is_empty() || causes.iter().any(|cause| affects_node(facts, cause))
    };
    let text = if stops_node {
        "A problem of the operator can keep changes from the node."
    } else {
        "The operator reports a problem, which may not affect this node."
    };
    let field = format!("status.conditions[{}]", condition.type_);
    Explanation::new(
        stops_node,
        text,
        vec![Evidence::message(OBJECT, &field, &condition.message)],
        "kubectl sriov status".to_owned(),
    )
}

/// Returns true if a lasting error is about the node, or about a controller that the node needs.
fn affects_node(facts: &NodeFacts, cause: &Cause) -> bool {
    *cause.reason == *DUTY_BLOCKED
        && match &cause.node {
            Some(node) => **node == facts.name,
            None => needed_duties(facts).contains(&cause.object.as_deref().unwrap_or_default()),
        }
}

/// Returns the duties of the controllers on which the node depends now.
fn needed_duties(facts: &NodeFacts) -> Vec<&'static str> {
    let mut duties = vec![POLICY_DUTY];
    if let Some(judged) = facts.judged() {
        if judged.verdict.drain != DrainPhase::Idle {
            duties.push(DRAIN_DUTY);
        }
        if judged.node.allocation().target() == AllocationMode::Dra {
            duties.push(DRA_DUTY);
        }
    }
    duties
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        api::annotations::DESIRED_STATE,
        cli::{
            commands::explain::node::tests::{change_state, condition, facts, problem},
            input::cluster::Readable,
        },
        testing::object,
    };

    fn degraded(causes: &Value, generation: i64) -> NodeFacts {
        let conditions = [
            condition("Degraded", "True", "Warnings", "failed to list pods"),
            condition("Causes", "True", "Recorded", &causes.to_string()),
        ];
        let mut facts = facts();
        facts.config = Readable::Read(object(json!({
            "metadata": {"generation": generation}, "spec": {}, "status": {"conditions": conditions},
        })));
        facts
    }

    #[test]
    fn a_lasting_error_is_a_problem_of_the_nodes_that_it_can_stop() {
        let other = json!({"reason": "OtherWarning"});
        for (node, is_problem) in [
            (Some("worker-1"), true),
            (Some("worker-10"), false),
            (None, true),
        ] {
            let causes =
                json!([other, {"reason": DUTY_BLOCKED, "object": POLICY_DUTY, "node": node}]);
            let answers = explain(&degraded(&causes, 1));
            assert_eq!(answers[0].is_problem, is_problem, "{node:?}");
            assert!(json!(answers).to_string().contains("failed to list pods"));
            assert_eq!(explain(&degraded(&causes, 2)), [], "the config has changed");
        }
        assert!(!explain(&degraded(&json!([other]), 1))[0].is_problem);
        assert!(
            explain(&degraded(&Value::Null, 1))[0].is_problem,
            "nothing excuses the warning"
        );
    }

    #[test]
    fn an_error_of_drains_stops_only_a_node_that_needs_a_drain() {
        let mut facts = degraded(&json!([{"reason": DUTY_BLOCKED, "object": DRAIN_DUTY}]), 1);
        assert!(!explain(&facts)[0].is_problem);
        change_state(&mut facts, |state| {
            state["metadata"]["annotations"][DESIRED_STATE] = json!("Drain_Required");
        });
        problem(&explain(&facts), &["failed to list pods"]);
    }

    #[test]
    fn a_missing_config_stops_each_node() {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        facts.config = Readable::Read(None);
        problem(&explain(&facts), &["default is missing"]);
    }
}
