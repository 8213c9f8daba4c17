//! Stored policies that the webhook would deny do not harm the resources of other policies.

use serde_json::{Value, json};

use super::{NAMESPACE, policy, summary, world};
use crate::rules::{
    model::{
        Cluster, Node, ParsedPolicy, daemon_settings::DaemonSettings, installation::Installation,
    },
    node_state::{
        NodePlan,
        placement::{DaemonPlacement, find_placement},
        refusal::find_fault,
    },
    rollout::{hold::policy_hold::find_node_hold, stored::NodeStateSummary, terms::UsedPolicies},
};

/// Returns the recorded nodes with only these policies.
fn cluster_with(policies: &[Value]) -> Cluster {
    let mut cluster = world();
    cluster.remove_policies();
    for policy in policies {
        let mut policy = policy.clone();
        policy["kind"] = "SriovNetworkNodePolicy".into();
        policy["metadata"]["namespace"] = NAMESPACE.into();
        assert_eq!(cluster.insert_object(&policy, NAMESPACE), []);
    }
    cluster
}

fn plan_of(cluster: &Cluster, node: &str) -> NodePlan {
    let selector = json!({"kubernetes.io/os": "linux"});
    let config = json!({"metadata": {"uid": "c"}, "spec": {"configDaemonNodeSelector": selector}});
    let config = serde_json::from_value(config).unwrap();
    match find_placement(node, cluster, Some(&config), &[], None, None) {
        DaemonPlacement::Selected(selected) => selected.plan(None),
        other => panic!("{other:?}"),
    }
}

fn offered(plan: &NodePlan) -> Vec<&str> {
    plan.resources
        .iter()
        .flatten()
        .map(|it| it.resource_name.as_str())
        .collect()
}

fn fault(cluster: &Cluster, policy: &str, node: &str) -> Option<String> {
    let (policy, node) = stored(cluster, policy, node);
    find_fault(policy, &[node], cluster).map(|fault| fault.text)
}

fn stored<'a>(cluster: &'a Cluster, policy: &str, node: &str) -> (&'a ParsedPolicy, &'a Node) {
    (
        cluster.policy(policy).unwrap(),
        cluster.nodes().get(node).unwrap(),
    )
}

fn good() -> Value {
    policy("10/good", json!("ens1f1"), 4, "good", json!({}))
}

#[test]
fn a_resource_that_would_stop_the_device_plugin_is_left_out() {
    let vdpa = json!({"isRdma": true, "vdpaType": "virtio", "eSwitchMode": "switchdev"});
    for (resource, change, says) in [
        ("bad".to_owned(), vdpa, "spec.isRdma"),
        ("a".repeat(56), json!({}), "at most 55 characters"),
        ("a.b".to_owned(), json!({}), "spec.resourceName"),
    ] {
        let cluster = cluster_with(&[
            good(),
            policy("10/bad", json!("ens2f0"), 4, &resource, change),
        ]);
        let plan = plan_of(&cluster, "bm-0");
        assert_eq!(offered(&plan), ["good"]);
        assert_eq!(summary(&plan).len(), 2, "no VF is deleted");
        let reason = fault(&cluster, "bad", "bm-0").unwrap();
        assert!(
            reason.contains(says) && reason.contains("not offered"),
            "{reason}"
        );
        assert_eq!(fault(&cluster, "good", "bm-0"), None);
    }
}

#[test]
fn the_longest_resource_name_depends_on_the_prefix() {
    let name = "a".repeat(55);
    let mut cluster = cluster_with(&[policy("10/a", json!("ens1f0"), 4, &name, json!({}))]);
    assert_eq!(offered(&plan_of(&cluster, "bm-0")), [&name]);
    cluster.set_installation(Installation {
        resource_prefix: "openshift.org".into(),
        ..Installation::default()
    });
    assert_eq!(offered(&plan_of(&cluster, "bm-0")), [""; 0]);
}

#[test]
fn a_connectx_nic_gets_as_many_vfs_as_its_firmware_has() {
    let nic = json!({"name": "ens2f0", "pciAddress": "0000:3b:00.0", "vendor": "15b3", "deviceID": "1017", "totalvfs": 200});
    for (num_vfs, expected) in [(200, &["ens2f0 200; big 0-199 big"][..]), (201, &[])] {
        let mut cluster =
            cluster_with(&[policy("10/big", json!("ens2f0"), num_vfs, "big", json!({}))]);
        cluster.insert_state(
            "bm-0",
            serde_json::from_value(json!({"interfaces": [nic]})).unwrap(),
        );
        assert_eq!(summary(&plan_of(&cluster, "bm-0")), expected);
    }
}

