//! Writes the certificate Secrets in self-signed mode, and gives them to the issuer of another
//! mode.
//!
//! The result says which `caBundle` each webhook needs. [`super::webhooks`] registers the webhooks
//! with it.

use std::{sync::Arc, time::Duration};

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;

use super::{
    ConfigKey,
    report::KeyReport,
    service_ca::{ServiceCaCheck, TakenSecrets, follow_counter},
};
use crate::{
    api::{
        SriovOperatorConfigSpec,
        causes::{Cause, INVALID_SECRET},
    },
    base::time,
    certs::{
        bundle::Bundle,
        lifetimes::Validity,
        names::{self, ServiceName, TlsEndpoint},
        published::{PublishedWebhooks, WebhookConfiguration},
        secrets::{
            CertificateChange, NewIssuer, SecretError, SecretInput, SecretOutcome, SecretReconciler,
        },
        serving::{ServingStatus, ServingStore},
    },
    controllers::{ControllerContext, ControllerInputs},
    k8s::{apply::LiveObject, cache::Cache},
    observe::metrics::Metrics,
    rules::render::{Component, EXPORTER_SERVICE},
    settings::{CertificateMode, INJECTOR_CA_CRT, OPERATOR_CA_CRT},
};

/// The backoff until the next attempt while another issuer has not replaced a certificate. A watch
/// usually triggers it earlier.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Reconciles the certificate Secrets.
pub(crate) struct CertificateReconciler {
    secrets: SecretReconciler,
    mode: CertificateMode,
    /// The Services of the operator webhook and of the injector.
    endpoints: [TlsEndpoint; 2],
    /// The metrics exporter. It serves no webhook, but in self-signed mode the operator issues its
    /// certificate.
    exporter: TlsEndpoint,
    services: Cache<LiveObject>,
    serving: Arc<ServingStore>,
    metrics: Arc<Metrics>,
}

/// The writer of the `caBundle` of a webhook.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CaBundle {
    /// The operator, with this bundle. The bundle is empty if the CA Secret cannot be read.
    Own(Bundle),
    /// Another issuer: cert-manager or OpenShift's service CA. The bundle contains the CAs of
    /// cert-manager that verify a certificate in use.
    Others(Bundle),
}

impl CaBundle {
    /// Returns true if the operator writes the `caBundle`.
    pub(crate) fn is_own(&self) -> bool {
        matches!(self, Self::Own(_))
    }
}

/// The certificates of the webhooks.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct IssuedCertificates {
    pub(crate) operator: CaBundle,
    pub(crate) injector: CaBundle,
    /// The Secrets that are in the way of OpenShift's service CA.
    pub(crate) taken: TakenSecrets,
    /// The changes, for Events.
    pub(crate) changes: Vec<CertificateChange>,
}

impl CertificateReconciler {
    pub(crate) fn new(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<ConfigKey>,
    ) -> Self {
        let ControllerContext {
            settings, caches, ..
        } = context;
        let names = &settings.admission.secret_names;
        let exporter = &settings.components.metrics_exporter.secret.secret_name;
        let namespace = caches.namespace();
        let secrets = [&*names.operator, &*names.injector, &**exporter];
        Self {
            secrets: SecretReconciler::new(
                context.client.clone(),
                caches,
                secrets,
                context.settings.lifetimes,
            ),
            mode: settings.certificate_mode(),
            endpoints: names::endpoints(namespace, &names.operator, &names.injector),
            exporter: TlsEndpoint::new(ServiceName::new(EXPORTER_SERVICE, namespace), exporter),
            services: inputs.watch(caches.services(), follow_counter),
            serving: Arc::clone(&context.serving),
            metrics: Arc::clone(&context.metrics),
        }
    }

    /// Returns the status of the certificates that the enabled webhooks need.
    fn needed(&self, config: &SriovOperatorConfigSpec) -> Vec<ServingStatus> {
        let [operator, injector] = &self.endpoints;
        let is_needed = |service: &ServiceName| {
            (*service == operator.service && Component::OperatorWebhook.is_enabled(config))
                || (*service == injector.service && Component::Injector.is_enabled(config))
        };
        let mut needed = self.serving.status();
        needed.retain(|status| is_needed(&status.endpoint.service));
        needed
    }

