//! The one judge of a node.
//!
//! ```text
//! Node, node state, pods of the device plugin, the time -> NodeHistory -> NodeVerdict -+-> holds, canaries, drains
//!                                                               ^                      '-> conditions -> commands
//!                                                               '---- a new leader or a command recovers it ---'
//! ```
//!
//! The config daemon reports neither the generation that it has read nor its failed attempts. So
//! the leader passes each version of the objects to [`NodeHistory::judge`]. The conditions store
//! the phase and its beginning, and [`NodeHistory::recover`] continues from there.
//!
//! # The rules
//!
//! - Evidence makes a failure: an error, or repeated attempts, reboots or drains for one spec.
//! - Time alone makes a failure only after the progress timeout, because real servers are slow. The
//!   time begins again with each step.
//! - A step is a sign of progress, such as a new drain phase, a boot or more VFs. A condition or a
//!   mark that the operator writes is not a step.
//! - A failure lasts until a success or a new spec, so that the next attempt does not hide it.
//! - A loss of offered VFs is a failure after the progress timeout, even if the spec has followed a
//!   report without their NIC.

mod answer;
mod canary;
mod conditions;
mod evidence;
mod history;
mod loss;
mod lost_vfs;
mod observation;
#[cfg(test)]
mod tests;
mod verdict;

#[cfg(test)]
pub(crate) use self::history::phase_of_report;
pub(crate) use self::{
    conditions::Impairment,
    history::{JudgeSettings, NodeHistory},
    verdict::{NodeVerdict, short_resources},
};
