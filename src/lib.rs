//! The SR-IOV network operator: reconciler, admission server and certificates in one process.
//!
//! # Use the library
//!
//! Start with [`api`]. It has the types of the custom resources, their [CRDs](api::crd), and the
//! keys of the [labels](api::labels) and [annotations](api::annotations). The other modules
//! implement the operator, and this documentation hides them.
//!
//! # Compatibility
//!
//! Later releases keep these promises for all public items of a release, also the hidden ones:
//!
//! - Paths and signatures stay. An item that moves keeps a re-export at its former path.
//! - A struct that callers can build gets no new field.
//! - An enum that callers can match gets no new variant.
//!
//! Texts for people, such as error messages, can change.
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

#[doc(hidden)]
pub mod admission;
pub mod api;
#[doc(hidden)]
pub mod base;
#[doc(hidden)]
pub mod caches;
#[doc(hidden)]
pub mod certs;
#[doc(hidden)]
pub mod cli;
#[doc(hidden)]
pub mod controllers;
#[doc(hidden)]
pub mod installation;
#[doc(hidden)]
pub mod k8s;
#[doc(hidden)]
pub mod observe;
#[doc(hidden)]
pub mod process;
#[doc(hidden)]
pub mod rules;
#[doc(hidden)]
pub mod server;
#[doc(hidden)]
pub mod settings;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod testing;
