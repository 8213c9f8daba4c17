//! The status of policies and pools: what the operator wrote about the nodes that they select.

use kube::core::ObjectMeta;
use serde::Deserialize;

use crate::{
    api::{Condition, UPSTREAM_FIELD_MANAGER, condition::MatchedNodesStatus},
    rules::rollout::conditions::{
        ConditionKind, ObjectHealth, OwnedFields, SelectedNodes, StoredConditions,
    },
};

/// The stored status of a policy or a pool.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StoredStatus {
    /// `metadata.generation`, which counts the changes of the spec.
    pub generation: Option<i64>,
    pub(crate) matched_nodes: Option<i64>,
    pub(crate) ready_nodes: Option<i64>,
    pub conditions: StoredConditions,
    /// The conditions that the upstream operator has left, each with its index.
    pub(crate) of_upstream: Vec<(ConditionKind, usize)>,
}

impl StoredStatus {
    pub(super) fn new(metadata: &ObjectMeta, status: Option<&MatchedNodesStatus>) -> Self {
        let applied: Vec<(&str, OwnedFields)> = metadata
            .managed_fields
            .iter()
            .flatten()
            .filter(|entry| entry.operation.as_deref() == Some("Apply"))
            .filter_map(|entry| {
                let fields = OwnedFields::deserialize(&entry.fields_v1.as_ref()?.0).ok()?;
                Some((entry.manager.as_deref()?, fields))
            })
            .collect();
        let conditions = status.map_or([].as_slice(), |status| &status.conditions);
        let applied = applied.iter().map(|(manager, fields)| (*manager, fields));
        let upstream = applied
            .clone()
            .filter(|(manager, _)| *manager == UPSTREAM_FIELD_MANAGER);
        Self {
            of_upstream: StoredConditions::new(conditions, upstream).outdated(false),
            generation: metadata.generation,
            matched_nodes: status.and_then(|status| status.matched_node_count),
            ready_nodes: status.and_then(|status| status.ready_node_count),
            conditions: StoredConditions::new(conditions, applied),
        }
    }

    pub(crate) fn health(&self) -> ObjectHealth {
        ObjectHealth::with_rollout(&self.conditions, self.generation)
    }

    /// Returns the status with these counts and conditions.
    #[must_use]
    pub(crate) fn with(&self, nodes: &SelectedNodes, conditions: &[Condition]) -> Self {
        let count = |nodes: usize| i64::try_from(nodes).ok();
        Self {
            generation: self.generation,
            matched_nodes: count(nodes.matched()),
            ready_nodes: count(nodes.ready()),
            conditions: self.conditions.written(conditions),
            of_upstream: Vec::new(),
        }
    }
}
