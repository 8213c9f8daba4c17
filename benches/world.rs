//! Generates the cluster and the reviews: nodes with 8 KB of images and annotations, node states
//! with 4 PFs of 8 VFs each, 20 policies, networks, and pods of 6 KB.

use serde_json::{Value, json};
use sriov_operator::internals::Cluster;

use crate::support::NAMESPACE;

/// The number of nodes that the policy of the reviews selects, for any size of the cluster.
pub(crate) const SELECTED: usize = 125;
/// The number of stored policies.
pub(crate) const POLICIES: usize = 20;
/// The number of VFs in the range of each policy.
const VFS_EACH: usize = 2;

pub(crate) fn node_name(number: usize) -> String {
    format!("node-{number:05}")
}

/// Returns true if the policies select this node. They select the same number of nodes for any
/// size, evenly distributed.
fn is_selected(number: usize, of: usize) -> bool {
    let step = (of / SELECTED).max(1);
    number.is_multiple_of(step) && number / step < SELECTED
}

/// Returns how many of `size` nodes the policies select, if they select only some of the first `of`
/// nodes.
pub(crate) fn selected(size: usize, of: usize) -> usize {
    (0..size).filter(|number| is_selected(*number, of)).count()
}

/// Returns a node. The policies select some of the first `of` nodes.
pub(crate) fn node(number: usize, of: usize) -> Value {
    let name = node_name(number);
    let images: Vec<Value> = (0..36)
        .map(|image| {
            json!({
                "names": [format!("registry.example.com/team-{image}/service@sha256:{image:064x}")],
                "sizeBytes": 104_857_600 + image,
            })
        })
        .collect();
    json!({
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {
            "name": name,
            "labels": {
                "kubernetes.io/hostname": name,
                "kubernetes.io/os": "linux",
                "kubernetes.io/arch": "amd64",
                "node-role.kubernetes.io/worker": "",
                "topology.kubernetes.io/zone": format!("zone-{}", number % 3),
                "rack": format!("rack-{:03}", number / 40),
                "pool": if is_selected(number, of) { "sriov" } else { "plain" },
            },
            "annotations": { "example.com/inventory": "x".repeat(3_500) },
        },
        "spec": { "providerID": format!("bare-metal://{name}") },
        "status": { "images": images },
    })
}

/// Returns a pool with one canary for the nodes of a rack.
pub(crate) fn pool_of_rack(rack: usize, max_unavailable: usize) -> Value {
    let labels = json!({ "kubernetes.io/os": "linux", "rack": rack.to_string() });
    json!({
        "apiVersion": "sriovnetwork.openshift.io/v1",
        "kind": "SriovNetworkPoolConfig",
        "metadata": {
            "name": format!("rack-{rack}"),
            "namespace": NAMESPACE,
            "annotations": { "sriovnetwork.openshift.io/rollout-canary-nodes": "1" },
        },
        "spec": { "maxUnavailable": max_unavailable, "nodeSelector": { "matchLabels": labels } },
    })
}

/// Returns the node state of a node.
pub(crate) fn state(number: usize) -> Value {
    let interfaces: Vec<Value> = (0..4)
        .map(|pf| {
            let vfs: Vec<Value> = (0..8)
                .map(|vf| {
                    json!({
                        "vfID": vf, "name": format!("ens1f{pf}v{vf}"), "mac": format!("02:00:00:00:{pf:02x}:{vf:02x}"),
                        "mtu": 1500, "vendor": "8086", "deviceID": "154c", "driver": "iavf",
                        "pciAddress": format!("0000:18:{:02x}.{vf}", pf + 2),
                    })
                })
                .collect();
            json!({
                "name": format!("ens1f{pf}"), "altNames": [format!("enp24s0f{pf}")], "Vfs": vfs,
                "pciAddress": format!("0000:18:00.{pf}"), "vendor": "8086", "deviceID": "158b", "driver": "i40e",
                "totalvfs": 64, "numVfs": 8, "mtu": 1500, "linkType": "ETH", "linkSpeed": "25000 Mb/s",
                "mac": format!("02:00:00:00:00:{pf:02x}"), "linkAdminState": "up", "eSwitchMode": "legacy",
            })
        })
        .collect();
    json!({
        "apiVersion": "sriovnetwork.openshift.io/v1",
        "kind": "SriovNetworkNodeState",
        "metadata": { "name": node_name(number), "namespace": NAMESPACE },
        "spec": {},
        "status": { "interfaces": interfaces, "syncStatus": "Succeeded" },
    })
}

