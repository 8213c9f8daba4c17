//! Finds the warnings of custom resources after the last document.
//!
//! A later document can resolve a warning, for example by giving a second policy the same MTU. So
//! each object is validated again, against its stored version and the final state of the others.

use std::{
    cell::OnceCell,
    collections::{HashMap, HashSet},
};

use serde_json::Value;

use super::CheckedObject;
use crate::{
    api::DEFAULT_CONFIG_NAME,
    base::time,
    cli::preview::{
        operator::cluster_preview::{ClusterPreview, NodeOutcome},
        state::ClusterState,
    },
    rules::{
        model::Cluster,
        rollout::change::next::NextChange,
        validate::{
            PreviewFacts, ResourceKind, ValidationSettings, ValidationSubject, WarningKind,
            validate_in_preview,
        },
    },
};

/// The kind, the namespace and the name of an object.
type CheckedId<'a> = (ResourceKind, &'a str, &'a str);

/// The cluster before and after the documents.
pub(super) struct AppliedFiles<'a> {
    pub(super) former: &'a Cluster,
    pub(super) state: &'a ClusterState,
    pub(super) rules: &'a ValidationSettings,
    /// False if the caller shows the drains and the reboots itself.
    pub(super) names_drains: bool,
}

impl AppliedFiles<'_> {
    /// Returns the warnings of each object, by its index.
    pub(super) fn warnings(&self, checked: &[CheckedObject]) -> HashMap<usize, Vec<String>> {
        let subjects = final_subjects(checked);
        let changed: HashSet<CheckedId<'_>> = subjects
            .iter()
            .filter(|(index, subject)| checked[*index].is_stored && !subject.is_unchanged())
            .map(|(_, subject)| (subject.kind, subject.namespace, subject.name))
            .collect();
        let view = (&self.state.cluster).into();
        let settled = OnceCell::new();
        // Only the warnings about drains need this plan of all nodes.
        let is_settled = |node: &str| {
            self.names_drains && settled.get_or_init(|| self.settled_nodes()).contains(node)
        };
        let preview = PreviewFacts {
            former: self.former,
            is_settled: &is_settled,
        };
        let warnings = subjects.iter().map(|(index, subject)| {
            let validation = validate_in_preview(subject, view, Some(preview), self.rules);
            let is_shown = |kind: &WarningKind| self.is_shown(kind, subject, &changed);
            (*index, validation.warnings_of(is_shown))
        });
        warnings.collect()
    }

    /// Returns the nodes that have applied their spec, and keep it.
    fn settled_nodes(&self) -> HashSet<String> {
        let mut nodes = ClusterPreview::new(self.state, time::now()).nodes;
        nodes.retain(|name, node| {
            let NodeOutcome::Planned(planned) = &node.outcome else {
                return false;
            };
            matches!(planned.next, NextChange::Nothing | NextChange::PluginConfig)
                && self.state.reported(name).is_some_and(|it| it.is_synced)
        });
        nodes.into_keys().collect()
    }

    /// Returns false if a warning rests on a guess, or if another warning names the same mistake.
    fn is_shown(
        &self,
        kind: &WarningKind,
        subject: &ValidationSubject<'_>,
        changed: &HashSet<CheckedId<'_>>,
    ) -> bool {
        let state = self.state;
        let is_changed = |kind, name: &str| changed.contains(&(kind, subject.namespace, name));
        match kind {
            WarningKind::Object => true,
            // The checker finds these also for the objects that do not change.
            WarningKind::Devices | WarningKind::Protection => false,
            WarningKind::Nodes => state.has_nodes,
            WarningKind::Rollout => state.has_nodes && self.names_drains,
            // If both objects of a pair change, the one with the later name gets the warning.
            WarningKind::Pair(others) => {
                let has_it =
                    |other: &String| **other > *subject.name && is_changed(subject.kind, other);
                state.has_nodes
                    && !(is_changed(subject.kind, subject.name) && others.iter().all(has_it))
            }
            WarningKind::MissingResource => state.is_complete,
            // A changed config names the policies with a bridge.
            WarningKind::BridgeGate => {
                (state.is_complete || state.stored_config().is_some())
                    && !is_changed(ResourceKind::OperatorConfig, DEFAULT_CONFIG_NAME)
            }
        }
    }
}

/// Returns each custom resource with its index. If several documents change one object, the last
/// one stands for all of them.
fn final_subjects(checked: &[CheckedObject]) -> Vec<(usize, ValidationSubject<'_>)> {
    let mut originals: HashMap<CheckedId<'_>, Option<&Value>> = HashMap::new();
    let mut stored = HashMap::new();
    let mut subjects = Vec::new();
    for (index, object) in checked.iter().enumerate() {
        let Some(request) = &object.request else {
            continue;
        };
        let id = (request.kind, &*object.namespace, &*object.name);
        let original = *originals.entry(id).or_insert(request.stored.as_ref());
        let subject = ValidationSubject::new(request.kind, &request.object, original);
        if object.is_stored {
            stored.insert(id, (index, subject));
        } else {
            subjects.push((index, subject));
        }
    }
    subjects.extend(stored.into_values());
    subjects
}
