//! The objects that the administrator, the chart and the controller of the config write.

use std::{collections::BTreeMap, time::Duration};

use serde_json::{Value, json};
use tokio::time::sleep;

use super::{machine_pool, nic::INTEL, server::Server};
use crate::{
    base::time,
    installation::{NodeRelease, keep_pause},
    testing::simulation::{
        intent::{Holds, Intent, NO_ZONE, NodeChoice, Policy, Pool, policy_name},
        objects::{
            ALLOCATION, CONFIG_DAEMON, CONFIG_MAPS, CONFIGS, CORDONED_BY, DAEMON_LABEL,
            DAEMON_SETS, DEVICE_PLUGIN, DRA_ATTRIBUTES, DRA_POLICIES, FEATURE_LABEL,
            HOSTNAME_LABEL, NAMESPACE, NODES, ObjectFields, PODS, POLICIES, POOLS, STATES,
            ZONE_LABEL, now_text,
        },
        world::World,
    },
};

const API_VERSION: &str = "sriovnetwork.openshift.io/v1";
pub(crate) const BUDGETS: &str = "/apis/policy/v1/namespaces/apps/poddisruptionbudgets";
const ADMIN: &str = "kubectl";

/// Creates the cluster and the installation. The Nodes have been ready for hours.
pub(crate) fn install(world: &World) {
    let ready_since = time::annotation_text(time::now() - jiff::SignedDuration::from_hours(5));
    for server in world.members() {
        world
            .api
            .writer("kubelet")
            .create(NODES, node(world, server, &ready_since));
    }
    for plural in ["sriovnetworknodepolicies", "sriovnetworkpoolconfigs"] {
        let crd = json!({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": { "name": format!("{plural}.sriovnetwork.openshift.io") },
        });
        let crds = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
        world.api.put_as("helm", crds, crd);
    }
    let nics = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "supported-nic-ids" },
        "data": { "Intel_i40e_X710": "8086 1572 154c", "Intel_i40e_25G_SFP28": "8086 158b 154c", "Nvidia_mlx5_ConnectX-5": "15b3 1017 1018" },
    });
    world.api.put_as("helm", CONFIG_MAPS, nics);
    write_intent(world, &world.intent(), &world.intent());
}

fn write_device_plugin(world: &World) {
    let selector =
        json!({ DAEMON_LABEL: "true", "sriovnetwork.openshift.io/device-plugin": "Enabled" });
    let mut plugin = daemon_set(DEVICE_PLUGIN, &selector, &[]);
    if !world.platform.has_old_daemons() {
        plugin["spec"]["template"]["spec"]["initContainers"] =
            json!([{ "name": "sriov-device-plugin-init", "image": "daemon" }]);
    }
    world.api.put_as("helm", DAEMON_SETS, plugin);
}

/// Writes the objects of an intent, and deletes those that only the earlier intent has.
pub(crate) fn write_intent(world: &World, before: &Intent, intent: &Intent) {
    write_config(world, intent);
    write_pools_and_policies(world, intent);
    replace_all(
        world,
        BUDGETS,
        intent.protected.iter().map(|node| budget(node)).collect(),
    );
    let writer = world.api.writer(ADMIN);
    for server in world.members() {
        let name = &server.name;
        // Wake the server, so that it updates the labels of its Node from the new intent.
        server.wake();
        let cordons = intent.cordoned.contains(name);
        if cordons != before.cordoned.contains(name)
            && !world.node(server).has_annotation(CORDONED_BY)
        {
            writer.merge(
                NODES,
                name,
                &json!({ "spec": { "unschedulable": cordons.then_some(true) } }),
            );
        }
    }
    if intent.pauses_machine_pool != before.pauses_machine_pool {
        machine_pool::set_paused(world, intent.pauses_machine_pool);
    }
}

pub(crate) fn write_pools_and_policies(world: &World, intent: &Intent) {
    let pools = intent.pools.iter().map(|(name, it)| pool(name, it));
    replace_all(world, POOLS, pools.collect());
    replace_all(world, POLICIES, policies(intent).collect());
}

pub(crate) fn delete_pools_and_policies(world: &World) {
    write_pools_and_policies(world, &Intent::default());
}

