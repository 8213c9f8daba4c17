//! The drains that a change causes: `drain_request` decides if one begins, waits or is canceled,
//! and the other modules restart the pods that have stayed on the node.

pub(crate) mod drain_request;
pub(crate) mod pod_restart;
pub(crate) mod restarted_pods;
