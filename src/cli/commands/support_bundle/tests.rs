//! Tests whole archives of a fake cluster.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::Read,
};

use clap::Parser;
use flate2::read::GzDecoder;
use http::{Request, Response, StatusCode};
use jiff::Timestamp;
use kube::{Client, client::Body};
use serde_json::{Value, json};

use super::{
    collect::{BundleContents, Collector},
    logs::{LoggingPod, choose},
};
use crate::{
    api::API_VERSION, cli::input::cluster::ConnectedCluster, settings::SecretNames,
    testing::fake_api::FakeApi,
};

const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
const LOG: &str = "starting with planted-in-env and planted-in-config
Authorization: Bearer planted-bearer
ERROR {\"password\": \"planted password\", \"proxy\": \"http://me:planted-url@proxy\"}
token eyJplanted.planted.planted
-----BEGIN PRIVATE KEY-----
planted
-----END PRIVATE KEY-----
the last line
";

fn daemon_pod(node: &str) -> Value {
    json!({
        "metadata": {"name": format!("daemon-{node}"), "namespace": "sriov", "labels": {"app": "sriov-network-config-daemon"}},
        "spec": {"nodeName": node, "containers": []},
        "status": {"containerStatuses": [{
            "name": "daemon", "image": "", "imageID": "", "ready": true, "restartCount": 1,
            "state": {"running": {}}, "lastState": {"terminated": {"exitCode": 1, "message": "planted-in-env"}},
        }]},
    })
}

/// Returns a cluster that has a value with `planted` in each place where users put secrets.
fn planted_cluster() -> FakeApi {
    let api = FakeApi::default();
    let put = |path: &str, mut object: Value| {
        object["metadata"]["annotations"]["example.com/note"] = "planted-annotation".into();
        object["metadata"]["annotations"][LAST_APPLIED] = object.to_string().into();
        api.put(path, object);
    };
    let named = |name: &str| json!({"name": name, "namespace": "sriov"});
    let containers = json!([{
        "name": "daemon",
        "env": [{"name": "ANY", "value": "planted-in-env"}, {"name": "RESOURCE_PREFIX", "value": "kept.example.com"}],
        "args": ["--token=planted-flag", "--password", "planted-argument", "--kept-flag"],
        "livenessProbe": {"httpGet": {"port": 1, "httpHeaders": [{"name": "X", "value": "planted-header"}]}},
    }]);
    let mut pod = daemon_pod("a");
    pod["spec"]["containers"] = containers;
    let template = json!({"metadata": pod["metadata"], "spec": pod["spec"]});
    put("/api/v1/namespaces/sriov/pods", pod);
    let mut foreign = daemon_pod("planted");
    foreign["metadata"]["labels"] = json!({"app": "database"});
    put("/api/v1/namespaces/sriov/pods", foreign);
    for plural in ["daemonsets", "deployments"] {
        let spec = json!({"selector": {}, "template": template});
        let workload = json!({"metadata": named("sriov-network-config-daemon"), "spec": spec});
        put(
            &format!("/apis/apps/v1/namespaces/sriov/{plural}"),
            workload,
        );
    }
    let secret =
        json!({"metadata": named("operator-webhook-cert"), "data": {"tls.key": "planted0"}});
    put("/api/v1/namespaces/sriov/secrets", secret);
    put("/api/v1/nodes", json!({"metadata": {"name": "a"}}));
    let event =
        json!({"metadata": named("e"), "message": "failed with planted-in-env, token=planted"});
    put("/api/v1/namespaces/sriov/events", event);
    for (name, annotations, key) in [
        ("vpn", json!({}), "planted-key"),
        (
            "own",
            json!({crate::api::annotations::OWNER_ANNOTATION: "SriovNetwork/sriov/own"}),
            "kept-config",
        ),
    ] {
        let metadata = json!({"name": name, "namespace": "tenant", "annotations": annotations});
        let spec = json!({"config": json!({"psk2": key}).to_string()});
        put(
            "/apis/k8s.cni.cncf.io/v1/network-attachment-definitions",
            json!({"metadata": metadata, "spec": spec}),
        );
    }
    let config = json!({"logLevel": 1, "configDaemonEnvVars": {"ANY": "planted-in-config"}});
    let ipam = r#"{"type": "whereabouts", "etcd_password": "planted-ipam"}"#;
    for (kind, plural, spec) in [
        ("SriovOperatorConfig", "sriovoperatorconfigs", config),
        (
            "SriovNetwork",
            "sriovnetworks",
            json!({"resourceName": "r", "ipam": ipam}),
        ),
    ] {
        let object = json!({"apiVersion": API_VERSION, "kind": kind, "metadata": named("default"), "spec": spec});
        put(&format!("/apis/{API_VERSION}/{plural}"), object);
    }
    api
}

/// Returns the summary and the entries of a bundle. Each pod has the log [`LOG`].
async fn bundle(api: &FakeApi) -> (BundleContents, BTreeMap<String, String>) {
    #[derive(Parser)]
    struct Defaults {
        #[command(flatten)]
        names: SecretNames,
    }
    let inner = api.client();
    let service = tower::service_fn(move |request: Request<Body>| {
        let inner = inner.clone();
        async move {
            if request.uri().path().ends_with("/log") {
                return Ok(Response::new(Body::from(LOG.as_bytes().to_vec())));
            }
            inner.send(request).await
        }
    });
    let cluster = ConnectedCluster {
        client: Client::new(service, "default"),
        namespace: "sriov".to_owned(),
    };
    let mut bytes = Vec::new();
    let names = Defaults::parse_from(["bundle"]).names;
    let collector = Collector::new(&cluster, &mut bytes, Timestamp::UNIX_EPOCH);
    let contents = Box::pin(collector.collect(&names, &[])).await.unwrap();
    let mut archive = tar::Archive::new(GzDecoder::new(bytes.as_slice()));
    let entries = archive.entries().unwrap().map(|entry| {
        let mut entry = entry.unwrap();
        let mut text = String::new();
        entry.read_to_string(&mut text).unwrap();
        let path = entry.path().unwrap();
        let name = path.strip_prefix("sriov-support").unwrap();
        (name.display().to_string(), text)
    });
    (contents, entries.collect())
}

#[tokio::test]
async fn no_planted_secret_reaches_the_archive() {
    let (contents, entries) = bundle(&planted_cluster()).await;
    assert_eq!(contents.entries.len(), entries.len());
    for (name, text) in &entries {
        assert!(
            !format!("{name}{text}").contains("planted"),
            "{name}: {text}"
        );
    }
    for (name, kept) in [
        ("logs/daemon-a/daemon.log", "the last line"),
        ("logs/daemon-a/daemon.previous.log", "starting with"),
        ("objects/pods.json", "kept.example.com"),
        ("objects/deployments.json", "--kept-flag"),
        ("events/namespace.json", "failed with"),
        ("cluster-state.json", "kept-config"),
        ("cluster-state.json", "vpn"),
        ("status.txt", "operator-webhook-cert"),
    ] {
        assert!(entries[name].contains(kept), "{name}: {}", entries[name]);
    }
    let state: Value = serde_json::from_str(&entries["cluster-state.json"]).unwrap();
    assert_eq!(state["kind"], "List");
    let find = |kind: &str| {
        state["items"]
            .as_array()
            .unwrap()
            .iter()
            .find(|item| item["kind"] == kind)
            .unwrap()
    };
    let parse = |text: &Value| serde_json::from_str::<Value>(text.as_str().unwrap()).unwrap();
    let applied = parse(&find("SriovOperatorConfig")["metadata"]["annotations"][LAST_APPLIED]);
    assert_eq!(applied["spec"]["logLevel"], 1);
    let ipam = parse(&find("SriovNetwork")["spec"]["ipam"]);
    assert_eq!(ipam["type"], "whereabouts");
    assert_eq!(find("Node")["metadata"]["name"], "a");
}

#[tokio::test]
async fn the_archive_lists_what_it_lacks() {
    let api = planted_cluster();
    api.fail("/v1/nodes", Some(StatusCode::FORBIDDEN));
    let (contents, entries) = bundle(&api).await;
    let missing = "you have no permission to list nodes";
    assert!(contents.not_read.contains(missing), "{contents:?}");
    assert!(entries["summary.json"].contains(missing));
    assert!(entries["cluster-state.json"].contains("SriovNetwork"));
}

#[test]
fn a_large_cluster_gives_the_logs_of_few_nodes() {
    let pods: Vec<LoggingPod> = (0..5000)
        .map(|number| daemon_pod(&format!("n{number}")))
        .map(|pod| LoggingPod::new(&serde_json::from_value(pod).unwrap()))
        .collect();
    let troubled = BTreeSet::from(["n4321".to_owned()]);
    let (logs, omitted) = choose(&pods, &[], &troubled);
    assert_eq!(logs.len(), 20);
    assert!(logs.iter().any(|log| log.path().contains("n4321")));
    assert_eq!(omitted, ["the logs of 4990 nodes, which --nodes can name"]);
    let (logs, omitted) = choose(&pods, &["n7".to_owned(), "typo".to_owned()], &troubled);
    assert_eq!(logs[0].path(), "logs/daemon-n7/daemon.log");
    assert_eq!(logs.len(), 2);
    assert_eq!(omitted[0], "no component has a log on node typo");
}
