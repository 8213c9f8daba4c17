//! Sets the defaults of custom resources and validates them, as pure functions of the object, its stored version and the cluster.
//!
//! ```text
//! Subject -> limit the sizes -> decode the spec -> operator_config | node_policy | pool_config | network -> Validation
//! ```
//!
//! The API server does not call the webhooks for deletions. [`validate`] ignores objects that are being deleted, and objects
//! whose spec did not change.

mod decode;
mod defaults;
mod network;
pub mod node_policy;
mod operator_config;
mod pool_config;
mod rollout_annotations;
mod size;
pub mod validation;

use serde_json::Value;

pub use self::{
    defaults::default_node_policy,
    node_policy::{NicClaim, claims},
    validation::{StatusCause, Validation},
};
use crate::{
    api::{OVSNetworkSpec, SriovIBNetworkSpec, SriovNetworkSpec},
    cluster::ClusterView,
    network_definition::NetworkKind,
};

/// The kinds of custom resources that the webhooks check. Only the operator and the config daemon write node states.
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
}

/// The settings of the operator that the rules depend on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rules {
    /// The operator's namespace.
    pub namespace: String,
    /// If true, policies can select unsupported NICs.
    pub dev_mode: bool,
}

/// An object that a user creates or updates.
#[derive(Clone, Copy, Debug)]
pub struct Subject<'a> {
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
    /// The annotations of the stored object. `None` if the object is new, or if nobody compares them.
    pub old_annotations: Option<&'a Value>,
}

impl<'a> Subject<'a> {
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

    /// Returns true if only the annotations of the stored object differ.
    fn has_new_annotations(&self) -> bool {
        self.old_annotations
            .is_some_and(|old| old != self.annotations)
    }

    /// Returns true if the stored object has the same spec, after both have their defaults.
    fn is_unchanged(&self) -> bool {
        let complete = |spec: &Value| defaults::complete(self.kind, spec.clone());
        self.old_spec
            .is_some_and(|old| old == self.spec || complete(old) == complete(self.spec))
    }

    /// Adds a warning if the object is in another namespace than the operator. `objects` is the plural for the warning.
    fn warn_outside_operator_namespace(
        &self,
        objects: &str,
        rules: &Rules,
        validation: &mut Validation,
    ) {
        if self.namespace != rules.namespace {
            validation.add_warning(format!(
                "metadata.namespace: {objects} outside namespace {:?} have no effect",
                rules.namespace
            ));
        }
    }
}

/// Validates an object.
pub fn validate(subject: &Subject<'_>, view: ClusterView<'_>, rules: &Rules) -> Validation {
    let mut validation = Validation::default();
    if subject.is_being_deleted {
        return validation;
    }
    if let Err(error) = size::check_annotations(subject.annotations) {
        validation.add_error(error);
        return validation;
    }
    let is_unchanged = subject.is_unchanged();
    if !is_unchanged || subject.has_new_annotations() {
        pool_config::validate_annotations(subject, &mut validation);
        rollout_annotations::validate(subject, &mut validation);
    }
    if is_unchanged {
        return validation;
    }
    let subject = &match size::limit(subject) {
        Ok(subject) => subject,
        Err(error) => {
            validation.add_error(error);
            return validation;
        }
    };
    let result = &mut validation;
    match subject.kind {
        ResourceKind::OperatorConfig => operator_config::validate(subject, view, rules, result),
        ResourceKind::NodePolicy => node_policy::validate(subject, view, rules, result),
        ResourceKind::PoolConfig => pool_config::validate(subject, view, rules, result),
        ResourceKind::Network => {
            network::validate::<SriovNetworkSpec>(NetworkKind::Sriov, subject, rules, result);
        }
        ResourceKind::IbNetwork => {
            network::validate::<SriovIBNetworkSpec>(NetworkKind::Ib, subject, rules, result);
        }
        ResourceKind::OvsNetwork => {
            network::validate::<OVSNetworkSpec>(NetworkKind::Ovs, subject, rules, result);
        }
    }
    validation
}

#[cfg(test)]
mod tests;
