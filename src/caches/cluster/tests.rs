use http::StatusCode;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::*;
use crate::{
    k8s::{object::ObjectKey, reflectors::Reflectors, shared_call},
    testing::{custom_resource_in, fake_api::FakeApi, reported_nic},
};

const NS: &str = "sriov";
const NODES: &str = "/api/v1/nodes";
const CONFIG_MAPS: &str = "/api/v1/namespaces/sriov/configmaps";
const GROUP: &str = "/apis/sriovnetwork.openshift.io/v1/namespaces/sriov";

fn policies() -> String {
    format!("{GROUP}/sriovnetworknodepolicies")
}

fn states() -> String {
    format!("{GROUP}/sriovnetworknodestates")
}

fn rules() -> ValidationSettings {
    ValidationSettings {
        namespace: NS.to_owned(),
        dev_mode: false,
    }
}

fn node(name: &str) -> Value {
    json!({
        "metadata": { "name": name, "labels": { "role": "bm" }, "annotations": { "big": "x".repeat(8192) } },
        "spec": { "providerID": "baremetal" },
        "status": { "images": [{ "names": ["a"], "sizeBytes": 5 }] },
    })
}

fn state(name: &str) -> Value {
    let vfs: Vec<Value> = (0..8)
        .map(|id| json!({ "vfID": id, "pciAddress": format!("0000:3b:02.{id}") }))
        .collect();
    let nic = reported_nic(&json!({ "pciAddress": "0000:3b:00.0", "numVfs": 8, "Vfs": vfs }));
    json!({
        "metadata": { "name": name, "namespace": NS },
        "spec": { "interfaces": [] },
        "status": {
            "syncStatus": "Succeeded",
            "interfaces": [nic],
        },
    })
}

fn nic_ids(lines: &[&str]) -> Value {
    let data: serde_json::Map<String, Value> = lines
        .iter()
        .enumerate()
        .map(|(index, line)| (format!("NIC_{index}"), json!(line)))
        .collect();
    json!({ "metadata": { "name": "supported-nic-ids", "namespace": NS }, "data": data })
}

fn policy(name: &str, pf: &str) -> Value {
    let spec = json!({
        "resourceName": name, "numVfs": 8, "nodeSelector": { "role": "bm" },
        "nicSelector": { "pfNames": [pf] },
        "deviceType": "netdevice", "priority": 99, "isRdma": false,
    });
    custom_resource_in(NS, "SriovNetworkNodePolicy", name, spec)
}

fn world() -> FakeApi {
    let api = FakeApi::default();
    api.put(NODES, node("bm-0"));
    api.put(&states(), state("bm-0"));
    api.put(CONFIG_MAPS, nic_ids(&["8086 158b 154c"]));
    api
}

struct World {
    api: FakeApi,
    stores: Arc<ClusterStores>,
}

impl World {
    async fn start(api: FakeApi) -> Self {
        let (reflectors, run) = Reflectors::new(api.client());
        let stores = ClusterStores::new(&Caches::new(reflectors, NS));
        tokio::spawn(run);
        let filled = timeout(Duration::from_secs(60), async {
            while stores.check_filled().is_err() {
                sleep(Duration::from_millis(10)).await;
            }
        });
        filled.await.expect("the caches are filled");
        sleep(Duration::from_secs(2)).await;
        Self { api, stores }
    }

    async fn review(&self, object: &Value, dry_run: bool) -> Result<Validation, StoreUnavailable> {
        let subject = ValidationSubject::new(ResourceKind::NodePolicy, object, None);
        let mut list = None;
        loop {
            let validation = self
                .stores
                .validate(&subject, &rules(), dry_run, list.as_ref());
            if let Some(validation) = validation? {
                return Ok(validation);
            }
            list = Some(self.stores.list_policies().await);
        }
    }

    async fn decision(&self, object: &Value) -> Validation {
        self.review(object, false).await.expect("a decision")
    }

