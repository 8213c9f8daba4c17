//! The object of a validation, its kind, and the settings that the rules depend on.

use serde_json::Value;

use super::validation::Validation;
use crate::rules::network::NetworkKind;

/// The kinds of custom resources that the webhooks check. Only the operator and the config daemon
/// write node states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ResourceKind {
    OperatorConfig,
    NodePolicy,
    PoolConfig,
    Network,
    IbNetwork,
    OvsNetwork,
}

impl ResourceKind {
    pub const ALL: [Self; 6] = [
        Self::OperatorConfig,
        Self::NodePolicy,
        Self::PoolConfig,
        Self::Network,
        Self::IbNetwork,
        Self::OvsNetwork,
    ];

    /// Returns the kind with the name that objects have in the field `kind`.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == name)
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::OperatorConfig => "SriovOperatorConfig",
            Self::NodePolicy => "SriovNetworkNodePolicy",
            Self::PoolConfig => "SriovNetworkPoolConfig",
            Self::Network => "SriovNetwork",
            Self::IbNetwork => "SriovIBNetwork",
            Self::OvsNetwork => "OVSNetwork",
        }
    }

    /// Returns the plural, which is a part of URL paths.
    pub(crate) fn plural(self) -> &'static str {
        match self {
            Self::OperatorConfig => "sriovoperatorconfigs",
            Self::NodePolicy => "sriovnetworknodepolicies",
            Self::PoolConfig => "sriovnetworkpoolconfigs",
            Self::Network => NetworkKind::Sriov.plural(),
            Self::IbNetwork => NetworkKind::Ib.plural(),
            Self::OvsNetwork => NetworkKind::Ovs.plural(),
        }
    }
}

/// The settings of the operator that the rules depend on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidationSettings {
    /// The operator's namespace.
    pub namespace: String,
    /// If true, policies can select unsupported NICs.
    pub dev_mode: bool,
}

/// An object that a user creates or updates.
#[derive(Clone, Copy, Debug)]
pub struct ValidationSubject<'a> {
    pub kind: ResourceKind,
    /// Empty if the API server generates the name.
    pub name: &'a str,
    pub namespace: &'a str,
    pub is_being_deleted: bool,
    /// Null if the object has no spec.
    pub spec: &'a Value,
    /// The spec of the stored object. `None` if the object is new.
    pub old_spec: Option<&'a Value>,
    /// The annotations as a JSON object. Null if there are none.
    pub annotations: &'a Value,
    /// The annotations of the stored object. `None` if the object is new, or if nobody compares
    /// them.
    pub old_annotations: Option<&'a Value>,
}

impl<'a> ValidationSubject<'a> {
    /// Creates a subject from a whole object and its stored version.
    pub fn new(kind: ResourceKind, object: &'a Value, stored: Option<&'a Value>) -> Self {
        let metadata = &object["metadata"];
        Self {
            kind,
            name: metadata["name"].as_str().unwrap_or_default(),
            namespace: metadata["namespace"].as_str().unwrap_or_default(),
            is_being_deleted: !metadata["deletionTimestamp"].is_null(),
            spec: &object["spec"],
            old_spec: stored.map(|stored| &stored["spec"]),
            annotations: &metadata["annotations"],
            old_annotations: stored.map(|stored| &stored["metadata"]["annotations"]),
        }
    }

    /// Returns true if the annotations differ from those of the stored object.
    pub(super) fn has_new_annotations(&self) -> bool {
        self.old_annotations
            .is_some_and(|old| old != self.annotations)
    }

    /// Adds a warning if the object is in another namespace than the operator. `objects` is the
    /// plural for the warning.
    pub(super) fn warn_outside_operator_namespace(
        &self,
        objects: &str,
        settings: &ValidationSettings,
        validation: &mut Validation,
    ) {
        if self.namespace != settings.namespace {
            validation.add_warning(describe_other_namespace(objects, &settings.namespace));
        }
    }
}

/// Returns the warning about `objects` that are not in the operator's `namespace`.
pub(super) fn describe_other_namespace(objects: &str, namespace: &str) -> String {
    format!("metadata.namespace: {objects} outside namespace {namespace:?} have no effect")
}
