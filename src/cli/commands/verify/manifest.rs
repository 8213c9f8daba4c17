//! The manifest of a test pod. It satisfies the Pod Security level `restricted`.

use std::{collections::BTreeMap, net::IpAddr, time::Duration};

use ipnet::IpNet;
use serde_json::{Value, json};

use super::network::TestedNetwork;
use crate::{
    api::annotations::{INJECTED_RESOURCES, NETWORKS},
    cli::input::cluster::operator_image::OperatorImage,
};

/// The name of the container, and the value of the label `app.kubernetes.io/name`.
pub(super) const CONTAINER: &str = "sriov-verify";
/// The name of the VF in a pod.
pub(super) const INTERFACE: &str = "net1";
const REPORT_PATH: &str = "/dev/termination-log";
/// The time by which a pod outlives the command, so that the command reports its own time limit.
const EXTRA_LIFETIME: Duration = Duration::from_secs(30);

/// The nodes on which a pod may run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PodPlacement {
    Anywhere,
    /// The user has named the node, so the pod tolerates its taints.
    On(String),
    NotOn(String),
}

/// The settings that both pods share.
#[derive(Clone, Debug)]
pub(super) struct TestPodSettings {
    pub(super) namespace: String,
    pub(super) image: OperatorImage,
    pub(super) test_id: u64,
    /// The time limit of the command.
    pub(super) timeout: Duration,
}

/// The settings of one pod.
pub(super) struct PodRole<'a> {
    pub(super) name: &'a str,
    pub(super) placement: &'a PodPlacement,
    /// The address that the pod requests from the IPAM plugin.
    pub(super) address: Option<IpNet>,
    /// The addresses of the responder. Empty for the responder itself.
    pub(super) peers: &'a [IpAddr],
}

impl TestPodSettings {
    pub(super) fn pod(&self, network: &TestedNetwork, role: &PodRole<'_>) -> Value {
        let mut selection =
            json!({"namespace": network.namespace, "name": network.name, "interface": INTERFACE});
        if let Some(address) = role.address {
            selection["ips"] = json!([address.to_string()]);
        }
        let devices: BTreeMap<&String, u32> = network.resources.iter().map(|it| (it, 1)).collect();
        let resources = |cpu: &str, memory: &str| {
            let mut resources = json!(devices);
            resources["cpu"] = cpu.into();
            resources["memory"] = memory.into();
            resources
        };
        let lifetime = (self.timeout + EXTRA_LIFETIME).as_secs();
        let mut arguments = vec![
            "probe".to_owned(),
            format!("--interface={INTERFACE}"),
            format!("--test-id={}", self.test_id),
            format!("--lifetime={lifetime}s"),
            format!("--report={REPORT_PATH}"),
        ];
        arguments.extend(role.peers.iter().map(|peer| format!("--peer={peer}")));
        let mut pod = json!({
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {
                "name": role.name,
                "namespace": self.namespace,
                "labels": {"app.kubernetes.io/name": CONTAINER},
                "annotations": {
                    NETWORKS: json!([selection]).to_string(),
                    // Otherwise, an injector that honors existing resources adds a second VF.
                    INJECTED_RESOURCES: json!(devices).to_string(),
                },
            },
            "spec": {
                "restartPolicy": "Never",
                // Also ends a pod whose container never starts.
                "activeDeadlineSeconds": lifetime + EXTRA_LIFETIME.as_secs(),
                "terminationGracePeriodSeconds": 1,
                "automountServiceAccountToken": false,
                "enableServiceLinks": false,
                "imagePullSecrets": self.image.pull_secrets,
                // The image sets the user, and OpenShift replaces it.
                "securityContext": {"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}},
                "containers": [{
                    "name": CONTAINER,
                    "image": self.image.name,
                    "imagePullPolicy": self.image.pull_policy,
                    "args": arguments,
                    "terminationMessagePath": REPORT_PATH,
                    // An image without the command writes its error only to the log.
                    "terminationMessagePolicy": "FallbackToLogsOnError",
                    // A ResourceQuota can require all four values.
                    "resources": {"requests": resources("100m", "64Mi"), "limits": resources("1", "128Mi")},
                    "securityContext": {
                        "allowPrivilegeEscalation": false,
                        "readOnlyRootFilesystem": true,
                        "capabilities": {"drop": ["ALL"]},
                    },
                }],
            },
        });
        match role.placement {
            PodPlacement::Anywhere => {}
            PodPlacement::On(node) => {
                pod["spec"]["affinity"] = node_affinity("In", node);
                pod["spec"]["tolerations"] = json!([{"operator": "Exists"}]);
            }
            PodPlacement::NotOn(node) => pod["spec"]["affinity"] = node_affinity("NotIn", node),
        }
        pod
    }
}

/// Unlike `nodeName`, an affinity lets the scheduler check that the node has a free VF.
fn node_affinity(operator: &str, node: &str) -> Value {
    let field = json!({"key": "metadata.name", "operator": operator, "values": [node]});
    let required = json!({"nodeSelectorTerms": [{"matchFields": [field]}]});
    json!({"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": required}})
}
