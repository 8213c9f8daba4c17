mod random_steps;
use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{
    ModeChoice, ModeInput, MoveFacts, MoveWait, NO_DRIVER, can_begin, choose_mode, is_unused,
    next_step,
};
use crate::{
    api::annotations::{ALLOCATION_PROBLEM, DEVICE_ALLOCATION},
    rules::{
        model::{
            Cluster, NodeSummary,
            allocation::{
                AllocationMode::{self, DevicePlugin, Dra},
                MoveStep, NodeAllocation,
            },
            installation::Installation,
            pool::Pool,
        },
        rollout::stored::NodeStateSummary,
    },
    testing::{custom_resource, merged, policy_spec},
};

fn decode<T: serde::de::DeserializeOwned>(value: &Value) -> T {
    serde_json::from_value(value.clone()).unwrap()
}

/// Chooses the mode of a node whose pool asks for DRA. `change` is a merge patch of this input.
fn choose(current: AllocationMode, change: &Value) -> (AllocationMode, String) {
    let group = json!({ "resourceName": "fast", "policyName": "a", "vfRange": "0-3" });
    let mut input = json!({
        "config": { "featureGates": { "draPools": true } },
        "labels": { "kubernetes.io/hostname": "one" },
        "pools": { "workers": { "mode": "dra", "spec": { "nodeSelector": {} } } },
        "policies": { "a": {} },
        "group": group,
        "driver": true,
    });
    json_patch::merge(&mut input, change);
    let pools = input["pools"]
        .as_object()
        .unwrap()
        .iter()
        .map(|(name, pool)| {
            let mode = pool["mode"]
                .as_str()
                .map(|mode| (DEVICE_ALLOCATION.to_owned(), mode.to_owned()));
            Pool::new(name, &decode(&pool["spec"]))
                .unwrap()
                .with_annotations(&BTreeMap::from_iter(mode))
        });
    let mut cluster = Cluster::default();
    cluster.set_installation(Installation {
        kubernetes_minor: decode(&input["minor"]),
        ..Installation::default()
    });
    for (name, change) in input["policies"].as_object().unwrap() {
        let spec = policy_spec("ens1", &json!({ "nodeSelector": { "rack": name } }));
        let policy = custom_resource("SriovNetworkNodePolicy", name, merged(spec, change));
        cluster.insert_policy(&decode(&policy)).unwrap();
    }
    let config = json!({ "apiVersion": "sriovnetwork.openshift.io/v1", "kind": "SriovOperatorConfig", "metadata": {}, "spec": input["config"] });
    let metadata = json!({ "labels": input["labels"], "annotations": { DEVICE_ALLOCATION: current.as_str(), ALLOCATION_PROBLEM: input["problem"] } });
    let ModeChoice { mode, problem } = choose_mode(&ModeInput {
        name: "one",
        node: &decode(&json!({ "metadata": metadata })),
        cluster: &cluster,
        config: &decode(&config),
        pools: &pools.collect::<Vec<_>>(),
        spec: &decode(
            &json!({ "interfaces": [{ "pciAddress": "0000:18:00.0", "vfGroups": [input["group"]] }] }),
        ),
        has_driver: input["driver"] == true,
        has_external_drainer: input["external"] == true,
    });
    (mode, problem.unwrap_or_default())
}

#[test]
fn a_node_follows_the_annotation_of_its_pool() {
    for current in [DevicePlugin, Dra] {
        assert_eq!(choose(current, &json!({})), (Dra, String::new()));
        for pool in [
            json!({ "mode": null }),
            json!({ "mode": "device-plugin" }),
            Value::Null,
        ] {
            let change = json!({ "pools": { "workers": pool } });
            assert_eq!(choose(current, &change), (DevicePlugin, String::new()));
        }
    }
}

