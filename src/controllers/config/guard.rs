//! Keeps a second installation from writing outside of its namespace. The other controllers run
//! only while this guard has found no other installation.

use std::time::Duration;

use futures::future::select_all;
use parking_lot::Mutex;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};
use tracing::warn;

use crate::{
    api::DEVICE_PLUGIN_LABEL,
    controllers::ControllerContext,
    installation::{OtherInstallation, find_other_installation},
    k8s::lease::Leadership,
};

/// The interval of the search while another installation exists.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5);
/// The backoff after a search that has failed.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);
/// The time for which the other installation must be missing. It deletes its objects for a moment
/// if somebody replaces its config.
const MIN_ABSENCE: Duration = Duration::from_secs(20);

/// The result of the search for another installation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum InstallationVerdict {
    Alone,
    Second(OtherInstallation),
    /// The search has failed with this error.
    Unknown(String),
}

/// The facts whose change needs a new search. One search for each config is enough, because a
/// later installation finds the objects of this one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct SearchCause {
    config_uid: Option<String>,
    /// The number of webhook configurations. This and the next fields are set only without a
    /// config.
    webhooks: usize,
    has_labeled_nodes: bool,
    has_node_states: bool,
}

/// The guard for one leadership.
pub(super) struct InstallationGuard {
    context: ControllerContext,
    /// The leadership that the other controllers see.
    pub(super) others: watch::Sender<Leadership>,
    /// The last verdict, and the uid of the config that it is for.
    verdict: Mutex<Option<(Option<String>, InstallationVerdict)>>,
}

impl InstallationGuard {
    pub(super) fn new(context: &ControllerContext) -> Self {
        Self {
            context: context.clone(),
            others: watch::Sender::new(Leadership::Following),
            verdict: Mutex::default(),
        }
    }

    /// Returns the verdict for the config with this uid, or `None` until the search has ended.
    pub(super) fn verdict(&self, config_uid: Option<&str>) -> Option<InstallationVerdict> {
        let (uid, verdict) = self.verdict.lock().clone()?;
        (uid.as_deref() == config_uid).then_some(verdict)
    }

    /// Keeps the verdict current, and calls `on_change` after each change.
    pub(super) async fn follow(&self, on_change: impl Fn()) {
        self.context.caches.config().health().wait_filled().await;
        let mut last_seen = None;
        let mut config_uid = None;
        let mut has_had_config = false;
        loop {
            let cause = self.cause();
            if cause.config_uid != config_uid {
                // A user who creates a config wants this installation to run. So do not wait for
                // `MIN_ABSENCE` after the other installation was last seen.
                last_seen = None;
                config_uid.clone_from(&cause.config_uid);
                has_had_config = true;
            }
            let verdict = Box::pin(self.search(&mut last_seen)).await;
            let backoff = match verdict {
                InstallationVerdict::Alone => {
                    // A new installation can label the Nodes before it has an object to find.
                    let has_foreign_labels =
                        cause.has_labeled_nodes && !cause.has_node_states && !has_had_config;
                    self.let_others_run(!has_foreign_labels);
                    None
                }
                InstallationVerdict::Second(_) => {
                    self.let_others_run(false);
                    Some(SEARCH_INTERVAL)
                }
                InstallationVerdict::Unknown(_) => Some(RETRY_BACKOFF),
            };
            if self.record(config_uid.clone(), &verdict) {
                on_change();
            }
            match backoff {
                Some(backoff) => timeout(backoff, self.wait_for_change(&cause))
                    .await
                    .unwrap_or_default(),
                None => self.wait_for_change(&cause).await,
            }
        }
    }

    async fn search(
        &self,
        last_seen: &mut Option<(OtherInstallation, Instant)>,
    ) -> InstallationVerdict {
        let client = &self.context.client;
        let namespace = self.context.caches.namespace();
        let cluster_type = self.context.settings.components.cluster_type;
        let known = last_seen.as_ref().map(|(other, _)| other);
        match find_other_installation(client, namespace, cluster_type, known).await {
            Ok(Some(other)) => *last_seen = Some((other, Instant::now())),
            Ok(None) => {}
            Err(error) => return InstallationVerdict::Unknown(error.to_string()),
        }
        match last_seen {
            Some((other, at)) if at.elapsed() < MIN_ABSENCE => {
                InstallationVerdict::Second(other.clone())
            }
            _ => InstallationVerdict::Alone,
        }
    }

    /// Stores a verdict. Returns true if it is new.
    fn record(&self, config_uid: Option<String>, verdict: &InstallationVerdict) -> bool {
        let entry = (config_uid, verdict.clone());
        let before = self.verdict.lock().replace(entry.clone());
        if before == Some(entry) {
            return false;
        }
        match verdict {
            InstallationVerdict::Alone => {}
            InstallationVerdict::Second(cause) => {
                warn!(%cause, "this operator changes nothing outside of its namespace");
            }
            InstallationVerdict::Unknown(error) => {
                warn!(%error, "failed to look for another installation");
            }
        }
        true
    }

    fn let_others_run(&self, may_run: bool) {
        self.others.send_replace(if may_run {
            Leadership::Leading
        } else {
            Leadership::Following
        });
    }

    fn cause(&self) -> SearchCause {
        let caches = &self.context.caches;
        if let Some(config) = caches.config().current() {
            return SearchCause {
                config_uid: config.metadata.uid.clone(),
                ..SearchCause::default()
            };
        }
        SearchCause {
            config_uid: None,
            webhooks: self
                .context
                .published
                .caches()
                .map(|cache| cache.list().len())
                .sum(),
            has_labeled_nodes: caches.nodes().read(|nodes| {
                nodes
                    .values()
                    .any(|node| node.labels.get(DEVICE_PLUGIN_LABEL).is_some())
            }),
            has_node_states: caches.node_states().read(|states| !states.is_empty()),
        }
    }

    async fn wait_for_change(&self, cause: &SearchCause) {
        let caches = &self.context.caches;
        let mut changes = vec![caches.config().changes()];
        if cause.config_uid.is_none() {
            changes.push(caches.nodes().changes());
            changes.push(caches.node_states().changes());
            for cache in self.context.published.caches() {
                changes.push(cache.changes());
            }
        }
        while self.cause() == *cause {
            // A receiver fails only without its cache, and the context has the caches.
            let next = select_all(changes.iter_mut().map(|cache| Box::pin(cache.changed())));
            drop(next.await);
        }
    }
}

impl Drop for InstallationGuard {
    fn drop(&mut self) {
        self.let_others_run(false);
    }
}
