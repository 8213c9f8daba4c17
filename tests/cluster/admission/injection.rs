//! The injector on a running cluster: a second injector, many pods while the API server is slow,
//! changes of `nri-control-switches` under load, and the match condition. `src/rules/inject` has
//! the tests of the injection itself.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures::{StreamExt as _, TryStreamExt as _};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::support::NAMESPACE;
use crate::support::kinds::{CONFIG_MAP, EVENT, MUTATING, text};
use crate::support::operator::Operator;
use crate::support::scene::Scene;
use crate::support::user::{Answer, DeniedBy, User};
use crate::support::wait::{Delays, eventually};
use crate::support::world;

const CONTROL_SWITCHES: &str = "nri-control-switches";
const INJECTOR: &str = "network-resources-injector-config";
const DEFAULT_NETWORK: &str = "v1.multus-cni.io/default-network";
const PATIENCE: Duration = Duration::from_secs(20);

/// Creates a pod without networks.
pub(super) fn plain(name: &str) -> Value {
    let mut pod = world::pod(name, "");
    pod["metadata"]["annotations"] = json!({ "team": "net" });
    pod
}

pub(super) fn labeled(name: &str, label: &str, value: &str) -> Value {
    let mut pod = plain(name);
    pod["metadata"]["labels"] = json!({ label: value });
    pod
}

/// Returns the number of fast NICs that the first container requests.
pub(super) fn fast_nics(pod: &Value) -> &str {
    text(
        pod,
        "/spec/containers/0/resources/requests/openshift.io~1fast_nics",
    )
}

/// Returns the content of the ConfigMap with these features, and with injections of networks by
/// label.
pub(super) fn control_switches(features: &Value, injections: &[(&str, &str)]) -> Value {
    let injections: serde_json::Map<String, Value> = injections
        .iter()
        .map(|(label, networks)| {
            let value = json!({ "k8s.v1.cni.cncf.io/networks": networks });
            let entry = json!({ "op": "add", "path": "/metadata/annotations", "value": value });
            ((*label).to_owned(), entry)
        })
        .collect();
    json!({ "features": features, "user-defined-injections": injections })
}

pub(super) async fn set_control_switches(admin: &User, control_switches: &Value) -> Result<()> {
    let data = json!({ "data": { "config.json": control_switches.to_string() } });
    admin
        .merge(CONFIG_MAP, CONTROL_SWITCHES, &data)
        .await
        .map(drop)
}

