//! The warnings about nodes that drain or restart.

use serde_json::{Value, json};

use super::support::{TestObject, rules, world};
use crate::{
    rules::{
        model::{Cluster, daemon_settings::DaemonSettings},
        validate::{ResourceKind, WarningKind, deletion_warnings},
    },
    testing::{NAMESPACE, merged, reported_nic},
};

/// Returns a cluster whose nodes have one NIC with eight virtual functions each. The fields of
/// `nic` replace those of the NIC.
fn cluster(nodes: usize, nic: impl Fn(usize) -> Value) -> Cluster {
    let mut cluster = Cluster::default();
    cluster.set_nic_ids(world().nic_ids().clone());
    for number in 0..nodes {
        let name = format!("node-{number}");
        let rack = if number == 0 { "a" } else { "b" };
        cluster.insert_node(&name, [("role", "bm"), ("rack", rack)], "");
        let usual = reported_nic(&json!({"numVfs": 8, "mtu": 1500, "linkType": "ETH"}));
        let interface = merged(usual, &nic(number));
        let state = json!({"interfaces": [interface], "syncStatus": "Succeeded"});
        cluster.insert_state(&name, serde_json::from_value(state).unwrap());
    }
    cluster
}

/// Every fourth node has a Mellanox NIC.
fn mixed() -> Cluster {
    let connect_x = json!({"vendor": "15b3", "deviceID": "1017", "totalvfs": 8});
    cluster(12, |number| match number % 4 {
        0 => connect_x.clone(),
        _ => json!({}),
    })
}

fn spec(change: &Value) -> Value {
    let mut spec = json!({
        "resourceName": "r", "nodeSelector": {"role": "bm"}, "numVfs": 8,
        "nicSelector": {"pfNames": ["ens1f0"]},
    });
    json_patch::merge(&mut spec, change);
    spec
}

/// Returns the warnings for a change of a policy.
fn warnings(cluster: &Cluster, change: &Value) -> Vec<String> {
    let old = spec(&json!({}));
    let new = spec(change);
    warnings_of(
        cluster,
        &TestObject::update(ResourceKind::NodePolicy, "p", old, new),
    )
}

fn warnings_of(cluster: &Cluster, object: &TestObject) -> Vec<String> {
    let validation = object.validation(cluster, &rules());
    assert!(validation.is_allowed(), "{}", validation.status_message());
    validation.warnings_of(|kind| *kind == WarningKind::Rollout)
}

#[test]
fn a_policy_counts_the_nodes_that_it_drains_and_restarts() {
    let mut cluster = mixed();
    for (change, expected) in [
        (
            json!({"numVfs": 16}),
            &[
                "12 nodes will be drained one at a time, 3 of them will reboot (ConnectX firmware: 8 -> 16 VFs)",
            ][..],
        ),
        (
            json!({"resourceName": "s"}),
            &[
                "VFs leave their resource on 12 nodes without a drain, so delete the pods of r after the change",
            ],
        ),
        // The stored version selects the other nodes.
        (
            json!({"nodeSelector": {"rack": "a"}}),
            &["11 nodes will be drained one at a time"],
        ),
    ] {
        assert_eq!(warnings(&cluster, &change), expected, "{change}");
    }
    let object = TestObject::create(
        ResourceKind::PoolConfig,
        "all",
        json!({"maxUnavailable": 4}),
    );
    cluster.insert_object(&object.object, NAMESPACE);
    assert_eq!(
        warnings(&cluster, &json!({"nodeSelector": {"rack": "a"}})),
        ["11 nodes will be drained 4 at a time"]
    );
    cluster.set_daemon_settings(DaemonSettings {
        disables_drain: true,
        ..DaemonSettings::default()
    });
    assert_eq!(
        warnings(&cluster, &json!({"numVfs": 16})),
        [
            "3 nodes will reboot at the same time (ConnectX firmware: 8 -> 16 VFs)",
            "running pods can lose their VFs on 12 nodes, because spec.disableDrain of the SriovOperatorConfig is true"
        ]
    );
}

#[test]
fn pools_and_the_config_count_the_nodes_that_restart() {
    let create =
        |kind, name: &str, spec| warnings_of(&mixed(), &TestObject::create(kind, name, spec));
    let rack = json!({"matchLabels": {"rack": "a"}});
    let pool = json!({"rdmaMode": "exclusive", "nodeSelector": rack});
    assert_eq!(
        create(ResourceKind::PoolConfig, "pool", pool),
        ["1 node will reboot (rdmaMode: none -> exclusive, if no other pool selects them)"]
    );
    let pool = json!({"rdmaMode": "exclusive", "maxUnavailable": "50%"});
    assert_eq!(
        create(ResourceKind::PoolConfig, "pool", pool),
        [
            "12 nodes will reboot 6 at a time (rdmaMode: none -> exclusive, if no other pool selects them)"
        ]
    );
    let pool = json!({"maxUnavailable": 3});
    assert_eq!(create(ResourceKind::PoolConfig, "pool", pool), [""; 0]);
    let config = json!({"configurationMode": "systemd"});
    assert_eq!(
        create(ResourceKind::OperatorConfig, "default", config),
        ["12 nodes will reboot one at a time (configurationMode: daemon -> systemd)"]
    );
}

