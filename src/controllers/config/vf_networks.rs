//! Follows the networks whose pods an outage of the injector denies.
//!
//! Each change writes the webhook configuration, and makes each API server compile its conditions
//! again. So the first change acts at once, and a series of changes acts at growing intervals.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use crate::{
    k8s::cache::Cache,
    rules::{inject::VfNetworks, network::StoredNad},
};

const SHORTEST_PAUSE: Duration = Duration::from_millis(250);
/// After this time without a change, the next change also begins a new series.
const LONGEST_PAUSE: Duration = Duration::from_secs(16);
/// The time for which the injector waits for the first list. A list that keeps failing must not
/// stop the rotation of its `caBundle`.
const LIST_WAIT: Duration = Duration::from_secs(5);

pub(crate) struct VfNetworkWatch {
    nads: Cache<StoredNad>,
    prefix: String,
    current: Mutex<Option<Arc<VfNetworks>>>,
}

impl VfNetworkWatch {
    pub(super) fn new(nads: Cache<StoredNad>, prefix: &str) -> Self {
        Self {
            nads,
            prefix: prefix.to_owned(),
            current: Mutex::default(),
        }
    }

    /// Returns the networks, or `None` during the wait for their first list.
    pub(super) fn current(&self) -> Option<Arc<VfNetworks>> {
        self.current.lock().clone()
    }

    /// Calls `on_change` after each change of [`Self::current`], until dropped.
    pub(super) async fn follow(&self, on_change: impl Fn()) {
        let set = |networks: VfNetworks| {
            let before = self.current.lock().replace(Arc::new(networks.clone()));
            let has_changed = before.as_deref() != Some(&networks);
            if has_changed {
                on_change();
            }
            has_changed
        };
        let health = self.nads.health();
        if timeout(LIST_WAIT, health.wait_filled()).await.is_err() {
            set(VfNetworks::UNKNOWN);
            health.wait_filled().await;
        }
        let mut changes = self.nads.changes();
        set(self.read());
        let mut pause = SHORTEST_PAUSE;
        let mut resumed = Instant::now();
        while changes.changed().await.is_ok() {
            if !set(self.read()) {
                // Each comparison reads all definitions.
                sleep(SHORTEST_PAUSE).await;
                continue;
            }
            if resumed.elapsed() > LONGEST_PAUSE {
                pause = SHORTEST_PAUSE;
            }
            sleep(pause).await;
            pause = LONGEST_PAUSE.min(pause * 2);
            resumed = Instant::now();
        }
    }

    fn read(&self) -> VfNetworks {
        self.nads.read(|nads| {
            let named = nads.iter().map(|(key, stored)| (&*key.name, &stored.nad));
            VfNetworks::new(&self.prefix, named)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use http::StatusCode;
    use serde_json::json;

    use super::*;
    use crate::{
        api::annotations::RESOURCE_ANNOTATION, caches::Caches, k8s::reflectors::Reflectors,
        rules::inject::ControlSwitches, testing::fake_api::FakeApi,
    };

    const NADS: &str = "/apis/k8s.cni.cncf.io/v1/network-attachment-definitions";

    fn start(api: &FakeApi) -> (Arc<VfNetworkWatch>, Arc<AtomicUsize>) {
        let (reflectors, run) = Reflectors::new(api.client());
        let watch = Arc::new(VfNetworkWatch::new(
            Caches::new(reflectors, "sriov").nads(),
            "a.io",
        ));
        let changes = Arc::new(AtomicUsize::new(0));
        let (followed, counted) = (Arc::clone(&watch), Arc::clone(&changes));
        tokio::spawn(run);
        tokio::spawn(async move {
            let count = || _ = counted.fetch_add(1, Ordering::Relaxed);
            followed.follow(count).await;
        });
        (watch, changes)
    }

    fn add(api: &FakeApi, name: &str) {
        let annotations = json!({RESOURCE_ANNOTATION: "a.io/r"});
        let metadata = json!({"namespace": "ns", "name": name, "annotations": annotations});
        api.put(NADS, json!({ "metadata": metadata }));
    }

    #[tokio::test(start_paused = true)]
    async fn one_network_acts_at_once_and_a_thousand_cause_few_changes() {
        for interval in [1, 30, 300].map(Duration::from_millis) {
            let api = FakeApi::default();
            let (watch, changes) = start(&api);
            sleep(Duration::from_secs(1)).await;
            add(&api, "first");
            sleep(Duration::from_millis(10)).await;
            assert_eq!(changes.swap(0, Ordering::Relaxed), 2);
            let named = watch
                .current()
                .unwrap()
                .named_by_pod(&ControlSwitches::default());
            assert!(named.contains("(first)"), "{named}");
            for number in 0..1000 {
                add(&api, &format!("n{number}"));
                sleep(interval).await;
            }
            sleep(LONGEST_PAUSE).await;
            assert_eq!(*watch.current().unwrap(), watch.read());
            let changes = changes.load(Ordering::Relaxed);
            assert!(changes <= 20, "{changes} changes with {interval:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn without_a_list_each_network_counts() {
        let api = FakeApi::default();
        api.fail("definitions", Some(StatusCode::FORBIDDEN));
        let (watch, _) = start(&api);
        sleep(LIST_WAIT / 2).await;
        assert_eq!(watch.current(), None);
        sleep(LIST_WAIT).await;
        assert_eq!(*watch.current().unwrap(), VfNetworks::UNKNOWN);
        api.fail("definitions", None);
        sleep(Duration::from_secs(30)).await;
        assert_eq!(*watch.current().unwrap(), VfNetworks::default());
    }
}
