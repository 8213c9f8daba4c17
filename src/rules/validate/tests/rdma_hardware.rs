//! The warnings about GPU servers. Their reports have the formats of real ones.

use serde_json::{Value, json};

use super::support::{TestObject, assert_denied, cluster_of, rules};
use crate::{
    api::annotations::SPEC_ORIGIN,
    rules::{
        model::{Cluster, daemon_settings::DaemonSettings, supported_nics::NicIds},
        rollout::stored::NodeStateSummary,
        validate::ResourceKind::{IbNetwork, Network, NodePolicy, PoolConfig},
    },
    testing::{NAMESPACE, merged, node, node_state},
};

/// Returns a ConnectX-6 port with its own card.
fn port(name: &str, bus: u8, link_type: &str, speed: &str) -> Value {
    json!({
        "name": name, "pciAddress": format!("0000:{bus:02x}:00.0"), "vendor": "15b3",
        "deviceID": "101b", "driver": "mlx5_core", "totalvfs": 16, "linkType": link_type,
        "linkSpeed": speed, "linkAdminState": "up", "eSwitchMode": "legacy",
    })
}

/// Returns a cluster whose nodes have this spec and this status.
fn servers(count: usize, spec: &Value, status: &Value) -> Cluster {
    let mut objects = Vec::new();
    for name in (0..count).map(|number| format!("gpu-{number}")) {
        objects.push(node(&name, &json!({})));
        objects.push(node_state(NAMESPACE, &name, spec, status));
    }
    let mut cluster = cluster_of(&objects);
    let ids = ["101b", "a2d6", "a2dc"].map(|pf| (pf.to_owned(), format!("15b3 {pf} 101e")));
    cluster.set_nic_ids(NicIds::parse(&ids.into()).0);
    // The webhook decodes the text of a node state, and the commands have its value.
    let decoded = NodeStateSummary::of(&objects[1]).unwrap().details.host;
    assert_eq!(decoded, cluster.host("gpu-0").cloned().unwrap_or_default());
    cluster
}

fn policy(change: &Value) -> TestObject {
    let spec = json!({
        "resourceName": "gpu", "nodeSelector": {}, "numVfs": 8, "isRdma": true,
        "nicSelector": {"vendor": "15b3"},
    });
    TestObject::create(NodePolicy, "gpu", merged(spec, change))
}

fn warnings(object: &TestObject, cluster: &Cluster) -> Vec<String> {
    let validation = object.validation(cluster, &rules());
    assert!(validation.is_allowed(), "{}", validation.status_message());
    validation.warnings()
}

#[test]
fn a_network_must_fit_the_rdma_mode_and_the_link_type() {
    let rdma = r#"{"type": "rdma"}"#;
    // The modes of the pool, of the stored spec and of the report.
    for (modes, kind, plugins, expected) in [
        (
            ["", "", "exclusive"],
            Network,
            "",
            r#"add {"type": "rdma"}"#,
        ),
        (["", "", "exclusive"], Network, rdma, ""),
        (["", "", "shared"], Network, rdma, "the plugin rdma fails"),
        (["exclusive", "", "shared"], Network, rdma, ""),
        (["", "exclusive", "exclusive"], Network, "", ""),
        (["exclusive", "", "shared"], IbNetwork, "", "rdmaIsolation"),
        (["", "", "exclusive"], IbNetwork, rdma, "only Ethernet"),
        (["", "", "shared"], IbNetwork, "", ""),
    ] {
        let [of_pool, stored, reported] = modes.map(|mode| json!({"rdmaMode": mode}));
        let link_type = if kind == IbNetwork { "IB" } else { "ETH" };
        let status = json!({"interfaces": [port("p", 1, link_type, "")], "system": reported});
        let mut cluster = servers(1, &json!({"system": stored}), &status);
        for object in [
            policy(&json!({})),
            TestObject::create(PoolConfig, "p", of_pool),
        ] {
            assert_eq!(cluster.insert_object(&object.object, NAMESPACE), []);
        }
        let spec = json!({"resourceName": "gpu", "metaPlugins": plugins});
        let found = warnings(&TestObject::create(kind, "n", spec), &cluster);
        assert_eq!(
            found.len(),
            usize::from(!expected.is_empty()),
            "{modes:?} {found:?}"
        );
        assert!(found.concat().contains(expected), "{modes:?} {found:?}");
    }
}

