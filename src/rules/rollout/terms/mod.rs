//! The values that all steps of a rollout share: the phase of a node, the reason of a wait, and the
//! origin and the versions of a spec.

mod canary_mark;
pub(crate) mod moved_names;
mod node;
mod offer_record;
pub(crate) mod origin;
mod phase;
mod reason;
pub(crate) mod shrunk;
mod used_policies;
pub(crate) mod versions;

pub(crate) use self::{
    canary_mark::{CanaryMark, MarkChange},
    node::{DaemonReport, DrainPhase, NodeMotion, NodeReadiness, SeenSuccess},
    offer_record::{OFFERED, Offer, OfferRecord},
    phase::{NodePhase, PHASE},
    reason::{NodeWait, WaitReason},
    used_policies::UsedPolicies,
};