#[test]
fn a_policy_beyond_the_limits_of_a_nic_is_not_applied() {
    let external = |field: &str, value: Value| json!({"externallyManaged": true, field: value});
    for (nic, num_vfs, change, says) in [
        ("ens1f0", 65, json!({}), "spec.numVfs"),
        ("ens1f0", 4, json!({"linkType": "ib"}), "spec.linkType"),
        ("ens2f0", 129, json!({}), "supports 128 VFs"),
        ("ens2f0", 4, external("mtu", 9001.into()), "spec.mtu"),
        (
            "ens2f0",
            4,
            external("eSwitchMode", "switchdev".into()),
            "spec.eSwitchMode",
        ),
        (
            "ens2f0",
            4,
            external("linkType", "ib".into()),
            "spec.linkType",
        ),
    ] {
        let cluster = cluster_with(&[good(), policy("10/bad", json!(nic), num_vfs, "bad", change)]);
        let plan = plan_of(&cluster, "bm-0");
        assert_eq!(summary(&plan), ["ens1f1 4; good 0-3 good"], "{says}");
        assert_eq!(offered(&plan), ["good"]);
        let reason = fault(&cluster, "bad", "bm-0").unwrap();
        assert!(
            reason.starts_with("node bm-0: ") && reason.contains(says),
            "{reason}"
        );
        assert_eq!(fault(&cluster, "good", "bm-0"), None);
    }
}

#[test]
fn a_limit_counts_only_where_the_config_daemon_would_fail() {
    let many = || policy("20/many", json!("ens1f0"), 32, "many", json!({}));
    let cluster = cluster_with(&[many()]);
    assert_eq!(offered(&plan_of(&cluster, "bm-0")), ["many"]);
    assert_eq!(offered(&plan_of(&cluster, "bm-1")), [""; 0]);
    // A stronger policy takes the NIC.
    let cluster = cluster_with(&[
        many(),
        policy("10/few", json!("ens1f0"), 4, "few", json!({})),
    ]);
    assert_eq!(plan_of(&cluster, "bm-1").problems, []);
    // The tool that creates the VFs can still set the MTU.
    let later = json!({"externallyManaged": true, "mtu": 9000});
    let cluster = cluster_with(&[policy("10/later", json!("ens1f0"), 4, "r", later)]);
    assert_eq!(fault(&cluster, "later", "bm-0"), None);
    // Only the Mellanox plugin raises the limit in the firmware.
    let mut cluster = cluster_with(&[policy("10/a", json!("ens2f0"), 16, "r", json!({}))]);
    assert_eq!(fault(&cluster, "a", "bm-0"), None);
    cluster.set_daemon_settings(DaemonSettings {
        disables_mellanox_plugin: true,
        ..DaemonSettings::default()
    });
    assert!(
        fault(&cluster, "a", "bm-0")
            .unwrap()
            .contains("supports 8 VFs")
    );
}

#[test]
fn a_node_keeps_the_virtual_functions_of_a_policy_that_now_exceeds_a_limit() {
    let with = |num_vfs| cluster_with(&[policy("10/a", json!("ens1f0"), num_vfs, "r", json!({}))]);
    let hold = |used: &UsedPolicies, cluster: &Cluster| {
        let mut state = NodeStateSummary::unknown();
        state.written.policies = used.clone();
        state.nics = cluster.shared_nics("bm-0");
        find_node_hold(cluster, "bm-0", &state)
    };
    let used = UsedPolicies::new(&plan_of(&with(4), "bm-0").spec);
    assert!(hold(&used, &with(65)).is_some());
    assert!(hold(&used, &with(64)).is_none());
    assert!(hold(&UsedPolicies::default(), &with(65)).is_none());
}

#[test]
fn a_policy_whose_virtual_functions_a_filter_removes_names_the_other_policy() {
    let cluster = cluster_with(&[
        policy("10/rdma", json!("ens2f0"), 4, "r", json!({"isRdma": true})),
        policy(
            "20/dpdk",
            json!("ens1f0"),
            4,
            "r",
            json!({"deviceType": "vfio-pci"}),
        ),
    ]);
    let reason = fault(&cluster, "dpdk", "bm-0").unwrap();
    assert!(
        reason.contains("policy \"rdma\" has the same resourceName"),
        "{reason}"
    );
    assert_eq!(fault(&cluster, "rdma", "bm-0"), None);
}
