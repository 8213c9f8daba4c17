//! Checks that the node is up.

use super::facts::NodeFacts;
use crate::{
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::rollout::terms::NodePhase,
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let status = facts.node().and_then(|node| node.status.as_ref());
    let mut conditions = status
        .into_iter()
        .flat_map(|status| status.conditions.iter().flatten());
    let Some(ready) =
        conditions.find(|condition| condition.type_ == "Ready" && condition.status != "True")
    else {
        return Vec::new();
    };
    let value = format!(
        "{} {}",
        ready.status,
        ready.message.as_deref().unwrap_or_default()
    );
    let evidence = vec![Evidence::new(
        &facts.node_name(),
        "status.conditions[Ready]",
        value.trim_end(),
    )];
    let next = format!("kubectl describe node {}", facts.name);
    vec![if facts
        .judged()
        .is_some_and(|node| node.verdict.phase == NodePhase::Rebooting)
    {
        Explanation::information("The config daemon reboots the node.", evidence, next)
    } else {
        let text = "The node is NotReady. It gets no change, and its node state shows the last \
            report of its config daemon.";
        Explanation::problem(text, evidence, next)
    }]
}
