//! The plan for the recorded cluster in `tests/data/rollout.yaml`, and the pods that delay drains.

use std::collections::BTreeMap;

use clap::Parser;
use serde_json::{Value, json};

use super::*;
use crate::{
    cli::snapshot::operator_settings, k8s::fake_api::FakeApi, rules::drain::DrainRequest,
    settings::GivenSettings,
};

/// Returns the plan as JSON, after these objects are applied.
fn plan(objects: &[Value]) -> Result<Value> {
    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        plan: PlanCommand,
    }
    let dump = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/rollout.yaml");
    let command = Line::try_parse_from(["plan", "--cluster-state", dump])?;
    let command = command.plan;
    let documents: Vec<Document> = objects
        .iter()
        .map(|object| Document {
            source: "test".to_owned(),
            object: object.clone(),
        })
        .collect();
    let report = plan_rollout(command.source.read_dump()?.context("no dump")?, &documents)?;
    assert!(report.text(false)?.contains("nodes: "));
    Ok(serde_json::to_value(&report)?)
}

fn policy(change: &Value) -> Value {
    let mut policy = json!({
        "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovNetworkNodePolicy",
        "metadata": {"name": "fast", "namespace": "sriov-network-operator"},
        "spec": {
            "resourceName": "fast_nics", "nodeSelector": {"node-role.kubernetes.io/worker": ""},
            "numVfs": 4, "nicSelector": {"pfNames": ["ens1f0"]},
        },
    });
    json_patch::merge(&mut policy["spec"], change);
    policy
}

fn effects(plan: &Value) -> Vec<String> {
    let nodes = plan["nodes"].as_array().unwrap().iter();
    nodes
        .map(|node| format!("{} {}", node["name"], node["effect"]).replace('"', ""))
        .collect()
}

#[test]
fn without_a_file_the_plan_contains_what_is_pending() {
    let pending = plan(&[]).unwrap();
    assert_eq!(effects(&pending), ["worker-2 configure"]);
    assert_eq!(pending["drains"], json!([]));
    assert_eq!(pending["summary"]["nothing"], 2);
}

#[test]
fn a_changed_policy_drains_and_restarts_nodes_in_the_order_of_the_pool() {
    let plan = plan(&[policy(&json!({"numVfs": 16}))]).unwrap();
    assert_eq!(
        effects(&plan),
        ["worker-0 restart", "worker-1 drain", "worker-2 configure"]
    );
    assert_eq!(
        plan["nodes"][0]["changes"][0],
        json!({
            "nic": "ens1f0", "effect": "restart", "certain": true,
            "text": "ConnectX firmware: 4 -> 16 VFs",
        })
    );
    assert_eq!(
        plan["drains"],
        json!([{"pool": "workers", "atOnce": 1, "nodes": ["worker-0", "worker-1"]}])
    );
}

#[test]
fn pools_and_the_config_restart_nodes() {
    let object = |kind: &str, name: &str, spec: Value| {
        json!({
            "apiVersion": "sriovnetwork.openshift.io/v1", "kind": kind,
            "metadata": {"name": name, "namespace": "sriov-network-operator"}, "spec": spec,
        })
    };
    let labels = json!({"matchLabels": {"node-role.kubernetes.io/worker": ""}});
    let pool = json!({"rdmaMode": "exclusive", "maxUnavailable": 0, "nodeSelector": labels});
    let blocked = plan(&[object("SriovNetworkPoolConfig", "workers", pool)]).unwrap();
    assert_eq!(blocked["summary"]["restart"], 3);
    assert_eq!(blocked["drains"][0]["atOnce"], Value::Null);
    let reason = blocked["drains"][0]["blocked"].as_str().unwrap();
    assert!(reason.contains("pool workers is 0"), "{reason}");
    let config = json!({"configurationMode": "systemd"});
    let systemd = plan(&[object("SriovOperatorConfig", "default", config)]).unwrap();
    assert_eq!(systemd["summary"]["restart"], 3);
}

