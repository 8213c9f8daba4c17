//! Creates a missing webhook configuration after a call through the Service has succeeded.

use std::{net::SocketAddr, time::Duration};

use tokio::time::Instant;
use tracing::debug;

use super::{
    WebhookPlanner,
    backend::LiveService,
    plan::{BackendStep, RETRY_INTERVAL, WebhookPlan},
    registration::DeployedWebhook,
    state::WebhookState,
};
use crate::{
    certs::webhook_call::{WebhookCallError, call_webhook},
    rules::render::{Component, INJECTOR_PATH, VALIDATING_PATH},
};

/// The time for which the operator tries to call a webhook. Then it registers the webhook anyway,
/// because the Service may be unreachable only from the operator's own pod.
const CALL_LIMIT: Duration = Duration::from_secs(30);

impl WebhookPlanner {
    /// Plans the creation of missing configurations. They need a webhook that answers through its
    /// Service.
    pub(super) async fn plan_creation(
        &self,
        webhook: &DeployedWebhook<'_>,
        service: Option<&LiveService>,
        certificate_check: &Result<(), String>,
        state: &mut WebhookState,
        plan: &mut WebhookPlan,
    ) {
        let missing = webhook.missing();
        // With another issuer, the failure policy stays `Ignore` until a call has succeeded.
        let needs_first_call = !webhook.ca_bundle.is_own()
            && certificate_check.is_ok()
            && !state.is_reachable
            && webhook.registered().any(|(_, live)| live.ignores_failures);
        if missing.is_empty() && !needs_first_call {
            state.unreachable_since = None;
            return;
        }
        let waiting_for = if matches!(plan.step, BackendStep::Blocked | BackendStep::Preparing) {
            Some("the new backend".to_owned())
        } else {
            self.probe_webhook(webhook, service, certificate_check, state, plan)
                .await
        };
        if let Some(waiting_for) = waiting_for
            && !missing.is_empty()
        {
            plan.unregistered = missing;
            plan.wait_for(waiting_for);
        }
    }

    /// Calls the webhook through its Service. Returns what the operator waits for before it
    /// registers the webhook.
    async fn probe_webhook(
        &self,
        webhook: &DeployedWebhook<'_>,
        service: Option<&LiveService>,
        certificate_check: &Result<(), String>,
        state: &mut WebhookState,
        plan: &mut WebhookPlan,
    ) -> Option<String> {
        // Another issuer needs the configuration to write its bundle. Until then, the API server
        // ignores the webhook.
        let is_ignored = !webhook.ca_bundle.is_own() && certificate_check.is_err();
        if !is_ignored {
            if let Err(missing) = certificate_check {
                return Some(missing.clone());
            }
            if let Some(missing) = self.backends.missing(webhook.component, None).await {
                plan.requeue_within(RETRY_INTERVAL);
                return Some(missing);
            }
            // Somebody has deleted a configuration. The repair does not wait for another call.
            if state.is_reachable {
                return None;
            }
        }
        let Some(address) = service.and_then(|service| service.address) else {
            return Some("its Service".to_owned());
        };
        let path = match webhook.component {
            Component::Injector => INJECTOR_PATH,
            _ => VALIDATING_PATH,
        };
        let address = SocketAddr::new(
            address,
            self.context.settings.components.port_of_webhook_services,
        );
        let name = &webhook.endpoint.service;
        let error = match call_webhook(address, name, path, webhook.bundle_for_calls()).await {
            Ok(()) => {
                state.is_reachable = true;
                state.unreachable_since = None;
                return None;
            }
            // The API server ignores a refused call without a delay.
            Err(WebhookCallError::Refused) if is_ignored => return None,
            Err(error) => error,
        };
        debug!(component = %webhook.component, %error, "failed to call the webhook");
        let since = state.unreachable_since.get_or_insert_with(Instant::now);
        if since.elapsed() < CALL_LIMIT {
            plan.requeue_within(RETRY_INTERVAL);
            return Some("an answer to a call through its Service".to_owned());
        }
        plan.unreachable = Some(format!(
            "{} is registered, although this pod could not call it through Service {} for {} s: {error}",
            webhook.component,
            name.name,
            CALL_LIMIT.as_secs(),
        ));
        state.is_reachable = true;
        state.unreachable_since = None;
        None
    }
}
