//! Keeps a cache equal to a collection of objects at the API server: lists the objects, watches
//! them, and recovers.
//!
//! The `watcher` of kube is not sufficient, because it hides bookmarks and reconnections, which
//! show if a cache is up to date.
//!
//! A requested list does not stop the watch, because a list can take many seconds. The newer
//! version of each object counts meanwhile, and a new watch begins where both have ended.
//!
//! A kind that the API server does not know counts as an empty collection until its CRD exists,
//! unless the collection is required.

use std::{
    collections::{HashMap, HashSet},
    convert::Infallible,
    sync::Arc,
    time::Duration,
};

use backon::{BackoffBuilder as _, ExponentialBackoff, ExponentialBuilder};
use futures::{TryStreamExt, future::BoxFuture};
use kube::{Client, api::WatchEvent};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, sleep_until};
use tracing::{debug, info, warn};

use super::{
    call::{CallError, call_within},
    collection::{Collection, SILENCE},
    health::WatchHealth,
    missing_kind::MissingKind,
    object::{ObjectKey, RawObject},
};
use crate::base::time;

/// The time between two lists, so that requests for lists cannot overload the API server.
const LIST_INTERVAL: Duration = Duration::from_millis(250);
/// The first backoff after a failure, before the jitter. It doubles with each failure.
const FIRST_BACKOFF: Duration = Duration::from_millis(800);
/// After this time without a failure, the backoffs begin again with the first one.
const FORGET_AFTER: Duration = Duration::from_secs(120);
/// The longest backoff between two attempts, before the jitter, which can double it.
const LONGEST_BACKOFF: Duration = Duration::from_millis(3200);
/// A watch that ends sooner is short. Proxies that close idle connections wait longer.
const SHORT_WATCH: Duration = Duration::from_secs(15);

/// The backoffs between attempts. They are short, so that a cache notices the end of a long outage
/// within seconds.
#[derive(Default)]
struct WatchBackoff(Option<(ExponentialBackoff, Instant)>);

impl WatchBackoff {
    fn next_delay(&mut self) -> Duration {
        self.0.take_if(|(_, last)| last.elapsed() > FORGET_AFTER);
        let (delays, last) = self.0.get_or_insert_with(|| {
            let delays = ExponentialBuilder::new()
                .with_min_delay(FIRST_BACKOFF)
                .with_max_delay(LONGEST_BACKOFF)
                .without_max_times()
                .with_jitter()
                // The seed comes from the clock, so that a test in virtual time can repeat it.
                .with_jitter_seed(time::now().subsec_nanosecond().unsigned_abs().into());
            (delays.build(), Instant::now())
        });
        *last = Instant::now();
        delays.next().unwrap_or(LONGEST_BACKOFF)
    }
}

/// A cache of any type. It receives what the API server shows of a collection.
pub(crate) trait AnyCache: Send + Sync + 'static {
    /// Records that a list is requested.
    fn begin_list(&self);
    /// Stores an object of a list.
    fn put_listed(&self, object: RawObject);
    /// Returns false if [`Self::end_list`] does not need the keys of the list. They take megabytes
    /// in a list of all pods. Nobody may request a list of such a cache, because only these keys
    /// let a list run beside the watch.
    fn needs_listed_keys(&self) -> bool {
        true
    }
    /// Ends a list, and removes the objects that are not `listed`.
    fn end_list(&self, listed: &HashSet<ObjectKey>, version: u64);
    /// Stores an object that was created or changed.
    fn put(&self, object: RawObject);
    /// Removes an object that was deleted.
    fn remove(&self, object: &RawObject);
    /// Records that the watch has shown all changes up to this version.
    fn bookmark(&self, version: u64);
    /// Returns the health of the watch.
    fn health(&self) -> &WatchHealth;
    /// The number of objects that the cache has.
    fn len(&self) -> usize;
}

/// Keeps the `cache` equal to the collection until it is dropped.
pub(crate) fn run(
    client: Client,
    collection: Collection,
    cache: Arc<dyn AnyCache>,
) -> BoxFuture<'static, Infallible> {
    Box::pin(async move {
        let reflector = Reflector {
            client,
            collection,
            cache,
            running_list: Mutex::default(),
        };
        reflector.run().await
    })
}

/// The newest version of each object that a list, or the watch beside it, has shown. The flag is
/// true if the list has the object.
#[derive(Default)]
struct RunningList(HashMap<ObjectKey, (u64, bool)>);

