//! The results of the keys, which the other keys read.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use tokio::time::Instant;

use super::{ConfigKey, certificates::IssuedCertificates, report::KeyReport};
use crate::api::SriovOperatorConfig;

/// The uid and the generation of a config.
type ConfigGeneration = (Option<String>, Option<i64>);

fn generation(config: &SriovOperatorConfig) -> ConfigGeneration {
    (config.metadata.uid.clone(), config.metadata.generation)
}

/// The progress of one leadership.
pub(crate) struct ConfigProgress {
    began: Instant,
    /// True from the acceptance of a config until the nodes are released. The config can disappear
    /// without its finalizer, as it does with its namespace.
    pub(crate) has_nodes: bool,
    /// True if this leader has seen a config that was not being deleted.
    pub(crate) has_seen_config: bool,
    /// True if the log has said that the config is missing, and none has been created since.
    is_waiting: bool,
    /// The uid of the config that passed the checks of [`ConfigKey::Config`].
    pub(crate) accepted_config: Option<String>,
    /// The certificates with which the webhook configurations can be registered. None before the
    /// first reconcile of [`ConfigKey::Certificates`].
    pub(crate) issued: Option<Arc<IssuedCertificates>>,
    /// The last report of each key, and the generation that it is about.
    reports: BTreeMap<ConfigKey, (ConfigGeneration, KeyReport)>,
    /// The keys that have deleted everything since they last deployed something.
    deleted: BTreeSet<ConfigKey>,
    /// The generation that the status was last computed for.
    observed_generation: ConfigGeneration,
    /// The time of the first status for that generation.
    observed_since: Instant,
}

impl ConfigProgress {
    pub(crate) fn new() -> Self {
        let now = Instant::now();
        Self {
            began: now,
            has_nodes: false,
            has_seen_config: false,
            is_waiting: false,
            accepted_config: None,
            issued: None,
            reports: BTreeMap::new(),
            deleted: BTreeSet::new(),
            observed_generation: ConfigGeneration::default(),
            observed_since: now,
        }
    }

    /// The time since the leadership began.
    pub(crate) fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    /// Returns whether the components of this config may be deployed.
    pub(crate) fn can_deploy(&self, config: &SriovOperatorConfig) -> bool {
        self.accepted_config.is_some() && self.accepted_config == config.metadata.uid
    }

    /// Records that a key deploys something.
    pub(crate) fn begin_deployment(&mut self, key: ConfigKey) {
        self.has_seen_config = true;
        self.deleted.remove(&key);
        if key == ConfigKey::Config {
            self.is_waiting = false;
        }
    }

    /// Records that the config is missing. Returns true once for each absence.
    pub(crate) fn begin_wait(&mut self) -> bool {
        !std::mem::replace(&mut self.is_waiting, true)
    }

    /// Forgets the checks and the certificates of a deleted config, so that the next config starts
    /// like a new installation.
    pub(crate) fn forget_config(&mut self) {
        self.accepted_config = None;
        self.issued = None;
    }

    /// Records that a key has deleted everything. Returns true the first time.
    pub(crate) fn record_deletion(&mut self, key: ConfigKey) -> bool {
        self.deleted.insert(key)
    }

    /// Returns whether these keys have deleted everything.
    pub(crate) fn has_deleted_all(&self, mut keys: impl Iterator<Item = ConfigKey>) -> bool {
        keys.all(|key| self.deleted.contains(&key))
    }

    /// Records the report of a key. Returns true if it differs from the last one.
    pub(crate) fn record_report(
        &mut self,
        key: ConfigKey,
        config: &SriovOperatorConfig,
        report: KeyReport,
    ) -> bool {
        let report = (generation(config), report);
        let before = self.reports.insert(key, report.clone());
        before != Some(report)
    }

    /// Merges the reports about this generation of the config. Also returns the keys that have none
    /// yet, and for how long the generation is known.
    ///
    /// If the config itself cannot be reconciled, the other keys do nothing, so only its own report
    /// counts.
    pub(crate) fn summarize(
        &mut self,
        config: &SriovOperatorConfig,
    ) -> (KeyReport, Vec<ConfigKey>, Duration) {
        let generation = generation(config);
        if self.observed_generation != generation {
            self.observed_generation.clone_from(&generation);
            self.observed_since = Instant::now();
        }
        let mut summary = KeyReport::default();
        let mut missing = Vec::new();
        for key in ConfigKey::reporting() {
            match self.reports.get(&key) {
                Some((about, report)) if *about == generation => summary.merge(report.clone()),
                _ => missing.push(key),
            }
            if key == ConfigKey::Config && !summary.is_ready() {
                break;
            }
        }
        (summary, missing, self.observed_since.elapsed())
    }
}
