//! Finds the networks whose name another `NetworkAttachmentDefinition` has.

use serde_json::{Value, json};

use super::cluster_state::ClusterState;
use crate::{
    cli::snapshot::input::Document,
    rules::network::{
        NetworkKind, NetworkSettings, StoredNad, WantedNad, taken_name::name_conflict,
    },
};

/// Lets the state keep the objects that these documents change. A network also changes the
/// definition of its name.
pub(crate) fn expecting(state: ClusterState, documents: &[Document]) -> ClusterState {
    let nads = documents.iter().filter_map(|Document { object, .. }| {
        NetworkKind::parse(object["kind"].as_str()?)?;
        let given = [
            &object["spec"]["networkNamespace"],
            &object["metadata"]["namespace"],
        ];
        let mut given = given.into_iter().filter_map(Value::as_str);
        let namespace = given.find(|it| !it.is_empty()).unwrap_or(&state.namespace);
        Some(Document::new(
            "",
            reference(namespace, object["metadata"]["name"].as_str()?),
        ))
    });
    let nads: Vec<Document> = nads.collect();
    state.expecting(documents).expecting(&nads)
}

fn reference(namespace: &str, name: &str) -> Value {
    json!({"kind": "NetworkAttachmentDefinition", "metadata": {"namespace": namespace, "name": name}})
}

/// Returns the conflict of a network with a definition of the state.
pub(super) fn find(
    state: &ClusterState,
    wanted: &WantedNad,
    settings: &NetworkSettings,
) -> Option<String> {
    let nad = state.changed(&reference(&wanted.namespace, &wanted.network.name))?;
    conflict_with(nad, wanted, settings)
}

/// Returns the conflict of a network with this definition of its name.
pub(crate) fn conflict_with(
    nad: &Value,
    wanted: &WantedNad,
    settings: &NetworkSettings,
) -> Option<String> {
    let stored = StoredNad::decode(&nad.to_string(), &settings.resource_name_keys).ok()?;
    // kubectl leaves the field managers out of a dump, so only the annotation shows the owner.
    let has_managers = nad["metadata"]["managedFields"].is_array();
    if !has_managers && stored.marked_network() == Some(&wanted.network) {
        return None;
    }
    let uid = wanted.owner_uid.as_deref().unwrap_or_default();
    name_conflict(&stored, wanted, uid, &settings.operator_namespace)
}
