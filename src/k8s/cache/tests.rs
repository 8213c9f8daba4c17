use std::{
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use http::StatusCode;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::{
    task::JoinHandle,
    time::{Instant, sleep, timeout},
};

use super::*;
use crate::{k8s::reflectors::Reflectors, testing::fake_api::FakeApi};

const NODES: &str = "/api/v1/nodes";

#[derive(Clone, Copy, Debug, PartialEq, serde::Deserialize)]
struct Sized {
    size: u8,
}

struct Scene {
    api: FakeApi,
    cache: Cache<Sized>,
    running: JoinHandle<()>,
}

impl Scene {
    fn start(api: FakeApi, collection: Collection) -> Self {
        let (reflectors, run) = Reflectors::new(api.client());
        Self {
            api,
            cache: reflectors.cache(collection),
            running: tokio::spawn(async move {
                run.await;
                drop(reflectors);
            }),
        }
    }

    async fn filled(api: FakeApi) -> Self {
        let scene = Self::start(api, Collection::new(NODES));
        scene.cache.health().wait_filled().await;
        scene
    }

    fn held(&self) -> Vec<(String, u8)> {
        self.cache.read(|objects| {
            objects
                .iter()
                .map(|(key, object)| (key.to_string(), object.size))
                .collect()
        })
    }

    async fn until(&self, expected: &[(&str, u8)]) {
        let expected: Vec<_> = expected
            .iter()
            .map(|(name, size)| ((*name).to_owned(), *size))
            .collect();
        let reached = timeout(Duration::from_secs(600), async {
            while self.held() != expected {
                sleep(Duration::from_millis(10)).await;
            }
        });
        assert!(
            reached.await.is_ok(),
            "{:?} never became {expected:?}",
            self.held()
        );
    }
}

impl Drop for Scene {
    fn drop(&mut self) {
        self.running.abort();
    }
}

fn node(name: &str, size: impl Into<Value>) -> Value {
    json!({ "metadata": { "name": name, "uid": name }, "size": size.into() })
}

fn api(nodes: &[(&str, u8)]) -> FakeApi {
    let api = FakeApi::default();
    for (name, size) in nodes {
        api.put(NODES, node(name, *size));
    }
    api
}

#[tokio::test(start_paused = true)]
async fn the_first_list_fills_a_cache_and_events_follow() {
    let scene = Scene::filled(api(&[("a", 1), ("b", 2)])).await;
    scene.until(&[("a", 1), ("b", 2)]).await;
    scene.api.put(NODES, node("c", 3));
    scene.api.put(NODES, node("a", 9));
    scene.api.delete(NODES, "b");
    scene.until(&[("a", 9), ("c", 3)]).await;
    sleep(Duration::from_secs(1)).await;
    assert!(scene.cache.health().is_live(Instant::now()));
}

#[tokio::test(start_paused = true)]
async fn a_long_list_is_read_in_pages() {
    let api = FakeApi::default();
    for index in 0..600 {
        api.put(NODES, node(&format!("n{index:03}"), 1));
    }
    let scene = Scene::filled(api).await;
    assert_eq!(scene.cache.list().len(), 600);
    assert_eq!(scene.api.requests("limit=100").len(), 6);
}

#[tokio::test(start_paused = true)]
async fn callers_share_one_watch_of_a_collection() {
    let api = api(&[("a", 1), ("b", 2)]);
    let (reflectors, run) = Reflectors::new(api.client());
    let running = tokio::spawn(run);
    let first: Cache<Sized> = reflectors.cache(Collection::new(NODES).named("b"));
    let second: Cache<Sized> = reflectors.cache(Collection::new(NODES).named("b"));
    second.health().wait_filled().await;
    assert_eq!(first.get("", "b").unwrap().size, 2);
    assert!(
        first.get("", "a").is_none(),
        "only the named object is requested"
    );
    assert_eq!(api.requests("limit=").len(), 1);
    let names: Vec<String> = reflectors
        .status()
        .into_iter()
        .map(|cache| cache.name)
        .collect();
    assert_eq!(names, ["nodes/b"]);
    running.abort();
}

#[tokio::test(start_paused = true)]
async fn a_new_list_drops_deleted_objects_and_the_cache_is_never_empty() {
    let scene = Scene::filled(api(&[("a", 1), ("b", 2), ("c", 3)])).await;
    let fewest = Arc::new(AtomicUsize::new(usize::MAX));
    let _subscription = scene.cache.subscribe({
        let cache = scene.cache.clone();
        let fewest = Arc::clone(&fewest);
        move |_| {
            fewest.fetch_min(cache.read(BTreeMap::len), Ordering::Relaxed);
        }
    });
    scene.api.compact(|api| {
        api.delete(NODES, "b");
        api.put(NODES, node("d", 4));
    });
    scene.until(&[("a", 1), ("c", 3), ("d", 4)]).await;
    assert_eq!(fewest.load(Ordering::Relaxed), 3);
}

#[tokio::test(start_paused = true)]
async fn a_watch_continues_where_the_last_one_ended() {
    let scene = Scene::filled(api(&[("a", 1)])).await;
    for size in 2..5 {
        sleep(Duration::from_secs(30)).await;
        scene.api.end_watches();
        scene.api.put(NODES, node("a", size));
        scene.until(&[("a", size)]).await;
    }
    assert_eq!(scene.api.requests("limit=").len(), 1, "no second list");
}

#[tokio::test(start_paused = true)]
async fn an_unknown_kind_is_an_empty_cache_until_the_kind_exists() {
    const THINGS: &str = "/apis/example.com/v1/things";
    const CRDS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    let api = FakeApi::default();
    api.put(THINGS, node("a", 1));
    api.set_unknown("/things", true);
    let scene = Scene::start(api, Collection::new(THINGS));
    scene.cache.health().wait_filled().await;
    assert_eq!(scene.held(), []);
    sleep(Duration::from_secs(200)).await;
    assert!(scene.cache.health().is_fresh(Instant::now()));
    assert!(
        scene.api.requests("/things").len() <= 2,
        "unexpected requests"
    );

    scene
        .api
        .put(CRDS, json!({"metadata": {"name": "things.example.com"}}));
    sleep(Duration::from_secs(2)).await;
    scene.api.set_unknown("/things", false);
    let created = Instant::now();
    scene.until(&[("a", 1)]).await;
    assert!(created.elapsed() < Duration::from_secs(1));

    scene.api.set_unknown("/things", true);
    scene.api.end_watches();
    scene.until(&[]).await;
}

#[tokio::test(start_paused = true)]
async fn a_missing_right_is_reported_and_fills_nothing() {
    let api = api(&[("a", 1)]);
    api.fail("GET", Some(StatusCode::FORBIDDEN));
    let scene = Scene::start(api, Collection::new(NODES));
    sleep(Duration::from_secs(60)).await;
    assert!(!scene.cache.health().is_filled());
    let error = scene.cache.status().error.unwrap();
    assert_eq!(error.to_string(), "failed to list nodes: Injected");
    assert!(error.is_forbidden());
    let lists = scene.api.requests("limit=").len();
    assert!((3..=20).contains(&lists), "{lists} lists in a minute");
    scene.api.fail("GET", None);
    scene.until(&[("a", 1)]).await;
    assert!(scene.cache.status().error.is_none());
}

#[tokio::test(start_paused = true)]
async fn an_unavailable_server_makes_a_cache_stale_and_the_cache_recovers() {
    let scene = Scene::filled(api(&[("a", 1), ("b", 2)])).await;
    scene
        .api
        .fail("GET", Some(StatusCode::INTERNAL_SERVER_ERROR));
    scene.api.end_watches();
    scene.api.delete(NODES, "b");
    sleep(Duration::from_secs(300)).await;
    assert!(!scene.cache.health().is_fresh(Instant::now()));
    assert_eq!(scene.held().len(), 2, "known objects stay");
    scene.api.fail("GET", None);
    scene.until(&[("a", 1)]).await;
    sleep(Duration::from_secs(1)).await;
    assert!(scene.cache.health().is_live(Instant::now()));
}

#[tokio::test(start_paused = true)]
async fn lists_become_rare_if_only_watches_fail() {
    let api = api(&[("a", 1)]);
    api.fail("watch=true", Some(StatusCode::BAD_GATEWAY));
    let scene = Scene::filled(api).await;
    sleep(Duration::from_secs(60)).await;
    let lists = scene.api.requests("limit=").len();
    assert!((3..=20).contains(&lists), "{lists} lists in a minute");
}

#[tokio::test(start_paused = true)]
async fn a_list_continues_after_an_event_that_ends_each_watch() {
    let scene = Scene::filled(api(&[("a", 1)])).await;
    let mut unencodable = node("b", 1);
    unencodable["endsWatches"] = json!(true);
    for size in 2..60 {
        scene.api.put(NODES, unencodable.clone());
        scene.api.put(NODES, node("a", size));
        let began = Instant::now();
        scene.until(&[("a", size), ("b", 1)]).await;
        assert!(began.elapsed() < Duration::from_secs(25));
    }
    assert_eq!(scene.api.requests("limit=").len(), 59);
    sleep(Duration::from_secs(30)).await;
    assert!(scene.cache.health().is_live(Instant::now()));
}

#[tokio::test(start_paused = true)]
async fn a_list_continues_after_an_internal_error_of_each_watch() {
    let scene = Scene::filled(api(&[("a", 1)])).await;
    let error = Some(StatusCode::INTERNAL_SERVER_ERROR);
    scene.api.fail("watch=true", error);
    scene.api.end_watches();
    scene.api.put(NODES, node("a", 2));
    scene.until(&[("a", 2)]).await;
}

#[tokio::test(start_paused = true)]
async fn a_proxy_that_closes_idle_watches_causes_no_list() {
    let scene = Scene::filled(api(&[("a", 1)])).await;
    for seconds in [20, 20, 2, 20, 20] {
        sleep(Duration::from_secs(seconds)).await;
        scene.api.end_watches();
    }
    sleep(Duration::from_secs(20)).await;
    assert_eq!(scene.api.requests("limit=").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_dead_connection_is_noticed() {
    let scene = Scene::filled(api(&[("a", 1)])).await;
    scene.api.set_silent(true);
    scene.api.put(NODES, node("a", 2));
    sleep(Duration::from_secs(100)).await;
    assert!(!scene.cache.health().is_live(Instant::now()));
    scene.api.set_silent(false);
    scene.until(&[("a", 2)]).await;
}

#[tokio::test(start_paused = true)]
async fn a_refresh_lists_at_once_although_the_watch_is_interrupted() {
    let scene = Scene::filled(api(&[("a", 1)])).await;
    scene
        .api
        .fail("watch=true", Some(StatusCode::TOO_MANY_REQUESTS));
    scene.api.end_watches();
    sleep(Duration::from_secs(20)).await;
    scene.api.put(NODES, node("a", 2));
    let began = Instant::now();
    scene.cache.health().refresh().await.unwrap();
    assert!(began.elapsed() < Duration::from_millis(100));
    assert_eq!(scene.held(), [("a".to_owned(), 2)]);
}

#[tokio::test(start_paused = true)]
async fn the_watch_runs_during_a_requested_list_and_the_list_undoes_no_change() {
    let scene = Scene::filled(api(&[("a", 1), ("b", 1), ("c", 1)])).await;
    sleep(Duration::from_secs(1)).await;
    scene.api.set_delay(Duration::from_secs(25));
    let changed = [("a", 2), ("c", 1), ("d", 1)].map(|(name, size)| (name.to_owned(), size));
    let change = async {
        sleep(Duration::from_secs(1)).await;
        scene.api.set_delay(Duration::ZERO);
        scene.api.put(NODES, node("a", 2));
        scene.api.delete(NODES, "b");
        scene.api.put(NODES, node("d", 1));
        sleep(Duration::from_secs(1)).await;
        assert_eq!(scene.held(), changed);
        assert!(scene.cache.health().is_live(Instant::now()));
        scene.cache.changes()
    };
    let (listed, changes) = tokio::join!(scene.cache.health().refresh(), change);
    listed.unwrap();
    sleep(Duration::from_secs(1)).await;
    assert!(!changes.has_changed().unwrap(), "{:?}", scene.held());
    scene.api.delete(NODES, "c");
    scene.until(&[("a", 2), ("d", 1)]).await;
}

#[tokio::test(start_paused = true)]
async fn a_cache_is_not_live_between_the_pages_of_a_list_without_a_watch() {
    let api = FakeApi::default();
    for index in 0..300 {
        api.put(NODES, node(&format!("n{index:03}"), 1));
    }
    let scene = Scene::filled(api).await;
    sleep(Duration::from_secs(1)).await;
    let error = Some(StatusCode::INTERNAL_SERVER_ERROR);
    scene.api.fail("watch=true", error);
    scene.api.set_delay(Duration::from_secs(5));
    scene.api.end_watches();
    for second in 0..60 {
        sleep(Duration::from_secs(1)).await;
        assert!(!scene.cache.health().is_live(Instant::now()), "{second}");
    }
    assert!(scene.api.requests("limit=").len() >= 6);
}

#[tokio::test(start_paused = true)]
async fn a_malformed_object_is_ignored_and_counted_once_for_each_version() {
    let api = api(&[("a", 1), ("b", 2)]);
    api.put(NODES, node("odd", "huge"));
    let scene = Scene::filled(api).await;
    scene.until(&[("a", 1), ("b", 2)]).await;
    scene.api.compact(|api| {
        api.put("/api/v1/pods", node("elsewhere", 1));
    });
    sleep(Duration::from_secs(30)).await;
    assert_eq!(scene.api.requests("limit=").len(), 2, "listed twice");
    assert_eq!(scene.cache.health().ignored(), 1);
    scene.api.put(NODES, node("a", "huge"));
    scene.until(&[("b", 2)]).await;
    assert_eq!(scene.cache.health().ignored(), 2);
    scene.api.put(NODES, node("odd", 3));
    scene.until(&[("b", 2), ("odd", 3)]).await;
}

/// Before and after of each change.
type Heard = Vec<(Option<u8>, Option<u8>)>;

#[tokio::test(start_paused = true)]
async fn a_subscriber_hears_of_existing_objects_and_of_changes_until_it_leaves() {
    let scene = Scene::filled(api(&[("a", 1)])).await;
    let heard: Arc<Mutex<Heard>> = Arc::default();
    let subscription = scene.cache.subscribe({
        let heard = Arc::clone(&heard);
        move |change| {
            let size = |object: Option<&Arc<Cached<Sized>>>| object.map(|object| object.size);
            heard.lock().push((size(change.before), size(change.after)));
        }
    });
    scene.api.put(NODES, node("a", 2));
    scene.until(&[("a", 2)]).await;
    scene.api.delete(NODES, "a");
    scene.until(&[]).await;
    drop(subscription);
    scene.api.put(NODES, node("a", 3));
    scene.until(&[("a", 3)]).await;
    assert_eq!(
        *heard.lock(),
        [(None, Some(1)), (Some(1), Some(2)), (Some(2), None)]
    );
}

#[tokio::test(start_paused = true)]
async fn own_writes_are_visible_immediately_and_are_never_undone() {
    let scene = Scene::filled(api(&[("a", 1)])).await;
    let answer = |version: u64, size: u8| json!({"metadata": {"name": "a", "uid": "a", "resourceVersion": version.to_string()}, "size": size});
    scene.cache.record_write(&answer(2, 2));
    assert_eq!(scene.held(), [("a".to_owned(), 2)]);
    scene.api.put(NODES, node("a", 2));
    scene.api.delete(NODES, "a");
    scene.until(&[]).await;
    scene.cache.record_write(&answer(2, 2));
    assert_eq!(scene.held(), [], "the answer is older than the deletion");

    scene.api.put(NODES, node("a", 4));
    scene.until(&[("a", 4)]).await;
    scene.cache.record_deletion("", "a", "another");
    assert_eq!(scene.held(), [("a".to_owned(), 4)]);
    scene.cache.record_deletion("", "a", "a");
    assert_eq!(scene.held(), []);
    scene.api.put(NODES, node("a", 5));
    sleep(Duration::from_secs(1)).await;
    assert_eq!(
        scene.held(),
        [],
        "the watch shows what was before the deletion"
    );
}

#[tokio::test(start_paused = true)]
async fn a_list_replaces_the_expected_result_of_an_own_write() {
    let scene = Scene::filled(api(&[("a", 1)])).await;
    let before = scene.cache.get("", "a").unwrap();
    scene.api.compact(|api| {
        let version = api.put(NODES, node("a", 3));
        let expected = before.with(version, Sized { size: 2 });
        scene.cache.record(&ObjectKey::new("", "a"), expected);
    });
    assert_eq!(scene.held(), [("a".to_owned(), 2)]);
    scene.until(&[("a", 3)]).await;
}

#[tokio::test(start_paused = true)]
async fn a_required_collection_keeps_its_objects_after_a_404() {
    let scene = Scene::start(api(&[("a", 1)]), Collection::new(NODES).required());
    scene.until(&[("a", 1)]).await;
    scene.api.set_unknown(NODES, true);
    scene.api.end_watches();
    sleep(Duration::from_secs(30)).await;
    assert_eq!(scene.held(), [("a".to_owned(), 1)]);
    assert!(scene.cache.health().error().is_some());
    scene.api.set_unknown(NODES, false);
    scene.api.put(NODES, node("a", 2));
    scene.until(&[("a", 2)]).await;
}