    async fn is_allowed(&self, object: &Value) -> bool {
        self.decision(object).await.is_allowed()
    }
}

#[tokio::test(start_paused = true)]
async fn decisions_follow_the_watches_and_only_a_conflict_sends_a_request() {
    let world = World::start(world()).await;
    let before = world.api.requests("").len();
    assert!(world.is_allowed(&policy("a", "ens1f0#0-3")).await);
    world.api.put(&policies(), policy("a", "ens1f0#0-3"));
    sleep(Duration::from_millis(10)).await;
    assert!(!world.is_allowed(&policy("b", "missing")).await);
    assert_eq!(world.api.requests("").len(), before);
    let denied = world.decision(&policy("b", "ens1f0#3-5")).await;
    assert!(!denied.is_allowed());
    sleep(Duration::from_secs(2)).await;
    assert!(world.api.requests("").len() > before);
    let before = world.api.requests("").len();
    assert!(world.is_allowed(&policy("c", "ens1f0#4-5")).await);
    world.api.delete(&policies(), "a");
    sleep(Duration::from_millis(10)).await;
    assert!(world.is_allowed(&policy("b", "ens1f0#3-3")).await);
    assert_eq!(world.api.requests("").len(), before);
}

#[tokio::test(start_paused = true)]
async fn the_list_of_nics_is_current_and_an_invalid_line_is_ignored() {
    let world = World::start(world()).await;
    world.api.delete(CONFIG_MAPS, "supported-nic-ids");
    sleep(Duration::from_millis(10)).await;
    assert!(!world.is_allowed(&policy("a", "ens1f0")).await);
    world
        .api
        .put(CONFIG_MAPS, nic_ids(&["two fields", "8086 158b 154c"]));
    sleep(Duration::from_millis(10)).await;
    assert!(world.is_allowed(&policy("a", "ens1f0")).await);
}

