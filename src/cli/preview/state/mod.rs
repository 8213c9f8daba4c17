//! The state of a cluster that objects are checked against.

mod decode;

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use k8s_openapi::api::core::v1::ConfigMap;

use serde_json::Value;

use super::definitions::{Definitions, NETWORK_KINDS, network_of, target_namespace};
use crate::{
    api::{self, DEFAULT_CONFIG_NAME, SriovNetworkNodeStateSpec, SriovOperatorConfig},
    cli::input::files::Document,
    process::default_control_switches,
    rules::{
        drain::VfResources,
        inject::{ControlSwitches, Nads},
        model::{Cluster, NodeSummary, installation::Installation, pool::Pool, vf_users::VfUsers},
        network::NetworkRef,
        node::{config_daemon::ReportedNode, dra::ClaimObjects},
        render::plugin_volume::PluginVolume,
        rollout::{hold::Trials, stored::NodeStateSummary},
        validate::ResourceKind,
    },
    settings::{ClusterType, Settings},
};

/// The name prefix of a placeholder node, which represents all nodes that one node selector
/// selects.
const ANY_NODE: &str = "selected by ";

/// The state of a cluster that admission reads, and the stored custom resources.
#[derive(Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct ClusterState {
    pub(crate) namespace: String,
    /// False without a cluster: other objects may exist.
    pub(crate) is_complete: bool,
    /// False if the state contains only placeholder nodes, see [`ANY_NODE`].
    pub(crate) has_nodes: bool,
    /// True if a running cluster has answered with its config, or has none.
    pub(crate) knows_config: bool,
    pub(crate) settings: Settings,
    /// The node selector of the deployed config daemon.
    pub(crate) daemon_selector: Option<BTreeMap<String, String>>,
    /// The ConfigMaps of the device plugin.
    pub(crate) plugins: Vec<ConfigMap>,
    pub(crate) plugin_volume: PluginVolume,
    pub(crate) trials: Trials,
    /// True if OpenShift is known to have a hosted control plane, and so no MachineConfigs.
    pub(crate) is_hosted: bool,
    pub(crate) cluster: Cluster,
    pub(crate) nads: Nads,
    pub(crate) definitions: Definitions,
    /// The reason why the state lacks some NetworkAttachmentDefinitions.
    pub(crate) unread_definitions: Option<String>,
    /// True if the change may delete the networks of the operator's namespace, which it keeps here.
    pub(crate) may_lose_networks: bool,
    /// `None` if the pods were not read.
    pub(crate) vf_users: Option<Arc<VfUsers>>,
    pub(crate) claims: ClaimObjects,
    pub(crate) control_switches: ControlSwitches,
    stored: HashMap<ResourceId, Value>,
    /// The other objects that a document changes. The value is null if the object does not exist.
    changed: HashMap<[String; 3], Value>,
    node_states: HashMap<String, DecodedNodeState>,
    pub(crate) nodes: HashMap<String, NodeSummary>,
    /// The objects that are malformed and were ignored, one line each.
    pub(crate) ignored: Vec<String>,
    /// The parts that a dump lacks and a plan depends on, one line each.
    pub(crate) assumptions: Vec<String>,
    /// The warnings about objects that no webhook validates, such as the operator's Deployment.
    pub(crate) warnings: Vec<String>,
}

/// The parts of a node state. A malformed part is `None`.
#[derive(Clone)]
struct DecodedNodeState {
    spec: Option<SriovNetworkNodeStateSpec>,
    reported: Option<ReportedNode>,
    summary: Option<NodeStateSummary>,
}

