//! The API server of the unit tests and of the simulation answers as the real one does.

#[allow(
    dead_code,
    unused_imports,
    reason = "the unit tests use the other parts"
)]
#[allow(clippy::unwrap_used, reason = "the server is part of a test")]
#[path = "../../src/testing/fake_api/mod.rs"]
mod server;

/// The clock of [`server`].
mod time {
    pub(super) fn now() -> jiff::Timestamp {
        jiff::Timestamp::now()
    }
}

use anyhow::{Context, Result, ensure};
use futures::{AsyncBufReadExt as _, StreamExt as _, TryStreamExt as _};
use http::{Method, Request};
use kube::{
    Client, Config,
    config::{KubeConfigOptions, Kubeconfig},
};
use serde_json::{Value, json};

use crate::support::{
    kinds::text,
    scene::{PATIENCE, Scene},
    user::User,
};

const POOLS: &str = "/apis/sriovnetwork.openshift.io/v1/namespaces/default/sriovnetworkpoolconfigs";
const PODS: &str = "/api/v1/namespaces/default/pods";
const JSON: &str = "application/json";

/// The real and the fake API server.
struct BothServers([ComparedServer; 2]);

struct ComparedServer {
    user: User,
    /// The version of the last object that a write has returned.
    version: Value,
}

impl ComparedServer {
    /// Sends a request, and returns the parts of the answer that both servers must have.
    async fn send(
        &mut self,
        method: Method,
        path: &str,
        type_: &str,
        body: &Value,
    ) -> Result<Value> {
        let mut body = body.clone();
        if let Some(version) = body
            .pointer_mut("/metadata/resourceVersion")
            .filter(|it| *it == "last")
        {
            *version = self.version.clone();
        }
        let body = (!body.is_null()).then_some(&body);
        let answer = self.user.call(method.clone(), path, type_, body).await?;
        let (code, object) = (answer.code, &answer.body);
        if !answer.allowed() {
            let missing = (code == 404).then(|| &object["details"]["name"]);
            return Ok(json!({ "code": code, "reason": object["reason"], "missing": missing }));
        }
        if let Some(items) = object["items"].as_array() {
            let names: Vec<&str> = items
                .iter()
                .map(|item| text(item, "/metadata/name"))
                .collect();
            return Ok(
                json!({ "names": names, "hasMore": !text(object, "/metadata/continue").is_empty() }),
            );
        }
        // The real server adds many defaults to a pod.
        if path.starts_with("/api/") || object["kind"] != "SriovNetworkPoolConfig" {
            return Ok(
                json!({ "code": code, "grace": object["metadata"]["deletionGracePeriodSeconds"] }),
            );
        }
        let mut summary = summarize(object);
        summary["code"] = code.into();
        if !path.contains("dryRun") {
            let version = object["metadata"]["resourceVersion"].clone();
            summary["hasNewVersion"] =
                (std::mem::replace(&mut self.version, version) != self.version).into();
        }
        Ok(summary)
    }

    /// Returns the types and the names of the first events of a watch.
    async fn watch(&self, path: &str, count: usize) -> Result<Vec<String>> {
        let stream = self
            .user
            .client()
            .request_stream(Request::get(path).body(Vec::new())?)
            .await?;
        let lines = stream.lines().take(count).try_collect::<Vec<_>>();
        let lines = tokio::time::timeout(PATIENCE, lines)
            .await
            .context("events are missing")??;
        let events = lines.iter().map(|line| {
            let event: Value = line.parse()?;
            Ok(format!(
                "{} {}",
                text(&event, "/type"),
                text(&event, "/object/metadata/name")
            ))
        });
        events.collect()
    }
}

fn summarize(object: &Value) -> Value {
    let metadata = &object["metadata"];
    let entries = metadata["managedFields"].as_array().into_iter().flatten();
    let mut managers: Vec<String> = entries
        .map(|entry| {
            let conditions = entry["fieldsV1"]["f:status"]["f:conditions"].as_object();
            let owned: Vec<&String> = conditions.into_iter().flat_map(|it| it.keys()).collect();
            let [manager, operation, subresource] =
                ["manager", "operation", "subresource"].map(|field| &entry[field]);
            format!(
                "{manager} {operation} {subresource} {owned:?} {}",
                entry["time"].is_string()
            )
        })
        .collect();
    managers.sort();
    let set =
        ["uid", "creationTimestamp", "deletionTimestamp"].map(|field| metadata[field].is_string());
    json!({
        "generation": metadata["generation"], "labels": metadata["labels"], "finalizers": metadata["finalizers"],
        "set": set, "managers": managers, "spec": object["spec"], "status": object["status"],
    })
}