#[tokio::test(start_paused = true)]
async fn one_of_two_conflicting_policies_at_the_same_time_is_allowed() {
    let world = World::start(world()).await;
    for round in 0..100 {
        let names = [0, 1].map(|side| format!("p{round}-{side}"));
        let objects = names.each_ref().map(|name| policy(name, "ens1f0#0-3"));
        let create = async |object: &Value| {
            let is_allowed = world.is_allowed(object).await;
            if is_allowed {
                world.api.put(&policies(), object.clone());
            }
            is_allowed
        };
        let (first, second) = tokio::join!(create(&objects[0]), create(&objects[1]));
        assert!(first != second, "round {round}");
        for name in &names {
            world.api.delete(&policies(), name);
        }
        sleep(Duration::from_secs(2)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn of_two_policies_applied_one_after_the_other_the_second_is_denied() {
    let world = World::start(world()).await;
    for round in 0..100 {
        let first = format!("a{round}");
        let second = format!("b{round}");
        assert!(
            world.is_allowed(&policy(&first, "ens1f0#0-3")).await,
            "{round}"
        );
        world.api.put(&policies(), policy(&first, "ens1f0#0-3"));
        if round % 4 == 0 {
            sleep(Duration::from_millis(1)).await;
        }
        assert!(
            !world.is_allowed(&policy(&second, "ens1f0#0-3")).await,
            "{round}"
        );
        world.api.delete(&policies(), &first);
        sleep(Duration::from_secs(2)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_policy_that_is_never_stored_changes_no_decision() {
    let api = world();
    api.put(&policies(), policy("stored", "ens1f0#0-3"));
    let world = World::start(api).await;
    // Everybody who reaches the webhook can send these reviews.
    assert!(world.is_allowed(&policy("invented", "ens1f0#4-5")).await);
    assert!(world.is_allowed(&policy("stored", "ens1f0#6-7")).await);
    let before = world.api.requests("sriovnetworknodepolicies?&limit").len();
    let overlaps = policy("a", "ens1f0#0-3");
    assert!(
        !world.is_allowed(&overlaps).await,
        "the stored policy counts"
    );
    assert!(world.is_allowed(&policy("b", "ens1f0#4-5")).await);
    let lists = world.api.requests("sriovnetworknodepolicies?&limit").len() - before;
    assert!(lists <= 2, "{lists} lists");
}

#[tokio::test(start_paused = true)]
async fn a_deleted_policy_conflicts_with_no_other() {
    let world = World::start(world()).await;
    assert!(world.is_allowed(&policy("a", "ens1f0")).await);
    world.api.put(&policies(), policy("a", "ens1f0"));
    world.api.delete(&policies(), "a");
    sleep(Duration::from_millis(10)).await;
    assert!(world.is_allowed(&policy("b", "ens1f0")).await);
}

#[tokio::test(start_paused = true)]
async fn a_renamed_policy_is_allowed_before_the_watch_shows_the_deletion_of_the_old_one() {
    let api = world();
    api.put(&policies(), policy("a", "ens1f0"));
    let world = World::start(api).await;
    world.api.delete(&policies(), "a");
    assert!(world.stores.policies.get(NS, "a").is_some());
    assert!(world.is_allowed(&policy("b", "ens1f0")).await);
}

#[tokio::test(start_paused = true)]
async fn a_terminating_policy_is_in_force_unless_it_only_waits_for_the_garbage_collector() {
    let world = World::start(world()).await;
    let deleted = json!("2027-01-15T08:00:00Z");
    let mut old = policy("a", "ens1f0");
    for (time, finalizers, is_in_force) in [
        (&Value::Null, json!(["foregroundDeletion"]), true),
        (
            &deleted,
            json!(["foregroundDeletion", "example.com/a"]),
            true,
        ),
        (&deleted, json!(["example.com/a"]), true),
        (&deleted, json!(["foregroundDeletion"]), false),
    ] {
        old["metadata"]["deletionTimestamp"] = time.clone();
        old["metadata"]["finalizers"] = finalizers;
        world.api.put(&policies(), old.clone());
        sleep(Duration::from_millis(10)).await;
        let renamed = world.review(&policy("b", "ens1f0"), true).await.unwrap();
        assert_eq!(renamed.is_allowed(), !is_in_force, "{old}");
    }
    world.stores.list_policies().await.unwrap();
    assert_eq!(world.stores.policies.names(), []);
}

#[tokio::test(start_paused = true)]
async fn a_late_write_of_the_status_does_not_restore_a_deleted_policy() {
    let api = world();
    let mut old = policy("a", "ens1f0");
    api.put(&policies(), old.clone());
    let world = World::start(api).await;
    let cache = &world.stores.policies;
    let cached = cache.get(NS, "a").unwrap();
    old["metadata"]["uid"] = json!(cached.uid);
    old["metadata"]["deletionTimestamp"] = json!("2027-01-15T08:00:00Z");
    old["metadata"]["finalizers"] = json!(["foregroundDeletion"]);
    world.api.put(&policies(), old);
    sleep(Duration::from_millis(10)).await;
    let written = cached.with(cached.version + 100, cached.body.clone());
    cache.record(&ObjectKey::new(NS, "a"), written);
    assert_eq!(cache.names(), []);

    world.api.delete(&policies(), "a");
    world.api.put(&policies(), policy("a", "ens1f0"));
    sleep(Duration::from_millis(10)).await;
    assert!(cache.get(NS, "a").is_some(), "the successor counts");
}

#[tokio::test(start_paused = true)]
async fn late_events_of_a_deleted_policy_do_not_hide_its_successor() {
    let api = world();
    let mut first = policy("a", "ens1f0#0-3");
    api.put(&policies(), first.clone());
    let world = World::start(api).await;
    assert!(world.is_allowed(&first).await);
    first["status"] = json!({ "conditions": [] });
    world.api.put(&policies(), first);
    world.api.delete(&policies(), "a");
    sleep(Duration::from_millis(10)).await;
    let second = policy("b", "ens1f0#0-3");
    let subject = ValidationSubject::new(ResourceKind::NodePolicy, &second, None);
    let decision = world.stores.validate(&subject, &rules(), true, None);
    assert!(
        matches!(decision, Ok(None)),
        "the review must wait for a list"
    );
}

#[tokio::test(start_paused = true)]
async fn a_dry_run_leaves_no_trace() {
    let world = World::start(world()).await;
    let decision = world.review(&policy("a", "ens1f0"), true).await.unwrap();
    assert!(decision.is_allowed());
    assert!(world.is_allowed(&policy("b", "ens1f0")).await);
}

#[tokio::test(start_paused = true)]
async fn while_the_watch_is_interrupted_policies_are_listed() {
    let world = World::start(world()).await;
    world
        .api
        .fail("watch=true", Some(StatusCode::INTERNAL_SERVER_ERROR));
    world.api.end_watches();
    sleep(Duration::from_secs(5)).await;
    world.api.put(&policies(), policy("a", "ens1f0#0-3"));
    assert!(!world.is_allowed(&policy("b", "ens1f0#0-3")).await);
    world.api.delete(&policies(), "a");
    assert!(world.is_allowed(&policy("b", "ens1f0#0-3")).await);

    let before = world.api.requests("sriovnetworknodepolicies?&limit").len();
    let objects: Vec<Value> = (0..50)
        .map(|index| policy(&format!("n{index}"), "no"))
        .collect();
    futures::future::join_all(objects.iter().map(|object| world.decision(object))).await;
    let lists = world.api.requests("sriovnetworknodepolicies?&limit").len() - before;
    assert!(lists <= 2, "{lists} lists for 50 reviews");

    world.api.set_silent(true);
    let began = Instant::now();
    let error = world
        .review(&policy("b", "ens1f0"), false)
        .await
        .unwrap_err();
    assert_eq!(
        error.to_string(),
        "failed to list the policies: no answer within 2s"
    );
    assert!(began.elapsed() <= LIST_TIMEOUT + shared_call::DELAY);

    world.api.set_silent(false);
    world.api.fail("watch=true", None);
    sleep(Duration::from_secs(60)).await;
    let before = world.api.requests("").len();
    assert!(world.is_allowed(&policy("z", "ens1f0")).await);
    assert_eq!(world.api.requests("").len(), before, "after the outage");
}

#[tokio::test(start_paused = true)]
async fn a_slow_or_failing_list_hides_no_conflict_and_delays_no_valid_policy() {
    for fails in [false, true] {
        let api = world();
        api.put(&policies(), policy("stored", "ens1f0#0-3"));
        let world = World::start(api).await;
        if fails {
            let error = Some(StatusCode::INTERNAL_SERVER_ERROR);
            world.api.fail("limit=", error);
        } else {
            world.api.set_delay(Duration::from_secs(25));
        }
        let denied = world.decision(&policy("a", "ens1f0#3-3")).await;
        assert!(
            denied
                .status_message()
                .contains("overlaps policy \"stored\"")
        );
        assert!(denied.is_temporary());
        assert!(denied.warnings().concat().contains("could not confirm"));

        let began = Instant::now();
        assert!(world.is_allowed(&policy("first", "ens1f0#4-5")).await);
        assert_eq!(began.elapsed(), Duration::ZERO);
        world.api.put(&policies(), policy("first", "ens1f0#4-5"));
        sleep(Duration::from_secs(4)).await;
        assert!(!world.is_allowed(&policy("second", "ens1f0#4-5")).await);

        // The watch shows the deletion only while the review waits for the list.
        world.api.delete(&policies(), "first");
        assert!(world.is_allowed(&policy("second", "ens1f0#4-5")).await);
    }
}

#[tokio::test(start_paused = true)]
async fn the_answers_for_other_namespaces_do_not_depend_on_the_cluster() {
    let empty = FakeApi::default();
    empty.put(CONFIG_MAPS, nic_ids(&["8086 158b 154c"]));
    let full = world();
    full.put(&policies(), policy("stored", "ens1f0#0-3"));
    let worlds = [World::start(empty).await, World::start(full).await];
    let selector = json!({"role": "other"});
    let mut too_many = policy("a", "ens1f0")["spec"].clone();
    too_many["numVfs"] = 500.into();
    for (kind, spec) in [
        (
            ResourceKind::NodePolicy,
            policy("a", "ens1f0#0-3")["spec"].clone(),
        ),
        (
            ResourceKind::NodePolicy,
            policy("a", "missing")["spec"].clone(),
        ),
        (ResourceKind::NodePolicy, too_many),
        (
            ResourceKind::PoolConfig,
            json!({"nodeSelector": {"matchLabels": selector}}),
        ),
        (
            ResourceKind::OperatorConfig,
            json!({"configDaemonNodeSelector": selector}),
        ),
        (ResourceKind::Network, json!({"resourceName": "missing"})),
        (ResourceKind::IbNetwork, json!({"resourceName": "stored"})),
    ] {
        let object = custom_resource_in("tenant", kind.as_str(), "default", spec);
        let subject = ValidationSubject::new(kind, &object, None);
        let [of_empty, of_full] = worlds.each_ref().map(|world| {
            let answer = world.stores.validate(&subject, &rules(), false, None);
            let answer = answer.unwrap().expect("no list is needed");
            assert_eq!(answer.is_allowed(), kind != ResourceKind::OperatorConfig);
            (answer.status_message(), answer.warnings())
        });
        assert_eq!(of_empty, of_full, "{object}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_malformed_policy_is_ignored() {
    let api = world();
    api.put(&policies(), policy("odd", "ens1f0#3"));
    let mut undecodable = policy("worse", "ens1f0");
    undecodable["spec"]["numVfs"] = json!("many");
    api.put(&policies(), undecodable);
    let world = World::start(api).await;
    assert!(world.is_allowed(&policy("a", "ens1f0")).await);
    assert_eq!(world.stores.policies.health().ignored(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_node_state_without_a_status_has_no_nics() {
    let api = world();
    api.put(NODES, node("bm-1"));
    let metadata = json!({ "name": "bm-1", "namespace": NS });
    api.put(&states(), json!({ "metadata": metadata }));
    let world = World::start(api).await;
    let nics = |name: &str| {
        world
            .stores
            .read(|cluster| cluster.nics(name).map(<[_]>::len))
    };
    assert_eq!(nics("bm-0"), Some(1));
    assert_eq!(nics("bm-1"), Some(0));
    assert_eq!(nics("bm-2"), None);
}

#[tokio::test(start_paused = true)]
async fn before_the_first_list_no_policy_is_validated() {
    let api = world();
    let (reflectors, _run) = Reflectors::new(api.client());
    let stores = ClusterStores::new(&Caches::new(reflectors, NS));
    let policy = policy("a", "ens1f0");
    let subject = ValidationSubject::new(ResourceKind::NodePolicy, &policy, None);
    let error = stores
        .validate(&subject, &rules(), false, None)
        .unwrap_err();
    assert_eq!(error.to_string(), "nodes: not listed yet");
}

#[tokio::test(start_paused = true)]
async fn thousands_of_nodes_are_listed_in_pages_and_counted() {
    let api = world();
    for index in 1..2000 {
        api.put(
            NODES,
            json!({ "metadata": { "name": format!("n{index}"), "labels": { "role": "x" } } }),
        );
        api.put(&states(), state(&format!("n{index}")));
    }
    let world = World::start(api).await;
    assert_eq!(world.stores.nodes.list().len(), 2000);
    assert_eq!(world.stores.states.list().len(), 2000);
    assert_eq!(world.api.requests("/nodes?&limit=100").len(), 20);
    assert!(world.is_allowed(&policy("a", "ens1f0")).await);
}
