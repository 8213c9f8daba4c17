//! The edits of a working policy that hold its nodes, and those that keep their meaning.

use std::sync::Arc;

use serde_json::{Value, json};

use super::*;
use crate::{
    api::SriovNetworkNodeStateSpec,
    rules::{
        model::{NodeSummary, work},
        node_state::{
            hash_spec,
            placement::{DaemonPlacement, find_placement},
        },
        rollout::{change::next::ComparedNode, stored::WrittenState, terms::SeenSuccess},
    },
    testing::{merged, object},
};

const NODE: &str = "a";
const NETWORK: &str = "openstack/NetworkID:n1";

/// A cluster whose node [`NODE`] has got the policy `fast`.
struct Scene {
    cluster: Cluster,
    spec: SriovNetworkNodeStateSpec,
    state: NodeStateSummary,
}

fn nic(number: u8, patch: &Value) -> Value {
    let nic = json!({
        "name": format!("ens{number}"), "pciAddress": format!("0000:0{number}:00.0"),
        "vendor": "8086", "deviceID": "158b", "totalvfs": 8, "numVfs": 4, "mtu": 1500,
        "linkType": "ETH",
    });
    merged(nic, patch)
}

fn plain_nic(number: u8) -> Value {
    nic(number, &json!({}))
}

fn selector(fields: Value) -> Value {
    Value::from_iter([("nicSelector", fields)])
}

fn named(name: &str) -> Value {
    selector(json!({"pfNames": [name]}))
}

impl Scene {
    fn new(patch: &Value) -> Self {
        Self::with_nics(patch, &[plain_nic(1), plain_nic(2)])
    }

    fn with_nics(patch: &Value, nics: &[Value]) -> Self {
        let mut scene = Self {
            cluster: Cluster::default(),
            spec: SriovNetworkNodeStateSpec::default(),
            state: NodeStateSummary::created(WrittenState::default()),
        };
        scene.report(NODE, nics);
        scene.edit("fast", patch);
        scene.write_spec();
        scene
    }

    fn report(&mut self, node: &str, nics: &[Value]) {
        self.cluster.insert_node(node, [("sriov", "on")], "");
        self.cluster
            .insert_state(node, object(json!({"interfaces": nics})));
        self.state.nics = self.cluster.shared_nics(NODE);
    }

    fn edit(&mut self, name: &str, patch: &Value) {
        let spec = json!({
            "resourceName": name, "nodeSelector": {"sriov": "on"}, "numVfs": 4, "priority": 50,
            "nicSelector": {"pfNames": ["ens1"]},
        });
        let policy = json!({"metadata": {"name": name}, "spec": merged(spec, patch)});
        drop(self.cluster.insert_policy(&object(policy)));
    }

    /// Stores the desired spec with its origin, as for a report that is not stable yet.
    fn write_spec(&mut self) {
        self.reconcile(false);
    }

    fn reconcile(&mut self, is_complete: bool) {
        let spec = json!({"configDaemonNodeSelector": {"sriov": "on"}});
        let config = object(json!({"metadata": {"uid": "c"}, "spec": spec}));
        let placement = find_placement(NODE, &self.cluster, Some(&config), &[], None, None);
        let DaemonPlacement::Selected(selected) = placement else {
            panic!("{placement:?}");
        };
        self.spec = selected.plan(Some(&self.spec)).spec;
        let spec_hash = hash_spec(&self.spec);
        let compared = ComparedNode {
            node: &NodeSummary::default(),
            stored: Some(&self.state),
            success: SeenSuccess::StoredSpec,
            selected: &selected,
            spec: &self.spec,
            spec_hash,
            is_drifted: false,
            has_other_plugin_config: false,
            lack_of_room: None,
            mode: None,
            wait: None,
            in_use: None,
        };
        self.state.origin = compared.new_origin(None, &[], is_complete).into();
        self.state.written = WrittenState::new(&self.spec, spec_hash, None);
    }

    fn hold(&self) -> Option<Arc<str>> {
        find_node_hold(&self.cluster, NODE, &self.state).map(|hold| hold.text)
    }

    /// Asserts that the hold and the condition of the policy name the field and the way out.
    #[track_caller]
    fn assert_held(&self, policy: &str, field: &str) {
        let hold = self.hold().unwrap_or_default();
        let expected = format!("correct or delete SriovNetworkNodePolicy {policy}: spec.{field}");
        assert!(hold.contains(&expected), "{field}: {hold}");
        if let Some(policy) = self.cluster.policy(policy) {
            let node = self.cluster.nodes().get(NODE).unwrap();
            let states = std::iter::once(&self.state);
            let fault = find_policy_fault(policy, &[node], states, &self.cluster).unwrap();
            let text = &fault.text;
            assert!(
                fault.is_refusal && text.contains("correct or delete"),
                "{text}"
            );
            assert!(text.contains(&format!("spec.{field}")), "{text}");
        }
    }
}

