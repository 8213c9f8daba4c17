//! Predicts what files change in a cluster. A module uses only the modules above it in this table.
//!
//! | module | job |
//! | --- | --- |
//! | `definitions` | the networks to which the NetworkAttachmentDefinitions belong |
//! | `state` | the copy of the cluster |
//! | `operator` | predicts what the operator does with each node of that copy |
//! | `api_server` | applies files to the copy, as the API server and the webhooks do |
//! | `source` | fills the copy from a dump or a running cluster |

pub(crate) mod api_server;
pub(crate) mod definitions;
pub(crate) mod operator;
pub(crate) mod source;
pub(crate) mod state;
