//! A node as the commands have read it, for the same view that the operator has, and the flags that choose nodes.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Event, Node, Pod, PodSpec};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    api::{
        SriovNetworkNodeState, SriovNetworkNodeStateSpec, SriovNetworkNodeStateStatus,
        node_state::{Interface, InterfaceStatus},
    },
    base::{
        names::check_dns_subdomain,
        text::{non_empty, one_line, shorten},
        time::span,
    },
    k8s::{collection::Collection, event_time::occurrences},
    rules::{
        model::NodeSummary,
        node::config_daemon::{
            failures::{REBOOT_EVENT, SETTLING},
            link::nics_without_link,
        },
        rollout::{
            stored::{MAX_ERROR_BYTES, NodeStateSummary},
            view::{DaemonProgress, NodeHistory, ObservedNode, Observer, view_with_history},
        },
    },
};

/// The longest error that is shown.
const MAX_ERROR: usize = 4096;

pub(crate) type NodesByName = BTreeMap<String, NodeSummary>;

/// A Node with its name.
#[derive(Deserialize)]
#[serde(try_from = "Value")]
pub(crate) struct NamedNode(pub(crate) String, pub(crate) NodeSummary);

impl TryFrom<Value> for NamedNode {
    type Error = serde_json::Error;

    fn try_from(node: Value) -> Result<Self, Self::Error> {
        let name = String::deserialize(&node["metadata"]["name"])?;
        Ok(Self(name, NodeSummary::deserialize(node)?))
    }
}

/// The steps for a NIC that is not in the list of supported NICs.
pub(crate) const ALLOW_NIC: &str = "To allow a NIC, add its PCI IDs to the chart value supportedExtraNICs, such as 'MyNIC: \"8086 1521 1520\"' for \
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

    /// Lets the API server select the objects of a single node. `field` contains the name of the node.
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
    let name = text.strip_prefix("node/").unwrap_or(text);
    check_dns_subdomain(name).map(|()| name.to_owned())
}

/// The status of a node state with only its NICs and its `syncStatus`, so that an error in a condition hides no NIC.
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
    let links = nics.map(|nic| {
        let speed = nic.link_speed.as_deref();
        let speed = speed.and_then(|speed| speed.strip_suffix(" Mb/s")?.parse().ok());
        match speed.filter(|speed| *speed > 0) {
            _ if nic.link_admin_state.as_deref() == Some("down") => (nic, LinkState::Down, None),
            Some(speed) => (nic, LinkState::Up, Some(speed)),
            None if without_link.contains(&nic) => (nic, LinkState::NoCarrier, None),
            None => (nic, LinkState::Unknown, None),
        }
    });
    links.collect()
}

/// A Node with its node state.
#[derive(Clone, Debug)]
pub(crate) struct ReadNode {
    node: NodeSummary,
    state: NodeStateSummary,
    history: NodeHistory,
}

impl ReadNode {
    /// Returns `None` if the node state is malformed. Without the Node, which the user may not be allowed to read, the node state
    /// still shows the progress.
    pub(crate) fn new(node: Option<NodeSummary>, state: &impl Serialize) -> Option<Self> {
        let (node, state) = (node.unwrap_or_default(), NodeStateSummary::of(state).ok()?);
        Some(Self {
            history: NodeHistory::recover(Some(&node), &state),
            node,
            state,
        })
    }

    /// Adds the Events about the node state, which show the reboots that no operator has seen.
    pub(crate) fn add_events(&mut self, events: &[Event]) {
        let reboots = events
            .iter()
            .filter(|event| event.reason.as_deref() == Some(REBOOT_EVENT));
        self.history
            .record_reboot_events(reboots.map(occurrences), &self.node, &self.state);
    }

    pub(crate) fn view(&self, now: Timestamp) -> ObservedNode<'_> {
        view_with_history(
            Some(&self.node),
            &self.state,
            &self.history,
            Observer::Command,
            now,
        )
    }
}

/// Returns the error that the config daemon reports. The view has only its beginning, and the cause is often at the end.
pub(crate) fn whole_error(
    state: &SriovNetworkNodeState,
    view: &ObservedNode<'_>,
) -> Option<String> {
    let DaemonProgress::Failed(beginning) = view.progress else {
        return None;
    };
    let status = state.status.as_ref()?;
    // Newer config daemons report the error in the condition `Degraded`.
    let mut messages = status
        .conditions
        .iter()
        .map(|condition| condition.message.as_str());
    let is_cut_from = |message: &&str| shorten(&one_line(message), MAX_ERROR_BYTES) == beginning;
    let whole = non_empty(status.last_sync_error.as_ref()).or_else(|| messages.find(is_cut_from));
    let error = shorten(whole.unwrap_or(beginning), MAX_ERROR);
    (!error.is_empty()).then(|| error.into_owned())
}

/// Returns true if a pod is being replaced, or is too young to have done its work.
pub(crate) fn is_pod_new(pod: &Pod, now: Timestamp) -> bool {
    let (created, deleted) = (
        &pod.metadata.creation_timestamp,
        &pod.metadata.deletion_timestamp,
    );
    let changed = deleted.as_ref().or(created.as_ref());
    changed.is_some_and(|changed| span(changed.0, now) < SETTLING)
}

/// Returns the prefix of the resource names, which is an argument of the device plugin.
pub(crate) fn resource_prefix(plugin: Option<&PodSpec>) -> Option<&str> {
    let containers = plugin.into_iter().flat_map(|spec| &spec.containers);
    let mut arguments = containers.flat_map(|container| container.args.iter().flatten());
    arguments.find_map(|argument| argument.strip_prefix("--resource-prefix="))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_whole_error_is_shown_wherever_the_config_daemon_reports_it() {
        let error = format!("{}: cannot allocate memory", "x".repeat(400));
        let degraded = json!({
            "type": "Degraded", "status": "True", "reason": "Failed", "message": error, "lastTransitionTime": "2026-01-01T00:00:00Z",
        });
        for status in [
            json!({"syncStatus": "Failed", "lastSyncError": error}),
            json!({"syncStatus": "InProgress", "conditions": [degraded]}),
        ] {
            let state = json!({"metadata": {}, "spec": {}, "status": status});
            let state: SriovNetworkNodeState = serde_json::from_value(state).unwrap();
            let node = ReadNode::new(None, &state).unwrap();
            let shown = whole_error(&state, &node.view(Timestamp::UNIX_EPOCH));
            assert_eq!(shown.as_ref(), Some(&error));
        }
    }
}
