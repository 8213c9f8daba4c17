//! Networks that a CNI plugin rejects, and the fields of networks and pools that have no effect.

use serde_json::{Value, json};

use super::support::{TestObject, assert_allowed, assert_denied, assert_no_warnings, rules, world};
use crate::{
    rules::{
        model::{Cluster, installation::Installation},
        validate::{
            ResourceKind::{self, IbNetwork, Network, OvsNetwork, PoolConfig},
            Validation,
        },
    },
    settings::ClusterType,
    testing::{NAMESPACE, policy_spec},
};

/// Validates a network whose resource has the devices that its kind needs.
fn network(kind: ResourceKind, mut spec: Value) -> Validation {
    let devices = match kind {
        IbNetwork => json!({"linkType": "IB"}),
        OvsNetwork => json!({"linkType": "ETH", "eSwitchMode": "switchdev"}),
        _ => json!({"linkType": "ETH"}),
    };
    let policy = TestObject::create(ResourceKind::NodePolicy, "p", policy_spec("pf", &devices));
    let mut cluster = world();
    assert_eq!(cluster.insert_object(&policy.object, NAMESPACE), []);
    spec["resourceName"] = "fast".into();
    TestObject::create(kind, "n", spec).validation(&cluster, &rules())
}

#[test]
fn a_network_that_its_plugin_rejects_is_denied() {
    for (kind, spec, field) in [
        (Network, json!({"vlanQoS": 3}), "spec.vlanQoS"),
        (Network, json!({"vlanQoS": 3, "vlan": 0}), "spec.vlanQoS"),
        (Network, json!({"vlanProto": "802.1AD"}), "spec.vlanProto"),
        (Network, json!({"vlan": 4095}), "spec.vlan"),
        (
            Network,
            json!({"minTxRate": 200, "maxTxRate": 100}),
            "spec.minTxRate",
        ),
        (Network, json!({"ipam": r#"{"type": 5}"#}), "spec.ipam"),
        (
            Network,
            json!({"ipam": r#"{"type": "/opt/cni/bin/static"}"#}),
            "spec.ipam",
        ),
        (
            Network,
            json!({"capabilities": r#"{"mac": "true"}"#}),
            "spec.capabilities",
        ),
        (
            IbNetwork,
            json!({"ipam": r#"{"type": "dhcp"}"#}),
            "spec.ipam",
        ),
        (
            IbNetwork,
            json!({"ipam": r#"{"Type": "dhcp"}"#}),
            "spec.ipam",
        ),
        (
            OvsNetwork,
            json!({"trunk": [{"id": 1}, {"minID": 20, "maxID": 10}]}),
            "spec.trunk[1].minID",
        ),
        (
            OvsNetwork,
            json!({"trunk": [{"minID": 0, "maxID": 10}]}),
            "spec.trunk",
        ),
        (
            OvsNetwork,
            json!({"trunk": [{"minID": 5}, {}]}),
            "spec.trunk",
        ),
    ] {
        let validation = network(kind, spec.clone());
        let fields: Vec<String> = validation.causes().into_iter().map(|it| it.field).collect();
        assert_eq!(fields, [field], "{spec}");
    }
    let both = json!({"vlanQoS": 3, "ipam": "{"});
    assert_denied(&network(Network, both), &["spec.vlanQoS", "spec.ipam"]);
}

#[test]
fn the_nearest_working_networks_have_no_warning() {
    for (kind, spec) in [
        (
            Network,
            json!({"vlan": 1, "vlanQoS": 3, "vlanProto": "802.1ad"}),
        ),
        (Network, json!({"vlanQoS": 0, "vlanProto": "802.1Q"})),
        (Network, json!({"minTxRate": 200, "maxTxRate": 0})),
        (Network, json!({"minTxRate": 100, "maxTxRate": 100})),
        (
            Network,
            json!({"ipam": r#"{"type": "dhcp"}"#, "capabilities": r#"{"ips": true}"#}),
        ),
        (IbNetwork, json!({"ipam": "{}"})),
        (OvsNetwork, json!({"vlan": 5, "trunk": []})),
        (
            OvsNetwork,
            json!({"trunk": [{"id": 0}, {"minID": 10, "maxID": 10}]}),
        ),
    ] {
        let validation = network(kind, spec);
        assert_allowed(&validation, &[]);
        assert_no_warnings(&validation);
    }
}

#[test]
fn a_field_that_the_plugin_ignores_causes_a_warning() {
    for (kind, spec, warning) in [
        (
            OvsNetwork,
            json!({"vlan": 5, "trunk": [{"id": 6}]}),
            "spec.vlan: has no effect",
        ),
        (
            OvsNetwork,
            json!({"trunk": [{"id": 6}, {"maxID": 10}]}),
            "spec.trunk[1]: the range has no effect",
        ),
        (
            Network,
            json!({"ipam": r#"{"subnet": "192.0.2.0/24"}"#}),
            "spec.ipam: has no effect",
        ),
    ] {
        assert_allowed(&network(kind, spec), &[warning]);
    }
}

#[test]
fn a_resource_without_a_policy_causes_a_warning() {
    let misspelled = TestObject::create(Network, "n", json!({"resourceName": "exmaple"}));
    assert_allowed(
        &misspelled.validation(&world(), &rules()),
        &["no policy creates the resource \"exmaple\""],
    );
    assert_no_warnings(&misspelled.validation(&Cluster::default(), &rules()));
}

#[test]
fn an_object_that_this_installation_ignores_causes_a_warning() {
    let mut cluster = world();
    let tenant =
        TestObject::create(Network, "n", json!({"resourceName": "intel_a"})).in_namespace("tenant");
    let offload = TestObject::create(
        PoolConfig,
        "p",
        json!({"ovsHardwareOffloadConfig": {"name": "w"}}),
    );
    for object in [&tenant, &offload] {
        assert_no_warnings(&object.validation(&cluster, &rules()));
    }
    cluster.set_installation(Installation {
        cluster_type: Some(ClusterType::Kubernetes),
        networks_in_all_namespaces: false,
        ..Installation::default()
    });
    assert_allowed(
        &tenant.validation(&cluster, &rules()),
        &["networks outside namespace"],
    );
    assert_allowed(&offload.validation(&cluster, &rules()), &["only OpenShift"]);
}

#[test]
fn a_pool_warns_about_nodes_on_which_it_has_no_effect() {
    let pool = |name: &str, label: Value| {
        TestObject::create(
            PoolConfig,
            name,
            json!({"nodeSelector": {"matchLabels": label}, "rdmaMode": "shared", "maxUnavailable": 1}),
        )
    };
    let mut cluster = world();
    cluster.insert_object(&pool("first", json!({"rack": "a"})).object, NAMESPACE);
    let validated = |name, label| pool(name, label).validation(&cluster, &rules());
    assert_allowed(
        &validated("second", json!({"role": "bm"})),
        &["two pools does not drain, and keeps its RDMA mode: bm-0 (pool first)"],
    );
    assert_no_warnings(&validated("first", json!({"role": "bm"})));
    assert_eq!(
        validated("second", json!({"role": "vm"})).warnings(),
        ["spec.rdmaMode: has no effect in a virtual machine: os-0"]
    );
}

#[test]
fn pasted_json_works_or_the_user_is_told() {
    for (field, text) in [
        (
            "ipam",
            r#"{"type": "host-local", "subnet": "192.0.2.0/24 "}"#,
        ),
        (
            "ipam",
            r#"{"type": "host-local", "ranges": [[{"subnet": "192.0.2.0 /24"}]]}"#,
        ),
        ("ipam", "{\"type\": \"host-local\u{200b}\"}"),
        ("capabilities", "{\"mac\u{a0}\": true}"),
        ("metaPlugins", r#"{"type": "sbr"}, {"type": " tuning"}"#),
    ] {
        for kind in [Network, IbNetwork, OvsNetwork] {
            assert_allowed(
                &network(kind, json!({field: text})),
                &[&format!("spec.{field}: the text")],
            );
        }
    }
    for (field, text) in [
        ("ipam", "{\u{201c}type\u{201d}: \u{201c}dhcp\u{201d}}"),
        ("ipam", r#""ipam": {"type": "dhcp"}"#),
        ("ipam", "{'type': 'dhcp'}"),
        ("metaPlugins", r#"{"type": "sbr"},"#),
    ] {
        assert_denied(
            &network(Network, json!({field: text})),
            &[&format!("spec.{field}")],
        );
    }
    let plugin = r#"{"type": "tuning", "sysctl": {"net.ipv4.ip_local_port_range": "1024 65000"}}"#;
    let working = json!({"ipam": "\r\n{\r\n\t\"type\": \"dhcp\"\r\n}\r\n", "metaPlugins": plugin});
    assert_no_warnings(&network(Network, working));
    assert_no_warnings(&network(
        Network,
        json!({"ipam": "{\u{a0}\"type\": \"dhcp\"}"}),
    ));
}

#[test]
fn an_mtu_that_differs_from_the_policy_drains_after_each_pod() {
    for (policy, mtu, is_warned) in [
        (json!({"mtu": 9000}), json!(1400), true),
        (json!({"mtu": 1500}), json!(9000), true),
        (json!({"mtu": 9000}), json!(9000), false),
        (json!({"mtu": 9000}), json!(0), false),
        (json!({"mtu": 9000}), Value::Null, false),
        (
            json!({"mtu": 9000, "deviceType": "vfio-pci"}),
            json!(1400),
            false,
        ),
        (
            json!({"mtu": 9000, "resourceName": "other"}),
            json!(1400),
            false,
        ),
        (json!({}), json!(1400), false),
    ] {
        let stored = TestObject::create(ResourceKind::NodePolicy, "p", policy_spec("pf", &policy));
        let mut cluster = Cluster::default();
        cluster.insert_object(&stored.object, NAMESPACE);
        let spec = json!({"resourceName": "fast", "bridge": "br", "mtu": mtu});
        let validation = TestObject::create(OvsNetwork, "n", spec).validation(&cluster, &rules());
        if is_warned {
            let expected = format!(
                "MTU {mtu}, and a policy of the resource sets {}",
                policy["mtu"]
            );
            assert_allowed(&validation, &[&expected]);
        } else {
            assert_no_warnings(&validation);
        }
    }
}
