//! Waits until the API server may know a kind that it did not know before.
//!
//! The CRD of the kind is watched by name, so that the objects appear as soon as the kind does.

use std::time::Duration;

use futures::TryStreamExt;
use kube::{Client, api::WatchEvent};
use tokio::time::{Instant, sleep, timeout};
use tracing::debug;

use super::{
    call::{CallError, call_within},
    collection::{Collection, SILENCE},
    health::WatchHealth,
};

/// The number of lists after a change of the CRD, because the API server needs a moment to serve
/// the kind.
const TRIES: u32 = 20;
const TRY_BACKOFF: Duration = Duration::from_millis(500);
/// The backoff between two lists if the CRD does not change. Another API server may know the kind.
const UNKNOWN_KIND_BACKOFF: Duration = Duration::from_secs(300);
/// The backoff between two lists if the operator cannot read the CRD.
const UNREADABLE_CRD_BACKOFF: Duration = Duration::from_secs(60);
/// The period in which the cache of a missing kind reports that it is current.
const SIGN_OF_LIFE: Duration = Duration::from_secs(20);

/// A kind that the API server does not know.
pub(super) struct MissingKind {
    client: Client,
    crd: Collection,
    /// The version up to which changes of the CRD are known.
    version: Option<u64>,
    tries: u32,
}

impl MissingKind {
    pub(super) fn new(client: &Client, collection: &Collection) -> Self {
        Self {
            client: client.clone(),
            crd: collection.crd().metadata_only(),
            version: None,
            tries: 0,
        }
    }

    /// Waits until it is worth listing the kind again: its CRD exists and is new or changed, or
    /// minutes have passed.
    pub(super) async fn wait_until_kind_may_exist(&mut self, health: &WatchHealth) {
        if self.tries > 0 {
            self.tries -= 1;
            return sleep(TRY_BACKOFF).await;
        }
        let changed = async {
            match timeout(UNKNOWN_KIND_BACKOFF, self.wait_for_crd()).await {
                Ok(Ok(())) => self.tries = TRIES,
                Ok(Err(error)) => {
                    debug!(%error, "failed to watch the CRD of a missing kind");
                    self.version = None;
                    sleep(UNREADABLE_CRD_BACKOFF).await;
                }
                Err(_) => {}
            }
        };
        let alive = async {
            loop {
                health.record_activity(Instant::now());
                sleep(SIGN_OF_LIFE).await;
            }
        };
        tokio::select! {
            biased;
            () = changed => {}
            () = alive => {}
        }
    }

    async fn wait_for_crd(&mut self) -> Result<(), CallError> {
        let what = self.crd.name().to_owned();
        let mut version = if let Some(version) = self.version {
            version
        } else {
            let mut exists = false;
            let list = self
                .crd
                .list(&self.client, |page| exists |= !page.is_empty());
            let version = list.await?;
            self.version = Some(version);
            if exists {
                return Ok(());
            }
            version
        };
        loop {
            let events = self.crd.watch(&self.client, version).await?;
            let mut events = std::pin::pin!(events);
            while let Some(event) = call_within(SILENCE, "watch", &what, events.try_next()).await? {
                match event {
                    WatchEvent::Added(crd) | WatchEvent::Modified(crd) => {
                        self.version = Some(crd.version);
                        return Ok(());
                    }
                    WatchEvent::Deleted(crd) => version = crd.version,
                    WatchEvent::Bookmark(bookmark) => {
                        version = bookmark
                            .metadata
                            .resource_version
                            .parse()
                            .unwrap_or(version);
                    }
                    WatchEvent::Error(status) => {
                        return Err(CallError::denied("watch", &what, status));
                    }
                }
                self.version = Some(version);
            }
            sleep(TRY_BACKOFF).await;
        }
    }
}
