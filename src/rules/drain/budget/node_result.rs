//! The result of the last change of a node, which counts in systemd mode.
//!
//! In daemon mode, a failed node stays drained. In systemd mode, the config daemon ends the drain,
//! and reports the failure only afterwards. So there, a node counts toward `maxUnavailable` until
//! it reports a success. Otherwise, a bad change would reach one node after another.

use super::{DrainBudget, DrainNode, LISTED_NAMES, NodeResult, SharedName};
use crate::base::text::ShortList;

impl DrainBudget {
    /// Records the mode of the config daemons. Returns the nodes to reconcile.
    pub(crate) fn set_systemd_mode(&mut self, uses_systemd: bool) -> Vec<SharedName> {
        if std::mem::replace(&mut self.uses_systemd, uses_systemd) == uses_systemd {
            return Vec::new();
        }
        self.waiting.keys().cloned().collect()
    }

    /// Records the result of a node. Returns the nodes to reconcile.
    pub(crate) fn set_result(&mut self, name: &str, result: NodeResult) -> Vec<SharedName> {
        let before = self.nodes.get(name).map_or_default(|node| node.result);
        if before == result {
            return Vec::new();
        }
        self.change(name, |node| node.result = result);
        if !self.uses_systemd {
            Vec::new()
        } else if before == NodeResult::Failed || self.has_failed_nodes() {
            // The message of each wait names the failed nodes.
            self.waiting.keys().cloned().collect()
        } else {
            self.next_nodes()
        }
    }

    /// Names the failed nodes for which a node waits, and the ways out.
    pub(crate) fn describe_failed_nodes(&self, name: &str) -> Option<String> {
        let waiting = self
            .nodes
            .get(name)
            .filter(|node| !self.lacks_success(node))?;
        let mut failed = ShortList::new(LISTED_NAMES);
        for (name, node) in &self.nodes {
            let shares_pool = node
                .groups
                .iter()
                .any(|group| waiting.groups.contains(group));
            if self.has_failed(node) && !node.has_drain() && shares_pool {
                failed.add(|| name.to_string());
            }
        }
        (!failed.is_empty()).then(|| {
            format!(
                "failed nodes count too: {}. Revert the change, repair these nodes, or set a higher \
                 spec.maxUnavailable in a pool",
                failed.join(", ")
            )
        })
    }

    /// Returns true if the node counts toward `maxUnavailable` even without a drain.
    pub(super) fn lacks_success(&self, node: &DrainNode) -> bool {
        self.uses_systemd && node.result != NodeResult::Settled
    }

    pub(super) fn has_failed(&self, node: &DrainNode) -> bool {
        self.uses_systemd && node.result == NodeResult::Failed
    }

    pub(super) fn has_failed_nodes(&self) -> bool {
        self.uses_systemd && self.nodes.values().any(|node| self.has_failed(node))
    }
}
