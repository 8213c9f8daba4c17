//! Decides which nodes may change now, because an administrator can hold a rollout with annotations
//! of a pool or the config. A mistake in a policy or a pool also holds nodes.
//!
//! ```text
//! annotations -> model::RolloutSettings -> current: pause and window --------+
//! nodes with a pending change, their canary marks and progress --------------+-> decide -> release or hold, marks, next time
//! ```
//!
//! The config daemon acts only on the spec of its node state, so a node is held if the operator
//! does not write the new spec. A drain that has not begun also waits, so that a pause stops a
//! rollout whose node states are written already.
//!
//! # The rules
//!
//! - The annotations of the config hold all nodes, and those of a pool hold its nodes. A change
//!   must pass both. The annotation for canaries on the config applies to the nodes without a pool.
//! - An invalid annotation pauses all nodes of its pool or config.
//! - A pool with an invalid selector holds the nodes without a pool if
//!   it has these annotations or allows no drain, because its nodes are among them.
//! - A policy that cannot work holds the changes of the nodes that have its VFs (`policy_hold`).
//! - A closed maintenance window holds changes that need a drain, or all changes. It does not hold
//!   a node whose drain has begun, unless a reboot would evict more pods.
//! - Nothing holds the restoration of the spec that a node last applied, if it needs no new drain.
//! - With canaries, each unproven change reaches only that many nodes of a pool, until they have
//!   been ready for some time. `trials` stores these nodes and the proven changes. The node states
//!   of the canaries have marks with the times.
//! - A node whose drain has begun does not wait for canaries. It may need the change to end its
//!   drain, and the canaries may need its share of `maxUnavailable`.

mod canaries;
mod current;
mod decision;
mod effect;
mod kept_pause;
mod member;
pub(crate) mod policy_hold;
mod proofs;
mod rollout;
mod trials;

pub(crate) use current::CurrentHolds;
pub(crate) use decision::{CanaryProgress, HoldDecision, PendingChange, RolloutDecisions};
pub(crate) use effect::is_drain_needed;
pub(crate) use kept_pause::{KEPT_PAUSE, StoredProgress, has_pause};
pub(crate) use member::RolloutMember;
pub(crate) use rollout::{RolloutInput, decide, hold_new_canaries};
pub(crate) use trials::{TRIALS, Trials};

use crate::{api::SriovOperatorConfig, rules::model::rollout_settings::RolloutSettings};

/// Returns the annotations of the config that hold all nodes.
pub(crate) fn rollout_settings(config: Option<&SriovOperatorConfig>) -> RolloutSettings {
    let annotations = config.and_then(|config| config.metadata.annotations.as_ref());
    RolloutSettings::of_config(|key| annotations?.get(key).map(String::as_str))
}

#[cfg(test)]
mod tests;
