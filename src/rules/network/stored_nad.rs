//! `NetworkAttachmentDefinition`s (NADs) as the injector and the controller of networks use them.
//!
//! Users can create many of them, with long texts. So a NAD is cut down to what somebody compares
//! while it is decoded.

#![allow(
    clippy::zero_sized_map_values,
    reason = "a set of fields is a JSON object"
)]

use std::collections::{BTreeMap, HashMap};

use serde::{Deserialize, de::IgnoredAny};

use super::{NetworkRef, PassedMetadata, WantedNad, config_fingerprint};
use crate::{
    api::{
        API_VERSION, FIELD_MANAGER, UPSTREAM_FIELD_MANAGER,
        annotations::{OWNER_ANNOTATION, RESOURCE_ANNOTATION},
    },
    base::{fingerprint::fingerprint, text::shorten},
    rules::inject::Nad,
};

/// The longest text that is kept. All texts that the operator writes are shorter.
const MAX_TEXT_BYTES: usize = 1024;

/// A `NetworkAttachmentDefinition`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct StoredNad {
    /// The annotations that the injector needs.
    pub(crate) nad: Nad,
    /// True if the object is being deleted.
    pub(crate) is_terminating: bool,
    /// The network or other owner that its annotation names.
    marked: Option<Box<OwnerMark>>,
    resource: ResourceName,
    /// [`config_fingerprint`] of `spec.config`.
    config: Option<u64>,
    /// [`fingerprint`] of the kind, name and uid of each network that owns it.
    owners: Box<[u64]>,
    /// The kind and name of its controller.
    controller: Option<Box<str>>,
    /// This operator or the upstream operator has written it.
    is_of_operator: bool,
    unapplied: UnappliedFields,
    /// [`fingerprint`] of the labels and annotations that this operator wrote for the network.
    metadata: u64,
    /// The field manager other than this operator that wrote last.
    last_other_manager: Option<Box<str>>,
}

/// The annotation with the name of the resource.
#[derive(Clone, Copy, Debug, PartialEq)]
enum ResourceName {
    Missing,
    /// A prefix without a name, such as `openshift.io/`.
    OnlyPrefix,
    /// [`fingerprint`] of the name.
    Named {
        name: u64,
        /// This operator or the upstream operator has written the name.
        is_of_operator: bool,
    },
}

/// The fields that an operator did not write by server-side apply. An apply removes them only after
/// their adoption.
#[derive(Clone, Copy, Debug, PartialEq)]
enum UnappliedFields {
    None,
    /// The fields of a new object without labels and annotations of its network. Only the resource
    /// can become unwanted.
    Basic,
    Any,
}

#[derive(Clone, Debug, PartialEq)]
enum OwnerMark {
    Network(NetworkRef),
    Other(Box<str>),
}

/// The owner of a `NetworkAttachmentDefinition`, as a network of the same name sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NadOwner {
    /// The network: the operator can change and delete the `NetworkAttachmentDefinition`.
    ThisNetwork,
    /// Another object, with this name.
    Other(String),
    /// A user.
    User,
}

/// The parts of a `NetworkAttachmentDefinition` that are not as wanted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct NadDifference {
    config: bool,
    resource: bool,
    /// The labels and annotations of the network, or the proof of the owner.
    metadata: bool,
}

impl NadDifference {
    /// Returns whether pods get the wanted configuration and resource.
    pub(crate) fn is_harmless(self) -> bool {
        !self.config && !self.resource
    }
}

