//! Finds the networks whose name another `NetworkAttachmentDefinition` has.

use serde_json::{Value, json};

use crate::{
    api::API_VERSION,
    cli::{
        input::files::Document,
        preview::{definitions::target_namespace, state::ClusterState},
    },
    rules::network::{
        NetworkKind, NetworkRef, NetworkSettings, StoredNad, WantedNad, taken_name::name_conflict,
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
    let definition = state
        .definitions
        .get(&wanted.namespace, &wanted.network.name);
    if definition.is_some_and(|it| it.is_lost) {
        return None;
    }
    let conflict = conflict_with(nad, wanted, settings)?;
    let stored = StoredNad::decode(&nad.to_string(), &settings.resource_name_keys).ok()?;
    // The operator deletes the definition of a network that has moved to another namespace.
    let is_abandoned = !stored.is_stray_copy(wanted, &settings.operator_namespace)
        && stored
            .marked_network()
            .and_then(|owner| stored_network(state, owner))
            .is_some_and(|owner| target_namespace(owner) != Some(&wanted.namespace));
    // Older upstream operators wrote no annotation, and a dump lacks their field manager.
    let may_be_of_upstream = stored.is_unclaimed()
        && !has_managers(nad)
        && wanted.network.namespace == settings.operator_namespace
        && stored_network(state, &wanted.network).is_some();
    (!is_abandoned && !may_be_of_upstream).then_some(conflict)
}

fn stored_network<'a>(state: &'a ClusterState, network: &NetworkRef) -> Option<&'a Value> {
    let metadata = json!({"namespace": network.namespace, "name": network.name});
    let kind = network.kind.as_str();
    state.stored(&json!({"apiVersion": API_VERSION, "kind": kind, "metadata": metadata}))
}

fn has_managers(nad: &Value) -> bool {
    nad["metadata"]["managedFields"].is_array()
}

/// Returns the conflict of a network with this definition of its name.
pub(crate) fn conflict_with(
    nad: &Value,
    wanted: &WantedNad,
    settings: &NetworkSettings,
) -> Option<String> {
    let stored = StoredNad::decode(&nad.to_string(), &settings.resource_name_keys).ok()?;
    // kubectl leaves the field managers out of a dump, so only the annotation shows the owner.
    if !has_managers(nad) && stored.marked_network() == Some(&wanted.network) {
        return None;
    }
    let uid = wanted.owner_uid.as_deref().unwrap_or_default();
    name_conflict(&stored, wanted, uid, &settings.operator_namespace)
}
