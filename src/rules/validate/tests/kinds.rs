//! Rules for all kinds, and the rules of pools and networks.

use serde_json::{Value, json};

use super::support::{TestObject, assert_allowed, assert_denied, assert_no_warnings, rules, world};
use crate::{
    api::crd,
    rules::{
        model::{Cluster, installation::Installation, pool::Pool},
        validate::ResourceKind,
    },
    settings::ClusterType,
    testing::object,
};

/// Returns a spec that the CRD allows and the webhook denies.
fn invalid_spec(kind: ResourceKind) -> Value {
    match kind {
        ResourceKind::OperatorConfig => json!({"configDaemonEnvVars": {"": "x"}}),
        ResourceKind::NodePolicy => {
            json!({"resourceName": "", "nodeSelector": {}, "numVfs": 0, "nicSelector": {}})
        }
        ResourceKind::PoolConfig => json!({"maxUnavailable": -1}),
        ResourceKind::Network | ResourceKind::IbNetwork | ResourceKind::OvsNetwork => {
            json!({"resourceName": "r", "networkNamespace": "tenant-b"})
        }
    }
}

fn invalid_object(kind: ResourceKind) -> TestObject {
    let object = TestObject::create(kind, "default-x", invalid_spec(kind));
    match kind {
        ResourceKind::Network | ResourceKind::IbNetwork | ResourceKind::OvsNetwork => {
            object.in_namespace("tenant-a")
        }
        _ => object,
    }
}

#[test]
fn kinds_are_found_by_name() {
    for kind in ResourceKind::ALL {
        assert_eq!(ResourceKind::parse(kind.as_str()), Some(kind));
    }
    assert_eq!(ResourceKind::parse("SriovNetworkNodeState"), None);
}

#[test]
fn each_kind_has_the_plural_of_its_crd() {
    let crds = crd::all();
    for kind in ResourceKind::ALL {
        let mut names = crds.iter().map(|crd| &crd["spec"]["names"]);
        let names = names.find(|names| names["kind"] == kind.as_str()).unwrap();
        assert_eq!(names["plural"], kind.plural());
    }
}

#[test]
fn invalid_objects_are_denied_on_create_and_update() {
    for kind in ResourceKind::ALL {
        let mut object = invalid_object(kind);
        assert_denied(&object.validation(&world(), &rules()), &["spec."]);
        let mut old = object.object.clone();
        old["spec"] = json!({});
        object.old = Some(old);
        assert_denied(&object.validation(&world(), &rules()), &["spec."]);
    }
}

#[test]
fn invalid_objects_can_be_relabeled_and_stripped_of_finalizers() {
    for kind in ResourceKind::ALL {
        let mut object = invalid_object(kind);
        object.old = Some(object.object.clone());
        object.object["metadata"]["labels"] = json!({"a": "b"});
        assert_allowed(&object.validation(&world(), &rules()), &[]);

        object.object["spec"]["resourceName"] = "changed".into();
        object.object["metadata"]["deletionTimestamp"] = "2025-01-01T00:00:00Z".into();
        assert_allowed(&object.validation(&world(), &rules()), &[]);
    }
}

#[test]
fn a_spec_that_is_not_an_object_is_denied() {
    for kind in ResourceKind::ALL {
        let object = TestObject::create(kind, "p", json!(5));
        assert_denied(&object.validation(&world(), &rules()), &["spec: "]);
    }
}

#[test]
fn pools_without_effect_cause_a_warning() {
    let with = |spec: Value| {
        TestObject::create(ResourceKind::PoolConfig, "p", spec).validation(&world(), &rules())
    };
    for (suspicious, says) in [
        (
            json!({"maxUnavailable": 0}),
            "spec.maxUnavailable: with 0, no node of the pool drains",
        ),
        (
            json!({"ovsHardwareOffloadConfig": {"name": "master"}}),
            "spec.ovsHardwareOffloadConfig.name: \"master\" has no effect",
        ),
    ] {
        assert_allowed(&with(suspicious), &[says]);
    }
    assert_denied(
        &with(json!({"ovsHardwareOffloadConfig": {"name": "Worker pool"}})),
        &["spec.ovsHardwareOffloadConfig.name: Invalid value: \"Worker pool\""],
    );
    let mut elsewhere = TestObject::create(ResourceKind::PoolConfig, "p", json!({}));
    elsewhere.object["metadata"]["namespace"] = "other".into();
    assert_allowed(
        &elsewhere.validation(&world(), &rules()),
        &["metadata.namespace: pools outside namespace"],
    );
}

