//! Removes the CAs of an earlier issuer from the bundles that another issuer writes.

use base64::{Engine, engine::general_purpose::STANDARD};
use kube::api::Patch;
use serde_json::json;
use tracing::info;

use super::{WebhookPlanner, registration::DeployedWebhook};
use crate::{
    certs::{bundle::Bundle, published::WebhookConfiguration},
    k8s::{
        apply::{LiveWebhookConfiguration, patch_params},
        call::{CallError, call},
    },
};

impl WebhookPlanner {
    /// Removes CAs that no certificate needs any more.
    ///
    /// If the operator writes the bundles, the next apply does it. If another issuer writes them,
    /// an apply cannot do it, because the operator would own the field afterwards.
    pub(super) async fn remove_cas(
        &self,
        webhook: &DeployedWebhook<'_>,
        cas: &Bundle,
    ) -> Result<(), CallError> {
        if webhook.ca_bundle.is_own() {
            return Ok(());
        }
        for (configuration, live) in webhook.registered() {
            self.remove_cas_of_others(configuration, live, cas).await?;
        }
        Ok(())
    }

    async fn remove_cas_of_others(
        &self,
        configuration: WebhookConfiguration,
        live: &LiveWebhookConfiguration,
        cas: &Bundle,
    ) -> Result<(), CallError> {
        let before = live.bundle();
        let after = before.without(cas);
        if after == before {
            return Ok(());
        }
        let api = configuration
            .kind()
            .api_in_all_namespaces(&self.context.client);
        // Each webhook has its own copy of the bundle.
        let stored = call("read", configuration, api.get(configuration.name())).await?;
        let webhooks = stored.data["webhooks"].as_array().map_or(0, Vec::len);
        let bundle = STANDARD.encode(after.to_pem());
        let test =
            json!({ "op": "test", "path": "/metadata/resourceVersion", "value": live.version });
        let replacements = (0..webhooks).map(|index| {
            let path = format!("/webhooks/{index}/clientConfig/caBundle");
            json!({ "op": "add", "path": path, "value": bundle })
        });
        let patch = std::iter::once(test).chain(replacements).collect();
        let Ok(patch) = serde_json::from_value(patch) else {
            return Ok(());
        };
        let params = patch_params();
        let patch = Patch::Json::<()>(patch);
        let request = api.patch(configuration.name(), &params, &patch);
        let answer = call("remove an old CA from", configuration, request).await?;
        self.context.published.record_write(configuration, &answer);
        info!(object = %configuration, "removed an old CA from the bundle");
        Ok(())
    }
}
