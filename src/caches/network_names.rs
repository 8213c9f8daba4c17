//! Warns about a network whose name another `NetworkAttachmentDefinition` has.

use crate::{
    k8s::cache::Cache,
    rules::{
        network::{NetworkKind, NetworkRef, NetworkSettings, StoredNad, WantedNad, taken_name},
        validate::ValidationSubject,
    },
};

/// The definitions, and the settings from which the controller derives those of networks.
pub(super) struct NetworkNames {
    pub(super) nads: Cache<StoredNad>,
    pub(super) settings: NetworkSettings,
}

impl NetworkNames {
    /// Returns the warning about a new or changed network with this uid. No review waits for the
    /// first list, because the definitions deny nothing.
    pub(super) fn warning(&self, subject: &ValidationSubject<'_>, uid: &str) -> Option<String> {
        let kind = NetworkKind::parse(subject.kind.as_str())?;
        if subject.is_being_deleted || subject.old_spec == Some(subject.spec) {
            return None;
        }
        let network = NetworkRef {
            kind,
            namespace: subject.namespace.to_owned(),
            name: subject.name.to_owned(),
        };
        let wanted = WantedNad::new(&network, Some(uid), subject.spec, &self.settings).ok()?;
        let stored = self.nads.get(&wanted.namespace, subject.name)?;
        let operator_namespace = &self.settings.operator_namespace;
        let conflict = taken_name::name_conflict(&stored, &wanted, uid, operator_namespace)?;
        Some(taken_name::warning(&conflict))
    }
}
