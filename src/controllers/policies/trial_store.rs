//! Reads and writes the ConfigMap with the trials of the pools.

use std::sync::Arc;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, api::ObjectMeta};
use serde_json::json;

use super::{PolicyKey, key::PolicyQueue};
use crate::{
    base::object::Cached,
    controllers::{ControllerContext, ControllerInputs, writes::patcher::Patcher},
    k8s::{
        apply::{Kind, post_params},
        cache::Cache,
        call::{CallError as Error, CallSlots, call},
        collection::Collection,
    },
    rules::rollout::hold::{TRIALS, Trials},
};

/// The ConfigMap with the trials. It exists only after a pool has had canaries.
pub(super) struct TrialStore {
    api: Api<ConfigMap>,
    cache: Cache<Trials>,
    patcher: Patcher<Trials>,
}

impl TrialStore {
    pub(super) fn new(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<PolicyKey>,
        queue: &PolicyQueue,
    ) -> Self {
        let client = &context.client;
        let namespace = context.caches.namespace();
        let collection = Collection::of::<ConfigMap>(Some(namespace))
            .required()
            .named(TRIALS);
        let cache = context.caches.get::<Trials>(collection);
        let cache = queue.watch(inputs, cache, |_, queue| queue.decide_soon());
        let slots = CallSlots::default();
        Self {
            api: Api::namespaced(client.clone(), namespace),
            patcher: Patcher::new(client, &slots, Kind::CONFIG_MAP, namespace, &cache),
            cache,
        }
    }

    pub(super) fn get(&self) -> Option<Arc<Cached<Trials>>> {
        self.cache.list().pop()
    }

    /// Replaces the trials. Fails if the ConfigMap is no longer the `stored` one.
    pub(super) async fn write(
        &self,
        stored: Option<&Cached<Trials>>,
        trials: &Trials,
    ) -> Result<(), Error> {
        if let Some(stored) = stored {
            let patch = json!({ "data": trials.changed_keys(stored) });
            return self.patcher.patch(TRIALS, stored, patch).await;
        }
        let data = trials
            .changed_keys(&Trials::default())
            .into_iter()
            .filter_map(|(key, text)| Some((key.to_owned(), text?)))
            .collect();
        let object = ConfigMap {
            metadata: ObjectMeta {
                name: Some(TRIALS.to_owned()),
                ..ObjectMeta::default()
            },
            data: Some(data),
            ..ConfigMap::default()
        };
        let params = post_params();
        let request = self.api.create(&params, &object);
        let created = call("create", self.patcher.describe(TRIALS), request).await?;
        self.cache.record_write(&created);
        Ok(())
    }
}