#[test]
fn a_mistake_moves_no_node() {
    for (change, text) in [
        (
            json!({ "pools": { "workers": { "mode": "DRA" } } }),
            "must be device-plugin or dra",
        ),
        (
            json!({ "pools": { "other": { "spec": { "nodeSelector": {} } } } }),
            "several pools select the node: other, workers",
        ),
        (
            json!({ "policies": { "b": { "deviceType": "vfio-pci" } } }),
            "the policies a and b differ",
        ),
    ] {
        for current in [DevicePlugin, Dra] {
            let (mode, problem) = choose(current, &change);
            assert!(
                mode == current && problem.contains(text),
                "{change}: {mode}, {problem}"
            );
        }
    }
    let invalid = json!({ "pools": { "workers": { "spec": { "nodeSelector": { "matchLabels": { "a b": "c" } } } } } });
    assert_eq!(
        choose(Dra, &invalid),
        (Dra, "the selector of pool workers is invalid".to_owned())
    );
    assert_eq!(
        choose(DevicePlugin, &invalid),
        (DevicePlugin, String::new())
    );
}

#[test]
fn a_node_that_the_driver_cannot_serve_gets_the_device_plugin() {
    for (change, text) in [
        (
            json!({ "config": { "featureGates": { "draPools": false } } }),
            "the feature gate draPools is off",
        ),
        (
            json!({ "group": { "vdpaType": "virtio" } }),
            "policy a: the DRA driver has no vDPA",
        ),
        (
            json!({ "group": { "vfRange": "0-128" } }),
            "the node has 129 VFs",
        ),
        (
            json!({ "group": { "resourceName": "a".repeat(52) } }),
            "64 characters",
        ),
    ] {
        for current in [DevicePlugin, Dra] {
            let (mode, problem) = choose(current, &change);
            assert!(
                mode == DevicePlugin && problem.contains(text),
                "{change}: {mode}, {problem}"
            );
        }
    }
    let largest = json!({ "group": { "vfRange": "0-127", "resourceName": "a".repeat(51) } });
    assert_eq!(choose(DevicePlugin, &largest), (Dra, String::new()));
}

#[test]
fn from_kubernetes_1_37_the_settings_of_a_class_need_the_device_plugin() {
    assert_eq!(choose(Dra, &json!({ "minor": 37 })), (Dra, String::new()));
    for policy in [
        json!({ "deviceType": "vfio-pci" }),
        json!({ "needVhostNet": true }),
    ] {
        let with = |minor: Option<u32>, problem: Option<&str>| json!({ "policies": { "a": policy }, "minor": minor, "problem": problem });
        for current in [DevicePlugin, Dra] {
            let (mode, problem) = choose(current, &with(Some(37), None));
            assert!(
                mode == DevicePlugin && problem.contains("1.37"),
                "{problem}"
            );
            assert_eq!(choose(current, &with(Some(36), Some(&problem))).0, Dra);
            // A command does not know the version, and follows the operator.
            assert_eq!(choose(current, &with(None, Some(&problem))).0, DevicePlugin);
            assert_eq!(choose(current, &with(None, None)).0, Dra);
        }
    }
}

#[test]
fn a_move_needs_a_drain_and_a_driver() {
    for (change, text) in [
        (
            json!({ "config": { "disableDrain": true } }),
            "spec.disableDrain",
        ),
        (json!({ "external": true }), "another controller drains"),
        (json!({ "driver": false }), NO_DRIVER),
        (
            json!({ "labels": { "kubernetes.io/hostname": null } }),
            "kubernetes.io/hostname",
        ),
    ] {
        let (mode, problem) = choose(DevicePlugin, &change);
        assert!(
            mode == DevicePlugin && problem.contains(text),
            "{change}: {mode}, {problem}"
        );
        assert_eq!(choose(Dra, &change), (Dra, String::new()));
    }
    let back = json!({ "config": { "disableDrain": true }, "pools": { "workers": null } });
    assert_eq!(choose(Dra, &back).0, Dra);
}

