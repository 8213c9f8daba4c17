//! Reads and writes the ConfigMaps of the device plugin, which have one key per node.
//!
//! The objects are large in a large cluster, and each kubelet receives each write. So the operator
//! writes at most twice per second, and one merge patch contains the keys of all nodes that wait.
//!
//! If a device plugin has to restart for its new configuration, the same patch records this in an
//! annotation. So another replica can restart the device plugin if this one ends.

use std::{ops::Range, time::Duration};

use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client, ResourceExt, api::Patch};
use parking_lot::Mutex;
use tokio::{
    sync::oneshot,
    time::{Instant, sleep, sleep_until},
};
use tracing::{debug, info};

use super::{plugin_caches::PluginCaches, writer::NodeWriteError};
use crate::{
    controllers::writes::calls::undecodable,
    k8s::{
        apply::{is_controlled_by, patch_params, post_params},
        call::{CallError as Error, CallSlots, patch_as_text, with_uid},
    },
    rules::{
        node_state::ResourceNames,
        render::plugin_volume::{PLUGIN_MAPS, PluginVolume, is_marked},
        rollout::change::plugin_map::{
            PluginEdit, PluginPatch, PluginWrites, find_lack_of_room, is_owned_by_config,
        },
    },
};

/// The number of nodes that a patch can contain. This limits the size of the annotation.
const MAX_EDITS: usize = 500;
/// The delay between two writes.
const DELAY: Duration = Duration::from_millis(500);
/// The numbers of waiting edits with which a write waits for more. Fewer edits are no large
/// rollout, and more of them would leave too few workers for the node states.
const GROWING_BATCH: Range<usize> = 10..100;
/// The number of delays for which a batch can grow.
const MAX_DELAYS: usize = 10;

/// A change that waits for the next write, and the channel for its result.
type WaitingEdit = (PluginEdit, oneshot::Sender<Result<(), NodeWriteError>>);

/// The last write of a batch.
#[derive(Clone, Copy)]
struct LastWrite {
    ended: Instant,
    edits: usize,
}

/// Reads and writes the ConfigMaps.
pub(super) struct PluginConfig {
    api: Api<ConfigMap>,
    slots: CallSlots,
    pub(super) caches: PluginCaches,
    waiting: Mutex<Vec<WaitingEdit>>,
    /// Locked during a write.
    turn: tokio::sync::Mutex<Option<LastWrite>>,
}

impl PluginConfig {
    pub(super) fn new(
        client: &Client,
        slots: &CallSlots,
        namespace: &str,
        caches: PluginCaches,
    ) -> Self {
        Self {
            api: Api::namespaced(client.clone(), namespace),
            slots: slots.clone(),
            caches,
            waiting: Mutex::default(),
            turn: tokio::sync::Mutex::default(),
        }
    }

    /// Returns the configuration of a node.
    pub(super) fn get(&self, node: &str) -> Option<String> {
        self.caches.mounted().read().get(node).map(str::to_owned)
    }

    /// Returns the nodes that have a key, and those whose device plugin has to restart.
    pub(super) fn nodes(&self) -> Vec<Box<str>> {
        let live = self.caches.mounted();
        live.read().nodes().into_iter().map(Box::from).collect()
    }

    /// Returns true if the key of a node with these resources has to be restored.
    pub(super) fn has_lost_key(&self, node: &str, resources: &ResourceNames) -> bool {
        self.caches
            .mounted()
            .read()
            .has_lost_key(node, resources.iter())
    }

    pub(super) fn is_restart_due(&self, node: &str) -> bool {
        self.caches.mounted().read().is_restart_due(node)
    }

