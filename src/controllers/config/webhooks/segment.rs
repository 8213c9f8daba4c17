//! Chooses the last segment of the private path of the validating webhook.
//!
//! The upstream webhook and version 0.9.0 answer such a path with 404, which denies the request. So
//! the plain path stays until no such server is left. The API server opens new connections for a
//! new path, so a terminating server does not count.

use std::{collections::BTreeSet, net::SocketAddr, time::Duration};

use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::{ResourceExt, api::PartialObjectMeta};
use rustls::crypto::aws_lc_rs::default_provider;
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
    certs::{
        published::WebhookConfiguration,
        webhook_call::{WebhookCallError, call_webhook},
    },
    k8s::collection::Collection,
    rules::render::{VALIDATING_PATH, private_path},
};

/// The time without a sign of an old server, in which all nodes also learn the endpoints.
const QUIET_TIME: Duration = Duration::from_secs(5);
/// The number of calls in each plan, because each call reaches only one server.
const CALLS: usize = 4;
/// The labels with the revision of a pod of a Deployment, and of a DaemonSet.
const REVISION_LABELS: [&str; 2] = ["pod-template-hash", "controller-revision-hash"];

impl WebhookPlanner {
    /// Keeps the live segment, or chooses one if the servers know the private path.
    pub(super) async fn plan_segment(
        &self,
        webhook: &DeployedWebhook<'_>,
        service: Option<&LiveService>,
        state: &mut WebhookState,
        plan: &mut WebhookPlan,
    ) {
        let configuration = WebhookConfiguration::OperatorValidating;
        let live = self.context.published.object(configuration);
        if let Some(segment) = live
            .as_ref()
            .and_then(|it| private_path::segment(it.webhooks()))
        {
            state.segment = Some(segment.to_owned());
        }
        if state.segment.is_none() && !plan.unregistered.contains(&configuration) {
            let can_change = match service {
                None => live.is_none(),
                // A new configuration must not be open for some seconds without a cause.
                Some(service) if live.is_none() => {
                    self.has_only_new_servers(webhook, service).await
                }
                Some(service) => {
                    let is_quiet = matches!(plan.step, BackendStep::Moved | BackendStep::Done)
                        && self.has_only_new_servers(webhook, service).await;
                    let since = state.quiet_since.unwrap_or_else(Instant::now);
                    state.quiet_since = is_quiet.then_some(since);
                    is_quiet && since.elapsed() >= QUIET_TIME
                }
            };
            state.segment = can_change.then(random_segment).flatten();
            plan.requeue_within(RETRY_INTERVAL);
        }
        plan.private_segment.clone_from(&state.segment);
    }

    async fn has_only_new_servers(
        &self,
        webhook: &DeployedWebhook<'_>,
        service: &LiveService,
    ) -> bool {
        self.has_one_revision(service).await && !self.has_old_server(webhook, service).await
    }

    /// Returns true if a server of the Service does not know the private path.
    async fn has_old_server(&self, webhook: &DeployedWebhook<'_>, service: &LiveService) -> bool {
        let Some(address) = service.address else {
            return false;
        };
        let address = SocketAddr::new(
            address,
            self.context.settings.components.port_of_webhook_services,
        );
        let path = format!("{VALIDATING_PATH}/{}", private_path::PLACEHOLDER);
        let call = |_| call_webhook(address, &webhook.endpoint.service, &path, None);
        let answers = join_all((0..CALLS).map(call)).await;
        let is_old = |answer: &_| matches!(answer, Err(WebhookCallError::UnknownPath));
        answers.iter().any(is_old)
    }

    /// Returns false during a rolling update of the servers. The calls alone can miss an old
    /// server, because it may be unready, or because this pod may not reach the Service.
    async fn has_one_revision(&self, service: &LiveService) -> bool {
        let pods = Collection::of::<Pod>(Some(self.context.caches.namespace()))
            .selected_by(service.selector.clone())
            .with_fields("status.phase!=Failed,status.phase!=Succeeded".to_owned())
            .metadata_only()
            .in_small_pages();
        let mut revisions = BTreeSet::new();
        let listed = pods.list(&self.context.client, |page| {
            let pods = page
                .iter()
                .filter_map(|pod| serde_json::from_str(&pod.text).ok());
            revisions.extend(
                pods.filter(|pod: &PartialObjectMeta| pod.metadata.deletion_timestamp.is_none())
                    .map(|pod| REVISION_LABELS.map(|key| pod.labels().get(key).cloned())),
            );
        });
        if let Err(error) = Box::pin(listed).await {
            debug!(%error, "failed to list the servers of the webhook");
            return false;
        }
        revisions.len() <= 1
    }
}

fn random_segment() -> Option<String> {
    let mut bytes = [0; 16];
    default_provider().secure_random.fill(&mut bytes).ok()?;
    Some(private_path::format_segment(u128::from_ne_bytes(bytes)))
}
