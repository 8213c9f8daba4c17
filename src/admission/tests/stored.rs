//! Tests of the webhooks with caches that watch an API server.

use std::collections::BTreeMap;

use futures::{FutureExt as _, future::BoxFuture};

use super::*;
use crate::{
    api::dry_run::{ANSWER, LABEL},
    caches::{Caches, ClusterStores, PodStores},
    k8s::reflectors::Reflectors,
    rules::{inject::ControlSwitches, validate::ValidationSettings},
    testing::fake_api::FakeApi,
};

const NADS: &str = "/apis/k8s.cni.cncf.io/v1/network-attachment-definitions";
const NAMESPACE: &str = "sriov";
const PLAIN: &str = "/validating-custom-resource";
const PRIVATE: &str = "/validating-custom-resource/private";

/// Creates the webhooks, and the task that fills their caches from `api`.
fn webhooks_for(api: &FakeApi) -> (Webhooks, BoxFuture<'static, ()>) {
    let (reflectors, run) = Reflectors::new(api.client());
    let caches = Caches::new(reflectors, NAMESPACE);
    let cluster = ClusterStores::new(&caches);
    let start_up = ControlSwitches {
        hugepages: false,
        honor_existing: false,
        injections: BTreeMap::new(),
    };
    let pods = PodStores::new(&caches, &api.client(), &start_up);
    let rules = ValidationSettings {
        namespace: NAMESPACE.into(),
        dev_mode: false,
    };
    let private = Arc::new(PrivatePath::new(NAMESPACE));
    private.set_live(Some(PRIVATE), tokio::time::Instant::now());
    let served: [Arc<dyn AdmissionWebhook>; 3] = [
        Arc::new(DefaultingWebhook),
        Arc::new(ValidatingWebhook::new(cluster, rules, private)),
        Arc::new(PodWebhook::new(pods, "kube-system".into())),
    ];
    let webhooks = Webhooks {
        router: router(
            served,
            ReviewLimits::default(),
            CancellationToken::new(),
            &Metrics::default(),
        ),
        ..usual()
    };
    (webhooks, run.boxed())
}

async fn filled(api: &FakeApi) -> Webhooks {
    let (webhooks, run) = webhooks_for(api);
    tokio::spawn(run);
    tokio::time::sleep(Duration::from_secs(2)).await;
    webhooks
}

fn nad(name: &str) -> Value {
    json!({"metadata": {
        "namespace": "ns", "name": name,
        "annotations": {"k8s.v1.cni.cncf.io/resourceName": "vendor/r"},
    }})
}

/// Returns how often the NADs were listed. The watch lists them once.
fn lists(api: &FakeApi) -> usize {
    api.requests("network-attachment-definitions?&limit").len()
}

fn pod(networks: &str) -> Value {
    review(&json!({
        "uid": "u-1", "operation": "CREATE", "namespace": "ns",
        "kind": {"group": "", "version": "v1", "kind": "Pod"},
        "object": {
            "metadata": {"generateName": "p-", "annotations": {"k8s.v1.cni.cncf.io/networks": networks}},
            "spec": {"containers": [{"name": "c", "image": "i"}]},
        },
    }))
}

fn node_policy(num_vfs: u32) -> Value {
    review(&json!({
        "uid": "u-1", "operation": "CREATE", "name": "p", "namespace": NAMESPACE,
        "kind": {"group": "sriovnetwork.openshift.io", "version": "v1", "kind": "SriovNetworkNodePolicy"},
        "object": {"metadata": {"name": "p", "namespace": NAMESPACE}, "spec": {
            "resourceName": "r", "numVfs": num_vfs, "nodeSelector": {}, "nicSelector": {"pfNames": ["ens1f0"]},
        }},
    }))
}

#[tokio::test(start_paused = true)]
async fn a_pod_gets_the_resources_of_its_networks() {
    let api = FakeApi::default();
    api.put(NADS, nad("net"));
    let webhooks = filled(&api).await;
    let answer = webhooks.ask("/mutate", &pod("net")).await;
    let patch = answer.response()["patch"].as_str().unwrap();
    let patch: json_patch::Patch =
        serde_json::from_slice(&BASE64_STANDARD.decode(patch).unwrap()).unwrap();
    let mut object = pod("net")["request"]["object"].clone();
    json_patch::patch(&mut object, &patch).unwrap();
    let resources = &object["spec"]["containers"][0]["resources"];
    assert_eq!(resources["requests"]["vendor/r"], "1");
    assert_eq!(lists(&api), 1, "the webhook lists no NADs");

    let answer = webhooks.ask("/mutate", &pod("a/b/c")).await;
    assert_eq!(answer.response()["allowed"], false);
    let message = answer.response()["status"]["message"].as_str().unwrap();
    assert!(message.contains("k8s.v1.cni.cncf.io/networks"), "{message}");
}

