//! The parts of the objects that the controller reads or compares. The rest is dropped when an object is decoded, so that
//! the objects of users cost little memory.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer};
use serde_json::Value;

use crate::{
    api::{Condition, NETWORK_FINALIZER},
    network_definition::{LAST_NAMESPACE_ANNOTATION, PassedMetadata},
};

/// A network of any kind.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(crate) struct StoredNetwork {
    pub(crate) metadata: NetworkMetadata,
    pub(crate) spec: Value,
    status: Option<StoredNetworkStatus>,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(from = "MetadataObject")]
pub(crate) struct NetworkMetadata {
    pub(crate) generation: Option<i64>,
    deletion_timestamp: Option<String>,
    last_namespace: Option<String>,
    pub(crate) passed: PassedMetadata,
    pub(crate) finalizers: Vec<String>,
}

/// The metadata of a network as the API server sends it.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct MetadataObject {
    generation: Option<i64>,
    deletion_timestamp: Option<String>,
    labels: Option<BTreeMap<String, String>>,
    annotations: Option<BTreeMap<String, String>>,
    finalizers: Option<Vec<String>>,
}

impl From<MetadataObject> for NetworkMetadata {
    fn from(object: MetadataObject) -> Self {
        let mut annotations = object.annotations.unwrap_or_default();
        Self {
            generation: object.generation,
            deletion_timestamp: object.deletion_timestamp,
            last_namespace: annotations.remove(LAST_NAMESPACE_ANNOTATION),
            passed: PassedMetadata::new(object.labels.unwrap_or_default(), annotations),
            finalizers: object.finalizers.unwrap_or_default(),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
struct StoredNetworkStatus {
    #[serde(deserialize_with = "or_default")]
    conditions: Vec<Condition>,
}

impl StoredNetwork {
    /// Returns whether the network is being deleted.
    pub(crate) fn is_terminating(&self) -> bool {
        self.metadata.deletion_timestamp.is_some()
    }

    pub(crate) fn conditions(&self) -> &[Condition] {
        self.status
            .as_ref()
            .map(|status| status.conditions.as_slice())
            .unwrap_or_default()
    }

    /// Returns whether the network has the operator's finalizer.
    pub(crate) fn has_finalizer(&self) -> bool {
        let mut finalizers = self.metadata.finalizers.iter();
        finalizers.any(|finalizer| finalizer == NETWORK_FINALIZER)
    }

    /// The namespace where its `NetworkAttachmentDefinition` was created last, according to its annotation.
    pub(crate) fn last_namespace(&self) -> Option<&str> {
        let last = self.metadata.last_namespace.as_deref();
        last.filter(|namespace| !namespace.is_empty())
    }

    /// The namespace that its spec names, valid or not.
    pub(crate) fn network_namespace(&self) -> Option<&str> {
        let target = self.spec.get("networkNamespace").and_then(Value::as_str);
        target.filter(|namespace| !namespace.is_empty())
    }

    /// Returns the namespace of the `NetworkAttachmentDefinition`, and its last one. `own` is the namespace of the network.
    pub(crate) fn named_namespaces<'a>(&'a self, own: &'a str) -> impl Iterator<Item = &'a str> {
        let target = self.network_namespace().unwrap_or(own);
        [target].into_iter().chain(self.last_namespace())
    }
}

/// Decodes null as the default.
fn or_default<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: Default + Deserialize<'de>,
{
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}
