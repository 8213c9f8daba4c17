//! Explains why the change of the node waits: for the end of a hold, or for something that is
//! missing.

use super::facts::NodeFacts;
use crate::{
    api::condition_message::holding_policy,
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::rollout::terms::WaitReason,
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
    let (advice, next) = match held.reason {
        WaitReason::Paused
        | WaitReason::WaitingForCanary
        | WaitReason::CanaryFailed
        | WaitReason::OutsideMaintenanceWindow
        | WaitReason::PluginConfigFull => match holding_policy(&held.text) {
            Some(name) => (
                "",
                facts.kubectl(&format!("edit sriovnetworknodepolicy {name}")),
            ),
            None => ("", "kubectl sriov plan".to_owned()),
        },
        WaitReason::LabelMissing => (
            ". If this is an accident, label the node again before the wait ends.",
            format!("kubectl get node {} --show-labels", facts.name),
        ),
        WaitReason::ObjectMissing => (
            ". If this is an accident, apply the object again before the wait ends.",
            facts.kubectl("get sriovnetworknodepolicies,sriovnetworkpoolconfigs"),
        ),
        WaitReason::NoPolicy | WaitReason::ResourceInUse => {
            ("", facts.kubectl("get sriovnetworknodepolicies"))
        }
    };
    let reason = held.reason.as_str();
    let answer = Explanation::information(
        &format!("{effect}: {}{advice}", held.text),
        vec![Evidence::new(&facts.state_name(), "spec", reason)],
        next,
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
        facts.held = Some(NodeWait {
            reason: WaitReason::Paused,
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
