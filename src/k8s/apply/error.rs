//! Explains why an object could not be applied or deleted. Each error names the object.

use std::time::Duration;

use super::{ObjectRef, UnmanagedKind};
use crate::k8s::{call::CallError, not_found::describe_missing_kind};

/// The reason why an object could not be applied or deleted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error(transparent)]
    Unsupported(#[from] UnmanagedKind),
    /// The API server does not know the kind, such as `ServiceMonitor` without the Prometheus
    /// operator.
    #[error("{}: {}", .0, describe_missing_kind(.0.kind.group, .0.kind.version, .0.kind.plural))]
    UnknownKind(ObjectRef),
    /// An object with this name exists, and nothing proves that it belongs to the operator.
    #[error("{0} exists and is not managed by this operator: delete or rename it")]
    OfOthers(ObjectRef),
    /// A cluster-scoped object belongs to an installation in another namespace.
    #[error(
        "{object} belongs to the operator in namespace {namespace}: a cluster can have one \
         installation, so delete the other one first"
    )]
    OtherInstallation {
        object: ObjectRef,
        /// The namespace of the other installation.
        namespace: String,
    },
    /// The rendered object does not fit the schema of its kind. This is an error in a template, and
    /// a retry does not help.
    #[error("the template of {object} is invalid: {message}")]
    Malformed {
        object: ObjectRef,
        /// The answer of the API server on one line.
        message: String,
    },
    /// Another field manager keeps changing the object, so the operator waits before the next
    /// repair.
    #[error("field manager {manager} keeps changing {object}")]
    Conflict {
        object: ObjectRef,
        /// The other field manager.
        manager: String,
        /// The time until the next repair.
        retry_in: Duration,
    },
    /// The API server denied a request, or did not answer.
    #[error(transparent)]
    Call(#[from] CallError),
}

/// The API server answers with an internal error that begins like this if an applied object does
/// not fit its schema.
const UNTYPED: &str = "failed to create typed patch object";

impl Error {
    /// The ServiceAccount lacks a right.
    pub(crate) fn is_forbidden(&self) -> bool {
        matches!(self, Self::Call(error) if error.is_forbidden())
    }

    /// Returns true if a structured cause of the answer names this field as invalid.
    pub(super) fn is_invalid_field(&self, field: &str) -> bool {
        let Self::Call(error) = self else {
            return false;
        };
        let details = error.status().and_then(|status| status.details.as_ref());
        error.is_invalid()
            && details
                .is_some_and(|details| details.causes.iter().any(|cause| cause.field == field))
    }

    /// The content of the object is invalid.
    pub(super) fn is_invalid(&self) -> bool {
        matches!(self, Self::Call(error) if error.is_invalid())
    }

    /// Converts the error of a request about this object.
    pub(super) fn of_call(object: &ObjectRef, error: CallError) -> Self {
        if error.is_unknown_kind() {
            return Self::UnknownKind(object.clone());
        }
        if error.message().starts_with(UNTYPED) {
            return Self::Malformed {
                object: object.clone(),
                message: error.message().to_owned(),
            };
        }
        Self::Call(error)
    }
}
