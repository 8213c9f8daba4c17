//! Decides how a webhook can be registered now, and which of its objects can change, so that no
//! call fails.
//!
//! - A webhook configuration is created after a call through the Service has succeeded.
//! - `caBundle` contains every CA that a certificate in use may need, see [`registration`]. This
//!   covers a change of the issuer.
//! - An entry without a `caBundle` gets one at once, see [`bundle_patches`].
//! - The Service changes when the new backend can answer, see [`backend`]. This covers a change of
//!   the backend and of the port.
//! - The validating webhook gets its private path when each server knows it, see [`segment`].
//! - A dry run proves that the API server reaches a registered webhook, see [`tester`].
//!
//! [`mod@next_step`] puts the steps of such a change in order.
//!
//! Caches show the live objects. So if nothing changes, this sends no request.

mod backend;
mod bundle_patches;
mod creation;
mod next_step;
mod plan;
mod registration;
mod segment;
mod state;
mod tester;

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::Instant;
use tracing::info;

use self::{
    backend::{Backends, LiveService},
    next_step::{NewBackend, NextStep, StepInput, next_step},
    plan::{BackendStep, find_configuration},
    registration::DeployedWebhook,
    state::WebhookState,
    tester::TestSubject,
};
pub(crate) use self::{plan::WebhookPlan, tester::WebhookTester};
use super::{
    ConfigKey,
    certificates::{CaBundle, IssuedCertificates},
};
use crate::{
    base::{fingerprint::fingerprint, time},
    certs::{
        bundle::Bundle,
        dry_run::WebhookTest,
        entries::WebhookEntries,
        names::{self, TlsEndpoint},
        published::WebhookConfiguration,
    },
    controllers::{ControllerContext, ControllerInputs},
    k8s::apply::ObjectRef,
    rules::render::Component,
    settings::CertificateMode,
};

/// Plans the registration of the webhooks for one leadership.
pub(crate) struct WebhookPlanner {
    context: ControllerContext,
    endpoints: [TlsEndpoint; 2],
    backends: Backends,
    tester: Arc<WebhookTester>,
    states: Mutex<BTreeMap<Component, WebhookState>>,
}

impl WebhookPlanner {
    pub(crate) fn new(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<ConfigKey>,
        tester: Arc<WebhookTester>,
    ) -> Self {
        let settings = &context.settings;
        Self {
            endpoints: names::endpoints(
                &settings.process.namespace,
                &settings.admission.secret_names.operator,
                &settings.admission.secret_names.injector,
            ),
            backends: Backends::new(context, inputs),
            context: context.clone(),
            states: Mutex::default(),
            tester,
        }
    }

    /// Plans what can change now about the webhook of a component. Returns `None` while the serving
    /// Secrets are not read. Their first list triggers a reconcile.
    pub(crate) async fn plan(
        &self,
        component: Component,
        issued: &IssuedCertificates,
    ) -> Option<WebhookPlan> {
        if !self.context.serving.is_filled() {
            return None;
        }
        if issued.taken.blocked.contains(&component) {
            return Some(WebhookPlan {
                step: BackendStep::Blocked,
                ..WebhookPlan::default()
            });
        }
        let [operator, injector] = &self.endpoints;
        let (endpoint, ca_bundle, configurations) = match component {
            Component::Injector => (
                injector,
                &issued.injector,
                WebhookConfiguration::OF_INJECTOR,
            ),
            _ => (
                operator,
                &issued.operator,
                WebhookConfiguration::OF_OPERATOR,
            ),
        };
        let mut plan = WebhookPlan::default();
        if let CaBundle::Others(of_issuer) = ca_bundle {
            self.fill_bundles(component, of_issuer, &mut plan).await;
        }
        let published = &self.context.published;
        let live: Vec<_> = configurations
            .iter()
            .map(|configuration| (*configuration, published.get(*configuration)))
            .collect();
        let live = live.iter();
        let webhook = DeployedWebhook {
            component,
            endpoint,
            ca_bundle,
            live: live
                .map(|(configuration, live)| (*configuration, live.as_deref()))
                .collect(),
            live_bundles: published.bundles(configurations),
            certificate: self.context.serving.certificate(&endpoint.service),
            now: time::now(),
        };
        let state = self.states.lock().remove(&component);
        let mut state = state.unwrap_or_else(|| WebhookState::new(&webhook));
        self.plan_webhook(&webhook, &mut state, &mut plan).await;
        self.states.lock().insert(component, state);
        Some(plan)
    }

    /// Returns true if an entry of a rendered webhook configuration has a live `caBundle`.
    pub(crate) fn has_live_bundle(&self, rendered: &Value, entry: &Value) -> bool {
        ObjectRef::of(rendered)
            .ok()
            .and_then(|object| self.context.published.object(find_configuration(&object)?))
            .is_some_and(|live| WebhookEntries(live.webhooks()).has_bundle(entry))
    }

    /// Forgets a webhook, because the config disables it or is deleted.
    pub(crate) fn forget(&self, component: Component) {
        self.states.lock().remove(&component);
        for configuration in configurations_of(component) {
            self.tester
                .set_subject(configuration, TestSubject::Disabled);
        }
    }

    /// Starts the tests of a webhook whose objects are applied, if one of them has changed.
    pub(crate) fn test(&self, component: Component, plan: &WebhookPlan) {
        for configuration in configurations_of(component) {
            self.tester
                .set_subject(configuration, self.test_subject(configuration, plan));
        }
    }

