//! The nodes that a policy or a pool selects.

use std::collections::BTreeMap;

use super::{
    ConditionKind::{Degraded, Progressing, Ready},
    WantedCondition,
};
use crate::{
    api::condition_reason as reason,
    base::text::{ShortList, node_count},
    rules::rollout::terms::{NodeReadiness, NodeWait},
};

/// The progress of the selected nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct SelectedNodes {
    matched: usize,
    ready: usize,
    progressing: usize,
    /// The progressing nodes that only wait for their drains.
    queued: usize,
    degraded: usize,
    /// The first of the degraded nodes.
    listed: ShortList,
    /// The cause of the first degraded node.
    first_failure: Option<String>,
    /// The first of the other nodes that are neither ready nor held, each with what it lacks.
    lacking: ShortList,
    held: BTreeMap<&'static str, HeldCount>,
}

/// The nodes that wait for the same reason.
#[derive(Clone, Debug)]
struct HeldCount {
    nodes: usize,
    /// The reason of the first node.
    text: String,
}

impl SelectedNodes {
    /// Adds a node. Add the nodes in the order of their names, so that the messages do not change
    /// without a reason.
    pub(crate) fn add(&mut self, name: &str, readiness: NodeReadiness, hold: Option<&NodeWait>) {
        let hold = readiness.shown_hold(hold);
        self.matched += 1;
        self.ready += usize::from(readiness.is_ready() && hold.is_none());
        self.progressing += usize::from(readiness.is_progressing() && hold.is_none());
        if readiness.is_degraded {
            self.degraded += 1;
            self.listed.add(|| name.to_owned());
        }
        if let Some(hold) = hold {
            let held = self
                .held
                .entry(hold.reason.as_str())
                .or_insert_with(|| HeldCount {
                    nodes: 0,
                    text: hold.text.to_string(),
                });
            held.nodes += 1;
        }
    }

    /// Adds a node like [`Self::add`], with a text that says what the node lacks if it is not
    /// ready.
    pub(crate) fn add_with_text(
        &mut self,
        name: &str,
        readiness: NodeReadiness,
        hold: Option<&NodeWait>,
        text: &str,
    ) {
        self.add(name, readiness, hold);
        if readiness.is_degraded {
            self.first_failure
                .get_or_insert_with(|| format!("{name}: {text}"));
        } else if !readiness.is_ready() && readiness.shown_hold(hold).is_none() {
            self.lacking.add(|| format!("{name}: {text}"));
        }
    }

    /// Records that a node that was added with these arguments waits for its drain.
    pub(crate) fn mark_queued(&mut self, readiness: NodeReadiness, hold: Option<&NodeWait>) {
        if readiness.is_progressing() && readiness.shown_hold(hold).is_none() {
            self.queued += 1;
        }
    }

    /// Returns the number of selected nodes.
    pub(crate) fn matched(&self) -> usize {
        self.matched
    }

    /// Returns the number of ready nodes.
    pub(crate) fn ready(&self) -> usize {
        self.ready
    }

    /// Returns the conditions of the policy or the pool. `invalid` says why it has no effect.
    pub(crate) fn conditions(&self, invalid: Option<&str>) -> Vec<WantedCondition> {
        let is_ready = invalid.is_none() && self.matched > 0 && self.ready == self.matched;
        let ready = if is_ready {
            reason::POLICY_READY
        } else if invalid.is_none() && self.matched == 0 {
            reason::NO_MATCHING_NODES
        } else if invalid.is_none() && self.ready > 0 {
            reason::PARTIALLY_APPLIED
        } else {
            reason::POLICY_NOT_READY
        };
        let is_progressing = self.progressing > 0;
        let progressing = match self.held.keys().next().copied() {
            _ if is_progressing => reason::SOME_NODES_PROGRESSING,
            Some(reason) => reason,
            None if is_ready => reason::ALL_NODES_CONFIGURED,
            None => reason::NOT_PROGRESSING,
        };
        let is_degraded = self.degraded > 0;
        let degraded = if is_degraded {
            reason::SOME_NODES_FAILED
        } else {
            reason::NOT_DEGRADED
        };
        let text = invalid.map_or_else(|| self.text(), str::to_owned);
        vec![
            WantedCondition::new(Ready, is_ready, ready, text),
            WantedCondition::new(
                Progressing,
                is_progressing,
                progressing,
                self.progress_text(),
            ),
            WantedCondition::new(Degraded, is_degraded, degraded, self.failure_text()),
        ]
    }

    fn text(&self) -> String {
        if self.matched == 0 {
            return "no node that runs the config daemon has the selected labels".to_owned();
        }
        let verb = if self.matched == 1 { "is" } else { "are" };
        let mut texts = vec![format!(
            "{} of {} {verb} ready",
            self.ready,
            node_count(self.matched)
        )];
        // A failed node is the reason why others wait.
        texts.extend([
            self.failure_text(),
            self.progress_text(),
            self.lacking.join("; "),
        ]);
        texts.retain(|text| !text.is_empty());
        texts.join("; ")
    }

