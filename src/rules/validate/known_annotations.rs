//! The one list of the annotations that users set on custom resources. Admission and `status` take
//! the kinds and the allowed values from it.

use serde_json::Value;

use super::{
    protection_gap::{GapKind, ProtectionGap},
    subject::ResourceKind::{self, NodePolicy, OperatorConfig, PoolConfig},
};
use crate::{
    api::annotations::{
        CANARY_NODES, CANARY_READY_FOR, DEVICE_ALLOCATION, DRAIN_TIMEOUT, DRAIN_TIMEOUT_ACTION,
        PAUSED, WAIT_FOR_NODES, WINDOW, WINDOW_APPLIES_TO,
    },
    base::field_error::FieldError,
    rules::model::{
        allocation::AllocationMode, drain_timeout::DrainTimeoutSettings,
        node_policy::parse_wait_for_nodes, rollout_settings::RolloutSettings,
    },
};

const IGNORED: &str = "the operator ignores it";

pub(super) const KNOWN: [KnownAnnotation; 9] = [
    KnownAnnotation {
        key: WAIT_FOR_NODES,
        kinds: &[NodePolicy],
        needed: None,
        find_error: |_, value| parse_wait_for_nodes(Some(value)).err(),
        if_invalid: IGNORED,
    },
    KnownAnnotation::of_drains(DRAIN_TIMEOUT, None),
    KnownAnnotation::of_drains(DRAIN_TIMEOUT_ACTION, Some(DRAIN_TIMEOUT)),
    KnownAnnotation {
        key: DEVICE_ALLOCATION,
        kinds: &[PoolConfig],
        needed: None,
        find_error: |_, value| AllocationMode::parse(Some(value)).err(),
        if_invalid: "the nodes of the pool keep their mode",
    },
    KnownAnnotation::of_holds(PAUSED, None),
    KnownAnnotation::of_holds(CANARY_NODES, None),
    KnownAnnotation::of_holds(CANARY_READY_FOR, Some(CANARY_NODES)),
    KnownAnnotation::of_holds(WINDOW, None),
    KnownAnnotation::of_holds(WINDOW_APPLIES_TO, Some(WINDOW)),
];

/// An annotation that users set on a custom resource.
#[derive(Clone, Copy)]
pub(super) struct KnownAnnotation {
    pub(super) key: &'static str,
    /// The kinds on which the operator reads it.
    pub(super) kinds: &'static [ResourceKind],
    /// The annotation without which it has no effect.
    pub(super) needed: Option<&'static str>,
    /// Takes the key and a value, and calls the parser that the operator uses.
    find_error: fn(&str, &str) -> Option<FieldError>,
    /// The effect of an invalid value.
    if_invalid: &'static str,
}

impl KnownAnnotation {
    const fn of_drains(key: &'static str, needed: Option<&'static str>) -> Self {
        Self {
            key,
            kinds: &[PoolConfig],
            needed,
            find_error: |key, value| {
                let mut parsed = DrainTimeoutSettings::parse(|it| (it == key).then_some(value));
                parsed.errors.pop()
            },
            if_invalid: IGNORED,
        }
    }

    const fn of_holds(key: &'static str, needed: Option<&'static str>) -> Self {
        Self {
            key,
            kinds: &[PoolConfig, OperatorConfig],
            needed,
            find_error: |key, value| {
                let mut parsed = RolloutSettings::of_config(|it| (it == key).then_some(value));
                parsed.errors.pop()
            },
            if_invalid: "it pauses the rollout",
        }
    }

    fn error(&self, kind: ResourceKind, annotations: &Value) -> Option<FieldError> {
        let value = annotations[self.key].as_str();
        (self.find_error)(self.key, value.filter(|_| self.kinds.contains(&kind))?)
    }
}

/// Returns an error for each annotation of an object with an invalid value.
pub(super) fn value_errors(kind: ResourceKind, annotations: &Value) -> Vec<FieldError> {
    let errors = KNOWN.iter().filter_map(|it| it.error(kind, annotations));
    errors.collect()
}

/// Returns the same errors for a stored object, each with its effect.
pub(super) fn value_gaps(kind: ResourceKind, annotations: &Value) -> Vec<ProtectionGap> {
    KNOWN
        .iter()
        .filter_map(|known| {
            let what = known.error(kind, annotations)?.to_string();
            let remedy = format!(
                "correct or remove the annotation. Until then, {}",
                known.if_invalid
            );
            Some(ProtectionGap::new(GapKind::Annotation, what, remedy))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_annotation_rejects_a_value_on_its_kinds_only() {
        for known in KNOWN {
            for kind in ResourceKind::ALL {
                let gaps = value_gaps(kind, &json!({known.key: "soon"}));
                let is_named = matches!(&gaps[..], [only] if only.what.contains(known.key));
                assert_eq!(
                    is_named,
                    known.kinds.contains(&kind),
                    "{}: {gaps:?}",
                    known.key
                );
            }
        }
    }
}
