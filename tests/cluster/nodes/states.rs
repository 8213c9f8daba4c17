//! Node policies: the node states, the configuration of the device plugins and the node labels that
//! result from policies, pools, nodes and reported NICs.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::audit::Call;
use crate::support::kinds::{
    CONFIG, CONFIG_MAP, DAEMON_SET, EVENT, NODE, NODE_STATE, POD, POLICY, POOL, text,
};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::{eventually, throughout};
use crate::support::world::{condition, custom};
use crate::support::{NAMESPACE, assets, cli};

const ORIGIN: &str = "sriovnetwork.openshift.io/spec-origin";
const PLUGIN_CONFIG: &str = "device-plugin-config";
const PLUGIN_LABEL: &str = "sriovnetwork.openshift.io/device-plugin";
const KEEP_UNTIL: &str = "sriovnetwork.openshift.io/keep-state-until";
const DESIRED: &str = "sriovnetwork.openshift.io/desired-state";
const WANTED: &str = "sriovnetwork.openshift.io/state";
const CURRENT: &str = "sriovnetwork.openshift.io/current-state";
const WORKER: &str = "node-role.kubernetes.io/worker";

/// Creates a cluster with a config and without webhooks. The operator is not started.
async fn scene() -> Result<Scene> {
    let scene = Scene::empty().await?;
    let without_webhooks = json!({ "enableInjector": false, "enableOperatorWebhook": false });
    scene.configure(&without_webhooks).await?;
    Ok(scene)
}

fn worker(name: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Node",
        "metadata": { "name": name, "labels": { "kubernetes.io/os": "linux", WORKER: "" } },
    })
}

/// Returns a policy for a NIC with a name. `change` replaces fields.
fn policy(name: &str, nics: &[&str], change: &Value) -> Value {
    let mut spec = json!({
        "resourceName": name, "nodeSelector": { WORKER: "" }, "numVfs": 4, "priority": 10,
        "nicSelector": { "pfNames": nics },
    });
    for (field, value) in change.as_object().into_iter().flatten() {
        spec[field] = value.clone();
    }
    custom(POLICY, name, &spec)
}

/// Writes the NICs like the config daemon of the node.
async fn report_nics(admin: &User, node: &str) -> Result<()> {
    let nic = |name: &str, address: &str| {
        json!({
            "name": name, "pciAddress": address, "vendor": "8086", "deviceID": "158b", "totalvfs": 64, "mtu": 1500,
            "linkType": "ETH",
        })
    };
    let status = json!({
        "syncStatus": "Succeeded",
        "interfaces": [nic("ens1f0", "0000:18:00.0"), nic("ens1f1", "0000:18:00.1")],
    });
    admin
        .merge_status(NODE_STATE, node, &status)
        .await
        .map(drop)
}

/// Creates a worker with reported NICs.
async fn join(admin: &User, node: &str) -> Result<()> {
    admin.create(&worker(node)).await?;
    has_state(admin, node).await?;
    report_nics(admin, node).await
}

async fn has_state(admin: &User, node: &str) -> Result<Value> {
    eventually(PATIENCE, "the node state", async || {
        admin.must_get(NODE_STATE, node).await
    })
    .await
}

async fn has_label(admin: &User, node: &str, expected: Option<&str>) -> Result<()> {
    eventually(
        PATIENCE,
        &format!("label {expected:?} of {node}"),
        async || {
            let actual = admin.must_get(NODE, node).await?;
            let actual = actual["metadata"]["labels"][PLUGIN_LABEL].as_str();
            ensure!(actual == expected, "the label is {actual:?}");
            Ok(())
        },
    )
    .await
}

/// Waits for the groups of the node state, such as `ens1f0 0-3 a`.
async fn has_groups(admin: &User, node: &str, expected: &[&str]) -> Result<()> {
    eventually(
        PATIENCE,
        &format!("groups {expected:?} of {node}"),
        async || {
            let state = admin.must_get(NODE_STATE, node).await?;
            let mut groups = Vec::new();
            for interface in state["spec"]["interfaces"].as_array().into_iter().flatten() {
                for group in interface["vfGroups"].as_array().into_iter().flatten() {
                    groups.push(format!(
                        "{} {} {}",
                        text(interface, "/name"),
                        text(group, "/vfRange"),
                        text(group, "/policyName")
                    ));
                }
            }
            ensure!(groups == expected, "the groups are {groups:?}");
            Ok(())
        },
    )
    .await
}

