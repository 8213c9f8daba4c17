//! Tests the knowledge about deployed objects, with caches that follow an API server.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use kube::api::DynamicObject;
use serde_json::{Value, json};
use tokio::{task::JoinHandle, time::sleep};

use super::{
    ObjectRef,
    known::{KnownObject, KnownObjects},
    ownership::ObjectOwner,
};
use crate::{
    k8s::{cache::Subscription, reflectors::Reflectors},
    testing::fake_api::FakeApi,
};

const SERVICES: &str = "/api/v1/namespaces/sriov/services";

struct Scene {
    api: FakeApi,
    known: Arc<KnownObjects>,
    changes: Arc<AtomicUsize>,
    service: ObjectRef,
    running: JoinHandle<()>,
    _subscriptions: Vec<Subscription>,
}

impl Scene {
    fn start(api: FakeApi) -> Self {
        let (reflectors, run) = Reflectors::new(api.client());
        let changes = Arc::new(AtomicUsize::new(0));
        let service = ObjectRef::find("v1", "Service", "web").unwrap();
        let count = Arc::clone(&changes);
        let on_change = move || {
            count.fetch_add(1, Ordering::Relaxed);
        };
        let objects = [service.clone()];
        let (known, subscriptions) =
            KnownObjects::watching("sriov", &reflectors, &objects, on_change);
        Self {
            api,
            known,
            changes,
            service,
            running: tokio::spawn(run),
            _subscriptions: subscriptions,
        }
    }

    /// Stores the Service with this entry of the operator, and returns it as the API server does.
    fn store(&self, uid: &str, fields: &Value) -> DynamicObject {
        let entry = json!({"manager": "sriov-operator", "operation": "Apply", "fieldsV1": fields});
        self.api.put(
            SERVICES,
            json!({"metadata": {"name": "web", "namespace": "sriov", "uid": uid, "managedFields": [entry]}}),
        );
        serde_json::from_value(self.api.get(SERVICES, "web").unwrap()).unwrap()
    }

    fn apply(&self, rendering: &Value) {
        let answer = self.store("u", &json!({"f:a": {}}));
        self.known.record_apply(&self.service, rendering, &answer);
    }

    fn is_current(&self, rendering: &Value) -> bool {
        self.known.is_current(&self.service, rendering)
    }

    fn has_drifted(&self, rendering: &Value) -> bool {
        self.known.find_damage(&self.service, rendering).is_some()
    }

    /// Returns whether a change was reported, after all events have arrived.
    async fn has_changed(&self) -> bool {
        sleep(Duration::from_secs(5)).await;
        self.changes.swap(0, Ordering::Relaxed) > 0
    }
}

impl Drop for Scene {
    fn drop(&mut self) {
        self.running.abort();
    }
}

#[tokio::test(start_paused = true)]
async fn an_applied_object_is_current_until_others_change_it() {
    type Change = fn(&Scene);
    let changes: [Change; 3] = [
        |scene| drop(scene.store("u", &json!({}))),
        |scene| drop(scene.store("v", &json!({"f:a": {}}))),
        |scene| scene.api.delete(SERVICES, "web"),
    ];
    for change in changes {
        let scene = Scene::start(FakeApi::default());
        let rendering = json!({"a": 1});
        let other = json!({"a": 2});
        assert!(!scene.is_current(&rendering));
        // The first list has not ended.
        scene.apply(&rendering);
        assert!(scene.is_current(&rendering) && !scene.is_current(&other));
        assert!(!scene.has_changed().await);
        // The entry stays the same.
        scene.store("u", &json!({"f:a": {}}));
        assert!(!scene.has_changed().await && scene.is_current(&rendering));

        change(&scene);
        assert!(scene.has_changed().await);
        assert!(!scene.is_current(&rendering));
        assert!(scene.has_drifted(&rendering));
        assert!(
            !scene.has_drifted(&other),
            "the operator changes the object anyway"
        );
        scene.apply(&rendering);
        assert!(scene.is_current(&rendering));
        assert!(!scene.has_changed().await);
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_that_arrives_before_the_answer_to_an_apply_is_not_lost() {
    let scene = Scene::start(FakeApi::default());
    let rendering = json!({"a": 1});
    let answer = scene.store("u", &json!({"f:a": {}}));
    scene.store("u", &json!({}));
    scene.has_changed().await;
    scene
        .known
        .record_apply(&scene.service, &rendering, &answer);
    assert!(!scene.is_current(&rendering));
    assert!(scene.has_drifted(&rendering));
}

#[tokio::test(start_paused = true)]
async fn a_deleted_object_is_absent_until_it_appears_again() {
    let scene = Scene::start(FakeApi::default());
    scene.apply(&json!({}));
    scene.has_changed().await;
    scene.known.record_deletion(&scene.service, "u");
    let absent = Some(KnownObject::Absent);
    assert_eq!(scene.known.get(&scene.service), absent);
    scene.api.delete(SERVICES, "web");
    assert!(!scene.has_changed().await);
    assert_eq!(scene.known.get(&scene.service), absent);
    scene.store("v", &json!({}));
    assert!(scene.has_changed().await);
    assert_eq!(scene.known.get(&scene.service), None);
}

#[tokio::test(start_paused = true)]
async fn an_object_of_others_is_left_alone_until_it_changes() {
    let scene = Scene::start(FakeApi::default());
    let live = scene.store("u", &json!({}));
    let recorded = scene
        .known
        .record_of_others(&scene.service, ObjectOwner::Others, &live);
    let _subscription = recorded.unwrap();
    let is_of_others = || {
        matches!(
            scene.known.get(&scene.service),
            Some(KnownObject::OfOthers { .. })
        )
    };
    assert!(is_of_others());
    assert!(!scene.has_changed().await && is_of_others());
    scene.api.delete(SERVICES, "web");
    assert!(scene.has_changed().await && !is_of_others());
}

#[tokio::test(start_paused = true)]
async fn a_kind_that_the_api_server_learns_is_reported() {
    let api = FakeApi::default();
    api.set_unknown("services", true);
    let scene = Scene::start(api);
    assert!(scene.known.is_unknown_kind_confirmed(&scene.service).await);
    let known = Arc::clone(&scene.known);
    let following = tokio::spawn(async move { known.follow_kinds().await });
    assert!(!scene.has_changed().await);
    scene.api.set_unknown("services", false);
    sleep(Duration::from_secs(600)).await;
    assert!(scene.has_changed().await);
    assert!(!scene.known.is_unknown_kind(&scene.service));
    following.abort();
}