    /// Returns the Secrets of enabled webhooks whose certificates cannot be used, each with the
    /// reason.
    pub(crate) fn unusable(&self, config: &SriovOperatorConfigSpec) -> Vec<String> {
        let unusable = self
            .needed(config)
            .into_iter()
            .filter_map(|status| Some((status.endpoint.secret, status.unusable?)));
        unusable
            .map(|(secret, error)| invalid_secret(&secret, error).1)
            .collect()
    }

    /// Removes the metrics of the CA, which only the leader has.
    pub(crate) fn forget(&self) {
        self.metrics.forget_ca();
    }

    /// Returns the Services whose Secrets the operator may write or delete.
    fn endpoints(&self, config: &SriovOperatorConfigSpec) -> Vec<TlsEndpoint> {
        let mut endpoints = self.endpoints.to_vec();
        let with_exporter = match self.mode {
            CertificateMode::SelfSigned => Component::MetricsExporter.is_enabled(config),
            // The operator's Secret must be gone before the exporter is enabled again.
            CertificateMode::ServiceCa => true,
            CertificateMode::CertManager | CertificateMode::Provided(_) => false,
        };
        if with_exporter {
            endpoints.push(self.exporter.clone());
        }
        endpoints
    }

    /// Returns each component that needs a certificate, with its Service and its Secret.
    fn components(&self) -> [(Component, &TlsEndpoint); 3] {
        let [operator, injector] = &self.endpoints;
        [
            (Component::OperatorWebhook, operator),
            (Component::Injector, injector),
            (Component::MetricsExporter, &self.exporter),
        ]
    }

    /// Returns the components that must be reconciled after a new [`IssuedCertificates`].
    pub(crate) fn users(&self) -> [Component; 3] {
        self.components().map(|(component, _)| component)
    }

    /// Calls `on_change` after each change of a Secret, until dropped.
    pub(crate) async fn follow(&self, on_change: impl Fn() + Sync) {
        self.secrets.follow(on_change).await;
    }

    /// Brings the Secrets up to date.
    pub(crate) async fn reconcile(
        &self,
        owner: &OwnerReference,
        published: &PublishedWebhooks,
        config: &SriovOperatorConfigSpec,
        now: Timestamp,
        report: &mut KeyReport,
    ) -> IssuedCertificates {
        let live: Vec<Bundle> = WebhookConfiguration::ALL
            .into_iter()
            .filter_map(|configuration| Some(published.get(configuration)?.bundle()))
            .collect();
        let input = SecretInput {
            now,
            owner,
            endpoints: &self.endpoints(config),
            live: &live,
        };
        let mut issued = IssuedCertificates {
            operator: CaBundle::Others(Bundle::default()),
            injector: CaBundle::Others(Bundle::default()),
            taken: TakenSecrets::default(),
            changes: Vec::new(),
        };
        match &self.mode {
            CertificateMode::SelfSigned => {
                let mut bundle = Bundle::default();
                match self.secrets.reconcile(input).await {
                    Ok(outcome) => {
                        self.record_metrics(&outcome);
                        report.requeue_within(outcome.check_again_in);
                        // The administrator can provide the certificate of the metrics exporter.
                        let is_provided = |error: &SecretError| {
                            matches!(error, SecretError::OfOthers { name, .. }
                                | SecretError::OfCertManager { name, .. } if *name == self.exporter.secret)
                        };
                        for error in outcome.errors.iter().filter(|error| !is_provided(error)) {
                            report.add_secret_error(error);
                        }
                        issued.changes = outcome.changes;
                        bundle = outcome.bundle;
                    }
                    Err(error) => report.add_secret_error(&error),
                }
                issued.operator = CaBundle::Own(bundle.clone());
                issued.injector = CaBundle::Own(bundle);
            }
            CertificateMode::Provided(bundles) => {
                self.release_to_issuer(input, NewIssuer::UpdatesSecrets, report)
                    .await;
                let [operator, injector] = &self.endpoints;
                let read = |endpoint, pem: &str, variable, report: &mut KeyReport| {
                    let bundle = Bundle::from_live(pem.as_bytes());
                    self.check_provided(endpoint, &bundle, variable, now, report);
                    CaBundle::Own(bundle)
                };
                issued.operator = read(operator, &bundles.operator, OPERATOR_CA_CRT, report);
                issued.injector = read(injector, &bundles.injector, INJECTOR_CA_CRT, report);
            }
            CertificateMode::CertManager => {
                self.release_to_issuer(input, NewIssuer::UpdatesSecrets, report)
                    .await;
                let [operator, injector] = &self.endpoints;
                let cas = |endpoint| self.secrets.cas_of_cert_manager(endpoint, now);
                issued.operator = CaBundle::Others(cas(operator));
                issued.injector = CaBundle::Others(cas(injector));
            }
            CertificateMode::ServiceCa => {
                self.release_to_issuer(input, NewIssuer::CreatesSecrets, report)
                    .await;
                let check = ServiceCaCheck {
                    secrets: &self.secrets,
                    services: &self.services,
                    published,
                    input,
                };
                issued.taken = check.find_taken(self.components(), config, report).await;
            }
        }
        issued
    }