#[test]
fn a_new_link_type_of_ports_with_a_link_needs_their_names_and_is_the_first_warning() {
    let status = json!({"syncStatus": "Succeeded", "interfaces": [
        port("ibp1s0", 1, "IB", "200000 Mb/s"),
        port("uplink0", 2, "ETH", "100000 Mb/s"),
        port("uplink1", 3, "ETH", "100000 Mb/s"),
        port("no-cable", 4, "ETH", "-1 Mb/s"),
        port("down", 5, "ETH", ""),
    ]});
    let cluster = servers(30, &json!({}), &status);
    let by_vendor = policy(&json!({"linkType": "ib"})).validation(&cluster, &rules());
    let denial = ["spec.linkType", "uplink0, uplink1 on 30 nodes", "pfNames"];
    assert_denied(&by_vendor, &denial);

    let selector = json!({"pfNames": ["ibp1s0", "uplink0", "uplink1"]});
    let named = policy(&json!({"linkType": "ib", "nicSelector": selector}));
    let found = warnings(&named, &cluster);
    assert!(
        found[0].starts_with("spec.linkType: is no filter"),
        "{found:?}"
    );
    let ports = "These become IB: uplink0, uplink1 on 30 nodes, such as gpu-0";
    assert!(found[0].ends_with(ports), "{found:?}");
    assert!(
        found.concat().contains("(linkType: ETH -> ib)"),
        "{found:?}"
    );

    let selector = json!({"pfNames": ["ibp1s0", "no-cable", "down"]});
    for harmless in [
        json!({}),
        json!({"linkType": "IB", "nicSelector": selector}),
    ] {
        let found = warnings(&policy(&harmless), &cluster);
        assert!(!found.concat().contains("no filter"), "{found:?}");
    }
}

#[test]
fn a_policy_can_list_the_old_name_of_a_renamed_nic_alone_or_with_the_new_one() {
    let status = json!({"interfaces": [port("ens1np0", 1, "ETH", "")]});
    let mut state = node_state(NAMESPACE, "gpu-0", &json!({}), &status);
    let nic = json!({"address": "0000:01:00.0", "model": "15b3:101b", "oldNames": ["ens1"]});
    state["metadata"]["annotations"] = json!({SPEC_ORIGIN: json!({"nics": [nic]}).to_string()});
    let mut cluster = servers(1, &json!({}), &status);
    let listing = |names: Value| policy(&json!({"nicSelector": {"pfNames": names}}));
    assert_denied(
        &listing(json!(["ens1"])).validation(&cluster, &rules()),
        &["ens1"],
    );
    assert_eq!(cluster.insert_object(&state, NAMESPACE), []);
    for names in [json!(["ens1"]), json!(["ens1", "ens1np0"])] {
        warnings(&listing(names), &cluster);
    }
    let overlapping = listing(json!(["ens1#0-3", "ens1np0#2-5"]));
    assert_denied(
        &overlapping.validation(&cluster, &rules()),
        &["names the same NIC"],
    );
}

#[test]
fn a_firmware_change_of_a_bluefield_has_the_limit_of_the_dpu_mode() {
    for (device, num_vfs, disables_mellanox_plugin, is_warned) in [
        ("a2dc", 4, false, true),
        ("a2d6", 32, false, true),
        ("a2dc", 16, false, false),
        ("a2dc", 4, true, false),
        ("101b", 4, false, false),
    ] {
        let nic = merged(port("p0", 1, "ETH", ""), &json!({"deviceID": device}));
        let status = json!({"syncStatus": "Succeeded", "interfaces": [nic]});
        let mut cluster = servers(1, &json!({}), &status);
        cluster.set_daemon_settings(DaemonSettings {
            disables_mellanox_plugin,
            ..DaemonSettings::default()
        });
        let found = warnings(&policy(&json!({"numVfs": num_vfs})), &cluster);
        let has_limit = |it: &String| it.contains("DPU mode") && it.ends_with("p0 on gpu-0");
        assert_eq!(found.iter().any(has_limit), is_warned, "{device} {found:?}");
    }
}
