//! Tests the report about an installation.

use std::{collections::BTreeMap, time::Duration};

use base64::{Engine, engine::general_purpose::STANDARD};
use jiff::Timestamp;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{StatusObjects, StatusReport};
use crate::{
    api::CA_SECRET,
    base::time::after,
    certs::{bundle::Bundle, published::WebhookConfiguration},
    cli::{
        input::cluster::{Readable, UnreadableCause},
        output::Report,
    },
    k8s::lease::ObservedLease,
    rules::{model::NodeSummary, network::NetworkKind},
    settings::SecretNames,
    testing::{
        certificates::{HOUR, ca, now, serving_certificate},
        object,
    },
};

mod annotations;
mod causes;
mod drain_warning;
mod node_warnings;
mod nodes;
mod pools;
mod problems;
mod recordings;
mod remedies;
mod restarts;
mod screen;
mod summary;
mod unlisted_nics;
mod verdict;

fn denied<T>() -> Readable<T> {
    Readable::Unreadable(crate::cli::input::cluster::ReadError {
        unreadable: "you have no permission to read it".to_owned(),
        cause: UnreadableCause::Forbidden,
    })
}

fn unknown_kind<T>() -> Readable<T> {
    Readable::Unreadable(crate::cli::input::cluster::ReadError {
        unreadable: "the API server does not know the kind".to_owned(),
        cause: UnreadableCause::UnknownKind,
    })
}

fn condition(type_: &str, status: &str, message: &str) -> Value {
    json!({
        "type": type_, "status": status, "reason": "R", "message": message,
        "lastTransitionTime": "2027-01-15T07:00:00Z", "observedGeneration": 3,
    })
}

fn causes(causes: &Value) -> Value {
    condition("Causes", "True", &causes.to_string())
}

fn config(conditions: &[Value]) -> Value {
    json!({
        "metadata": {"name": "default", "namespace": "sriov", "generation": 3, "finalizers": ["f"]},
        "spec": {"enableOperatorWebhook": true, "featureGates": {"metricsExporter": true}},
        "status": {"conditions": conditions},
    })
}

fn operator_pod() -> Value {
    json!({
        "metadata": {"name": "operator-1", "labels": {"app.kubernetes.io/name": "sriov-operator"}},
        "spec": {"containers": [{"name": "operator", "ports": [{"name": "webhook", "containerPort": 6443}]}]},
        "status": {"conditions": [{"type": "Ready", "status": "True"}]},
    })
}

/// An installation without problems. The operator serves the operator webhook, and the injector is
/// disabled.
fn world() -> StatusObjects {
    let issuer = ca();
    let serving = serving_certificate(&issuer);
    let bundle = STANDARD.encode(issuer.certificate().to_pem());
    let path = format!("/validating-custom-resource/{}", "a".repeat(32));
    let configuration = |name: &str| {
        json!({
            "metadata": {"name": name},
            "webhooks": [{
                "failurePolicy": "Fail", "timeoutSeconds": 10,
                "clientConfig": {"caBundle": bundle, "service": {"namespace": "sriov", "path": path}},
            }],
        })
    };
    let ca_secret = json!({"metadata": {}, "data": {"ca.crt": bundle}});
    let serving = json!({"metadata": {}, "data": serving.to_secret(&Bundle::default())});
    StatusObjects {
        nodes: Readable::Read(BTreeMap::new()),
        budgets: denied(),
        webhook_test: None,
        replica_nodes: BTreeMap::new(),
        pools: Readable::Read(Vec::new()),
        misplaced: Vec::new(),
        cleanup_jobs: Vec::new(),
        supported_nics: Readable::Read(Some(object(json!({"data": {"a": "8086 158b 154c"}})))),
        held_nodes: Readable::Read(Vec::new()),
        missing_admission_policies: Readable::Read(Vec::new()),
        now: now(),
        namespace: "sriov".to_owned(),
        secret_names: SecretNames {
            operator: "operator-webhook-cert".to_owned(),
            injector: "network-resources-injector-cert".to_owned(),
        },
        config: Readable::Read(Some(object(config(&[condition("Ready", "True", "")])))),
        daemon_sets: Readable::Read(vec![
            daemon_set("sriov-network-config-daemon"),
            daemon_set("sriov-device-plugin"),
        ]),
        deployments: Readable::Read(vec![object(json!({
            "metadata": {"name": "op"},
            "spec": {
                "replicas": 2, "selector": {"matchLabels": {"app.kubernetes.io/name": "sriov-operator"}},
                "template": {"metadata": {"labels": {"app.kubernetes.io/name": "sriov-operator"}}},
            },
            "status": {"readyReplicas": 2},
        }))]),
        pods: Readable::Read(vec![object(operator_pod())]),
        network_policies: Readable::Read(vec![object(json!({
            "metadata": {},
            "spec": {"podSelector": {}, "ingress": [{"from": [{"ipBlock": {"cidr": "10.0.0.0/28"}}]}]},
        }))]),
        services: Readable::Read(vec![object(json!({
            "metadata": {"name": "operator-webhook-service"},
            "spec": {"selector": {"app.kubernetes.io/name": "sriov-operator"}},
        }))]),
        configurations: BTreeMap::from([
            (
                WebhookConfiguration::OperatorMutating,
                Readable::Read(Some(configuration("sriov-operator-webhook-config"))),
            ),
            (
                WebhookConfiguration::OperatorValidating,
                Readable::Read(Some(configuration("sriov-operator-webhook-config"))),
            ),
            (WebhookConfiguration::Injector, Readable::Read(None)),
        ]),
        secrets: BTreeMap::from([
            (
                "operator-webhook-cert".to_owned(),
                Readable::Read(Some(object(serving))),
            ),
            (
                "network-resources-injector-cert".to_owned(),
                Readable::Read(None),
            ),
            (
                CA_SECRET.to_owned(),
                Readable::Read(Some(object(ca_secret))),
            ),
        ]),
        lease: Readable::Read(Some(lease("operator-1_1_f", now()))),
        policies: Readable::Read(vec![
            policy("b", &json!(10)),
            policy("z", &json!(99)),
            policy("a", &json!(10)),
            policy("without", &Value::Null),
        ]),
        node_states: Readable::Read(vec![
            object(json!({"metadata": {"name": "bm-0"}, "status": {"syncStatus": "Succeeded"}})),
            object(json!({"metadata": {"name": "bm-1"}})),
        ]),
        networks: NetworkKind::ALL
            .map(|kind| (kind, Readable::Read(Vec::new())))
            .into(),
        nads: Readable::Read(Vec::new()),
        machine_pools: unknown_kind(),
        machine_configs: denied(),
        daemon_logs: BTreeMap::new(),
    }
}

