//! The status of the networks and their `NetworkAttachmentDefinition`s.

use std::collections::BTreeMap;

use kube::{
    ResourceExt,
    api::{DynamicObject, PartialObjectMeta},
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{
    api::annotations::OWNER_ANNOTATION,
    base::text::shorten,
    cli::input::cluster::Readable,
    rules::{
        network::{NetworkKind, NetworkRef},
        validate::{ResourceKind, protection_gap::ProtectionGap, stored_annotation_gaps},
    },
};

/// The longest text that is kept of an object, in bytes. Users can store a megabyte in each object.
const MAX_TEXT: usize = 1024;

/// The parts of a network that the report shows.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "DynamicObject")]
pub(crate) struct ListedNetwork {
    namespace: String,
    name: String,
    resource_name: String,
    network_namespace: String,
    ready: String,
    message: String,
    pub(super) annotation_gaps: Vec<ProtectionGap>,
}

impl ListedNetwork {
    /// Returns `namespace/name`.
    pub(super) fn key(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }
}

impl From<DynamicObject> for ListedNetwork {
    fn from(object: DynamicObject) -> Self {
        let text =
            |value: &Value| shorten(value.as_str().unwrap_or_default(), MAX_TEXT).into_owned();
        let spec = &object.data["spec"];
        let conditions = &object.data["status"]["conditions"];
        let ready = conditions
            .as_array()
            .into_iter()
            .flatten()
            .find(|condition| {
                condition["type"] == "Ready"
                    && condition["observedGeneration"].as_i64() >= object.metadata.generation
            })
            .unwrap_or(&Value::Null);
        let kind = object
            .types
            .as_ref()
            .and_then(|it| ResourceKind::parse(&it.kind));
        let annotations = json!(object.annotations());
        Self {
            annotation_gaps: stored_annotation_gaps(
                kind.unwrap_or(ResourceKind::Network),
                &annotations,
                spec,
            ),
            namespace: object.namespace().unwrap_or_default(),
            name: object.name_any(),
            resource_name: text(&spec["resourceName"]),
            network_namespace: text(&spec["networkNamespace"]),
            ready: text(&ready["status"]),
            message: text(&ready["message"]),
        }
    }
}

/// The parts of a NetworkAttachmentDefinition that the report needs.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "PartialObjectMeta")]
pub(crate) struct ListedNad {
    /// `namespace/name`.
    key: String,
    /// The annotation that names its network.
    owner: Option<String>,
}

impl From<PartialObjectMeta> for ListedNad {
    fn from(nad: PartialObjectMeta) -> Self {
        let owner = nad.annotations().get(OWNER_ANNOTATION);
        Self {
            key: format!("{}/{}", nad.namespace().unwrap_or_default(), nad.name_any()),
            owner: owner.map(|owner| shorten(owner, MAX_TEXT).into_owned()),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NetworkStatus {
    /// `SriovNetwork`, `SriovIBNetwork` or `OVSNetwork`.
    pub kind: &'static str,
    pub namespace: String,
    pub name: String,
    pub(crate) resource_name: String,
    /// The namespace of its `NetworkAttachmentDefinition`.
    pub(crate) network_namespace: String,
    /// Its `NetworkAttachmentDefinition`s, as `namespace/name`.
    #[serde(rename = "definitions")]
    pub nads: Readable<Vec<String>>,
    /// The status of the condition `Ready`. Empty if the operator has not reconciled this
    /// version of the network.
    pub ready: String,
    /// The message of the condition `Ready`.
    pub message: String,
}

/// Returns the networks of all kinds.
pub(crate) fn all(
    read: &BTreeMap<NetworkKind, Readable<Vec<ListedNetwork>>>,
    nads: &Readable<Vec<ListedNad>>,
) -> Readable<Vec<NetworkStatus>> {
    let parts = read.iter().map(|(kind, part)| {
        part.as_ref()
            .map(|all| all.iter().map(|it| network(*kind, it, nads)).collect())
    });
    let all: Readable<Vec<Vec<_>>> = parts.collect();
    all.map(|all| all.concat())
}

fn network(
    kind: NetworkKind,
    network: &ListedNetwork,
    nads: &Readable<Vec<ListedNad>>,
) -> NetworkStatus {
    let own = NetworkRef {
        kind,
        namespace: network.namespace.clone(),
        name: network.name.clone(),
    };
    let owner = Some(own.to_string());
    let target = Some(&network.network_namespace).filter(|target| !target.is_empty());
    NetworkStatus {
        kind: kind.as_str(),
        resource_name: network.resource_name.clone(),
        network_namespace: target.unwrap_or(&own.namespace).clone(),
        nads: nads.as_ref().map(|nads| {
            let own = nads.iter().filter(|nad| nad.owner == owner);
            own.map(|nad| nad.key.clone()).collect()
        }),
        ready: network.ready.clone(),
        message: network.message.clone(),
        namespace: own.namespace,
        name: own.name,
    }
}
