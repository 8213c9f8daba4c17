//! Parts of the cluster that the user may have no right to read.

use std::{collections::BTreeMap, time::Duration};

use serde::Serialize;

use crate::k8s::call::call_within;

/// The time limit of each request.
pub(crate) const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// The reason why the objects of a kind cannot be read if its CRD is not installed.
pub(crate) const UNKNOWN_KIND: &str = "the API server does not know the kind";

/// A part of the cluster, or the reason why it cannot be read.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub(crate) enum Readable<T> {
    Read(T),
    Unreadable { unreadable: String },
}

impl<T> Readable<T> {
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

/// Sends a request with the rights of the user. `right` names the right that the request needs, such as `list nodes`.
pub(crate) async fn read_part<T>(
    right: &str,
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Readable<T> {
    read_with(request, right, &format!("failed to {right}: ")).await
}

/// Sends a request like [`read_part`]. The reason does not name the part, because the report of the caller does.
pub(crate) async fn read_named_part<T>(
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Readable<T> {
    read_with(request, "read it", "").await
}

async fn read_with<T>(
    request: impl Future<Output = Result<T, kube::Error>>,
    right: &str,
    prefix: &str,
) -> Readable<T> {
    let unreadable = match call_within(READ_TIMEOUT, "read", right, request).await {
        Ok(read) => return Readable::Read(read),
        Err(error) if error.is_forbidden() => format!("you have no right to {right}"),
        Err(error) if error.is_unknown_kind() => format!("{prefix}{UNKNOWN_KIND}"),
        Err(error) => format!("{prefix}{}", error.message()),
    };
    Readable::Unreadable { unreadable }
}
