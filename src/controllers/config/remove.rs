//! Reconciles the keys while the config is being deleted: deletes the components, then the
//! certificates, releases the nodes, and removes the finalizer last.

use std::time::Duration;

use tracing::{info, warn};

use super::{
    ConfigController, ConfigKey, finalizer, guard::InstallationVerdict, owner_of_secrets,
    report::KeyReport,
};
use crate::{
    api::{DEFAULT_CONFIG_NAME, SriovOperatorConfig, event_reason::Reason},
    base::{finalizers::FinalizerChange, object::Cached, text::ShortList},
    installation::{NodeRelease, keep_pause},
    k8s::{
        apply::{ObjectRef, teardown},
        call::CallError as Error,
    },
    rules::render::inventory,
};

/// The interval at which the operator checks if the config daemons of drained nodes have stopped.
const STOP_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The advice for a config that an earlier installation has left. Applying it again had no effect.
const LEFT_TERMINATING: &str = "the SriovOperatorConfig was already terminating when this \
    operator started, and is now deleted; to use the operator, create the config again: apply \
    your manifests again, or run helm upgrade with --reset-then-reuse-values";

impl ConfigController {
    /// Deletes what a key has created. Returns `None` if it has to wait for another key, which
    /// triggers it.
    pub(super) async fn remove(
        &self,
        key: ConfigKey,
        config: Option<&Cached<SriovOperatorConfig>>,
    ) -> Result<Option<KeyReport>, Error> {
        if let Some(uid) = config.and_then(|config| config.metadata.uid.as_ref()) {
            self.applier.set_config_uid(uid);
        }
        self.progress.lock().forget_config();
        if key == ConfigKey::Config && config.is_none() && self.progress.lock().begin_wait() {
            info!(
                name = DEFAULT_CONFIG_NAME,
                namespace = self.context.caches.namespace(),
                "waiting for the SriovOperatorConfig; nothing is deployed until you create it"
            );
        }
        let has_deleted_all =
            |keys: &mut dyn Iterator<Item = ConfigKey>| self.progress.lock().has_deleted_all(keys);
        let mut report = KeyReport::default();
        let next = match key {
            ConfigKey::Component(component) => {
                self.deployer.webhooks.forget(component);
                let cluster_type = self.context.settings.components.cluster_type;
                let objects = ObjectRef::all(inventory::all_objects(component, cluster_type));
                for error in teardown::remove(&self.applier, objects).await.errors {
                    warn!(%component, %error, "failed to delete an object");
                    report.add_error(component, error);
                }
                ConfigKey::Certificates
            }
            // The API server calls a webhook until its configuration is deleted.
            ConfigKey::Certificates if has_deleted_all(&mut ConfigKey::components()) => {
                // Without a config, Kubernetes deletes the Secrets, because the config owned them.
                if let Some(config) = config {
                    self.certificates
                        .remove(&owner_of_secrets(config), &mut report)
                        .await;
                }
                ConfigKey::Config
            }
            ConfigKey::Config
                if has_deleted_all(
                    &mut ConfigKey::components().chain([ConfigKey::Certificates]),
                ) =>
            {
                let is_released = self.release_nodes(config, &mut report).await;
                if is_released && let Some(config) = config {
                    self.remove_finalizer(config).await?;
                }
                return Ok(Some(report));
            }
            ConfigKey::Config | ConfigKey::Certificates | ConfigKey::Status => {
                return Ok(None);
            }
        };
        if report.is_ready() {
            let is_new = self.progress.lock().record_deletion(key);
            if is_new {
                self.queue.add(next);
            }
        }
        Ok(Some(report))
    }

    /// Releases the nodes if they belong to this installation. Returns true if the finalizer can
    /// go.
    async fn release_nodes(
        &self,
        config: Option<&Cached<SriovOperatorConfig>>,
        report: &mut KeyReport,
    ) -> bool {
        let release =
            NodeRelease::new(&self.context.client, self.context.caches.namespace(), false);
        let outcome = if let Some(config) = config {
            // A terminating namespace loses its roles within seconds, and the operator could then
            // not remove the finalizer. So remove it now, and release the nodes afterwards.
            if self
                .caches
                .namespace()
                .is_some_and(|namespace| namespace.is_terminating())
            {
                return true;
            }
            if let Err(error) = Box::pin(keep_pause(&self.context.client, config, false)).await {
                report.add_error("pause", error);
                return false;
            }
            match self.guard.verdict(Some(&config.uid)) {
                Some(InstallationVerdict::Alone) => Box::pin(release.release()).await,
                Some(InstallationVerdict::Second(_)) => Box::pin(release.keep_states()).await,
                Some(InstallationVerdict::Unknown(error)) => {
                    report.add_lasting_error("operator", error);
                    return false;
                }
                None => return false,
            }
        } else if self.progress.lock().has_nodes && self.caches.config.installed().is_none() {
            Box::pin(release.release()).await
        } else {
            return true;
        };
        if let Some(error) = outcome.errors.first() {
            warn!(%error, errors = outcome.errors.len(), "failed to release the nodes");
            report.add_error("nodes", error);
            return false;
        }
        if !outcome.stopping.is_empty() {
            let nodes = outcome.stopping.iter().collect::<ShortList>().join(", ");
            report.wait_for("nodes", format!("the config daemon to stop on {nodes}"));
            report.requeue_within(STOP_CHECK_INTERVAL);
            return false;
        }
        self.progress.lock().has_nodes = false;
        true
    }

    async fn remove_finalizer(&self, config: &SriovOperatorConfig) -> Result<(), Error> {
        finalizer::change(&self.context.client, config, FinalizerChange::Remove).await?;
        info!("deleted all managed objects and removed the finalizer");
        if !self.progress.lock().has_seen_config && config.metadata.deletion_timestamp.is_some() {
            warn!("{LEFT_TERMINATING}");
            self.events
                .record(config, Reason::ConfigDeleted, LEFT_TERMINATING);
        }
        Ok(())
    }
}
