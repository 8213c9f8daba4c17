//! The objects on which the answers about a node are based.

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::api::{
    apps::v1::DaemonSet,
    core::v1::{ConfigMap, Event, Node, Pod},
};
use serde_json::json;

use crate::{
    api::{
        SriovNetworkNodePolicy, SriovNetworkNodeState, SriovNetworkPoolConfig, SriovOperatorConfig,
    },
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::{
            Readable,
            daemon_log::DaemonLog,
            judged_node::{NodeContext, NodeWithVerdict},
            node::{is_pod_new, resource_prefix},
            unused_nics::UsedModels,
        },
    },
    rules::{
        drain::drained_pod::DrainedPod,
        model::{NodeSummary, supported_nics::SupportedNics},
        render::{CONFIG_DAEMON, DEVICE_PLUGIN},
        rollout::{conditions::changed_at, terms::NodeWait},
        workload::pod::find_pod,
    },
};

/// The objects on which the answers about a node are based.
#[derive(Clone, Debug)]
pub(crate) struct NodeFacts {
    pub(super) now: Timestamp,
    pub(super) name: String,
    /// The namespace of the operator.
    pub(super) namespace: String,
    pub(super) node: Readable<Option<Node>>,
    pub(super) state: Readable<Option<SriovNetworkNodeState>>,
    pub(super) config: Readable<Option<SriovOperatorConfig>>,
    pub(super) policies: Readable<Vec<SriovNetworkNodePolicy>>,
    pub(super) pools: Readable<Vec<SriovNetworkPoolConfig>>,
    pub(super) daemon_set: Readable<Option<DaemonSet>>,
    pub(super) supported_nics: Readable<Option<SupportedNics>>,
    pub(super) plugin_config: Readable<Vec<ConfigMap>>,
    /// The pods of the operator on this node, and those that the scheduler has not placed.
    pub(super) pods: Readable<Vec<Pod>>,
    /// The Events about the node state.
    pub(super) events: Readable<Vec<Event>>,
    /// The result of [`Self::judge`].
    pub(super) judged: Option<NodeWithVerdict>,
    /// The log of the config daemon, if it has not finished.
    pub(super) log: Option<DaemonLog>,
    /// The reason why a change of the node or its drain waits.
    pub(super) held: Option<NodeWait>,
    pub(super) is_operator_stopped: bool,
    /// The pods that have lost their VFs, or keep those of another resource. `None` if the pods
    /// cannot be read.
    pub(super) pod_problems: Option<Vec<Explanation>>,
    /// The pods that can block the current change with an open VF.
    pub(super) vfio_pods: Vec<DrainedPod>,
    /// Empty unless a policy selects the node, but none of its NICs.
    pub(super) used_models: UsedModels,
}

impl NodeFacts {
    pub(super) fn node(&self) -> Option<&Node> {
        self.node.read()?.as_ref()
    }

    pub(super) fn node_summary(&self) -> Option<NodeSummary> {
        serde_json::from_value(json!(self.node()?)).ok()
    }

    pub(super) fn labels(&self) -> Option<&BTreeMap<String, String>> {
        self.node()?.metadata.labels.as_ref()
    }

    pub(super) fn state(&self) -> Option<&SriovNetworkNodeState> {
        self.state.read()?.as_ref()
    }

    /// Returns the verdict about the node, or `None` without a node state.
    pub(super) fn judged(&self) -> Option<&NodeWithVerdict> {
        self.judged.as_ref()
    }

    /// Stores the verdict that follows from the Node, the node state, the pods and the Events.
    pub(super) fn judge(&mut self) {
        let node = self.node_summary();
        let context = NodeContext {
            prefix: self.prefix(),
            events: self.events.read().map_or_default(Vec::as_slice),
        };
        let state = self.state();
        self.judged = state.and_then(|state| NodeWithVerdict::new(node, state, context, self.now));
    }

    /// Returns the prefix of the resources.
    pub(super) fn prefix(&self) -> Option<&str> {
        resource_prefix(self.pod(DEVICE_PLUGIN)?.spec.as_ref())
    }

    /// Returns when a user has changed a policy last.
    pub(super) fn policies_changed_at(&self) -> Option<Timestamp> {
        let policies = self.policies.read()?.iter();
        policies
            .filter_map(|policy| changed_at(&policy.metadata))
            .max()
    }

    /// Returns the pod of a DaemonSet for this node.
    pub(super) fn pod(&self, app: &str) -> Option<&Pod> {
        find_pod(self.pods.read()?, app, &self.name)
    }

    /// Returns true if a pod is being replaced, or is too young to have done its work.
    pub(super) fn is_new(&self, pod: &Pod) -> bool {
        is_pod_new(pod, self.now)
    }

    /// Returns the settings of the node that differ from the spec of its node state.
    pub(super) fn difference(&self) -> Option<Evidence> {
        let difference = self.judged()?.state.details.differences.as_deref()?;
        Some(Evidence::new(
            &self.state_name(),
            "status -> spec",
            difference,
        ))
    }

    /// Returns the command that shows the log of the config daemon.
    pub(super) fn show_daemon_log(&self) -> String {
        match self.pod(CONFIG_DAEMON) {
            Some(pod) => self.kubectl(&format!("logs {} --tail=100", name_of(pod))),
            None => self.kubectl("get pods -o wide"),
        }
    }

    /// Returns the command that shows the node state.
    pub(super) fn show_state(&self) -> String {
        self.kubectl(&format!("get sriovnetworknodestate {} -o yaml", self.name))
    }

    /// Returns the name of the Node for messages.
    pub(super) fn node_name(&self) -> String {
        format!("Node {}", self.name)
    }

    /// Returns the name of the node state for messages.
    pub(super) fn state_name(&self) -> String {
        format!("SriovNetworkNodeState {}", self.name)
    }

    /// Returns the command that the table of waits suggests.
    pub(super) fn next_for(&self, wait: &NodeWait) -> String {
        wait.next_command(self.kubectl("").trim_end(), &self.name)
    }

    /// Returns a command of kubectl in the namespace of the operator.
    pub(super) fn kubectl(&self, arguments: &str) -> String {
        format!("kubectl -n {} {arguments}", self.namespace)
    }

    /// Returns the command for a step that the operator has omitted. `status` would only lead back
    /// to `explain`.
    pub(super) fn operator_log(&self) -> String {
        self.kubectl("logs --selector app.kubernetes.io/name=sriov-operator --tail=100")
    }
}

/// Returns the name of a pod, which every stored pod has.
pub(super) fn name_of(pod: &Pod) -> &str {
    pod.metadata.name.as_deref().unwrap_or_default()
}
