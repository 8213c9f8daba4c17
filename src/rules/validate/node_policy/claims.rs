//! The NICs and virtual functions that a policy claims, for the table of `sriov-operator check`.

use super::matching::selected_nodes;
use crate::rules::{
    model::{ClusterView, ParsedPolicy, vf_range::VfRange},
    validate::ValidationSettings,
};

/// The virtual functions that a policy claims on a NIC.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NicClaim {
    pub node: String,
    pub interface: String,
    pub(crate) pci_address: String,
    #[serde(serialize_with = "as_texts")]
    pub vfs: Vec<VfRange>,
    /// True if a PF name or a PCI address names the NIC. Otherwise a policy with a higher priority
    /// can claim the same virtual functions.
    pub(crate) named: bool,
}

fn as_texts<S: serde::Serializer>(ranges: &[VfRange], to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(ranges.iter().map(ToString::to_string))
}

/// Returns the claims of a policy on all supported NICs that it selects, sorted by node and PCI
/// address.
pub fn claims(
    policy: &ParsedPolicy,
    view: ClusterView<'_>,
    settings: &ValidationSettings,
) -> Vec<NicClaim> {
    let cluster = view.cluster;
    let selector = policy.nics();
    let mut claims = Vec::new();
    for node in selected_nodes(policy, view) {
        for nic in cluster.nics(node.name()).unwrap_or_default() {
            let is_supported =
                || selector.is_nic_supported(nic, node.provider_id(), cluster.nic_ids());
            if !selector.is_match(nic) || !(settings.dev_mode || is_supported()) {
                continue;
            }
            let claimed = selector.claimed_vfs(nic);
            claims.push(NicClaim {
                node: node.name().to_owned(),
                interface: nic.label().to_owned(),
                pci_address: nic.pci_address.to_string(),
                named: claimed.is_some(),
                vfs: match claimed {
                    Some(claims) => claims.iter().map(|claim| claim.range).collect(),
                    None => VfRange::whole(policy.vf_count()).into_iter().collect(),
                },
            });
        }
    }
    claims
}
