//! The SR-IOV network operator: reconciler, admission server and certificates in one process.
//!
//! # Use the library
//!
//! Start with [`api`]. It has the types of the custom resources, their [CRDs](api::crd), and the
//! keys of the [labels](api::labels) and [annotations](api::annotations). It is the only public
//! module.
//!
//! Later releases keep the names in `api`. Its structs and [`Feature`](api::features::Feature) grow
//! with the CRDs, so build a struct with `..Default::default()`, and match `Feature` with `_`.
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
//! A module uses only the modules above it in this table, and the imports of files form no cycle.
//! `tests/offline/layers.rs` checks both.
//!
//! | module | subject |
//! | --- | --- |
//! | `base` | texts, times, names and other small values |
//! | [`api`] | the custom resources and their CRDs |
//! | `settings` | flags and environment variables |
//! | `rules` | all decisions, as pure functions |
//! | `observe` | metrics and health probes |
//! | `k8s` | requests, watches and server-side apply, without knowledge of SR-IOV |
//! | `caches` | the shared cache of each kind |
//! | `certs` | the CA and the serving certificates |
//! | `installation` | the search for another installation, and the release of the nodes |
//! | `controllers` | the reconcilers |
//! | `admission` | the webhooks |
//! | `server` | the TLS listener of the webhooks |
//! | `process` | start, probes, logs and shutdown |
//! | `cli` | the commands |
//! | `internals` | the items that the tests, the fuzzers and the benchmark need |

mod admission;
pub mod api;
mod base;
mod caches;
mod certs;
mod cli;
mod controllers;
mod installation;
#[doc(hidden)]
pub mod internals;
mod k8s;
#[cfg(test)]
#[path = "../tests/mock/mod.rs"]
mod mock;
mod observe;
mod process;
mod rules;
mod server;
mod settings;
#[cfg(test)]
mod testing;

#[doc(hidden)]
pub use cli::main;
// The files that `mock` shares with the cluster tests import these two modules from the root.
#[cfg(test)]
use mock::{steps, support};