    fn progress_text(&self) -> String {
        let mut texts = Vec::new();
        match self.progressing - self.queued {
            0 => {}
            1 => texts.push("1 node is being configured".to_owned()),
            nodes => texts.push(format!("{nodes} nodes are being configured")),
        }
        match self.queued {
            0 => {}
            1 => texts.push("1 node waits for its drain".to_owned()),
            nodes => texts.push(format!("{nodes} nodes wait for their drains")),
        }
        let held = self.held.values().map(|held| {
            let verb = if held.nodes == 1 { "waits" } else { "wait" };
            format!("{} {verb}: {}", node_count(held.nodes), held.text)
        });
        texts.extend(held);
        texts.join("; ")
    }

    fn failure_text(&self) -> String {
        if self.degraded == 0 {
            return String::new();
        }
        let names = self.listed.join(", ");
        let text = format!("{} failed or stalled: {names}", node_count(self.degraded));
        match &self.first_failure {
            Some(failure) => format!("{text}; {failure}"),
            None => text,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        rules::rollout::terms::{DaemonReport, DrainPhase, WaitReason},
        testing::recordings::verdict,
    };

    static PAUSED: std::sync::LazyLock<NodeWait> =
        std::sync::LazyLock::new(|| NodeWait::new(WaitReason::Paused, "pool a is paused"));

    /// Returns the nodes of a rollout, with one letter for each: ready, progressing, failed or
    /// held.
    fn nodes(letters: &str) -> SelectedNodes {
        let mut nodes = SelectedNodes::default();
        for (number, letter) in letters.chars().enumerate() {
            let report = match letter {
                'p' => DaemonReport::InProgress(None),
                'f' => DaemonReport::Failed("x".into()),
                _ => DaemonReport::Applied,
            };
            let verdict = verdict(&report, DrainPhase::Idle);
            let hold = (letter == 'h').then_some(&*PAUSED);
            nodes.add(&format!("n{number}"), verdict.readiness(), hold);
        }
        nodes
    }

    #[test]
    fn conditions_follow_from_the_nodes() {
        for (letters, statuses, reasons, message) in [
            (
                "",
                [false; 3],
                ["NoMatchingNodes", "NotProgressing", "NotDegraded"],
                "no node",
            ),
            (
                "rr",
                [true, false, false],
                ["PolicyReady", "AllNodesConfigured", "NotDegraded"],
                "2 of 2 nodes are ready",
            ),
            (
                "rp",
                [false, true, false],
                ["PartiallyApplied", "SomeNodesProgressing", "NotDegraded"],
                "1 of 2 nodes are ready; 1 node is being configured",
            ),
            (
                "pp",
                [false, true, false],
                ["PolicyNotReady", "SomeNodesProgressing", "NotDegraded"],
                "0 of 2 nodes are ready; 2 nodes are being configured",
            ),
            (
                "rhh",
                [false; 3],
                ["PartiallyApplied", "Paused", "NotDegraded"],
                "1 of 3 nodes are ready; 2 nodes wait: pool a is paused",
            ),
            (
                "hpf",
                [false, true, true],
                ["PolicyNotReady", "SomeNodesProgressing", "SomeNodesFailed"],
                "0 of 3 nodes are ready; 1 node failed or stalled: n2; 1 node is being",
            ),
            (
                "fffff",
                [false, false, true],
                ["PolicyNotReady", "NotProgressing", "SomeNodesFailed"],
                "5 nodes failed or stalled: n0, n1, n2, and 2 more",
            ),
        ] {
            let conditions = nodes(letters).conditions(None);
            assert_eq!(
                conditions.iter().map(|c| c.status).collect::<Vec<_>>(),
                statuses,
                "{letters}"
            );
            assert_eq!(
                conditions.iter().map(|c| c.reason).collect::<Vec<_>>(),
                reasons,
                "{letters}"
            );
            let ready = &conditions[0].message;
            assert!(ready.contains(message), "{letters}: {ready}");
        }
    }

    #[test]
    fn an_invalid_policy_is_not_ready() {
        let conditions = nodes("rr").conditions(Some("it has no spec"));
        assert!(!conditions[0].status);
        assert_eq!(conditions[0].message, "it has no spec");
    }

    #[test]
    fn a_node_that_waits_for_its_drain_is_not_being_configured() {
        let mut nodes = nodes("p");
        for hold in [None, None, Some(&*PAUSED)] {
            nodes.add("queued", NodeReadiness::UNCHECKED, hold);
            nodes.mark_queued(NodeReadiness::UNCHECKED, hold);
        }
        assert_eq!(
            nodes.progress_text(),
            "1 node is being configured; 2 nodes wait for their drains; 1 node waits: pool a is paused"
        );
    }

    #[test]
    fn a_message_fits_the_number_of_nodes_and_names_a_hold_once() {
        assert_eq!(nodes("r").text(), "1 of 1 node is ready");
        let mut held = SelectedNodes::default();
        for name in ["a", "b"] {
            held.add_with_text(name, NodeReadiness::UNCHECKED, Some(&*PAUSED), "no spec");
        }
        assert_eq!(
            held.text(),
            "0 of 2 nodes are ready; 2 nodes wait: pool a is paused"
        );
    }
}
