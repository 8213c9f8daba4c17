//! The decision about a request. [`answer`](super::answer) writes the response for the API server.

use serde::Serialize;

use crate::rules::validate::StatusCause;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The API server may store the object, after it has applied the patch.
    Allow {
        /// The text of a JSON patch, which is not empty.
        patch: Option<Vec<u8>>,
        /// The warnings for the user, within the limits of `limit_warnings`.
        warnings: Vec<String>,
    },
    /// The API server must not store the object.
    Deny {
        denial: Denial,
        warnings: Vec<String>,
    },
}

impl Decision {
    /// Allows the object without changes and warnings.
    pub fn allow() -> Self {
        Self::allow_with(None, Vec::new())
    }

    pub(crate) fn allow_with(patch: Option<Vec<u8>>, warnings: Vec<String>) -> Self {
        Self::Allow { patch, warnings }
    }

    pub fn deny(denial: Denial) -> Self {
        Self::deny_with(denial, Vec::new())
    }

    pub(crate) fn deny_with(denial: Denial, warnings: Vec<String>) -> Self {
        Self::Deny { denial, warnings }
    }
}

/// The reason for a denial: the fields of a `metav1.Status` that users can see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Denial {
    /// The HTTP status code, 400 or above.
    pub code: u16,
    /// The `metav1.StatusReason`.
    pub reason: &'static str,
    /// The text that controllers and Events show.
    pub message: String,
    /// The text that kubectl shows for the reason `Invalid`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) details: Option<StatusDetails>,
}

impl Denial {
    /// A new object is invalid. This denial needs `details`, because kubectl shows nothing else.
    pub fn invalid(message: impl Into<String>) -> Self {
        Self::new(422, "Invalid", message)
    }

    /// The object is not allowed at the moment. The reason is not `Invalid`, because
    /// `kubectl apply --force` would delete and recreate the object.
    pub(crate) fn forbidden(message: impl Into<String>) -> Self {
        Self::new(403, "Forbidden", message)
    }

    /// The request or its object is malformed.
    pub fn bad_request(message: impl Into<String>) -> Self {
        Self::new(400, "BadRequest", message)
    }

    /// The review is above the size limit.
    pub(crate) fn too_large(message: impl Into<String>) -> Self {
        Self::new(413, "RequestEntityTooLarge", message)
    }

    /// The operator has a bug.
    pub(crate) fn internal(message: impl Into<String>) -> Self {
        Self::new(500, "InternalError", message)
    }

    fn new(code: u16, reason: &'static str, message: impl Into<String>) -> Self {
        Self {
            code,
            reason,
            message: message.into(),
            details: None,
        }
    }
}

/// The fields of `metav1.StatusDetails` that users can see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct StatusDetails {
    pub group: &'static str,
    pub kind: &'static str,
    /// Empty if the API server generates the name.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// One cause per error.
    pub causes: Vec<StatusCause>,
}

/// The reason why there is no decision. The request can be valid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DecisionError {
    /// A decision is not possible yet, for example because a cache is not filled. The API server
    /// tries again until its deadline.
    Unavailable(String),
    /// A bug of the operator. The failure policy decides.
    Bug(String),
}