    /// Deletes the operator's Secrets.
    pub(crate) async fn remove(&self, owner: &OwnerReference, report: &mut KeyReport) {
        if let Err(error) = self.secrets.remove(owner).await {
            report.add_error("certificates", error);
        }
        self.metrics.forget_ca();
    }

    /// Warns about certificates of enabled webhooks that cannot be used.
    pub(crate) fn warn(&self, config: &SriovOperatorConfigSpec, report: &mut KeyReport) {
        for status in self.needed(config) {
            let Some(unusable) = status.unusable else {
                continue;
            };
            let meanwhile = match status.validity {
                Some(Validity { not_after, .. }) if time::now() <= not_after => {
                    format!("the previous certificate stays in use until {not_after}")
                }
                _ => "no other certificate exists".to_owned(),
            };
            report.add_warnings([invalid_secret(
                &status.endpoint.secret,
                format_args!("{unusable}; {meanwhile}"),
            )]);
        }
    }

    /// Gives the Secrets to a new issuer, and deletes what only the operator needed.
    async fn release_to_issuer(
        &self,
        input: SecretInput<'_>,
        issuer: NewIssuer,
        report: &mut KeyReport,
    ) {
        match self.secrets.release_to_issuer(input, issuer).await {
            Ok(true) => {}
            Ok(false) => report.requeue_within(RETRY_INTERVAL),
            Err(error) => report.add_secret_error(&error),
        }
    }

    /// Tells the administrator if the provided bundle does not verify the certificate in use.
    fn check_provided(
        &self,
        endpoint: &TlsEndpoint,
        bundle: &Bundle,
        variable: &str,
        now: Timestamp,
        report: &mut KeyReport,
    ) {
        let TlsEndpoint { service, secret } = endpoint;
        let Some(certificate) = self.serving.certificate(service) else {
            return;
        };
        if let Err(error) = certificate.verify(service, Some(bundle), now) {
            let missing = format!("a certificate in Secret {secret} that {variable} verifies");
            report.wait_for("certificates", missing);
            report.add_warnings([invalid_secret(secret, error)]);
        }
    }

    fn record_metrics(&self, outcome: &SecretOutcome) {
        self.metrics.set_rotation_phase(outcome.phase.name());
        if let Some(validity) = outcome.ca_validity {
            self.metrics
                .set_validity("ca", validity.not_after, validity.urgent_at());
        }
    }
}

fn invalid_secret(secret: &str, error: impl std::fmt::Display) -> (Cause, String) {
    (
        Cause::new(INVALID_SECRET, Some(secret)),
        format!("Secret {secret}: {error}"),
    )
}
