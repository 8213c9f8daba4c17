//! Decides if another `NetworkAttachmentDefinition` has the name that a network needs. The
//! controller, the webhook and the commands use this one rule.

use super::{
    nad::WantedNad,
    stored_nad::{NadOwner, StoredNad},
};

/// Returns the reason why the operator does not write `wanted` over `stored`, with the remedy.
/// `uid` is that of the network, or empty if the network is not stored.
pub(crate) fn name_conflict(
    stored: &StoredNad,
    wanted: &WantedNad,
    uid: &str,
    operator_namespace: &str,
) -> Option<String> {
    let problem = match stored.owner(&wanted.network, uid, operator_namespace) {
        NadOwner::ThisNetwork => return None,
        NadOwner::User if !stored.is_terminating && stored.is_copy_of(wanted) => return None,
        NadOwner::Other(other) if stored.is_stray_copy(wanted, operator_namespace) => {
            format!("is a copy: delete the copy, and keep its original network {other}")
        }
        NadOwner::Other(other) => {
            format!("belongs to {other}: rename this network or delete the other")
        }
        NadOwner::User => {
            let adoption = match stored.marked_network() {
                Some(_) => {
                    ". The operator adopts it if you give both the same configuration and resource"
                }
                None => "",
            };
            format!(
                "exists, and the operator did not create it: rename this network or delete the \
                 NetworkAttachmentDefinition{adoption}"
            )
        }
    };
    let (namespace, name) = (&wanted.namespace, &wanted.network.name);
    Some(format!(
        "NetworkAttachmentDefinition {namespace}/{name} {problem}"
    ))
}

/// Returns the warning about a network with this conflict.
pub(crate) fn warning(conflict: &str) -> String {
    format!("metadata.name: {conflict}")
}