/// Kind, namespace and name of a custom resource.
type ResourceId = (&'static str, String, String);

impl ClusterState {
    /// Returns the state of an empty cluster whose operator has these settings.
    pub(crate) fn new(settings: Settings) -> Self {
        let mut installation = Installation::from(&settings.components);
        // The cluster type Kubernetes can be a mere default, so treat it as unknown.
        installation
            .cluster_type
            .take_if(|it| *it == ClusterType::Kubernetes);
        // The checker names an ignored network itself, together with the setting.
        installation.networks_in_all_namespaces = true;
        let mut cluster = Cluster::default();
        cluster.set_installation(installation);
        Self {
            namespace: settings.process.namespace.clone(),
            is_complete: true,
            has_nodes: true,
            knows_config: false,
            daemon_selector: None,
            plugins: Vec::new(),
            plugin_volume: PluginVolume::default(),
            trials: Trials::default(),
            is_hosted: false,
            cluster,
            nads: Nads::default(),
            definitions: Definitions::default(),
            unread_definitions: None,
            may_lose_networks: false,
            vf_users: None,
            claims: ClaimObjects::default(),
            // The content of the ConfigMap that the operator creates.
            control_switches: ControlSwitches {
                hugepages: true,
                ..default_control_switches(&settings.admission.injector)
            },
            settings,
            stored: HashMap::new(),
            changed: HashMap::new(),
            node_states: HashMap::new(),
            nodes: HashMap::new(),
            ignored: Vec::new(),
            assumptions: Vec::new(),
            warnings: Vec::new(),
        }
    }

    /// Returns the state of an unknown cluster. A Node without a node state says nothing about
    /// NICs. So without both, the state has a placeholder node for the node selector of each
    /// policy, so that the policies are compared with each other.
    pub(crate) fn unknown(settings: Settings, documents: &[Document]) -> Self {
        let mut state = Self::new(settings).expecting(documents);
        state.is_complete = false;
        let objects = documents.iter().map(|document| &document.object);
        let has = |kind: &str| objects.clone().any(|object| object["kind"] == kind);
        if has("Node") && has("SriovNetworkNodeState") {
            return state;
        }
        state.has_nodes = false;
        for policy in objects.filter(|it| it["kind"] == ResourceKind::NodePolicy.as_str()) {
            let labels: BTreeMap<&str, &str> = policy["spec"]["nodeSelector"]
                .as_object()
                .into_iter()
                .flatten()
                .filter_map(|(key, value)| Some((key.as_str(), value.as_str()?)))
                .collect();
            let node = format!("{ANY_NODE}{labels:?}");
            state.cluster.insert_node(&node, labels, "");
            state.cluster.set_nics(&node, &Arc::default(), false);
        }
        state
    }

    /// Keeps the objects that these documents change, so that a partial manifest can be merged into
    /// them.
    pub(crate) fn expecting(mut self, documents: &[Document]) -> Self {
        let ids = documents.iter().filter_map(|it| changed_id(&it.object));
        self.changed.extend(ids.map(|id| (id, Value::Null)));
        self
    }

    /// Returns the stored version of an object that is no custom resource of a user, if a document
    /// changes it.
    pub(crate) fn changed(&self, object: &Value) -> Option<&Value> {
        self.changed
            .get(&changed_id(object)?)
            .filter(|it| !it.is_null())
    }

    /// Removes a policy or a pool of the operator's namespace. Returns false if it does not exist.
    pub(crate) fn remove(&mut self, kind: ResourceKind, name: &str) -> bool {
        match kind {
            ResourceKind::NodePolicy => self.cluster.remove_policy(name),
            ResourceKind::PoolConfig => self.cluster.set_pool(name, None),
            _ => return false,
        }
        let id = (kind.as_str(), self.namespace.clone(), name.to_owned());
        self.stored.remove(&id).is_some()
    }

    /// Gives a network the definition for its new version, which can be in another namespace.
    pub(crate) fn replace_definition(&mut self, object: &Value, nad: &Value) {
        if let Some(network) = network_of(object, &self.namespace) {
            // A dump can have a network without its definition.
            let stored = self.stored(object).filter(|stored| !is_unready(stored));
            if let Some(namespace) = stored.and_then(target_namespace).map(str::to_owned) {
                self.definitions.assume(namespace, &network);
            }
            self.definitions.abandon(&network);
        }
        self.insert(nad);
    }

    /// Removes a network. The operator then deletes its definition.
    pub(crate) fn remove_network(&mut self, network: &NetworkRef) {
        // A dump can have a network without its definition.
        let id = (
            network.kind.as_str(),
            network.namespace.clone(),
            network.name.clone(),
        );
        let stored = self.stored.remove(&id).filter(|it| !is_unready(it));
        if let Some(namespace) = stored.as_ref().and_then(target_namespace) {
            self.definitions.assume(namespace.to_owned(), network);
        }
        self.definitions.abandon(network);
    }

    /// Returns the stored networks of all kinds.
    pub(crate) fn networks(&self) -> impl Iterator<Item = (NetworkRef, &Value)> {
        let objects = NETWORK_KINDS.into_iter().flat_map(|kind| self.all(kind));
        objects.filter_map(|it| Some((network_of(it, &self.namespace)?, it)))
    }

    /// Returns the stored version of a custom resource.
    pub(crate) fn stored(&self, object: &Value) -> Option<&Value> {
        let kind = object["kind"].as_str().unwrap_or_default();
        self.stored.get(&resource_id(kind, object)?)
    }

    /// Returns the stored spec of the node state.
    pub(crate) fn node_state_spec(&self, node: &str) -> Option<&SriovNetworkNodeStateSpec> {
        self.node_states.get(node)?.spec.as_ref()
    }

    pub(crate) fn node_state_names(&self) -> impl Iterator<Item = &str> {
        self.node_states.keys().map(String::as_str)
    }

    pub(crate) fn node_state(&self, node: &str) -> Option<&NodeStateSummary> {
        self.node_states.get(node)?.summary.as_ref()
    }

    /// Returns the state that the config daemon of a node reports.
    pub(crate) fn reported(&self, node: &str) -> Option<&ReportedNode> {
        self.node_states.get(node)?.reported.as_ref()
    }

    /// Returns the resources with which pods get VFs, by node.
    pub(crate) fn vf_resources(&self) -> BTreeMap<String, VfResources> {
        let prefix = &self.settings.components.resource_prefix;
        let of_node = |node: &str| {
            let state = self.node_state(node);
            let stored: Vec<&str> = match (state, self.nodes.get(node)) {
                (Some(state), Some(node)) => state.resource_names(node).collect(),
                (Some(state), None) => state.written.resources.iter().collect(),
                (None, _) => Vec::new(),
            };
            (
                node.to_owned(),
                VfResources::of_node(prefix, &self.cluster, node, &stored),
            )
        };
        self.cluster.nodes().names().map(of_node).collect()
    }

    /// Returns the stored custom resources of a kind.
    pub(crate) fn all(&self, kind: ResourceKind) -> impl Iterator<Item = &Value> {
        let stored = self.stored.iter();
        let stored = stored.filter(move |((stored, ..), _)| *stored == kind.as_str());
        stored.map(|(_, object)| object)
    }

    /// Returns the config of the operator, if it is stored.
    pub(crate) fn stored_config(&self) -> Option<&Value> {
        let kind = ResourceKind::OperatorConfig.as_str();
        let id = (kind, self.namespace.clone(), DEFAULT_CONFIG_NAME.to_owned());
        self.stored.get(&id)
    }

    /// Returns a warning if the cluster is known to have no config that the operator acts on.
    pub(crate) fn describe_missing_config(&self) -> Option<String> {
        let config = format!(
            "SriovOperatorConfig {DEFAULT_CONFIG_NAME:?} in namespace {}",
            self.namespace
        );
        let cause = match self.stored_config() {
            None if self.knows_config => format!("there is no {config}"),
            Some(stored) if !stored["metadata"]["deletionTimestamp"].is_null() => {
                format!("the {config} is being deleted")
            }
            _ => return None,
        };
        Some(format!(
            "no node changes now, because {cause}. Any change below waits until you create \
             the config"
        ))
    }

    /// Returns the config of the operator, or an empty one if there is none.
    pub(crate) fn config(&self) -> SriovOperatorConfig {
        let mut config: SriovOperatorConfig = self
            .stored_config()
            .and_then(|stored| serde_json::from_value(stored.clone()).ok())
            .unwrap_or_default();
        // Only a config with a uid has an effect, and a file contains none.
        config.metadata.uid.get_or_insert_default();
        config
    }

    /// Returns the pools, sorted by name.
    pub(crate) fn pools(&self) -> Vec<Pool> {
        self.cluster.pools().cloned().collect()
    }
}

fn is_unready(object: &Value) -> bool {
    let mut conditions = object["status"]["conditions"]
        .as_array()
        .into_iter()
        .flatten();
    conditions.any(|condition| condition["type"] == "Ready" && condition["status"] != "True")
}

/// Returns kind, namespace and name of an object that admission reads but does not review.
fn changed_id(object: &Value) -> Option<[String; 3]> {
    let kind = object["kind"].as_str()?;
    let metadata = &object["metadata"];
    let namespace = match kind {
        "Node" => "",
        "ConfigMap" | "DaemonSet" | "NetworkAttachmentDefinition" | "SriovNetworkNodeState" => {
            metadata["namespace"].as_str().unwrap_or("default")
        }
        _ => return None,
    };
    Some([kind, namespace, metadata["name"].as_str()?].map(str::to_owned))
}

fn resource_id(kind: &str, object: &Value) -> Option<ResourceId> {
    if object["apiVersion"] != api::API_VERSION {
        return None;
    }
    let kind = ResourceKind::parse(kind)?;
    let text = |field: &str| object["metadata"][field].as_str();
    let namespace = text("namespace").unwrap_or_default().to_owned();
    Some((kind.as_str(), namespace, text("name")?.to_owned()))
}
