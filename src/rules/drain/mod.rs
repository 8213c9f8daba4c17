//! Decides how to drain nodes for their config daemons: which node may drain, the next step for a node, and which pods to evict.
//!
//! ```text
//! Node, node state -> protocol: next step -> budget: free slot -> pause: its MachineConfigPool (OpenShift)
//!                                         '-> pods: the pods to evict and to wait for
//! ```
//!
//! The config daemon requests a drain with an annotation of the Node, and waits for an annotation of the node state. All progress is
//! in annotations, so that the drain continues after a restart or with another leader:
//!
//! ```text
//! daemon   Node   state           Idle -> Drain_Required -----------------------> Idle
//! operator state  current-state   Idle ------------------> Draining -> DrainComplete -> Idle
//! operator state  drain-started         '- with Draining ----------------- until Idle -'
//! operator Node   cordoned-by                 '- with the cordon - until it is lifted -'
//! ```
//!
//! A pool can limit the time of a drain. If the operator gives up a drain, the node state returns from Draining to Idle, and
//! `drain-given-up` says since when the node waits for the next attempt.
//!
//! The operator sets `cordoned-by` in the same write that cordons a node, so that it never uncordons a node that an administrator
//! cordoned. `drain-started` marks the drains of this operator. The upstream operator uncordons every node that it drained, and this
//! operator ends the drains of the upstream operator in the same way.

pub mod budget;
pub(crate) mod drained_pod;
mod machine_pool;
mod node;
pub mod pause;
pub mod pods;
pub mod protocol;
pub mod queue;
pub(crate) mod reboots;
pub(crate) mod replicas;
#[cfg(test)]
mod simulation;
mod time_limit;
mod vf_resources;

pub use crate::rules::model::pool::Pool;
pub use budget::{DrainBudget, DrainDenial};
pub use machine_pool::MachinePool;
pub use protocol::{CordonAction, DrainRequest, DrainStep, NodeView, StateView, find_next_step};
pub use time_limit::TimeLimit;
pub(crate) use vf_resources::VfResources;

/// Annotation of a Node: the request of its config daemon. Annotation of a MachineConfigPool: whether the operator paused it.
pub const STATE: &str = "sriovnetwork.openshift.io/state";
/// Annotation of a node state: a copy of the request of the config daemon.
pub const DESIRED_STATE: &str = "sriovnetwork.openshift.io/desired-state";
/// Annotation of a node state: the progress of the operator.
pub const CURRENT_STATE: &str = "sriovnetwork.openshift.io/current-state";
/// Annotation of a node state: `true` if another controller drains the node.
pub const EXTERNAL_DRAINER: &str = "sriovnetwork.openshift.io/use-external-drainer";
/// Annotation of a Node: the operator cordoned it.
pub const CORDONED_BY: &str = "sriovnetwork.openshift.io/cordoned-by";
/// Annotation of a node state: the time when the operator began to drain the node. Empty while the node waits for its MachineConfigPool.
pub const DRAIN_STARTED: &str = "sriovnetwork.openshift.io/drain-started";
/// Annotation of a node state: the time when the operator gave up the drain of the node.
pub const DRAIN_GIVEN_UP: &str = "sriovnetwork.openshift.io/drain-given-up";
/// Annotation of a node state: the pool that the node has left during its drain. Empty if the node had no pool.
pub(crate) const DRAIN_LEFT_POOL: &str = "sriovnetwork.openshift.io/drain-left-pool";
/// Annotation of a node state: the generation for which the operator has canceled a drain without a cause.
pub(crate) const DRAIN_CANCELED: &str = "sriovnetwork.openshift.io/drain-canceled";

/// There is no request, and no drain.
pub const IDLE: &str = "Idle";
/// The config daemon requests the eviction of the pods that use virtual functions.
pub const DRAIN_REQUIRED: &str = "Drain_Required";
/// The config daemon requests the eviction of all pods, because it will reboot the node.
pub const REBOOT_REQUIRED: &str = "Reboot_Required";
/// The node is being drained.
pub const DRAINING: &str = "Draining";
/// The node is drained, and its config daemon may continue.
pub const DRAIN_COMPLETE: &str = "DrainComplete";