impl StoredNad {
    /// Decodes a `NetworkAttachmentDefinition`. `resource_keys` are the annotations that name
    /// resources for the injector.
    pub(crate) fn decode(text: &str, resource_keys: &[String]) -> Result<Self, String> {
        let NadObject { metadata, spec } =
            serde_json::from_str(text).map_err(|error| error.to_string())?;
        let annotations = metadata.annotations.unwrap_or_default();
        let annotation = |key: &str| annotations.get(key).map(String::as_str);
        let short = |text: &str| shorten(text, MAX_TEXT_BYTES).into();
        let owners = metadata.owner_references.unwrap_or_default();
        let controller = owners.iter().find(|owner| owner.controller == Some(true));
        let mut managers = metadata.managed_fields.unwrap_or_default();
        managers.retain(|entry| entry.subresource.is_none());
        let last_other_manager = managers
            .iter()
            .filter(|entry| entry.manager != FIELD_MANAGER)
            .max_by(|a, b| a.time.cmp(&b.time));
        let passed = passed_metadata(&managers, metadata.labels.as_ref(), &annotations);
        let is_updated_by = |manager: &str| {
            managers
                .iter()
                .any(|entry| entry.manager == manager && entry.operation == "Update")
        };
        let operators = || {
            managers.iter().filter(|entry| {
                [FIELD_MANAGER, UPSTREAM_FIELD_MANAGER].contains(&entry.manager.as_str())
            })
        };
        let unapplied = match (
            is_updated_by(UPSTREAM_FIELD_MANAGER),
            is_updated_by(FIELD_MANAGER),
        ) {
            (false, false) => UnappliedFields::None,
            (false, true) if passed == PassedMetadata::default() => UnappliedFields::Basic,
            _ => UnappliedFields::Any,
        };
        let marked = annotation(OWNER_ANNOTATION).filter(|owner| !owner.is_empty());
        Ok(Self {
            nad: Nad::new(resource_keys, annotation),
            is_terminating: metadata.deletion_timestamp.is_some(),
            marked: marked.map(|owner| {
                let network = if owner.len() <= MAX_TEXT_BYTES {
                    NetworkRef::parse(owner)
                } else {
                    None
                };
                Box::new(network.map_or_else(|| OwnerMark::Other(short(owner)), OwnerMark::Network))
            }),
            resource: match annotation(RESOURCE_ANNOTATION) {
                None => ResourceName::Missing,
                Some(name) if name.ends_with('/') => ResourceName::OnlyPrefix,
                Some(name) => ResourceName::Named {
                    name: fingerprint(name),
                    is_of_operator: operators().any(ManagedFields::has_resource),
                },
            },
            config: spec.and_then(|spec| Some(config_fingerprint(&spec.config?))),
            controller: controller.map(|owner| short(&format!("{} {}", owner.kind, owner.name))),
            is_of_operator: operators().next().is_some(),
            unapplied,
            metadata: fingerprint(&passed),
            last_other_manager: last_other_manager.map(|entry| entry.manager.as_str().into()),
            owners: owners
                .iter()
                .filter(|owner| owner.api_version == API_VERSION)
                .map(|owner| fingerprint((&*owner.kind, &*owner.name, &*owner.uid)))
                .collect(),
        })
    }

    /// The network that its annotation names.
    pub(crate) fn marked_network(&self) -> Option<&NetworkRef> {
        match self.marked.as_deref() {
            Some(OwnerMark::Network(network)) => Some(network),
            _ => None,
        }
    }

    /// The field manager other than this operator that wrote last.
    pub(crate) fn last_other_manager(&self) -> Option<&str> {
        self.last_other_manager.as_deref()
    }

    /// Returns the owner of the object, as `network` sees it.
    ///
    /// Everybody can write or copy the annotation, so the annotation alone proves nothing. An owner
    /// reference proves the owner, because it contains the uid of the network. Otherwise, an
    /// operator must have written the object. In the operator's namespace, an object without an
    /// annotation belongs to the network of its name, because older upstream operators wrote none.
    pub(crate) fn owner(
        &self,
        network: &NetworkRef,
        uid: &str,
        operator_namespace: &str,
    ) -> NadOwner {
        if self.is_owned_by(network, uid) {
            return NadOwner::ThisNetwork;
        }
        match (self.marked.as_deref(), &self.controller) {
            (Some(OwnerMark::Network(marked)), _) if marked == network => {
                if self.is_of_operator {
                    NadOwner::ThisNetwork
                } else {
                    NadOwner::User
                }
            }
            (Some(OwnerMark::Network(other)), _) => NadOwner::Other(other.to_string()),
            (Some(OwnerMark::Other(other)), _) | (None, Some(other)) => {
                NadOwner::Other(other.to_string())
            }
            (None, None) if self.is_of_operator && network.namespace == operator_namespace => {
                NadOwner::ThisNetwork
            }
            (None, None) => NadOwner::User,
        }
    }

    /// Returns true if the annotation names a network that does not manage this object, as after a
    /// restore into another namespace. `place` has the namespace and the name of the object.
    pub(crate) fn is_stray_copy(&self, place: &WantedNad, operator_namespace: &str) -> bool {
        self.marked_network().is_some_and(|marked| {
            let can_reach =
                marked.namespace == place.namespace || marked.namespace == operator_namespace;
            // A dump has no field managers, so it does not show who has written the object.
            let is_of_user = !self.is_of_operator && self.last_other_manager.is_some();
            !can_reach || marked.name != place.network.name || is_of_user
        })
    }

    /// Returns true if neither an annotation nor a controller claims the object.
    pub(crate) fn is_unclaimed(&self) -> bool {
        self.marked.is_none() && self.controller.is_none()
    }

