//! The parts of a network that the controller reads or compares.
//!
//! Untrusted users write networks, and a decoded list can need 75 times the memory of its text. So
//! the cache keeps lists and maps as text, and each reconcile decodes them again.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::PassedMetadata;
use crate::{
    api::{Condition, NETWORK_FINALIZER, annotations::LAST_NAMESPACE_ANNOTATION, condition::READY},
    base::{
        field_error::FieldError,
        json_scan::{self, decode_limited, member},
    },
};

/// A network of any kind.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct StoredNetwork {
    pub(crate) generation: Option<i64>,
    is_terminating: bool,
    last_namespace: Option<String>,
    network_namespace: Option<String>,
    /// The JSON text of the spec.
    spec: Box<str>,
    /// The JSON text of the [`PassedMetadata`].
    passed: Box<str>,
    /// One finalizer in each line.
    finalizers: Box<str>,
    ready: Option<Condition>,
}

/// A network as the API server sends it, without its spec.
#[derive(Default, Deserialize)]
#[serde(default)]
struct NetworkObject {
    metadata: MetadataObject,
    status: Option<StatusObject>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct MetadataObject {
    generation: Option<i64>,
    deletion_timestamp: Option<String>,
    labels: Option<BTreeMap<String, String>>,
    annotations: Option<BTreeMap<String, String>>,
    finalizers: Option<Vec<String>>,
}

#[derive(Deserialize)]
struct StatusObject {
    conditions: Option<Vec<Condition>>,
}

impl StoredNetwork {
    /// Decodes the JSON text of a network.
    pub(crate) fn decode(text: &str) -> Result<Self, serde_json::Error> {
        let NetworkObject { metadata, status } = serde_json::from_str(text)?;
        let spec = member(text, "spec").unwrap_or("null");
        let network_namespace = member(spec, "networkNamespace").and_then(json_scan::string);
        let mut annotations = metadata.annotations.unwrap_or_default();
        let last_namespace = annotations.remove(LAST_NAMESPACE_ANNOTATION);
        let passed = PassedMetadata::new(metadata.labels.unwrap_or_default(), annotations);
        let conditions = status.and_then(|status| status.conditions);
        Ok(Self {
            generation: metadata.generation,
            is_terminating: metadata.deletion_timestamp.is_some(),
            last_namespace,
            network_namespace: network_namespace.map(String::from),
            spec: spec.into(),
            passed: serde_json::to_string(&passed)?.into(),
            finalizers: metadata.finalizers.unwrap_or_default().join("\n").into(),
            ready: conditions
                .into_iter()
                .flatten()
                .find(|condition| condition.type_ == READY),
        })
    }

    /// Returns the spec, or null if there is none. Fails if the spec has too many values.
    pub(crate) fn spec(&self) -> Result<Value, FieldError> {
        decode_limited(&self.spec).map_err(|error| FieldError::forbidden("spec", error.to_string()))
    }

    /// Returns the labels and annotations that the `NetworkAttachmentDefinition` gets too.
    pub(crate) fn passed_metadata(&self) -> PassedMetadata {
        // Never fails, because `decode` has written the text.
        serde_json::from_str(&self.passed).unwrap_or_default()
    }

    pub(crate) fn finalizers(&self) -> Vec<String> {
        self.finalizers.lines().map(str::to_owned).collect()
    }

    /// Returns whether the network is being deleted.
    pub(crate) fn is_terminating(&self) -> bool {
        self.is_terminating
    }

    /// Returns the conditions that the controller writes.
    pub(crate) fn conditions(&self) -> &[Condition] {
        self.ready.as_slice()
    }

    /// Returns whether the network has the operator's finalizer.
    pub(crate) fn has_finalizer(&self) -> bool {
        self.finalizers
            .lines()
            .any(|name| name == NETWORK_FINALIZER)
    }

    /// The namespace where its `NetworkAttachmentDefinition` was created last, according to its
    /// annotation.
    pub(crate) fn last_namespace(&self) -> Option<&str> {
        self.last_namespace
            .as_deref()
            .filter(|namespace| !namespace.is_empty())
    }

    /// The namespace that its spec names, valid or not.
    pub(crate) fn network_namespace(&self) -> Option<&str> {
        self.network_namespace
            .as_deref()
            .filter(|namespace| !namespace.is_empty())
    }

    /// Returns the namespace of the `NetworkAttachmentDefinition`, and its last one. `own` is the
    /// namespace of the network.
    pub(crate) fn named_namespaces<'a>(&'a self, own: &'a str) -> impl Iterator<Item = &'a str> {
        let target = self.network_namespace().unwrap_or(own);
        [target].into_iter().chain(self.last_namespace())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::base::json_scan::MAX_VALUES;

    #[test]
    fn a_spec_with_too_many_values_stays_text() {
        let spec = json!({"networkNamespace": "a", "trunk": vec![json!({"id": 1}); MAX_VALUES]});
        let metadata =
            json!({"labels": {"team": "\"net\""}, "finalizers": ["x/y", NETWORK_FINALIZER]});
        let network =
            StoredNetwork::decode(&json!({"metadata": metadata, "spec": spec}).to_string())
                .unwrap();
        let error = network.spec().unwrap_err().to_string();
        assert_eq!(error, "spec: Forbidden: more than 50000 values");
        assert_eq!(network.network_namespace(), Some("a"));
        assert_eq!(network.finalizers(), ["x/y", NETWORK_FINALIZER]);
        assert_eq!(network.passed_metadata().labels["team"], "\"net\"");
    }
}
