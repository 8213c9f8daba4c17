//! Compares the hashes that the operator stores with those of release 0.8.0.
//!
//! After an upgrade, a policy with another version would start a trial, and other settings in the
//! condition `Offered` would hide a loss. So never change a value in `hashes.json`, and only add
//! cases. [`hash_spec`] is not stored, and differs in each process.

use jiff::Timestamp;
use serde_json::{Map, Value, json};

use super::{
    change::next::ComparedNode,
    hold::Trials,
    progress::judge::{JudgeSettings, NodeHistory},
    stored::{NodeStateSummary, StoredPolicy},
    terms::{SeenSuccess, origin::SpecOrigin, versions::Versions},
};
use crate::{
    api::{SriovNetworkNodeStateSpec, SriovOperatorConfig, annotations::SPEC_ORIGIN},
    rules::{
        model::{Cluster, NodeSummary},
        node_state::{
            hash_spec,
            known_nics::KnownNics,
            placement::{DaemonPlacement, find_placement},
        },
    },
    testing::{NAMESPACE, custom_resource_in, node, node_state, object, released_hashes},
};

fn policies(case: &Value) -> impl Iterator<Item = (&String, Value)> {
    let specs = case["policies"].as_object().unwrap().iter();
    specs.map(|(name, spec)| {
        let kind = "SriovNetworkNodePolicy";
        (
            name,
            custom_resource_in(NAMESPACE, kind, name, spec.clone()),
        )
    })
}

/// Returns the node state that the operator writes for a report of these NICs.
fn write_state(case: &Value, nics: &[Value], stored_state: Option<&Value>) -> (Value, Cluster) {
    let labels = json!({"kubernetes.io/os": "linux", "rack": "1", "zone": "a"});
    let node: NodeSummary = object(node("a", &labels));
    let status = json!({"interfaces": nics, "syncStatus": "Succeeded"});
    let mut cluster = Cluster::default();
    cluster.set_node("a", &node);
    cluster.insert_state("a", object(status.clone()));
    for (_, policy) in policies(case) {
        assert!(cluster.insert_object(&policy, NAMESPACE).is_empty());
    }
    let config: SriovOperatorConfig = object(json!({
        "metadata": {"uid": "c"}, "spec": {"featureGates": {"manageSoftwareBridges": true}},
    }));
    let placement = find_placement("a", &cluster, Some(&config), &[], None, None);
    let DaemonPlacement::Selected(selected) = placement else {
        panic!("{placement:?}");
    };
    let stored = stored_state.map(|state| {
        let mut state = state.clone();
        state["status"] = status.clone();
        NodeStateSummary::of(&state).unwrap()
    });
    let spec = selected.plan(None).spec;
    let compared = ComparedNode {
        node: &node,
        stored: stored.as_ref(),
        selected: &selected,
        spec: &spec,
        spec_hash: hash_spec(&spec),
        success: stored.as_ref().map_or_default(|_| SeenSuccess::StoredSpec),
        is_drifted: false,
        has_other_plugin_config: false,
        lack_of_room: None,
        mode: None,
        wait: None,
        in_use: None,
    };
    // The released origins lack these facts, which are no hashes.
    let mut origin = compared.new_origin(Some(1), &[], true);
    origin.nics = KnownNics::default();
    origin.had_vfs = false;
    let origin = origin.annotation();
    let mut state = node_state(NAMESPACE, "a", &json!(spec), &status);
    state["metadata"]["annotations"] = json!({SPEC_ORIGIN: origin});
    (state, cluster)
}

/// Returns the hash of the settings of each resource.
fn resource_settings(state: &NodeStateSummary) -> Map<String, Value> {
    let resources = &state.written.resources;
    let entry = |name: &str| {
        let hash = format!("{:08x}", resources.settings(name).hash);
        (name.to_owned(), hash.into())
    };
    resources.iter().map(entry).collect()
}

/// Asserts that `compute` returns the field `stored` for each case of a subject.
fn assert_cases(subject: &str, compute: impl Fn(&Value) -> Value) {
    let cases: Vec<Value> = object(released_hashes(subject));
    let computed: Value = cases.iter().map(compute).collect();
    let stored: Value = cases.iter().map(|case| case["stored"].clone()).collect();
    assert!(!cases.is_empty());
    assert!(computed == stored, "{subject} now gives {computed}");
}

#[test]
fn policies_keep_their_versions_origins_and_trials() {
    let nics: Vec<Value> = object(released_hashes("nics"));
    assert_cases("policies", |case| {
        let versions: Map<String, Value> = policies(case)
            .map(|(name, policy)| {
                let parsed = object::<StoredPolicy>(policy).parsed.unwrap();
                (name.clone(), parsed.version().into())
            })
            .collect();
        let (state, cluster) = write_state(case, &nics, None);
        let (shrunk_state, _) = write_state(case, &nics[1..], Some(&state));
        let summary = NodeStateSummary::of(&state).unwrap();
        json!({
            "versions": versions,
            "origin": state["metadata"]["annotations"][SPEC_ORIGIN],
            "originWithoutFirstNic": shrunk_state["metadata"]["annotations"][SPEC_ORIGIN],
            "changes": Versions::default().changes_to(&summary.origin.versions, &cluster),
            "resources": resource_settings(&summary),
        })
    });
}

#[test]
fn specs_keep_their_hashes() {
    assert_cases("specs", |case| {
        let spec: SriovNetworkNodeStateSpec = object(case["spec"].clone());
        let mut origin = SpecOrigin::default();
        origin.replace(&spec, Versions::new(&spec, &[]), true);
        let state = node_state(NAMESPACE, "a", &case["spec"], &json!({}));
        json!({
            "origin": origin.annotation(),
            "resources": resource_settings(&NodeStateSummary::of(&state).unwrap()),
        })
    });
}

#[test]
fn the_condition_offered_keeps_its_message() {
    assert_cases("offers", |case| {
        let node: NodeSummary = object(case["node"].clone());
        let state = NodeStateSummary::of(&released_hashes("offeringState")).unwrap();
        let settings = JudgeSettings {
            timeout: None,
            prefix: Some("example.com"),
            daemon: None,
        };
        let now = Timestamp::from_second(3600).unwrap();
        let verdict = NodeHistory::recover(&node, &state, None).judge(&node, &state, settings, now);
        let conditions = verdict.conditions_of("a", &state, None, None, now);
        let offered = conditions.iter().find(|it| it.type_ == "Offered");
        json!(offered.map(|it| &it.message))
    });
}

#[test]
fn stored_trials_are_read_and_written_without_a_change() {
    let data = released_hashes("trials");
    let trials: Trials = object(json!({"data": data}));
    assert_eq!(json!(trials.changed_keys(&Trials::default())), data);
}
