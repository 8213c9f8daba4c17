//! Reconciles the keys while the config is being deleted: deletes the components, then the certificates, and removes the finalizer last.

use tracing::{info, warn};

use super::{ConfigController, ConfigKey, finalizer, owner_of_secrets, report::KeyReport};
use crate::{
    api::SriovOperatorConfig,
    base::finalizers::FinalizerChange,
    controllers::Error,
    k8s::{
        apply::{ObjectRef, teardown},
        cache::Cached,
    },
    rules::render::inventory,
};

impl ConfigController {
    /// Deletes what a key has created. Returns `None` if it has to wait for another key, which triggers it.
    pub(super) async fn remove(
        &self,
        key: ConfigKey,
        config: Option<&Cached<SriovOperatorConfig>>,
    ) -> Result<Option<KeyReport>, Error> {
        if let Some(uid) = config.and_then(|config| config.metadata.uid.as_ref()) {
            self.applier.set_config_uid(uid);
        }
        self.progress.lock().forget_config();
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
                if let Some(config) = config {
                    finalizer::change(&self.context.client, config, FinalizerChange::Remove)
                        .await?;
                    info!("deleted all managed objects and removed the finalizer");
                }
                return Ok(Some(report));
            }
            ConfigKey::Config | ConfigKey::Certificates | ConfigKey::Status => {
                return Ok(None);
            }
        };
        if report.is_ready() && self.progress.lock().record_deletion(key) {
            self.queue.add(next);
        }
        Ok(Some(report))
    }
}
