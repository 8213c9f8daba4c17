//! The software bridges of a node: one for each NIC whose strongest policy has a bridge.

use std::collections::BTreeMap;

use crate::{
    api::{
        node_policy::OvsConfig,
        node_state::{Bridges, OvsBridgeState, OvsUplinkState},
    },
    rules::model::{ParsedPolicy, nic_selector::Nic, node_policy::bridge_errors},
};

/// Returns the bridges of a node, by name. The weakest policy comes first. A policy without a
/// bridge removes the bridges of weaker policies from its NICs. A policy with an invalid bridge
/// changes nothing.
pub(crate) fn plan_bridges(nics: &[Nic], policies: &[&ParsedPolicy]) -> Bridges {
    let mut bridges = BTreeMap::new();
    for policy in policies {
        let spec = policy.spec();
        if !bridge_errors(spec).is_empty() {
            continue;
        }
        let asked = spec.bridge.as_ref().and_then(|bridge| bridge.ovs.as_ref());
        for nic in nics.iter().filter(|nic| policy.nics().is_match(nic)) {
            let name = name(nic);
            match asked {
                Some(asked) => {
                    let bridge = bridge(&name, nic, asked, spec.mtu);
                    bridges.insert(name, bridge);
                }
                None => {
                    bridges.remove(&name);
                }
            }
        }
    }
    let ovs: Vec<OvsBridgeState> = bridges.into_values().collect();
    Bridges {
        ovs: (!ovs.is_empty()).then_some(ovs),
    }
}

/// Returns the name of the bridge of a NIC: `br-0000_86_00.2` for the NIC at `0000:86:00.2`.
fn name(nic: &Nic) -> String {
    format!("br-{}", nic.pci_address.replace(':', "_"))
}

fn bridge(name: &str, nic: &Nic, asked: &OvsConfig, mtu: Option<i64>) -> OvsBridgeState {
    let mut interface = asked
        .uplink
        .as_ref()
        .and_then(|uplink| uplink.interface.clone())
        .unwrap_or_default();
    if let Some(mtu) = mtu.filter(|mtu| *mtu > 0) {
        interface.mtu_request = Some(mtu);
    }
    OvsBridgeState {
        bridge: Some(asked.bridge.clone().unwrap_or_default()),
        name: name.to_owned(),
        uplinks: Some(vec![OvsUplinkState {
            interface: Some(interface),
            name: (!nic.name.is_empty()).then(|| nic.name.clone().into()),
            pci_address: nic.pci_address.clone().into(),
        }]),
    }
}
