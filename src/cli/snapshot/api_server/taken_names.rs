//! Finds the networks whose name another `NetworkAttachmentDefinition` has.

use serde_json::{Value, json};

use super::cluster_state::ClusterState;
use crate::{
    api::API_VERSION,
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
        let namespace = target_namespace(object).unwrap_or(&state.namespace);
        Some(Document::new(
            "",
            reference(namespace, object["metadata"]["name"].as_str()?),
        ))
    });
    let nads: Vec<Document> = nads.collect();
    state.expecting(documents).expecting(&nads)
}

/// Returns the namespace of the definition of a network.
fn target_namespace(network: &Value) -> Option<&str> {
    let given = [
        &network["spec"]["networkNamespace"],
        &network["metadata"]["namespace"],
    ];
    let mut given = given.into_iter().filter_map(Value::as_str);
    given.find(|it| !it.is_empty())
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
    conflict_with(nad, wanted, settings).filter(|_| !is_abandoned(state, nad, settings))
}

/// Returns true if the network of a definition has moved to another namespace. The operator then
/// deletes the definition.
fn is_abandoned(state: &ClusterState, nad: &Value, settings: &NetworkSettings) -> bool {
    let stored = StoredNad::decode(&nad.to_string(), &settings.resource_name_keys);
    let owner = stored.as_ref().ok().and_then(StoredNad::marked_network);
    let network = owner.and_then(|owner| {
        let metadata = json!({"namespace": owner.namespace, "name": owner.name});
        let kind = owner.kind.as_str();
        state.stored(&json!({"apiVersion": API_VERSION, "kind": kind, "metadata": metadata}))
    });
    network.is_some_and(|it| target_namespace(it) != nad["metadata"]["namespace"].as_str())
}

/// Returns the conflict of a network with this definition of its name.
pub(crate) fn conflict_with(
    nad: &Value,
    wanted: &WantedNad,
    settings: &NetworkSettings,
) -> Option<String> {
    let uid = wanted.owner_uid.as_deref().unwrap_or_default();
    let stored = StoredNad::decode(&nad.to_string(), &settings.resource_name_keys).ok()?;
    // kubectl leaves the field managers out of a dump, so only the annotation shows the owner. Older
    // upstream operators wrote none.
    let has_managers = nad["metadata"]["managedFields"].is_array();
    let may_be_of_upstream = !uid.is_empty()
        && wanted.network.namespace == settings.operator_namespace
        && stored.is_unclaimed();
    if !has_managers && (may_be_of_upstream || stored.marked_network() == Some(&wanted.network)) {
        return None;
    }
    name_conflict(&stored, wanted, uid, &settings.operator_namespace)
}