#[test]
fn the_number_of_compared_nodes_is_limited() {
    let drained = |nodes| {
        // The nodes from 300 on are equal, and the others all differ.
        let cluster = cluster(nodes, |number| json!({"mtu": 1500 + number.min(300)}));
        warnings(&cluster, &json!({"numVfs": 16}))
    };
    assert_eq!(drained(100), ["100 nodes will be drained one at a time"]);
    assert_eq!(drained(900), ["at least 855 nodes will be drained"]);
}

#[test]
fn a_deletion_counts_the_nodes_that_it_drains() {
    let part = |vfs: &str| spec(&json!({"nicSelector": {"pfNames": [vfs]}}));
    let deleted = |cluster: &Cluster, kind, spec: Value| {
        let object = TestObject::update(kind, "p", spec, Value::Null);
        deletion_warnings(&object.subject(), cluster.into(), &rules())
    };
    let mut cluster = cluster(3, |_| json!({}));
    assert_eq!(
        deleted(&cluster, ResourceKind::NodePolicy, part("ens1f0#0-3")),
        ["3 nodes will be drained one at a time"]
    );
    let pool = deleted(
        &cluster,
        ResourceKind::PoolConfig,
        json!({"rdmaMode": "exclusive"}),
    );
    assert!(
        pool[0].starts_with("3 nodes will reboot one at a time (rdmaMode: exclusive -> none"),
        "{pool:?}"
    );
    for harmless in [json!("no spec"), Value::Null] {
        assert_eq!(
            deleted(&cluster, ResourceKind::NodePolicy, harmless),
            [""; 0]
        );
    }
    let moved = "VFs leave their resource on 3 nodes without a drain, so delete the pods of r after the change";
    let external = spec(&json!({"externallyManaged": true}));
    assert_eq!(
        deleted(&cluster, ResourceKind::NodePolicy, external),
        [moved]
    );
    // Another policy keeps the virtual functions.
    let other = TestObject::create(ResourceKind::NodePolicy, "other", part("ens1f0#4-7"));
    cluster.insert_object(&other.object, NAMESPACE);
    assert_eq!(
        deleted(&cluster, ResourceKind::NodePolicy, part("ens1f0#0-3")),
        [moved]
    );
}

#[test]
fn a_possible_drain_has_its_condition() {
    let cluster = cluster(1, |_| json!({}));
    assert_eq!(
        warnings(&cluster, &json!({"mtu": 1400})),
        ["1 node may be drained (mtu of VFs 0-7: 1400, if they have another MTU)"]
    );
    assert_eq!(warnings(&cluster, &json!({"isRdma": true})), [""; 0]);
}

#[test]
fn a_restart_of_the_config_daemon_compares_all_nodes() {
    let changed = |cluster: &Cluster, old: Value, new: Value| {
        warnings_of(
            cluster,
            &TestObject::update(ResourceKind::OperatorConfig, "default", old, new),
        )
    };
    let with_policy = |change: Value| {
        let mut cluster = mixed();
        let policy = TestObject::create(ResourceKind::NodePolicy, "p", spec(&change));
        cluster.insert_object(&policy.object, NAMESPACE);
        cluster
    };
    let variables = || json!({"configDaemonEnvVars": {"A": "b"}});
    assert_eq!(
        changed(&with_policy(json!({})), json!({}), variables()),
        [""; 0]
    );
    let external = with_policy(json!({"externallyManaged": true}));
    assert_eq!(
        changed(&external, json!({}), variables()),
        ["12 nodes will be drained one at a time"]
    );
    assert_eq!(
        changed(&external, json!({}), json!({"logLevel": 2})),
        [""; 0]
    );
    let systemd = |gate: bool| json!({"configurationMode": "systemd", "featureGates": {"manageSoftwareBridges": gate}});
    let restarts = changed(&mixed(), systemd(true), systemd(false));
    assert!(
        restarts[0].starts_with("12 nodes will reboot"),
        "{restarts:?}"
    );
}

#[test]
fn a_drain_that_the_operator_can_cancel_is_not_certain() {
    let mut cluster = cluster(2, |_| json!({}));
    let interfaces = [reported_nic(&json!({"numVfs": 8}))];
    let state = json!({"interfaces": interfaces, "syncStatus": "InProgress"});
    cluster.insert_state("node-1", serde_json::from_value(state).unwrap());
    let vfio = spec(&json!({"deviceType": "vfio-pci"}));
    let revert = TestObject::update(ResourceKind::NodePolicy, "p", vfio, spec(&json!({})));
    assert_eq!(
        warnings_of(&cluster, &revert),
        [
            "1 node will be drained, 1 node may be drained (driver of VFs 0-7: vfio-pci -> netdevice, \
          if the node has applied the last change)"
        ]
    );
    // A new config daemon would request this drain again.
    assert_eq!(
        warnings(&cluster, &json!({"numVfs": 16})),
        ["2 nodes will be drained one at a time"]
    );

    let mode = json!({"rdmaMode": "exclusive"});
    let revert = TestObject::update(ResourceKind::PoolConfig, "pool", mode, json!({}));
    let warning = &warnings_of(&cluster, &revert)[0];
    assert!(
        warning.starts_with("1 node will reboot, 1 node may reboot"),
        "{warning}"
    );
}
