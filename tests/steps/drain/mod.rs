//! The nodes, pods and waits of the tests of drains.

pub(crate) mod configured;
pub(crate) mod daemons;
pub(crate) mod dra;
pub(crate) mod fleet;
pub(crate) mod machine_pools;
pub(crate) mod pods;
pub(crate) mod time_limits;

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::config_daemons::{
    COMPLETE, CURRENT, DRAIN, IDLE, STATE, annotation, set_drain_request,
};
use crate::support::kinds::{NODE, NODE_STATE, POD, text};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::{eventually, throughout};
use crate::support::{NAMESPACE, cli};

pub(crate) const DRAINING: &str = "Draining";
pub(crate) const SCHEDULABLE: bool = false;
pub(crate) const UNSCHEDULABLE: bool = true;
pub(crate) const EXTERNAL: &str = "sriovnetwork.openshift.io/use-external-drainer";
pub(crate) const CORDONED_BY: &str = "sriovnetwork.openshift.io/cordoned-by";
pub(crate) const STARTED: &str = "sriovnetwork.openshift.io/drain-started";
/// The resource of the virtual functions.
pub(crate) const RESOURCE: &str = "openshift.io/fast_nics";
/// The time during which something must not happen.
pub(crate) const A_WHILE: Duration = Duration::from_secs(2);

/// Starts an operator that is the leader immediately, on a cluster without nodes.
pub(crate) async fn scene() -> Result<Scene> {
    let mut scene = Scene::empty().await?;
    scene.operator.argument("--leader-elect=false");
    scene.operator.start()?;
    scene.operator.ready().await?;
    Ok(scene)
}

/// Creates a node with these labels and the idle state that the config daemon writes at its start.
pub(crate) async fn join(admin: &User, name: &str, labels: &Value) -> Result<()> {
    // Without this label, the node would not run the config daemon.
    let mut labels = labels.clone();
    labels["kubernetes.io/os"] = "linux".into();
    admin
        .create(&json!({
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": { "name": name, "labels": labels },
        }))
        .await?;
    // With a config, the operator can create the node state first.
    admin
        .ensure(&json!({
            "apiVersion": NODE_STATE.api_version,
            "kind": NODE_STATE.name,
            "metadata": { "name": name, "namespace": NAMESPACE, "annotations": { CURRENT: IDLE } },
        }))
        .await
        .map(drop)
}

/// Deletes nodes with their node states.
pub(crate) async fn leave(admin: &User, names: &[&str]) -> Result<()> {
    for name in names {
        admin.delete(NODE, name).await?;
        admin.delete(NODE_STATE, name).await?;
    }
    Ok(())
}

pub(crate) async fn current(admin: &User, node: &str) -> Result<String> {
    let state = admin.must_get(NODE_STATE, node).await?;
    Ok(annotation(&state, CURRENT).to_owned())
}

pub(crate) async fn is_cordoned(admin: &User, node: &str) -> Result<bool> {
    let node = admin.must_get(NODE, node).await?;
    Ok(node["spec"]["unschedulable"] == true)
}

/// Waits until a node has this state and is cordoned or not.
pub(crate) async fn wait_for_drain_state(
    admin: &User,
    node: &str,
    wanted: &str,
    cordoned: bool,
) -> Result<()> {
    eventually(PATIENCE, &format!("{node} to be {wanted}"), async || {
        has_drain_state(admin, node, wanted, cordoned).await
    })
    .await
}

pub(crate) async fn has_drain_state(
    admin: &User,
    node: &str,
    wanted: &str,
    cordoned: bool,
) -> Result<()> {
    let now = current(admin, node).await?;
    ensure!(now == wanted, "{node} is {now}, not {wanted}");
    ensure!(
        is_cordoned(admin, node).await? == cordoned,
        "{node}: cordoned is not {cordoned}"
    );
    Ok(())
}

/// Returns the number of nodes with this state.
pub(crate) async fn count(admin: &User, nodes: &[&str], wanted: &str) -> Result<usize> {
    let mut count = 0;
    for node in nodes {
        count += usize::from(current(admin, node).await? == wanted);
    }
    Ok(count)
}

