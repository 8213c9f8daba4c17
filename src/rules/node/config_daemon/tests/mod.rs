//! One case for each rule, on a node with one NIC unless the case says more.

mod conditions;

use serde_json::{Value, json};

use super::*;
use crate::{
    api::SriovNetworkNodeStateStatus,
    rules::{
        model::daemon_settings::DaemonSettings, node_state::hash_spec,
        validate::affected_nodes::AffectedNodes,
    },
};

/// A NIC with four virtual functions in the status of a node state, with the fields of `change`.
fn nic(change: Value) -> Value {
    let vf = |id| json!({"vfID": id, "pciAddress": "", "driver": "iavf", "mtu": 1500});
    let nic = json!({
        "name": "ens1f0", "pciAddress": "0000:18:00.0", "vendor": "8086", "totalvfs": 64, "numVfs": 4,
        "mtu": 1500, "linkType": "ETH", "linkAdminState": "up", "eSwitchMode": "legacy",
        "Vfs": (0..4).map(vf).collect::<Vec<Value>>(),
    });
    with(nic, change)
}

/// The settings of that NIC in the spec of a node state.
fn settings(change: Value) -> Value {
    let group = json!({"resourceName": "r", "vfRange": "0-3", "deviceType": "netdevice"});
    let settings = json!({"pciAddress": "0000:18:00.0", "numVfs": 4, "vfGroups": [group]});
    with(settings, change)
}

fn with(mut object: Value, change: Value) -> Value {
    if let (Value::Object(object), Value::Object(change)) = (&mut object, change) {
        object.extend(change);
    }
    object
}

fn group(change: Value) -> Value {
    let group = json!({"resourceName": "r", "vfRange": "0-3", "deviceType": "netdevice"});
    json!({"vfGroups": [with(group, change)]})
}

fn without_vfs(change: Value) -> Value {
    nic(with(json!({"numVfs": 0, "Vfs": []}), change))
}

fn connect_x(change: Value) -> Value {
    without_vfs(with(json!({"vendor": "15b3", "totalvfs": 8}), change))
}

/// Returns the changes as `effect NIC: text`. Each list contains interfaces.
fn describe_changes(
    status: &[Value],
    before: &[Value],
    after: &[Value],
    settings: [DaemonSettings; 2],
) -> Vec<String> {
    let status = json!({"syncStatus": "Succeeded", "interfaces": status});
    let spec = |interfaces: &[Value]| json!({"interfaces": interfaces});
    changes(&status, &spec(before), &spec(after), settings)
}

fn changes(
    status: &Value,
    before: &Value,
    after: &Value,
    [settings_before, settings]: [DaemonSettings; 2],
) -> Vec<String> {
    let status: SriovNetworkNodeStateStatus = serde_json::from_value(status.clone()).unwrap();
    let spec = |spec: &Value| serde_json::from_value(spec.clone()).unwrap();
    let before = spec(before);
    let after = spec(after);
    let changes = predict_changes(&RolloutView {
        reported: &ReportedNode::from(&status),
        before: &before,
        after: &after,
        is_spec_changed: hash_spec(&before) != hash_spec(&after),
        settings_before,
        settings,
    });
    let text = |change: &NodeChange| {
        let maybe = if change.is_certain { "" } else { "maybe " };
        let nic = change.nic.as_deref().unwrap_or("node");
        format!("{maybe}{:?} {nic}: {}", change.effect, change.text)
    };
    changes.iter().map(text).collect()
}

/// Checks the changes of one NIC. A null means that the spec does not contain the NIC.
#[track_caller]
fn check(status: Value, before: Value, after: Value, expected: &[&str]) {
    let listed = |settings: Value| -> Vec<Value> {
        let is_listed = !settings.is_null();
        is_listed.then_some(settings).into_iter().collect()
    };
    let daemon = [DaemonSettings::default(); 2];
    let found = describe_changes(&[status], &listed(before), &listed(after), daemon);
    assert_eq!(found, expected);
}