    /// Returns whether the fields that the operator owns are as wanted. Users can add other fields.
    pub(crate) fn is_as_wanted(&self, wanted: &WantedNad) -> bool {
        self.difference(wanted) == NadDifference::default()
    }

    /// Returns whether the object names the network and has the wanted content, as after a restore.
    /// Then nobody loses anything if the operator adopts it.
    pub(crate) fn is_copy_of(&self, wanted: &WantedNad) -> bool {
        self.controller.is_none()
            && self.marked_network() == Some(&wanted.network)
            && self.difference(wanted).is_harmless()
    }

    pub(crate) fn difference(&self, wanted: &WantedNad) -> NadDifference {
        let has_resource = match (&wanted.resource, self.resource) {
            (Some(wanted), ResourceName::Named { name, .. }) => {
                name == fingerprint(wanted.as_str())
            }
            // A user can add a resource.
            (None, ResourceName::Named { is_of_operator, .. }) => !is_of_operator,
            (None, ResourceName::Missing) => true,
            (Some(_), ResourceName::Missing) | (_, ResourceName::OnlyPrefix) => false,
        };
        let has_metadata = self.marked_network() == Some(&wanted.network)
            && self.metadata == fingerprint(&wanted.metadata)
            && wanted
                .owner_uid
                .as_ref()
                .is_none_or(|uid| self.is_owned_by(&wanted.network, uid));
        NadDifference {
            config: self.config != Some(config_fingerprint(&wanted.config)),
            resource: !has_resource,
            metadata: !has_metadata,
        }
    }

    /// Returns whether the operator has to adopt fields first, so that an apply can remove them.
    pub(crate) fn has_fields_to_adopt(&self, wanted: &WantedNad) -> bool {
        match self.unapplied {
            // A restore has written all fields.
            UnappliedFields::None => !self.is_of_operator,
            UnappliedFields::Basic => wanted.resource.is_none(),
            UnappliedFields::Any => true,
        }
    }

    fn is_owned_by(&self, network: &NetworkRef, uid: &str) -> bool {
        let owner = fingerprint((network.kind.as_str(), network.name.as_str(), uid));
        self.owners.contains(&owner)
    }
}

/// Returns the labels and annotations that this operator wrote for the network. Those of others do
/// not count.
fn passed_metadata(
    managers: &[ManagedFields],
    labels: Option<&HashMap<String, String>>,
    annotations: &HashMap<String, String>,
) -> PassedMetadata {
    let own = managers.iter().filter(|it| it.manager == FIELD_MANAGER);
    let mut passed = PassedMetadata::default();
    for FieldSet { metadata } in own.filter_map(|entry| entry.fields.as_ref()) {
        let values = |fields: &FieldNames, values: Option<&HashMap<String, String>>| {
            let keys = fields.keys().filter_map(|field| field.strip_prefix("f:"));
            let owned = keys.filter(|key| ![OWNER_ANNOTATION, RESOURCE_ANNOTATION].contains(key));
            let values = owned.filter_map(|key| Some((key.to_owned(), values?.get(key)?.clone())));
            values.collect::<Vec<_>>()
        };
        passed.labels.extend(values(&metadata.labels, labels));
        let annotations = values(&metadata.annotations, Some(annotations));
        passed.annotations.extend(annotations);
    }
    passed
}