impl RunningList {
    /// Records an object. Returns false if this or a newer version was shown before.
    fn record(&mut self, object: &RawObject, is_listed: bool) -> bool {
        let mut is_newer = true;
        let known = self.0.entry(object.key.clone()).and_modify(|known| {
            is_newer = object.version > known.0;
            *known = (object.version.max(known.0), known.1 || is_listed);
        });
        known.or_insert((object.version, is_listed));
        is_newer
    }

    /// Ends a list of this version. Returns the objects that may stay, and the version up to which
    /// all changes are shown.
    fn end(self, version: u64) -> (HashSet<ObjectKey>, u64) {
        let newest = self.0.values().map(|known| known.0).fold(version, u64::max);
        let shown = self.0.into_iter();
        let kept = shown.filter(|(_, (shown, is_listed))| *is_listed || *shown > version);
        (kept.map(|(key, _)| key).collect(), newest)
    }
}

/// The facts that decide when the next list begins.
struct ListSchedule {
    /// The number of requests that the last list has answered.
    answered: u64,
    earliest: Instant,
}

struct Reflector {
    client: Client,
    collection: Collection,
    cache: Arc<dyn AnyCache>,
    running_list: Mutex<Option<RunningList>>,
}

impl Reflector {
    async fn run(&self) -> Infallible {
        let health = self.cache.health();
        // Lists can succeed while watches fail, for example behind a proxy.
        let mut backoff = WatchBackoff::default();
        let mut schedule = ListSchedule {
            answered: 0,
            earliest: Instant::now(),
        };
        let mut version = self.list_until_success(&mut schedule).await;
        loop {
            let list = async {
                health.wait_for_list_request(schedule.answered).await;
                self.list_until_success(&mut schedule).await
            };
            let watch = async {
                self.watch(version, &mut backoff).await;
                sleep(backoff.next_delay()).await;
                health.request_list();
                std::future::pending().await
            };
            version = tokio::select! {
                biased;
                version = list => version,
                never = watch => never,
            };
            health.record_disconnect(Instant::now());
        }
    }

    /// Returns the version from which a watch continues the first list that succeeds.
    async fn list_until_success(&self, schedule: &mut ListSchedule) -> u64 {
        let health = self.cache.health();
        let what = self.collection.name();
        let mut backoff = WatchBackoff::default();
        let mut missing: Option<MissingKind> = None;
        loop {
            sleep_until(schedule.earliest).await;
            let turn = health.begin_list();
            let listed = self.list().await;
            *schedule = ListSchedule {
                answered: turn,
                earliest: Instant::now() + LIST_INTERVAL,
            };
            match listed {
                Ok(version) => {
                    health.set_unknown_kind(false);
                    if missing.is_some() {
                        info!(what, "the API server knows the kind now");
                    }
                    health.end_list(turn, Ok(()));
                    return version;
                }
                Err(error) if error.is_unknown_kind() && !self.collection.is_required => {
                    self.cache.end_list(&HashSet::new(), 0);
                    health.set_unknown_kind(true);
                    health.end_list(turn, Ok(()));
                    backoff.0 = None;
                    let missing = missing.get_or_insert_with(|| {
                        info!(
                            what,
                            crd = self.collection.crd_name(),
                            "the API server does not know the kind, continuing without its objects"
                        );
                        MissingKind::new(&self.client, &self.collection)
                    });
                    tokio::select! {
                        biased;
                        () = missing.wait_until_kind_may_exist(health) => {}
                        () = health.wait_for_list_request(turn) => {}
                    }
                    health.record_disconnect(Instant::now());
                }
                Err(error) => {
                    self.record_error(&error);
                    health.end_list(turn, Err(error));
                    tokio::select! {
                        biased;
                        () = sleep(backoff.next_delay()) => {}
                        () = health.wait_for_list_request(turn) => {}
                    }
                }
            }
        }
    }

    /// Makes the cache equal to a new list, or to the newer changes that the watch shows meanwhile.
    async fn list(&self) -> Result<u64, CallError> {
        self.cache.begin_list();
        *self.running_list.lock() = self.cache.needs_listed_keys().then(RunningList::default);
        let page = |objects: Vec<RawObject>| {
            self.cache.health().record_page(Instant::now());
            for object in objects {
                if self.is_newer(&object, true) {
                    self.cache.put_listed(object);
                }
            }
        };
        let listed = self.collection.list(&self.client, page).await;
        let list = self.running_list.lock().take();
        let (kept, version) = list.unwrap_or_default().end(listed?);
        self.cache.end_list(&kept, version);
        debug!(
            what = self.collection.name(),
            objects = self.cache.len(),
            version,
            "listed"
        );
        Ok(version)
    }

