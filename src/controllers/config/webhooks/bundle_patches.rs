//! Changes the bundles that another issuer writes: fills the empty ones, and removes the CAs of an
//! earlier issuer.
//!
//! An apply cannot do this, because the operator would own the field afterwards, and would take the
//! CAs for its own. Each patch names the `resourceVersion`, so that it never replaces a bundle that
//! the issuer has written in the meantime.

use std::time::Duration;

use base64::{Engine, engine::general_purpose::STANDARD};
use kube::api::Patch;
use serde_json::json;
use tracing::{info, warn};

use super::{WebhookPlan, WebhookPlanner, configurations_of};
use crate::{
    certs::{
        bundle::Bundle,
        entries::{BundleChange, WebhookEntries},
        published::WebhookConfiguration,
    },
    k8s::{
        apply::patch_params,
        call::{CallError, call},
    },
    rules::render::Component,
};

/// The backoff after a failed patch.
const PATCH_INTERVAL: Duration = Duration::from_secs(5);

impl WebhookPlanner {
    /// Gives each entry without a `caBundle` one, so that no webhook waits for the issuer to do it.
    pub(super) async fn fill_bundles(
        &self,
        component: Component,
        of_issuer: &Bundle,
        plan: &mut WebhookPlan,
    ) {
        let fill = |entries: WebhookEntries<'_>| entries.fill(of_issuer);
        self.patch_bundles(component, "fill the caBundle of", fill, plan)
            .await;
    }

    /// Removes CAs that no certificate needs any more. Returns true if they are gone.
    pub(super) async fn remove_cas(
        &self,
        component: Component,
        cas: &Bundle,
        plan: &mut WebhookPlan,
    ) -> bool {
        let remove = |entries: WebhookEntries<'_>| entries.remove(cas);
        self.patch_bundles(component, "remove an old CA from", remove, plan)
            .await
    }

    /// Changes the bundles of each configuration of a component. Returns false after a failure.
    async fn patch_bundles(
        &self,
        component: Component,
        verb: &'static str,
        changes: impl Fn(WebhookEntries<'_>) -> Vec<BundleChange>,
        plan: &mut WebhookPlan,
    ) -> bool {
        let mut has_succeeded = true;
        for configuration in configurations_of(component) {
            let live = self.context.published.object(configuration);
            let Some(live) = live.filter(|live| live.is_managed) else {
                continue;
            };
            let Some(stored) = live.as_webhook_configuration() else {
                continue;
            };
            let changes = changes(WebhookEntries(live.webhooks()));
            let patched = self.patch(configuration, &stored.version, verb, &changes);
            if let Err(error) = patched.await {
                has_succeeded = false;
                plan.requeue_within(PATCH_INTERVAL);
                if !error.is_outdated() {
                    warn!(%error, "failed to change a caBundle");
                    plan.bundle_error = Some(error.to_string());
                }
            }
        }
        has_succeeded
    }

    async fn patch(
        &self,
        configuration: WebhookConfiguration,
        version: &str,
        verb: &'static str,
        changes: &[BundleChange],
    ) -> Result<(), CallError> {
        if changes.is_empty() {
            return Ok(());
        }
        // Unlike a `test`, this fails with a conflict, which is no error to report.
        let guard =
            json!({ "op": "replace", "path": "/metadata/resourceVersion", "value": version });
        let additions = changes.iter().map(|BundleChange { index, bundle }| {
            let path = format!("/webhooks/{index}/clientConfig/caBundle");
            json!({ "op": "add", "path": path, "value": STANDARD.encode(bundle.to_pem()) })
        });
        let patch = std::iter::once(guard).chain(additions).collect();
        let Ok(patch) = serde_json::from_value(patch) else {
            return Ok(());
        };
        let api = configuration
            .kind()
            .api_in_all_namespaces(&self.context.client);
        let params = patch_params();
        let patch = Patch::Json::<()>(patch);
        let request = api.patch(configuration.name(), &params, &patch);
        let answer = call(verb, configuration, request).await?;
        self.context.published.record_write(configuration, &answer);
        info!(object = %configuration, change = verb, "changed a caBundle");
        Ok(())
    }
}
