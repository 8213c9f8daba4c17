//! The rules that depend on the settings of the config daemon, on the limits of a NIC, or on
//! something that the cluster does not show.

use serde_json::{Value, json};

use super::{changes, check, connect_x, describe_changes, group, nic, settings, with};
use crate::{api::SriovOperatorConfigSpec, rules::model::daemon_settings::DaemonSettings};

fn of_config(spec: Value) -> DaemonSettings {
    DaemonSettings::from(&serde_json::from_value::<SriovOperatorConfigSpec>(spec).unwrap())
}

/// Returns the changes of a node whose spec stays, after a change of the config.
fn after_config(status: Value, spec: Value, before: Value, after: Value) -> Vec<String> {
    let spec = [spec];
    describe_changes(
        &[status],
        &spec,
        &spec,
        [of_config(before), of_config(after)],
    )
}

/// Returns a NIC whose four virtual functions have the fields of `change`.
fn with_vfs(change: &Value) -> Value {
    let vf = |id| {
        with(
            json!({"vfID": id, "pciAddress": "", "driver": "iavf", "mtu": 1500}),
            change.clone(),
        )
    };
    nic(json!({"Vfs": (0..4).map(vf).collect::<Vec<Value>>()}))
}

#[test]
fn the_gate_for_bridges_restarts_a_node_in_systemd_mode() {
    let config = |mode: &str, gate: bool| json!({"configurationMode": mode, "featureGates": {"manageSoftwareBridges": gate}});
    let toggled = |mode| {
        after_config(
            nic(json!({})),
            settings(json!({})),
            config(mode, false),
            config(mode, true),
        )
    };
    assert_eq!(
        toggled("systemd"),
        [
            "Restart node: configurationMode systemd: manageSoftwareBridges applies when the node starts"
        ]
    );
    assert_eq!(
        toggled("daemon"),
        ["Configure node: the config daemon restarts with its new settings"]
    );
}

#[test]
fn a_new_pod_of_the_config_daemon_compares_the_node() {
    let disabled = json!({"disablePlugins": ["mellanox"]});
    let connect_x = nic(json!({"vendor": "15b3", "totalvfs": 8}));
    assert_eq!(
        after_config(connect_x, settings(json!({})), disabled, json!({})),
        ["Restart ens1f0: ConnectX firmware: 8 -> 4 VFs"]
    );
    let external = |config| {
        after_config(
            nic(json!({})),
            settings(json!({"externallyManaged": true})),
            json!({}),
            config,
        )
    };
    for config in [
        json!({"configDaemonEnvVars": {"A": "b"}}),
        json!({"configDaemonNodeSelector": {"rack": "a"}}),
        json!({"featureGates": {"parallelNicConfig": true}}),
    ] {
        assert_eq!(
            external(config),
            ["Drain ens1f0: externally managed: each change of the node state needs a drain"]
        );
    }
    for config in [
        json!({"logLevel": 2, "useCDI": true, "configurationMode": "daemon"}),
        json!({"configDaemonEnvVars": {}, "featureGates": {"parallelNicConfig": false}}),
    ] {
        assert_eq!(external(config), [""; 0]);
    }
}

#[test]
fn the_first_switchdev_may_restart_a_node_of_kubernetes() {
    let legacy = settings(json!({}));
    let switchdev = settings(json!({"eSwitchMode": "switchdev"}));
    let drain = "Drain ens1f0: eSwitchMode: legacy -> switchdev";
    let maybe = "maybe Restart node: first switchdev, if the node has Open vSwitch without hardware offload";
    check(
        nic(json!({})),
        legacy.clone(),
        switchdev.clone(),
        &[maybe, drain],
    );
    let more = with(switchdev.clone(), json!({"numVfs": 8}));
    check(
        nic(json!({"eSwitchMode": "switchdev"})),
        switchdev.clone(),
        more,
        &["Drain ens1f0: numVfs: 4 -> 8"],
    );
    let openshift = DaemonSettings {
        is_openshift: true,
        ..DaemonSettings::default()
    };
    assert_eq!(
        describe_changes(&[nic(json!({}))], &[legacy], &[switchdev], [openshift; 2]),
        [drain]
    );
}

#[test]
fn no_guid_causes_a_drain() {
    for guid in ["00:00:00:00:00:00:00:00", "5e:21:0c:7a:90:b3:44:02", ""] {
        for link_type in ["ETH", "IB"] {
            let status = || {
                with(
                    with_vfs(&json!({"guid": guid})),
                    json!({"linkType": link_type}),
                )
            };
            check(
                status(),
                settings(json!({})),
                settings(group(json!({"isRdma": true}))),
                &["Configure node: settings that change no NIC"],
            );
            check(status(), settings(json!({})), settings(json!({})), &[]);
        }
    }
}