/// Waits for the resources of the device plugin on a node, or for a missing configuration.
async fn offers(admin: &User, node: &str, expected: Option<&[&str]>) -> Result<()> {
    eventually(
        PATIENCE,
        &format!("resources {expected:?} of {node}"),
        async || {
            let map = admin.must_get(CONFIG_MAP, PLUGIN_CONFIG).await?;
            let actual = match map["data"].get(node).and_then(Value::as_str) {
                None => None,
                Some(config) => {
                    let config: Value = serde_json::from_str(config)?;
                    let list = config["resourceList"]
                        .as_array()
                        .cloned()
                        .unwrap_or_default();
                    let names = list.iter().map(|r| text(r, "/resourceName").to_owned());
                    Some(names.collect::<Vec<_>>())
                }
            };
            let expected = expected.map(|names| names.iter().map(|n| (*n).to_owned()).collect());
            ensure!(actual == expected, "the resources are {actual:?}");
            Ok(())
        },
    )
    .await
}

async fn is_deleted(admin: &User, node: &str) -> Result<()> {
    eventually(PATIENCE, "the node state to be deleted", async || {
        let state = admin.get(NODE_STATE, node).await?;
        ensure!(state.is_none(), "the node state still exists");
        Ok(())
    })
    .await
}

async fn version(admin: &User, kind: crate::support::kinds::Kind, name: &str) -> Result<String> {
    Ok(version_of(&admin.must_get(kind, name).await?))
}

/// Returns a text that changes with each write of an object, except for the conditions of a node
/// state.
fn version_of(object: &Value) -> String {
    let metadata = &object["metadata"];
    if object["kind"] != NODE_STATE.name {
        return text(metadata, "/resourceVersion").to_owned();
    }
    let parts = ["uid", "generation", "annotations", "ownerReferences"];
    parts.map(|part| metadata[part].to_string()).join(" ")
}

/// Returns the versions of all objects that the controller writes.
async fn versions(admin: &User) -> Result<Vec<String>> {
    let mut versions = Vec::new();
    for kind in [NODE, NODE_STATE] {
        for object in admin.list(kind).await? {
            let name = text(&object, "/metadata/name");
            let version = version_of(&object);
            versions.push(format!("{} {name} {version}", kind.name));
        }
    }
    versions.push(version(admin, CONFIG_MAP, PLUGIN_CONFIG).await?);
    Ok(versions)
}

/// Waits until a node state has another origin and the same spec. Returns that node state.
async fn gets_only_a_new_origin(admin: &User, before: &Value) -> Result<Value> {
    let origin = |state: &Value| state["metadata"]["annotations"][ORIGIN].clone();
    let after = eventually(PATIENCE, "the new origin", async || {
        let state = admin
            .must_get(NODE_STATE, text(before, "/metadata/name"))
            .await?;
        ensure!(origin(&state) != origin(before));
        Ok(state)
    })
    .await?;
    ensure!(
        after["metadata"]["generation"] == before["metadata"]["generation"],
        "the spec was written"
    );
    Ok(after)
}