fn resource_slips() -> [(&'static str, Value); 6] {
    let vdpa = json!({"isRdma": true, "vdpaType": "virtio", "eSwitchMode": "switchdev"});
    [
        ("resourceName", json!({"resourceName": ""})),
        ("resourceName", json!({"resourceName": "openshift.io/fast"})),
        ("resourceName", json!({"resourceName": "a".repeat(56)})),
        ("resourceName", json!({"resourceName": "a".repeat(300)})),
        ("isRdma", vdpa),
        ("isRdma", json!({"isRdma": true, "deviceType": "vfio-pci"})),
    ]
}

#[test]
fn an_edit_that_cannot_work_holds_the_node_until_its_revert_or_the_deletion() {
    let external = |field: &str, value: Value| json!({"externallyManaged": true, field: value});
    let vfio = json!({"vdpaType": "vhost", "eSwitchMode": "switchdev", "deviceType": "vfio-pci"});
    let others = [
        ("nicSelector.pfNames", named("ens11")),
        ("nicSelector.pfNames[0]", named("ens1#3-1")),
        (
            "nicSelector.pfNames",
            selector(json!({"pfNames": vec!["ens1"; 257]})),
        ),
        ("nicSelector: Required", selector(json!({"pfNames": null}))),
        ("nicSelector.vendor", selector(json!({"vendor": "0x8086"}))),
        ("nicSelector.vendor", selector(json!({"vendor": "15b3"}))),
        (
            "nicSelector.deviceID",
            selector(json!({"deviceID": "158B"})),
        ),
        (
            "nicSelector.rootDevices",
            selector(json!({"rootDevices": ["01:00.0"]})),
        ),
        (
            "nicSelector.netFilter",
            selector(json!({"netFilter": NETWORK})),
        ),
        (
            "nicSelector.netFilter",
            selector(json!({"netFilter": "n1"})),
        ),
        ("mtu", json!({"mtu": 65_536})),
        ("eSwitchMode", json!({"vdpaType": "virtio"})),
        ("deviceType", vfio),
        ("numVfs", json!({"numVfs": 9})),
        (
            "linkType",
            json!({"linkType": "ib", "eSwitchMode": "switchdev"}),
        ),
        ("mtu", external("mtu", 9000.into())),
        ("linkType", external("linkType", "ib".into())),
        ("eSwitchMode", external("eSwitchMode", "switchdev".into())),
    ];
    for (field, slip) in others.into_iter().chain(resource_slips()) {
        let mut scene = Scene::new(&json!({}));
        scene.edit("fast", &slip);
        scene.assert_held("fast", field);
        scene.edit("fast", &json!({}));
        assert_eq!(scene.hold(), None, "{slip}");
        scene.edit("fast", &slip);
        scene.cluster.remove_policy("fast");
        assert_eq!(scene.hold(), None, "{slip}");
    }
}

#[test]
fn an_edit_that_can_work_or_turns_the_policy_off_holds_nothing() {
    let uplink = json!({"uplink": {"interface": {"mtuRequest": 90_000}}});
    let large = json!({"bridge": {"externalIDs": {"a": "b".repeat(100_000)}}});
    for edit in [
        json!({"numVfs": 0}),
        json!({"numVfs": 0, "resourceName": "a/b", "mtu": 90_000}),
        merged(named("ens11"), &json!({"numVfs": 0})),
        merged(named("ens11"), &json!({"nodeSelector": {"sriov": "off"}})),
        json!({"nodeSelector": {"no label": "on"}, "resourceName": "a/b"}),
        named("ens2"),
        named("ens1#0-7"),
        selector(json!({"pfNames": ["ens1#0-2", "ens1#1-3", "ens11"]})),
        // The cluster lists no supported NIC.
        selector(json!({"vendor": "8086", "deviceID": "158b"})),
        json!({"vdpaType": "virtio", "eSwitchMode": "switchdev"}),
        json!({"bridge": {"ovs": uplink}}),
        json!({"bridge": {"ovs": large}, "externallyManaged": true}),
        json!({"mtu": 65_535}),
        json!({"resourceName": "a".repeat(55)}),
    ] {
        let mut scene = Scene::new(&json!({}));
        scene.edit("fast", &edit);
        assert_eq!(scene.hold(), None, "{edit}");
    }
}

#[test]
fn an_invalid_annotation_holds_nothing() {
    let mut scene = Scene::new(&json!({}));
    let policy = ParsedPolicy::clone(scene.cluster.policy("fast").unwrap());
    let policy = policy.with_wait_for_nodes(Some("yes"));
    scene.cluster.set_policy("fast", Ok(policy.into()));
    assert_eq!(scene.hold(), None);
}

#[test]
fn a_conflict_with_another_policy_or_an_idle_policy_holds_nothing() {
    for other in [
        json!({"priority": 1}),
        json!({"externallyManaged": true}),
        merged(
            named("ens2"),
            &json!({"resourceName": "fast", "excludeTopology": true}),
        ),
        merged(
            named("ens2"),
            &json!({"resourceName": "fast", "isRdma": true}),
        ),
        named("ens11"),
        json!({"mtu": 90_000}),
    ] {
        let mut scene = Scene::new(&json!({"deviceType": "vfio-pci"}));
        scene.edit("other", &other);
        assert_eq!(scene.hold(), None, "{other}");
        scene.write_spec();
        assert_eq!(scene.hold(), None, "{other}");
    }
}

#[test]
fn stored_vfs_with_the_same_fault_hold_nothing() {
    for (_, fault) in resource_slips() {
        let mut scene = Scene::new(&fault);
        assert_eq!(scene.spec.groups().count(), 1, "{fault}");
        scene.edit("fast", &merged(fault.clone(), &json!({"numVfs": 8})));
        assert_eq!(scene.hold(), None, "{fault}");
        scene.state = NodeStateSummary::unknown();
        assert_eq!(scene.hold(), None, "{fault}");
    }
}

#[test]
fn a_virtual_machine_is_held_only_without_a_matching_nic() {
    let working = json!({"numVfs": 1, "nicSelector": {"pfNames": null, "netFilter": NETWORK}});
    let mut scene = Scene::with_nics(&working, &[nic(1, &json!({"netFilter": NETWORK}))]);
    for edit in [
        json!({"mtu": 90_000}),
        json!({"vdpaType": "virtio"}),
        json!({"eSwitchMode": "switchdev", "bridge": {"ovs": {}}}),
        selector(json!({"vendor": "8086"})),
    ] {
        scene.edit("fast", &merged(working.clone(), &edit));
        assert_eq!(scene.hold(), None, "{edit}");
    }
    // The NIC has no name while a pod uses it.
    scene.report(NODE, &[nic(1, &json!({"netFilter": NETWORK, "name": ""}))]);
    scene.edit(
        "fast",
        &merged(working, &selector(json!({"vendor": "15b3"}))),
    );
    scene.assert_held("fast", "nicSelector.vendor");
}

#[test]
fn the_merged_settings_decide_about_vdpa() {
    let sibling = |mode: &str| merged(named("ens1#2-3"), &json!({"eSwitchMode": mode}));
    let vdpa = merged(named("ens1#0-1"), &json!({"vdpaType": "virtio"}));
    let mut scene = Scene::new(&vdpa);
    assert_eq!(scene.spec.groups().count(), 0);
    scene.edit("other", &sibling("switchdev"));
    scene.write_spec();
    assert_eq!((scene.spec.groups().count(), scene.hold()), (2, None));

    scene.edit("other", &merged(sibling("switchdev"), &named("ens11")));
    scene.assert_held("other", "nicSelector.pfNames");
    scene.cluster.remove_policy("other");
    scene.assert_held("fast", "eSwitchMode");
    scene.edit("fast", &merged(vdpa, &json!({"eSwitchMode": "switchdev"})));
    scene.edit("other", &sibling("legacy"));
    scene.assert_held("fast", "eSwitchMode");
    let hold = scene.hold().unwrap();
    assert!(
        hold.contains("remove this value from policy other"),
        "{hold}"
    );
    scene.write_spec();
    let owners: Vec<_> = scene
        .spec
        .groups()
        .map(|it| it.policy_name.as_deref())
        .collect();
    assert_eq!((owners, scene.hold()), (vec![Some("other")], None));
}

#[test]
fn a_joining_node_ends_the_hold_only_while_it_has_a_selected_nic() {
    let mut scene = Scene::new(&json!({}));
    scene.edit("fast", &named("ens3"));
    scene.cluster.insert_node("new", [("sriov", "on")], "");
    assert!(scene.hold().is_some());
    for nics in [&[][..], &[plain_nic(1)]] {
        scene.report("new", nics);
        assert!(scene.hold().is_some());
    }
    let departures: [fn(&mut Scene); 4] = [
        |scene| scene.report("new", &[plain_nic(1)]),
        |scene| scene.cluster.insert_node("new", [("sriov", "off")], ""),
        |scene| scene.cluster.remove_state("new"),
        |scene| scene.cluster.remove_node("new"),
    ];
    for depart in departures {
        scene.report("new", &[plain_nic(3)]);
        assert_eq!(scene.hold(), None);
        depart(&mut scene);
        assert!(scene.hold().is_some());
    }
}

#[test]
fn a_renamed_or_missing_nic_holds_nothing_even_if_the_version_is_unknown() {
    for nics in [[nic(1, &json!({"name": "ens1np0"}))], [plain_nic(2)]] {
        let mut scene = Scene::new(&json!({}));
        scene.state.origin = Arc::default();
        scene.report(NODE, &nics);
        assert_eq!(scene.hold(), None);
    }
    let mut scene = Scene::new(&selector(json!({"pfNames": ["ens1", "ens2"]})));
    scene.edit("fast", &named("ens11"));
    scene.report(NODE, &[plain_nic(2)]);
    scene.assert_held("fast", "nicSelector.pfNames");
}

#[test]
fn another_card_holds_nothing_if_the_node_has_this_version_of_the_policy() {
    let mut scene = Scene::new(&selector(json!({"deviceID": "158b"})));
    scene.report(NODE, &[nic(1, &json!({"deviceID": "1593"}))]);
    assert_eq!(scene.hold(), None);
    scene.state.origin = Arc::default();
    scene.assert_held("fast", "nicSelector.deviceID");
}

#[test]
fn an_earlier_harmless_edit_does_not_hold_a_node_whose_card_is_replaced() {
    let by_model = selector(json!({"deviceID": "158b"}));
    let by_network = json!({"numVfs": 1, "nicSelector": {"pfNames": null, "netFilter": NETWORK}});
    for (working, before, after) in [
        (by_model, json!({}), json!({"deviceID": "1593"})),
        (
            by_network,
            json!({"netFilter": NETWORK}),
            json!({"netFilter": "openstack/NetworkID:n2"}),
        ),
    ] {
        let mut scene = Scene::with_nics(&working, &[nic(1, &before)]);
        let (spec, first) = (scene.spec.clone(), Arc::clone(&scene.state.origin));
        scene.reconcile(true);
        assert_eq!(
            scene.state.origin, first,
            "a current version needs no write"
        );
        scene.edit("fast", &merged(working, &json!({"priority": 10})));
        scene.reconcile(true);
        assert_eq!(scene.spec, spec);
        scene.report(NODE, &[nic(1, &after)]);
        assert_eq!(scene.hold(), None, "{after}");
    }
}

#[test]
fn the_messages_say_if_the_report_of_one_node_can_end_the_hold() {
    for (slip, advice) in [
        (named("ens1np0"), Some("both names")),
        (
            selector(json!({"rootDevices": ["0000:09:00.0"]})),
            Some("both addresses"),
        ),
        (
            selector(json!({"deviceID": "1593"})),
            Some("a second policy"),
        ),
        (selector(json!({"pfNames": null})), None),
        (json!({"resourceName": "a/b"}), None),
    ] {
        let mut scene = Scene::new(&json!({}));
        scene.edit("fast", &slip);
        let policy = scene.cluster.policy("fast").unwrap();
        let fault = find_policy_fault(policy, &[], [&scene.state].into_iter(), &scene.cluster);
        for text in [&*scene.hold().unwrap(), &fault.unwrap().text] {
            let end = "ends for all nodes once one selected node reports such a NIC";
            assert_eq!(text.contains(end), advice.is_some(), "{text}");
            assert!(text.contains(advice.unwrap_or_default()), "{text}");
        }
    }
}

#[test]
fn the_hold_outlasts_another_change_while_the_report_lacks_the_nic() {
    let mut scene = Scene::new(&json!({}));
    scene.edit("fast", &named("ens11"));
    scene.edit("other", &named("ens2"));
    scene.report(NODE, &[plain_nic(2)]);
    scene.write_spec();
    assert_eq!(scene.spec.groups().count(), 2);
    scene.report(NODE, &[plain_nic(1), plain_nic(2)]);
    scene.assert_held("fast", "nicSelector.pfNames");
}

#[test]
fn all_nodes_of_a_policy_share_one_search_while_they_report() {
    let mut scene = Scene::new(&json!({}));
    scene.edit("fast", &named("ens11"));
    let names: Vec<String> = (0..200).map(|number| format!("n{number}")).collect();
    for name in &names {
        scene.report(name, &[plain_nic(1)]);
    }
    let comparisons = work::comparisons(|| {
        for name in &names {
            scene.report(name, &[plain_nic(1), plain_nic(2)]);
            assert!(find_node_hold(&scene.cluster, name, &scene.state).is_some());
        }
    });
    assert_eq!(comparisons, names.len() + 1);
}
