//! The decisions of a rotation, in their order.

use std::{fmt, time::Duration};

use jiff::Timestamp;

use super::{
    serving_secret::{IssuingState, SecretAction, ServingSecret},
    state::{CaState, SuccessorCa},
};
use crate::{
    base::time::{after, span},
    certs::{
        bundle::Bundle,
        ca::{CA_NAME, CaError},
        certificate::Certificate,
        key::CertificateWithKey,
        lifetimes::MAX_CHECK_INTERVAL,
    },
    settings::Lifetimes,
};

/// The delay until the next reconcile while a live bundle is outdated. A watch usually triggers it
/// earlier.
const OUTDATED_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Everything that decides the next step.
#[derive(Clone, Debug)]
pub(crate) struct RotationInput<'a> {
    /// The wall clock.
    pub now: Timestamp,
    /// The configured durations.
    pub(crate) lifetimes: Lifetimes,
    /// The content of the CA Secret.
    pub state: CaState,
    /// The serving Secrets, one for each Service.
    pub secrets: &'a [ServingSecret],
    /// The `caBundle` of every webhook configuration that exists. It is empty if the API server
    /// cannot read it.
    pub live: &'a [Bundle],
}

/// The next step.
#[derive(Debug)]
pub(crate) struct RotationPlan {
    /// The new content of the CA Secret.
    pub state: CaState,
    /// The action for each serving Secret, in the order of [`RotationInput::secrets`].
    pub(crate) actions: Vec<SecretAction>,
    /// The bundle for `ca.crt` and every `caBundle`.
    pub bundle: Bundle,
    /// The changes of the CA, for Events.
    pub changes: Vec<CaChange>,
    /// The latest time of the next reconcile.
    pub(crate) check_at: Timestamp,
}

/// The phase of the rotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RotationPhase {
    /// One CA issues, and no successor exists.
    Stable,
    /// A successor exists, and not every live bundle contains it.
    Publishing,
    /// Every live bundle contains the successor, for less than the settle time.
    Settling,
}

/// A change of the operator's CA.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CaChange {
    /// A new CA exists: the first one, or a successor.
    Created {
        /// The expiry time.
        expires: Timestamp,
    },
    /// A CA has started to issue certificates.
    Activated {
        /// The expiry time.
        expires: Timestamp,
    },
    /// A CA has expired and has left the bundle.
    Expired {
        /// The expiry time.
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
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Stable => "stable",
            Self::Publishing => "publishing",
            Self::Settling => "settling",
        }
    }
}

impl RotationPlan {
    /// The phase after the plan is carried out.
    pub(crate) fn phase(&self) -> RotationPhase {
        match &self.state.next {
            None => RotationPhase::Stable,
            Some(next) if next.published.is_none() => RotationPhase::Publishing,
            Some(_) => RotationPhase::Settling,
        }
    }
}

/// Decides the next step. Planning again after that step returns the same state and no further
/// step.
pub(crate) fn plan(input: RotationInput<'_>) -> Result<RotationPlan, CaError> {
    let RotationInput {
        now,
        lifetimes,
        mut state,
        secrets,
        live,
    } = input;
    let mut changes = Vec::new();

    // A CA that is not valid now cannot issue. Its certificate stays in the bundle until it
    // expires.
    let is_invalid = |ca: &CertificateWithKey| !ca.certificate().validity().is_valid_at(now);
    if let Some(ca) = state.current.take_if(|ca| is_invalid(ca)) {
        state.retired.insert(ca.certificate().clone());
    }
    state.next.take_if(|next| is_invalid(&next.ca));

    if !has_all_issuers(&state, secrets, now) {
        let live = live.iter().flat_map(Bundle::certificates);
        let own = live.filter(|ca| ca.can_sign() && ca.common_name() == CA_NAME);
        state.retired.extend(own.cloned());
    }

    let is_due = |ca: &CertificateWithKey| now >= ca.certificate().validity().renew_at();
    if state.next.is_none() && state.current.as_ref().is_none_or(is_due) {
        let ca = CertificateWithKey::new_ca(now, lifetimes.ca)?;
        let expires = ca.certificate().validity().not_after;
        changes.push(CaChange::Created { expires });
        state.next = Some(SuccessorCa {
            ca,
            published: None,
        });
    }
    if let Some(expires) = activate_successor(&mut state, now, lifetimes, secrets, live) {
        changes.push(CaChange::Activated { expires });
    }

    let unexpired = state.retired.unexpired(now);
    let expired = state.retired.without(&unexpired);
    state.retired = unexpired;
    changes.extend(expired.certificates().iter().map(|ca| CaChange::Expired {
        expires: ca.validity().not_after,
    }));

    let bundle = state.bundle();
    let current = state.current.as_ref().map(CertificateWithKey::certificate);
    let issuing = IssuingState {
        now,
        lifetimes,
        rotating: state.next.is_some(),
        current,
        is_published: current.is_none_or(|ca| is_in_all(live, ca)),
        bundle: &bundle,
    };
    Ok(RotationPlan {
        actions: secrets
            .iter()
            .map(|secret| issuing.action(secret))
            .collect(),
        check_at: check_at(&state, &bundle, now, lifetimes, secrets, live),
        state,
        bundle,
        changes,
    })
}

