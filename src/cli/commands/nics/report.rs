//! Groups the nodes by their NICs.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use serde::{Deserialize, Serialize};

use super::{held::HeldSpecs, models};
use crate::{
    api::{
        SriovNetworkNodeStateSpec,
        node_state::{Interface, InterfaceStatus},
    },
    base::text::non_empty,
    cli::input::cluster::node::{LinkState, NicStatus, links},
    rules::model::supported_nics::NicIds,
};

/// The parts of a node state that the list needs.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct ListedState {
    spec: SriovNetworkNodeStateSpec,
    status: Option<NicStatus>,
}

/// The NICs of a cluster.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct NicReport {
    /// The largest group comes first.
    pub(super) groups: Vec<SimilarNodes>,
    /// The nodes whose config daemon has found no NIC.
    pub(super) nodes_without_nics: Vec<String>,
    /// The nodes whose config daemon has not reported yet.
    pub(super) nodes_without_report: Vec<String>,
    /// The nodes without a node state, on which no config daemon runs.
    pub(super) nodes_without_daemon: Vec<String>,
    /// The reason for each part that could not be read.
    pub(super) not_read: Vec<String>,
}

#[derive(Debug, Serialize)]
pub(super) struct SimilarNodes {
    pub(super) nodes: Vec<String>,
    pub(super) nics: Vec<ListedNic>,
}

/// A NIC without the properties that differ between equal nodes, such as the MAC address.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ListedNic {
    pub(super) pci_address: String,
    pub(super) name: Option<String>,
    pub(super) model: Option<String>,
    pub(super) vendor: String,
    #[serde(rename = "deviceID")]
    pub(super) device_id: String,
    pub(super) driver: Option<String>,
    pub(super) link_type: Option<String>,
    pub(super) link: LinkState,
    pub(super) speed_mbps: Option<i32>,
    pub(super) mtu: Option<i64>,
    pub(super) e_switch_mode: Option<String>,
    /// The network of the NIC of a virtual machine.
    pub(super) net_filter: Option<String>,
    pub(super) total_vfs: i64,
    pub(super) num_vfs: i64,
    /// The number of VFs in the spec of the node state, or in the spec that a hold delays. `None`
    /// if no policy uses the NIC.
    pub(super) wanted_vfs: Option<i64>,
    pub(super) policies: Vec<PolicyUse>,
    /// `None` if the list of supported NICs cannot be read.
    pub(super) supported: Option<bool>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PolicyUse {
    pub(super) name: Option<String>,
    pub(super) resource_name: Option<String>,
    pub(super) vf_range: Option<String>,
}

/// The content of a node state, as far as the list shows it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum NodeNics {
    Reported(Vec<ListedNic>),
    NoNic,
    NoReport,
    NoDaemon,
}

/// The nodes, by their NICs.
pub(super) struct NodesByNics {
    /// The data of the ConfigMap with the supported NICs.
    listed: BTreeMap<String, String>,
    supported: Option<NicIds>,
    groups: BTreeMap<NodeNics, BTreeSet<String>>,
}

impl NodesByNics {
    /// `supported` is the data of the ConfigMap with the supported NICs, if it can be read.
    pub(super) fn new(supported: Option<&BTreeMap<String, String>>) -> Self {
        Self {
            listed: supported.cloned().unwrap_or_default(),
            supported: supported.map(|data| NicIds::parse(data).0),
            groups: BTreeMap::new(),
        }
    }

    pub(super) fn add(&mut self, node: &str, state: &ListedState) {
        let status = state.status.as_ref().map(|status| &status.0);
        let mut nics: Vec<ListedNic> = status
            .map_or_default(links)
            .into_iter()
            .map(|(nic, link, speed)| {
                let wanted = find_wanted(&state.spec, &nic.pci_address);
                self.describe(nic, link, speed, wanted)
            })
            .collect();
        nics.sort();
        let nics = match status.and_then(|status| status.sync_status.as_deref()) {
            _ if !nics.is_empty() => NodeNics::Reported(nics),
            Some("Succeeded") => NodeNics::NoNic,
            _ => NodeNics::NoReport,
        };
        let nodes = self.groups.entry(nics).or_default();
        nodes.insert(node.to_owned());
    }

