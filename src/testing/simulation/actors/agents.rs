//! Agents are pods of users that no drain removes: the pods of DaemonSets, and a static pod. One
//! agent of each node must restart after each drain, and one after the loss of its VF. Each other
//! agent lacks one of the conditions.

use std::sync::Arc;

use serde_json::{Value, json};

use super::{nic::Nic, server::Server};
use crate::testing::simulation::{
    objects::{ObjectFields, RESTART_AFTER_DRAIN, annotation_patch},
    world::World,
};

const NAMESPACE: &str = "agents";
const DAEMON_SETS: &str = "/apis/apps/v1/namespaces/agents/daemonsets";
/// The image that no kubelet can pull.
const MISSING_IMAGE: &str = "missing";

/// Runs, has a VF and a DaemonSet, and asks for a restart.
pub(crate) const ASKING: &str = "agent-asking";
/// Has no annotation. Only this agent has a network, so Multus reports the address of its VF.
pub(crate) const SILENT: &str = "agent-silent";
const DECLINING: &str = "agent-declining";
const WITHOUT_VF: &str = "agent-without-vf";
const PENDING: &str = "agent-pending";
const STATIC: &str = "agent-static";

/// The label `app` of each agent.
pub(crate) const AGENTS: [&str; 6] = [ASKING, SILENT, DECLINING, WITHOUT_VF, PENDING, STATIC];

/// Creates the DaemonSets, because a drain evicts a pod whose DaemonSet does not exist.
pub(crate) fn install(world: &World) {
    for app in AGENTS.into_iter().filter(|app| *app != STATIC) {
        let daemon_set =
            json!({ "apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": { "name": app } });
        world.api.put_as("kubectl", DAEMON_SETS, daemon_set);
    }
}

/// Returns a new pod of an agent, for a server that offers this resource.
pub(crate) fn pod(world: &World, server: &Server, app: &str, resource: &str) -> Value {
    let name = world.unique_name(&format!("{app}-{}", server.name));
    let owner = json!({ "apiVersion": "apps/v1", "kind": "DaemonSet", "name": app, "uid": app, "controller": true });
    let resources = json!({ "requests": { resource: "1" }, "limits": { resource: "1" } });
    let mut metadata = json!({
        "name": name, "namespace": NAMESPACE, "labels": { "app": app },
        "annotations": { RESTART_AFTER_DRAIN: "true" }, "ownerReferences": [owner],
    });
    let mut container = json!({ "name": "agent", "image": "agent", "resources": resources });
    match app {
        SILENT => metadata["annotations"] = json!({}),
        DECLINING => metadata["annotations"][RESTART_AFTER_DRAIN] = "false".into(),
        WITHOUT_VF => container["resources"] = json!({}),
        PENDING => container["image"] = MISSING_IMAGE.into(),
        STATIC => {
            metadata["annotations"]["kubernetes.io/config.mirror"] = app.into();
            metadata["ownerReferences"] = json!([{
                "apiVersion": "v1", "kind": "Node", "name": server.name, "uid": server.name, "controller": true,
            }]);
        }
        _ => {}
    }
    json!({
        "apiVersion": "v1", "kind": "Pod", "metadata": metadata,
        "spec": { "nodeName": server.name, "tolerations": [{ "operator": "Exists" }], "containers": [container] },
        "status": { "phase": "Pending" },
    })
}

/// Returns the annotation with which Multus reports that a pod has the first VF of a NIC.
pub(super) fn network_status(nic: &Nic) -> Value {
    let networks = json!([{ "device-info": { "pci": { "pci-address": nic.vf_address(0) } } }]);
    annotation_patch("k8s.v1.cni.cncf.io/network-status", networks.to_string())
}

/// Returns the pods that have a VF of a NIC open through `vfio-pci`. Only [`ASKING`] and [`SILENT`]
/// open their VFs, because each other agent would block its node for good.
pub(super) fn find_holders(world: &World, server: &Server, nic: usize) -> Vec<Arc<Value>> {
    let truth = server.truth();
    let nic = &truth.nics[nic];
    let is_vfio = nic.vfs.first().is_some_and(|vf| vf.is_vfio);
    let mut pods = world.pods_on(&server.name);
    pods.retain(|pod| {
        is_vfio && [ASKING, SILENT].contains(&pod.label("app")) && nic.users.contains(pod.name())
    });
    pods
}

/// Returns true if a pod has a VF that still exists.
pub(crate) fn has_vf(server: &Server, pod: &Value) -> bool {
    let truth = server.truth();
    truth.nics.iter().any(|nic| nic.users.contains(pod.name()))
}

pub(crate) fn is_agent(pod: &Value) -> bool {
    pod["metadata"]["namespace"].text() == NAMESPACE
}

pub(super) fn lacks_image(pod: &Value) -> bool {
    pod["spec"]["containers"][0]["image"] == MISSING_IMAGE
}
