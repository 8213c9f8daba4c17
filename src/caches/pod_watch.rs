//! Watches the pods of all namespaces, and keeps only an index of those with VFs. A `Cache` would
//! keep the name and the uid of each pod.

use std::{collections::HashSet, sync::Arc};

use k8s_openapi::api::core::v1::Pod;
use kube::Client;
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;
use tracing::debug;

use crate::{
    k8s::{
        collection::Collection,
        health::WatchHealth,
        object::{ObjectKey, RawObject},
        watch::{self, AnyCache},
    },
    rules::model::{
        pod_fields::PodFields,
        vf_totals::{PodIndex, may_hold_vfs},
        vf_use::HOLDING_PODS,
    },
};

/// The watch of the pods. It ends when this is dropped.
pub(crate) struct PodWatch<I> {
    store: Arc<PodStore<I>>,
    _task: AbortOnDropHandle<()>,
}

impl<I: PodIndex> PodWatch<I> {
    /// Calls `on_change` with the node whose pods may have changed, or with `None` for all nodes.
    /// `prefix` is the prefix of the resources.
    pub(crate) fn start(
        client: &Client,
        prefix: &str,
        on_change: impl Fn(Option<&str>) + Send + Sync + 'static,
    ) -> Self {
        let store = Arc::new(PodStore {
            prefix: prefix.to_owned(),
            health: WatchHealth::new(),
            held: Mutex::default(),
            listed: Mutex::default(),
            on_change: Box::new(on_change),
        });
        let pods = Collection::of::<Pod>(None).with_fields(HOLDING_PODS.to_owned());
        let pods = pods.required().in_small_pages();
        let watch = watch::run(client.clone(), pods, Arc::clone(&store) as _);
        Self {
            store,
            _task: AbortOnDropHandle::new(tokio::spawn(async move { match watch.await {} })),
        }
    }

    /// Reads the index. Returns `None` before the first list has ended, and while the API server is
    /// silent.
    pub(crate) fn read<R>(&self, read: impl FnOnce(&I) -> R) -> Option<R> {
        let is_fresh = self.store.health.is_fresh(Instant::now());
        is_fresh.then(|| read(&self.store.held.lock()))
    }
}

type OnPodChange = Box<dyn Fn(Option<&str>) + Send + Sync>;

struct PodStore<I> {
    prefix: String,
    health: WatchHealth,
    held: Mutex<I>,
    /// The pods of the running list. They replace `held` at its end, so that the index is never
    /// incomplete.
    listed: Mutex<I>,
    on_change: OnPodChange,
}

impl<I: PodIndex> PodStore<I> {
    /// Returns `None` for a pod that cannot hold VFs.
    fn decode(&self, pod: &RawObject) -> Option<PodFields> {
        if !may_hold_vfs(&pod.text, &self.prefix) {
            return None;
        }
        serde_json::from_str(&pod.text)
            .inspect_err(|error| debug!(pod = %pod.key, %error, "ignoring malformed pod"))
            .ok()
    }

    fn replace(&self, object: &RawObject, exists: bool) {
        let key = &object.key;
        let pod = self.decode(object);
        let mut held = self.held.lock();
        let had_vfs = held.remove(&key.namespace, &key.name);
        let has_vfs = exists && pod.as_ref().is_some_and(|pod| held.add(pod, &self.prefix));
        drop(held);
        if had_vfs || has_vfs {
            (self.on_change)(pod.as_ref().and_then(|pod| pod.spec.node_name.as_deref()));
        }
    }
}

impl<I: PodIndex> AnyCache for PodStore<I> {
    fn begin_list(&self) {
        *self.listed.lock() = I::default();
    }

    fn put_listed(&self, object: RawObject) {
        if let Some(pod) = self.decode(&object) {
            self.listed.lock().add(&pod, &self.prefix);
        }
    }

    fn needs_listed_keys(&self) -> bool {
        false
    }

    fn end_list(&self, _: &HashSet<ObjectKey>, _: u64) {
        let listed = std::mem::take(&mut *self.listed.lock());
        *self.held.lock() = listed;
        (self.on_change)(None);
    }

    fn put(&self, object: RawObject) {
        self.replace(&object, true);
    }

    fn remove(&self, object: &RawObject) {
        self.replace(object, false);
    }

    /// The store needs no versions, because this process writes no pods to it.
    fn bookmark(&self, _: u64) {}

    fn health(&self) -> &WatchHealth {
        &self.health
    }

    fn len(&self) -> usize {
        self.held.lock().len()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use http::StatusCode;
    use serde_json::{Value, json};
    use tokio::time::sleep;

    use super::*;
    use crate::{rules::model::vf_totals::HeldVfs, testing::fake_api::FakeApi};

    const PODS: &str = "/api/v1/pods";

    fn pod(name: &str, resource: &str, count: &str) -> Value {
        let container = json!({"resources": {"requests": {resource: count}}});
        json!({"metadata": {"name": name}, "spec": {"nodeName": "a", "containers": [container]}})
    }

    /// Returns the use of the resource after this number of seconds of the paused clock.
    async fn used_after(watch: &PodWatch<HeldVfs>, seconds: u64) -> Option<i64> {
        sleep(Duration::from_secs(seconds)).await;
        let totals = watch.read(|held| held.totals([&"a.io/fast".to_owned()]))?;
        Some(totals["a.io/fast"])
    }

    #[tokio::test(start_paused = true)]
    async fn the_use_follows_the_pods_and_is_unknown_without_the_api_server() {
        let api = FakeApi::default();
        api.put(PODS, pod("a", "a.io/fast", "1"));
        api.put(PODS, pod("b", "a.io/fast", "2"));
        api.put(PODS, pod("plain", "cpu", "1"));
        api.fail("pods", Some(StatusCode::FORBIDDEN));
        let watch = PodWatch::start(&api.client(), "a.io", |_| {});
        assert_eq!(used_after(&watch, 10).await, None);
        api.fail("pods", None);
        assert_eq!(used_after(&watch, 20).await, Some(3));
        assert_eq!(watch.store.len(), 2);

        api.put(PODS, pod("b", "a.io/fast", "2"));
        api.put(PODS, pod("c", "a.io/fast", "4"));
        api.delete(PODS, "a");
        assert_eq!(used_after(&watch, 1).await, Some(6));
        api.compact(|api| api.delete(PODS, "b"));
        assert_eq!(used_after(&watch, 20).await, Some(4));

        api.set_silent(true);
        assert_eq!(used_after(&watch, 600).await, None);
    }
}