/// A `NetworkAttachmentDefinition` as the API server sends it.
#[derive(Deserialize)]
struct NadObject {
    metadata: NadMetadata,
    spec: Option<NadSpec>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct NadMetadata {
    deletion_timestamp: Option<String>,
    labels: Option<HashMap<String, String>>,
    annotations: Option<HashMap<String, String>>,
    owner_references: Option<Vec<NadOwnerReference>>,
    managed_fields: Option<Vec<ManagedFields>>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct NadOwnerReference {
    api_version: String,
    kind: String,
    name: String,
    uid: String,
    controller: Option<bool>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ManagedFields {
    manager: String,
    operation: String,
    time: Option<String>,
    subresource: Option<String>,
    #[serde(rename = "fieldsV1")]
    fields: Option<FieldSet>,
}

impl ManagedFields {
    fn has_resource(&self) -> bool {
        let mut names = self
            .fields
            .iter()
            .flat_map(|fields| fields.metadata.annotations.keys());
        names.any(|name| name.strip_prefix("f:") == Some(RESOURCE_ANNOTATION))
    }
}

/// The fields of a manager in `metadata`, each with the prefix `f:`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct FieldSet {
    #[serde(rename = "f:metadata")]
    metadata: MetadataFieldSet,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct MetadataFieldSet {
    #[serde(rename = "f:labels")]
    labels: FieldNames,
    #[serde(rename = "f:annotations")]
    annotations: FieldNames,
}

type FieldNames = BTreeMap<String, IgnoredAny>;

#[derive(Deserialize)]
struct NadSpec {
    config: Option<String>,
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::rules::network::{NetworkKind, NetworkSettings};

    fn map(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs
            .iter()
            .map(|(key, value)| ((*key).into(), (*value).into()))
            .collect()
    }

    /// The NetworkAttachmentDefinition of a network with these labels and annotations.
    fn wanted(labels: &[(&str, &str)], annotations: &[(&str, &str)]) -> WantedNad {
        let network = NetworkRef {
            kind: NetworkKind::Sriov,
            namespace: "team".into(),
            name: "net".into(),
        };
        let settings = NetworkSettings {
            operator_namespace: "sriov".into(),
            in_all_namespaces: true,
            resource_prefix: "openshift.io".into(),
            resource_name_keys: vec!["example.com/resource".into()],
        };
        let spec = json!({"resourceName": "nics"});
        let metadata = PassedMetadata::new(map(labels), map(annotations));
        let wanted = WantedNad::new(&network, Some("u"), &spec, &settings).unwrap();
        wanted.with_metadata(metadata, &settings)
    }

    /// Returns the object after the API server has stored it, with a label of a user.
    fn stored(wanted: &WantedNad, operation: &str) -> StoredNad {
        let mut object = wanted.object();
        let fields = |part: &str| {
            let keys = object["metadata"][part]
                .as_object()
                .into_iter()
                .flatten()
                .map(|(key, _)| (format!("f:{key}"), json!({})));
            keys.collect::<Value>()
        };
        let fields = json!({"f:metadata": {"f:labels": fields("labels"), "f:annotations": fields("annotations")}});
        object["metadata"]["labels"]["user"] = "x".into();
        object["metadata"]["managedFields"] = json!([
            {"manager": "kubectl", "operation": "Update", "fieldsV1": {"f:metadata": {"f:labels": {"f:user": {}}}}},
            {"manager": FIELD_MANAGER, "operation": operation, "fieldsV1": fields},
        ]);
        StoredNad::decode(&object.to_string(), &[]).unwrap()
    }

    #[test]
    fn labels_and_annotations_follow_the_network_and_those_of_users_do_not_count() {
        let plain = wanted(&[], &[]);
        let labeled = wanted(
            &[("team", "a"), ("app.kubernetes.io/instance", "x")],
            &[
                ("note", "b"),
                ("example.com/resource", "openshift.io/stolen"),
            ],
        );
        assert_eq!(labeled.object()["metadata"]["labels"], json!({"team": "a"}));
        let annotations = &labeled.object()["metadata"]["annotations"];
        assert_eq!(annotations.get("example.com/resource"), None);
        assert_eq!(annotations["note"], "b");
        let others = [
            plain.clone(),
            wanted(&[("team", "b")], &[("note", "b")]),
            wanted(&[("team", "a")], &[]),
        ];
        for operation in ["Update", "Apply"] {
            assert!(stored(&plain, operation).is_as_wanted(&plain));
            assert!(!stored(&plain, operation).is_as_wanted(&labeled));
            let labeled_object = stored(&labeled, operation);
            assert!(labeled_object.is_as_wanted(&labeled));
            for other in &others {
                assert!(!labeled_object.is_as_wanted(other), "{other:?}");
            }
            assert_eq!(
                labeled_object.has_fields_to_adopt(&plain),
                operation == "Update"
            );
            assert!(!stored(&plain, operation).has_fields_to_adopt(&plain));
        }
    }

    #[test]
    fn the_size_of_an_object_in_memory_does_not_depend_on_its_texts() {
        let long = "x".repeat(250_000);
        let object = json!({
            "metadata": {
                "labels": {"a": long},
                "annotations": {OWNER_ANNOTATION: long, RESOURCE_ANNOTATION: long, "other": long},
                "ownerReferences": [
                    {"apiVersion": API_VERSION, "kind": long, "name": long, "uid": long, "controller": true},
                ],
            },
            "spec": {"config": long},
        });
        let keys = [RESOURCE_ANNOTATION.to_owned()];
        let stored = StoredNad::decode(&object.to_string(), &keys).unwrap();
        let bytes = format!("{stored:?}").len();
        assert!(bytes < 8 * MAX_TEXT_BYTES, "it takes {bytes} bytes");
        assert!(size_of::<StoredNad>() <= 144, "there can be many");
    }
}