/// Returns whether the known CAs issued every valid serving certificate. This is false if the CA
/// Secret was lost, damaged or restored from a backup. Then the CAs of the live bundles stay
/// trusted.
fn has_all_issuers(state: &CaState, secrets: &[ServingSecret], now: Timestamp) -> bool {
    let bundle = state.bundle();
    state.current.is_some()
        && secrets.iter().all(|secret| {
            secret.check(None, now).is_err() || secret.check(Some(&bundle), now).is_ok()
        })
}

/// Makes the successor the current CA if no webhook call can fail. Returns the expiry time of the
/// activated CA.
fn activate_successor(
    state: &mut CaState,
    now: Timestamp,
    lifetimes: Lifetimes,
    secrets: &[ServingSecret],
    live: &[Bundle],
) -> Option<Timestamp> {
    let must_wait = has_working_webhooks(state, now, secrets);
    let current = state.current.as_ref().map(CertificateWithKey::certificate);
    let next = state.next.as_mut()?;
    if must_wait {
        let is_published = is_in_all(live, next.ca.certificate())
            && current.is_none_or(|current| is_in_all(live, current));
        // If the clock was set back, the wait does not become longer.
        next.published = is_published.then(|| next.published.unwrap_or(now).min(now));
        if span(next.published?, now) < lifetimes.settle_time {
            return None;
        }
    }
    let ca = state.next.take()?.ca;
    let expires = ca.certificate().validity().not_after;
    if let Some(old) = state.current.replace(ca) {
        state.retired.insert(old.certificate().clone());
    }
    Some(expires)
}

/// Returns whether a webhook that works could fail if a new CA issued at once. If a webhook has no
/// valid certificate, or soon has none, waiting does not help.
fn has_working_webhooks(state: &CaState, now: Timestamp, secrets: &[ServingSecret]) -> bool {
    let works = |secret: &ServingSecret| {
        secret
            .check(Some(&state.retired), now)
            .is_ok_and(|certificate| now < certificate.validity().urgent_at())
    };
    state.current.is_some() || (!secrets.is_empty() && secrets.iter().all(works))
}

fn is_in_all(live: &[Bundle], certificate: &Certificate) -> bool {
    live.iter()
        .all(|bundle| bundle.has_certificate(certificate))
}

/// The time of the next step, at most [`MAX_CHECK_INTERVAL`] from now.
fn check_at(
    state: &CaState,
    bundle: &Bundle,
    now: Timestamp,
    lifetimes: Lifetimes,
    secrets: &[ServingSecret],
    live: &[Bundle],
) -> Timestamp {
    let is_outdated = !live.iter().all(|live| live.has_all(bundle));
    let settled = state
        .next
        .as_ref()
        .and_then(|next| next.published)
        .map(|since| after(since, lifetimes.settle_time));
    let renewal = state
        .current
        .as_ref()
        .map(|ca| ca.certificate().validity().renew_at());
    // A certificate is valid until the end of its last second.
    let expiry = state
        .retired
        .certificates()
        .iter()
        .map(|ca| after(ca.validity().not_after, Duration::from_secs(1)));
    let certificates = secrets
        .iter()
        .filter_map(|secret| secret.check(None, now).ok())
        .flat_map(|certificate| {
            let validity = certificate.validity();
            [
                validity.renew_at(),
                validity.urgent_at(),
                validity.not_after,
            ]
        });
    let latest = if is_outdated {
        OUTDATED_CHECK_INTERVAL
    } else {
        MAX_CHECK_INTERVAL
    };
    expiry
        .chain(certificates)
        .chain(settled)
        .chain(renewal)
        .filter(|at| *at > now)
        .fold(after(now, latest), Timestamp::min)
}
