//! The SR-IOV network operator: reconciler, admission server and certificates in one process.
//!
//! # Two flows
//!
//! ```text
//! review:    server (TLS, limits) -> admission (decode) -> rules::{validate, inject} -> admission (encode)
//! reconcile: k8s (watch) -> caches -> controllers -> rules::{render, node_state, network, drain} -> k8s (apply)
//! ```
//!
//! # Layers
//!
//! A module uses only the modules above it in this table, and the imports of files form no cycle. `tests/offline/layers.rs` checks both.
//!
//! | module | subject |
//! | --- | --- |
//! | [`base`] | texts, times, names and other small values |
//! | [`api`] | the custom resources and their CRDs |
//! | [`settings`] | flags and environment variables |
//! | [`rules`] | all decisions, as pure functions |
//! | [`observe`] | metrics and health probes |
//! | [`k8s`] | requests, watches and server-side apply, without knowledge of SR-IOV |
//! | [`caches`] | the shared cache of each kind |
//! | [`certs`] | the CA and the serving certificates |
//! | [`installation`] | the search for another installation, and the release of the nodes |
//! | [`controllers`] | the reconcilers |
//! | [`admission`] | the webhooks |
//! | [`server`] | the TLS listener of the webhooks |
//! | [`process`] | start, probes, logs and shutdown |
//! | [`cli`] | the commands |

pub mod admission;
pub mod api;
pub mod base;
pub mod caches;
pub mod certs;
pub mod cli;
mod compat;
pub mod controllers;
pub mod installation;
pub mod k8s;
pub mod observe;
pub mod process;
pub mod rules;
pub mod server;
pub mod settings;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod testing;

#[doc(hidden)]
pub use compat::top_level::*;
