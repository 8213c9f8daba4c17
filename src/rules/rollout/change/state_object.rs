//! The contents of a node state: the object to create, and the patch for an existing one.

use serde_json::{Value, json};

use crate::{
    api::{
        API_VERSION, SriovNetworkNodeStateSpec,
        annotations::{CANARY_READY_SINCE, CANARY_SINCE, CURRENT_STATE, DESIRED_STATE},
        operator_config::owner_reference,
    },
    rules::{
        drain::IDLE,
        rollout::{
            stored::{AWAY_UNTIL, KEEP_UNTIL, WrittenState},
            terms::CanaryMark,
        },
    },
};

/// Returns the node state to create. The config owns it only while it has no settings.
pub(crate) fn new_state(
    node: &str,
    spec: &SriovNetworkNodeStateSpec,
    owner: &str,
    canary: Option<CanaryMark>,
) -> Value {
    // The config daemon waits until both annotations exist.
    let mut annotations = json!({ DESIRED_STATE: IDLE, CURRENT_STATE: IDLE });
    if let Some(canary) = canary {
        annotations[CANARY_SINCE] = json!(canary.since);
        if let Some(ready_since) = canary.ready_since {
            annotations[CANARY_READY_SINCE] = json!(ready_since);
        }
    }
    let mut state = json!({
        "apiVersion": API_VERSION,
        "kind": "SriovNetworkNodeState",
        "metadata": {
            "name": node,
            "annotations": annotations,
        },
        "spec": spec,
    });
    if !spec.has_settings() {
        state["metadata"]["ownerReferences"] = json!([owner_reference(owner)]);
    }
    state
}

/// Returns the merge patch that changes a node state from `before` to `after`, or `None` if nothing
/// differs. Without `spec`, the patch changes only the metadata.
pub(crate) fn state_patch(
    uid: &str,
    before: &WrittenState,
    spec: Option<&SriovNetworkNodeStateSpec>,
    after: &WrittenState,
) -> Option<Value> {
    let mut metadata = json!({ "uid": uid });
    let mut annotations = json!({});
    if before.keep_until != after.keep_until {
        annotations[KEEP_UNTIL] = json!(after.keep_until);
    }
    if before.away_until != after.away_until {
        annotations[AWAY_UNTIL] = json!(after.away_until);
    }
    if before.canary != after.canary {
        let since = after.canary.map(|canary| canary.since);
        let ready_since = after.canary.and_then(|canary| canary.ready_since);
        annotations[CANARY_SINCE] = json!(since);
        annotations[CANARY_READY_SINCE] = json!(ready_since);
    }
    let annotate = annotations.as_object().is_some_and(|a| !a.is_empty());
    let owner = after.allowed_owner();
    let adopt = before.owner != owner;
    let spec = if (before.spec_hash, &before.host) == (after.spec_hash, &after.host) {
        None
    } else {
        spec
    };
    if !annotate && !adopt && spec.is_none() {
        return None;
    }
    if annotate {
        metadata["annotations"] = annotations;
    }
    if adopt {
        metadata["ownerReferences"] = json!(owner.map(|owner| [owner_reference(&owner)]));
    }
    let mut patch = json!({ "metadata": metadata });
    if let Some(spec) = spec {
        // Without `..`, so that the compiler reports a new field.
        let SriovNetworkNodeStateSpec {
            bridges,
            interfaces,
            system: _,
        } = spec;
        let bridges = bridges.as_ref().and_then(|b| b.ovs.as_ref());
        let interfaces = interfaces.as_ref().filter(|i| !i.is_empty());
        patch["spec"] = json!({
            "bridges": { "ovs": bridges },
            "interfaces": interfaces,
            "system": before.host.patch_to(&after.host),
        });
    }
    Some(patch)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::{node_state::hash_spec, rollout::stored::NodeStateSummary};

    fn written() -> WrittenState {
        let spec = SriovNetworkNodeStateSpec::default();
        WrittenState::new(&spec, hash_spec(&spec), Some("c".into()))
    }

    fn patch(before: &WrittenState, spec: Value) -> Option<Value> {
        let spec = serde_json::from_value(spec).unwrap();
        let after = WrittenState::new(&spec, hash_spec(&spec), Some("c".into()));
        state_patch("u", before, Some(&spec), &after)
    }

    #[test]
    fn a_new_node_state_has_the_mark_of_a_canary() {
        let spec = SriovNetworkNodeStateSpec::default();
        let annotations = |canary| {
            let state = new_state("a", &spec, "c", canary);
            state["metadata"]["annotations"].clone()
        };
        let idle = json!({DESIRED_STATE: IDLE, CURRENT_STATE: IDLE});
        assert_eq!(annotations(None), idle);
        let marked = annotations(Some(CanaryMark::default()));
        assert_eq!(marked[CANARY_SINCE], "1970-01-01T00:00:00Z");
        assert_eq!(marked.get(CANARY_READY_SINCE), None);
    }

    #[test]
    fn a_node_state_with_settings_loses_each_owner_and_keeps_its_spec() {
        let spec = json!({"interfaces": [{"pciAddress": "0000:18:00.0", "numVfs": 4}]});
        let typed = serde_json::from_value(spec.clone()).unwrap();
        let mut state = new_state("a", &typed, "c", None);
        let stored = NodeStateSummary::of(&state).unwrap();
        assert_eq!(patch(&stored.written, spec.clone()), None);
        for owners in [
            json!([owner_reference("c")]),
            json!([owner_reference("c"), owner_reference("former")]),
            json!([{"kind": "SriovNetworkNodePolicy", "name": "default", "uid": "p"}]),
        ] {
            state["metadata"]["ownerReferences"] = owners;
            let stored = NodeStateSummary::of(&state).unwrap();
            assert_eq!(
                patch(&stored.written, spec.clone()),
                Some(json!({"metadata": {"uid": "u", "ownerReferences": null}}))
            );
        }
    }

    #[test]
    fn a_node_state_without_a_difference_is_not_written() {
        assert_eq!(
            patch(&written(), json!({"bridges": {}, "system": {}})),
            None
        );
    }

    #[test]
    fn only_the_parts_that_differ_are_written() {
        let spec = patch(&written(), json!({"system": {"rdmaMode": "shared"}})).unwrap();
        assert_eq!(
            spec,
            json!({
                "metadata": {"uid": "u", "ownerReferences": null},
                "spec": {"bridges": {"ovs": null}, "interfaces": null, "system": {"rdmaMode": "shared"}},
            })
        );
        let mut stale = written();
        stale.keep_until = Some("x".into());
        assert_eq!(
            patch(&stale, json!({})).unwrap(),
            json!({"metadata": {"uid": "u", "annotations": {KEEP_UNTIL: null}}})
        );
        let mut canary = written();
        canary.canary = Some(CanaryMark::default());
        let unmarked = json!({CANARY_SINCE: null, CANARY_READY_SINCE: null});
        assert_eq!(
            patch(&canary, json!({})).unwrap(),
            json!({"metadata": {"uid": "u", "annotations": unmarked}})
        );
        let mut unmanaged = written();
        unmanaged.owner = None;
        assert_eq!(
            patch(&unmanaged, json!({})).unwrap(),
            json!({"metadata": {"uid": "u", "ownerReferences": [owner_reference("c")]}})
        );
    }
}
