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
    pub(super) exemption: CordonExemption,
    pub(super) is_marked_as_ours: bool,
    pub(super) is_control_plane: bool,
    /// The identity of the Node that `lasting` and `schedulable` describe.
    pub(super) node: u32,
    pub(super) schedulable: SeenSchedulable,
}

/// Says if the cordons of others count against the request of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum CordonExemption {
    #[default]
    None,
    /// Only drains count.
    Drain,
    /// The same, but cordons count between nodes of the control plane, because etcd could lose its
    /// quorum.
    Reboot,
}

/// The last time at which this leader has seen the Node without a cordon.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum SeenSchedulable {
    #[default]
    Never,
    WhileJoining,
    Later,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct SeenCordon {
    pub(super) since: Timestamp,
    pub(super) has_joined: bool,
    /// Neither the taint nor this leader knows the beginning of the cordon.
    pub(super) has_unknown_age: bool,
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
            is_control_plane: self.is_control_plane,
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
    pub(super) is_control_plane: bool,
}