fn installed_on(platform: ClusterType) -> Installation {
    Installation {
        cluster_type: Some(platform),
        ..Installation::default()
    }
}

#[test]
fn on_kubernetes_a_named_pool_reboots_the_nodes_without_another_pool() {
    let mut cluster = world();
    cluster.set_installation(installed_on(ClusterType::Kubernetes));
    let named = json!({"ovsHardwareOffloadConfig": {"name": "worker"}, "rdmaMode": "exclusive"});
    let warnings = |cluster: &Cluster, name: &str, spec: &Value| {
        let pool = TestObject::create(ResourceKind::PoolConfig, name, spec.clone());
        format!("{:?}", pool.validation(cluster, &rules()).warnings())
    };
    let said = warnings(&cluster, "named", &named);
    assert!(said.contains("to all nodes without another pool"), "{said}");
    assert!(said.contains("rdmaMode: none -> exclusive"), "{said}");

    // The nodes of a new pool lose the mode, and the named pool then changes nothing for them.
    cluster.set_pool("named", Some(Pool::parse("named", &object(named.clone()))));
    let said = warnings(&cluster, "all", &json!({}));
    assert!(said.contains("rdmaMode: exclusive -> none"), "{said}");
    cluster.set_pool("named", None);
    cluster.set_pool("all", Pool::new("all", &object(json!({}))));
    assert!(!warnings(&cluster, "named", &named).contains("rdmaMode: "));
}

#[test]
fn on_openshift_an_rdma_mode_with_hardware_offload_causes_a_warning() {
    // A virtual machine causes its own warning.
    let mut bare_metal = world();
    bare_metal.remove_state("os-0");
    bare_metal.remove_state("aws-0");
    bare_metal.set_installation(installed_on(ClusterType::OpenShift));
    let with = |spec: Value| {
        TestObject::create(ResourceKind::PoolConfig, "p", spec).validation(&bare_metal, &rules())
    };
    let offload = json!({"name": "worker"});
    for mode in ["shared", "exclusive"] {
        let validation = with(json!({"ovsHardwareOffloadConfig": offload, "rdmaMode": mode}));
        let warning = format!(
            "spec.rdmaMode: \"{mode}\" has no effect together with ovsHardwareOffloadConfig"
        );
        assert_allowed(&validation, &[&warning]);
        assert_eq!(validation.warnings().len(), 1, "no node restarts");
    }
    for effective in [
        json!({"rdmaMode": "exclusive", "maxUnavailable": 1}),
        json!({"ovsHardwareOffloadConfig": offload}),
        // Without a name, there is no hardware offload, and the mode applies.
        json!({"ovsHardwareOffloadConfig": {}, "rdmaMode": "exclusive", "maxUnavailable": 1}),
        json!({"ovsHardwareOffloadConfig": {"name": ""}, "rdmaMode": "exclusive", "maxUnavailable": 1}),
    ] {
        let validation = with(effective);
        assert_allowed(&validation, &[]);
        assert_no_warnings(&validation);
    }
}

