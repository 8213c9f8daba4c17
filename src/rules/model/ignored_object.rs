//! The error for a stored object that the operator ignores.

use crate::base::field_error::FieldError;

/// A stored object that has no effect, because it is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{kind} {name} is ignored: {error}")]
pub struct IgnoredObject {
    pub kind: Box<str>,
    pub name: String,
    pub error: FieldError,
}
