//! Decides which Services may ask OpenShift's service CA for a certificate.
//!
//! The service CA cannot write to a Secret that it has not created for the present Service, which
//! it knows by its UID. It counts each failure in an annotation of the Service. From OpenShift
//! 4.20, it ignores a Service with ten failures, even after the Secret is gone.

use k8s_openapi::api::core::v1::Service;
use kube::ResourceExt as _;

use super::{ConfigKey, report::KeyReport};
use crate::{
    api::SriovOperatorConfigSpec,
    certs::{
        names::{ServiceName, TlsEndpoint},
        published::{PublishedWebhooks, WebhookConfiguration},
        secrets::{SecretError, SecretInput, SecretReconciler},
    },
    controllers::Queue,
    k8s::{
        apply::LiveObject,
        cache::{Cache, CacheChange},
    },
    rules::render::Component,
};

/// The annotations with the number of failures. The first one that exists counts.
const FAILURE_COUNTERS: [&str; 2] = [
    "service.beta.openshift.io/serving-cert-generation-error-num",
    "service.alpha.openshift.io/serving-cert-generation-error-num",
];
const MAX_FAILURES: u32 = 10;

/// The components for which the service CA cannot issue yet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TakenSecrets {
    /// Another Secret has the name of their Secret, so their Services ask for no certificate.
    pub(crate) components: Vec<Component>,
    /// Their webhooks stay as they are, because the bundle of the service CA would not verify the
    /// certificate in that Secret.
    pub(crate) blocked: Vec<Component>,
}

/// Compares the Secrets and the Services with the needs of the service CA.
pub(super) struct ServiceCaCheck<'a> {
    pub(super) secrets: &'a SecretReconciler,
    pub(super) services: &'a Cache<LiveObject>,
    pub(super) published: &'a PublishedWebhooks,
    pub(super) input: SecretInput<'a>,
}

impl ServiceCaCheck<'_> {
    /// Returns the components whose Secret names are taken, and reports the enabled ones.
    pub(super) async fn find_taken(
        &self,
        endpoints: [(Component, &TlsEndpoint); 3],
        config: &SriovOperatorConfigSpec,
        report: &mut KeyReport,
    ) -> TakenSecrets {
        let mut taken = TakenSecrets::default();
        for (component, endpoint) in endpoints {
            let ServiceName { name, namespace } = &endpoint.service;
            let live = self.services.get(namespace, name);
            let service = live.as_ref().and_then(|live| live.as_service());
            let uid = service.and_then(|service| service.metadata.uid.as_deref());
            if component.is_enabled(config)
                && let Err(error) = self.secrets.delete_restored(endpoint, uid).await
            {
                report.add_secret_error(&error);
            }
            let checked = self
                .secrets
                .check_service_ca(endpoint, uid, self.input)
                .await;
            // A finalizer or a failed deletion can keep the operator's own Secret too.
            if self.secrets.is_taken_from_service_ca(endpoint, uid) {
                taken.components.push(component);
            }
            let is_blocked = checked.is_err() && self.is_new_to_service_ca(component);
            taken.blocked.extend(is_blocked.then_some(component));
            if !component.is_enabled(config) {
                continue;
            }
            match checked {
                Err(error @ SecretError::NotOfServiceCa { .. }) if !is_blocked => {
                    report.add_warning(error.to_string());
                }
                Err(error) => report.add_secret_error(&error),
                Ok(()) => {}
            }
            if service.is_some_and(is_given_up) {
                report_counter(&endpoint.service, report);
            }
        }
        taken
    }

    /// Returns true for a webhook that is not registered, or has the bundle of another issuer.
    /// Blocking cannot help the others, because the service CA replaces their bundles anyway.
    fn is_new_to_service_ca(&self, component: Component) -> bool {
        let live: Vec<_> = WebhookConfiguration::ALL
            .into_iter()
            .filter(|configuration| configuration.component() == component)
            .filter_map(|configuration| self.published.get(configuration))
            .collect();
        component.is_webhook() && (live.is_empty() || live.iter().any(|it| !it.asks_service_ca))
    }
}

/// Triggers [`ConfigKey::Certificates`] if the service CA gives up a Service, or may try it again.
pub(super) fn follow_counter(change: &CacheChange<'_, LiveObject>, queue: &Queue<ConfigKey>) {
    let [before, after] = [change.before, change.after].map(|live| {
        live.and_then(|live| live.as_service())
            .is_some_and(is_given_up)
    });
    if before != after {
        queue.add(ConfigKey::Certificates);
    }
}

/// Returns true if the service CA ignores a Service. It then replaces no certificate either.
fn is_given_up(service: &Service) -> bool {
    let counter = FAILURE_COUNTERS
        .iter()
        .find_map(|key| service.annotations().get(*key));
    counter.and_then(|count| count.parse().ok()) >= Some(MAX_FAILURES)
}

/// Names the repair of a Service that the service CA has given up.
fn report_counter(service: &ServiceName, report: &mut KeyReport) {
    let ServiceName { name, namespace } = service;
    let [beta, alpha] = FAILURE_COUNTERS;
    report.add_lasting_error(
        "certificates",
        format!(
            "OpenShift's service CA has given up Service {name} after {MAX_FAILURES} failures. To \
             let it try again, run kubectl -n {namespace} annotate service {name} {beta}- {alpha}-"
        ),
    );
}