#[tokio::test]
async fn a_second_injector_changes_nothing() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let mut asking = world::pod("asking", "fast,fast");
    let asked = json!({ "openshift.io/fast_nics": "1" });
    asking["spec"]["containers"][0]["resources"] = json!({ "requests": asked, "limits": asked });
    let pods = [world::pod("app", "fast,fast"), asking.clone()];
    for (features, expected) in [
        (json!({}), ["2", "2"]),
        (json!({ "enableHonorExistingResources": true }), ["2", "3"]),
    ] {
        admin.delete(MUTATING, "a-second-injector").await?;
        set_control_switches(admin, &control_switches(&features, &[])).await?;
        // Only the count of this pod shows that the feature applies, but the feature changes both
        // pods.
        eventually(PATIENCE, "the feature", async || {
            let pod = admin.ask_create(&asking).await?.object()?;
            ensure!(
                fast_nics(&pod) == expected[1],
                "{}",
                pod["spec"]["containers"]
            );
            Ok(())
        })
        .await?;
        let mut once = Vec::new();
        for (pod, count) in pods.iter().zip(expected) {
            let pod = admin.ask_create(pod).await?.object()?;
            ensure!(fast_nics(&pod) == count, "{}", pod["spec"]["containers"]);
            once.push(comparable(pod));
        }

        let mut second = admin.must_get(MUTATING, INJECTOR).await?;
        second["metadata"] = json!({ "name": "a-second-injector" });
        second["webhooks"][0]["name"] = "second.injector.example.com".into();
        admin.create(&second).await?;
        // The API server needs a moment to call the second injector. The result is the same before
        // and after.
        for _ in 0..20 {
            for (pod, once) in pods.iter().zip(&once) {
                let twice = comparable(admin.ask_create(pod).await?.object()?);
                ensure!(
                    twice == *once,
                    "the second injector changed {once} to {twice}"
                );
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
    Ok(())
}

#[tokio::test]
async fn an_annotation_names_the_container_for_the_devices() -> Result<()> {
    let scene = Scene::registered().await?;
    let mut pod = world::pod("app", "fast");
    let mut second = pod["spec"]["containers"][0].clone();
    second["name"] = "second".into();
    let first = pod["spec"]["containers"][0].take();
    pod["spec"]["containers"] = json!([first, second]);
    let annotation = "sriovnetwork.openshift.io/network-resources-container";
    pod["metadata"]["annotations"][annotation] = "second".into();
    let admitted = scene.admin().ask_create(&pod).await?.object()?;
    let requests = "/spec/containers/1/resources/requests/openshift.io~1fast_nics";
    ensure!(
        text(&admitted, requests) == "1" && fast_nics(&admitted).is_empty(),
        "{}",
        admitted["spec"]["containers"]
    );
    pod["metadata"]["annotations"][annotation] = "third".into();
    let denied = scene.admin().ask_create(&pod).await?;
    ensure!(
        denied.message().contains("must be one of the containers"),
        "{denied:?}"
    );
    Ok(())
}

/// Returns a pod without the fields that differ between two pods.
fn comparable(mut pod: Value) -> Value {
    for field in ["uid", "creationTimestamp", "managedFields"] {
        if let Some(metadata) = pod["metadata"].as_object_mut() {
            metadata.remove(field);
        }
    }
    pod
}

#[tokio::test]
async fn many_new_pods_cause_no_request_to_a_slow_api_server() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let slowness = Slowness::before(&scene).await?;
    let mut slowed = slowness.operator(&scene).await?;
    scene.operator.stop().await?;
    slowed.start()?;
    slowed.ready().await?;
    let admin = scene.admin();
    // Until the Service leads to the replica, the API server does not call it.
    eventually(PATIENCE, "the injector", async || {
        let stored = admin.ask_create(&world::pod("first", "fast")).await?;
        ensure!(
            fast_nics(&stored.object()?) == "1",
            "the API server does not call the injector yet"
        );
        Ok(())
    })
    .await?;
    slowness.begin();

    // The caches have listed the networks at the start. Only a pod causes another read.
    let reads = || -> Result<usize> {
        let calls = scene.cluster.calls()?;
        let reads = calls.iter().filter(|call| {
            call.verb != "watch" && call.uri.contains("network-attachment-definitions")
        });
        Ok(reads.count())
    };
    let before = reads()?;
    let pods = (0..500).map(|number| world::pod(&format!("app-{number}"), "fast,fast"));
    futures::stream::iter(pods)
        .map(async |pod| {
            let stored = admin.ask_create(&pod).await?.object()?;
            ensure!(
                fast_nics(&stored) == "2",
                "the pod requests {} devices",
                fast_nics(&stored)
            );
            Ok(())
        })
        .buffer_unordered(100)
        .try_collect::<()>()
        .await
        .with_context(|| slowed.log(20))?;
    ensure!(reads()? == before, "networks were read");

    // Pods that select a missing network at the same time share their lists. Each pod gets a
    // response.
    let pods = (0..50).map(|number| world::pod(&format!("lost-{number}"), "missing"));
    futures::stream::iter(pods)
        .map(async |pod| {
            let answer = admin.ask_create(&pod).await?;
            ensure!(
                answer.denied_by() == Some(DeniedBy::Webhook)
                    && answer.message().contains("missing"),
                "{}",
                answer.message()
            );
            Ok(())
        })
        .buffer_unordered(50)
        .try_collect::<()>()
        .await?;
    eventually(PATIENCE, "a few lists", async || {
        let lists = reads()? - before;
        ensure!((1..25).contains(&lists), "{lists} lists for 50 pods");
        Ok(())
    })
    .await?;
    slowed.stop().await.map(drop)
}

/// A proxy between an operator and the API server, which delays each request by half a second after
/// `begin`.
struct Slowness {
    address: SocketAddr,
    slow: Arc<AtomicBool>,
    _tasks: JoinSet<()>,
    directory: tempfile::TempDir,
}

impl Slowness {
    async fn before(scene: &Scene) -> Result<Self> {
        let config: Value =
            serde_json::from_str(&std::fs::read_to_string(scene.cluster.admin_kubeconfig())?)?;
        let server = text(&config, "/clusters/0/cluster/server");
        let server: SocketAddr = server.trim_start_matches("https://").parse()?;
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let slow = Arc::new(AtomicBool::new(false));
        let mut tasks = JoinSet::new();
        let is_slow = Arc::clone(&slow);
        tasks.spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(relay(client, server, Arc::clone(&is_slow)));
            }
        });
        Ok(Self {
            address,
            slow,
            _tasks: tasks,
            directory: tempfile::tempdir()?,
        })
    }

    /// Returns a replica behind the proxy that is not started.
    async fn operator(&self, scene: &Scene) -> Result<Operator> {
        let kubeconfig = std::fs::read_to_string(scene.cluster.admin_kubeconfig())?;
        let mut config: Value = serde_json::from_str(&kubeconfig)?;
        config["clusters"][0]["cluster"]["server"] = format!("https://{}", self.address).into();
        let address = scene.replica(2).await?.pod().ip;
        Operator::new(
            scene.admin(),
            &config.to_string(),
            self.directory.path(),
            address,
        )
        .await
    }

    fn begin(&self) {
        self.slow.store(true, Ordering::Relaxed);
    }
}

