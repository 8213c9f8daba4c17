//! Finds annotations that are meant for the operator, but have no effect. Without a warning, a
//! misspelled hold would let the next change drain the nodes.

use serde_json::Value;

use super::{
    known_annotations::{KNOWN, KnownAnnotation, value_gaps},
    protection_gap::{GapKind, ProtectionGap},
    subject::ResourceKind::{self, NodePolicy, OperatorConfig, PoolConfig},
};
use crate::base::field_error::{annotation_path, entry_path};

const PREFIX: &str = "sriovnetwork.openshift.io/";
/// The most warnings about one object, which can have thousands of annotations.
const MAX_WARNINGS: usize = 10;

/// Returns a warning for each annotation of an object that has no effect.
pub(crate) fn ineffective_annotations(
    kind: ResourceKind,
    annotations: &Value,
    spec: &Value,
) -> Vec<String> {
    let gaps = annotation_gaps(kind, annotations, spec);
    gaps.iter().map(ToString::to_string).collect()
}

/// Returns the mistakes in the keys and in the values of the annotations of a stored object.
pub(crate) fn stored_annotation_gaps(
    kind: ResourceKind,
    annotations: &Value,
    spec: &Value,
) -> Vec<ProtectionGap> {
    let mut gaps = annotation_gaps(kind, annotations, spec);
    gaps.extend(value_gaps(kind, annotations));
    gaps
}

pub(super) fn annotation_gaps(
    kind: ResourceKind,
    annotations: &Value,
    spec: &Value,
) -> Vec<ProtectionGap> {
    annotations
        .as_object()
        .into_iter()
        .flatten()
        .filter_map(|(key, _)| {
            let advice = find_mistake(key, kind, annotations, spec)?;
            let what = format!("{}: has no effect", annotation_path(key));
            Some(ProtectionGap::new(GapKind::Annotation, what, advice))
        })
        .take(MAX_WARNINGS)
        .collect()
}

/// Returns a gap for each label that works only as an annotation. A copy of an annotation is no
/// mistake, because users can select objects by it.
pub(crate) fn ineffective_labels(
    kind: ResourceKind,
    labels: &Value,
    annotations: &Value,
) -> Vec<ProtectionGap> {
    if !matches!(kind, NodePolicy | PoolConfig | OperatorConfig) {
        return Vec::new();
    }
    labels
        .as_object()
        .into_iter()
        .flatten()
        .filter_map(|(key, value)| {
            let KnownAnnotation {
                key: known, kinds, ..
            } = find_known(key)?;
            if has_foreign_prefix(key) || annotations[known] == *value {
                return None;
            }
            let what = format!(
                "{}: has no effect as a label",
                entry_path("metadata.labels", key)
            );
            let remedy = if kinds.contains(&kind) {
                format!("set the annotation {known}")
            } else {
                format!("set the annotation on a {}", join_kinds(kinds))
            };
            Some(ProtectionGap::new(GapKind::Label, what, remedy))
        })
        .take(MAX_WARNINGS)
        .collect()
}

/// Returns the known annotation with the name of a key, whatever its prefix is.
fn find_known(key: &str) -> Option<KnownAnnotation> {
    KNOWN.into_iter().find(|it| name_of(it.key) == name_of(key))
}

fn has_foreign_prefix(key: &str) -> bool {
    key.contains('/') && !key.contains("sriov")
}

fn join_kinds(kinds: &[ResourceKind]) -> String {
    let kinds: Vec<&str> = kinds.iter().map(|kind| kind.as_str()).collect();
    kinds.join(" or ")
}

/// Returns how to correct an annotation, or `None` if it works or belongs to another program.
fn find_mistake(
    key: &str,
    kind: ResourceKind,
    annotations: &Value,
    spec: &Value,
) -> Option<String> {
    let Some(KnownAnnotation {
        key: known,
        kinds,
        needed,
        ..
    }) = find_known(key)
    else {
        // A network passes its annotations on to other programs.
        let is_network = !matches!(kind, NodePolicy | PoolConfig | OperatorConfig);
        if is_network || !key.starts_with(PREFIX) {
            return None;
        }
        return Some(match find_similar(name_of(key)) {
            Some(similar) => format!("did you mean {similar}?"),
            None => format!(
                "the operator reads no such annotation of a {}",
                kind.as_str()
            ),
        });
    };
    if has_foreign_prefix(key) {
        return None;
    }
    if !kinds.contains(&kind) {
        return Some(format!("set {known} on a {}", join_kinds(kinds)));
    }
    if key != known {
        return Some(format!("did you mean {known}?"));
    }
    let offload = spec["ovsHardwareOffloadConfig"]["name"].as_str();
    if offload.is_some_and(|name| !name.is_empty()) {
        return Some("set it on a pool without ovsHardwareOffloadConfig".to_owned());
    }
    match needed {
        Some(needed) if annotations[needed].is_null() => {
            Some(format!("remove it, or also set {needed}"))
        }
        _ => None,
    }
}

