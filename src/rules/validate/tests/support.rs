//! The recorded cluster, and functions that validate an object and check the result.

use serde_json::{Value, json};

use crate::{
    rules::{
        model::{Cluster, ClusterView},
        validate::{
            ResourceKind, Validation, ValidationSettings, ValidationSubject, WarningKind, validate,
        },
    },
    testing::{NAMESPACE, custom_resource_in, world_objects},
};

/// Creates a cluster from valid objects.
pub(crate) fn cluster_of<'a>(objects: impl IntoIterator<Item = &'a Value>) -> Cluster {
    let mut cluster = Cluster::default();
    for object in objects {
        assert_eq!(cluster.insert_object(object, NAMESPACE), []);
    }
    cluster
}

/// Returns the recorded cluster.
pub(crate) fn world() -> Cluster {
    cluster_of(&world_objects())
}

pub(crate) fn rules() -> ValidationSettings {
    ValidationSettings {
        namespace: NAMESPACE.into(),
        dev_mode: false,
    }
}

/// An object to validate, with its stored version if this is an update.
#[derive(Clone)]
pub(crate) struct TestObject {
    pub(crate) kind: ResourceKind,
    pub(crate) object: Value,
    pub(crate) old: Option<Value>,
}

impl TestObject {
    pub(crate) fn create(kind: ResourceKind, name: &str, spec: Value) -> Self {
        Self {
            kind,
            object: custom_resource_in(NAMESPACE, kind.as_str(), name, spec),
            old: None,
        }
    }

    /// Creates a new config with both webhooks, unless `changes` removes them.
    pub(crate) fn config(changes: impl Into<Value>) -> Self {
        let mut spec = json!({"enableInjector": true, "enableOperatorWebhook": true});
        json_patch::merge(&mut spec, &changes.into());
        Self::create(ResourceKind::OperatorConfig, "default", spec)
    }

    pub(crate) fn update(kind: ResourceKind, name: &str, old: Value, new: Value) -> Self {
        Self {
            old: Some(Self::create(kind, name, old).object),
            ..Self::create(kind, name, new)
        }
    }

    pub(crate) fn in_namespace(mut self, namespace: &str) -> Self {
        self.object["metadata"]["namespace"] = namespace.into();
        self
    }

    pub(crate) fn subject(&self) -> ValidationSubject<'_> {
        ValidationSubject::new(self.kind, &self.object, self.old.as_ref())
    }

    pub(crate) fn validation<'a>(
        &self,
        view: impl Into<ClusterView<'a>>,
        rules: &ValidationSettings,
    ) -> Validation {
        validate(&self.subject(), view.into(), rules)
    }
}

/// Fails unless the object is allowed, and each of `warnings` is part of a warning.
#[track_caller]
pub(crate) fn assert_allowed(validation: &Validation, warnings: &[&str]) {
    assert!(
        validation.is_allowed(),
        "denied: {}",
        validation.status_message()
    );
    let warned = validation.warnings();
    for warning in warnings {
        assert!(
            warned.iter().any(|t| t.contains(warning)),
            "no warning has {warning:?}: {warned:#?}"
        );
    }
}

/// Fails if there is a warning about the object. A warning about drains is no complaint.
#[track_caller]
pub(crate) fn assert_no_warnings(validation: &Validation) {
    let warned = validation.warnings_of(|kind| *kind != WarningKind::Rollout);
    assert!(warned.is_empty(), "{warned:#?}");
}

/// Fails unless the object is denied, and the message contains all `parts`.
#[track_caller]
pub(crate) fn assert_denied(validation: &Validation, parts: &[&str]) {
    assert!(
        !validation.is_allowed(),
        "allowed, with warnings {:#?}",
        validation.warnings()
    );
    let message = validation.status_message();
    for part in parts {
        assert!(message.contains(part), "{part:?} is not in: {message}");
    }
}