#[tokio::test(start_paused = true)]
async fn the_webhook_lists_the_nads_before_it_denies_a_missing_network() {
    let api = FakeApi::default();
    let webhooks = filled(&api).await;
    let answer = webhooks.ask("/mutate", &pod("missing")).await;
    assert_eq!(answer.response()["allowed"], false);
    let message = answer.response()["status"]["message"].as_str().unwrap();
    assert!(message.contains("missing"), "{message}");
    assert_eq!(lists(&api), 2, "the webhook lists the NADs once");
}

#[tokio::test(start_paused = true)]
async fn a_pod_waits_for_the_definitions_of_new_networks() {
    let api = FakeApi::default();
    let webhooks = filled(&api).await;
    let create = async {
        for name in ["first", "other", "second"] {
            tokio::time::sleep(Duration::from_millis(500)).await;
            api.put(NADS, nad(name));
        }
    };
    let pod = pod("first,second");
    let started = tokio::time::Instant::now();
    let (answer, ()) = tokio::join!(webhooks.ask("/mutate", &pod), create);
    assert_eq!(answer.response()["patchType"], "JSONPatch");
    assert!(started.elapsed() < Duration::from_secs(2));
    assert_eq!(lists(&api), 2, "the wait sends no request");
}

#[tokio::test(start_paused = true)]
async fn a_missing_network_is_denied_within_the_shortest_timeout() {
    let webhooks = filled(&FakeApi::default()).await;
    let answer = webhooks.ask("/mutate?timeout=1s", &pod("missing")).await;
    assert_eq!(answer.response()["allowed"], false);
}

#[tokio::test(start_paused = true)]
async fn slow_lists_and_slow_claims_end_before_the_deadline() {
    let api = FakeApi::default();
    api.put(NADS, nad("net"));
    let webhooks = filled(&api).await;
    api.set_delay(Duration::from_secs(5));
    for timeout in [1, 2, 3] {
        let path = format!("/mutate?timeout={timeout}s");
        let answer = webhooks.ask(&path, &pod("missing")).await;
        assert_eq!(answer.response()["allowed"], false);
        for networks in ["net", "net,missing"] {
            let mut claiming = pod(networks);
            claiming["request"]["object"]["spec"]["resourceClaims"] =
                json!([{"name": "vf", "resourceClaimName": "vf"}]);
            let answer = webhooks.ask(&path, &claiming).await;
            assert!(answer.response()["allowed"].is_boolean());
        }
    }
}

/// Checks that a pod is denied because its network does not exist.
async fn deny_missing(webhooks: &Webhooks, pod: &Value) {
    let answer = webhooks.ask("/mutate", pod).await;
    let response = answer.response();
    let message = response["status"]["message"].as_str().unwrap();
    assert!(message.contains("does not exist"), "{message}");
}

#[tokio::test(start_paused = true)]
async fn if_the_list_of_nads_fails_only_a_working_watch_decides() {
    let api = FakeApi::default();
    let webhooks = filled(&api).await;
    let error = Some(http::StatusCode::INTERNAL_SERVER_ERROR);
    api.fail("network-attachment-definitions", error);
    deny_missing(&webhooks, &pod("net")).await;
    api.end_watches();
    tokio::time::sleep(Duration::from_secs(5)).await;
    let answer = webhooks.ask("/mutate", &pod("net")).await;
    let message = answer.http_error(503);
    assert!(
        message.contains("network attachment definitions"),
        "{message}"
    );
    assert_eq!(answer.retries_after(), Some("1"));
}

#[tokio::test(start_paused = true)]
async fn a_flood_of_missing_networks_gets_only_final_answers() {
    let webhooks = filled(&FakeApi::default()).await;
    let pod = pod("missing");
    futures::future::join_all((0..300).map(|_| deny_missing(&webhooks, &pod))).await;
}

#[tokio::test(start_paused = true)]
async fn a_slow_list_delays_a_controller_by_half_a_second() {
    let api = FakeApi::default();
    let webhooks = filled(&api).await;
    api.set_delay(Duration::from_secs(2));
    let mut owned = pod("net");
    owned["request"]["object"]["metadata"]["ownerReferences"] = json!([{"kind": "ReplicaSet"}]);
    let started = tokio::time::Instant::now();
    deny_missing(&webhooks, &owned).await;
    assert_eq!(started.elapsed(), Duration::from_millis(500));

    // The watch shows a new network during the wait.
    let create = async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        api.put(NADS, nad("net"));
    };
    let (answer, ()) = tokio::join!(webhooks.ask("/mutate", &owned), create);
    assert_eq!(answer.response()["patchType"], "JSONPatch");
}

