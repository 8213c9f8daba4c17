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
    Unreadable(ReadError),
}

/// The cause that keeps a command from reading a part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UnreadableCause {
    /// The user lacks a permission.
    Forbidden,
    /// The CRD is not installed.
    UnknownKind,
    /// The answer has not arrived, or the API server is overloaded. This says nothing about the
    /// health of the cluster, because the link of the user can be the cause.
    Unanswered,
    /// The API server has answered with an error of its own.
    ServerError,
    /// The request failed for another reason.
    Failure,
}

/// The reason why a part is unknown, as the user reads it.
#[derive(Clone, Debug, PartialEq, Serialize, thiserror::Error)]
#[error("{unreadable}")]
pub(crate) struct ReadError {
    pub(crate) unreadable: String,
    #[serde(skip)]
    pub(crate) cause: UnreadableCause,
}

impl ReadError {
    /// Returns true if the same request can succeed later.
    pub(crate) fn is_temporary(&self) -> bool {
        matches!(
            self.cause,
            UnreadableCause::Unanswered | UnreadableCause::ServerError
        )
    }
}

/// A list is unknown if one of its items is.
impl<T> FromIterator<Readable<T>> for Readable<Vec<T>> {
    fn from_iter<I: IntoIterator<Item = Readable<T>>>(items: I) -> Self {
        let all: Result<_, _> = items.into_iter().map(Readable::required).collect();
        all.map_or_else(Self::Unreadable, Self::Read)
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
        } else if error.is_unanswered() || error.is_timeout() || error.is_expired() || is_throttled
        {
            (failed(error.message()), UnreadableCause::Unanswered)
        } else if error.is_result_unknown() {
            (failed(error.message()), UnreadableCause::ServerError)
        } else {
            (failed(error.message()), UnreadableCause::Failure)
        };
        Self::Unreadable(ReadError { unreadable, cause })
    }

    /// Returns a part without which a command cannot work.
    pub(crate) fn required(self) -> Result<T, ReadError> {
        match self {
            Self::Read(read) => Ok(read),
            Self::Unreadable(error) => Err(error),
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
        Some(&self.as_result().err()?.unreadable)
    }

    fn as_result(&self) -> Result<&T, &ReadError> {
        match self {
            Self::Read(read) => Ok(read),
            Self::Unreadable(error) => Err(error),
        }
    }

    pub(crate) fn from_failure(reason: impl Into<String>) -> Self {
        let (unreadable, cause) = (reason.into(), UnreadableCause::Failure);
        Self::Unreadable(ReadError { unreadable, cause })
    }

    pub(crate) fn and_then<U>(self, next: impl FnOnce(T) -> Readable<U>) -> Readable<U> {
        self.required().map_or_else(Readable::Unreadable, next)
    }

    pub(crate) fn map<U>(self, change: impl FnOnce(T) -> U) -> Readable<U> {
        self.and_then(|read| Readable::Read(change(read)))
    }

    pub(crate) fn as_ref(&self) -> Readable<&T> {
        let result = self.as_result().map_err(Clone::clone);
        result.map_or_else(Readable::Unreadable, Readable::Read)
    }

    /// Returns the reason why the part cannot be read, unless the user lacks a permission or the
    /// CRD is missing.
    pub(crate) fn failure(&self) -> Option<&str> {
        let error = self.as_result().err()?;
        (error.is_temporary() || error.cause == UnreadableCause::Failure)
            .then_some(&error.unreadable)
    }

    /// Returns the [`Self::failure`] if it shows a fault of the cluster, like a malformed object.
    pub(crate) fn fault(&self) -> Option<&str> {
        self.failure().filter(|_| !self.is_unanswered())
    }

    pub(crate) fn is_unanswered(&self) -> bool {
        matches!(self, Self::Unreadable(it) if it.cause == UnreadableCause::Unanswered)
    }

    /// Returns whether the part cannot be read because its CRD is not installed.
    pub(crate) fn is_unknown_kind(&self) -> bool {
        matches!(self, Self::Unreadable(it) if it.cause == UnreadableCause::UnknownKind)
    }

    /// Returns the part if it could be read.
    pub(crate) fn read(&self) -> Option<&T> {
        self.as_result().ok()
    }
}

/// Returns the part with this key.
pub(crate) fn find<'a, K: Ord, T>(parts: &'a BTreeMap<K, Readable<T>>, key: &K) -> Readable<&'a T> {
    parts.get(key).map_or_else(
        || Readable::from_failure("it was not read"),
        Readable::as_ref,
    )
}
