//! The decisions about the drains that a change causes. `step` chooses the next step of a node,
//! with the help of `drain_request` for one that has not begun. `cancellation` ends a request whose
//! cause has gone, and the other modules restart the pods that have stayed on the node.

pub(crate) mod cancellation;
pub(crate) mod drain_request;
pub(crate) mod pod_restart;
pub(crate) mod restarted_pods;
pub(crate) mod step;
