//! The network that a node itself uses. No API names its NIC, so this file collects the signs.

use std::net::{IpAddr, Ipv6Addr};

use ipnet::IpNet;
use serde::Deserialize;
use serde_json::Value;

use crate::{
    base::object::ObjectTexts as _,
    cli::input::cluster::node::{LinkState, NicStatus, links},
};

/// The annotation in which OVN-Kubernetes describes the interface to the default gateway.
const OVN_GATEWAY: &str = "k8s.ovn.org/l3-gateway-config";

type MacAddress = [u8; 6];

#[derive(Debug, Default)]
pub(super) struct HostNetwork {
    /// The addresses of the node, and the ranges of its pods.
    pub(super) ranges: Vec<IpNet>,
    /// The MAC addresses of interfaces that the node is known to use.
    used_macs: Vec<MacAddress>,
    nics: Vec<HostNic>,
}

#[derive(Debug)]
struct HostNic {
    pci_address: String,
    mac: Option<MacAddress>,
    link: LinkState,
}

/// A sign that a NIC carries the traffic of its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TrafficSign {
    NodeMac,
    Bond,
    OnlyLink,
}

impl TrafficSign {
    pub(super) fn describe(self) -> &'static str {
        match self {
            Self::NodeMac => {
                "probably carries the node's own traffic, because the node's interface has its MAC address"
            }
            Self::Bond => {
                "probably carries the node's own traffic, because it shares its MAC address with \
                 another NIC, as in a bond"
            }
            Self::OnlyLink => {
                "may carry the node's own traffic, because no other reported NIC has a link"
            }
        }
    }
}

impl HostNetwork {
    pub(super) fn add_node(&mut self, node: &Value) {
        let items = |pointer: &str| {
            node.pointer(pointer)
                .and_then(Value::as_array)
                .into_iter()
                .flatten()
        };
        for address in items("/status/addresses").filter_map(|it| it["address"].as_str()) {
            let address = address.parse::<IpAddr>().ok();
            self.ranges.extend(address.map(IpNet::from));
            if let Some(IpAddr::V6(address)) = address {
                self.used_macs.extend(embedded_mac(address));
            }
        }
        let pod_ranges =
            items("/spec/podCIDRs").filter_map(|it| it.as_str()?.parse::<IpNet>().ok());
        self.ranges.extend(pod_ranges);
        let gateway: Value = node
            .annotation(OVN_GATEWAY)
            .and_then(|it| serde_json::from_str(it).ok())
            .unwrap_or_default();
        self.used_macs.extend(
            gateway["default"]["mac-address"]
                .as_str()
                .and_then(parse_mac),
        );
    }

    pub(super) fn add_state(&mut self, state: &Value) {
        let NicStatus(status) = NicStatus::deserialize(&state["status"]).unwrap_or_default();
        let nics = links(&status).into_iter().map(|(nic, link, _)| HostNic {
            pci_address: nic.pci_address.clone(),
            mac: nic.mac.as_deref().and_then(parse_mac),
            link,
        });
        self.nics = nics.collect();
    }

    pub(super) fn lacks_carrier(&self, pci_address: &str) -> bool {
        self.nics
            .iter()
            .any(|nic| nic.pci_address == pci_address && nic.link == LinkState::NoCarrier)
    }

    /// Returns the strongest sign that the node uses a NIC. The link says nothing if a policy uses
    /// the NIC, because the config daemon has set it up.
    pub(super) fn traffic_sign(&self, pci_address: &str, has_policy: bool) -> Option<TrafficSign> {
        let nic = self
            .nics
            .iter()
            .find(|nic| nic.pci_address == pci_address)?;
        let others = || {
            self.nics
                .iter()
                .filter(|other| other.pci_address != pci_address)
        };
        if nic.mac.is_some_and(|mac| self.used_macs.contains(&mac)) {
            Some(TrafficSign::NodeMac)
        } else if nic.mac.is_some() && others().any(|other| other.mac == nic.mac) {
            Some(TrafficSign::Bond)
        } else if nic.link == LinkState::Up
            && !has_policy
            && !others().any(|other| other.link == LinkState::Up)
        {
            Some(TrafficSign::OnlyLink)
        } else {
            None
        }
    }
}

fn parse_mac(text: &str) -> Option<MacAddress> {
    let bytes = text
        .split(':')
        .map(|byte| u8::from_str_radix(byte, 16).ok());
    let mac: MacAddress = bytes.collect::<Option<Vec<u8>>>()?.try_into().ok()?;
    (mac != [0; 6]).then_some(mac)
}

/// Returns the MAC address from which an IPv6 address was formed (RFC 4291, appendix A).
fn embedded_mac(address: Ipv6Addr) -> Option<MacAddress> {
    match address.octets() {
        [.., first, second, third, 0xff, 0xfe, fourth, fifth, sixth] => {
            Some([first ^ 2, second, third, fourth, fifth, sixth])
        }
        _ => None,
    }
}
