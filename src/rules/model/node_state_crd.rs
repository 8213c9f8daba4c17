//! The installed CRD of node states. Helm does not upgrade CRDs, so it can be an old one.

use serde::Deserialize;
use serde_json::Value;

/// The fields that the config daemon 1.7 needs, as pointers into the schema. Without the first, it
/// turns no hardware offload on. Without the second, the API server can deny each report.
const NEEDED: [&str; 2] = [
    "/properties/spec/properties/system/properties/ovsConfig",
    "/properties/status/properties/interfaces/items/properties/Vfs/items/properties/adminMac",
];

/// The problem and its remedy, for the condition `Ready`.
pub(crate) const OUTDATED: &str = "the CRD of SriovNetworkNodeState is older than the operator, \
    so the config daemon and the device plugin get no new pods. Run `kubectl sriov crds | kubectl \
    apply --server-side --force-conflicts -f -`";

#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "Value")]
pub(crate) struct NodeStateCrd {
    pub(crate) is_outdated: bool,
}

impl From<Value> for NodeStateCrd {
    fn from(crd: Value) -> Self {
        let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
        Self {
            is_outdated: NEEDED.iter().any(|field| schema.pointer(field).is_none()),
        }
    }
}
