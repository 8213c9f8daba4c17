//! Reconciles the keys while there is a config: checks the installation, issues the certificates, and deploys the components.

use std::{ops::ControlFlow, sync::Arc, time::Duration};

use tracing::{Instrument, info_span};

use super::{
    ConfigController, ConfigKey, finalizer, key::add_all, owner_of_secrets, report::KeyReport,
};
use crate::{
    api::{SriovOperatorConfig, event_reason::Reason, features::Feature},
    base::{finalizers::FinalizerChange, time},
    controllers::Error,
    k8s::apply::ObjectRef,
    rules::render::{Component, inventory},
};

/// The time for which the operator waits for the first lists before the condition `Ready` names those that are missing.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);

impl ConfigController {
    /// Reconciles a key while there is a config. Returns `None` if the key has to wait for another one, which triggers it.
    pub(super) async fn deploy(
        &self,
        key: ConfigKey,
        config: &SriovOperatorConfig,
    ) -> Result<Option<KeyReport>, Error> {
        let (can_deploy, issued) = {
            let mut progress = self.progress.lock();
            progress.begin_deployment(key);
            (progress.can_deploy(config), progress.issued.clone())
        };
        match key {
            ConfigKey::Config => self.prepare(config).await.map(Some),
            ConfigKey::Certificates if can_deploy => Ok(Some(self.issue(config).await)),
            ConfigKey::Component(component) if can_deploy => {
                let span = info_span!("component", name = component.name());
                let deployed = self.deployer.deploy(config, component, issued.as_deref());
                Ok(deployed.instrument(span).await)
            }
            ConfigKey::Certificates | ConfigKey::Component(_) | ConfigKey::Status => Ok(None),
        }
    }

    /// Adds the finalizer, and makes sure that the components can be deployed.
    async fn prepare(&self, config: &SriovOperatorConfig) -> Result<KeyReport, Error> {
        let mut report = KeyReport::default();
        if !finalizer::is_present(config) {
            if let Some(config) =
                finalizer::change(&self.context.client, config, FinalizerChange::Add).await?
            {
                // This triggers another reconcile.
                self.caches.config.record_written_text(&config);
            }
            return Ok(report);
        }
        let missing = self.lists.missing();
        if !missing.is_empty() {
            let rest = LIST_TIMEOUT.saturating_sub(self.progress.lock().elapsed());
            if rest.is_zero() {
                report.wait_for("operator", format!("a list of {}", missing.join(", ")));
            } else {
                report.requeue_within(rest);
            }
            return Ok(report);
        }
        if let Some(uid) = &config.metadata.uid {
            self.applier.set_config_uid(uid);
        }
        if self.check_only_installation(&mut report).await.is_break() {
            return Ok(report);
        }
        let before = {
            let mut progress = self.progress.lock();
            std::mem::replace(&mut progress.accepted_config, config.metadata.uid.clone())
        };
        if before != config.metadata.uid {
            add_all(&self.queue);
        }
        Ok(report)
    }

    /// Returns `Continue` if no operator in another namespace owns cluster-scoped objects. The check runs once in each leadership, because
    /// a later installation finds the objects of this one and deploys nothing.
    async fn check_only_installation(&self, report: &mut KeyReport) -> ControlFlow<()> {
        if self.progress.lock().is_alone {
            return ControlFlow::Continue(());
        }
        let cluster_type = self.context.settings.components.cluster_type;
        for object in Component::ALL
            .into_iter()
            .flat_map(|component| ObjectRef::all(inventory::objects(component, cluster_type)))
            // The watch of an object shows when the other installation is deleted.
            .filter(|object| !object.kind.namespaced && object.kind.is_watched())
        {
            match self.applier.other_installation(&object).await {
                Ok(None) => {}
                Ok(Some(error)) => {
                    report.add_lasting_error("operator", error);
                    return ControlFlow::Break(());
                }
                // The component of the object reports the missing right.
                Err(error) if error.is_forbidden() => {}
                Err(error) => {
                    report.add_error("operator", error);
                    return ControlFlow::Break(());
                }
            }
        }
        self.progress.lock().is_alone = true;
        ControlFlow::Continue(())
    }

    /// Reconciles the certificates. If the result has changed, triggers a reconcile of the webhook components.
    async fn issue(&self, config: &SriovOperatorConfig) -> KeyReport {
        let mut report = KeyReport::default();
        let features = config.spec.features();
        let mut issued = self
            .certificates
            .reconcile(
                &owner_of_secrets(config),
                &self.context.published,
                features.is_enabled(Feature::MetricsExporter),
                time::now(),
                &mut report,
            )
            .await;
        self.certificates.warn(&config.spec, &mut report);
        for change in std::mem::take(&mut issued.changes) {
            self.events
                .record(config, Reason::CertificateRenewed, &change.to_string());
        }
        let unusable = self.certificates.unusable(&config.spec);
        self.events
            .publish_current(config, Reason::InvalidCertificate, &unusable);
        let issued = Some(Arc::new(issued));
        let has_changed = {
            let mut progress = self.progress.lock();
            let before = std::mem::replace(&mut progress.issued, issued.clone());
            before != issued
        };
        if has_changed {
            for component in Component::ALL.into_iter().filter(|one| one.is_webhook()) {
                self.queue.add(ConfigKey::Component(component));
            }
        }
        report
    }
}
