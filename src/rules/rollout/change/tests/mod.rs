use std::time::{Duration, Instant};

mod fields;

use serde_json::{Value, json};

use super::{
    in_use::orphaned_resources,
    next::{ComparedNode, NextChange},
    waits::{Absence, AbsenceTimers, CurrentObjects, edits_end_at},
};
use crate::{
    api::{
        SriovOperatorConfig,
        annotations::{SPEC_ORIGIN, WAIT_FOR_NODES},
    },
    rules::{
        model::{
            Cluster, NodeSummary, allocation::AllocationMode, installation::Installation,
            pool::Pool,
        },
        node_state::{
            hash_spec,
            placement::{DaemonPlacement, find_placement},
        },
        rollout::{
            stored::NodeStateSummary,
            terms::{DaemonReport, SeenSuccess, origin::SpecOrigin, versions::ChangeContent},
        },
    },
    testing::{custom_resource, merged, node, node_state, object, policy_spec, reported_nic},
};

/// The node `a`. The policy `fast` selects it by the label `nic`, and the pool `bm` by `rack`.
struct TestNode {
    cluster: Cluster,
    labels: Value,
    pools: Vec<Pool>,
    installation: Option<u32>,
    stored: Option<NodeStateSummary>,
}

fn pool(name: &str, selector: &Value) -> Pool {
    Pool::new(name, &object(json!({"nodeSelector": selector}))).unwrap()
}

fn status() -> Value {
    json!({"interfaces": [reported_nic(&json!({}))]})
}

impl TestNode {
    fn new() -> Self {
        let mut test = Self {
            cluster: Cluster::default(),
            labels: json!({"kubernetes.io/os": "linux", "nic": "yes", "rack": "1", "other": ""}),
            pools: vec![pool("bm", &json!({"matchLabels": {"rack": "1"}}))],
            installation: Some(1),
            stored: None,
        };
        test.cluster.insert_state("a", object(status()));
        test.label(&json!({}));
        test.policy("fast", &json!({}));
        test.write(DaemonReport::Applied);
        test
    }

    fn node(&self) -> NodeSummary {
        object(node("a", &self.labels))
    }

    fn label(&mut self, patch: &Value) {
        json_patch::merge(&mut self.labels, patch);
        self.cluster.set_node("a", &self.node());
    }

    fn policy(&mut self, name: &str, patch: &Value) {
        let spec = policy_spec("ens1f0", &json!({"nodeSelector": {"nic": "yes"}}));
        let policy = custom_resource("SriovNetworkNodePolicy", name, merged(spec, patch));
        // One test needs an invalid policy.
        let _ = self.cluster.insert_policy(&object(policy));
    }