impl BothServers {
    /// Sends a request to both servers. Fails unless their answers are equal and have this code.
    async fn compare(&mut self, code: u16, verb: &str, path: &str, body: Value) -> Result<()> {
        let (method, type_) = match verb {
            "apply" => (Method::PATCH, "application/apply-patch+yaml"),
            "merge" => (Method::PATCH, "application/merge-patch+json"),
            "patch" => (Method::PATCH, "application/json-patch+json"),
            verb => (verb.parse()?, JSON),
        };
        let [real, fake] = &mut self.0;
        let real = real.send(method.clone(), path, type_, &body).await?;
        let fake = fake.send(method, path, type_, &body).await?;
        ensure!(
            real == fake,
            "{verb} {path} {body}:\nreal: {real}\nfake: {fake}"
        );
        ensure!(
            real.get("code").is_none_or(|it| it == code),
            "{verb} {path} {body}: {real}"
        );
        Ok(())
    }
}

fn pool(parts: &Value) -> Value {
    let mut pool = json!({ "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovNetworkPoolConfig", "metadata": { "name": "a" } });
    json_patch::merge(&mut pool, parts);
    pool
}

fn conditions(conditions: &[(&str, &str)]) -> Value {
    let condition = |(type_, status): &(&str, &str)| json!({ "type": type_, "status": status, "reason": "Any", "message": "", "lastTransitionTime": "2030-01-01T00:00:00Z" });
    pool(
        &json!({ "status": { "conditions": conditions.iter().map(condition).collect::<Value>() } }),
    )
}

async fn compare_writes(both: &mut BothServers) -> Result<()> {
    let as_ = |manager: &str| format!("{POOLS}/a?fieldManager={manager}");
    let status_as = |manager: &str| format!("{POOLS}/a/status?force=true&fieldManager={manager}");
    let spec = |count: u8| pool(&json!({ "spec": { "maxUnavailable": count } }));
    let metadata = |metadata: Value| json!({ "metadata": metadata });
    let steps = [
        (404, "merge", as_("one"), spec(1)),
        (
            404,
            "apply",
            status_as("one"),
            conditions(&[("Ready", "True")]),
        ),
        (201, "apply", as_("one") + "&dryRun=All", spec(1)),
        (404, "GET", format!("{POOLS}/a"), Value::Null),
        (201, "apply", as_("one"), spec(1)),
        (409, "POST", POOLS.to_owned(), spec(1)),
        (200, "apply", as_("one"), spec(1)),
        (409, "apply", as_("two"), spec(2)),
        (200, "apply", as_("two") + "&force=true", spec(2)),
        (
            200,
            "merge",
            as_("three"),
            metadata(json!({ "labels": { "x": "y" }, "resourceVersion": "last" })),
        ),
        (
            200,
            "merge",
            as_("three"),
            metadata(json!({ "labels": { "x": "y" } })),
        ),
        (
            409,
            "merge",
            as_("three"),
            metadata(json!({ "labels": { "x": "z" }, "resourceVersion": "1" })),
        ),
        (
            200,
            "merge",
            as_("three"),
            metadata(json!({ "labels": { "x": null } })),
        ),
        // Only the subresource changes the status, and each manager has its own conditions.
        (200, "merge", as_("three"), conditions(&[("Ready", "True")])),
        (
            200,
            "apply",
            status_as("one"),
            conditions(&[("Degraded", "True"), ("Ready", "True")]),
        ),
        (
            200,
            "apply",
            status_as("two"),
            conditions(&[("Stalled", "True")]),
        ),
        (
            200,
            "apply",
            status_as("one"),
            conditions(&[("Ready", "False")]),
        ),
        (
            200,
            "apply",
            status_as("one"),
            conditions(&[("Ready", "False")]),
        ),
        (
            200,
            "merge",
            format!("{POOLS}/a/status?fieldManager=three"),
            json!({ "spec": { "maxUnavailable": 9 }, "status": { "readyNodeCount": 1 } }),
        ),
        (
            422,
            "patch",
            as_("three"),
            json!([{ "op": "test", "path": "/spec/maxUnavailable", "value": 7 }]),
        ),
        (
            200,
            "patch",
            as_("three"),
            json!([{ "op": "add", "path": "/metadata/finalizers", "value": ["example.com/a"] }]),
        ),
        (
            409,
            "DELETE",
            format!("{POOLS}/a"),
            json!({ "preconditions": { "uid": "other" } }),
        ),
        (200, "DELETE", format!("{POOLS}/a"), Value::Null),
    ];
    for (code, verb, path, body) in steps {
        both.compare(code, verb, &path, body).await?;
    }
    compare_end_of_deletion(both).await
}

