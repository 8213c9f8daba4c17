//! The input and the result of a reconcile of the Secrets.

use std::{fmt, time::Duration};

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;

use crate::{
    api::CA_SECRET,
    certs::{
        bundle::Bundle,
        ca::CaError,
        lifetimes::Validity,
        names::TlsEndpoint,
        rotation::{CaChange, RotationPhase, serving_secret::IssueReason},
    },
    k8s::call::CallError,
    settings::{INJECTOR_CA_CRT, OPERATOR_CA_CRT},
};

/// The number of times that a reconcile starts again because another client has changed a Secret.
/// Each attempt sees that change, so more attempts mean that somebody keeps writing.
pub(super) const ATTEMPTS: usize = 8;

/// The variable that enables the cert-manager mode.
const CERT_MANAGER: &str = "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED";

/// The input of a reconcile, beside the Secrets.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SecretInput<'a> {
    /// The wall clock.
    pub now: Timestamp,
    /// The `SriovOperatorConfig`, which owns the Secrets.
    pub owner: &'a OwnerReference,
    /// The Services with their Secrets.
    pub endpoints: &'a [TlsEndpoint],
    /// The `caBundle` of every webhook configuration that exists. It is empty if there is none.
    pub live: &'a [Bundle],
}

/// The result of a reconcile.
#[derive(Debug)]
pub(crate) struct SecretOutcome {
    /// The bundle for every webhook configuration.
    pub bundle: Bundle,
    /// The phase of the rotation.
    pub(crate) phase: RotationPhase,
    /// The longest delay until the next reconcile. A change of a Secret or `caBundle` triggers it
    /// earlier.
    pub(crate) check_again_in: Duration,
    /// The validity period of the CA that issues.
    pub(crate) ca_validity: Option<Validity>,
    /// The changes, for Events.
    pub changes: Vec<CertificateChange>,
    /// The errors of single serving Secrets.
    pub errors: Vec<SecretError>,
}

/// A change of the operator's certificates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CertificateChange {
    /// The CA changed.
    Ca(CaChange),
    /// A serving certificate was issued.
    Issued {
        /// The name of its Secret.
        secret: String,
        /// The expiry time.
        expires: Timestamp,
        /// The reason why it was issued.
        reason: IssueReason,
    },
}

impl fmt::Display for CertificateChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ca(change) => change.fmt(f),
            Self::Issued {
                secret,
                expires,
                reason,
            } => write!(
                f,
                "issued a certificate that is valid until {expires} for Secret {secret}: {reason}"
            ),
        }
    }
}

/// The reason why a Secret is not as the operator needs it.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SecretError {
    /// Others manage a serving Secret.
    #[error(
        "Secret {namespace}/{name} exists, and the operator did not create it. To let the \
         operator issue a certificate, delete it. To keep the Secret, set {OPERATOR_CA_CRT} and \
         {INJECTOR_CA_CRT} to the CA bundles that verify your certificates"
    )]
    OfOthers {
        /// Namespace of the Secret.
        namespace: String,
        /// Name of the Secret.
        name: String,
    },
    /// cert-manager has issued the certificate of a serving Secret.
    #[error(
        "Secret {namespace}/{name} contains a certificate of cert-manager, so this operator does \
         not renew it. To use cert-manager, set {CERT_MANAGER}=true. To let this operator issue a \
         certificate, delete the Secret. If there is a Certificate for the Secret, delete it first"
    )]
    OfCertManager {
        /// Namespace of the Secret.
        namespace: String,
        /// Name of the Secret.
        name: String,
    },
    /// Others manage the CA Secret.
    #[error(
        "Secret {namespace}/{CA_SECRET} exists, and the operator did not create it. To let the \
         operator create a CA, delete or rename the Secret"
    )]
    CaOfOthers {
        /// Namespace of the Secret.
        namespace: String,
    },
    /// OpenShift's service CA has not created a serving Secret for the present Service.
    #[error(
        "Secret {namespace}/{name} exists, and OpenShift's service CA only writes to Secrets that \
         it has created for the present Service. To let the service CA create a new one, delete \
         it. Until then, its certificate stays in use, but a webhook that is not registered stays off"
    )]
    NotOfServiceCa {
        /// Namespace of the Secret.
        namespace: String,
        /// Name of the Secret.
        name: String,
    },
    /// The API server denied a call, or did not answer.
    #[error(transparent)]
    Call(#[from] CallError),
    /// A certificate could not be issued.
    #[error(transparent)]
    Ca(#[from] CaError),
    /// Another client keeps changing the Secrets.
    #[error(
        "failed to update the certificate Secrets in namespace {namespace}, because others \
         changed them {ATTEMPTS} times in a row"
    )]
    Contended {
        /// Namespace of the Secrets.
        namespace: String,
    },
}

impl SecretError {
    /// Returns whether the error can end without help, so that it is worth a retry.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(self, Self::Call(_) | Self::Ca(_) | Self::Contended { .. })
    }

    /// Returns whether a Secret has changed since it was read.
    pub(super) fn is_conflict(&self) -> bool {
        matches!(self, Self::Call(error) if error.is_conflict() || error.is_not_found())
    }
}
