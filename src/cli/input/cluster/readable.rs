//! Parts of the cluster that are read, absent or unknown.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::k8s::call::CallError;

/// A part of the cluster, or the reason why it is unknown. An absent part is `None`, or an empty
/// list.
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
    /// The user lacks a permission.
    Forbidden,
    /// The CRD is not installed.
    UnknownKind,
    /// The API server has not answered, or is overloaded.
    Temporary,
    /// The request failed for another reason.
    Failure,
}

/// The error for an unknown part without which a command cannot work.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
pub(crate) struct ReadError {
    reason: String,
    pub(crate) cause: UnreadableCause,
}

/// A list is unknown if one of its items is.
impl<T> FromIterator<Readable<T>> for Readable<Vec<T>> {
    fn from_iter<I: IntoIterator<Item = Readable<T>>>(items: I) -> Self {
        let mut all = Vec::new();
        for item in items {
            match item {
                Readable::Read(item) => all.push(item),
                unknown @ Readable::Unreadable { .. } => return unknown.map(|_| Vec::new()),
            }
        }
        Self::Read(all)
    }
}

impl<T> Readable<T> {
    /// Creates a part from the answer to a request that needs a permission such as `list nodes`.
    pub(crate) fn with_permission(permission: &str, result: Result<T, CallError>) -> Self {
        let error = match result {
            Ok(read) => return Self::Read(read),
            Err(error) => error,
        };
        let failed = |reason: &str| format!("failed to {permission}: {reason}");
        let is_throttled = error.status().is_some_and(|status| status.code == 429);
        let (unreadable, cause) = if error.is_forbidden() {
            let reason = format!("you have no permission to {permission}");
            (reason, UnreadableCause::Forbidden)
        } else if error.is_unknown_kind() {
            (failed(error.message()), UnreadableCause::UnknownKind)
        } else if error.is_result_unknown() || error.is_expired() || is_throttled {
            (failed(error.message()), UnreadableCause::Temporary)
        } else {
            (failed(error.message()), UnreadableCause::Failure)
        };
        Self::Unreadable { unreadable, cause }
    }

    /// Returns a part without which a command cannot work.
    pub(crate) fn required(self) -> Result<T, ReadError> {
        match self {
            Self::Read(read) => Ok(read),
            Self::Unreadable {
                unreadable: reason,
                cause,
            } => Err(ReadError { reason, cause }),
        }
    }

    /// Treats a kind that the API server does not know as a kind without objects.
    pub(crate) fn or_absent(self) -> Self
    where
        T: Default,
    {
        if self.is_unknown_kind() {
            Self::Read(T::default())
        } else {
            self
        }
    }

    /// Returns the reason why the part is unknown.
    pub(crate) fn reason(&self) -> Option<&str> {
        match self {
            Self::Read(_) => None,
            Self::Unreadable { unreadable, .. } => Some(unreadable),
        }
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

    /// Returns the reason why the part cannot be read, unless the user lacks a permission or the
    /// CRD is missing.
    pub(crate) fn failure(&self) -> Option<&str> {
        match self {
            Self::Unreadable {
                unreadable,
                cause: UnreadableCause::Failure | UnreadableCause::Temporary,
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
