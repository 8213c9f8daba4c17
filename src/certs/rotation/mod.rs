//! Rotation of the operator's CA and of the serving certificates: decides the next step from the current state.
//!
//! ```text
//! Stable ── last third of the CA ──> Publishing ── every live caBundle contains both CAs ──> Settling
//!   ^                               (the successor exists                                  (settle time)
//!   |                                and is in the bundle)                                       |
//!   └─────────────────── the successor issues new certificates ──────────────────────────────────┘
//! ```
//!
//! Two rules keep every call answered:
//!
//! - A CA issues only after every live `caBundle` has contained it for the settle time. The only exception is a lost CA together
//!   with a Secret that has no valid certificate.
//! - The bundle contains every CA that has not expired, so it verifies what a slow replica still serves.
//!
//! [`plan`] is a function of the time, the Secrets and the live bundles. The CA Secret stores everything that it must
//! remember. If a process is killed at any point, the next one continues. It writes the CA Secret first, then the serving
//! Secrets, then the `caBundle` of the webhook configurations.

mod plan;
pub mod serving_secret;
pub mod state;

use std::fmt;

use jiff::Timestamp;

use super::bundle::Bundle;
use crate::settings::Lifetimes;
use serving_secret::{SecretAction, ServingSecret};
use state::CaState;

pub use plan::plan;

/// Everything that decides the next step.
#[derive(Clone, Debug)]
pub struct RotationInput<'a> {
    /// The wall clock.
    pub now: Timestamp,
    /// The configured durations.
    pub lifetimes: Lifetimes,
    /// The content of the CA Secret.
    pub state: CaState,
    /// The serving Secrets, one for each Service.
    pub secrets: &'a [ServingSecret],
    /// The `caBundle` of every webhook configuration that exists. It is empty if the API server cannot read it.
    pub live: &'a [Bundle],
}

/// The next step.
#[derive(Debug)]
pub struct RotationPlan {
    /// The new content of the CA Secret.
    pub state: CaState,
    /// The action for each serving Secret, in the order of [`RotationInput::secrets`].
    pub actions: Vec<SecretAction>,
    /// The bundle for `ca.crt` and every `caBundle`.
    pub bundle: Bundle,
    /// The changes of the CA, for Events.
    pub changes: Vec<CaChange>,
    /// The latest time of the next reconcile.
    pub check_at: Timestamp,
}

/// The phase of the rotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RotationPhase {
    /// One CA issues, and no successor exists.
    Stable,
    /// A successor exists, and not every live bundle contains it.
    Publishing,
    /// Every live bundle contains the successor, for less than the settle time.
    Settling,
}

/// A change of the operator's CA.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CaChange {
    /// A new CA exists: the first one, or a successor.
    Created {
        /// When it expires.
        expires: Timestamp,
    },
    /// A CA has started to issue certificates.
    Activated {
        /// When it expires.
        expires: Timestamp,
    },
    /// A CA has expired and has left the bundle.
    Expired {
        /// When it expired.
        expires: Timestamp,
    },
    /// A value in the CA Secret was invalid and was replaced.
    Repaired {
        /// The value and the error, without any text of a key.
        what: String,
    },
}

impl fmt::Display for CaChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Created { expires } => write!(f, "created a CA that is valid until {expires}"),
            Self::Activated { expires } => {
                write!(
                    f,
                    "the CA that is valid until {expires} issues certificates now"
                )
            }
            Self::Expired { expires } => {
                write!(f, "removed the CA that expired at {expires}")
            }
            Self::Repaired { what } => write!(f, "repaired the CA Secret: {what}"),
        }
    }
}

impl RotationPhase {
    /// The name in logs and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Stable => "stable",
            Self::Publishing => "publishing",
            Self::Settling => "settling",
        }
    }
}

impl RotationPlan {
    /// The phase after the plan is carried out.
    pub fn phase(&self) -> RotationPhase {
        match &self.state.next {
            None => RotationPhase::Stable,
            Some(next) if next.published.is_none() => RotationPhase::Publishing,
            Some(_) => RotationPhase::Settling,
        }
    }
}

#[cfg(test)]
mod simulation;
#[cfg(test)]
mod tests;
