//! The status of the networks and their `NetworkAttachmentDefinition`s.

use std::collections::BTreeMap;

use kube::{ResourceExt, api::DynamicObject};
use serde::Serialize;

use super::gather::Metadata;
use crate::{
    cli::readable::Readable,
    network_definition::{NetworkKind, NetworkRef, OWNER_ANNOTATION},
};

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NetworkStatus {
    /// `SriovNetwork`, `SriovIBNetwork` or `OVSNetwork`.
    pub kind: &'static str,
    pub namespace: String,
    pub name: String,
    pub resource_name: String,
    /// The namespace of its `NetworkAttachmentDefinition`.
    pub network_namespace: String,
    /// Its `NetworkAttachmentDefinition`s, as `namespace/name`.
    pub definitions: Readable<Vec<String>>,
    /// The status of the condition `Ready`. Empty if the operator has not reconciled the network.
    pub ready: String,
    /// The message of the condition `Ready`.
    pub message: String,
}

/// Returns the networks of all kinds.
pub(crate) fn all(
    read: &BTreeMap<NetworkKind, Readable<Vec<DynamicObject>>>,
    definitions: &Readable<Vec<Metadata>>,
) -> Readable<Vec<NetworkStatus>> {
    let mut networks = Vec::new();
    for (kind, part) in read {
        match part {
            Readable::Read(all) => {
                networks.extend(all.iter().map(|it| network(*kind, it, definitions)));
            }
            // A user has the same rights for all kinds.
            Readable::Unreadable { .. } => return part.as_ref().map(|_| Vec::new()),
        }
    }
    Readable::Read(networks)
}

fn network(
    kind: NetworkKind,
    object: &DynamicObject,
    definitions: &Readable<Vec<Metadata>>,
) -> NetworkStatus {
    let own = NetworkRef {
        kind,
        namespace: object.namespace().unwrap_or_default(),
        name: object.name_any(),
    };
    let spec = &object.data["spec"];
    let text = |field: &str| spec[field].as_str().unwrap_or_default().to_owned();
    let target = Some(text("networkNamespace")).filter(|target| !target.is_empty());
    let conditions = object.data["status"]["conditions"].as_array();
    let ready = conditions
        .into_iter()
        .flatten()
        .find(|condition| condition["type"] == "Ready");
    let of_ready = |field: &str| {
        let text = ready.and_then(|ready| ready[field].as_str());
        text.unwrap_or_default().to_owned()
    };
    let owner = own.to_string();
    let is_own =
        |definition: &&Metadata| definition.annotations().get(OWNER_ANNOTATION) == Some(&owner);
    NetworkStatus {
        kind: kind.as_str(),
        resource_name: text("resourceName"),
        network_namespace: target.unwrap_or_else(|| own.namespace.clone()),
        definitions: definitions.as_ref().map(|definitions| {
            let own = definitions.iter().filter(is_own);
            own.map(|one| format!("{}/{}", one.namespace().unwrap_or_default(), one.name_any()))
                .collect()
        }),
        ready: of_ready("status"),
        message: of_ready("message"),
        namespace: own.namespace,
        name: own.name,
    }
}
