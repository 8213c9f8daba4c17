//! Policies that would stop the device plugin, fail after the drain, or contain a field without an
//! effect.

use serde_json::{Value, json};

use super::{add_node, replace_fields, spec, validated, validated_in, world_with};
use crate::{
    rules::{
        model::{Cluster, daemon_settings::DaemonSettings, installation::Installation},
        validate::{
            ResourceKind,
            tests::support::{
                TestObject, assert_allowed, assert_denied, assert_no_warnings, rules, world,
            },
        },
    },
    testing::reported_nic,
};

/// Returns a change that selects the Mellanox NIC of `bm-1`, which has 2 of 127 VFs.
fn connect_x(change: Value) -> Value {
    let nic = json!({"nodeSelector": {"rack": "b"}, "nicSelector": {"pfNames": ["ens2f0"]}});
    replace_fields(nic, change)
}

fn world_of(settings: DaemonSettings) -> Cluster {
    let mut cluster = world();
    cluster.set_daemon_settings(settings);
    cluster
}

#[test]
fn a_policy_that_stops_the_device_plugin_is_denied() {
    let vdpa = |is_rdma| {
        connect_x(json!({"isRdma": is_rdma, "vdpaType": "virtio", "eSwitchMode": "switchdev"}))
    };
    assert_allowed(&validated(vdpa(false)), &[]);
    assert_denied(
        &validated(vdpa(true)),
        &["spec.isRdma: Invalid value: true: must be false with vdpaType virtio"],
    );
    for (prefix, max) in [
        ("openshift.io", 55),
        ("a.io", 63),
        ("sriov.network.example.com", 42),
    ] {
        let mut cluster = world();
        cluster.set_installation(Installation {
            resource_prefix: prefix.into(),
            ..Installation::default()
        });
        let named = |length| validated_in(&cluster, json!({"resourceName": "a".repeat(length)}));
        assert_allowed(&named(max), &[]);
        assert_denied(&named(max + 1), &["spec.resourceName", &max.to_string()]);
    }
}

#[test]
fn a_limit_of_a_nic_applies_wherever_nobody_can_raise_it() {
    let disabled = world_of(DaemonSettings {
        disables_mellanox_plugin: true,
        ..DaemonSettings::default()
    });
    assert_allowed(
        &validated_in(&disabled, connect_x(json!({"numVfs": 127}))),
        &[],
    );
    for (change, says) in [
        (
            json!({"numVfs": 128}),
            "spec.numVfs: Invalid value: 128: node bm-1, interface ens2f0 supports 127 VFs, and disablePlugins",
        ),
        (json!({"linkType": "ib"}), "spec.linkType"),
    ] {
        assert_allowed(&validated(connect_x(change.clone())), &[]);
        assert_denied(&validated_in(&disabled, connect_x(change)), &[says]);
    }
    assert_denied(
        &validated(json!({"linkType": "ib"})),
        &["spec.linkType", "ens1f0 has \"ETH\""],
    );
    let network = json!({"netFilter": "openstack/NetworkID:11111111-2222-3333-4444-555555555555"});
    let machine = json!({"nodeSelector": {"role": "vm"}, "nicSelector": network, "numVfs": 2});
    assert_denied(
        &validated(machine.clone()),
        &["spec.numVfs", "one VF of a virtual machine"],
    );
    let with_mtu = replace_fields(machine, json!({"numVfs": 1, "mtu": 8000}));
    assert_allowed(
        &validated(with_mtu),
        &["spec.mtu: has no effect in a virtual machine"],
    );
}

#[test]
fn an_externally_managed_nic_must_already_have_the_mode() {
    let mut cluster = world();
    let nic = reported_nic(&json!({"numVfs": 4, "eSwitchMode": "switchdev"}));
    add_node(&mut cluster, "new-0", Some(json!([nic])));
    let with = |mode: Value| {
        let change = json!({"nodeSelector": {"pool": "new"}, "externallyManaged": true, "eSwitchMode": mode});
        validated_in(&cluster, change)
    };
    assert_allowed(&with("switchdev".into()), &[]);
    for mode in [Value::Null, "legacy".into()] {
        assert_denied(
            &with(mode),
            &[
                "spec.eSwitchMode: Invalid value: \"legacy\"",
                "has \"switchdev\"",
            ],
        );
    }
}

