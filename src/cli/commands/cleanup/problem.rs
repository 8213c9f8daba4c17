//! The reasons why a cleanup is not complete.

use crate::k8s::{apply, call::CallError};

/// A step that failed, or an object that still exists.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct CleanupProblem {
    pub(super) text: String,
    /// A permission is missing, so that waiting does not help.
    pub(super) is_forbidden: bool,
}

impl From<&RemainingObject> for CleanupProblem {
    fn from(remaining: &RemainingObject) -> Self {
        Self {
            text: format!("{}: {}", remaining.object, remaining.reason),
            is_forbidden: false,
        }
    }
}

impl From<CallError> for CleanupProblem {
    fn from(error: CallError) -> Self {
        Self {
            text: error.to_string(),
            is_forbidden: error.is_forbidden(),
        }
    }
}

impl From<apply::Error> for CleanupProblem {
    fn from(error: apply::Error) -> Self {
        Self {
            text: error.to_string(),
            is_forbidden: error.is_forbidden(),
        }
    }
}

/// An object that still exists, with the reason.
pub(super) struct RemainingObject {
    pub(super) object: String,
    pub(super) reason: String,
}