    fn describe(
        &self,
        nic: &InterfaceStatus,
        link: LinkState,
        speed_mbps: Option<i32>,
        wanted: Option<&Interface>,
    ) -> ListedNic {
        let text = |text: &Option<String>| non_empty(text.as_ref()).map(str::to_owned);
        let vendor = nic.vendor.clone().unwrap_or_default();
        let device_id = nic.device_id.clone().unwrap_or_default();
        let net_filter = text(&nic.net_filter);
        let groups = wanted
            .into_iter()
            .flat_map(|it| it.vf_groups.iter().flatten());
        let mut policies: Vec<PolicyUse> = groups
            .map(|group| PolicyUse {
                name: text(&group.policy_name),
                resource_name: text(&group.resource_name),
                vf_range: text(&group.vf_range),
            })
            .collect();
        policies.sort();
        ListedNic {
            pci_address: nic.pci_address.clone(),
            name: text(&nic.name),
            model: models::name(&vendor, &device_id, &self.listed),
            supported: self
                .supported
                .as_ref()
                .map(|ids| ids.has_nic(&vendor, &device_id, nic.is_virtual())),
            vendor,
            device_id,
            driver: text(&nic.driver),
            link_type: text(&nic.link_type),
            link,
            speed_mbps,
            mtu: nic.mtu,
            e_switch_mode: text(&nic.e_switch_mode),
            net_filter,
            total_vfs: nic.total_vfs.unwrap_or_default(),
            num_vfs: nic.num_vfs.unwrap_or_default(),
            wanted_vfs: wanted.map(|wanted| wanted.num_vfs.unwrap_or_default()),
            policies,
        }
    }

    /// Takes the wanted numbers of VFs from the specs that a hold delays. This can split a group.
    pub(super) fn set_held_specs(&mut self, specs: &HeldSpecs) {
        for (stored, nodes) in std::mem::take(&mut self.groups) {
            for node in nodes {
                let mut listed = stored.clone();
                if let (NodeNics::Reported(nics), Some(spec)) = (&mut listed, specs.get(&node)) {
                    for nic in nics {
                        let wanted = find_wanted(spec, &nic.pci_address);
                        let count = wanted.map(|it| it.num_vfs.unwrap_or_default());
                        nic.wanted_vfs = count.or(nic.wanted_vfs.and(Some(0)));
                    }
                }
                self.groups.entry(listed).or_default().insert(node);
            }
        }
    }

    /// Keeps only these nodes, and adds those that have no node state.
    pub(super) fn set_nodes(&mut self, nodes: &BTreeSet<String>) {
        let mut without_state = nodes.clone();
        for group in self.groups.values_mut() {
            group.retain(|node| without_state.remove(node));
        }
        self.groups.insert(NodeNics::NoDaemon, without_state);
    }

    pub(super) fn report(
        self,
        is_shown: impl Fn(&str) -> bool,
        not_read: Vec<String>,
    ) -> NicReport {
        let mut report = NicReport {
            not_read,
            ..NicReport::default()
        };
        for (nics, nodes) in self.groups {
            let nodes: Vec<String> = nodes.into_iter().filter(|node| is_shown(node)).collect();
            match nics {
                _ if nodes.is_empty() => {}
                NodeNics::Reported(nics) => report.groups.push(SimilarNodes { nodes, nics }),
                NodeNics::NoNic => report.nodes_without_nics = nodes,
                NodeNics::NoReport => report.nodes_without_report = nodes,
                NodeNics::NoDaemon => report.nodes_without_daemon = nodes,
            }
        }
        let order =
            |group: &SimilarNodes| (Reverse(group.nodes.len()), group.nodes.first().cloned());
        report.groups.sort_by_cached_key(order);
        report
    }
}

fn find_wanted<'a>(
    spec: &'a SriovNetworkNodeStateSpec,
    pci_address: &str,
) -> Option<&'a Interface> {
    let mut nics = spec.interfaces.iter().flatten();
    nics.find(|nic| nic.pci_address == pci_address)
}
