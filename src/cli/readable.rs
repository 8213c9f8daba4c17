//! Parts of the cluster that the user may have no right to read.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::k8s::call::CallError;

/// The reason why the objects of a kind cannot be read if its CRD is not installed.
pub(crate) const UNKNOWN_KIND: &str = "the API server does not know the kind";

/// The beginning of the reason why a user cannot read a part without a right.
const NO_RIGHT: &str = "you have no right to";

/// A part of the cluster, or the reason why it cannot be read.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub(crate) enum Readable<T> {
    Read(T),
    Unreadable { unreadable: String },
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
        let unreadable = match result {
            Ok(read) => return Self::Read(read),
            Err(error) if error.is_forbidden() => format!("{NO_RIGHT} {right}"),
            Err(error) if error.is_unknown_kind() => format!("{prefix}{UNKNOWN_KIND}"),
            Err(error) => format!("{prefix}{}", error.message()),
        };
        Self::Unreadable { unreadable }
    }

    pub(crate) fn and_then<U>(self, next: impl FnOnce(T) -> Readable<U>) -> Readable<U> {
        match self {
            Self::Read(read) => next(read),
            Self::Unreadable { unreadable } => Readable::Unreadable { unreadable },
        }
    }

    pub(crate) fn map<U>(self, change: impl FnOnce(T) -> U) -> Readable<U> {
        self.and_then(|read| Readable::Read(change(read)))
    }

    pub(crate) fn as_ref(&self) -> Readable<&T> {
        match self {
            Self::Read(read) => Readable::Read(read),
            Self::Unreadable { unreadable } => Readable::Unreadable {
                unreadable: unreadable.clone(),
            },
        }
    }

    /// Returns the reason why the part cannot be read, unless the user lacks a right or the CRD is missing.
    pub(crate) fn failure(&self) -> Option<&str> {
        match self {
            Self::Unreadable { unreadable }
                if !unreadable.starts_with(NO_RIGHT) && !unreadable.ends_with(UNKNOWN_KIND) =>
            {
                Some(unreadable)
            }
            _ => None,
        }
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
        || Readable::Unreadable {
            unreadable: "it was not read".to_owned(),
        },
        Readable::as_ref,
    )
}