#[test]
fn a_resource_must_not_lose_the_virtual_functions_of_a_policy() {
    let rdma = |priority: u8| connect_x(json!({"isRdma": true, "priority": priority}));
    let vfio = |priority: u8| json!({"nodeSelector": {"rack": "b"}, "deviceType": "vfio-pci", "priority": priority});
    let pair = |stored: Value, new: Value| validated_in(&world_with("old", stored), new);
    assert_denied(
        &pair(rdma(10), vfio(20)),
        &["spec.deviceType: Forbidden: policy \"old\"", "node bm-1"],
    );
    assert_denied(&pair(vfio(20), rdma(10)), &["spec.isRdma: Forbidden"]);
    assert_allowed(
        &pair(vfio(10), rdma(20)),
        &[
            "spec.isRdma: policy \"old\" has another value for the same resourceName, and its value applies",
        ],
    );
    let vdpa = connect_x(json!({"vdpaType": "vhost", "eSwitchMode": "switchdev", "priority": 10}));
    assert_denied(&pair(vfio(20), vdpa), &["spec.vdpaType: Forbidden"]);
    let vhost = json!({"nodeSelector": {"rack": "b"}, "needVhostNet": true});
    assert_allowed(
        &pair(connect_x(json!({})), vhost),
        &["spec.needVhostNet: policy"],
    );
    // One resource on mixed hardware: no node has the NICs of both policies.
    let on_bm_0 = json!({"nodeSelector": {"role": "bm"}, "nicSelector": {"pfNames": ["lan-a"]}, "isRdma": true, "priority": 10});
    let on_bm_1 = json!({"nodeSelector": {"role": "bm"}, "nicSelector": {"deviceID": "1572"}, "deviceType": "vfio-pci", "priority": 20});
    let mixed = pair(on_bm_0, on_bm_1);
    assert_allowed(&mixed, &[]);
    assert_no_warnings(&mixed);
}

#[test]
fn a_node_that_has_reported_no_nic_differs_from_one_that_has_not_reported() {
    let with = |sync_status: &str| {
        let mut cluster = world();
        add_node(&mut cluster, "new-0", None);
        let state = serde_json::from_value(json!({"syncStatus": sync_status})).unwrap();
        cluster.insert_state("new-0", state);
        validated_in(&cluster, json!({"nodeSelector": {"pool": "new"}}))
    };
    for starting in ["", "InProgress", "Failed"] {
        assert_allowed(
            &with(starting),
            &["have not reported their NICs yet: new-0"],
        );
    }
    assert_denied(
        &with("Succeeded"),
        &["spec.nicSelector", "node new-0 reports none"],
    );
}

#[test]
fn a_field_without_an_effect_causes_a_warning() {
    let bridge =
        |ovs: Value| json!({"eSwitchMode": "switchdev", "mtu": 9000, "bridge": {"ovs": ovs}});
    assert_allowed(
        &validated(bridge(json!({}))),
        &["spec.bridge: has no effect without the feature gate manageSoftwareBridges"],
    );
    let gated = world_of(DaemonSettings {
        manages_bridges: true,
        ..DaemonSettings::default()
    });
    assert_no_warnings(&validated_in(&gated, bridge(json!({}))));
    let uplink = json!({"uplink": {"interface": {"mtuRequest": 1500}}});
    assert_allowed(
        &validated_in(&gated, bridge(uplink)),
        &["mtuRequest: has no effect"],
    );
    let default = TestObject::create(ResourceKind::NodePolicy, "default", spec(json!({})));
    assert_allowed(
        &default.validation(&world(), &rules()),
        &["the policy \"default\" has no effect"],
    );

    let config =
        |cluster: &Cluster, spec: Value| TestObject::config(spec).validation(cluster, &rules());
    let with_bridge = world_with("old", bridge(json!({})));
    assert_allowed(
        &config(&with_bridge, json!({})),
        &["the bridges of these policies have no effect: \"old\""],
    );
    assert_no_warnings(&config(
        &with_bridge,
        json!({"featureGates": {"manageSoftwareBridges": true}}),
    ));
    assert_allowed(
        &config(&world(), json!({"enableOvsOffload": true})),
        &["spec.enableOvsOffload: has no effect"],
    );
}

#[test]
fn a_stored_policy_that_breaks_a_rule_can_be_corrected() {
    let broken = spec(json!({"resourceName": "a".repeat(60), "linkType": "ib"}));
    let update = |new: Value| {
        TestObject::update(ResourceKind::NodePolicy, "p", broken.clone(), new)
            .validation(&world(), &rules())
    };
    assert_allowed(&update(broken.clone()), &[]);
    assert_allowed(&update(spec(json!({}))), &[]);
}
