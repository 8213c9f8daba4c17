//! Decides how to drain nodes for their config daemons: which node may drain, the next step for a
//! node, and which pods to evict.
//!
//! ```text
//! Node, node state -> protocol: next step -> budget: free slot -> pause: its MachineConfigPool (OpenShift)
//!                                         '-> pods: the pods to evict and to wait for
//! ```
//!
//! The config daemon requests a drain with an annotation of the Node, and waits for an annotation
//! of the node state. All progress is in annotations, so that the drain continues after a restart
//! or with another leader:
//!
//! ```text
//! daemon   Node   state           Idle -> Drain_Required -----------------------> Idle
//! operator state  current-state   Idle ------------------> Draining -> DrainComplete -> Idle
//! operator state  drain-started         '- with Draining ----------------- until Idle -'
//! operator Node   cordoned-by                 '- with the cordon - until it is lifted -'
//! ```
//!
//! A pool can limit the time of a drain. If the operator gives up a drain, the node state returns
//! from Draining to Idle, and `drain-given-up` says since when the node waits for the next attempt.
//!
//! `DrainComplete` returns to Draining, with `drain-reopened`, if somebody uncordons the node, if
//! a new spec needs a reboot, or if the node reboots in a loop.
//!
//! The operator sets `cordoned-by` in the same write that cordons a node, so that it never
//! uncordons a node that an administrator cordoned. `drain-started` marks the drains of this
//! operator. The upstream operator uncordons every node that it drained, and this operator ends the
//! drains of the upstream operator in the same way.

pub(crate) mod budget;
pub(crate) mod drained_pod;
pub(crate) mod foreign_cordon;
mod machine_pool;
mod node;
pub(crate) mod node_vfs;
pub(crate) mod pause;
pub(crate) mod pods;
pub(crate) mod protocol;
pub(crate) mod queue;
pub(crate) mod reboot_stop;
pub(crate) mod reboots;
pub(crate) mod replicas;
pub(crate) mod restart_duty;
#[cfg(test)]
mod tests;
mod time_limit;
mod vf_resources;
pub(crate) mod vfio;

use crate::rules::model::pool::Pool;
pub(crate) use budget::{CordonExemption, DrainBudget, DrainDenial, NodeResult};
pub(crate) use machine_pool::MachinePool;
pub(crate) use protocol::{
    CordonAction, DrainRequest, DrainStep, NodeDrainView, StateView, find_next_step,
};
pub(crate) use time_limit::TimeLimit;
pub(crate) use vf_resources::VfResources;

use crate::api::annotations::{CURRENT_STATE, DESIRED_STATE, DRAIN_STARTED, EXTERNAL_DRAINER};

/// There is no request, and no drain.
pub(crate) const IDLE: &str = "Idle";
/// The config daemon requests the eviction of the pods that use virtual functions.
pub(crate) const DRAIN_REQUIRED: &str = "Drain_Required";
/// The config daemon requests the eviction of all pods, because it will reboot the node.
pub(crate) const REBOOT_REQUIRED: &str = "Reboot_Required";
/// The value of `drain-doubt` until the operator has compared the request with the report.
pub(crate) const DOUBTFUL: &str = "true";
/// The node is being drained.
pub(crate) const DRAINING: &str = "Draining";
/// The node is drained, and its config daemon may continue.
pub(crate) const DRAIN_COMPLETE: &str = "DrainComplete";
