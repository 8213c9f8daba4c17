//! Passes the Lease from a leader that has a fault to a replica that can repair it. Pure.
//!
//! The replica offers itself in an annotation of the Lease, and the leader writes it into
//! `holderIdentity`. So nobody takes an unexpired Lease. The Lease moves only to a higher rank, so
//! it does not wander between equal replicas. Each renewal removes the offer, and a replica that
//! still wants the Lease repeats it. So an offer does not outlast its replica.

use k8s_openapi::api::coordination::v1::Lease;
use serde::{Deserialize, Serialize};

use crate::api::annotations::SUCCESSOR;

/// What a replica that has a fault could achieve as the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Standing {
    /// A replica with a higher rank leaves less broken.
    pub(crate) rank: usize,
    /// True if it could repair at least a part of its fault.
    pub(crate) can_repair: bool,
}

/// A replica that asks for the Lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Successor {
    pub(super) identity: String,
    pub(super) rank: usize,
}

impl Successor {
    pub(super) fn read(lease: &Lease) -> Option<Self> {
        serde_json::from_str(lease.metadata.annotations.as_ref()?.get(SUCCESSOR)?).ok()
    }

    /// Sets or removes the annotation.
    pub(super) fn write(successor: Option<&Self>, lease: &mut Lease) {
        let annotations = lease.metadata.annotations.get_or_insert_default();
        match successor.and_then(|it| serde_json::to_string(it).ok()) {
            Some(text) => annotations.insert(SUCCESSOR.to_owned(), text),
            None => annotations.remove(SUCCESSOR),
        };
    }

    /// Returns true if a leader must pass the Lease to this replica. A leader without a fault has
    /// no standing, and stays.
    pub(super) fn outranks(&self, leader: Option<Standing>) -> bool {
        leader.is_some_and(|leader| self.rank > leader.rank)
    }

    /// Returns the offer of a follower, unless the Lease has one that is as good.
    pub(super) fn offer(lease: &Lease, identity: &str, standing: Standing) -> Option<Self> {
        let Standing { rank, can_repair } = standing;
        let is_best = Self::read(lease).is_none_or(|named| named.rank < rank);
        let identity = identity.to_owned();
        (can_repair && is_best).then_some(Self { identity, rank })
    }
}
