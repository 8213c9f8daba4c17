//! Keeps the times of the waits in [`crate::rules::rollout::change::waits`].

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use jiff::Timestamp;
use parking_lot::Mutex;
use serde::Deserialize;

use super::{PolicyController, PolicyKey, key::PolicyQueue};
use crate::{
    api::{SriovNetworkNodePolicy, SriovNetworkPoolConfig},
    base::fingerprint::stable_hash,
    caches::{Cache, Caches},
    controllers::{ControllerInputs, Error},
    k8s::collection::Collection,
    rules::{
        model::{LabelList, NodeSummary},
        rollout::{
            change::waits::{Absence, AbsenceTimers, edits_end_at},
            hold::{NodeWait, WaitReason},
        },
    },
};

/// The pause before the next look at a Node that its watch shows late.
const STALE_NODE_PAUSE: Duration = Duration::from_secs(2);

fn now() -> Instant {
    tokio::time::Instant::now().into_std()
}

/// The times of all waits. Clones share them.
#[derive(Clone, Default)]
pub(super) struct WaitTimes(Arc<Mutex<Times>>);

#[derive(Default)]
struct Times {
    last_edit: Option<Instant>,
    /// The time since which each node waits for further edits.
    awaiting_edits: BTreeMap<Box<str>, Instant>,
    absences: BTreeMap<Box<str>, AbsenceTimers>,
    /// The time before the last successful lists of policies and pools.
    listed_at: Option<Instant>,
}

impl WaitTimes {
    /// Records that a policy or a pool has changed.
    pub(super) fn record_edit(&self) {
        self.0.lock().last_edit = Some(now());
    }

    /// Returns how long a node still waits for further edits.
    pub(super) fn edits_end_in(&self, node: &str) -> Option<Duration> {
        let mut times = self.0.lock();
        let now = now();
        let since = times.awaiting_edits.remove(node).unwrap_or(now);
        let end = edits_end_at(since, times.last_edit?);
        if end <= now {
            return None;
        }
        times.awaiting_edits.insert(node.into(), since);
        Some(end - now)
    }

    /// Records the absences of a node, see [`AbsenceTimers::record`].
    pub(super) fn record_absences(
        &self,
        node: &str,
        absences: Vec<Absence>,
    ) -> Option<(NodeWait, Option<Instant>)> {
        let mut times = self.0.lock();
        if absences.is_empty() {
            times.absences.remove(node);
            return None;
        }
        let timers = times.absences.entry(node.into()).or_default();
        timers.record(absences, now())
    }

    /// Forgets a node without a config daemon. Its waits begin again when the config daemon returns.
    pub(super) fn forget(&self, node: &str) {
        let mut times = self.0.lock();
        times.awaiting_edits.remove(node);
        times.absences.remove(node);
    }
}

/// A wait that has not ended.
pub(super) struct RunningWait {
    pub(super) wait: NodeWait,
    pub(super) check_after: Option<Duration>,
}

impl PolicyController {
    /// Returns the wait of a node, unless it has ended. At its end, only the API server can confirm
    /// the absence, because a watch that hangs can hide the return.
    pub(super) async fn continue_wait(
        &self,
        name: &str,
        labels: &LabelList,
        wait: NodeWait,
        end: Option<Instant>,
    ) -> Result<Option<RunningWait>, Error> {
        let now = now();
        let check_after = match end {
            None => None,
            Some(end) if now < end => Some(end - now),
            Some(_) if wait.reason == WaitReason::LabelMissing => {
                if self.read_labels(name).await?.as_ref() == Some(labels) {
                    return Ok(None);
                }
                Some(STALE_NODE_PAUSE)
            }
            Some(_) => {
                if self.waits.0.lock().listed_at >= end {
                    return Ok(None);
                }
                self.policies.health().refresh().await?;
                self.pools.health().refresh().await?;
                let mut times = self.waits.0.lock();
                times.listed_at = times.listed_at.max(Some(now));
                Some(Duration::ZERO)
            }
        };
        Ok(Some(RunningWait { wait, check_after }))
    }

    async fn read_labels(&self, name: &str) -> Result<Option<LabelList>, Error> {
        let mut labels = None;
        Collection::new("/api/v1/nodes")
            .named(name)
            .metadata_only()
            .list(&self.client, |page| {
                for node in page {
                    let node = serde_json::from_str::<NodeSummary>(&node.text);
                    labels = node.ok().map(|node| node.labels);
                }
            })
            .await?;
        Ok(labels)
    }
}

#[derive(Deserialize)]
struct CrdSummary {
    metadata: CrdMetadata,
}

#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "camelCase")]
struct CrdMetadata {
    uid: Box<str>,
    deletion_timestamp: Option<Timestamp>,
}

/// The CRDs of policies and pools. The deletion of a CRD deletes all of its objects.
pub(super) struct WatchedCrds([Cache<CrdSummary>; 2]);

impl WatchedCrds {
    pub(super) fn new(
        caches: &Caches,
        inputs: &mut ControllerInputs<PolicyKey>,
        queue: &PolicyQueue,
    ) -> Self {
        let kinds = [
            Collection::of::<SriovNetworkNodePolicy>(None),
            Collection::of::<SriovNetworkPoolConfig>(None),
        ];
        Self(kinds.map(|kind| {
            let cache = caches.get::<CrdSummary>(kind.crd().required());
            queue.watch(inputs, cache, |change, queue| {
                if change.has_changed(|crd| &crd.metadata) {
                    queue.add(PolicyKey::All);
                }
            })
        }))
    }

    /// Returns a value that changes with each new config or CRD. Returns `None` while a CRD is
    /// missing or being deleted.
    pub(super) fn installation(&self, config_uid: &str) -> Option<u32> {
        let mut uids = config_uid.to_owned();
        for cache in &self.0 {
            let crd = cache.list().pop()?;
            if crd.metadata.deletion_timestamp.is_some() {
                return None;
            }
            uids.push_str(&crd.metadata.uid);
        }
        Some(stable_hash(&uids))
    }
}
