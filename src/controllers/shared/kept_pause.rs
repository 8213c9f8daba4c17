//! Pauses a config if the pause of the config before it has held a node. The record is in the
//! ConfigMap of the trials, see `installation::keep_pause`.

use std::sync::Arc;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::{
    Api, Client, Resource as _,
    api::{Patch, PatchParams},
};
use serde_json::json;
use tokio::sync::Mutex;

use super::ControllerContext;
use crate::{
    api::{
        DEFAULT_CONFIG_NAME, SriovOperatorConfig,
        annotations::{PAUSE_FIELD_MANAGER, PAUSED},
        event_reason::Reason,
    },
    k8s::{
        apply::patch_params,
        cache::Cache,
        call::{CallError as Error, call, found, patch_as_text},
        events::Events,
    },
    rules::rollout::hold::{KEPT_PAUSE, TRIALS, has_pause},
};

const NOTE: &str = "the rollout is paused, because the previous SriovOperatorConfig was deleted \
    during a pause; check `kubectl sriov plan`, and then run `kubectl sriov rollout resume`";

/// Reads the record once for each config.
pub(crate) struct KeptPause {
    pub(crate) client: Client,
    pub(crate) config: Cache<SriovOperatorConfig>,
    pub(crate) events: Events,
    /// The uid of the last config that has been checked. All controllers share it, so that none of
    /// them repeats a pause that a user has ended.
    pub(crate) checked: Arc<Mutex<Box<str>>>,
}

impl KeptPause {
    pub(crate) fn new(context: &ControllerContext) -> Self {
        Self {
            client: context.client.clone(),
            config: context.caches.config(),
            events: context.events.clone(),
            checked: Arc::clone(&context.shared.checked_for_pause),
        }
    }

    /// Pauses the config if there is a record, and then removes the record. After a success, the
    /// cache of the config has the pause.
    pub(crate) async fn restore(&self) -> Result<(), Error> {
        let mut checked = self.checked.lock().await;
        let Some(config) = self.config.installed().filter(|it| it.uid != *checked) else {
            return Ok(());
        };
        let namespace = config.metadata.namespace.as_deref().unwrap_or_default();
        let api: Api<ConfigMap> = Api::namespaced(self.client.clone(), namespace);
        let what = format!("ConfigMap {TRIALS}");
        // The watch of the ConfigMap can be later than that of the config.
        let trials = found(call("read", &what, api.get(TRIALS)).await)?;
        let record = trials.and_then(|trials| trials.data?.remove(KEPT_PAUSE));
        // A record about this config comes from a `cleanup` that is about to delete it.
        if record.is_some_and(|uid| *uid != *config.uid) {
            if !has_pause(&config) {
                self.pause(namespace, &config.uid).await?;
                self.events
                    .publish(&config.object_ref(&()), Reason::PauseRestored, NOTE);
            }
            let patch = Patch::Merge(json!({ "data": { KEPT_PAUSE: null } }));
            found(call("write", &what, api.patch(TRIALS, &patch_params(), &patch)).await)?;
        }
        checked.clone_from(&config.uid);
        Ok(())
    }

    /// Sets the annotation as `rollout pause` does, so that Helm and Flux keep it.
    async fn pause(&self, namespace: &str, uid: &str) -> Result<(), Error> {
        let api: Api<SriovOperatorConfig> = Api::namespaced(self.client.clone(), namespace);
        let patch = Patch::Apply(json!({
            "apiVersion": SriovOperatorConfig::api_version(&()),
            "kind": SriovOperatorConfig::kind(&()),
            "metadata": {"name": DEFAULT_CONFIG_NAME, "uid": uid, "annotations": {PAUSED: "true"}},
        }));
        let params = PatchParams::apply(PAUSE_FIELD_MANAGER).force();
        let request = patch_as_text(&api, DEFAULT_CONFIG_NAME, &params, &patch);
        let paused = call("pause", "the SriovOperatorConfig", request).await?;
        self.config.record_written_text(&paused);
        Ok(())
    }
}