#[test]
fn only_a_node_that_is_known_to_have_no_vf_needs_no_move() {
    let check = |label: &str, nics: Value| {
        let node: NodeSummary = decode(
            &json!({ "metadata": { "labels": { "sriovnetwork.openshift.io/device-plugin": label } } }),
        );
        let state = NodeStateSummary::of(&json!({ "status": { "interfaces": nics } })).unwrap();
        is_unused(&node, &state)
    };
    let nics = |vfs: u32| json!([{ "name": "ens1", "pciAddress": "0000:18:00.0", "numVfs": vfs }]);
    assert!(check("Disabled", nics(0)));
    assert!(!check("Disabled", nics(2)));
    assert!(!check("Disabled", json!([])));
    assert!(!check("Enabled", nics(0)));
}

#[test]
fn a_move_begins_only_on_a_node_that_is_up_and_has_no_other_work() {
    let check = |node: &Value, state: &Value| {
        let mut whole = json!({ "metadata": { "labels": { "sriovnetwork.openshift.io/device-plugin": "Enabled" } } });
        json_patch::merge(&mut whole, node);
        let mut applied = json!({ "status": { "syncStatus": "Succeeded" } });
        json_patch::merge(&mut applied, state);
        let node = decode(&whole);
        let state = NodeStateSummary::of(&applied).unwrap();
        (can_begin(&node, &state), is_unused(&node, &state))
    };
    let none = json!({});
    let annotate = |key: &str, value: &str| json!({ "metadata": { "annotations": { format!("sriovnetwork.openshift.io/{key}"): value } } });
    assert_eq!(check(&none, &none), (true, false));
    let without_nics = json!({ "metadata": { "labels": null } });
    assert_eq!(check(&without_nics, &none), (false, true));
    let down = json!({ "status": { "conditions": [{ "type": "Ready", "status": "Unknown" }] } });
    for (node, state) in [
        (&down, &none),
        (&annotate("state", "Drain_Required"), &none),
        (&none, &annotate("current-state", "DrainComplete")),
        (&none, &json!({ "status": { "syncStatus": "InProgress" } })),
        (&without_nics, &json!({ "status": null })),
    ] {
        assert_eq!(check(node, state), (false, false), "{node} {state}");
    }
}

#[test]
fn the_last_step_waits_for_the_config_daemon_and_only_the_way_back_gives_up() {
    let ends = |mode, offers_all, is_daemon_working, is_late| {
        let facts = MoveFacts {
            offers_any: true,
            offers_all,
            is_daemon_working,
            is_late,
            ..MoveFacts::default()
        };
        match next_step(
            NodeAllocation {
                mode,
                step: Some(MoveStep::Start),
            },
            facts,
        ) {
            Ok(next) => next == NodeAllocation { mode, step: None },
            Err(wait) => wait != MoveWait::NewOffer,
        }
    };
    for mode in [DevicePlugin, Dra] {
        assert!(ends(mode, true, false, false));
        assert!(!ends(mode, false, false, false));
        assert!(!ends(mode, true, true, false));
        assert!(ends(mode, false, true, true));
        assert_eq!(ends(mode, false, false, true), mode == DevicePlugin);
    }
}

#[test]
fn the_offer_of_a_stopped_program_does_not_end_a_move() {
    let node = NodeAllocation {
        mode: DevicePlugin,
        step: Some(MoveStep::Start),
    };
    let facts = |label| MoveFacts {
        label: Some(label),
        offers_any: true,
        offers_all: true,
        ..MoveFacts::default()
    };
    assert_eq!(next_step(node, facts("Disabled")), Err(MoveWait::NewOffer));
    assert_eq!(next_step(node, facts("Enabled")), Ok(node.at(None)));
}

#[test]
fn a_new_program_that_offers_nothing_keeps_its_node_drained() {
    let facts = MoveFacts {
        is_late: true,
        ..MoveFacts::default()
    };
    for mode in [DevicePlugin, Dra] {
        let node = NodeAllocation {
            mode,
            step: Some(MoveStep::Start),
        };
        assert_eq!(next_step(node, facts), Err(MoveWait::NewOffer));
    }
}