/// Waits until exactly this number of nodes has a state, and checks that the number stays the same.
pub(crate) async fn settles(
    admin: &User,
    nodes: &[&str],
    wanted: &str,
    expected: usize,
) -> Result<()> {
    let what = format!("{expected} of {nodes:?} to be {wanted}");
    let exactly = async || {
        let now = count(admin, nodes, wanted).await?;
        ensure!(now == expected, "{now} are");
        Ok(())
    };
    eventually(PATIENCE, &what, exactly).await?;
    throughout(A_WHILE, &what, exactly).await
}

/// Creates a pod on a node that requests a virtual function. An eviction ends the pod immediately.
pub(crate) fn pod(name: &str, node: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": { "name": name, "namespace": "default", "labels": { "app": name } },
        "spec": {
            "nodeName": node,
            "terminationGracePeriodSeconds": 0,
            "containers": [{
                "name": "app",
                "image": "example.com/app:1",
                "resources": { "requests": { RESOURCE: "1" }, "limits": { RESOURCE: "1" } },
            }],
        },
    })
}

/// Creates a pod without a virtual function.
pub(crate) fn plain_pod(name: &str, node: &str) -> Value {
    let mut pod = pod(name, node);
    pod["spec"]["containers"][0]["resources"] = json!({});
    pod
}

/// Creates a pod that does not end after an eviction until the test releases it.
pub(crate) fn unkillable_pod(name: &str, node: &str) -> Value {
    let mut pod = pod(name, node);
    pod["metadata"]["finalizers"] = json!(["example.com/hold"]);
    pod
}

pub(crate) async fn let_go(admin: &User, name: &str) -> Result<()> {
    let name = format!("default/{name}");
    let patch = json!({ "metadata": { "finalizers": null } });
    admin.merge(POD, &name, &patch).await?;
    admin.delete(POD, &name).await
}

pub(crate) async fn is_deleted(admin: &User, name: &str) -> Result<bool> {
    Ok(admin.get(POD, &format!("default/{name}")).await?.is_none())
}

/// Returns the type, the reason and the text of the Events about a node state.
pub(crate) async fn events(admin: &User, node: &str) -> Result<Vec<(String, String, String)>> {
    let events = admin.list(crate::support::kinds::EVENT).await?;
    let about = events.iter().filter(|event| {
        let of = &event["involvedObject"];
        of["kind"] == NODE_STATE.name && of["name"] == node
    });
    Ok(about
        .map(|event| {
            let part = |pointer: &str| text(event, pointer).to_owned();
            (part("/type"), part("/reason"), part("/message"))
        })
        .collect())
}

/// Waits for an Event with this type and reason whose text contains `says`.
pub(crate) async fn has_event(
    admin: &User,
    node: &str,
    kind: &str,
    reason: &str,
    says: &str,
) -> Result<()> {
    eventually(
        PATIENCE,
        &format!("an Event {reason} about {node}"),
        async || {
            let events = events(admin, node).await?;
            let found = events
                .iter()
                .any(|(of, why, text)| of == kind && why == reason && text.contains(says));
            ensure!(found, "the Events are {events:?}");
            Ok(())
        },
    )
    .await
}

/// Requests the end of a drain, and waits for the response.
pub(crate) async fn finish_drain(admin: &User, nodes: &[&str]) -> Result<()> {
    for node in nodes {
        set_drain_request(admin, node, IDLE).await?;
    }
    for node in nodes {
        wait_for_drain_state(admin, node, IDLE, SCHEDULABLE).await?;
    }
    Ok(())
}

pub(crate) async fn prints(scene: &Scene, arguments: &[&str], expected: &str) -> Result<()> {
    eventually(
        PATIENCE,
        &format!("{arguments:?} to print {expected:?}"),
        async || {
            let outcome = cli::run(&scene.cluster.admin_kubeconfig(), arguments).await?;
            ensure!(
                outcome.out.contains(expected),
                "{}{}",
                outcome.out,
                outcome.err
            );
            Ok(())
        },
    )
    .await
}