#[test]
fn the_entries_for_open_vswitch_are_checked() {
    let mut cluster = world();
    let nic = crate::testing::reported_nic(&json!({"eSwitchMode": "switchdev"}));
    cluster.insert_state(
        "bm-0",
        crate::testing::object(json!({ "interfaces": [nic] })),
    );
    let with = |entries: Value| {
        let spec =
            json!({"maxUnavailable": 1, "ovsHardwareOffloadConfig": { "otherConfig": entries }});
        TestObject::create(ResourceKind::PoolConfig, "p", spec).validation(&cluster, &rules())
    };
    assert_no_warnings(&with(json!({"hw-offload": "true"})));
    let reboot = "1 node may reboot (otherConfig";
    assert_allowed(
        &with(json!({"hw-offload": "true", "max_idle-2": "5 \"s\""})),
        &[reboot],
    );
    assert_allowed(
        &with(json!({"a": "\"b\""})),
        &["hardware offload is off", reboot],
    );
    for (entries, said) in [
        (json!({"a.b": "c"}), r#"otherConfig: Invalid value: "a.b""#),
        (json!({}), "must have an entry"),
        (json!({"a": ""}), "must not be empty"),
        (json!({"a": "\"b"}), "must be a JSON string"),
        (json!({"": "c"}), "a key must consist of"),
        (json!({"a": "it's"}), "otherConfig[a]"),
    ] {
        assert_denied(&with(entries), &[said]);
    }
}

#[test]
fn pools_are_checked() {
    let with = |spec: Value| {
        TestObject::create(ResourceKind::PoolConfig, "p", spec).validation(&world(), &rules())
    };
    for valid in [
        json!({}),
        json!({"maxUnavailable": 5000}),
        json!({"maxUnavailable": "1%"}),
        json!({"maxUnavailable": "100%"}),
        json!({"maxUnavailable": "+5%"}),
        json!({"nodeSelector": {}}),
        json!({"nodeSelector": {"matchLabels": {"a": "b"}, "matchExpressions": [
            {"key": "a", "operator": "In", "values": ["b"]}, {"key": "c", "operator": "DoesNotExist"}]}}),
        json!({"ovsHardwareOffloadConfig": {"name": "worker"}}),
        json!({"ovsHardwareOffloadConfig": {"name": ""}, "maxUnavailable": 1}),
    ] {
        assert_allowed(&with(valid), &[]);
    }
    for invalid in [
        json!(-1),
        json!("3"),
        json!("0%"),
        json!("101%"),
        json!("1.5%"),
        json!("%"),
        json!("-5%"),
        json!(" 5%"),
        json!("5 %"),
        json!("abc"),
        json!(""),
        json!(1.5),
    ] {
        assert_denied(
            &with(json!({"maxUnavailable": invalid})),
            &["spec.maxUnavailable: Invalid value"],
        );
    }
    assert_denied(
        &with(json!({"maxUnavailable": "3"})),
        &["write a number without quotes"],
    );
    let offload = json!({"name": "worker"});
    assert_denied(
        &with(
            json!({"ovsHardwareOffloadConfig": offload, "maxUnavailable": 1, "nodeSelector": {}}),
        ),
        &[
            "spec.maxUnavailable: Forbidden",
            "spec.nodeSelector: Forbidden",
            "ovsHardwareOffloadConfig",
        ],
    );
    for (expression, says) in [
        (
            json!({"key": "a b", "operator": "Exists"}),
            "spec.nodeSelector.matchExpressions[0].key: Invalid value",
        ),
        (
            json!({"key": "a", "operator": "in", "values": ["b"]}),
            "operator: Unsupported value: \"in\": supported values: \"In\"",
        ),
        (
            json!({"key": "a", "operator": "In"}),
            "values: Required value",
        ),
        (
            json!({"key": "a", "operator": "Exists", "values": ["b"]}),
            "values: Forbidden",
        ),
        (
            json!({"key": "a", "operator": "In", "values": ["x y"]}),
            "values[0]: Invalid value",
        ),
    ] {
        assert_denied(
            &with(json!({"nodeSelector": {"matchExpressions": [expression]}})),
            &[says],
        );
    }
    assert_denied(
        &with(json!({"nodeSelector": {"matchLabels": {"a": "-"}}})),
        &["spec.nodeSelector.matchLabels[a]"],
    );
}

#[test]
fn networks_are_checked() {
    for kind in [
        ResourceKind::Network,
        ResourceKind::IbNetwork,
        ResourceKind::OvsNetwork,
    ] {
        let network = |spec: Value| TestObject::create(kind, "n", spec);
        let dotted = TestObject::create(kind, "a.b", json!({"resourceName": "r"}));
        assert_allowed(
            &dotted.validation(&world(), &rules()),
            &["\"a.b\" only in the JSON form"],
        );
        let to = |target: Value| network(json!({"resourceName": "r", "networkNamespace": target}));
        assert_allowed(&to(json!("tenant-a")).validation(&world(), &rules()), &[]);
        assert_allowed(
            &to(json!(""))
                .in_namespace("tenant-a")
                .validation(&world(), &rules()),
            &[],
        );
        assert_allowed(
            &network(json!({"resourceName": "r"}))
                .in_namespace("tenant-a")
                .validation(&world(), &rules()),
            &[],
        );
        assert_denied(
            &to(json!("tenant-a"))
                .in_namespace("tenant-a")
                .validation(&world(), &rules()),
            &[
                "spec.networkNamespace: Forbidden: networkNamespace cannot be set outside namespace \"sriov-network-operator\"",
            ],
        );
        assert_denied(
            &to(json!(5)).validation(&world(), &rules()),
            &["spec.networkNamespace: Invalid value: 5"],
        );
        assert_denied(
            &network(json!({})).validation(&world(), &rules()),
            &["spec.resourceName: Required value"],
        );
        let mut bare = network(json!({}));
        bare.object.as_object_mut().unwrap().remove("spec");
        assert_allowed(&bare.validation(&world(), &rules()), &[]);
    }
    for kind in [
        ResourceKind::Network,
        ResourceKind::IbNetwork,
        ResourceKind::OvsNetwork,
    ] {
        let with = |field: &str, text: &str| {
            let spec = json!({"resourceName": "r", field: text});
            TestObject::create(kind, "n", spec).validation(&world(), &rules())
        };
        assert_allowed(&with("ipam", " {\"type\": \"x\"} "), &[]);
        assert_allowed(
            &with("metaPlugins", "{\"type\":\"a\"}, {\"type\":\"b\"}"),
            &[],
        );
        for (field, text, error) in [
            ("ipam", "{\n", "spec.ipam: Invalid value: \"{\\n\": line"),
            (
                "capabilities",
                "[]",
                "spec.capabilities: Invalid value: \"[]\": line 1, column 1: ",
            ),
            (
                "metaPlugins",
                "{}",
                "spec.metaPlugins: Invalid value: \"{}\": plugin 1 needs a \"type\"",
            ),
            (
                "resourceName",
                "a b",
                "spec.resourceName: Invalid value: \"a b\": ",
            ),
            (
                "networkNamespace",
                "a/b",
                "spec.networkNamespace: Invalid value: \"a/b\": ",
            ),
        ] {
            assert_denied(&with(field, text), &[error]);
        }
    }
    let mtu = |mtu: i64| {
        TestObject::create(
            ResourceKind::OvsNetwork,
            "n",
            json!({"resourceName": "r", "mtu": mtu}),
        )
        .validation(&world(), &rules())
    };
    assert_allowed(&mtu(0), &[]);
    assert_denied(
        &mtu(-1),
        &["spec.mtu: Invalid value: -1: must not be negative"],
    );
}

#[test]
fn a_pool_needs_valid_annotations_for_its_drains() {
    let pool = |annotations: Value| {
        let mut pool = TestObject::create(ResourceKind::PoolConfig, "p", json!({}));
        pool.object["metadata"]["annotations"] = annotations;
        pool
    };
    let timeout = "sriovnetwork.openshift.io/drain-timeout";
    let valid = pool(json!({timeout: "30m", "other": "x"}));
    assert_allowed(&valid.validation(&world(), &rules()), &[]);
    let mut invalid = pool(json!({timeout: "30"}));
    let says = "metadata.annotations[sriovnetwork.openshift.io/drain-timeout]: Invalid value: \"30\": must be a duration";
    assert_denied(&invalid.validation(&world(), &rules()), &[says]);
    // A stored object can have invalid annotations, and only a change of them matters.
    invalid.old = Some(invalid.object.clone());
    assert_allowed(&invalid.validation(&world(), &rules()), &[]);
    invalid.old = Some(valid.object);
    assert_denied(&invalid.validation(&world(), &rules()), &[says]);
}