#[test]
fn a_setting_of_a_nic_with_virtual_functions_needs_a_drain() {
    let same = || settings(json!({}));
    check(nic(json!({})), same(), same(), &[]);
    for (change, text) in [
        (json!({"numVfs": 8}), "numVfs: 4 -> 8"),
        (json!({"mtu": 9000}), "mtu: 1500 -> 9000"),
        (group(json!({"mtu": 9000})), "mtu of VFs 0-3: 1500 -> 9000"),
        (
            group(json!({"vdpaType": "virtio"})),
            "vdpaType of VFs 0-3: none -> virtio",
        ),
    ] {
        let expected = format!("Drain ens1f0: {text}");
        check(nic(json!({})), same(), settings(change), &[&expected]);
    }
    let down = nic(json!({"linkAdminState": "down"}));
    check(down, same(), same(), &["Drain ens1f0: link: down -> up"]);
    let unused = "Drain ens1f0: numVfs: 4 -> 0, because no policy selects the NIC";
    check(nic(json!({})), same(), Value::Null, &[unused]);
}

#[test]
fn other_settings_need_no_drain() {
    let same = || settings(json!({}));
    check(
        without_vfs(json!({})),
        Value::Null,
        settings(json!({"mtu": 9000})),
        &[
            "Configure ens1f0: numVfs: 0 -> 4",
            "Configure ens1f0: mtu: 1500 -> 9000",
        ],
    );
    check(
        nic(json!({})),
        same(),
        settings(group(json!({"resourceName": "s"}))),
        &["Configure ens1f0: resources: r 0-3 -> s 0-3"],
    );
    // The config daemon never reduces the MTU.
    check(
        nic(json!({"mtu": 9000})),
        same(),
        settings(json!({"mtu": 1500})),
        &["Configure node: settings that change no NIC"],
    );
    // Others created the virtual functions.
    check(nic(json!({})), Value::Null, Value::Null, &[]);
}

#[test]
fn the_first_vfio_pci_may_restart_the_node() {
    let vfio = || settings(group(json!({"deviceType": "vfio-pci"})));
    let driver = "driver of VFs 0-3: iavf -> vfio-pci";
    check(
        nic(json!({})),
        settings(json!({})),
        vfio(),
        &[
            "maybe Restart node: first vfio-pci, if the kernel lacks intel_iommu=on or iommu=pt",
            &format!("Drain ens1f0: {driver}"),
        ],
    );
    // A virtual machine needs neither the arguments nor a drain.
    let vf = json!({"vfID": 0, "pciAddress": "", "driver": "iavf"});
    let one = |settings: Value| with(settings, json!({"numVfs": 1}));
    check(
        nic(json!({"netFilter": "openstack/NetworkID:a", "numVfs": 1, "Vfs": [vf]})),
        one(settings(json!({}))),
        one(vfio()),
        &["Configure ens1f0: driver of VFs 0-0: iavf -> vfio-pci"],
    );
    let vf = json!({"vfID": 0, "pciAddress": "", "driver": "vfio-pci"});
    let bound = nic(json!({"numVfs": 1, "Vfs": [vf]}));
    check(
        bound,
        settings(json!({})),
        vfio(),
        &["Drain ens1f0: numVfs: 1 -> 4"],
    );
}

#[test]
fn an_externally_managed_nic_needs_a_drain_for_each_change() {
    let external = || settings(json!({"externallyManaged": true}));
    check(nic(json!({})), external(), external(), &[]);
    check(
        nic(json!({})),
        settings(json!({})),
        external(),
        &["Drain ens1f0: externally managed: each change of the node state needs a drain"],
    );
    check(
        without_vfs(json!({})),
        external(),
        Value::Null,
        &["Configure node: settings that change no NIC"],
    );
    check(
        nic(json!({})),
        external(),
        Value::Null,
        &["Configure ens1f0: no policy selects the externally managed NIC"],
    );
}