async fn relay(client: TcpStream, server: SocketAddr, slow: Arc<AtomicBool>) {
    let Ok(server) = TcpStream::connect(server).await else {
        return;
    };
    let (mut from_client, mut to_client) = client.into_split();
    let (mut from_server, mut to_server) = server.into_split();
    let requests = async move {
        let mut buffer = vec![0; 64 * 1024];
        while let Ok(read @ 1..) = from_client.read(&mut buffer).await {
            if slow.load(Ordering::Relaxed) {
                tokio::time::sleep(Duration::from_millis(500)).await;
            }
            if to_server.write_all(&buffer[..read]).await.is_err() {
                return;
            }
        }
    };
    // Either side may close the connection.
    tokio::select! {
        () = requests => {}
        _ = tokio::io::copy(&mut from_server, &mut to_client) => {}
    }
}

#[tokio::test]
async fn changes_of_the_control_switches_apply_under_load() -> Result<()> {
    change_control_switches().await.map(drop)
}

/// Changes the control switches under load, and waits until each change applies.
pub(crate) async fn change_control_switches() -> Result<Delays> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let load = Load::start(admin);
    let mut delays = Delays::default();
    let mut becomes = async |what: &str, pod: Value, count: &str| {
        let is_injected = async || {
            let pod = admin.ask_create(&pod).await?.object()?;
            ensure!(
                fast_nics(&pod) == count,
                "the pod requests {} devices",
                fast_nics(&pod)
            );
            Ok(())
        };
        delays.measure(what, is_injected).await
    };
    let by_label = || labeled("labeled", "fast-lane", "true");

    set_control_switches(
        admin,
        &control_switches(&json!({}), &[("fast-lane", "fast,fast")]),
    )
    .await?;
    becomes("an injection", by_label(), "2").await?;

    // An invalid entry is recorded as an Event, and the other entries apply.
    let mut some_bad = control_switches(
        &json!({ "enableHonorExistingResources": "yes" }),
        &[("fast-lane", "fast,fast,fast")],
    );
    some_bad["user-defined-injections"]["bad-lane"] = json!({ "op": "remove" });
    set_control_switches(admin, &some_bad).await?;
    becomes("the valid entry", by_label(), "3").await?;
    eventually(PATIENCE, "Events about the invalid entries", async || {
        let events = admin.list(EVENT).await?;
        for name in ["bad-lane", "enableHonorExistingResources"] {
            let found = events.iter().any(|event| {
                event["reason"] == "InvalidSwitches" && text(event, "/message").contains(name)
            });
            ensure!(found, "none names {name}");
        }
        Ok(())
    })
    .await?;

    set_control_switches(admin, &control_switches(&json!({}), &[])).await?;
    becomes("an injection that is deleted", by_label(), "").await?;

    let mut asking = world::pod("asking", "fast");
    let one = json!({ "openshift.io/fast_nics": "1" });
    asking["spec"]["containers"][0]["resources"] = json!({ "requests": one, "limits": one });
    let honor = json!({ "enableHonorExistingResources": true });
    set_control_switches(admin, &control_switches(&honor, &[("fast-lane", "fast")])).await?;
    becomes("a feature", asking.clone(), "2").await?;

    // If the ConfigMap is deleted, its content no longer applies, although the operator creates it
    // again.
    admin.delete(CONFIG_MAP, CONTROL_SWITCHES).await?;
    becomes("the start-up value", asking, "1").await?;
    becomes("an injection that is deleted", by_label(), "").await?;
    eventually(PATIENCE, "the ConfigMap to exist again", async || {
        admin
            .must_get(CONFIG_MAP, &format!("{NAMESPACE}/{CONTROL_SWITCHES}"))
            .await
    })
    .await?;
    load.end().await?;
    Ok(delays)
}

