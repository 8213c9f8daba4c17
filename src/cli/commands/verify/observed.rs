//! A test pod with the objects that explain its state.

use std::net::IpAddr;

use k8s_openapi::api::core::v1::{ContainerState, ContainerStateTerminated, Event, Node, Pod};
use kube::ResourceExt;
use serde_json::json;

use super::{
    manifest::{CONTAINER, INTERFACE},
    network::TestedNetwork,
};
use crate::{
    api::{SriovNetworkNodeState, annotations::NETWORK_STATUS, node_state::InterfaceStatus},
    cli::reports::{
        pod_nics::{has_vf, nic_name, resources_of},
        probe::{ProbeReport, ProbedInterface},
    },
    rules::{
        model::NodeSummary,
        node::{config_daemon::link::nics_without_link, multus::Attachment},
        workload::pod::{node_of, unscheduled},
    },
};

#[derive(Clone, Debug, Default)]
pub(super) struct ObservedPod {
    pub(super) pod: Pod,
    /// The Events of a pod that has not started.
    pub(super) events: Vec<Event>,
    /// The node state of the node of a pod that has started.
    pub(super) node_state: Option<SriovNetworkNodeState>,
    /// The nodes that offer the resource, if the scheduler finds no node. `None` if they were not
    /// read.
    pub(super) supply: Option<NodeSupply>,
}

/// The number of nodes that offer the resources of a network.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct NodeSupply {
    pub(super) offering: usize,
    /// The offering nodes whose taints do not keep the pod away.
    pub(super) open: usize,
}

impl NodeSupply {
    pub(super) fn add(&mut self, node: &Node, network: &TestedNetwork, tolerates_taints: bool) {
        let summary: NodeSummary = serde_json::from_value(json!(node)).unwrap_or_default();
        let devices = summary.devices.unwrap_or_default();
        let offers = |resource: &String| devices.iter().any(|(name, _)| **name == **resource);
        if network.resources.iter().all(offers) {
            let spec = node.spec.clone().unwrap_or_default();
            let mut taints = spec.taints.iter().flatten();
            let is_closed = spec.unschedulable == Some(true)
                || taints.any(|taint| taint.effect != "PreferNoSchedule");
            self.offering += 1;
            self.open += usize::from(tolerates_taints || !is_closed);
        }
    }
}

impl ObservedPod {
    pub(super) fn name(&self) -> &str {
        self.pod.metadata.name.as_deref().unwrap_or_default()
    }

    /// Returns the name of the node, or an empty text.
    pub(super) fn node(&self) -> &str {
        node_of(&self.pod).unwrap_or_default()
    }

    pub(super) fn container(&self) -> Option<&ContainerState> {
        let statuses = self.pod.status.as_ref()?.container_statuses.as_ref()?;
        let status = statuses.iter().find(|status| status.name == CONTAINER)?;
        status.state.as_ref()
    }

    pub(super) fn termination(&self) -> Option<&ContainerStateTerminated> {
        self.container()?.terminated.as_ref()
    }

    pub(super) fn has_started(&self) -> bool {
        self.container()
            .is_some_and(|state| state.running.is_some() || state.terminated.is_some())
    }

    /// Returns the message of the scheduler, if it finds no node.
    pub(super) fn scheduler_message(&self) -> Option<&str> {
        let condition =
            unscheduled(&self.pod).filter(|it| it.reason.as_deref() == Some("Unschedulable"))?;
        let message = condition.message.as_deref().unwrap_or_default();
        self.node().is_empty().then_some(message)
    }

    /// Returns the report of a probe that has ended.
    pub(super) fn report(&self) -> Option<ProbeReport> {
        let ended = self.termination().filter(|ended| ended.exit_code == 0)?;
        serde_json::from_str(ended.message.as_ref()?).ok()
    }

    pub(super) fn interface(&self) -> Option<ProbedInterface> {
        self.report()?.interface
    }

    /// Returns the entry that Multus has written for the VF.
    pub(super) fn attachment(&self) -> Option<Attachment> {
        let status = self.pod.annotations().get(NETWORK_STATUS)?;
        Attachment::all(status)
            .into_iter()
            .find(|it| it.interface == INTERFACE)
    }

    /// Returns the addresses of the VF, without the link-local addresses of IPv6.
    pub(super) fn addresses(&self) -> Vec<IpAddr> {
        let attachment = self.attachment().unwrap_or_default();
        let addresses = attachment
            .ips
            .iter()
            .flatten()
            .filter_map(|text| text.parse().ok());
        addresses
            .filter(|it| !matches!(it, IpAddr::V6(address) if address.is_unicast_link_local()))
            .collect()
    }

    /// Returns the PCI address of the VF.
    pub(super) fn vf(&self) -> Option<String> {
        let attachment = self.attachment().unwrap_or_default();
        let address = attachment.pci_address().map(str::to_owned);
        address.or_else(|| self.interface()?.pci_address)
    }

    /// Returns the PF of the VF. If the VF is unknown, returns each PF that provides the resource.
    pub(super) fn nics(&self, network: &TestedNetwork) -> Vec<&InterfaceStatus> {
        let Some(state) = &self.node_state else {
            return Vec::new();
        };
        let reported = state.status.iter().flat_map(|it| &it.interfaces).flatten();
        if let Some(vf) = self.vf()
            && let Some(nic) = reported.clone().find(|nic| has_vf(nic, &vf))
        {
            return vec![nic];
        }
        reported
            .filter(|nic| resources_of(nic, state).any(|name| network.has_resource(name)))
            .collect()
    }

    /// Returns the name of the PF, if only one is possible.
    pub(super) fn nic(&self, network: &TestedNetwork) -> Option<&str> {
        match self.nics(network)[..] {
            [nic] => Some(nic_name(nic)),
            _ => None,
        }
    }

    /// Returns the name of a PF of [`Self::nics`] for which the node state reports no link.
    pub(super) fn nic_without_link(&self, network: &TestedNetwork) -> Option<&str> {
        let state = self.node_state.as_ref()?;
        let used = self.nics(network);
        let mut down = nics_without_link(&state.spec, state.status.as_ref()?);
        down.find(|nic| used.contains(nic)).map(nic_name)
    }
}
