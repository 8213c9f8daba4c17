//! Keeps the verdicts about the objects of the operator's namespace from clients that do not know
//! the path of the live webhook configuration.

use std::time::Duration;

use parking_lot::Mutex;
use subtle::ConstantTimeEq;
use tokio::time::Instant;

use super::review::AdmissionRequest;
use crate::api;

/// The time for which a replaced path still works, because the cache of an API server can be
/// behind, and a repeated call keeps its URL.
const KEEP_FOR: Duration = Duration::from_secs(60);

/// The paths on which the validating webhook judges the objects of the operator's namespace.
pub struct PrivatePath {
    namespace: String,
    /// Each path with its end. The live path has none.
    paths: Mutex<Vec<(String, Option<Instant>)>>,
}

impl PrivatePath {
    /// Creates an instance that accepts no path yet.
    pub(crate) fn new(namespace: &str) -> Self {
        Self {
            namespace: namespace.to_owned(),
            paths: Mutex::default(),
        }
    }

    /// Records the path of the live configuration, or that the webhook is off.
    pub(crate) fn set_live(&self, live: Option<&str>, now: Instant) {
        let mut paths = self.paths.lock();
        paths.retain_mut(|(path, end)| {
            *end.get_or_insert(now + KEEP_FOR) > now && Some(path.as_str()) != live
        });
        paths.extend(live.map(|path| (path.to_owned(), None)));
    }

    /// Returns true if a request has the live path, or one that was live a moment ago.
    pub(super) fn accepts(&self, requested: &str, now: Instant) -> bool {
        self.paths.lock().iter().any(|(path, end)| {
            end.is_none_or(|end| now < end) && path.as_bytes().ct_eq(requested.as_bytes()).into()
        })
    }

    /// Returns true if the answer to a request can tell about nodes.
    pub(super) fn protects(&self, request: &AdmissionRequest<'_>) -> bool {
        request.group == api::GROUP && request.namespace == self.namespace
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_works_while_it_is_live_and_for_a_minute_afterwards() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let private = PrivatePath::new("sriov");
        let accepted = |seconds| ["/a", "/a/1", "/a/2"].map(|it| private.accepts(it, at(seconds)));
        assert_eq!(accepted(0), [false; 3]);
        private.set_live(Some("/a"), at(0));
        assert_eq!(accepted(1000), [true, false, false]);
        private.set_live(Some("/a/1"), at(1000));
        private.set_live(Some("/a/1"), at(1030));
        assert_eq!(accepted(1059), [true, true, false]);
        assert_eq!(accepted(1060), [false, true, false]);
        private.set_live(None, at(2000));
        assert_eq!(accepted(2059), [false, true, false]);
        assert_eq!(accepted(2060), [false; 3]);
    }
}
