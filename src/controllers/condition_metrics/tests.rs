use std::time::Duration;

use http::StatusCode;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::{kind_counts::MAX_NAMED_OBJECTS, *};
use crate::{
    api::{API_VERSION, Condition, causes::Cause},
    k8s::reflectors::Reflectors,
    rules::rollout::{progress::tracker::RolloutEvent, terms::NodeWait},
    testing::{fake_api::FakeApi, policy_spec},
};

const NODES: &str = "/api/v1/nodes";
const READY: &[[&str; 3]] = &[
    ["Ready", "True", "NodeConfigurationReady"],
    ["Phase", "True", "Ready"],
];
const BLOCKED: &[[&str; 3]] = &[
    ["Ready", "False", "NotReady"],
    ["DrainDegraded", "True", "DrainFailed"],
    ["Phase", "True", "Draining"],
];

/// Returns an object whose conditions have these types, statuses and reasons.
fn object(name: &str, conditions: &[[&str; 3]]) -> Value {
    let now = Timestamp::UNIX_EPOCH;
    let conditions: Vec<Condition> = conditions
        .iter()
        .map(|[type_, status, reason]| Condition::new(&[], type_, status, reason, "", Some(1), now))
        .collect();
    json!({
        "metadata": {"name": name, "namespace": "sriov", "uid": name, "generation": 1},
        "spec": {},
        "status": {"conditions": conditions, "matchedNodeCount": 0},
    })
}

fn put(api: &FakeApi, plural: &str, object: Value) {
    api.put(
        &format!("/apis/{API_VERSION}/namespaces/sriov/{plural}"),
        object,
    );
}

/// Adds a node state with its Node.
fn put_node(api: &FakeApi, state: Value) {
    let node = json!({"metadata": {"name": state["metadata"]["name"]}});
    api.put(NODES, node);
    put(api, "sriovnetworknodestates", state);
}

/// A replica that leads.
struct Replica {
    source: ConditionMetrics,
    metrics: Metrics,
    scraper: Scraper,
}

impl Replica {
    fn start(api: &FakeApi) -> Self {
        let (reflectors, watches) = Reflectors::new(api.client());
        tokio::spawn(watches);
        let source = ConditionMetrics {
            caches: Caches::new(reflectors, "sriov"),
            delays: NodeDelays::default(),
            leadership: watch::channel(Leadership::Leading).1,
            guarded: watch::channel(Leadership::Leading).1,
        };
        let metrics = Metrics::new();
        // The first use of a cache starts its watch.
        source.export(&metrics, Scraper::WithToken);
        Self {
            source,
            metrics,
            scraper: Scraper::WithToken,
        }
    }

    /// Returns the sorted time series that contain a text, without the prefix of their names.
    async fn scrape(&self, text: &str) -> Vec<String> {
        tokio::time::sleep(Duration::from_secs(5)).await;
        self.source.export(&self.metrics, self.scraper);
        let encoded = self.metrics.encode().unwrap();
        let mut series: Vec<String> = encoded
            .lines()
            .filter_map(|line| line.strip_prefix("sriov_operator_"))
            .filter(|line| line.contains(text))
            .map(str::to_owned)
            .collect();
        series.sort();
        series
    }

