//! The part of a Namespace that the controllers read.

use serde::{Deserialize, Deserializer};

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(crate) struct NamespaceSummary {
    metadata: NamespaceMetadata,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct NamespaceMetadata {
    deletion_timestamp: Option<String>,
    annotations: Option<NamespaceAnnotations>,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
struct NamespaceAnnotations {
    #[serde(
        rename = "workload.openshift.io/allowed",
        deserialize_with = "has_management"
    )]
    allows_management: bool,
}

/// Reads a list of workload types between commas. The text is not kept, because it can be long.
fn has_management<'de, D: Deserializer<'de>>(types: D) -> Result<bool, D::Error> {
    Ok(String::deserialize(types)?
        .split(',')
        .any(|it| it == "management"))
}

impl NamespaceSummary {
    /// Returns whether the namespace is being deleted. Nobody can create objects in such a
    /// namespace.
    pub(crate) fn is_terminating(&self) -> bool {
        self.metadata.deletion_timestamp.is_some()
    }

    /// Returns whether OpenShift lets the pods of the namespace use the CPUs that workload
    /// partitioning reserves.
    pub(crate) fn allows_reserved_cpus(&self) -> bool {
        self.metadata
            .annotations
            .as_ref()
            .is_some_and(|annotations| annotations.allows_management)
    }
}
