//! Reads and writes the `ConfigMap` `device-plugin-config`, which has one key per node.
//!
//! The object is large in a large cluster. So the operator writes it at most twice per second, and one merge patch contains the keys
//! of all nodes that wait.
//!
//! If a device plugin has to restart for its new configuration, the same patch records this in an annotation. So another replica can
//! restart the device plugin if this one ends.

use std::{sync::Arc, time::Duration};

use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client, ResourceExt, api::Patch};
use parking_lot::Mutex;
use tokio::{
    sync::oneshot,
    time::{Instant, sleep_until},
};
use tracing::{debug, info};

use super::writer::NodeWriteError;
use crate::{
    caches::{Cache, Cached},
    controllers::{Error, calls::undecodable},
    k8s::{
        apply::{LiveObject, is_controlled_by, patch_params, post_params},
        call::{CallSlots, patch_as_text, with_uid},
    },
    rules::{
        render::DEVICE_PLUGIN_CONFIG,
        rollout::plugin_map::{PluginEdit, PluginMap, PluginPatch, changed_nodes},
    },
};

/// The name of the `ConfigMap`.
const NAME: &str = DEVICE_PLUGIN_CONFIG.name;
/// The number of nodes that a patch can contain. This limits the size of the annotation.
const MAX_EDITS: usize = 500;
/// The pause between two writes.
const PAUSE: Duration = Duration::from_millis(500);

/// A change that waits for the next write, and the channel for its result.
type WaitingEdit = (PluginEdit, oneshot::Sender<Result<(), NodeWriteError>>);
/// The name of the object in messages.
const OBJECT: &str = "ConfigMap device-plugin-config";

/// Reads and writes the `ConfigMap`.
pub(crate) struct PluginConfig {
    api: Api<ConfigMap>,
    slots: CallSlots,
    cache: Cache<LiveObject>,
    namespace: String,
    waiting: Mutex<Vec<WaitingEdit>>,
    /// Locked during a write. Contains the time when the last write ended.
    turn: tokio::sync::Mutex<Option<Instant>>,
}

impl PluginConfig {
    pub(crate) fn new(
        client: &Client,
        slots: &CallSlots,
        namespace: &str,
        cache: Cache<LiveObject>,
    ) -> Self {
        Self {
            api: Api::namespaced(client.clone(), namespace),
            slots: slots.clone(),
            cache,
            namespace: namespace.to_owned(),
            waiting: Mutex::default(),
            turn: tokio::sync::Mutex::default(),
        }
    }

    /// Returns the configuration of a node.
    pub(crate) fn get(&self, node: &str) -> Option<String> {
        let live = self.current();
        plugin_map_of(live.as_ref())?.get(node).map(str::to_owned)
    }

    /// Returns the nodes that have a key, and those whose device plugin has to restart.
    pub(crate) fn nodes(&self) -> Vec<Box<str>> {
        let live = self.current();
        changed_nodes(plugin_map_of(live.as_ref()), None)
    }

    /// Returns whether the device plugin of the node has to restart.
    pub(crate) fn is_restart_due(&self, node: &str) -> bool {
        let live = self.current();
        let map = plugin_map_of(live.as_ref());
        map.is_some_and(|map| map.restarts().contains(node))
    }

    /// Writes the change of a node, together with the changes of other nodes that wait. `owner` is the uid of the config.
    pub(crate) async fn edit(&self, edit: PluginEdit, owner: &str) -> Result<(), NodeWriteError> {
        let (sender, receiver) = oneshot::channel();
        self.waiting.lock().push((edit, sender));
        {
            let mut last = self.turn.lock().await;
            self.write(owner, &mut last).await;
        }
        // This reconcile or an earlier one has written the change and sent the result.
        receiver
            .await
            .unwrap_or_else(|_| Err(Error::conflict("write", OBJECT).into()))
    }

    /// Makes the config with this uid the owner of the `ConfigMap`. After a restore, no key may ever change.
    pub(crate) async fn adopt(&self, owner: &str) -> Result<(), Error> {
        let _turn = self.turn.lock().await;
        let live = self.current();
        let current = plugin_map_of(live.as_ref());
        if current.is_some_and(|map| !is_controlled_by(&map.0.metadata, owner)) {
            self.send(current, &PluginPatch::new(current, &[]), owner)
                .await?;
        }
        Ok(())
    }

    /// Deletes the `ConfigMap` if a config owned it.
    pub(crate) async fn remove(&self) -> Result<(), NodeWriteError> {
        let Some(live) = self.current() else {
            return Ok(());
        };
        let map = live.as_config_map();
        let mut owners = map.into_iter().flat_map(ResourceExt::owner_references);
        if !owners.any(|owner| owner.kind == "SriovOperatorConfig") {
            return Ok(());
        }
        info!(
            "deleting the ConfigMap device-plugin-config, because there is no SriovOperatorConfig"
        );
        let params = with_uid(&live.uid);
        match self
            .slots
            .call("delete", OBJECT, self.api.delete(NAME, &params))
            .await
        {
            Err(error) if error.is_outdated() => Ok(()),
            other => Ok(other.map(drop)?),
        }
    }