#[tokio::test]
async fn check_shows_the_node_states_before_they_are_created() -> Result<()> {
    let mut scene = scene().await?;
    let admin = scene.admin().clone();
    scene.operator.start()?;
    scene.is_ready().await?;
    let supported = json!({
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": { "name": "supported-nic-ids", "namespace": NAMESPACE },
        "data": { "Intel_i40e_25G_SFP28": "8086 158b 154c" },
    });
    admin.create(&supported).await?;
    join(&admin, "w-1").await?;
    let policy = policy("a", &["ens1f0#0-1"], &json!({ "mtu": 9000 }));

    let kubeconfig = scene.cluster.admin_kubeconfig();
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(file.path(), policy.to_string())?;
    let arguments = ["check", "-o", "json", &file.path().display().to_string()];
    let checked = cli::run(&kubeconfig, &arguments).await?.succeeded()?;
    let checked: Value = serde_json::from_str(&checked)?;
    let promised = &checked["nodeStates"][0];
    ensure!(
        promised["node"] == "w-1" && promised["changes"] == true,
        "{checked}"
    );

    admin.create(&policy).await?;
    has_groups(&admin, "w-1", &["ens1f0 0-1 a"]).await?;
    let created = admin.must_get(NODE_STATE, "w-1").await?;
    ensure!(
        created["spec"] == promised["spec"],
        "{} came of {promised}",
        created["spec"]
    );
    offers(&admin, "w-1", Some(&["a"])).await?;

    let output = cli::run(&kubeconfig, &["status", "-o", "json"])
        .await?
        .succeeded()?;
    let output: Value = serde_json::from_str(&output)?;
    let node = &output["nodes"]["states"][0];
    ensure!(
        node["name"] == "w-1" && node["syncStatus"] == "Succeeded",
        "{node}"
    );
    let nic = &node["interfaces"][0];
    ensure!(nic["name"] == "ens1f0" && nic["numVfs"] == 4, "{node}");
    ensure!(nic["vfGroups"][0]["policyName"] == "a", "{node}");
    let screen = cli::run(&kubeconfig, &["status", "-o", "wide"])
        .await?
        .succeeded()?;
    ensure!(screen.contains("ens1f0 4: a 0-1"), "{screen}");
    // After the policy is created, it is no change.
    let checked = cli::run(&kubeconfig, &arguments).await?.succeeded()?;
    let checked: Value = serde_json::from_str(&checked)?;
    ensure!(checked["nodeStates"][0]["changes"] == false, "{checked}");
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_node_joins_changes_its_labels_and_is_deleted() -> Result<()> {
    let mut scene = scene().await?;
    scene
        .operator
        .set("STALE_NODE_STATE_CLEANUP_DELAY_MINUTES", "0");
    scene.operator.start()?;
    let admin = &scene.admin().clone();
    let config = admin.must_get(CONFIG, "default").await?;

    admin.create(&worker("node-0")).await?;
    let state = has_state(admin, "node-0").await?;
    let metadata = &state["metadata"];
    ensure!(
        metadata["annotations"] == json!({ DESIRED: "Idle", CURRENT: "Idle" }),
        "the config daemon waits for both annotations: {metadata}"
    );
    let owner = &metadata["ownerReferences"][0];
    ensure!(
        owner["uid"] == config["metadata"]["uid"] && owner["controller"] == true,
        "the state is deleted with the config: {metadata}"
    );
    has_label(admin, "node-0", Some("Disabled")).await?;
    offers(admin, "node-0", Some(&[])).await?;

    // A policy applies as soon as the config daemon reports a matching NIC.
    admin.create(&policy("a", &["ens1f0"], &json!({}))).await?;
    admin
        .create(&policy("nowhere", &["ens9"], &json!({})))
        .await?;
    report_nics(admin, "node-0").await?;
    has_groups(admin, "node-0", &["ens1f0 0-3 a"]).await?;
    has_label(admin, "node-0", Some("Enabled")).await?;
    offers(admin, "node-0", Some(&["a"])).await?;

    // Another node joins, and is deleted.
    join(admin, "node-1").await?;
    has_groups(admin, "node-1", &["ens1f0 0-3 a"]).await?;
    admin.delete(NODE, "node-1").await?;
    is_deleted(admin, "node-1").await?;
    offers(admin, "node-1", None).await?;

    // While a config daemon starts, it reports no NIC. The node state stays.
    let empty = json!({ "interfaces": [] });
    admin.merge_status(NODE_STATE, "node-0", &empty).await?;
    throughout(Duration::from_millis(500), "what was given", async || {
        has_groups(admin, "node-0", &["ens1f0 0-3 a"]).await?;
        offers(admin, "node-0", Some(&["a"])).await
    })
    .await?;
    admin.delete(POLICY, "a").await?;
    has_groups(admin, "node-0", &[]).await?;
    has_label(admin, "node-0", Some("Disabled")).await?;
    offers(admin, "node-0", Some(&[])).await?;

    // The node loses the worker label.
    let unlabel = json!({ "metadata": { "labels": { WORKER: null } } });
    admin.merge(NODE, "node-0", &unlabel).await?;
    is_deleted(admin, "node-0").await?;
    has_label(admin, "node-0", None).await?;
    offers(admin, "node-0", None).await?;

    // The node gets the label again, until the config is deleted. The garbage collector deletes the
    // node states.
    let relabel = json!({ "metadata": { "labels": { WORKER: "" } } });
    admin.merge(NODE, "node-0", &relabel).await?;
    has_label(admin, "node-0", Some("Disabled")).await?;
    admin.delete(CONFIG, "default").await?;
    has_label(admin, "node-0", None).await?;
    eventually(PATIENCE, "the ConfigMap to be deleted", async || {
        let map = admin.get(CONFIG_MAP, PLUGIN_CONFIG).await?;
        ensure!(map.is_none(), "the ConfigMap still exists");
        Ok(())
    })
    .await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_state_of_a_deleted_node_stays_for_a_while() -> Result<()> {
    let mut scene = scene().await?;
    scene
        .operator
        .set("STALE_NODE_STATE_CLEANUP_DELAY_MINUTES", "5");
    scene.operator.start()?;
    let admin = &scene.admin().clone();
    join(admin, "node-0").await?;
    join(admin, "node-1").await?;
    admin.create(&policy("a", &["ens1f0"], &json!({}))).await?;
    has_groups(admin, "node-1", &["ens1f0 0-3 a"]).await?;

    admin.delete(NODE, "node-1").await?;
    let keep_until = async || {
        let state = admin.must_get(NODE_STATE, "node-1").await?;
        let until = state["metadata"]["annotations"][KEEP_UNTIL].as_str();
        Ok::<_, anyhow::Error>(until.map(str::to_owned))
    };
    let until = eventually(PATIENCE, "the time when the node state ends", async || {
        keep_until()
            .await?
            .context("the node state has no such annotation")
    })
    .await?;
    let left = until
        .parse::<jiff::Timestamp>()?
        .duration_since(jiff::Timestamp::now());
    ensure!(
        (240..=300).contains(&left.as_secs()),
        "{until} is not in 5 minutes"
    );
    has_groups(admin, "node-1", &["ens1f0 0-3 a"]).await?;
    offers(admin, "node-1", None).await?;
    admin.create(&policy("b", &["ens1f1"], &json!({}))).await?;
    has_groups(admin, "node-0", &["ens1f0 0-3 a", "ens1f1 0-3 b"]).await?;

    // The node returns in time.
    admin.create(&worker("node-1")).await?;
    has_groups(admin, "node-1", &["ens1f0 0-3 a", "ens1f1 0-3 b"]).await?;
    ensure!(
        keep_until().await?.is_none(),
        "the node state still has the annotation {KEEP_UNTIL}"
    );
    scene.was_allowed_everything()
}

#[tokio::test]
async fn policies_and_pools_change_node_states() -> Result<()> {
    let mut scene = scene().await?;
    scene.operator.start()?;
    let admin = &scene.admin().clone();
    join(admin, "node-0").await?;

    // An invalid policy has no effect, and an Event explains the error.
    admin
        .create(&policy("broken", &["ens1f0#3"], &json!({"priority": 1})))
        .await?;
    admin
        .create(&policy("a", &["ens1f0#0-1"], &json!({})))
        .await?;
    admin
        .create(&policy("b", &["ens1f0#2-3"], &json!({"priority": 20})))
        .await?;
    has_groups(admin, "node-0", &["ens1f0 0-1 a", "ens1f0 2-3 b"]).await?;
    offers(admin, "node-0", Some(&["b", "a"])).await?;
    eventually(PATIENCE, "an Event about the policy", async || {
        let events = admin.list(EVENT).await?;
        let about = events.iter().find(|event| {
            text(event, "/involvedObject/name") == "broken"
                && text(event, "/reason") == "InvalidPolicy"
        });
        let event = about.context("there is no Event InvalidPolicy")?;
        ensure!(
            text(event, "/message").contains("spec.nicSelector.pfNames[0]"),
            "{event}"
        );
        ensure!(!text(event, "/involvedObject/uid").is_empty(), "{event}");
        Ok(())
    })
    .await?;

    // Changes that affect only the device plugin do not change the spec. The operator restarts
    // the device plugin.
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": "plugin-0", "namespace": NAMESPACE, "labels": { "app": "sriov-device-plugin" } },
        "spec": { "nodeName": "node-0", "containers": [{ "name": "c", "image": "example.com/c:1" }] },
    });
    admin.create(&pod).await?;
    let before = admin.must_get(NODE_STATE, "node-0").await?;
    let exclude = json!({ "spec": { "excludeTopology": true } });
    admin.merge(POLICY, "a", &exclude).await?;
    eventually(PATIENCE, "the plugin to be restarted", async || {
        let pod = admin.get(POD, &format!("{NAMESPACE}/plugin-0")).await?;
        let ends = pod.is_none_or(|pod| pod["metadata"].get("deletionTimestamp").is_some());
        ensure!(ends, "the pod still runs");
        let map = admin.must_get(CONFIG_MAP, PLUGIN_CONFIG).await?;
        let notes = map["metadata"].get("annotations");
        ensure!(
            notes.is_none_or(|n| *n == json!({})),
            "still noted: {notes:?}"
        );
        Ok(())
    })
    .await?;
    let state = gets_only_a_new_origin(admin, &before).await?;

    // A compromised node can collect many large pods, so the lists for the restart and for the
    // condition `Ready` have small pages.
    let mut lists = scene.cluster.calls()?;
    lists.retain(|call| call.verb == "list" && call.uri.contains("/pods?"));
    lists.retain(|call| call.uri.contains("sriov-device-plugin"));
    let is_small = |call: &Call| call.uri.split('&').any(|part| part == "limit=20");
    ensure!(lists.len() >= 2 && lists.iter().all(is_small), "{lists:?}");

    // A change of the priority without an effect writes only the version of the policy.
    let mut before = versions(admin).await?;
    let priority = json!({ "spec": { "priority": 30 } });
    let changed = admin.merge(POLICY, "a", &priority).await?;
    // The repairs below depend on the priority.
    eventually(PATIENCE, "the status of the new priority", async || {
        let ready = condition(&admin.must_get(POLICY, "a").await?, "Ready")?;
        let generation = &changed["metadata"]["generation"];
        ensure!(ready["observedGeneration"] == *generation, "{ready}");
        Ok(())
    })
    .await?;
    let written = gets_only_a_new_origin(admin, &state).await?;
    for version in &mut before {
        *version = version.replace(&version_of(&state), &version_of(&written));
    }
    throughout(Duration::from_millis(700), "every version", async || {
        let now = versions(admin).await?;
        ensure!(before == now, "{now:?}");
        Ok(())
    })
    .await?;

    // The operator repairs changes of others.
    admin.delete(CONFIG_MAP, PLUGIN_CONFIG).await?;
    let garbage = json!({ "spec": { "interfaces": null, "system": { "rdmaMode": "shared" } }, "metadata": { "ownerReferences": null } });
    admin.merge(NODE_STATE, "node-0", &garbage).await?;
    let garbage = json!({ "metadata": { "labels": { PLUGIN_LABEL: "Disabled" } } });
    admin.merge(NODE, "node-0", &garbage).await?;
    has_groups(admin, "node-0", &["ens1f0 2-3 b", "ens1f0 0-1 a"]).await?;
    has_label(admin, "node-0", Some("Enabled")).await?;
    offers(admin, "node-0", Some(&["a", "b"])).await?;

    pools_set_the_rdma_mode(admin).await?;
    scene.was_allowed_everything()
}

