//! Tests properties that hold for all policies.

use std::sync::LazyLock;

use proptest::prelude::*;
use serde_json::{Value, json};

use super::{
    super::{
        hash_spec,
        merge::merge,
        placement::{DaemonPlacement, find_placement},
        plugin::{is_exact_selection, resources},
    },
    *,
};

use crate::api::SriovNetworkNodeStateSpec;

static WORLD: LazyLock<Cluster> = LazyLock::new(world);

fn nic_selector() -> impl Strategy<Value = Value> {
    let name = prop::sample::select(vec!["ens1f0", "lan-a", "enp24s0f0", "ens1f1", "ens2f0"]);
    let range = prop::option::of((0u32..6, 0u32..3));
    let entry = (name, range).prop_map(|(name, range)| match range {
        Some((start, length)) => format!("{name}#{start}-{}", start + length),
        None => name.to_owned(),
    });
    prop_oneof![
        4 => prop::collection::vec(entry, 1..4).prop_map(|names| json!({"pfNames": names})),
        1 => Just(json!({"vendor": "8086"})),
        1 => Just(json!({"vendor": "15b3", "deviceID": "1017"})),
        1 => Just(json!({"rootDevices": ["0000:18:00.0", "0000:3b:00.0"]})),
    ]
}

fn some_policies() -> impl Strategy<Value = Vec<Value>> {
    let one = (
        nic_selector(),
        0u8..3,
        0i64..10,
        0u8..3,
        prop::option::of(1500i64..1503),
        prop::option::of(prop::sample::select(vec!["legacy", "switchdev"])),
        any::<bool>(),
    );
    prop::collection::vec(one, 0..6).prop_map(|policies| {
        policies
            .into_iter()
            .enumerate()
            .map(
                |(i, (nics, priority, num_vfs, resource, mtu, mode, bridge))| {
                    let mut fields = json!({"mtu": mtu, "eSwitchMode": mode});
                    if bridge {
                        fields["bridge"] = json!({"ovs": {}});
                    }
                    policy(
                        &format!("{priority}/p{i}"),
                        nics,
                        num_vfs,
                        &format!("r{resource}"),
                        fields,
                    )
                },
            )
            .collect()
    })
}

/// Returns the spec of each node state.
fn states_of(cluster: &Cluster) -> Vec<(String, SriovNetworkNodeStateSpec)> {
    let selector = json!({"kubernetes.io/os": "linux"});
    let config = json!({"metadata": {"uid": "c"}, "spec": {"configDaemonNodeSelector": selector}});
    let config = serde_json::from_value(config).unwrap();
    let mut names: Vec<&str> = cluster.nodes().names().collect();
    names.sort_unstable();
    names
        .into_iter()
        .filter_map(
            |name| match find_placement(name, cluster, Some(&config), &[], None, None) {
                DaemonPlacement::Selected(wanted) => {
                    Some((name.to_owned(), wanted.plan(None).spec))
                }
                _ => None,
            },
        )
        .collect()
}

fn range(text: &str) -> (u32, u32) {
    let (start, end) = text.split_once('-').unwrap();
    (start.parse().unwrap(), end.parse().unwrap())
}