#[tokio::test(start_paused = true)]
async fn a_pod_without_an_owner_waits_for_a_slow_list() {
    let api = FakeApi::default();
    let webhooks = filled(&api).await;
    api.set_delay(Duration::from_secs(2));
    api.compact(|api| {
        api.put(NADS, nad("net"));
    });
    let answer = webhooks.ask("/mutate", &pod("net")).await;
    assert_eq!(answer.response()["patchType"], "JSONPatch");
}

#[tokio::test(start_paused = true)]
async fn a_policy_gets_defaults_and_is_validated() {
    let webhooks = filled(&FakeApi::default()).await;
    let answer = webhooks
        .ask("/mutating-custom-resource", &node_policy(4))
        .await;
    assert_eq!(answer.response()["patchType"], "JSONPatch");
    let answer = webhooks.ask(PRIVATE, &node_policy(0)).await;
    let response = answer.response();
    assert_eq!(response["allowed"], false);
    assert_eq!(response["status"]["code"], 422);
    let causes = response["status"]["details"]["causes"].as_array().unwrap();
    assert!(causes.iter().any(|cause| cause["field"] == "spec.numVfs"));
}

#[tokio::test(start_paused = true)]
async fn only_the_private_path_judges_an_object_of_the_operators_namespace() {
    let webhooks = filled(&FakeApi::default()).await;
    let mut deletion = node_policy(4);
    deletion["request"]["operation"] = "DELETE".into();
    let mut unnamed = node_policy(4);
    for field in ["namespace", "kind"] {
        unnamed["request"].as_object_mut().unwrap().remove(field);
    }
    unnamed["request"]["object"]["apiVersion"] = crate::api::API_VERSION.into();
    unnamed["request"]["object"]["kind"] = "SriovNetworkNodePolicy".into();
    for review in [node_policy(4), node_policy(0), deletion, unnamed] {
        for path in [PLAIN, "/validating-custom-resource/guessed"] {
            let answer = webhooks.ask(path, &review).await;
            assert!(!answer.http_error(503).contains("private"));
            assert_eq!(answer.retries_after(), Some("1"));
        }
        assert!(webhooks.ask(PRIVATE, &review).await.response()["allowed"].is_boolean());
    }
}

#[tokio::test]
async fn requests_that_need_a_cache_fail_until_the_cache_is_filled() {
    let (webhooks, _never_run) = webhooks_for(&FakeApi::default());
    for (path, review) in [("/mutate", pod("net")), (PRIVATE, node_policy(4))] {
        let answer = webhooks.ask(path, &review).await;
        assert!(answer.http_error(503).contains("not listed yet"));
        assert_eq!(answer.retries_after(), Some("1"));
    }
    let mut deletion = node_policy(4);
    deletion["request"]["operation"] = "DELETE".into();
    let answer = webhooks.ask(PRIVATE, &deletion).await;
    assert_eq!(answer.response()["allowed"], true);
    let answer = webhooks
        .ask("/mutating-custom-resource", &node_policy(4))
        .await;
    assert_eq!(answer.response()["allowed"], true);
}

#[tokio::test(start_paused = true)]
async fn each_webhook_confirms_only_a_labeled_dry_run_that_keeps_the_spec() {
    let webhooks = filled(&FakeApi::default()).await;
    let test = json!({
        "uid": "u-1", "operation": "UPDATE", "name": "default", "namespace": NAMESPACE,
        "kind": {"group": "sriovnetwork.openshift.io", "kind": "SriovOperatorConfig"},
        "object": {"metadata": {"labels": {LABEL: "injector"}}, "spec": {}},
        "oldObject": {"metadata": {}, "spec": {}},
        "dryRun": true,
    });
    for path in ["/mutate", "/mutating-custom-resource", PRIVATE] {
        for (change, is_test) in [
            (json!({}), true),
            (json!({"dryRun": false}), false),
            (json!({"object": {"spec": {"logLevel": 1}}}), false),
            (
                json!({"object": {"metadata": {"labels": {LABEL: null}}}}),
                false,
            ),
            (json!({"operation": "CREATE", "oldObject": null}), false),
        ] {
            let mut request = test.clone();
            json_patch::merge(&mut request, &change);
            let answer = webhooks.ask(path, &review(&request)).await;
            let is_confirmed = answer.response()["warnings"] == json!([ANSWER]);
            assert_eq!(is_confirmed, is_test, "{path} {change}");
        }
    }
}