/// A load of pods that the ConfigMap does not affect.
struct Load {
    tasks: JoinSet<Result<()>>,
    asked: Arc<AtomicUsize>,
    over: Arc<AtomicBool>,
}

impl Load {
    fn start(admin: &User) -> Self {
        let (asked, over) = (Arc::default(), Arc::new(AtomicBool::new(false)));
        let mut tasks = JoinSet::new();
        for number in 0..4 {
            let (admin, asked, over) = (
                admin.clone(),
                Arc::<AtomicUsize>::clone(&asked),
                Arc::clone(&over),
            );
            tasks.spawn(async move {
                let pod = world::pod(&format!("load-{number}"), "fast");
                while !over.load(Ordering::Relaxed) {
                    let pod = admin.ask_create(&pod).await?.object()?;
                    ensure!(
                        fast_nics(&pod) == "1",
                        "the pod requests {} devices",
                        fast_nics(&pod)
                    );
                    asked.fetch_add(1, Ordering::Relaxed);
                }
                Ok(())
            });
        }
        Self { tasks, asked, over }
    }

    async fn end(mut self) -> Result<()> {
        self.over.store(true, Ordering::Relaxed);
        while let Some(task) = self.tasks.join_next().await {
            task??;
        }
        ensure!(
            self.asked.load(Ordering::Relaxed) > 0,
            "no pod was created during the changes"
        );
        Ok(())
    }
}

#[tokio::test]
async fn with_the_feature_gate_other_pods_do_not_depend_on_the_injector() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let gate = json!({ "featureGates": { "resourceInjectorMatchCondition": true } });
    scene.reconfigure(&gate).await?;
    let admin = scene.cluster.admin().clone();
    let label = "example.com/fast-lane";
    set_control_switches(
        &admin,
        &control_switches(&json!({}), &[(label, "fast"), ("other", "fast")]),
    )
    .await?;
    eventually(PATIENCE, "the condition with the labels", async || {
        let registered = admin.must_get(MUTATING, INJECTOR).await?;
        let condition = text(&registered, "/webhooks/0/matchConditions/0/expression").to_owned();
        ensure!(
            condition.contains(label),
            "the match condition is {condition}"
        );
        Ok(())
    })
    .await?;
    scene.is_ready().await?;

    let mut by_default_network = plain("by-default-network");
    by_default_network["metadata"]["annotations"][DEFAULT_NETWORK] = "default/fast".into();
    let concerned = [
        world::pod("by-networks", "fast"),
        by_default_network,
        labeled("by-label", label, "True"),
        labeled("by-other-label", "other", "true"),
    ];
    let mut bare = plain("bare");
    bare["metadata"] = json!({ "name": "bare", "namespace": "default" });
    let mut of_the_system = world::pod("system", "fast");
    of_the_system["metadata"]["namespace"] = "kube-system".into();
    let others = [
        plain("plain"),
        bare,
        labeled("not-true", label, "false"),
        labeled("unknown-label", "fast-lane", "true"),
        of_the_system,
    ];
    for pod in &concerned {
        eventually(PATIENCE, "the injection", async || {
            let pod = admin.ask_create(pod).await?.object()?;
            ensure!(fast_nics(&pod) == "1", "{}", pod["metadata"]);
            Ok(())
        })
        .await?;
    }

    scene.operator.stop().await?;
    for pod in &others {
        let stored = admin.ask_create(pod).await?.object()?;
        ensure!(fast_nics(&stored).is_empty(), "{}", stored["metadata"]);
    }
    for pod in &concerned {
        let answer: Answer = admin.ask_create(pod).await?;
        ensure!(
            answer.denied_by() == Some(DeniedBy::Failure),
            "{}: {} {}",
            pod["metadata"],
            answer.code,
            answer.message()
        );
    }
    Ok(())
}
