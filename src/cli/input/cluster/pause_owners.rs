//! The field managers of the annotation that pauses a rollout. They decide if a pause lasts. Pure.
//!
//! In each object that it applies, a Kustomization of Flux removes the fields that only kubectl
//! owns. It knows kubectl by the beginning of the manager's name.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ManagedFieldsEntry, ObjectMeta};

use crate::api::annotations::{PAUSE_FIELD_MANAGER, PAUSED};

/// The manager to which the API server gives the fields without an owner, for example after a
/// restore. Flux removes its fields too.
const UNKNOWN_MANAGER: &str = "before-first-apply";
/// The manager of `kubectl apply`. It removes a field that its file has lost, whoever owns it.
const CLIENT_SIDE_APPLY: &str = "kubectl-client-side-apply";
/// The label of each object that a Kustomization applies.
const FLUX_LABEL: &str = "kustomize.toolkit.fluxcd.io/name";

/// The managers that own the annotation of one object.
pub(crate) struct PauseOwners<'a> {
    entries: Vec<&'a ManagedFieldsEntry>,
    is_applied_by_flux: bool,
}

impl<'a> PauseOwners<'a> {
    pub(crate) fn of(metadata: &'a ObjectMeta) -> Self {
        let key = format!("f:{PAUSED}");
        let owns = |entry: &&ManagedFieldsEntry| {
            let fields = entry.fields_v1.as_ref();
            fields.is_some_and(|it| it.0["f:metadata"]["f:annotations"].get(&key).is_some())
        };
        let labels = metadata.labels.as_ref();
        Self {
            entries: metadata
                .managed_fields
                .iter()
                .flatten()
                .filter(owns)
                .collect(),
            is_applied_by_flux: labels.is_some_and(|it| it.contains_key(FLUX_LABEL)),
        }
    }

    /// Returns true if the pause needs another owner to survive Flux. A pause from git must get
    /// none, because it would then outlast the commit that removes it.
    pub(crate) fn are_all_removed_by_flux(&self) -> bool {
        self.entries.iter().all(|entry| self.is_manual(entry))
    }

    /// Returns true if `rollout pause` has set the pause, so that Helm and Flux keep it.
    pub(crate) fn is_of_plugin(&self) -> bool {
        self.program().is_none()
            && self
                .entries
                .iter()
                .any(|entry| manager_of(entry) == PAUSE_FIELD_MANAGER)
    }

    /// Returns a manager that applies the annotation from a file, and so can restore its value.
    pub(crate) fn program(&self) -> Option<&'a str> {
        let is_from_file = |entry| !self.is_manual(entry) || manager_of(entry) == CLIENT_SIDE_APPLY;
        self.entries
            .iter()
            .filter(|entry| is_from_file(entry))
            .map(|entry| manager_of(entry))
            .find(|manager| *manager != PAUSE_FIELD_MANAGER)
    }

    /// Returns true if a person has set the annotation with kubectl. Without Flux,
    /// `kubectl apply --server-side` is the way in which a pipeline applies the files of git.
    fn is_manual(&self, entry: &ManagedFieldsEntry) -> bool {
        let manager = manager_of(entry);
        let is_apply = entry.operation.as_deref() == Some("Apply");
        manager == UNKNOWN_MANAGER
            || (manager.starts_with("kubectl") && (!is_apply || self.is_applied_by_flux))
    }
}

fn manager_of(entry: &ManagedFieldsEntry) -> &str {
    entry.manager.as_deref().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::object;

    #[test]
    fn only_a_manual_pause_needs_another_owner() {
        let annotate = ("kubectl-annotate", "Update");
        let apply = ("kubectl", "Apply");
        let flux = ("kustomize-controller", "Apply");
        let argo = ("argocd-controller", "Update");
        for (owners, has_flux, needs_owner, program) in [
            (&[][..], false, true, None),
            (&[annotate], false, true, None),
            (&[("kubectl-edit", "Update")], true, true, None),
            (&[(UNKNOWN_MANAGER, "Update")], true, true, None),
            (
                &[(CLIENT_SIDE_APPLY, "Update")],
                false,
                true,
                Some(CLIENT_SIDE_APPLY),
            ),
            (&[apply], true, true, None),
            (&[apply], false, false, Some(apply.0)),
            (
                &[annotate, (PAUSE_FIELD_MANAGER, "Apply")],
                true,
                false,
                None,
            ),
            (&[annotate, flux], true, false, Some(flux.0)),
            (&[argo], false, false, Some(argo.0)),
        ] {
            let entry = |(manager, operation): (&str, &str), key: &str| {
                let fields = json!({"f:metadata": {"f:annotations": {format!("f:{key}"): {}}}});
                json!({"manager": manager, "operation": operation, "fieldsV1": fields})
            };
            let mut entries = vec![entry(("helm", "Apply"), "other")];
            entries.extend(owners.iter().map(|owner| entry(*owner, PAUSED)));
            let labels = has_flux.then(|| json!({FLUX_LABEL: "sriov"}));
            let metadata = object(json!({"labels": labels, "managedFields": entries}));
            let found = PauseOwners::of(&metadata);
            assert_eq!(
                (found.are_all_removed_by_flux(), found.program()),
                (needs_owner, program),
                "{owners:?}"
            );
        }
    }
}
