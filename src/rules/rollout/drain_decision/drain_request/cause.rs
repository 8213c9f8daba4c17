//! Describes why a drain begins. The config daemon gives no reason, so the cause is the difference
//! between its report and the spec.

use super::PendingRequest;
use crate::{base::text::ShortList, rules::drain::DrainRequest};

/// Returns the text of the Event `DrainStarted`.
pub(crate) fn describe_start(request: &PendingRequest<'_>) -> String {
    let PendingRequest { node, state, .. } = request;
    let action = match request.kind() {
        DrainRequest::Drain => "the operator evicts the pods that use virtual functions",
        DrainRequest::Reboot => "the operator evicts all pods, because the node will be rebooted",
    };
    // These VFs can belong to another program, so each other cause comes first.
    let unselected: ShortList = state
        .nics
        .iter()
        .filter(|nic| nic.num_vfs > 0 && !state.written.nics.contains(nic))
        .map(|nic| format!("the {} VFs of {}", nic.num_vfs, nic.label()))
        .collect();
    let cause = if let Some(differences) = &state.details.differences {
        format!("the node differs from its spec: {differences}")
    } else if let Some(moving) = node.allocation().move_text() {
        moving
    } else if !unselected.is_empty() {
        format!("the spec lacks {}", unselected.join(", "))
    } else if state.written.nics.has_external() {
        "externally managed NICs need a drain for each new spec".to_owned()
    } else {
        "the NICs have the settings of the spec, so see the log of the config daemon".to_owned()
    };
    format!("{action}; {cause}")
}
