//! Explains why the changes of the node are held.

use super::facts::NodeFacts;
use crate::cli::commands::explain::explanation::{Evidence, Explanation};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let explanation = facts.held.as_ref().map(|held| {
        let has_failed = facts
            .judged()
            .is_some_and(|node| node.verdict.phase.is_failure());
        let text = if has_failed {
            format!(
                "The node has failed, and its next change waits: {}",
                held.text
            )
        } else {
            format!("The node keeps its settings: {}", held.text)
        };
        let evidence = vec![Evidence::new(
            &facts.state_name(),
            "spec",
            held.reason.as_str(),
        )];
        Explanation::information(&text, evidence, "sriov-operator plan".to_owned())
    });
    explanation.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        cli::commands::explain::node::tests::facts,
        rules::rollout::hold::{HoldReason, NodeWait, WaitReason},
    };

    #[test]
    fn a_held_node_has_the_reason() {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        facts.held = Some(NodeWait {
            reason: WaitReason::Held(HoldReason::Paused),
            text: "an annotation pauses the rollout".into(),
        });
        let answers = explain(&facts);
        assert!(
            answers[0]
                .text
                .ends_with("an annotation pauses the rollout"),
            "{answers:?}"
        );
    }
}
