//! Describes the current step of a rollout in short lines, such as `fast: 7/10 ready, changing a`.

use super::{ObjectProgress, RolloutPhase, RolloutReport};
use crate::{
    base::text::ShortList,
    cli::input::cluster::node::NodesByName,
    rules::{model::NodeSummary, rollout::terms::WaitReason},
};

impl RolloutReport {
    /// Returns a line for each unfinished policy or pool, and one for all other nodes. `draining`
    /// has the nodes that are in a drain.
    pub(crate) fn step_lines(&self, draining: &NodesByName) -> Vec<String> {
        if self.state == RolloutPhase::Complete {
            return Vec::new();
        }
        let mut lines = Vec::new();
        for object in self.without_repeats().filter(|it| !it.is_node()) {
            let name = object.object.trim_start_matches("policy/");
            lines.push(match &object.nodes {
                Some(nodes) => {
                    let activity = self.activity(object, &nodes.message, draining);
                    format!("{name}: {}/{} ready{activity}", nodes.ready, nodes.matched)
                }
                None => format!("{name}: {}", object.message),
            });
        }
        if let Some(node) = self.deciding().find(|it| it.is_node()) {
            let count = self.listed_nodes + self.unlisted_nodes;
            let activity = self.activity(node, &node.message, draining);
            lines.push(format!("nodes: {count} unfinished{activity}"));
        }
        lines
    }

    /// Returns the whole message of the first object whose short line names no cause.
    pub(crate) fn unexplained_wait(&self, draining: &NodesByName) -> Option<String> {
        self.without_repeats()
            .filter(|it| it.nodes.is_some() || it.is_node())
            .find(|it| self.activity(it, "", draining).is_empty())
            .map(|it| format!("waiting for {}", it.line()))
    }

    /// Returns the end of the line of an object. `hold` describes its hold, if it has one.
    fn activity(&self, object: &ObjectProgress, hold: &str, draining: &NodesByName) -> String {
        let mut names = ShortList::new(1);
        for (name, node) in draining {
            if self.covers(object, node) {
                names.add(|| name.clone());
            }
        }
        if object.state == RolloutPhase::Failed {
            format!(", failing ({})", object.reason)
        } else if !names.is_empty() {
            format!(", changing {}", names.join(" "))
        } else if WaitReason::parse(&object.reason).is_some() {
            format!(", {hold}")
        } else {
            String::new()
        }
    }

    /// Returns true if the line of an object is also about this node.
    fn covers(&self, object: &ObjectProgress, node: &NodeSummary) -> bool {
        match object.object.split_once('/') {
            Some(("policy", name)) => self
                .selectors
                .get(name)
                .is_none_or(|selector| node.labels.has_all(selector)),
            Some(("pool", name)) => self
                .pools
                .iter()
                .any(|pool| **pool.name() == *name && pool.is_match(|key| node.labels.get(key))),
            _ => true,
        }
    }
}
