//! The state of a cache for metrics and conditions.

use std::time::Duration;

use tokio::time::Instant;

use crate::k8s::{call::CallError, watch::AnyCache};

/// The state of a cache for metrics and conditions.
#[derive(Clone, Debug)]
pub(crate) struct CacheStatus {
    /// The plural of the kind, with the object's name if there is only one.
    pub name: String,
    /// The time since the last sign of life of the watch. None before the first.
    pub(crate) silence: Option<Duration>,
    /// The number of objects that the cache has.
    pub objects: usize,
    /// The number of object versions that were ignored as malformed, wholly or in part.
    pub ignored: u64,
    /// The reason why the API server does not show the objects at the moment.
    pub error: Option<CallError>,
    /// A missing right, or the error of lists that keep failing.
    pub(crate) lasting_error: Option<CallError>,
    /// The tasks that need this cache, such as `drain nodes`.
    pub(crate) duties: Vec<&'static str>,
}

impl CacheStatus {
    pub(crate) fn of(cache: &dyn AnyCache, name: &str) -> Self {
        let health = cache.health();
        Self {
            name: name.to_owned(),
            silence: health.silence(Instant::now()),
            objects: cache.len(),
            ignored: health.ignored(),
            error: health.error(),
            lasting_error: health.lasting_error(Instant::now()),
            duties: health.duties(),
        }
    }
}