    /// Writes all changes that wait.
    async fn write(&self, owner: &str, last: &mut Option<Instant>) {
        while !self.waiting.lock().is_empty() {
            if let Some(last) = *last {
                sleep_until(last + PAUSE).await;
            }
            let batch: Vec<WaitingEdit> = {
                let mut waiting = self.waiting.lock();
                let count = waiting.len().min(MAX_EDITS);
                waiting.drain(..count).collect()
            };
            self.write_batch(batch, owner).await;
            *last = Some(Instant::now());
        }
    }

    async fn write_batch(&self, batch: Vec<WaitingEdit>, owner: &str) {
        let live = self.current();
        let current = plugin_map_of(live.as_ref());
        let (edits, answers): (Vec<PluginEdit>, Vec<_>) = batch.into_iter().unzip();
        let patch = PluginPatch::new(current, &edits);
        let outcome = if patch.is_empty() {
            Ok(())
        } else {
            self.send(current, &patch, owner).await
        };
        let error = outcome.err();
        for (edit, answer) in edits.into_iter().zip(answers) {
            let result = match &error {
                Some(error) => Err(error.clone().into()),
                None if patch.left_out.contains(&edit.node) => Err(NodeWriteError::Full(edit.node)),
                None => Ok(()),
            };
            // Fails if the reconcile has ended meanwhile.
            let _ = answer.send(result);
        }
    }

    async fn send(
        &self,
        current: Option<PluginMap<'_>>,
        change: &PluginPatch,
        owner: &str,
    ) -> Result<(), Error> {
        debug!(
            nodes = change.data.len(),
            "writing the configuration of device plugins"
        );
        if let Some(map) = current {
            let patch = change.merge_patch(map, owner);
            let (params, patch) = (patch_params(), Patch::Merge(&patch));
            // The answer is large in a large cluster, so only the cache decodes it.
            let written = patch_as_text(&self.api, NAME, &params, &patch);
            self.cache
                .record_written_text(&self.slots.call("write", OBJECT, written).await?);
        } else {
            let object: ConfigMap = serde_json::from_value(change.object(owner))
                .map_err(|error| undecodable(OBJECT, error))?;
            let params = post_params();
            let created = self.api.create(&params, &object);
            self.cache
                .record_write(&self.slots.call("create", OBJECT, created).await?);
        }
        Ok(())
    }

    fn current(&self) -> Option<Arc<Cached<LiveObject>>> {
        self.cache.get(&self.namespace, NAME)
    }
}

/// Returns the content of the cached `ConfigMap`.
pub(super) fn plugin_map_of(live: Option<&Arc<Cached<LiveObject>>>) -> Option<PluginMap<'_>> {
    live?.as_config_map().map(PluginMap)
}

#[cfg(test)]
mod tests {
    use std::{
        convert::Infallible,
        sync::atomic::{AtomicU64, Ordering},
    };

    use futures::future::join_all;
    use http::{Request, Response};
    use kube::client::Body;
    use serde_json::json;
    use tokio::time::sleep;
    use tower::service_fn;

    use super::*;
    use crate::{caches::Caches, k8s::reflectors::Reflectors};

    #[tokio::test(start_paused = true)]
    async fn changes_soon_after_a_write_share_the_next_write() {
        let writes: Arc<AtomicU64> = Arc::default();
        let api = service_fn({
            let writes = Arc::clone(&writes);
            move |_: Request<Body>| {
                let version = writes.fetch_add(1, Ordering::Relaxed).to_string();
                let metadata = json!({"name": NAME, "namespace": "ns", "uid": "u", "resourceVersion": version});
                let map = json!({ "metadata": metadata });
                let answer = Response::new(Body::from(map.to_string().into_bytes()));
                async { Ok::<_, Infallible>(answer) }
            }
        });
        let client = Client::new(api, "ns");
        let (reflectors, _) = Reflectors::new(client.clone());
        let cache = Caches::new(reflectors, "ns").plugin_config();
        let config = PluginConfig::new(&client, &CallSlots::default(), "ns", cache);
        let edit = async |node: &str, after: u64| {
            sleep(Duration::from_millis(after)).await;
            let text = || "{}".to_owned();
            config
                .edit(PluginEdit::put(node, text(), text(), false), "o")
                .await
        };
        let (began, count) = (Instant::now(), || writes.load(Ordering::Relaxed));
        edit("a", 0).await.unwrap();
        assert!(began.elapsed() < PAUSE, "the first change does not wait");
        let soon = [("b", 0), ("c", 100), ("d", 300)];
        for outcome in join_all(soon.map(|(node, after)| edit(node, after))).await {
            outcome.unwrap();
        }
        assert!(began.elapsed() >= PAUSE);
        assert_eq!(count(), 2);
        edit("e", 2_000).await.unwrap();
        assert_eq!(count(), 3);
        assert!(began.elapsed() < PAUSE + Duration::from_millis(2_300));
    }
}
