//! Rotation of the operator's CA and of the serving certificates: decides the next step from the
//! current state.
//!
//! ```text
//! Stable ── last third of the CA ──> Publishing ── every live caBundle contains both CAs ──> Settling
//!   ^                               (the successor exists                                  (settle time)
//!   |                                and is in the bundle)                                       |
//!   └─────────────────── the successor issues new certificates ──────────────────────────────────┘
//! ```
//!
//! Two rules make sure that no webhook call fails:
//!
//! - A CA issues only after every live `caBundle` has contained it for the settle time. The only
//!   exception is a lost CA together with a Secret that has no valid certificate.
//! - The bundle contains every CA that has not expired, so it verifies what a slow replica still
//!   serves.
//!
//! `plan` is a function of the time, the Secrets and the live bundles. The CA Secret stores
//! everything that it must remember. If a process is killed at any point, the next one continues.
//! It writes the CA Secret first, then the serving Secrets, then the `caBundle` of the webhook
//! configurations.

mod plan;
pub(crate) mod serving_secret;
pub(crate) mod state;

pub(crate) use plan::{CaChange, RotationInput, RotationPhase, RotationPlan, plan};

#[cfg(test)]
mod tests;