/// A node has the RDMA mode of the only pool that selects it.
async fn pools_set_the_rdma_mode(admin: &User) -> Result<()> {
    let mode = async |expected: Option<&str>| {
        eventually(PATIENCE, &format!("RDMA mode {expected:?}"), async || {
            let state = admin.must_get(NODE_STATE, "node-0").await?;
            let actual = state["spec"]["system"]
                .get("rdmaMode")
                .and_then(Value::as_str);
            ensure!(actual == expected, "the RDMA mode is {actual:?}");
            Ok(())
        })
        .await
    };
    mode(None).await?;
    let selector = json!({ "matchLabels": { "test": "" } });
    let pool = |name: &str, mode: &str| {
        custom(
            POOL,
            name,
            &json!({ "nodeSelector": selector, "rdmaMode": mode }),
        )
    };
    admin.create(&pool("one", "exclusive")).await?;
    let label = json!({ "metadata": { "labels": { "test": "" } } });
    admin.merge(NODE, "node-0", &label).await?;
    mode(Some("exclusive")).await?;
    // If two pools select a node, the mode stays, because a change would reboot the node.
    admin.create(&pool("two", "shared")).await?;
    throughout(Duration::from_millis(500), "the mode", async || {
        mode(Some("exclusive")).await
    })
    .await?;
    admin.delete(POOL, "one").await?;
    mode(Some("shared")).await
}