    async fn assert_has(&self, line: &str) {
        let series = self.scrape("{").await;
        assert!(
            series.iter().any(|it| it == line),
            "no {line} in {series:#?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn only_broken_nodes_add_series_and_their_number_has_a_limit() {
    let api = FakeApi::default();
    let replica = Replica::start(&api);
    let without_nodes = replica.scrape("{").await.len();
    let limit = usize::try_from(MAX_NAMED_OBJECTS).unwrap();
    for (conditions, phase, blocked, added) in
        [(BLOCKED, "Draining", 80, limit), (READY, "Ready", 0, 0)]
    {
        for number in 0..80 {
            let state = object(&format!("w-{number}"), conditions);
            put_node(&api, state);
        }
        assert_eq!(replica.scrape("{").await.len(), without_nodes + added);
        replica
            .assert_has(&format!(r#"nodes{{phase="{phase}"}} 80"#))
            .await;
        let series = r#"problems{kind="SriovNetworkNodeState",problem="DrainBlocked"}"#;
        replica.assert_has(&format!("{series} {blocked}")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_missing_config_and_a_broken_network_are_named_but_no_empty_pool() {
    let api = FakeApi::default();
    let resting = &[
        ["Ready", "False", "Any"],
        ["Progressing", "False", "NotProgressing"],
    ];
    put(&api, "sriovnetworks", object("net", resting));
    put(&api, "sriovnetworkpoolconfigs", object("empty", resting));
    let replica = Replica::start(&api);
    assert_eq!(
        replica.scrape("object_problem").await,
        [
            r#"object_problem{kind="SriovNetwork",name="sriov/net",problem="NotReady"} 1"#,
            r#"object_problem{kind="SriovOperatorConfig",name="default",problem="NotReady"} 1"#,
        ]
    );
    replica
        .assert_has(r#"objects{kind="SriovNetworkPoolConfig",ready="False"} 1"#)
        .await;
}

#[tokio::test(start_paused = true)]
async fn an_unreadable_kind_has_no_series_and_hides_no_other_kind() {
    let api = FakeApi::default();
    api.fail("sriovnetworknodestates", Some(StatusCode::FORBIDDEN));
    put(&api, "sriovoperatorconfigs", object("default", READY));
    let replica = Replica::start(&api);
    assert_eq!(replica.scrape("NodeState").await, [""; 0]);
    assert_eq!(replica.scrape("phase").await, [""; 0]);
    replica
        .assert_has(r#"objects{kind="SriovOperatorConfig",ready="True"} 1"#)
        .await;
}

#[tokio::test(start_paused = true)]
async fn waiting_nodes_count_until_the_leadership_ends() {
    let api = FakeApi::default();
    let mut replica = Replica::start(&api);
    let wait = NodeWait::new(WaitReason::NoPolicy, "x");
    replica.source.delays.record(RolloutEvent::Waits {
        node: "a",
        wait: &wait,
    });
    replica
        .assert_has(r#"held_nodes{reason="NoPolicy"} 1"#)
        .await;
    replica.assert_has(r#"held_nodes{reason="Paused"} 0"#).await;
    replica.source.leadership = watch::channel(Leadership::Following).1;
    assert_eq!(replica.scrape("{").await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_policy_that_asks_for_no_vfs_is_no_problem() {
    let api = FakeApi::default();
    let resting = [
        ["Ready", "False", "PolicyNotReady"],
        ["Progressing", "False", "NotProgressing"],
    ];
    for (name, vfs) in [("none", 0), ("some", 4)] {
        let mut policy = object(name, &resting);
        policy["spec"] = json!({
            "resourceName": name, "numVfs": vfs, "nodeSelector": {}, "nicSelector": {"vendor": "8086"},
        });
        policy["status"]["matchedNodeCount"] = json!(1);
        put(&api, "sriovnetworknodepolicies", policy);
    }
    let replica = Replica::start(&api);
    assert_eq!(replica.scrape(r#"name="none""#).await.len(), 0);
    assert_eq!(replica.scrape(r#"name="some""#).await.len(), 1);
}

/// Returns a node state whose checks have found these problems.
fn impaired(name: &str, phase: &str, problems: &[&str]) -> Value {
    let mut state = object(
        name,
        &[["Ready", "False", "NotReady"], ["Phase", "True", phase]],
    );
    let causes: Vec<_> = problems.iter().map(|it| Cause::new(it, None)).collect();
    let stored = Cause::condition(&causes, &[], Some(1), Timestamp::UNIX_EPOCH);
    let conditions = state["status"]["conditions"].as_array_mut().unwrap();
    conditions.extend(stored.map(|it| json!(it)));
    state
}

#[tokio::test(start_paused = true)]
async fn the_stored_problems_of_a_node_count_while_its_node_exists() {
    let api = FakeApi::default();
    put_node(&api, impaired("used", "Down", &["Down", "Invented"]));
    put_node(&api, impaired("plain", "Down", &[]));
    let replica = Replica::start(&api);
    assert_eq!(replica.scrape(r#""used",problem="Down""#).await.len(), 1);
    assert_eq!(replica.scrape(r#""plain",problem="Down""#).await.len(), 0);
    assert_eq!(replica.scrape("Invented").await, [""; 0]);
    api.delete(NODES, "used");
    assert_eq!(replica.scrape(r#"name="used""#).await, [""; 0]);
    replica.assert_has(r#"nodes{phase="Down"} 1"#).await;
}

#[tokio::test(start_paused = true)]
async fn a_scrape_without_the_token_gets_a_series_for_each_object_but_no_name() {
    let api = FakeApi::default();
    for name in ["secret-a", "secret-b"] {
        put_node(
            &api,
            impaired(name, "Ready", &["NoLink", "PodWithoutVf", "PodWithoutVf"]),
        );
    }
    put(&api, "sriovnetworks", object("secret-net", &[]));
    let dra = json!({"sriovnetwork.openshift.io/device-allocation": "dra"});
    api.put(
        NODES,
        json!({"metadata": {"name": "secret-dra", "annotations": dra}}),
    );
    let mut replica = Replica::start(&api);
    let named = replica.scrape("secret").await;
    assert_eq!(named.len(), 6, "{named:#?}");
    replica.scraper = Scraper::Anonymous;
    assert_eq!(replica.scrape("secret").await, [""; 0]);
    assert_eq!(replica.scrape(",id=").await.len(), named.len());
    for (problem, count) in [("PodWithoutVf", 2), ("Retired", 1), ("NoGuids", 0)] {
        let series = format!(r#"problems{{kind="SriovNetworkNodeState",problem="{problem}"}}"#);
        replica.assert_has(&format!("{series} {count}")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_policy_or_a_pool_with_ready_nodes_leaves_those_that_are_down_to_their_own_alert() {
    let api = FakeApi::default();
    for (name, reason) in [("some", "PartiallyApplied"), ("none", "PolicyNotReady")] {
        let conditions = [
            ["Ready", "False", reason],
            ["Progressing", "False", "NotProgressing"],
        ];
        for plural in ["sriovnetworknodepolicies", "sriovnetworkpoolconfigs"] {
            let mut resource = object(name, &conditions);
            resource["spec"] = policy_spec("ens1", &json!({}));
            if plural == "sriovnetworkpoolconfigs" {
                resource["spec"] = json!({"maxUnavailable": 1});
            }
            resource["status"]["matchedNodeCount"] = json!(3);
            put(&api, plural, resource);
        }
    }
    let replica = Replica::start(&api);
    assert_eq!(replica.scrape(r#"name="some""#).await.len(), 0);
    assert_eq!(replica.scrape(r#"name="none""#).await.len(), 2);
}
