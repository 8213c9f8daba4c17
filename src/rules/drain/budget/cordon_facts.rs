//! The facts about the cordon of one node.

use std::sync::Arc;

use jiff::Timestamp;

/// The facts that decide if the cordon of a node counts.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(super) struct CordonFacts {
    pub(super) lasting: Option<Box<SeenCordon>>,
    /// The time until which a cordon that has ended counts.
    pub(super) ended_counts_until: Option<Box<Timestamp>>,
    pub(super) has_settings: bool,
    /// The upstream operator has begun the drain of the node, so its cordon is ours.
    pub(super) is_adopted: bool,
    /// Only a drain brings the VFs of the node back, so no cordon delays it.
    pub(super) has_lost_vfs: bool,
    pub(super) is_marked_as_ours: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct SeenCordon {
    pub(super) since: Timestamp,
    pub(super) has_joined: bool,
    /// The cordon has lacked `cordoned-by` at some time.
    pub(super) was_foreign: bool,
    /// `None` once the cordon is old.
    pub(super) counts_until: Option<Timestamp>,
}

impl CordonFacts {
    pub(super) fn is_foreign(&self) -> bool {
        self.lasting.is_some() && !self.is_marked_as_ours && !self.is_adopted
    }

    /// A cordon that is handed over still counts, because the drain of its node can wait.
    pub(super) fn counts_while_lasting(&self) -> bool {
        let is_young =
            |it: &SeenCordon| it.was_foreign && !it.has_joined && it.counts_until.is_some();
        self.has_settings && !self.is_adopted && self.lasting.as_deref().is_some_and(is_young)
    }

    pub(super) fn counts(&self) -> bool {
        self.counts_while_lasting() || self.ended_counts_until.is_some()
    }

    pub(super) fn counted<'a>(
        &self,
        node: &'a Arc<str>,
        is_only_reason: bool,
    ) -> Option<CountedCordon<'a>> {
        self.counts().then(|| CountedCordon {
            node,
            is_only_reason,
            is_handed_over: self.is_handed_over(),
        })
    }

    pub(super) fn is_handed_over(&self) -> bool {
        self.lasting.is_some() && self.is_marked_as_ours
    }
}

/// A cordon that counts in a group.
#[derive(Clone, Copy, Debug)]
pub(super) struct CountedCordon<'a> {
    pub(super) node: &'a Arc<str>,
    /// True if the node counts for no other reason.
    pub(super) is_only_reason: bool,
    pub(super) is_handed_over: bool,
}
