//! The warning about the nodes that a change drains or restarts.

use crate::{
    base::text::{node_count, shorten},
    rules::node::config_daemon::{NodeChange, NodeEffect, certain_effect, possible_effect},
};

/// The longest reason in a warning. The API server drops warnings with more than 256 characters.
const MAX_REASON: usize = 90;

/// The nodes that a change affects.
#[derive(Clone, Debug, Default)]
pub(crate) struct AffectedNodes {
    /// The nodes that drain, including those that restart.
    drained: usize,
    restarted: usize,
    /// The nodes that possibly restart.
    unclear: usize,
    /// The nodes that possibly drain.
    maybe_drained: usize,
    failed: usize,
    /// The number of these nodes that drain at the same time, if this is known.
    limit: Option<usize>,
    /// The first change with the worst effect, if possible a certain one.
    reason: Option<((NodeEffect, bool), String)>,
    /// True if other nodes were not compared.
    is_partial: bool,
}

impl AffectedNodes {
    /// Adds `count` nodes with the same changes.
    pub(crate) fn add(&mut self, count: usize, changes: &[NodeChange]) {
        let effect = certain_effect(changes);
        match effect {
            NodeEffect::Nothing | NodeEffect::Configure => {}
            NodeEffect::Drain => self.drained += count,
            NodeEffect::Restart => {
                self.drained += count;
                self.restarted += count;
            }
            NodeEffect::Fail => self.failed += count,
        }
        let possible = possible_effect(changes);
        match possible {
            Some(NodeEffect::Restart) => self.unclear += count,
            Some(NodeEffect::Drain) => self.maybe_drained += count,
            _ => {}
        }
        let worst = possible.unwrap_or(effect);
        let rank = (worst, possible.is_none());
        let is_worse = self.reason.as_ref().is_none_or(|(known, _)| rank > *known);
        let reason = changes.iter().find(|it| (it.effect, it.is_certain) == rank);
        let needs_reason = worst > NodeEffect::Drain || possible == Some(NodeEffect::Drain);
        if is_worse
            && needs_reason
            && let Some(reason) = reason
        {
            self.reason = Some((rank, reason.text.clone()));
        }
    }

    /// Records that the other nodes are not compared, because that would take too long.
    pub(crate) fn set_partial(&mut self) {
        self.is_partial = true;
    }

    /// Sets how many of the nodes drain at the same time. `None` if this is unknown, or not the
    /// same for all nodes.
    pub(crate) fn set_limit(&mut self, limit: Option<usize>) {
        self.limit = limit;
    }

    /// Returns how many of the nodes drain at the same time, as the end of a sentence.
    fn pace(&self) -> String {
        if self.drained <= 1 || self.is_partial {
            return String::new();
        }
        match self.limit {
            None => String::new(),
            Some(1) => " one at a time".to_owned(),
            Some(limit) if limit >= self.drained => " at the same time".to_owned(),
            Some(limit) => format!(" {limit} at a time"),
        }
    }

    /// Returns the warning, such as
    /// `12 nodes will be drained one at a time, 3 of them will reboot (ConnectX firmware: 8 -> 16 VFs)`.
    pub(crate) fn warning(&self) -> Option<String> {
        let mut parts = Vec::new();
        let pace = self.pace();
        if self.drained > 0 && self.drained == self.restarted {
            parts.push(format!("{} will reboot{pace}", node_count(self.restarted)));
        } else if self.drained > 0 {
            parts.push(format!(
                "{} will be drained{pace}",
                node_count(self.drained)
            ));
        }
        if self.restarted > 0 && self.restarted < self.drained {
            parts.push(format!("{} of them will reboot", self.restarted));
        }
        if self.maybe_drained > 0 {
            parts.push(format!("{} may be drained", node_count(self.maybe_drained)));
        }
        if self.unclear > 0 {
            parts.push(format!("{} may reboot", node_count(self.unclear)));
        }
        if self.failed > 0 {
            parts.push(format!("{} cannot apply it", node_count(self.failed)));
        }
        if parts.is_empty() {
            return None;
        }
        let at_least = if self.is_partial { "at least " } else { "" };
        let reason = self.reason.as_ref().map(|(_, reason)| {
            let reason = shorten(reason, MAX_REASON);
            format!(" ({reason})")
        });
        Some(format!(
            "{at_least}{}{}",
            parts.join(", "),
            reason.unwrap_or_default()
        ))
    }
}