#[test]
fn a_node_that_the_config_no_longer_selects_is_in_the_plan() {
    let labels =
        json!({"kubernetes.io/os": "linux", "sriovnetwork.openshift.io/device-plugin": "Enabled"});
    let node = json!({
        "apiVersion": "v1", "kind": "Node", "metadata": {"name": "worker-1", "labels": labels},
    });
    let config = json!({
        "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovOperatorConfig",
        "metadata": {"name": "default", "namespace": "sriov-network-operator"},
        "spec": {"configDaemonNodeSelector": {"rack": "b"}},
    });
    let plan = plan(&[node, config]).unwrap();
    assert_eq!(effects(&plan), ["worker-1 configure"]);
}

#[test]
fn an_object_that_admission_denies_has_no_plan() {
    let error = plan(&[policy(&json!({"numVfs": 500}))]).unwrap_err();
    let error = error.to_string();
    assert!(
        error.starts_with("test: the webhook would deny SriovNetworkNodePolicy fast: spec.numVfs"),
        "{error}"
    );
}

#[tokio::test]
async fn pods_that_a_budget_protects_are_found_on_the_nodes_that_drain() {
    let api = FakeApi::default();
    let budget = json!({
        "metadata": {"name": "db", "namespace": "apps"},
        "spec": {"selector": {"matchLabels": {"app": "db"}}},
        "status": {"disruptionsAllowed": 0, "currentHealthy": 1, "desiredHealthy": 1, "expectedPods": 1},
    });
    let mut large = budget.clone();
    large["metadata"]["name"] = "large".into();
    let many = json!([{"key": "a", "operator": "NotIn", "values": (0..20_000).map(|it| it.to_string()).collect::<Vec<_>>()}]);
    large["spec"]["selector"]["matchExpressions"] = many;
    for budget in [budget, large] {
        api.put("/apis/policy/v1/poddisruptionbudgets", budget);
    }
    let vf = json!({"openshift.io/fast_nics": "1"});
    for (name, node, requests) in [
        ("uses-a-vf", "drained", &vf),
        ("uses-none", "drained", &json!({})),
        ("elsewhere", "other", &vf),
        ("anything", "restarted", &json!({})),
    ] {
        let container = json!({"name": "c", "resources": {"requests": requests}});
        let pod = json!({
            "metadata": {"name": name, "namespace": "apps"},
            "spec": {"nodeName": node, "containers": [container]},
        });
        api.put("/api/v1/namespaces/apps/pods", pod);
    }
    let evictions = BTreeMap::from([
        ("drained", DrainRequest::Drain),
        ("restarted", DrainRequest::Reboot),
    ]);
    let found = protected_pods::find(&api.client(), &evictions, "openshift.io").await;
    let found = found.unwrap();
    let names: Vec<&str> = found.iter().map(|pod| &*pod.name).collect();
    assert_eq!(names, ["uses-a-vf", "anything"]);
    assert_eq!((&*found[0].budget, found[0].allowed_evictions), ("db", 0));
    let lists = api.requests("/pods?");
    assert!(lists[0].contains("labelSelector=app"), "{lists:?}");

    let none = protected_pods::find(&api.client(), &BTreeMap::new(), "openshift.io").await;
    assert_eq!(none.unwrap(), []);
    assert_eq!(
        api.requests("").len(),
        2,
        "without a drain, nothing is read"
    );
}

#[test]
fn the_plan_names_a_drain_that_has_begun() {
    let settings = operator_settings::assume("sriov", &GivenSettings::default());
    let mut state = ClusterState::new(settings.unwrap());
    state.insert(&json!({"kind": "Node", "metadata": {"name": "a"}}));
    let annotations = json!({"sriovnetwork.openshift.io/current-state": "Draining"});
    let metadata = json!({"name": "a", "namespace": "sriov", "annotations": annotations});
    state.insert(&json!({"kind": "SriovNetworkNodeState", "metadata": metadata}));
    let report = RolloutReport::new(&state, state.cluster.daemon_settings());
    let text = report.text(false).unwrap();
    assert!(text.contains("note: the drain of a has begun"), "{text}");
}

#[test]
fn with_disable_drain_a_node_restarts_without_a_drain() {
    let config = json!({
        "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovOperatorConfig",
        "metadata": {"name": "default"}, "spec": {"disableDrain": true},
    });
    let plan = plan(&[config, policy(&json!({"numVfs": 16}))]).unwrap();
    assert_eq!(effects(&plan)[0], "worker-0 restart");
    assert_eq!(plan["drains"], json!([]));
}
