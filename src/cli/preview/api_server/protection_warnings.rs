//! Finds the protections without effect in a cluster state. They depend on several objects, so the
//! previews look for them after the last file, and also for an object that does not change.

use serde_json::{Value, json};

use super::CheckedObject;
use crate::{
    api::API_VERSION,
    cli::preview::state::ClusterState,
    rules::validate::{ResourceKind, protection_gap::ProtectionGap, protections::Protections},
};

/// Returns the gaps of an object of the state.
pub(crate) fn find(state: &ClusterState, kind: ResourceKind, object: &Value) -> Vec<ProtectionGap> {
    let view = (&state.cluster).into();
    let protections = if state.has_nodes {
        Protections::new(view)
    } else {
        Protections::without_nodes(view)
    };
    protections.of_stored(kind, object, &state.namespace)
}

/// Adds the gaps of an object to its warnings, unless admission has named them.
pub(super) fn add(state: &ClusterState, object: &mut CheckedObject) {
    for gap in of_checked(state, object) {
        if !object.warnings.iter().any(|it| it.starts_with(&gap.what)) {
            object.warnings.push(gap.to_string());
        }
    }
}

/// Removes the gaps of an object from its warnings.
pub(super) fn remove(state: &ClusterState, object: &mut CheckedObject) {
    for gap in of_checked(state, object) {
        object.warnings.retain(|it| !it.starts_with(&gap.what));
    }
}

fn of_checked(state: &ClusterState, object: &CheckedObject) -> Vec<ProtectionGap> {
    let metadata = json!({"namespace": object.namespace, "name": object.name});
    let id = json!({"apiVersion": API_VERSION, "kind": object.kind, "metadata": metadata});
    match (ResourceKind::parse(&object.kind), state.stored(&id)) {
        (Some(kind), Some(stored)) if object.allowed => find(state, kind, stored),
        _ => Vec::new(),
    }
}
