//! Finds the NICs without a link. The config daemon reports the speed from sysfs, and does not
//! compare it with anything.
//!
//! This file follows `pkg/host/internal/network/network.go`.

use crate::api::{
    SriovNetworkNodeStateSpec, SriovNetworkNodeStateStatus, node_state::InterfaceStatus,
};

/// The speeds that Linux shows without a carrier. Older kernels print the number without its sign.
const UNKNOWN_SPEEDS: [&str; 2] = ["-1 Mb/s", "4294967295 Mb/s"];

/// Returns the NICs of the spec that have no link.
pub(crate) fn nics_without_link<'a>(
    spec: &'a SriovNetworkNodeStateSpec,
    status: &'a SriovNetworkNodeStateStatus,
) -> impl Iterator<Item = &'a InterfaceStatus> {
    status.interfaces.iter().flatten().filter(|nic| {
        let mut wanted = spec.interfaces.iter().flatten();
        let is_down = nic.link_admin_state.as_deref() == Some("down")
            || nic
                .link_speed
                .as_deref()
                .is_some_and(|speed| UNKNOWN_SPEEDS.contains(&speed));
        is_down
            && !nic.can_lack_speed()
            && wanted.any(|wanted| wanted.pci_address == nic.pci_address)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_used_physical_nic_needs_a_link() {
        let spec = serde_json::from_value(json!({"interfaces": [{"pciAddress": "a"}]})).unwrap();
        for (nic, expected) in [
            (json!({"pciAddress": "a", "linkSpeed": "-1 Mb/s"}), 1),
            (json!({"pciAddress": "a", "linkAdminState": "down"}), 1),
            (json!({"pciAddress": "a", "linkSpeed": "1000 Mb/s"}), 0),
            (json!({"pciAddress": "a"}), 0),
            (json!({"pciAddress": "b", "linkSpeed": "-1 Mb/s"}), 0),
            (
                json!({"pciAddress": "a", "linkSpeed": "-1 Mb/s", "driver": "virtio-pci"}),
                0,
            ),
        ] {
            let status = serde_json::from_value(json!({"interfaces": [nic]})).unwrap();
            assert_eq!(nics_without_link(&spec, &status).count(), expected, "{nic}");
        }
    }
}