/// Deletes the config, and does the work of its finalizer and of the garbage collector.
pub(crate) async fn delete_config(world: &World) {
    let config = world.api.read(CONFIGS, "default").unwrap();
    let finalizer = json!({ "metadata": { "finalizers": ["operatorconfig.finalizers.sriovnetwork.openshift.io"] } });
    world
        .api
        .writer("helm")
        .merge(CONFIGS, "default", &finalizer);
    world.api.writer(ADMIN).delete(CONFIGS, "default", None);
    // Wait until the controllers have seen the deletion. The real finalizer shares their caches, so
    // it never sees the deletion before they do.
    while !world.operator.is_current_for(Duration::from_secs(1)) {
        sleep(Duration::from_secs(1)).await;
    }
    for name in [CONFIG_DAEMON, DEVICE_PLUGIN] {
        world.api.writer("helm").delete(DAEMON_SETS, name, None);
    }
    let client = world.api.client();
    let typed = serde_json::from_value(Value::clone(&config)).unwrap();
    loop {
        sleep(Duration::from_secs(2)).await;
        if Box::pin(keep_pause(&client, &typed, false)).await.is_err() {
            continue;
        }
        let outcome = Box::pin(NodeRelease::new(&client, NAMESPACE, false).release()).await;
        if outcome.stopping.is_empty() && outcome.errors.is_empty() {
            break;
        }
    }
    world.api.delete(CONFIGS, "default");
    let collector = world.api.writer("garbage-collector");
    for collection in [
        STATES,
        CONFIG_MAPS,
        DAEMON_SETS,
        DRA_POLICIES,
        DRA_ATTRIBUTES,
    ] {
        for object in world.api.list(collection) {
            if object["metadata"]["ownerReferences"][0]["uid"] == config.uid() {
                collector.delete(collection, object.name(), None);
            }
        }
    }
}

fn replace_all(world: &World, collection: &str, objects: Vec<Value>) {
    for live in world.api.list(collection) {
        if objects.iter().all(|object| object.name() != live.name()) {
            world
                .api
                .writer(ADMIN)
                .delete(collection, live.name(), None);
        }
    }
    for object in objects {
        world.api.put_as(ADMIN, collection, object);
    }
}

/// Returns the objects that the administrator keeps in files, with the zones as parts of Nodes.
pub(crate) fn files(world: &World, intent: &Intent) -> Vec<Value> {
    let mut objects = vec![config(world, intent)];
    objects.extend(intent.pools.iter().map(|(name, it)| pool(name, it)));
    objects.extend(policies(intent));
    for server in world.members() {
        let zone = intent.zones[&server.name];
        let labels = json!({ ZONE_LABEL: (zone != NO_ZONE).then_some(zone) });
        let metadata = json!({ "name": server.name, "labels": labels });
        objects.push(json!({ "apiVersion": "v1", "kind": "Node", "metadata": metadata }));
    }
    objects
}

fn disabled_plugins(intent: &Intent) -> &'static [&'static str] {
    if intent.disables_firmware_plugin {
        &["mellanox"]
    } else {
        &[]
    }
}

fn config(world: &World, intent: &Intent) -> Value {
    json!({
        "apiVersion": API_VERSION, "kind": "SriovOperatorConfig",
        "metadata": { "name": "default", "annotations": hold_annotations(&intent.holds) },
        "spec": {
            "configDaemonNodeSelector": { DAEMON_LABEL: "true" }, "enableInjector": false, "enableOperatorWebhook": false,
            "disableDrain": intent.disables_drain, "disablePlugins": disabled_plugins(intent),
            "configurationMode": if intent.uses_systemd { "systemd" } else { "daemon" },
            "featureGates": {
                "blockDevicePluginUntilConfigured": !world.platform.has_old_daemons(), "draPools": world.platform.has_dra,
            },
        },
    })
}

/// Writes the config, and does the work of its controller.
pub(crate) fn write_config(world: &World, intent: &Intent) {
    write_device_plugin(world);
    world.api.put_as(ADMIN, CONFIGS, config(world, intent));
    let config = world.api.read(CONFIGS, "default").unwrap();
    if config.condition("Ready")["observedGeneration"] != config.generation() {
        let mut conditions = config["status"]["conditions"].items().to_vec();
        conditions.retain(|condition| condition["type"] != "Ready");
        conditions.push(json!({
            "type": "Ready", "status": "True", "reason": "Ready", "message": "",
            "lastTransitionTime": now_text(), "observedGeneration": config.generation(),
        }));
        world.api.writer("helm").merge_status(
            CONFIGS,
            "default",
            json!({ "conditions": conditions }),
        );
    }
    let mut arguments = vec!["start".to_owned()];
    arguments.extend(
        disabled_plugins(intent)
            .iter()
            .map(|plugin| format!("--disable-plugins={plugin}")),
    );
    arguments.extend(
        intent
            .uses_systemd
            .then(|| "--use-systemd-service".to_owned()),
    );
    let daemon = daemon_set(CONFIG_DAEMON, &json!({ DAEMON_LABEL: "true" }), &arguments);
    world.api.put_as("helm", DAEMON_SETS, daemon);
}

