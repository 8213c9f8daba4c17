use std::{collections::BTreeMap, time::Duration};

use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::*;
use crate::{
    k8s::reflectors::Reflectors,
    rules::{inject::CONFIG_KEY, render::CONTROL_SWITCHES},
    testing::fake_api::FakeApi,
};

const ALL: &str = "/apis/k8s.cni.cncf.io/v1/network-attachment-definitions";

const RESOURCE: &str = "k8s.v1.cni.cncf.io/resourceName";
const CONFIG_MAPS: &str = "/api/v1/namespaces/sriov/configmaps";

const START_UP: ControlSwitches = ControlSwitches {
    hugepages: true,
    honor_existing: false,
    injections: BTreeMap::new(),
};

fn nad(namespace: &str, name: &str, resource: &str) -> Value {
    json!({
        "metadata": {
            "namespace": namespace,
            "name": name,
            "annotations": { RESOURCE: resource, "kubectl.kubernetes.io/last": "x".repeat(200) },
        },
        "spec": { "config": "{}" },
    })
}

fn config_map(text: &str) -> Value {
    json!({ "metadata": { "name": CONTROL_SWITCHES.name, "namespace": "sriov" }, "data": { CONFIG_KEY: text } })
}

/// Stores whose caches nobody fills, and the task that would.
fn stores(api: &FakeApi) -> (Arc<PodStores>, impl Future<Output = ()> + Send + use<>) {
    let (reflectors, run) = Reflectors::new(api.client());
    let caches = Caches::new(reflectors, "sriov");
    (PodStores::new(&caches, &api.client(), &START_UP), run)
}

async fn started(api: &FakeApi) -> Arc<PodStores> {
    let (stores, run) = stores(api);
    tokio::spawn(run);
    let filled = timeout(Duration::from_secs(60), async {
        while stores.check_filled().is_err() {
            sleep(Duration::from_millis(10)).await;
        }
    });
    filled.await.expect("the caches are filled");
    stores
}

fn is_known(stores: &PodStores, namespace: &str, name: &str) -> bool {
    stores
        .read(|nads| nads.has_nad(namespace, name))
        .expect("filled")
}

#[tokio::test(start_paused = true)]
async fn nads_of_all_namespaces_are_known_by_their_metadata() {
    let api = FakeApi::default();
    api.put(ALL, nad("a", "net", "vendor/r"));
    let stores = started(&api).await;
    let resources: Vec<String> = stores
        .read(|nads| {
            let nad = nads.get("a", "net").unwrap();
            nad.resources().map(str::to_owned).collect()
        })
        .unwrap();
    assert_eq!(resources, ["vendor/r"]);
    api.put(ALL, nad("b", "net", "vendor/r"));
    api.delete(ALL, "a/net");
    sleep(Duration::from_millis(50)).await;
    assert!(is_known(&stores, "b", "net") && !is_known(&stores, "a", "net"));
    assert_eq!(
        api.requests("/namespaces/a").len(),
        0,
        "a NAD was read separately"
    );
}

#[tokio::test(start_paused = true)]
async fn a_new_list_forgets_deleted_nads() {
    let api = FakeApi::default();
    api.put(ALL, nad("a", "net", "vendor/r"));
    api.put(ALL, nad("b", "net", "vendor/r"));
    let stores = started(&api).await;
    api.compact(|api| api.delete(ALL, "a/net"));
    sleep(Duration::from_secs(30)).await;
    assert!(is_known(&stores, "b", "net") && !is_known(&stores, "a", "net"));
}

#[tokio::test(start_paused = true)]
async fn nads_that_the_watch_has_not_shown_are_listed() {
    let api = FakeApi::default();
    let stores = started(&api).await;
    api.compact(|api| {
        api.put(ALL, nad("a", "net", "vendor/r"));
    });
    let listed = stores.list_unwatched(Duration::from_secs(7)).await.unwrap();
    assert!(listed.has_nad("a", "net") && !listed.has_nad("a", "other"));
}

#[tokio::test(start_paused = true)]
async fn a_cluster_without_the_kind_has_no_nads() {
    let api = FakeApi::default();
    api.set_unknown("network-attachment-definitions", true);
    let stores = started(&api).await;
    sleep(Duration::from_secs(200)).await;
    assert_eq!(stores.check_filled(), Ok(()));
    assert!(
        stores
            .list_unwatched(Duration::from_secs(7))
            .await
            .unwrap()
            .is_empty()
    );
}

#[tokio::test(start_paused = true)]
async fn nothing_is_looked_up_before_the_first_list() {
    let api = FakeApi::default();
    let (stores, _run) = stores(&api);
    let error = stores.read(Nads::len).unwrap_err();
    assert_eq!(error, "network-attachment-definitions: not listed yet");
}

#[tokio::test(start_paused = true)]
async fn without_their_config_map_the_features_have_their_defaults() {
    let api = FakeApi::default();
    let stores = started(&api).await;
    assert!(stores.control_switches().control_switches.hugepages);
    let mut watch = stores.watch_control_switches();
    watch.mark_unchanged();

    let off = r#"{"features":{"enableHugePageDownApi":false},"user-defined-injections":{"l":5}}"#;
    api.put(CONFIG_MAPS, config_map(off));
    let changed = timeout(Duration::from_secs(1), watch.changed());
    changed.await.expect("within a second").unwrap();
    let loaded = Arc::clone(&watch.borrow_and_update());
    assert!(!loaded.control_switches.hugepages);
    assert_eq!(loaded.ignored.len(), 1);

    let mut relabeled = config_map(off);
    relabeled["metadata"]["labels"] = json!({ "a": "b" });
    api.put(CONFIG_MAPS, relabeled);
    sleep(Duration::from_secs(1)).await;
    assert!(!watch.has_changed().unwrap(), "the features did not change");

    api.delete(CONFIG_MAPS, CONTROL_SWITCHES.name);
    sleep(Duration::from_secs(1)).await;
    assert!(stores.control_switches().control_switches.hugepages);
    assert!(stores.control_switches().ignored.is_empty());

    api.put(CONFIG_MAPS, config_map(off));
    sleep(Duration::from_secs(1)).await;
    api.compact(|api| api.delete(CONFIG_MAPS, CONTROL_SWITCHES.name));
    sleep(Duration::from_secs(30)).await;
    assert!(
        stores.control_switches().control_switches.hugepages,
        "deleted during the interruption"
    );
}

#[tokio::test(start_paused = true)]
async fn a_config_map_that_is_partly_ignored_is_counted_once() {
    let api = FakeApi::default();
    api.put(CONFIG_MAPS, config_map("not json"));
    let stores = started(&api).await;
    api.compact(|_| ());
    sleep(Duration::from_secs(30)).await;
    let status = stores.config_map.status();
    assert_eq!((status.objects, status.ignored), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn a_watch_does_not_wait_for_a_review_of_a_pod() {
    let api = FakeApi::default();
    api.put(ALL, nad("a", "net", "vendor/r"));
    let stores = started(&api).await;
    let cache = stores.cache.clone();
    let (sender, changed) = std::sync::mpsc::channel();
    let uid = cache.get("a", "net").unwrap().uid.clone();
    let review = stores.read(|nads| {
        std::thread::spawn(move || {
            cache.record_deletion("a", "net", &uid);
            sender.send(())
        });
        let changed = changed.recv_timeout(Duration::from_secs(20));
        (changed, nads.has_nad("a", "net"))
    });
    assert_eq!(review, Ok((Ok(()), true)));
    assert!(!is_known(&stores, "a", "net"));
}