#[test]
fn a_change_of_the_firmware_restarts_the_node() {
    let port = |number: usize, change: Value| {
        let name =
            json!({"name": format!("ens2f{number}"), "pciAddress": format!("0000:3b:00.{number}")});
        with(name, change)
    };
    let status = [0, 1].map(|number| connect_x(port(number, json!({}))));
    let describe_changes = |ports: &[Value], daemon: DaemonSettings| {
        let ports: Vec<Value> = ports.iter().map(|it| settings(it.clone())).collect();
        describe_changes(&status, &[], &ports, [daemon; 2])
            .into_iter()
            .filter(|it| !it.contains("numVfs"))
            .collect::<Vec<_>>()
    };
    let daemon = DaemonSettings::default();
    let vfs = |number, vfs: i64| port(number, json!({"numVfs": vfs}));
    assert_eq!(describe_changes(&[vfs(0, 8)], daemon), [""; 0]);
    assert_eq!(
        describe_changes(&[vfs(0, 16)], daemon),
        ["Restart ens2f0: ConnectX firmware: 8 -> 16 VFs"]
    );
    assert_eq!(
        describe_changes(&[vfs(1, 4)], daemon),
        ["Restart ens2f1: ConnectX firmware: 8 -> 4 VFs"]
    );
    // The greater number of the ports counts.
    assert_eq!(describe_changes(&[vfs(0, 4), vfs(1, 8)], daemon), [""; 0]);
    let link = port(0, json!({"numVfs": 8, "linkType": "ib"}));
    assert_eq!(
        describe_changes(&[link], daemon),
        ["Restart ens2f0: linkType: ETH -> ib"]
    );
    let external = |vfs: i64| port(0, json!({"numVfs": vfs, "externallyManaged": true}));
    assert_eq!(describe_changes(&[external(4)], daemon), [""; 0]);
    assert_eq!(
        describe_changes(&[external(16)], daemon),
        ["Fail ens2f0: ConnectX firmware: 8 -> 16 VFs, but the NIC is externally managed"]
    );
    let disabled = DaemonSettings {
        disables_mellanox_plugin: true,
        ..daemon
    };
    assert_eq!(describe_changes(&[vfs(0, 4)], disabled), [""; 0]);
}

#[test]
fn settings_of_the_node_and_the_config_have_an_effect() {
    let daemon = DaemonSettings::default();
    let systemd = DaemonSettings {
        uses_systemd: true,
        ..daemon
    };
    let status = |mode: &str| {
        let system = json!({"rdmaMode": mode});
        json!({"syncStatus": "Succeeded", "interfaces": [nic(json!({}))], "system": system})
    };
    let spec =
        |mode: Value| json!({"interfaces": [settings(json!({}))], "system": {"rdmaMode": mode}});
    let same = spec(Value::Null);
    let rdma = |reported, before: &str, after: &str| {
        changes(
            &status(reported),
            &spec(before.into()),
            &spec(after.into()),
            [daemon; 2],
        )
    };
    assert_eq!(
        rdma("shared", "", "exclusive"),
        ["Restart node: rdmaMode: none -> exclusive"]
    );
    assert_eq!(
        rdma("shared", "exclusive", "exclusive"),
        ["Restart node: rdmaMode: shared -> exclusive"]
    );
    assert_eq!(rdma("exclusive", "exclusive", "exclusive"), [""; 0]);
    assert_eq!(rdma("shared", "", ""), [""; 0]);

    let bridges = with(
        same.clone(),
        json!({"bridges": {"ovs": [{"name": "br-a"}]}}),
    );
    assert_eq!(
        changes(&status("shared"), &same, &bridges, [daemon; 2]),
        ["Drain node: bridges: none -> br-a"]
    );
    assert_eq!(
        changes(&status("shared"), &same, &same, [systemd; 2]),
        [""; 0]
    );
    assert_eq!(
        changes(&status("shared"), &same, &same, [daemon, systemd]),
        ["Restart node: configurationMode: daemon -> systemd"]
    );
    let more = [settings(json!({"numVfs": 8}))];
    let describe_changes =
        |daemons| describe_changes(&[nic(json!({}))], &[settings(json!({}))], &more, daemons);
    assert_eq!(
        describe_changes([systemd; 2]),
        [
            "Drain ens1f0: numVfs: 4 -> 8",
            "Restart node: configurationMode systemd: changes apply when the node starts",
        ]
    );
    let no_drain = DaemonSettings {
        disables_drain: true,
        ..daemon
    };
    assert_eq!(
        describe_changes([no_drain; 2]),
        ["Configure ens1f0: numVfs: 4 -> 8 (spec.disableDrain: no drain)"]
    );
}

#[test]
fn a_node_that_is_not_finished_is_compared_without_a_change() {
    let status = json!({"syncStatus": "InProgress", "interfaces": [nic(json!({}))]});
    let empty = json!({});
    assert_eq!(
        changes(&status, &empty, &empty, [DaemonSettings::default(); 2]),
        ["maybe Drain ens1f0: numVfs: 4 -> 0, if the config daemon created them"]
    );
}