    /// Returns false if a running list, or the watch beside it, has already shown this version of
    /// an object or a newer one.
    fn is_newer(&self, object: &RawObject, is_listed: bool) -> bool {
        let mut list = self.running_list.lock();
        list.as_mut()
            .is_none_or(|list| list.record(object, is_listed))
    }

    /// Records changes after `version`. Returns when the watch cannot continue without a new list.
    async fn watch(&self, mut version: u64, backoff: &mut WatchBackoff) {
        let mut was_short = false;
        loop {
            let began = Instant::now();
            let first_version = version;
            let watched = self.watch_once(&mut version).await;
            self.cache.health().record_disconnect(Instant::now());
            if let Err(error) = watched {
                self.record_error(&error);
                // An API server that was unavailable can return with a restored backup of etcd. It
                // would accept a watch from a version that it has not reached yet, and show no
                // changes.
                let is_away = error.status().is_none_or(|status| status.code >= 500);
                if is_away || error.is_expired() || error.is_unknown_kind() {
                    return;
                }
                sleep(backoff.next_delay()).await;
                continue;
            }
            // The API server ends a watch without an error at an event that it cannot encode, and
            // users can write such objects. Each watch from this version would end there.
            let is_short = began.elapsed() < SHORT_WATCH;
            if was_short && is_short && version == first_version {
                warn!(
                    what = self.collection.name(),
                    version, "each watch ends at the same version, listing again"
                );
                return;
            }
            was_short = is_short;
            // The API server ends each watch when its time is over. If a watch ends at once,
            // something is wrong, so back off.
            if began.elapsed() >= Duration::from_secs(1) {
                backoff.0 = None;
            } else {
                sleep(backoff.next_delay()).await;
            }
        }
    }

    /// Watches until the API server ends the watch. Sets `version` to the version of each event.
    async fn watch_once(&self, version: &mut u64) -> Result<(), CallError> {
        let what = self.collection.name();
        let events = self.collection.watch(&self.client, *version).await?;
        let mut events = std::pin::pin!(events);
        loop {
            self.cache.health().record_activity(Instant::now());
            let event = call_within(SILENCE, "watch", what, events.try_next()).await?;
            *version = match event {
                None => return Ok(()),
                Some(WatchEvent::Added(object) | WatchEvent::Modified(object)) => {
                    let version = object.version;
                    if self.is_newer(&object, false) {
                        self.cache.put(object);
                    }
                    version
                }
                Some(WatchEvent::Deleted(object)) => {
                    if self.is_newer(&object, false) {
                        self.cache.remove(&object);
                    }
                    object.version
                }
                Some(WatchEvent::Bookmark(bookmark)) => {
                    let shown = bookmark.metadata.resource_version;
                    let shown = shown.parse().unwrap_or(*version);
                    self.cache.bookmark(shown);
                    shown
                }
                Some(WatchEvent::Error(status)) => {
                    return Err(CallError::denied("watch", what, status));
                }
            };
        }
    }

    fn record_error(&self, error: &CallError) {
        let is_new_error = self.cache.health().record_error(error);
        if error.is_expired() {
            debug!(%error, "the version is too old, listing again");
        } else if is_new_error {
            warn!(%error, "the watch is interrupted, trying again");
        } else {
            debug!(%error, "the watch is still interrupted");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_any_outage_the_next_attempt_is_seconds_away() {
        for _ in 0..20 {
            let mut backoff = WatchBackoff::default();
            let first = backoff.next_delay();
            assert!(first < Duration::from_secs(2), "{first:?}");
            let longest = (0..20).map(|_| backoff.next_delay()).max().unwrap();
            assert!(longest < Duration::from_secs(8), "{longest:?}");
            assert!(longest > Duration::from_secs(3), "{longest:?}");
        }
    }

    #[test]
    fn long_backoffs_keep_their_jitter() {
        let mut backoff = WatchBackoff::default();
        let delays: Vec<Duration> = (0..20).map(|_| backoff.next_delay()).collect();
        assert!(delays[10..].iter().any(|delay| *delay != delays[10]));
    }
}