/// Returns the node state of a node with two Intel ports and two ConnectX ports.
pub(crate) fn mixed_state(number: usize) -> Value {
    let mut state = state(number);
    for port in 0..2 {
        let nic = &mut state["status"]["interfaces"][port + 2];
        nic["pciAddress"] = format!("0000:3b:00.{port}").into();
        nic["vendor"] = "15b3".into();
        nic["deviceID"] = "1017".into();
        nic["driver"] = "mlx5_core".into();
        nic["totalvfs"] = 8.into();
    }
    state
}

/// Returns a stored policy.
pub(crate) fn policy(number: usize) -> Value {
    let first = number / 4 * VFS_EACH;
    let pf_name = format!("ens1f{}#{first}-{}", number % 4, first + VFS_EACH - 1);
    policy_of(&format!("policy-{number:02}"), &pf_name)
}

/// Returns the policy of the reviews, which does not conflict with the stored ones.
pub(crate) fn asked_policy() -> Value {
    policy_of("asked", "ens1f0#40-47")
}

/// Returns the node selector of one node.
pub(crate) fn host(number: usize) -> Value {
    json!({ "kubernetes.io/hostname": node_name(number) })
}

/// Returns the stored policy of one node.
pub(crate) fn policy_of_host(number: usize) -> Value {
    policy_for(&node_name(number), &host(number), "ens1f1")
}

/// Returns a policy for a whole NIC of the selected nodes.
pub(crate) fn policy_for(name: &str, nodes: &Value, nic: &str) -> Value {
    let mut policy = policy_of(name, nic);
    policy["spec"]["nodeSelector"] = nodes.clone();
    policy
}

fn policy_of(name: &str, pf_name: &str) -> Value {
    json!({
        "apiVersion": "sriovnetwork.openshift.io/v1",
        "kind": "SriovNetworkNodePolicy",
        "metadata": { "name": name, "namespace": NAMESPACE },
        "spec": {
            "resourceName": name.replace('-', "_"), "nodeSelector": { "pool": "sriov" }, "numVfs": 64, "priority": 10,
            "nicSelector": { "vendor": "8086", "pfNames": [pf_name] }, "deviceType": "netdevice", "isRdma": false,
        },
    })
}

/// Returns the `ConfigMap` of the supported NICs.
pub(crate) fn nic_ids() -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": { "name": "supported-nic-ids", "namespace": NAMESPACE },
        "data": { "Intel_i40e_XXV710": "8086 158b 154c", "Nvidia_mlx5_ConnectX-5": "15b3 1017 1018" },
    })
}

/// Returns a network.
pub(crate) fn nad(number: usize) -> Value {
    let resource = format!("openshift.io/resource_{}", number % 50);
    json!({
        "apiVersion": "k8s.cni.cncf.io/v1",
        "kind": "NetworkAttachmentDefinition",
        "metadata": {
            "name": nad_name(number), "namespace": "default",
            "annotations": { "k8s.v1.cni.cncf.io/resourceName": resource },
        },
        "spec": { "config": json!({
            "cniVersion": "1.0.0", "name": nad_name(number), "type": "sriov", "vlan": number % 4094,
            "ipam": {"type": "whereabouts", "range": "10.0.0.0/8"},
        }).to_string() },
    })
}

pub(crate) fn nad_name(number: usize) -> String {
    format!("net-{number:05}")
}

/// Returns the cluster for the pure functions.
pub(crate) fn cluster(nodes: usize) -> Cluster {
    let nodes = (0..nodes).map(|number| node(number, nodes));
    cluster_of(nodes, state, (0..POLICIES).map(policy))
}

/// Returns 1000 nodes, of which 900 have the label `wide`. Each stored policy has its own nodes,
/// and neighbors have different policies.
pub(crate) fn cluster_of_teams(state: fn(usize) -> Value) -> Cluster {
    let team = |number: usize| format!("team-{}", number % POLICIES);
    let nodes = (0..1_000).map(|number| {
        let mut node = node(number, 1);
        node["metadata"]["labels"]["team"] = team(number).into();
        node["metadata"]["labels"]["wide"] = if number < 900 { "yes" } else { "no" }.into();
        node
    });
    let policy = |number| policy_for(&team(number), &json!({ "team": team(number) }), "ens1f1");
    cluster_of(nodes, state, (0..POLICIES).map(policy))
}

