//! The SR-IOV network operator: reconciler, admission server and certificates in one process.
//!
//! # Two flows
//!
//! ```text
//! review:    server (TLS, limits) -> admission (decode) -> validate | inject -> admission (encode)
//! reconcile: k8s (watch, cache) -> controllers -> render | node_state | network_definition | drain -> k8s (apply)
//! ```
//!
//! # Layers
//!
//! A module uses only the modules before it in this table, and the imports of files form no cycle. `tests/structure.rs` checks both.
//!
//! | layer | modules |
//! | --- | --- |
//! | text and data | [`text`], [`time`], [`fingerprint`], [`change`], [`names`], [`field_error`], [`json_scan`], [`quantity`], [`api`], [`settings`] |
//! | pure logic: no tokio, no client, no clock that is not an argument | [`cluster`], [`network_definition`], [`node_state`], [`rollout_plan`], [`rollout_hold`], [`validate`], [`inject`], [`drain`], [`rollout_status`], [`render`], [`machine_config`] |
//! | observation | [`metrics`], [`health`] |
//! | everything that talks to the API server | [`k8s`], [`stores`], [`certs`] |
//! | services | [`controllers`], [`admission`], [`server`] |
//! | process | [`supervisor`], [`telemetry`], [`cli`] |

pub mod admission;
pub mod api;
pub mod certs;
pub mod change;
pub mod cli;
pub mod cluster;
pub mod controllers;
pub mod drain;
pub mod field_error;
pub mod fingerprint;
pub mod health;
pub mod inject;
pub mod json_scan;
pub mod k8s;
pub mod machine_config;
pub mod metrics;
pub mod names;
pub mod network_definition;
pub mod node_state;
pub mod quantity;
pub mod render;
pub mod rollout_hold;
pub mod rollout_plan;
pub mod rollout_status;
pub mod server;
pub mod settings;
pub mod stores;
pub mod supervisor;
pub mod telemetry;
pub mod text;
pub mod time;
pub mod validate;