/// Returns the key of an annotation without its prefix.
fn name_of(key: &str) -> &str {
    key.rsplit_once('/').map_or(key, |(_, name)| name)
}

/// Returns the known annotation whose beginning and end have most of the characters of a name.
fn find_similar(name: &str) -> Option<&'static str> {
    let count_shared = |known: &str| {
        let known = name_of(known).bytes();
        let forward = known.clone().zip(name.bytes());
        let backward = known.rev().zip(name.bytes().rev());
        forward.take_while(|(a, b)| a == b).count() + backward.take_while(|(a, b)| a == b).count()
    };
    // In a tie, the earlier annotation wins, because the later one only refines it.
    KNOWN
        .into_iter()
        .rev()
        .map(|known| known.key)
        .filter(|known| count_shared(known) * 4 >= name.len() * 3)
        .max_by_key(|known| count_shared(known).min(name.len()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        api::annotations::{
            CANARY_NODES, CANARY_READY_FOR, DEVICE_ALLOCATION, DRAIN_TIMEOUT, DRAIN_TIMEOUT_ACTION,
            PAUSED, WAIT_FOR_NODES, WINDOW, WINDOW_APPLIES_TO,
        },
        base::text::MAX_LINE,
    };

    /// Returns the warnings about these keys, in which `~` stands for the prefix.
    fn warnings(kind: ResourceKind, keys: &[&str]) -> Vec<String> {
        let annotations: Value = keys
            .iter()
            .map(|key| (key.replace('~', PREFIX), "1"))
            .collect();
        ineffective_annotations(kind, &annotations, &Value::Null)
    }

    #[test]
    fn each_mistake_gets_its_correction() {
        for (kind, key, advice) in [
            (PoolConfig, "~rollout-canary-node", "/rollout-canary-nodes?"),
            (PoolConfig, "~rollout-windo", "/rollout-window?"),
            (PoolConfig, "rollout-window", ".io/rollout-window?"),
            (PoolConfig, "sriov.io/drain-timeout", "/drain-timeout?"),
            (PoolConfig, "~rollout-canary-ready-for", "also set"),
            (PoolConfig, "~frozen", "no such annotation"),
            (OperatorConfig, "~paused", "/rollout-paused?"),
            (OperatorConfig, "~drain-timeout", "on a SriovNetworkPool"),
            (NodePolicy, "~rollout-paused", "or SriovOperatorConfig"),
            (NodePolicy, "~rollout-window-applies-to", "on a Sriov"),
            (ResourceKind::Network, "~rollout-paused", "on a Sriov"),
        ] {
            let found = warnings(kind, &[key]).concat();
            assert!(found.contains(advice), "{key}: {found}");
            assert!(found.len() <= MAX_LINE, "{found}");
        }
    }

    #[test]
    fn working_annotations_and_those_of_other_programs_get_no_warning() {
        for (kind, keys) in [
            (PoolConfig, [CANARY_NODES, CANARY_READY_FOR]),
            (PoolConfig, [DRAIN_TIMEOUT, DRAIN_TIMEOUT_ACTION]),
            (PoolConfig, [PAUSED, DEVICE_ALLOCATION]),
            (OperatorConfig, [WINDOW, WINDOW_APPLIES_TO]),
            (NodePolicy, [WAIT_FOR_NODES, "example.com/drain-timeout"]),
            (ResourceKind::Network, ["~owner-ref", "note"]),
        ] {
            assert_eq!(warnings(kind, &keys), [""; 0]);
        }
    }

    #[test]
    fn a_pool_for_hardware_offload_holds_no_node() {
        for (name, expected) in [("workers", 1), ("", 0)] {
            let spec = json!({"ovsHardwareOffloadConfig": {"name": name}});
            let found = ineffective_annotations(PoolConfig, &json!({PAUSED: "true"}), &spec);
            assert_eq!(found.len(), expected, "{found:?}");
        }
    }
}
