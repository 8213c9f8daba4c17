//! The warnings about GPU servers. Their reports have the formats of real ones.

use serde_json::{Value, json};

use super::support::{NAMESPACE, TestObject, cluster_of, rules, world};
use crate::{
    rules::{
        model::Cluster,
        rollout::stored::NodeStateSummary,
        validate::ResourceKind::{IbNetwork, Network, NodePolicy, PoolConfig},
    },
    testing::{merged, node, node_state},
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
    cluster.set_nic_ids(world().nic_ids().clone());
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