#[test]
fn a_difference_names_only_the_virtual_functions_of_its_group() {
    let part = || settings(group(json!({"vfRange": "0-1", "mtu": 1400})));
    check(
        nic(json!({})),
        settings(json!({})),
        part(),
        &["Drain ens1f0: mtu of VFs 0-1: 1500 -> 1400"],
    );
    // Pods use the virtual functions.
    check(
        with_vfs(&json!({"mtu": 0})),
        settings(json!({})),
        part(),
        &[
            "Configure ens1f0: resources: r 0-3 -> r 0-1",
            "maybe Drain ens1f0: mtu of VFs 0-1: 1400, if they have another MTU",
        ],
    );
}

#[test]
fn a_setting_beyond_the_limits_of_a_nic_fails() {
    let disabled = of_config(json!({"disablePlugins": ["mellanox"]}));
    let found = describe_changes(
        &[connect_x(json!({}))],
        &[],
        &[settings(json!({"numVfs": 16}))],
        [disabled; 2],
    );
    assert!(
        found[1].starts_with("Fail ens1f0: spec.numVfs: Invalid value: 16: the NIC supports 8 VFs"),
        "{found:?}"
    );
    let external = [settings(json!({"externallyManaged": true}))];
    let switchdev = [nic(json!({"eSwitchMode": "switchdev"}))];
    let found = describe_changes(&switchdev, &[], &external, [DaemonSettings::default(); 2]);
    assert!(
        found
            .iter()
            .any(|it| it.starts_with("Fail ens1f0: spec.eSwitchMode")),
        "{found:?}"
    );
}

#[test]
fn an_externally_managed_nic_keeps_its_virtual_functions() {
    let group = json!({"resourceName": "r", "vfRange": "0-1", "deviceType": "vfio-pci"});
    let external = settings(json!({"externallyManaged": true, "numVfs": 2, "vfGroups": [group]}));
    let drain = "Drain ens1f0: externally managed: each change of the node state needs a drain";
    check(
        with_vfs(&json!({"driver": "vfio-pci"})),
        Value::Null,
        external,
        &[drain],
    );
}

#[test]
fn a_virtual_machine_ignores_the_rdma_mode() {
    let machine = nic(json!({"netFilter": "openstack/NetworkID:a"}));
    let status = json!({"syncStatus": "Succeeded", "interfaces": [machine], "system": {"rdmaMode": "shared"}});
    let none = json!({});
    let exclusive = json!({"system": {"rdmaMode": "exclusive"}});
    let daemon = [DaemonSettings::default(); 2];
    assert_eq!(
        changes(&status, &none, &exclusive, daemon),
        ["Configure node: settings that change no NIC"]
    );
    assert_eq!(changes(&status, &exclusive, &exclusive, daemon), [""; 0]);
}

#[test]
fn other_entries_for_open_vswitch_may_reboot_a_switchdev_node() {
    let predict = |mode: &str, is_openshift| {
        let mode = json!({ "eSwitchMode": mode });
        let status = json!({"syncStatus": "Succeeded", "interfaces": [nic(mode.clone())]});
        let [before, after] = ["true", "false"].map(|value| {
            json!({"interfaces": [settings(mode.clone())], "system": {"ovsConfig": {"hw-offload": value}}})
        });
        let settings = DaemonSettings {
            is_openshift,
            ..DaemonSettings::default()
        };
        changes(&status, &before, &after, [settings; 2]).remove(0)
    };
    assert_eq!(
        predict("switchdev", false),
        "maybe Restart node: ovsConfig: hw-offload=true -> hw-offload=false, if the node has Open vSwitch"
    );
    for other in [predict("switchdev", true), predict("legacy", false)] {
        assert_eq!(other, "Configure node: settings that change no NIC");
    }
}

#[test]
fn a_free_vf_with_another_admin_mac_drains_its_node() {
    let same = || settings(json!({}));
    let other = json!({"mac": "02:00:00:00:00:0a", "adminMac": "02:00:00:00:00:0b"});
    let drain = "Drain ens1f0: admin MAC of VFs 0-3: another one -> the MAC of the VF";
    check(with_vfs(&other), same(), same(), &[drain]);
    check(
        with(with_vfs(&other), json!({"linkType": "IB"})),
        same(),
        same(),
        &[],
    );
    for macs in [
        json!({"mac": "02:00:00:00:00:0a", "adminMac": "02:00:00:00:00:0A"}),
        json!({"mac": "02:00:00:00:00:0a"}),
        json!({"adminMac": "02:00:00:00:00:0b"}),
    ] {
        check(with_vfs(&macs), same(), same(), &[]);
    }
}