/// Writes the objects that only the commands read: the Lease, and the status of each DaemonSet.
pub(crate) fn prepare_for_commands(world: &World) {
    let lease = json!({
        "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": { "name": "sriov-operator" },
        "spec": { "holderIdentity": "leader", "leaseDurationSeconds": 15, "renewTime": format!("{:.6}", time::now()) },
    });
    world.api.put_as(
        "elector",
        "/apis/coordination.k8s.io/v1/namespaces/sriov/leases",
        lease,
    );
    let nodes = world.api.list(NODES);
    let pods = world.api.list(PODS);
    for daemon_set in world.api.list(DAEMON_SETS) {
        let selected = || nodes.iter().filter(|node| selects(&daemon_set, node));
        let own = pods.iter().filter(|pod| {
            pod["metadata"]["ownerReferences"][0]["uid"] == daemon_set.uid()
                && selected().any(|node| pod["spec"]["nodeName"] == node.name())
        });
        let scheduled = own.clone().count();
        let ready = own.filter(|pod| pod.is("Ready")).count();
        let status = json!({
            "desiredNumberScheduled": selected().count(), "currentNumberScheduled": scheduled, "updatedNumberScheduled": scheduled,
            "numberReady": ready, "numberMisscheduled": 0, "observedGeneration": daemon_set.generation(),
        });
        world.api.writer("daemon-set-controller").merge_status(
            DAEMON_SETS,
            daemon_set.name(),
            status,
        );
    }
}

fn hold_annotations(holds: &Holds) -> Value {
    let mut annotations = json!({});
    let mut set = |name: &str, value: String| {
        annotations[format!("sriovnetwork.openshift.io/rollout-{name}")] = value.into();
    };
    if holds.is_paused {
        set("paused", "true".to_owned());
    }
    if let Some((count, ready_for)) = holds.canaries {
        set("canary-nodes", count.to_string());
        set("canary-ready-for", ready_for.to_owned());
    }
    if let Some(window) = &holds.window {
        let [opens, closes] = [window.opens, window.closes].map(|at| at.strftime("%H:%M"));
        set("window", format!("{opens}-{closes}"));
        set(
            "window-applies-to",
            if window.holds_all { "all" } else { "drains" }.to_owned(),
        );
    }
    annotations
}

fn pool(name: &str, pool: &Pool) -> Value {
    let selector = match name {
        "all" => json!({ "matchExpressions": [{ "key": ZONE_LABEL, "operator": "Exists" }] }),
        zone => json!({ "matchLabels": { ZONE_LABEL: zone } }),
    };
    let mut object = json!({
        "apiVersion": API_VERSION, "kind": "SriovNetworkPoolConfig",
        "metadata": { "name": name, "annotations": hold_annotations(&pool.holds) },
        "spec": { "nodeSelector": selector },
    });
    if let Some(count) = pool.max_unavailable {
        object["spec"]["maxUnavailable"] = count.into();
    }
    if pool.uses_dra {
        object["metadata"]["annotations"][ALLOCATION] = "dra".into();
    }
    object
}

fn policies(intent: &Intent) -> impl Iterator<Item = Value> {
    intent.policies.iter().map(|(number, wanted)| {
        let mut object = policy(*number, wanted);
        if let Some((_, slip)) = intent.slip.filter(|it| it.0 == *number) {
            json_patch::merge(&mut object["spec"], &slip.patch.parse().unwrap());
        }
        object
    })
}

fn policy(number: usize, policy: &Policy) -> Value {
    let nodes = match &policy.nodes {
        NodeChoice::All => json!({ FEATURE_LABEL: "true" }),
        NodeChoice::Zone(zone) => json!({ ZONE_LABEL: zone }),
        NodeChoice::Node(name) => json!({ HOSTNAME_LABEL: name }),
    };
    let nics = match policy.nic {
        Some(name) => json!({ "pfNames": [name] }),
        None => json!({ "vendor": INTEL }),
    };
    let settings = &policy.settings;
    let mut spec = json!({
        "nodeSelector": nodes, "nicSelector": nics, "priority": 99 - number, "resourceName": settings.resource,
        "numVfs": settings.num_vfs, "deviceType": if settings.is_vfio { "vfio-pci" } else { "netdevice" },
    });
    if let Some(mtu) = settings.mtu {
        spec["mtu"] = mtu.into();
    }
    policy_with_spec(&policy_name(number), &spec)
}

