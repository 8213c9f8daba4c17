//! The move from the upstream operator with running nodes, and back. Equal objects are not written,
//! no pod is replaced, no drain starts, and a current drain ends.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::cluster::install::adoption::create_like_upstream;
use crate::cluster::networks::migration::{create_as_upstream, provisioned_nad};
use crate::support::NAMESPACE;
use crate::support::kinds::{
    CONFIG, CONFIG_MAP, CRD, DAEMON_SET, Kind, NAD, NETWORK, NODE, NODE_STATE, POLICY, POOL, text,
};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::{eventually, throughout};
use crate::support::{manifests, world};

const STATE: &str = "sriovnetwork.openshift.io/state";
const CURRENT: &str = "sriovnetwork.openshift.io/current-state";
const DESIRED: &str = "sriovnetwork.openshift.io/desired-state";
const LABEL: &str = "sriovnetwork.openshift.io/device-plugin";
const WORKER: &str = "node-role.kubernetes.io/worker";
const DAEMON_SETS: [&str; 2] = ["sriov-network-config-daemon", "sriov-device-plugin"];

/// Creates the objects of an upstream operator with two nodes, and an operator that is not started.
/// The config daemon configures the second node after its drain.
pub(crate) async fn upstream_installation() -> Result<Scene> {
    let scene = Scene::empty().await?;
    let admin = scene.admin();
    let crds = world::seeds()?.into_iter();
    let crds: Vec<Value> = crds.filter(|one| one["kind"] == CRD.name).collect();
    world::load(admin, &crds).await?;
    let mut config = world::config(&json!({
        "enableInjector": false, "enableOperatorWebhook": false,
        "featureGates": { "blockDevicePluginUntilConfigured": false },
    }));
    config["metadata"]["finalizers"] =
        json!(["operatorconfig.finalizers.sriovnetwork.openshift.io"]);
    let config = admin.create(&config).await?;
    let owners = json!([{
        "apiVersion": CONFIG.api_version, "kind": CONFIG.name, "name": "default",
        "uid": config["metadata"]["uid"], "controller": true, "blockOwnerDeletion": true,
    }]);
    let mut resources = json!({});
    for (node, asked, current) in [
        ("one", "Idle", "Idle"),
        ("two", "Drain_Required", "DrainComplete"),
    ] {
        admin.create(&node_of(node, asked)).await?;
        let mut state = state_of(node, asked, current);
        state["metadata"]["ownerReferences"] = owners.clone();
        create_as_upstream(admin, &state).await?;
        let status = json!({ "syncStatus": "Succeeded", "interfaces": [
            { "name": "ens1f0", "pciAddress": "0000:18:00.0", "vendor": "8086", "deviceID": "158b", "totalvfs": 64 },
        ] });
        admin.merge_status(NODE_STATE, node, &status).await?;
        resources[node] = r#"{"resourceList":[{"resourceName":"fast","selectors":{"pfNames":["ens1f0"],"IsRdma":false,"NeedVhostNet":false},"SelectorObj":null}]}"#.into();
    }
    create_as_upstream(admin, &json!({
        "apiVersion": "v1", "kind": "ConfigMap", "data": resources,
        "metadata": { "name": "device-plugin-config", "namespace": NAMESPACE, "ownerReferences": owners },
    }))
    .await?;
    admin
        .create(&world::custom(
            POLICY,
            "fast",
            &json!({
                "resourceName": "fast", "nodeSelector": { WORKER: "" }, "numVfs": 4, "priority": 10,
                "nicSelector": { "pfNames": ["ens1f0"] },
            }),
        ))
        .await?;
    admin
        .create(&world::custom(
            POOL,
            "one-by-one",
            &json!({ "maxUnavailable": 1 }),
        ))
        .await?;
    provisioned_nad(admin, "net").await?;
    let objects = manifests::read_yaml(&manifests::root().join("tests/data/upstream.yaml"))?;
    for mut object in objects {
        if object["kind"] != DAEMON_SET.name
            || !DAEMON_SETS.contains(&text(&object, "/metadata/name"))
        {
            continue;
        }
        whole(&mut object);
        create_like_upstream(admin, object, &config).await?;
    }
    Ok(scene)
}

/// Returns the data without the keys of an older config.
fn whole(daemon_set: &mut Value) {
    let pod = &mut daemon_set["spec"]["template"]["spec"];
    if let Some(fields) = pod.as_object_mut() {
        fields.remove("imagePullSecrets");
    }
    if let Some(selector) = pod["nodeSelector"].as_object_mut() {
        selector.remove("left");
    }
    if let Some(arguments) = pod["containers"][0]["args"].as_array_mut() {
        arguments.retain(|argument| argument != "--use-cdi");
    }
    for list in ["/containers/0/volumeMounts", "/volumes"] {
        if let Some(entries) = pod.pointer_mut(list).and_then(Value::as_array_mut) {
            entries.retain(|entry| entry["name"] != "dynamic-cdi");
        }
    }
}

fn node_of(name: &str, asked: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Node",
        "metadata": {
            "name": name,
            "labels": { "kubernetes.io/os": "linux", WORKER: "", LABEL: "Enabled" },
            "annotations": { STATE: asked },
        },
        "spec": if asked == "Idle" { json!({}) } else { json!({ "unschedulable": true }) },
    })
}

