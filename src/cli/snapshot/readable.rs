//! Parts of the cluster that the user may have no right to read.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::k8s::call::CallError;

/// A part of the cluster, or the reason why it cannot be read.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub(crate) enum Readable<T> {
    Read(T),
    Unreadable {
        /// The reason, as the user reads it.
        unreadable: String,
        #[serde(skip)]
        cause: UnreadableCause,
    },
}

/// The cause that keeps a command from reading a part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UnreadableCause {
    /// The user lacks a right.
    Forbidden,
    /// The CRD is not installed.
    UnknownKind,
    /// The request failed for another reason.
    Failure,
}

/// The reason does not name the part, because the report of the caller does.
impl<T> From<Result<T, CallError>> for Readable<T> {
    fn from(result: Result<T, CallError>) -> Self {
        Self::with_prefix(result, "read it", "")
    }
}

impl<T> Readable<T> {
    /// Creates a part whose reason names the request. `right` is the right that the request needs, such as `list nodes`.
    pub(crate) fn with_right(right: &str, result: Result<T, CallError>) -> Self {
        Self::with_prefix(result, right, &format!("failed to {right}: "))
    }

    fn with_prefix(result: Result<T, CallError>, right: &str, prefix: &str) -> Self {
        let (unreadable, cause) = match result {
            Ok(read) => return Self::Read(read),
            Err(error) if error.is_forbidden() => (
                format!("you have no right to {right}"),
                UnreadableCause::Forbidden,
            ),
            Err(error) if error.is_unknown_kind() => (
                format!("{prefix}the API server does not know the kind"),
                UnreadableCause::UnknownKind,
            ),
            Err(error) => return Self::from_failure(format!("{prefix}{}", error.message())),
        };
        Self::Unreadable { unreadable, cause }
    }

    pub(crate) fn from_failure(reason: impl Into<String>) -> Self {
        Self::Unreadable {
            unreadable: reason.into(),
            cause: UnreadableCause::Failure,
        }
    }

    pub(crate) fn and_then<U>(self, next: impl FnOnce(T) -> Readable<U>) -> Readable<U> {
        match self {
            Self::Read(read) => next(read),
            Self::Unreadable { unreadable, cause } => Readable::Unreadable { unreadable, cause },
        }
    }

    pub(crate) fn map<U>(self, change: impl FnOnce(T) -> U) -> Readable<U> {
        self.and_then(|read| Readable::Read(change(read)))
    }

    pub(crate) fn as_ref(&self) -> Readable<&T> {
        match self {
            Self::Read(read) => Readable::Read(read),
            Self::Unreadable { unreadable, cause } => Readable::Unreadable {
                unreadable: unreadable.clone(),
                cause: *cause,
            },
        }
    }

    /// Returns the reason why the part cannot be read, unless the user lacks a right or the CRD is missing.
    pub(crate) fn failure(&self) -> Option<&str> {
        match self {
            Self::Unreadable {
                unreadable,
                cause: UnreadableCause::Failure,
            } => Some(unreadable),
            _ => None,
        }
    }

    /// Returns whether the part cannot be read because its CRD is not installed.
    pub(crate) fn is_unknown_kind(&self) -> bool {
        matches!(
            self,
            Self::Unreadable {
                cause: UnreadableCause::UnknownKind,
                ..
            }
        )
    }

    /// Returns the part if it could be read.
    pub(crate) fn read(&self) -> Option<&T> {
        match self {
            Self::Read(read) => Some(read),
            Self::Unreadable { .. } => None,
        }
    }
}

/// Returns the part with this key.
pub(crate) fn find<'a, K: Ord, T>(parts: &'a BTreeMap<K, Readable<T>>, key: &K) -> Readable<&'a T> {
    parts.get(key).map_or_else(
        || Readable::from_failure("it was not read"),
        Readable::as_ref,
    )
}