fn network<T: DeserializeOwned>(name: &str, target: &str, conditions: &Value) -> T {
    object(json!({
        "metadata": {"name": name, "namespace": "sriov"},
        "spec": {"resourceName": "fast", "networkNamespace": target},
        "status": {"conditions": conditions},
    }))
}

/// Returns a node that offers a resource.
fn offering(resource: &str) -> Readable<BTreeMap<String, NodeSummary>> {
    let node = json!({"metadata": {}, "status": {"allocatable": {format!("example.com/{resource}"): "2"}}});
    Readable::Read([("bm-0".to_owned(), object(node))].into())
}

fn daemon_set<T: DeserializeOwned>(name: &str) -> T {
    object(json!({
        "metadata": {"name": name},
        "status": {
            "desiredNumberScheduled": 3, "numberReady": 3, "updatedNumberScheduled": 3,
            "currentNumberScheduled": 3, "numberMisscheduled": 0,
        },
    }))
}

fn policy<T: DeserializeOwned>(name: &str, priority: &Value) -> T {
    object(json!({
        "metadata": {"name": name},
        "spec": {
            "priority": priority, "resourceName": "r", "numVfs": 4,
            "nicSelector": {"pfNames": ["ens1f0#0-3"], "vendor": "8086"},
            "nodeSelector": {"node-role.kubernetes.io/worker": "", "zone": "a"},
        },
    }))
}

/// Returns a Lease, which has expired if its renewal is in the past.
fn lease(holder: &str, renewed: Timestamp) -> ObservedLease {
    let lease = json!({
        "metadata": {},
        "spec": {"holderIdentity": holder, "leaseDurationSeconds": 15, "renewTime": format!("{renewed:.6}")},
    });
    ObservedLease {
        lease: object(lease),
        is_held: !holder.is_empty() && renewed >= now(),
        stored_at: None,
    }
}

/// Returns the problems after a change. Each line has a problem and its remedy.
fn problems(change: impl FnOnce(&mut StatusObjects)) -> Vec<String> {
    let mut world = world();
    change(&mut world);
    let problems = StatusReport::new(&world).problems;
    problems
        .iter()
        .map(|problem| format!("{} -> {}", problem.what, problem.remedy))
        .collect()
}

/// Asserts that there is one problem, which says all of this.
fn one_problem(said: &[&str], change: impl FnOnce(&mut StatusObjects)) {
    let problems = problems(change);
    assert_eq!(problems.len(), 1, "{problems:#?}");
    for said in said {
        assert!(problems[0].contains(said), "{said} in {problems:#?}");
    }
}