#[test]
fn the_warning_counts_the_nodes_and_names_the_worst_change() {
    use NodeEffect::{Configure, Drain, Fail, Restart};

    let limited = |nodes: &[(usize, NodeEffect, bool)], limit, is_partial: bool| {
        let mut affected = AffectedNodes::default();
        affected.set_limit(limit);
        for (count, effect, is_certain) in nodes {
            let change = NodeChange {
                is_certain: *is_certain,
                ..NodeChange::of_node(*effect, format!("{effect:?}"))
            };
            affected.add(*count, &[change]);
        }
        if is_partial {
            affected.set_partial();
        }
        affected.warning()
    };
    let warning =
        |nodes: &[(usize, NodeEffect, bool)], is_partial| limited(nodes, None, is_partial);
    assert_eq!(warning(&[(5, Configure, true)], false), None);
    for (nodes, expected) in [
        (
            vec![(9, Drain, true), (3, Restart, true)],
            "12 nodes will be drained, 3 of them will reboot (Restart)",
        ),
        (vec![(1, Drain, true)], "1 node will be drained"),
        (vec![(5, Drain, false)], "5 nodes may be drained (Drain)"),
        (vec![(2, Restart, true)], "2 nodes will reboot (Restart)"),
        (vec![(2, Restart, false)], "2 nodes may reboot (Restart)"),
        (
            vec![(2, Drain, true), (1, Fail, true)],
            "2 nodes will be drained, 1 node cannot apply it (Fail)",
        ),
    ] {
        assert_eq!(warning(&nodes, false).as_deref(), Some(expected));
    }
    assert_eq!(
        warning(&[(2, Drain, true)], true).as_deref(),
        Some("at least 2 nodes will be drained")
    );
    let nodes = [(9, Drain, true), (3, Restart, true)];
    for (nodes, limit, is_partial, expected) in [
        (
            &nodes[..],
            1,
            false,
            "12 nodes will be drained one at a time, 3 of them will reboot (Restart)",
        ),
        (
            &nodes[1..],
            2,
            false,
            "3 nodes will reboot 2 at a time (Restart)",
        ),
        (
            &nodes[..1],
            usize::MAX,
            false,
            "9 nodes will be drained at the same time",
        ),
        (&nodes[..1], 1, true, "at least 9 nodes will be drained"),
        (&[(1, Drain, true)], 1, false, "1 node will be drained"),
    ] {
        let warning = limited(nodes, Some(limit), is_partial);
        assert_eq!(warning.as_deref(), Some(expected));
    }
}

#[test]
fn a_node_is_compared_with_its_spec() {
    let difference = |nic: Value, settings: Value| {
        let status = json!({"interfaces": [nic], "system": {"rdmaMode": "shared"}});
        let status: SriovNetworkNodeStateStatus = serde_json::from_value(status).unwrap();
        let spec = json!({"interfaces": [settings], "system": {"rdmaMode": "shared"}});
        first_difference(
            &ReportedNode::from(&status),
            &serde_json::from_value(spec).unwrap(),
        )
    };
    let expect = |nic: Value, change: Value, expected: Option<&str>| {
        let found = difference(nic, settings(change.clone()));
        assert_eq!(found.as_deref(), expected, "{change}");
    };
    expect(nic(json!({})), json!({"linkType": "eth"}), None);
    let numbers = Some("0000:18:00.0 numVfs: 4 -> 8");
    expect(nic(json!({})), json!({"numVfs": 8}), numbers);
    let link = Some("ens1f0 linkType: ETH -> IB");
    let change = json!({"linkType": "IB", "name": "ens1f0"});
    expect(nic(json!({})), change, link);
    let missing = Some("the node does not report the NIC 0000:af:00.0");
    expect(
        nic(json!({})),
        json!({"pciAddress": "0000:af:00.0"}),
        missing,
    );
    // Others create the virtual functions of an externally managed NIC, and there can be more of
    // them.
    let external = |vfs: u8| json!({"externallyManaged": true, "numVfs": vfs});
    expect(nic(json!({})), external(2), None);
    expect(nic(json!({})), external(8), numbers);
    let virtual_nic = nic(json!({"netFilter": "openstack/NetworkID:1"}));
    expect(virtual_nic, json!({"mtu": 9000}), None);
}

#[test]
fn the_reason_of_a_certain_reboot_is_no_condition() {
    let reboot = |text| NodeChange::of_node(NodeEffect::Restart, text);
    let possible = reboot("first switchdev, if").uncertain();
    let mut affected = crate::rules::validate::affected_nodes::AffectedNodes::default();
    affected.add(1, std::slice::from_ref(&possible));
    affected.add(1, &[possible, reboot("firmware")]);
    assert!(affected.warning().unwrap().contains("(firmware)"));
}