    /// Returns the reason for users if no ConfigMap has room for an edit.
    pub(super) fn find_lack_of_room(&self, edit: &PluginEdit) -> Option<&'static str> {
        find_lack_of_room(&self.caches.mounted().read(), edit, self.caches.volume())
    }

    /// Writes the change of a node, together with the changes of other nodes that wait. `owner` is
    /// the uid of the config.
    pub(super) async fn edit(&self, edit: PluginEdit, owner: &str) -> Result<(), NodeWriteError> {
        let (sender, mut receiver) = oneshot::channel();
        self.waiting.lock().push((edit, sender));
        loop {
            tokio::select! {
                biased;
                result = &mut receiver => {
                    let cancelled = |_| Error::conflict("write", describe(PLUGIN_MAPS[0]));
                    return result.map_err(cancelled)?;
                }
                mut last_write = self.turn.lock() => {
                    let batch = self.collect_batch(*last_write).await;
                    let edits = batch.len();
                    self.write_batch(batch, owner).await;
                    *last_write = Some(LastWrite { ended: Instant::now(), edits });
                }
            }
        }
    }

    /// Repairs the owner and the mark of the ConfigMaps, for example after a restore from a backup.
    /// The next write of a key would come too late, or never. `owner` is the uid of the config.
    pub(super) async fn adopt(&self, owner: &str) -> Result<(), Error> {
        let _turn = self.turn.lock().await;
        if self.caches.volume() == PluginVolume::Extended {
            self.extend(owner).await?;
        }
        let live = self.caches.all();
        let maps = live.read();
        for index in 0..PLUGIN_MAPS.len() {
            let map = maps.at(index);
            if map.is_some_and(|map| !is_controlled_by(&map.0.metadata, owner)) {
                self.send(&PluginPatch::empty(&maps, index), owner).await?;
            }
        }
        Ok(())
    }

    /// Deletes the ConfigMaps that a config owned.
    pub(super) async fn remove(&self) -> Result<(), Error> {
        for live in self.caches.all().0.into_iter().rev() {
            let Some(map) = live.as_config_map() else {
                continue;
            };
            if !is_owned_by_config(map) {
                continue;
            }
            let name = map.name_any();
            info!(
                name,
                "deleting a ConfigMap, because there is no SriovOperatorConfig"
            );
            let params = with_uid(&live.uid);
            let delete = self.api.delete(&name, &params);
            match self.slots.call("delete", describe(&name), delete).await {
                Err(error) if !error.is_outdated() => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    /// Waits until the next write is due, and returns its edits.
    async fn collect_batch(&self, last_write: Option<LastWrite>) -> Vec<WaitingEdit> {
        let mut growing = GROWING_BATCH;
        if let Some(last_write) = last_write {
            sleep_until(last_write.ended + DELAY).await;
            // The nodes of a large rollout arrive in groups. A write for the first node of a group
            // would send each kubelet a whole ConfigMap, and the others would wait just as long.
            if last_write.edits >= growing.start {
                growing.start = 1;
            }
        }
        let mut earlier = 0;
        for _ in 0..MAX_DELAYS {
            let count = self.waiting.lock().len();
            if count == earlier || !growing.contains(&count) {
                break;
            }
            earlier = count;
            sleep(DELAY).await;
        }
        let mut waiting = self.waiting.lock();
        let count = waiting.len().min(MAX_EDITS);
        waiting.drain(..count).collect()
    }

    async fn write_batch(&self, batch: Vec<WaitingEdit>, owner: &str) {
        let (edits, answers): (Vec<PluginEdit>, Vec<_>) = batch.into_iter().unzip();
        let live = self.caches.mounted();
        let maps = live.read();
        let volume = self.caches.volume();
        let mut writes = PluginWrites::new(&maps, &edits, volume);
        let must_extend = volume == PluginVolume::Extensible && writes.needs_further_maps();
        if must_extend {
            // A device plugin that restarts now would not see a further ConfigMap.
            writes = PluginWrites::new(&maps, &edits, PluginVolume::Fixed);
        }
        let written = self.send_all(&writes, owner).await;
        let no_room = if must_extend {
            match self.extend(owner).await {
                Ok(()) => NodeWriteError::NoRoom,
                Err(error) => NodeWriteError::Call(error),
            }
        } else {
            NodeWriteError::NoRoom
        };
        for (edit, answer) in edits.iter().zip(answers) {
            let result = match &written {
                Err(error) => Err(error.clone().into()),
                Ok(()) if writes.left_out.contains(&*edit.node) => Err(no_room.clone()),
                Ok(()) => Ok(()),
            };
            // Fails if the reconcile has ended meanwhile.
            let _ = answer.send(result);
        }
    }

    /// Marks the first ConfigMap, so that the controller of the config extends the volume.
    async fn extend(&self, owner: &str) -> Result<(), Error> {
        // Without the permissions, the mark would also stop the nodes of the first ConfigMap.
        self.caches.watch_further().await?;
        let live = self.caches.all();
        let maps = live.read();
        if maps.can_write(0) && !maps.at(0).is_some_and(|first| is_marked(first.0)) {
            info!("the device plugins need more than one ConfigMap");
            self.send(&PluginPatch::mark(&maps), owner).await?;
        }
        Ok(())
    }

    async fn send_all(&self, writes: &PluginWrites<'_>, owner: &str) -> Result<(), Error> {
        for patch in &writes.patches {
            self.send(patch, owner).await?;
        }
        Ok(())
    }

    async fn send(&self, change: &PluginPatch<'_>, owner: &str) -> Result<(), Error> {
        let name = change.name();
        let nodes = change.data.len();
        debug!(name, nodes, "writing the configuration of device plugins");
        let cache = self.caches.named(name);
        let body = change.body(owner);
        if change.current.is_some() {
            let params = patch_params();
            let patch = Patch::Merge(&body);
            // The answer is large in a large cluster, so only the cache decodes it.
            let written = patch_as_text(&self.api, name, &params, &patch);
            cache.record_written_text(&self.slots.call("write", describe(name), written).await?);
        } else {
            let object: ConfigMap = serde_json::from_value(body)
                .map_err(|error| undecodable(&describe(name), error))?;
            let params = post_params();
            let created = self.api.create(&params, &object);
            cache.record_write(&self.slots.call("create", describe(name), created).await?);
        }
        Ok(())
    }
}

/// Returns the name of a ConfigMap for messages.
fn describe(name: &str) -> String {
    format!("ConfigMap {name}")
}

#[cfg(test)]
mod tests {
    use std::{
        convert::Infallible,
        sync::{
            Arc,
            atomic::{AtomicU64, Ordering},
        },
    };

    use futures::future::join_all;
    use http::{Request, Response};
    use kube::client::Body;
    use serde_json::json;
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
                let owner = json!({"apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovOperatorConfig", "name": "default", "uid": "o", "controller": true});
                let metadata = json!({"name": PLUGIN_MAPS[0], "namespace": "ns", "uid": "u", "resourceVersion": version, "ownerReferences": [owner]});
                let map = json!({ "metadata": metadata });
                let answer = Response::new(Body::from(map.to_string().into_bytes()));
                async { Ok::<_, Infallible>(answer) }
            }
        });
        let client = Client::new(api, "ns");
        let (reflectors, _) = Reflectors::new(client.clone());
        let caches = PluginCaches::new(&Caches::new(reflectors, "ns"), |_| {});
        let config = PluginConfig::new(&client, &CallSlots::default(), "ns", caches);
        let edit = async |node: &str, after: u64| {
            sleep(Duration::from_millis(after)).await;
            let text = || "{}".to_owned();
            config
                .edit(PluginEdit::put(node, text(), text(), false), "o")
                .await
        };
        let began = Instant::now();
        let count = || writes.load(Ordering::Relaxed);
        edit("a", 0).await.unwrap();
        assert!(began.elapsed() < DELAY, "the first change does not wait");
        let soon = [("b", 0), ("c", 100), ("d", 300)];
        for outcome in join_all(soon.map(|(node, after)| edit(node, after))).await {
            outcome.unwrap();
        }
        assert!(began.elapsed() >= DELAY);
        assert_eq!(count(), 2);
        edit("e", 2_000).await.unwrap();
        assert_eq!(count(), 3);
        assert!(began.elapsed() < DELAY + Duration::from_millis(2_300));

        // 50 nodes arrive in each second, and none waits for the end of the whole rollout.
        let began = Instant::now();
        let rollout = (0..500).map(async |number| {
            edit(&format!("node-{number}"), number * 20).await.unwrap();
            assert!(began.elapsed() < Duration::from_millis(number * 20 + 3_000));
        });
        join_all(rollout).await;
        assert!(count() <= 3 + 6, "{}", count());

        // The first node of a group shares its write, and the group ends no later for it.
        let group = || join_all((0..200).map(|number| edit("node", 5_000 + number)));
        group().await;
        let (before, began) = (count(), Instant::now());
        group().await;
        assert_eq!(count(), before + 1);
        assert_eq!(began.elapsed(), Duration::from_secs(5) + DELAY);
    }
}