    fn compare<T>(&self, read: impl FnOnce(ComparedNode<'_>) -> T) -> T {
        let mut config = SriovOperatorConfig::default();
        config.metadata.uid = Some("c".to_owned());
        let placement = find_placement("a", &self.cluster, Some(&config), &self.pools, None, None);
        let DaemonPlacement::Selected(selected) = placement else {
            panic!("{placement:?}");
        };
        let spec = selected.plan(None).spec;
        read(ComparedNode {
            node: &self.node(),
            stored: self.stored.as_ref(),
            selected: &selected,
            spec: &spec,
            spec_hash: hash_spec(&spec),
            success: SeenSuccess::None,
            is_drifted: false,
            has_other_plugin_config: false,
            lack_of_room: None,
            mode: None,
            wait: None,
            in_use: None,
        })
    }

    /// Stores the desired spec with its origin.
    fn write(&mut self, report: DaemonReport) {
        let state = self.compare(|compared| {
            let origin = compared.new_origin(self.installation, &self.pools, true);
            let mut state = node_state("sriov", "a", &json!(compared.spec), &status());
            if let Some(text) = origin.annotation() {
                state["metadata"]["annotations"] = json!({SPEC_ORIGIN: text});
            }
            state
        });
        let mut stored = NodeStateSummary::of(&state).unwrap();
        stored.report = report;
        self.stored = Some(stored);
    }

    /// Stores the origin of a node that keeps its spec.
    fn hold(&mut self) {
        let origin = self.compare(|it| it.kept_origin(self.installation, &self.pools));
        self.stored.as_mut().unwrap().origin = origin.into();
    }

    fn content(&self) -> ChangeContent {
        self.compare(|compared| compared.content(&compared.next_change(), &self.cluster))
    }

    fn absences(&self) -> Vec<Absence> {
        let current = CurrentObjects {
            labels: &self.node().labels,
            cluster: &self.cluster,
            pools: &self.pools,
            installation: self.installation,
        };
        current.find_absences(&self.stored.as_ref().unwrap().origin.selected_by)
    }

    /// Returns the reason and the length of the wait that a new leader begins.
    fn wait(&self) -> String {
        let now = now();
        match AbsenceTimers::default().record(self.absences(), now, jiff::Timestamp::UNIX_EPOCH) {
            None => "none".to_owned(),
            Some((wait, None)) => wait.reason.as_str().to_owned(),
            Some((wait, Some(end))) => format!("{} {:?}", wait.reason.as_str(), end - now),
        }
    }
}

fn now() -> Instant {
    tokio::time::Instant::now().into_std()
}

#[test]
fn a_node_waits_only_for_a_missing_key_that_selected_it() {
    for (patch, expected) in [
        (json!({"nic": null}), "LabelMissing 120s"),
        (json!({"rack": null}), "LabelMissing 120s"),
        (json!({"nic": "no"}), "none"),
        (json!({"rack": "2"}), "none"),
        (json!({"other": null}), "none"),
    ] {
        let mut test = TestNode::new();
        test.label(&patch);
        assert_eq!(test.wait(), expected, "{patch}");
        test.cluster.set_installation(Installation {
            missing_label_delay: Duration::ZERO,
            ..Installation::default()
        });
        assert_eq!(test.wait(), "none");
    }
}

#[test]
fn a_node_that_has_lost_labels_also_waits_for_the_key_of_an_edited_selector() {
    let mut test = TestNode::new();
    test.policy(
        "fast",
        &json!({"nodeSelector": {"nic": null, "new": "yes"}}),
    );
    assert_eq!(test.wait(), "none");
    test.label(&json!({"nic": null}));
    assert_eq!(test.wait(), "LabelMissing 120s");
    test.label(&json!({"new": "no"}));
    assert_eq!(test.wait(), "none");
}

#[test]
fn a_node_does_not_join_a_pool_by_the_loss_of_a_label() {
    let mut test = TestNode::new();
    let lacks_label = json!({"matchExpressions": [{"key": "other", "operator": "DoesNotExist"}]});
    test.pools = vec![pool("rest", &lacks_label)];
    test.hold();
    test.label(&json!({"other": null}));
    assert_eq!(test.wait(), "LabelMissing 120s");
}

#[test]
fn a_label_that_the_policy_no_longer_needs_causes_no_wait() {
    let mut test = TestNode::new();
    test.label(&json!({"nic": null}));
    test.policy("fast", &json!({"nodeSelector": {"nic": null, "other": ""}}));
    assert_eq!(test.wait(), "none");
}

#[test]
fn a_missing_object_has_more_time_after_a_new_config_or_crd() {
    for (installation, without_pool, without_policies, with_other_policy) in [
        (
            Some(1),
            "ObjectMissing 5s",
            "ObjectMissing 5s",
            "ObjectMissing 5s",
        ),
        (
            Some(2),
            "ObjectMissing 120s",
            "NoPolicy",
            "ObjectMissing 120s",
        ),
        (None, "ObjectMissing", "ObjectMissing", "ObjectMissing"),
    ] {
        let mut test = TestNode::new();
        test.installation = installation;
        assert_eq!(test.wait(), "none");
        let pools = std::mem::take(&mut test.pools);
        assert_eq!(test.wait(), without_pool);
        test.pools = pools;
        test.cluster.remove_policy("fast");
        assert_eq!(test.wait(), without_policies);
        test.policy("other", &json!({}));
        assert_eq!(test.wait(), with_other_policy);
    }
}

#[test]
fn a_held_node_waits_for_the_replacement_of_its_invalid_policy() {
    let mut test = TestNode::new();
    test.policy("fast", &json!({"nicSelector": {"pfNames": ["ens1f0#3-1"]}}));
    test.hold();
    test.cluster.remove_policy("fast");
    assert_eq!(test.wait(), "ObjectMissing 5s");
    test.hold();
    assert_eq!(test.wait(), "none", "the end of a wait is stored");
}

#[test]
fn a_spec_without_an_origin_waits_for_its_policies() {
    let mut test = TestNode::new();
    let origin = test.compare(|compared| SpecOrigin::of_spec(compared.spec, false));
    test.stored.as_mut().unwrap().origin = origin.into();
    assert_eq!(test.wait(), "none");
    test.label(&json!({"nic": null}));
    assert_eq!(test.wait(), "LabelMissing 120s");
    test.cluster.remove_policy("fast");
    assert_eq!(test.wait(), "NoPolicy");
}

#[test]
fn each_absence_has_its_own_time() {
    let mut test = TestNode::new();
    let mut timers = AbsenceTimers::default();
    let start = now();
    for (second, patch, expected_end) in [
        (0, json!({"nic": null}), 120),
        (50, json!({}), 120),
        (100, json!({"rack": null}), 220),
        (110, json!({"nic": "yes"}), 220),
        (115, json!({"nic": null, "rack": "1"}), 235),
    ] {
        test.label(&patch);
        let now = start + Duration::from_secs(second);
        let (_, end) = timers
            .record(test.absences(), now, jiff::Timestamp::UNIX_EPOCH)
            .unwrap();
        assert_eq!(end, Some(start + Duration::from_secs(expected_end)));
    }
}

#[test]
fn edits_are_one_change_for_at_most_five_seconds() {
    let start = now();
    let at = |seconds| start + Duration::from_secs(seconds);
    assert_eq!(edits_end_at(start, at(2)), at(3));
    assert_eq!(edits_end_at(start, at(9)), at(5));
}

#[test]
fn the_spec_comes_before_the_device_plugin_and_a_move_comes_last() {
    let next = |test: &TestNode, has_other_plugin_config| {
        test.compare(|mut compared| {
            compared.mode = Some(AllocationMode::Dra);
            compared.has_other_plugin_config = has_other_plugin_config;
            compared.next_change()
        })
    };
    let mut test = TestNode::new();
    assert_eq!(next(&test, false), NextChange::Move(AllocationMode::Dra));
    assert_eq!(next(&test, true), NextChange::PluginConfig);
    test.policy("fast", &json!({"numVfs": 8}));
    assert_eq!(next(&test, true), NextChange::Spec);
}

#[test]
fn a_node_without_a_node_state_can_have_settings() {
    let mut test = TestNode::new();
    let next = |test: &TestNode| test.compare(|compared| compared.next_change());
    assert_eq!(next(&test), NextChange::Nothing);
    test.stored = None;
    assert_eq!(next(&test), NextChange::Spec);
    test.cluster.remove_policy("fast");
    assert_eq!(next(&test), NextChange::Nothing, "a new node");
    test.label(&json!({"sriovnetwork.openshift.io/device-plugin": "Enabled"}));
    assert_eq!(next(&test), NextChange::Spec, "its settings are unknown");
}

#[test]
fn only_the_spec_that_a_node_last_applied_is_a_restoration() {
    let mut test = TestNode::new();
    let failed = || DaemonReport::Failed("no".into());
    for (num_vfs, is_restoration, report) in [
        (5, false, failed()),
        (6, false, failed()),
        (5, false, failed()),
        (4, true, DaemonReport::Applied),
        (7, false, DaemonReport::Applied),
        (4, false, failed()),
    ] {
        test.policy("fast", &json!({"numVfs": num_vfs}));
        assert_eq!(test.content().is_restoration, is_restoration, "{num_vfs}");
        test.write(report);
    }
}

#[test]
fn a_held_revert_of_an_applied_spec_stays_held_when_the_node_boots() {
    let mut test = TestNode::new();
    test.policy("fast", &json!({"numVfs": 8}));
    test.write(DaemonReport::Applied);
    test.policy("fast", &json!({}));
    test.hold();
    test.stored.as_mut().unwrap().report = DaemonReport::InProgress(None);
    assert!(!test.content().is_restoration);
}

#[test]
fn a_node_without_settings_keeps_its_pool_only_while_it_is_held() {
    for (is_held, expected) in [(false, "none"), (true, "LabelMissing 120s")] {
        let mut test = TestNode::new();
        test.cluster.remove_policy("fast");
        test.write(DaemonReport::Applied);
        test.write(DaemonReport::Applied);
        test.policy("fast", &json!({}));
        if is_held {
            test.hold();
        }
        test.label(&json!({"rack": null}));
        assert_eq!(test.wait(), expected);
    }
}

#[test]
fn the_loss_of_a_policy_needs_a_trial_unless_a_label_causes_it() {
    let mut test = TestNode::new();
    test.label(&json!({"nic": "no"}));
    assert_eq!(test.content().changes, []);
    test.label(&json!({"nic": "yes"}));
    test.policy("fast", &json!({"nodeSelector": {"nic": "new"}}));
    let narrowed = test.content().changes;
    test.cluster.remove_policy("fast");
    let deleted = test.content().changes;
    assert_eq!((narrowed.len(), deleted.len()), (1, 1));
    assert_ne!(narrowed, deleted);
}

/// With other hashes, an upgrade would begin each trial again.
#[test]
fn the_stored_origin_keeps_its_format_and_its_hashes() {
    let origin = TestNode::new().stored.unwrap().origin;
    let expected = r#"{"selectedBy":{"installation":1,"policies":["fast"],"pools":["bm"],"labels":{"nic":"yes","rack":"1"}},"versions":{"policy/fast":"796d8aa9"},"spec":1396780203,"appliedBefore":null}"#;
    assert_eq!(origin.annotation().unwrap(), expected);
}

/// Returns a node whose policy has two NICs, after the report has lost the second one.
fn node_without_second_nic() -> TestNode {
    let mut test = TestNode::new();
    let second = reported_nic(&json!({"name": "ens2", "pciAddress": "0000:19:00.0"}));
    let both = json!({"interfaces": [reported_nic(&json!({})), second]});
    test.cluster.insert_state("a", object(both));
    test.policy("fast", &two_nics(4));
    test.write(DaemonReport::Applied);
    test.cluster.insert_state("a", object(status()));
    test
}

fn two_nics(num_vfs: u32) -> Value {
    json!({"numVfs": num_vfs, "nicSelector": {"pfNames": ["ens1f0", "ens2"]}})
}

fn missing_nics(test: &TestNode) -> Vec<&str> {
    let shrunk = &test.stored.as_ref().unwrap().origin.shrunk;
    shrunk.missing_nics("fast").collect()
}

#[test]
fn a_missing_nic_that_the_user_takes_out_of_the_policy_is_no_loss() {
    let mut test = node_without_second_nic();
    test.policy("fast", &json!({}));
    test.write(DaemonReport::Applied);
    assert_eq!(missing_nics(&test), [""; 0]);
}

#[test]
fn a_nic_that_returns_ends_its_loss_although_the_policy_has_fewer_vfs() {
    let mut test = node_without_second_nic();
    test.policy("fast", &two_nics(1));
    test.write(DaemonReport::Applied);
    assert_eq!(missing_nics(&test), ["ens2"]);

    let second = reported_nic(&json!({"name": "ens2", "pciAddress": "0000:19:00.0"}));
    let both = json!({"interfaces": [reported_nic(&json!({})), second]});
    test.cluster.insert_state("a", object(both));
    test.write(DaemonReport::Applied);
    assert_eq!(missing_nics(&test), [""; 0]);
}

#[test]
fn a_nic_that_returns_for_the_policy_of_another_resource_is_no_loss() {
    let mut test = node_without_second_nic();
    test.write(DaemonReport::Applied);
    assert_eq!(missing_nics(&test), ["ens2"]);

    let moved = reported_nic(&json!({"name": "ens2", "pciAddress": "0000:20:00.0"}));
    let both = json!({"interfaces": [reported_nic(&json!({})), moved]});
    test.cluster.insert_state("a", object(both));
    let selector = json!({"pfNames": ["ens2"]});
    let other = json!({"resourceName": "other", "priority": 0, "nicSelector": selector});
    test.policy("other", &other);
    test.write(DaemonReport::Applied);
    assert_eq!(missing_nics(&test), [""; 0]);
}

#[test]
fn an_edit_of_the_mtu_does_not_end_the_loss_of_a_nic() {
    let mut test = node_without_second_nic();
    test.write(DaemonReport::Applied);
    let mut edited = two_nics(4);
    edited["mtu"] = 9000.into();
    test.policy("fast", &edited);
    test.write(DaemonReport::Applied);
    assert_eq!(missing_nics(&test), ["ens2"]);
}

#[test]
fn a_resource_is_orphaned_if_each_of_its_policies_is_deleted_or_selects_no_node() {
    fn rename(test: &mut TestNode, patch: &Value) {
        test.cluster.remove_policy("fast");
        test.policy("renamed", patch);
    }
    let orphans = |change: fn(&mut TestNode)| {
        let mut test = TestNode::new();
        change(&mut test);
        let orphans = orphaned_resources("a", test.stored.as_ref().unwrap(), &test.cluster);
        let names: Vec<_> = orphans.into_iter().map(|it| it.resource).collect();
        names.join(",")
    };
    let accidents: [fn(&mut TestNode); 9] = [
        |test| {
            test.cluster.insert_node("b", [("nic", "yes")], "");
            test.cluster.insert_state("b", object(status()));
            test.label(&json!({"nic": null}));
        },
        |test| rename(test, &json!({"numVfs": 800})),
        |test| rename(test, &json!({"isRdma": true, "deviceType": "vfio-pci"})),
        |test| test.cluster.remove_policy("fast"),
        |test| test.label(&json!({"nic": "no"})),
        |test| test.policy("fast", &json!({"nodeSelector": {"nic": "typo"}})),
        |test| rename(test, &json!({"resourceName": "typo"})),
        |test| rename(test, &json!({"nodeSelector": {"nic": "typo"}})),
        |test| rename(test, &json!({"nicSelector": {"pfNames": ["typo"]}})),
    ];
    for (index, accident) in accidents.into_iter().enumerate() {
        assert!(orphans(accident).ends_with("/fast"), "accident {index}");
    }
    let decisions: [fn(&mut TestNode); 7] = [
        |test| {
            let mut installation = test.cluster.installation().clone();
            installation.missing_label_delay = std::time::Duration::ZERO;
            test.cluster.set_installation(installation);
            test.cluster.insert_node("b", [("nic", "yes")], "");
            test.cluster.insert_state("b", object(status()));
            test.label(&json!({"nic": null}));
        },
        |_| {},
        |test| test.policy("fast", &json!({"numVfs": 0})),
        |test| test.policy("fast", &json!({"resourceName": "other"})),
        |test| rename(test, &json!({})),
        |test| {
            let spec = policy_spec("ens1f0", &json!({"nodeSelector": {"nic": "later"}}));
            let mut policy = custom_resource("SriovNetworkNodePolicy", "fast", spec);
            policy["metadata"]["annotations"] = json!({WAIT_FOR_NODES: "true"});
            assert!(test.cluster.insert_policy(&object(policy)).is_ok());
        },
        |test| {
            test.cluster.insert_node("b", [("nic", "yes")], "");
            test.cluster.insert_state("b", object(status()));
            test.label(&json!({"nic": "no"}));
        },
    ];
    for (index, decision) in decisions.into_iter().enumerate() {
        assert_eq!(orphans(decision), "", "decision {index}");
    }
}