async fn compare_end_of_deletion(both: &mut BothServers) -> Result<()> {
    for server in &both.0 {
        let patch = json!({ "metadata": { "finalizers": null } });
        server
            .user
            .call(
                Method::PATCH,
                &format!("{POOLS}/a?fieldManager=three"),
                "application/merge-patch+json",
                Some(&patch),
            )
            .await?
            .object()?;
    }
    both.compare(404, "GET", &format!("{POOLS}/a"), Value::Null)
        .await
}

async fn compare_pods(both: &mut BothServers) -> Result<()> {
    let mut watches = Vec::new();
    for server in &both.0 {
        let list = server
            .user
            .call(Method::GET, PODS, JSON, None)
            .await?
            .object()?;
        let version = text(&list, "/metadata/resourceVersion");
        watches.push(format!(
            "/api/v1/pods?watch=true&labelSelector=app%3Dx&resourceVersion={version}"
        ));
    }
    for (name, app, node) in [("a", "x", "one"), ("b", "y", "one"), ("c", "x", "")] {
        let pod = json!({
            "apiVersion": "v1", "kind": "Pod", "metadata": { "name": name, "labels": { "app": app } },
            "spec": { "nodeName": (!node.is_empty()).then_some(node), "containers": [{ "name": "app", "image": "app" }] },
        });
        both.compare(201, "POST", PODS, pod).await?;
        // The real server evicts a pending pod in spite of a budget.
        let running = json!({ "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] } });
        both.compare(200, "merge", &format!("{PODS}/{name}/status"), running)
            .await?;
    }
    for query in [
        "limit=2",
        "labelSelector=app%3Dx",
        "labelSelector=app+in+(y,z),!other",
        "labelSelector=app!%3Dx,app",
        "fieldSelector=spec.nodeName%3Done,metadata.name!%3Da",
        "fieldSelector=spec.nodeName%3D",
    ] {
        both.compare(200, "GET", &format!("{PODS}?{query}"), Value::Null)
            .await?;
    }
    let budget = json!({
        "apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": { "name": "y" },
        "spec": { "maxUnavailable": 0, "selector": { "matchLabels": { "app": "y" } } },
    });
    let budgets = "/apis/policy/v1/namespaces/default/poddisruptionbudgets";
    let observed = json!({ "status": { "observedGeneration": 1, "disruptionsAllowed": 0 } });
    let eviction = |name: &str| json!({ "apiVersion": "policy/v1", "kind": "Eviction", "metadata": { "name": name } });
    let relabel = |app: &str| json!({ "metadata": { "labels": { "app": app } } });
    let steps = [
        (201, "POST", budgets.to_owned(), budget),
        (200, "merge", format!("{budgets}/y/status"), observed),
        (429, "POST", format!("{PODS}/b/eviction"), eviction("b")),
        (201, "POST", format!("{PODS}/a/eviction"), eviction("a")),
        (404, "POST", format!("{PODS}/d/eviction"), eviction("d")),
        (200, "GET", format!("{PODS}/a"), Value::Null),
        (200, "merge", format!("{PODS}/b"), relabel("x")),
        (200, "merge", format!("{PODS}/c"), relabel("y")),
        (200, "DELETE", format!("{PODS}/b"), Value::Null),
    ];
    for (code, verb, path, body) in steps {
        both.compare(code, verb, &path, body).await?;
    }
    let [real, fake] = &both.0;
    // The real server also writes a condition of an evicted pod.
    let (mut real, fake) = (
        real.watch(&watches[0], 9).await?,
        fake.watch(&watches[1], 8).await?,
    );
    real.dedup();
    ensure!(real == fake, "real: {real:?}\nfake: {fake:?}");
    Ok(())
}

#[tokio::test]
async fn both_servers_give_the_same_answers() -> Result<()> {
    let scene = Scene::empty().await?;
    let kubeconfig = Kubeconfig::read_from(scene.cluster.admin_kubeconfig())?;
    let mut config =
        Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await?;
    // The client would repeat an eviction that a budget denies.
    config.default_retry = false;
    let users = [
        User::new(Client::try_from(config)?),
        User::new(server::FakeApi::default().client()),
    ];
    let mut both = BothServers(users.map(|user| ComparedServer {
        user,
        version: Value::Null,
    }));
    compare_writes(&mut both).await?;
    compare_pods(&mut both).await
}
