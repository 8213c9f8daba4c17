//! Reconciles the keys while there is a config: checks the installation, issues the certificates,
//! and deploys the components.

use std::{sync::Arc, time::Duration};

use tracing::{Instrument, info_span};

use super::{
    ConfigController, ConfigKey, finalizer, guard::InstallationVerdict, key::add_all,
    owner_of_secrets, report::KeyReport,
};
use crate::{
    api::{SriovOperatorConfig, event_reason::Reason},
    base::{finalizers::FinalizerChange, time},
    installation::NodeRelease,
    k8s::{apply::is_controlled_by, call::CallError as Error},
    rules::{drain::DRAIN_COMPLETE, render::CONFIG_DAEMON},
};

/// The time for which the operator waits for the first lists before the condition `Ready` names
/// those that are missing.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);

impl ConfigController {
    /// Reconciles a key while there is a config. Returns `None` if the key has to wait for another
    /// one, which triggers it.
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
        match self.guard.verdict(config.metadata.uid.as_deref()) {
            Some(InstallationVerdict::Alone) => self.accept(config, &mut report).await,
            Some(InstallationVerdict::Second(other)) => report.add_lasting_error("operator", other),
            Some(InstallationVerdict::Unknown(error)) => {
                report.add_lasting_error("operator", error);
            }
            // The verdict triggers another reconcile.
            None => {}
        }
        Ok(report)
    }

    /// Lets the other keys deploy the components of a config.
    async fn accept(&self, config: &SriovOperatorConfig, report: &mut KeyReport) {
        if self.progress.lock().can_deploy(config) {
            return;
        }
        if self.may_have_outdated_drains(config) {
            let namespace = self.context.caches.namespace();
            let release = NodeRelease::new(&self.context.client, namespace, false);
            if let Some(error) = Box::pin(release.reset_outdated_drains())
                .await
                .errors
                .first()
            {
                report.add_error("nodes", error);
                return;
            }
        }
        let mut progress = self.progress.lock();
        progress.accepted_config.clone_from(&config.metadata.uid);
        progress.has_nodes = true;
        add_all(&self.queue);
    }

    /// Returns true if this config has no config daemon yet, and a node state can be drained.
    fn may_have_outdated_drains(&self, config: &SriovOperatorConfig) -> bool {
        let caches = &self.context.caches;
        let uid = config.metadata.uid.as_deref().unwrap_or_default();
        let daemon = caches.daemon_sets().get(caches.namespace(), CONFIG_DAEMON);
        let is_deployed = daemon
            .as_ref()
            .and_then(|daemon| daemon.as_daemon_set())
            .is_some_and(|daemon| is_controlled_by(&daemon.metadata, uid));
        if is_deployed {
            return false;
        }
        let states = caches.node_states();
        !states.health().is_filled()
            || !states
                .find_names(|state| state.drain_progress() == Some(DRAIN_COMPLETE))
                .is_empty()
    }

    /// Reconciles the certificates. If the result has changed, triggers a reconcile of the
    /// components that use them.
    async fn issue(&self, config: &SriovOperatorConfig) -> KeyReport {
        let mut report = KeyReport::default();
        let mut issued = self
            .certificates
            .reconcile(
                &owner_of_secrets(config),
                &self.context.published,
                &config.spec,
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
            for component in self.certificates.users() {
                self.queue.add(ConfigKey::Component(component));
            }
        }
        report
    }
}
