//! Explains why the change of the node waits: for the end of a hold, or for something that is
//! missing.

use super::facts::NodeFacts;
use crate::{
    base::time::deadline_text,
    cli::commands::explain::explanation::{Evidence, Explanation},
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let Some(held) = &facts.held else {
        return Vec::new();
    };
    let has_failed = facts
        .judged()
        .is_some_and(|node| node.verdict.phase.is_failure());
    let effect = if has_failed {
        "The node has failed, and its next change waits"
    } else {
        "The node keeps its settings"
    };
    let mut sentences = vec![format!("{effect}: {}", held.text)];
    sentences.extend(
        held.end
            .map(|end| format!("The wait can end {}", deadline_text(end, facts.now))),
    );
    sentences.push(held.reason.row().advice.to_owned());
    sentences.retain(|it| !it.is_empty());
    let reason = held.reason.as_str();
    let answer = Explanation::information(
        &sentences.join(". "),
        vec![Evidence::new(&facts.state_name(), "spec", reason)],
        facts.next_for(held),
    );
    vec![answer.with_wait(&format!("{} ({reason})", held.text))]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        cli::commands::explain::node::tests::facts,
        rules::rollout::terms::{NodeWait, WaitReason},
    };

    #[test]
    fn a_held_node_has_the_reason() {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        facts.held = Some(NodeWait::new(
            WaitReason::Paused,
            "an annotation pauses the rollout",
        ));
        let answers = explain(&facts);
        assert!(
            answers[0]
                .text
                .ends_with("an annotation pauses the rollout"),
            "{answers:?}"
        );
    }
}