    fn test_subject(&self, configuration: WebhookConfiguration, plan: &WebhookPlan) -> TestSubject {
        let published = &self.context.published;
        let is_waiting = plan.waiting_for.is_some() || plan.step == BackendStep::Blocked;
        let version = match published.get(configuration) {
            Some(live) if !is_waiting => live.version.clone(),
            _ => {
                let test = WebhookTest::not_tested(configuration, "its component is not ready");
                return TestSubject::Untestable(test);
            }
        };
        if !published.has_test_entry(configuration) {
            return TestSubject::Untestable(WebhookTest::without_entry(configuration));
        }
        let [operator, injector] = &self.endpoints;
        let service = match configuration.component() {
            Component::Injector => &injector.service,
            _ => &operator.service,
        };
        let served = self.context.serving.certificate(service);
        TestSubject::Registered {
            version,
            certificate: served.map(|served| fingerprint(served.certificate().to_pem())),
            service: self.backends.service(&service.name),
        }
    }

    async fn plan_webhook(
        &self,
        webhook: &DeployedWebhook<'_>,
        state: &mut WebhookState,
        plan: &mut WebhookPlan,
    ) {
        if self.backends.has_no_node(webhook.component) {
            plan.wait_for("a node for its DaemonSet, whose tolerations --daemon-sets can extend");
        }
        let mut inherited = webhook.inherited_cas(&state.published);
        let certificate_check = webhook.check_certificate(&inherited);
        let is_accepted = certificate_check.is_ok() && webhook.is_accepted();
        let settle_time = self.context.settings.lifetimes.settle_time;
        let settles_in = state.settles_in(is_accepted, &inherited, settle_time);

        let service = self.backends.service(&webhook.endpoint.service.name);
        let service = service.as_ref();
        let old_backend = service.filter(|service| {
            webhook.registered().next().is_some() && self.backends.is_other(service)
        });
        let missing_pods = match old_backend {
            Some(old) => self.backends.missing(webhook.component, Some(old)).await,
            None => None,
        };
        let step = next_step(StepInput {
            new_backend: old_backend.map(|_| NewBackend {
                missing_certificate: certificate_check.as_ref().err().map(String::as_str),
                can_change_issuer_first: self.can_change_issuer_first(webhook),
                missing_pods: missing_pods.as_deref(),
            }),
            settles_in,
            has_old_cas: !inherited.is_empty(),
            since_move: state.moved_at.map(|at| at.elapsed()),
            settle_time,
            shutdown_delay: self.context.settings.process.shutdown_delay,
        });
        let is_own = webhook.ca_bundle.is_own();
        plan.follow(step, is_own);
        state.was_upstream = old_backend.is_some_and(LiveService::is_upstream)
            || (state.was_upstream && plan.step == BackendStep::Moved);
        plan.can_reach_upstream = state.was_upstream;
        // If the operator writes the bundles, the next apply removes the CAs.
        if step == NextStep::RemoveOldCas
            && (is_own || self.remove_cas(webhook.component, &inherited, plan).await)
        {
            inherited = Bundle::default();
            state.published = Bundle::default();
            // An API server keeps its connections to the old backend until the bundle changes.
            self.record_move(state, plan);
        } else if step == NextStep::MoveService {
            info!(component = %webhook.component, "the webhook changes to another backend");
            self.record_move(state, plan);
        }

        self.plan_creation(webhook, service, &certificate_check, state, plan)
            .await;
        if webhook.component == Component::OperatorWebhook {
            self.plan_segment(webhook, service, state, plan).await;
        }
        let is_working = certificate_check.is_ok() && state.is_reachable;
        for (configuration, _) in &webhook.live {
            // An old CA may have been removed in the meantime, and the apply must not restore it.
            let live = self.context.published.get(*configuration);
            let registration = webhook.registration(live.as_deref(), &inherited, is_working);
            let is_copy = registration.ca_bundle.is_some() && !is_own;
            if let Some(live) = live
                && is_copy
            {
                plan.copied_versions
                    .insert(*configuration, live.version.clone());
            }
            plan.registrations.insert(*configuration, registration);
        }
        if let CaBundle::Own(bundle) = webhook.ca_bundle {
            inherited.extend(bundle.certificates().iter().cloned());
            state.published = inherited;
        }
        if let Err(missing) = certificate_check {
            plan.wait_for(missing);
        }
    }

    /// Begins the time in which the old backend answers its last calls.
    fn record_move(&self, state: &mut WebhookState, plan: &mut WebhookPlan) {
        state.moved_at = Some(Instant::now());
        plan.requeue_within(self.context.settings.process.shutdown_delay);
    }

    /// Returns true if the configurations can change while the new backend lacks its certificate.
    /// The replicas serve a certificate only after the configurations contain its CA, so both
    /// changes would otherwise wait for each other.
    fn can_change_issuer_first(&self, webhook: &DeployedWebhook<'_>) -> bool {
        match webhook.ca_bundle {
            CaBundle::Own(bundle) => !bundle.is_empty() && webhook.is_accepted(),
            // cert-manager adds its CA only to a configuration that asks for it. The service CA
            // would replace the bundle, but issue nothing before the Service changes.
            CaBundle::Others(_) => {
                self.context.settings.certificate_mode() == CertificateMode::CertManager
                    && webhook.registered().any(|(_, live)| live.is_own)
            }
        }
    }
}

fn configurations_of(component: Component) -> impl Iterator<Item = WebhookConfiguration> {
    WebhookConfiguration::ALL
        .into_iter()
        .filter(move |configuration| configuration.component() == component)
}