/// Runs the operator until it has stored the origin of the spec of `node-0`, which must be its only
/// change. Returns the new versions.
async fn start_and_store_origin(scene: &mut Scene) -> Result<Vec<String>> {
    let admin = &scene.admin().clone();
    let mut expected = versions(admin).await?;
    let mut state = admin.must_get(NODE_STATE, "node-0").await?;
    let first_version = version_of(&state);
    scene.operator.start()?;
    scene.is_ready().await?;
    state["metadata"]["annotations"][ORIGIN] = eventually(PATIENCE, "the origin", async || {
        let state = admin.must_get(NODE_STATE, "node-0").await?;
        let origin = state["metadata"]["annotations"].get(ORIGIN);
        origin.cloned().context("the node state has no origin")
    })
    .await?;
    scene.operator.stop().await?;
    for version in &mut expected {
        *version = version.replace(&first_version, &version_of(&state));
    }
    Ok(expected)
}

#[tokio::test]
async fn equal_objects_of_the_upstream_operator_and_of_an_older_process_are_not_written()
-> Result<()> {
    let mut scene = scene().await?;
    let admin = &scene.admin().clone();
    let config = admin.must_get(CONFIG, "default").await?;
    let owner = json!([{
        "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovOperatorConfig", "name": "default",
        "uid": config["metadata"]["uid"], "controller": true, "blockOwnerDeletion": true,
    }]);
    let mut node = worker("node-0");
    node["metadata"]["labels"][PLUGIN_LABEL] = "Enabled".into();
    // The node has been drained, and its config daemon configures it.
    node["metadata"]["annotations"][WANTED] = "Drain_Required".into();
    node["spec"] = json!({ "unschedulable": true });
    admin.create(&node).await?;
    for (name, range, priority) in [("a", "ens1f0#0-1", 10), ("b", "ens1f0#2-3", 20)] {
        admin
            .create(&policy(name, &[range], &json!({ "priority": priority })))
            .await?;
    }
    admin
        .create(&policy("c", &["ens1f1"], &json!({ "priority": 30 })))
        .await?;
    let group = |policy: &str, range: &str| json!({ "deviceType": "netdevice", "policyName": policy, "resourceName": policy, "vfRange": range });
    // The order results from older priorities.
    let state = json!({
        "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovNetworkNodeState",
        "metadata": {
            "name": "node-0", "namespace": NAMESPACE,
            "annotations": { DESIRED: "Drain_Required", CURRENT: "DrainComplete" },
        },
        "spec": {
            "bridges": {}, "system": {},
            "interfaces": [
                { "name": "ens1f0", "numVfs": 4, "pciAddress": "0000:18:00.0", "vfGroups": [group("b", "2-3"), group("a", "0-1")] },
                { "name": "ens1f1", "numVfs": 4, "pciAddress": "0000:18:00.1", "vfGroups": [group("c", "0-3")] },
            ],
        },
    });
    admin.create(&state).await?;
    report_nics(admin, "node-0").await?;
    let resource = |name: &str, nic: &str| {
        json!({
            "resourceName": name, "SelectorObj": null,
            "selectors": { "pfNames": [nic], "IsRdma": false, "NeedVhostNet": false },
        })
    };
    let resources = json!({ "resourceList": [resource("a", "ens1f0#0-1"), resource("b", "ens1f0#2-3"), resource("c", "ens1f1")] });
    let map = json!({
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": { "name": PLUGIN_CONFIG, "namespace": NAMESPACE, "ownerReferences": owner },
        "data": { "node-0": resources.to_string() },
    });
    admin.create(&map).await?;
    let before = start_and_store_origin(&mut scene).await?;
    let same = async || {
        let now = versions(admin).await?;
        ensure!(before == now, "{before:?} changed to {now:?}");
        Ok(())
    };
    for _ in 0..2 {
        scene.operator.start()?;
        scene.is_ready().await?;
        throughout(Duration::from_millis(1500), "every version", same).await?;
        scene.operator.stop().await?;
    }

    // The operator does not write its own objects again either.
    scene.operator.start()?;
    admin.delete(POLICY, "c").await?;
    has_groups(admin, "node-0", &["ens1f0 0-1 a", "ens1f0 2-3 b"]).await?;
    offers(admin, "node-0", Some(&["b", "a"])).await?;
    join(admin, "node-1").await?;
    has_label(admin, "node-1", Some("Enabled")).await?;
    has_groups(admin, "node-1", &["ens1f0 0-1 a", "ens1f0 2-3 b"]).await?;
    eventually(PATIENCE, "the daemon of node-1 may ask", async || {
        let node = admin.must_get(NODE, "node-1").await?;
        let wanted = &node["metadata"]["annotations"][WANTED];
        ensure!(wanted == "Idle", "the Node has the annotation {wanted}");
        Ok(())
    })
    .await?;
    scene.operator.stop().await?;
    let before = versions(admin).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    throughout(Duration::from_millis(1500), "every version", async || {
        let now = versions(admin).await?;
        ensure!(before == now, "{before:?} changed to {now:?}");
        Ok(())
    })
    .await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_changed_node_state_is_repaired_and_recorded() -> Result<()> {
    let mut scene = scene().await?;
    let admin = &scene.admin().clone();
    scene.operator.start()?;
    scene.is_ready().await?;
    join(admin, "node-0").await?;
    admin.create(&policy("a", &["ens1f0"], &json!({}))).await?;
    has_groups(admin, "node-0", &["ens1f0 0-3 a"]).await?;
    let emptied = json!({ "spec": { "interfaces": null } });
    let changed = admin.merge(NODE_STATE, "node-0", &emptied).await?;
    ensure!(changed["spec"].get("interfaces").is_none(), "{changed}");
    has_groups(admin, "node-0", &["ens1f0 0-3 a"]).await?;
    eventually(PATIENCE, "an Event about the repair", async || {
        let events = admin.list(EVENT).await?;
        let recorded = events.iter().any(|event| {
            event["reason"] == "DriftRepaired" && event["involvedObject"]["name"] == "node-0"
        });
        ensure!(recorded, "there is no Event DriftRepaired");
        Ok(())
    })
    .await?;
    scene.was_allowed_everything()
}

/// kubeadm, kind and most managed clusters do not label workers.
#[tokio::test]
async fn without_labeled_workers_the_daemon_runs_on_all_linux_nodes() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let label = |value: Value| json!({ "metadata": { "labels": { WORKER: value } } });
    for node in ["worker-0", "worker-1"] {
        scene.admin().merge(NODE, node, &label(Value::Null)).await?;
    }
    scene.operator.start()?;
    scene.configure(&json!({})).await?;
    scene.is_ready().await?;
    let admin = scene.admin();
    let selected = async || all_nodes_are_selected(admin).await;
    eventually(PATIENCE, "both nodes to be selected", selected).await?;
    // A later label does not remove the config daemon from other nodes.
    admin.merge(NODE, "worker-0", &label("".into())).await?;
    let selected = async || all_nodes_are_selected(admin).await;
    throughout(Duration::from_secs(2), "both nodes", selected).await
}