pub(crate) fn policy_with_spec(name: &str, spec: &Value) -> Value {
    json!({ "apiVersion": API_VERSION, "kind": "SriovNetworkNodePolicy", "metadata": { "name": name }, "spec": spec })
}

fn budget(node: &str) -> Value {
    json!({
        "apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": { "name": node },
        "spec": { "maxUnavailable": 0, "selector": { "matchLabels": { "app": node } } },
    })
}

/// Returns the labels that other programs than the kubelet give a Node. `None` is a missing label.
pub(crate) fn changing_labels(
    world: &World,
    server: &Server,
    has_daemon: bool,
) -> BTreeMap<&'static str, Option<&'static str>> {
    let zone = world.intent().zones[&server.name];
    let mut labels = BTreeMap::from([
        (FEATURE_LABEL, Some("true")),
        (ZONE_LABEL, (zone != NO_ZONE).then_some(zone)),
        (
            DAEMON_LABEL,
            Some(if has_daemon { "true" } else { "false" }),
        ),
    ]);
    for key in server.truth().lost_labels {
        labels.insert(key, None);
    }
    labels
}

pub(crate) fn node(world: &World, server: &Server, ready_since: &str) -> Value {
    let name = &server.name;
    let mut labels = json!({ HOSTNAME_LABEL: name, "kubernetes.io/os": "linux", "node-role.kubernetes.io/worker": "" });
    json_patch::merge(&mut labels, &json!(changing_labels(world, server, false)));
    json!({
        "apiVersion": "v1", "kind": "Node",
        "metadata": { "name": name, "labels": labels, "annotations": machine_pool::node_annotations(world) },
        "spec": {},
        "status": {
            "conditions": [{ "type": "Ready", "status": "True", "lastTransitionTime": ready_since }],
            "nodeInfo": { "bootID": world.unique_name("boot") }, "allocatable": {},
        },
    })
}

fn daemon_set(name: &str, node_selector: &Value, arguments: &[String]) -> Value {
    let container = json!({ "name": name, "image": name, "args": arguments });
    json!({
        "apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": { "name": name },
        "spec": {
            "selector": { "matchLabels": { "app": name } },
            "template": {
                "metadata": { "labels": { "app": name } },
                "spec": { "nodeSelector": node_selector, "tolerations": [{ "operator": "Exists" }], "containers": [container] },
            },
        },
    })
}

pub(crate) fn selects(daemon_set: &Value, node: &Value) -> bool {
    let selector = daemon_set["spec"]["template"]["spec"]["nodeSelector"].as_object();
    selector
        .into_iter()
        .flatten()
        .all(|(key, value)| value == node.label(key))
}

pub(crate) fn daemon_pod(daemon_set: &Value, name: &str, node: &str) -> Value {
    let template = &daemon_set["spec"]["template"];
    let owner = json!({ "apiVersion": "apps/v1", "kind": "DaemonSet", "name": daemon_set.name(), "uid": daemon_set.uid(), "controller": true });
    let mut pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": name, "namespace": NAMESPACE, "labels": template["metadata"]["labels"], "ownerReferences": [owner] },
        "spec": { "nodeName": node, "containers": template["spec"]["containers"] },
        "status": { "phase": "Pending" },
    });
    if let Some(containers) = template["spec"].get("initContainers") {
        pod["spec"]["initContainers"] = containers.clone();
    }
    pod
}

/// Returns a pod of a user. The `PodDisruptionBudget` for the node selects only pods with a VF.
pub(crate) fn workload_pod(world: &World, server: &Server, resource: Option<&str>) -> Value {
    let node = server.name.as_str();
    let app = if resource.is_some() { node } else { "web" };
    let name = world.unique_name(&format!("app-{app}"));
    let grace = if server.pace.has_slow_pods { 300 } else { 60 };
    let owner = json!({ "apiVersion": "apps/v1", "kind": "ReplicaSet", "name": node, "uid": node, "controller": true });
    let amounts: Value = resource.into_iter().map(|it| (it, "1")).collect();
    let resources = json!({ "requests": amounts, "limits": amounts });
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": name, "namespace": "apps", "labels": { "app": app }, "ownerReferences": [owner] },
        "spec": { "nodeName": node, "terminationGracePeriodSeconds": grace, "containers": [{ "name": "app", "image": "app", "resources": resources }] },
        "status": { "phase": "Pending" },
    })
}
