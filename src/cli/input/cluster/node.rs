//! The Nodes and NICs that the commands read, and the flags that choose nodes.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Node, Pod, PodSpec};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{FactReader, ReadError};
use crate::{
    api::{
        SriovNetworkNodeStateSpec, SriovNetworkNodeStateStatus,
        node_state::{Interface, InterfaceStatus},
    },
    base::time::span,
    k8s::collection::Collection,
    rules::{
        model::{NodeSummary, host_report::speed_mbps, vf_range::VfRange},
        node::config_daemon::{failures::SETTLING, link::nics_without_link},
    },
    settings::dns_subdomain,
};

pub(crate) type NodesByName = BTreeMap<String, NodeSummary>;

/// A Node with its name.
#[derive(Deserialize)]
#[serde(try_from = "Value")]
pub(crate) struct NameAndNode(pub(crate) String, pub(crate) NodeSummary);

impl TryFrom<Value> for NameAndNode {
    type Error = serde_json::Error;

    fn try_from(node: Value) -> Result<Self, Self::Error> {
        let name = String::deserialize(&node["metadata"]["name"])?;
        Ok(Self(name, NodeSummary::deserialize(node)?))
    }
}

/// Returns all Nodes, except for the malformed ones.
pub(crate) async fn read_nodes(reader: &FactReader<'_>) -> Result<NodesByName, ReadError> {
    let mut nodes = NodesByName::new();
    let add = |_: &_, NameAndNode(name, node)| drop(nodes.insert(name, node));
    let all = Collection::of::<Node>(None);
    reader.scan(&all, |_| true, add).await.required()?;
    Ok(nodes)
}

/// The steps for a NIC that is not in the list of supported NICs.
pub(crate) const ALLOW_NIC: &str = "To allow a NIC, add its PCI IDs to the chart value \
    supportedExtraNICs, such as 'MyNIC: \"8086 1521 1520\"' for \
     vendor, PF and VF, and delete the pods of the config daemon";

/// The flags that limit a list to some nodes.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct NodeFilterArgs {
    /// Names of nodes. The default is all nodes.
    #[arg(value_name = "NODE", value_parser = node_name)]
    pub(crate) nodes: Vec<String>,
    /// Label selector of the nodes, as with kubectl, such as rack=a.
    #[arg(short = 'l', long, value_name = "SELECTOR", conflicts_with = "nodes")]
    pub(crate) selector: Option<String>,
}

impl NodeFilterArgs {
    /// Returns the Nodes to list. The caller still needs [`Self::has_name`].
    pub(crate) fn nodes(&self) -> Collection {
        let nodes = self.narrow(Collection::of::<Node>(None), "metadata.name");
        match &self.selector {
            Some(selector) => nodes.selected_by(selector.clone()),
            None => nodes,
        }
    }

    /// Lets the API server select the objects of a single node. `field` contains the name of the
    /// node.
    pub(crate) fn narrow(&self, all: Collection, field: &str) -> Collection {
        match self.nodes.as_slice() {
            [node] => all.with_field(field, node),
            _ => all,
        }
    }

    /// Returns true if the user has named this node, or no node.
    pub(crate) fn has_name(&self, node: &str) -> bool {
        self.nodes.is_empty() || self.nodes.iter().any(|named| named == node)
    }

    /// Fails if a named node does not exist.
    pub(crate) fn check_names(&self, exists: impl Fn(&str) -> bool) -> Result<()> {
        match self.nodes.iter().find(|node| !exists(node)) {
            Some(node) => bail!("the node {node} does not exist"),
            None => Ok(()),
        }
    }
}

/// Parses `NAME` or `node/NAME`.
pub(crate) fn node_name(text: &str) -> Result<String, &'static str> {
    dns_subdomain(text.strip_prefix("node/").unwrap_or(text))
}

/// Returns the number of VFs that a spec gives each resource, by its name without the prefix.
pub(crate) fn wanted_vfs(spec: &SriovNetworkNodeStateSpec) -> BTreeMap<String, i64> {
    let mut wanted = BTreeMap::new();
    let nics = spec.interfaces.iter().flatten();
    for group in nics.flat_map(|nic| nic.vf_groups.iter().flatten()) {
        let range = group.vf_range.as_deref().and_then(VfRange::parse);
        if let Some((resource, range)) = group.resource_name.clone().zip(range) {
            *wanted.entry(resource).or_default() += i64::from(range.end() - range.start()) + 1;
        }
    }
    wanted
}

/// The status of a node state with only its NICs and its `syncStatus`, so that an error in a
/// condition hides no NIC.
#[derive(Debug, Default, Deserialize)]
#[serde(from = "NicFields")]
pub(crate) struct NicStatus(pub(crate) SriovNetworkNodeStateStatus);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct NicFields {
    interfaces: Option<Vec<InterfaceStatus>>,
    sync_status: Option<String>,
}

impl From<NicFields> for NicStatus {
    fn from(fields: NicFields) -> Self {
        Self(SriovNetworkNodeStateStatus {
            interfaces: fields.interfaces,
            sync_status: fields.sync_status,
            ..SriovNetworkNodeStateStatus::default()
        })
    }
}

/// The link of a NIC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum LinkState {
    Up,
    /// The interface is up, but has no carrier.
    NoCarrier,
    /// The interface is down, so that the state of the cable is unknown.
    Down,
    Unknown,
}

/// Returns the reported NICs with their links, and their speeds in Mbit/s.
pub(crate) fn links(
    status: &SriovNetworkNodeStateStatus,
) -> Vec<(&InterfaceStatus, LinkState, Option<i32>)> {
    let nics = status.interfaces.iter().flatten();
    let all = nics.clone().map(|nic| Interface {
        pci_address: nic.pci_address.clone(),
        ..Interface::default()
    });
    let all = SriovNetworkNodeStateSpec {
        interfaces: Some(all.collect()),
        ..SriovNetworkNodeStateSpec::default()
    };
    let without_link: Vec<&InterfaceStatus> = nics_without_link(&all, status).collect();
    nics.map(|nic| {
        let speed = nic.link_speed.as_deref().and_then(speed_mbps);
        match speed {
            _ if nic.link_admin_state.as_deref() == Some("down") => (nic, LinkState::Down, None),
            Some(speed) => (nic, LinkState::Up, Some(speed)),
            None if without_link.contains(&nic) => (nic, LinkState::NoCarrier, None),
            None => (nic, LinkState::Unknown, None),
        }
    })
    .collect()
}

/// Returns true if a pod is being replaced, or is too young to have done its work.
pub(crate) fn is_pod_new(pod: &Pod, now: Timestamp) -> bool {
    let created = &pod.metadata.creation_timestamp;
    let deleted = &pod.metadata.deletion_timestamp;
    let changed = deleted.as_ref().or(created.as_ref());
    changed.is_some_and(|changed| span(changed.0, now) < SETTLING)
}

/// Returns the prefix of the resource names, which is an argument of the device plugin.
pub(crate) fn resource_prefix(plugin: Option<&PodSpec>) -> Option<&str> {
    let containers = plugin.into_iter().flat_map(|spec| &spec.containers);
    let mut arguments = containers.flat_map(|container| container.args.iter().flatten());
    arguments.find_map(|argument| argument.strip_prefix("--resource-prefix="))
}
