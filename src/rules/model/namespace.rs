//! The part of a Namespace that the controllers read.

use serde::Deserialize;

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct NamespaceSummary {
    metadata: NamespaceMetadata,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct NamespaceMetadata {
    deletion_timestamp: Option<String>,
}

impl NamespaceSummary {
    /// Returns whether the namespace is being deleted. Nobody can create objects in such a namespace.
    pub fn is_terminating(&self) -> bool {
        self.metadata.deletion_timestamp.is_some()
    }
}
