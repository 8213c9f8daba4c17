//! The decisions of the operator as pure functions: no tokio, no client, no file, and no clock that
//! is not an argument.
//!
//! The server, the commands, the controllers and the tests call the same functions, so they give
//! the same answers. A module uses only the modules above it in this table.
//!
//! | module | subject |
//! | --- | --- |
//! | [`model`] | the cluster as plain data |
//! | [`node`] | the behavior of the config daemon, the device plugin and the CNI plugins |
//! | [`node_state`] | the desired state of a node |
//! | [`inject`] | the resources that a pod gets for its networks |
//! | [`network`] | the NetworkAttachmentDefinition of a network |
//! | [`drain`] | the order and the steps of drains |
//! | [`render`] | the objects that the config deploys |
//! | [`rollout`] | the effect, the holds and the progress of a change |
//! | [`workload`] | the health of pods, and the updates of their DaemonSets and Deployments |
//! | [`validate`] | the admission of custom resources |

pub(crate) mod drain;
pub(crate) mod inject;
pub(crate) mod model;
pub(crate) mod network;
pub(crate) mod node;
pub(crate) mod node_state;
pub(crate) mod render;
pub(crate) mod rollout;
pub(crate) mod validate;
pub(crate) mod workload;