proptest! {
    #[test]
    fn the_order_of_policies_does_not_matter(policies in some_policies(), turn in 0usize..6) {
        let plan = planned_on(&WORLD, "bm-0", &policies, true);
        let mut turned = policies.clone();
        turned.rotate_left(turn.min(policies.len()));
        prop_assert_eq!(&planned_on(&WORLD, "bm-0", &turned, true), &plan);
        turned.reverse();
        prop_assert_eq!(&planned_on(&WORLD, "bm-0", &turned, true), &plan);
    }

    #[test]
    #[ignore = "slow: make test-all"]
    fn the_order_of_the_objects_does_not_matter(policies in some_policies(), turn in 0usize..20) {
        let learnt = |turn: usize, reversed: bool| {
            let mut objects = world_objects();
            objects.extend(policies.iter().map(|policy| {
                let mut policy = policy.clone();
                policy["kind"] = "SriovNetworkNodePolicy".into();
                policy["metadata"]["namespace"] = NAMESPACE.into();
                policy
            }));
            let turn = turn % objects.len();
            objects.rotate_left(turn);
            if reversed {
                objects.reverse();
            }
            states_of(&cluster_of(&objects))
        };
        let first = learnt(0, false);
        prop_assert!(first.len() > 1);
        prop_assert_eq!(&learnt(turn, false), &first);
        prop_assert_eq!(&learnt(turn, true), &first);
    }

    #[test]
    fn a_node_without_nics_keeps_its_spec(policies in some_policies()) {
        let plan = planned_on(&WORLD, "bm-0", &policies, true);
        let policies = parsed(&policies);
        let policies: Vec<&ParsedPolicy> = policies.iter().collect();
        let silent = crate::rules::node_state::plan(&NodePlanInput {
            nics: &[],
            policies: &policies,
            nic_ids: WORLD.nic_ids(),
            bridges: true,
            host: &HostPlan::default(),
            stored: Some(&plan.spec),
        });
        prop_assert_eq!(silent.enabled, plan.enabled);
        prop_assert_eq!(silent.spec.interfaces, plan.spec.interfaces);
    }

    #[test]
    fn ranges_of_a_nic_never_overlap_and_no_nic_appears_twice(policies in some_policies()) {
        let plan = planned_on(&WORLD, "bm-0", &policies, true);
        let interfaces = plan.spec.interfaces.unwrap();
        let mut seen = std::collections::BTreeSet::new();
        prop_assert_eq!(plan.enabled, !interfaces.is_empty());
        for interface in &interfaces {
            prop_assert!(seen.insert(interface.pci_address.clone()));
            let mut ranges: Vec<(u32, u32)> = interface.vf_groups.iter().flatten()
                .map(|group| range(group.vf_range.as_deref().unwrap()))
                .collect();
            ranges.sort_unstable();
            prop_assert!(!ranges.is_empty());
            prop_assert!(ranges.windows(2).all(|pair| pair[0].1 < pair[1].0), "{:?}", ranges);
        }
    }

    #[test]
    fn every_resource_of_a_group_is_offered_once(policies in some_policies()) {
        let plan = planned_on(&WORLD, "bm-0", &policies, true);
        let mut offered: Vec<String> = plan.resources.unwrap().into_iter().map(|r| r.resource_name).collect();
        let interfaces = plan.spec.interfaces.unwrap();
        let mut wanted: Vec<String> = interfaces.iter().flat_map(|i| i.vf_groups.iter().flatten())
            .map(|group| group.resource_name.clone().unwrap())
            .collect();
        wanted.sort();
        wanted.dedup();
        offered.sort();
        prop_assert_eq!(offered, wanted);
    }

    #[test]
    fn a_resource_means_exactly_its_groups(policies in some_policies()) {
        let nics = WORLD.nics("bm-0").unwrap();
        let parsed = parsed(&policies);
        let mut sorted: Vec<&ParsedPolicy> = parsed.iter().filter(|p| p.vf_count() > 0).collect();
        sorted.sort_by(|a, b| b.priority().cmp(&a.priority()).then_with(|| a.name().cmp(b.name())));
        let merged = merge(nics, &sorted, &mut Vec::new());
        for resource in resources(nics, &merged, WORLD.nic_ids()) {
            prop_assert!(is_exact_selection(&resource, nics, &merged, WORLD.nic_ids()), "{:?}", resource);
        }
    }

    #[test]
    fn explicit_ranges_select_no_other_vf_of_the_host(
        lengths in prop::collection::vec((1u32..3, 0u8..2), 1..5),
        spare in 0i64..2,
    ) {
        let mut owners: Vec<String> = Vec::new();
        let mut policies = Vec::new();
        let num_vfs = lengths.iter().map(|(length, _)| i64::from(*length)).sum::<i64>() + spare;
        for (length, resource) in lengths {
            let (start, resource) = (owners.len(), format!("r{resource}"));
            owners.extend((0..length).map(|_| resource.clone()));
            let entry = json!(format!("ens2f0#{start}-{}", owners.len() - 1));
            let external = json!({"externallyManaged": true});
            policies.push(policy(&format!("10/p{start}"), entry, num_vfs, &resource, external));
        }
        for resource in planned_on(&WORLD, "bm-0", &policies, false).resources.unwrap() {
            let ranges = resource.selectors.pf_names[0].strip_prefix("ens2f0#");
            prop_assert!(ranges.is_some(), "{:?}", resource);
            for (start, end) in ranges.unwrap().split(',').map(range) {
                let selected = &owners[start as usize..=end as usize];
                prop_assert!(selected.iter().all(|owner| *owner == resource.resource_name));
            }
        }
    }

    #[test]
    fn a_stored_spec_has_the_same_meaning(policies in some_policies()) {
        let spec = planned_on(&WORLD, "bm-0", &policies, true).spec;
        let stored = serde_json::to_value(&spec).unwrap();
        let read = serde_json::from_value(stored).unwrap();
        prop_assert_eq!(hash_spec(&read), hash_spec(&spec));
    }
}