async fn all_nodes_are_selected(admin: &User) -> Result<()> {
    let name = "sriov-network-config-daemon";
    let daemon = admin.must_get(DAEMON_SET, name).await?;
    let selector = &daemon["spec"]["template"]["spec"]["nodeSelector"];
    ensure!(
        *selector == json!({ "kubernetes.io/os": "linux" }),
        "{selector}"
    );
    for node in ["worker-0", "worker-1"] {
        let node = admin.must_get(NODE, node).await?;
        ensure!(
            node["metadata"]["labels"].get(PLUGIN_LABEL).is_some(),
            "{node}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn an_externally_managed_nic_waits_for_its_virtual_functions() -> Result<()> {
    let mut scene = scene().await?;
    scene.operator.start()?;
    let admin = &scene.admin().clone();
    join(admin, "node-0").await?;
    admin.create(&policy("a", &["ens1f1"], &json!({}))).await?;
    let external = policy(
        "external",
        &["ens1f0"],
        &json!({ "externallyManaged": true }),
    );
    admin.create(&external).await?;
    eventually(PATIENCE, "an Event about the policy", async || {
        let events = admin.list(EVENT).await?;
        let about = events.iter().find(|event| {
            text(event, "/involvedObject/name") == "external"
                && text(event, "/reason") == "VirtualFunctionsMissing"
        });
        let event = about.context("there is no Event VirtualFunctionsMissing")?;
        let expected = "node node-0: interface ens1f0 has 0 of 4 virtual functions";
        ensure!(text(event, "/message").starts_with(expected), "{event}");
        Ok(())
    })
    .await?;
    has_groups(admin, "node-0", &["ens1f1 0-3 a"]).await?;
    offers(admin, "node-0", Some(&["a"])).await?;

    // Another tool creates the virtual functions, and the config daemon reports them.
    let state = admin.must_get(NODE_STATE, "node-0").await?;
    let mut status = state["status"].clone();
    status["interfaces"][0]["numVfs"] = 4.into();
    admin.merge_status(NODE_STATE, "node-0", &status).await?;
    has_groups(admin, "node-0", &["ens1f1 0-3 a", "ens1f0 0-3 external"]).await?;
    offers(admin, "node-0", Some(&["a", "external"])).await?;
    scene.was_allowed_everything()
}

/// Returns a field of a protobuf message.
fn protobuf_field(number: usize, content: &[u8]) -> Vec<u8> {
    let mut field = Vec::new();
    for mut value in [number << 3 | 2, content.len()] {
        while value > 0x7f {
            field.push(value.to_le_bytes()[0] | 0x80);
            value >>= 7;
        }
        field.push(value.to_le_bytes()[0]);
    }
    [&field, content].concat()
}

/// Replaces a Node by one that is too deep for an event in JSON. The API server accepts this depth
/// only in protobuf.
async fn make_unencodable(admin: &User, node: &str) -> Result<()> {
    let field = protobuf_field;
    let deep = format!("{}{{}}{}", r#"{"f:a":"#.repeat(9998), "}".repeat(9998));
    let entry = [
        field(1, b"tenant"),
        field(2, b"Apply"),
        field(3, b"v1"),
        field(6, b"FieldsV1"),
        field(7, &field(1, deep.as_bytes())),
    ];
    let metadata = [field(1, node.as_bytes()), field(17, &entry.concat())];
    let body = [
        b"k8s\0".to_vec(),
        field(1, &[field(1, b"v1"), field(2, b"Node")].concat()),
        field(2, &field(1, &metadata.concat())),
    ];
    let request = http::Request::put(format!("/api/v1/nodes/{node}"))
        .header("Content-Type", "application/vnd.kubernetes.protobuf")
        .header("Accept", "application/vnd.kubernetes.protobuf")
        .body(body.concat().into())?;
    let status = admin.client().send(request).await?.status();
    ensure!(status.is_success(), "{status}");
    Ok(())
}

#[tokio::test]
async fn a_node_that_ends_each_watch_hides_no_other_node() -> Result<()> {
    let mut scene = scene().await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let admin = scene.admin();
    join(admin, "bad").await?;
    make_unencodable(admin, "bad").await?;
    // From Kubernetes 1.38, this Node also breaks each list in JSON, including that of kubectl.
    if assets::kubernetes_minor()? >= 38 {
        eventually(PATIENCE * 4, "the report of the list", async || {
            let degraded = condition(&admin.must_get(CONFIG, "default").await?, "Degraded")?;
            ensure!(
                text(&degraded, "/message").contains("list nodes"),
                "{degraded}"
            );
            Ok(())
        })
        .await?;
        admin.delete(NODE, "bad").await?;
    }
    join(admin, "good").await?;
    admin.create(&policy("a", &["ens1f0"], &json!({}))).await?;
    has_groups(admin, "good", &["ens1f0 0-3 a"]).await
}