fn state_of(node: &str, asked: &str, current: &str) -> Value {
    json!({
        "apiVersion": NODE_STATE.api_version, "kind": NODE_STATE.name,
        "metadata": {
            "name": node, "namespace": NAMESPACE, "annotations": { DESIRED: asked, CURRENT: current },
        },
        "spec": { "bridges": {}, "system": {}, "interfaces": [{
            "name": "ens1f0", "pciAddress": "0000:18:00.0", "numVfs": 4,
            "vfGroups": [{ "deviceType": "netdevice", "policyName": "fast", "resourceName": "fast", "vfRange": "0-3" }],
        }] },
    })
}

/// Returns the resource versions of all objects, and the generations of the workloads. The operator
/// writes conditions to some objects, which does not change their metadata and their generation.
async fn inventory(admin: &User) -> Result<Vec<String>> {
    let mut all = Vec::new();
    for kind in [NODE, NETWORK] {
        for object in admin.list(kind).await? {
            all.push(identity(kind, &object, "resourceVersion"));
        }
    }
    for kind in [NODE_STATE, POLICY, POOL] {
        for mut object in admin.list(kind).await? {
            // The operator adds this one annotation, which the upstream operator does not have.
            if let Some(annotations) = object["metadata"]["annotations"].as_object_mut() {
                annotations.remove("sriovnetwork.openshift.io/spec-origin");
            }
            for field in ["generation", "annotations", "finalizers"] {
                all.push(identity(kind, &object, field));
            }
        }
    }
    for (kind, name) in [(CONFIG_MAP, "device-plugin-config"), (NAD, "default/net")] {
        let object = admin.must_get(kind, name).await?;
        all.push(identity(kind, &object, "resourceVersion"));
    }
    for name in DAEMON_SETS {
        let object = admin.must_get(DAEMON_SET, name).await?;
        let template = &object["spec"]["template"];
        all.push(format!(
            "{} {template}",
            identity(DAEMON_SET, &object, "uid")
        ));
    }
    Ok(all)
}

fn identity(kind: Kind, object: &Value, field: &str) -> String {
    format!(
        "{} {} {}",
        kind.name,
        text(object, "/metadata/name"),
        object["metadata"][field]
    )
}

#[tokio::test]
async fn equal_objects_are_not_written_and_the_current_drain_ends() -> Result<()> {
    let mut scene = upstream_installation().await?;
    let admin = scene.admin().clone();
    let before = inventory(&admin).await?;
    let same = async || {
        let now = inventory(&admin).await?;
        let pairs = before.iter().zip(&now);
        let changed: Vec<_> = pairs.filter(|(was, is)| was != is).collect();
        ensure!(changed.is_empty(), "changed objects: {changed:#?}");
        Ok(())
    };
    scene.operator.start()?;
    scene.is_ready().await?;
    throughout(Duration::from_secs(4), "the workloads", same).await?;
    ensure!(
        !scene
            .writes()?
            .iter()
            .any(|call| call.uri.contains("/eviction")),
        "the operator evicted a pod"
    );

    // The config daemon of the second node finishes. After that, the first node drains.
    set_drain_request(&admin, "two", "Idle").await?;
    wait_for_drain_state(&admin, "two", "Idle", false).await?;
    set_drain_request(&admin, "one", "Drain_Required").await?;
    wait_for_drain_state(&admin, "one", "DrainComplete", true).await?;

    // Back: the upstream operator ends a drain of this operator, and its config daemons continue.
    scene.operator.stop().await?;
    set_drain_request(&admin, "one", "Idle").await?;
    admin
        .merge(NODE, "one", &json!({ "spec": { "unschedulable": false } }))
        .await?;
    annotate(&admin, NODE_STATE, "one", CURRENT, "Idle").await?;

    // Forth again: this operator does not mistake the state for a drain.
    scene.operator.start()?;
    eventually(PATIENCE, "the record to be removed", async || {
        let node = admin.must_get(NODE, "one").await?;
        ensure!(
            node["metadata"]["annotations"]["sriovnetwork.openshift.io/cordoned-by"].is_null(),
            "{node}"
        );
        Ok(())
    })
    .await?;
    wait_for_drain_state(&admin, "one", "Idle", false).await?;
    scene.was_allowed_everything()
}

async fn annotate(admin: &User, kind: Kind, name: &str, key: &str, value: &str) -> Result<()> {
    let patch = json!({ "metadata": { "annotations": { key: value } } });
    admin.merge(kind, name, &patch).await.map(drop)
}

/// Writes an annotation like a config daemon.
async fn set_drain_request(admin: &User, node: &str, what: &str) -> Result<()> {
    annotate(admin, NODE, node, STATE, what).await?;
    annotate(admin, NODE_STATE, node, DESIRED, what).await
}

async fn wait_for_drain_state(
    admin: &User,
    node: &str,
    current: &str,
    cordoned: bool,
) -> Result<()> {
    eventually(PATIENCE, &format!("{node} to be {current}"), async || {
        let state = admin.must_get(NODE_STATE, node).await?;
        ensure!(
            state["metadata"]["annotations"][CURRENT] == current,
            "{state}"
        );
        let object = admin.must_get(NODE, node).await?;
        ensure!(
            (object["spec"]["unschedulable"] == true) == cordoned,
            "{object}"
        );
        Ok(())
    })
    .await
    .with_context(|| node.to_owned())
}