/// Returns a cluster with a policy for each node.
pub(crate) fn cluster_of_hosts(nodes: usize) -> Cluster {
    let policies = (0..nodes).map(policy_of_host);
    cluster_of((0..nodes).map(|number| node(number, 1)), state, policies)
}

fn cluster_of(
    nodes: impl Iterator<Item = Value>,
    state: fn(usize) -> Value,
    policies: impl Iterator<Item = Value>,
) -> Cluster {
    let mut cluster = Cluster::default();
    let objects = nodes
        .enumerate()
        .flat_map(|(number, node)| [node, state(number)]);
    for object in objects.chain(policies).chain([nic_ids()]) {
        let ignored = cluster.insert_object(&object, NAMESPACE);
        assert!(ignored.is_empty(), "{ignored:?}");
    }
    cluster
}

/// Returns a pod with these networks. Its review has 6 KB.
pub(crate) fn pod(networks: Option<&str>) -> Value {
    let env: Vec<Value> = (0..16)
        .map(|number| json!({"name": format!("SETTING_{number}"), "value": format!("value of setting {number}")}))
        .collect();
    let container = |name: &str| {
        json!({
            "name": name, "image": "registry.example.com/team/service:v1.2.3", "env": env,
            "command": ["/usr/bin/service"], "args": ["--verbose", "--listen=0.0.0.0:8080", "--config=/etc/config.yaml"],
            "ports": [{"name": "http", "containerPort": 8080, "protocol": "TCP"}],
            "resources": {"requests": {"cpu": "500m", "memory": "256Mi"}, "limits": {"cpu": "1", "memory": "512Mi"}},
            "volumeMounts": [
                {"name": "config", "mountPath": "/etc/config"},
                {"name": "kube-api-access", "mountPath": "/var/run/secrets/kubernetes.io/serviceaccount", "readOnly": true},
            ],
            "livenessProbe": {"httpGet": {"path": "/healthz", "port": "http", "scheme": "HTTP"}, "periodSeconds": 10},
            "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File",
            "imagePullPolicy": "IfNotPresent",
        })
    };
    let mut pod = json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "generateName": "service-5d9c7b8f6-", "namespace": "default",
            "labels": {"app": "service", "pod-template-hash": "5d9c7b8f6"},
            "annotations": {"example.com/checksum": format!("{:064x}", 7), "prometheus.io/scrape": "true"},
            "ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "service-5d9c7b8f6",
                "uid": "7c1a6c2e-52b1-4d0e-9a0a-0c6f3f1b2a11", "controller": true, "blockOwnerDeletion": true}],
        },
        "spec": {
            "containers": [container("service"), container("sidecar")],
            "volumes": [
                {"name": "config", "configMap": {"name": "service", "defaultMode": 420}},
                {"name": "kube-api-access", "projected": {"sources": [{"serviceAccountToken": {"expirationSeconds": 3607, "path": "token"}}]}},
            ],
            "restartPolicy": "Always", "serviceAccountName": "service", "schedulerName": "default-scheduler",
            "tolerations": [{"key": "node.kubernetes.io/not-ready", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300}],
        },
    });
    if let Some(networks) = networks {
        pod["metadata"]["annotations"]["k8s.v1.cni.cncf.io/networks"] = networks.into();
    }
    let missing = 6_144_usize.saturating_sub(review(&pod).len());
    pod["metadata"]["annotations"]["example.com/notes"] = "n".repeat(missing).into();
    pod
}

/// Returns the review of a new object.
pub(crate) fn review(object: &Value) -> Vec<u8> {
    let api_version = object["apiVersion"].as_str().unwrap_or_default();
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    let kind = json!({"group": group, "version": version, "kind": object["kind"]});
    let resource = json!({"group": group, "version": version, "resource": "any"});
    json!({
        "kind": "AdmissionReview",
        "apiVersion": "admission.k8s.io/v1",
        "request": {
            "uid": "705ab4f5-6393-11e8-b7cc-42010a800002",
            "kind": kind, "resource": resource, "requestKind": kind, "requestResource": resource,
            "name": object["metadata"]["name"], "namespace": object["metadata"]["namespace"],
            "operation": "CREATE",
            "userInfo": {"username": "system:serviceaccount:kube-system:replicaset-controller",
                "groups": ["system:serviceaccounts", "system:authenticated"]},
            "object": object, "oldObject": null,
            // The operator does not remember the policy of a dry run.
            "dryRun": true,
            "options": {"kind": "CreateOptions", "apiVersion": "meta.k8s.io/v1"},
        },
    })
    .to_string()
    .into_bytes()
}
