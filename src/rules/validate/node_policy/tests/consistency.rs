//! The fields of a policy must fit together.

use serde_json::{Value, json};

use super::{new_policy, replace_fields, validated, validated_in_dev_mode};
use crate::rules::{
    model::ParsedPolicy,
    validate::{
        ResourceKind, default_node_policy,
        tests::support::{TestObject, assert_allowed, assert_denied, rules, world},
    },
};

#[test]
fn resource_names_are_checked() {
    let longest = "a".repeat(55);
    for valid in ["a", "9", "AbC", "a_b", "a-b", "a__b", &longest] {
        assert_allowed(&validated(json!({"resourceName": valid})), &[]);
    }
    for (invalid, says) in [
        ("", "spec.resourceName: Required value"),
        ("_a", "spec.resourceName: Invalid value: \"_a\""),
        ("a_", "spec.resourceName: Invalid value"),
        ("-a", "spec.resourceName: Invalid value"),
        ("a.b", "letters, digits, '-' and '_'"),
        ("a/b", "spec.resourceName: Invalid value"),
        ("a b", "spec.resourceName: Invalid value"),
        ("a\nb", r#"Invalid value: "a\nb""#),
        ("réseau", "spec.resourceName: Invalid value"),
        (
            &"a".repeat(64),
            "spec.resourceName: Too long: may not be more than 63 bytes",
        ),
        (&"é".repeat(40), "spec.resourceName: Too long"),
    ] {
        assert_denied(&validated(json!({"resourceName": invalid})), &[says]);
    }
}

#[test]
fn node_selectors_must_contain_valid_labels() {
    for (selector, says) in [
        (
            json!({"a b": "c"}),
            "spec.nodeSelector[a b]: Invalid value: \"a b\": a label key",
        ),
        (
            json!({"a": "x y"}),
            "spec.nodeSelector[a]: Invalid value: \"x y\": a label value",
        ),
        (json!({"": "x"}), "spec.nodeSelector[\"\"]: Invalid value"),
        (json!({"A.b/c": "x"}), "in lower case"),
    ] {
        let validation = validated(json!({"nodeSelector": selector}));
        assert_denied(&validation, &[says]);
        assert_eq!(
            validation.errors().len(),
            1,
            "one error for an invalid label"
        );
    }
}

#[test]
fn a_nic_selector_must_not_be_empty() {
    for empty in [
        json!({}),
        json!({"vendor": "", "deviceID": "", "netFilter": ""}),
        json!({"pfNames": [], "rootDevices": []}),
    ] {
        let validation = validated(json!({"nicSelector": empty}));
        assert_denied(
            &validation,
            &["spec.nicSelector: Required value: at least one of vendor"],
        );
        assert_eq!(validation.errors().len(), 1);
    }
}

#[test]
fn ids_must_be_supported_and_the_error_suggests_an_id() {
    for (selector, says) in [
        (
            json!({"vendor": "15B3"}),
            r#"spec.nicSelector.vendor: Invalid value: "15B3": must be in lower case and without 0x: "15b3""#,
        ),
        (json!({"vendor": "0x8086"}), r#"without 0x: "8086""#),
        (json!({"vendor": "intel"}), "must be a PCI id"),
        (
            json!({"vendor": "dead"}),
            r#"spec.nicSelector.vendor: Invalid value: "dead": the ConfigMap supported-nic-ids does not list this vendor; the list contains 14e4, 15b3"#,
        ),
        (
            json!({"vendor": "15b3", "deviceID": "158b"}),
            "spec.nicSelector.deviceID: Invalid value: \"158b\": the ConfigMap supported-nic-ids does not list this PF of vendor 15b3; the list contains 1013, 1017",
        ),
        (
            json!({"deviceID": "ffff"}),
            "the ConfigMap supported-nic-ids does not list this PF;",
        ),
        (json!({"deviceID": "158B"}), r#"without 0x: "158b""#),
        (
            json!({"vendor": "15b3", "deviceID": "1018"}),
            "1018 is the VF of 1017",
        ),
    ] {
        let validation = validated(json!({"nicSelector": selector}));
        assert_denied(&validation, &[says]);
        assert_eq!(
            validation.errors().len(),
            1,
            "{}",
            validation.status_message()
        );
    }
    let both = validated(json!({"nicSelector": {"vendor": "dead", "deviceID": "ffff"}}));
    assert_denied(
        &both,
        &["spec.nicSelector.vendor", "spec.nicSelector.deviceID"],
    );
}

#[test]
fn development_mode_allows_unsupported_nics_but_no_invalid_ids() {
    assert_allowed(
        &validated_in_dev_mode(json!({"nicSelector": {"pfNames": ["eno1"]}})),
        &[],
    );
    assert_allowed(
        &validated_in_dev_mode(json!({"nicSelector": {"vendor": "14e4", "deviceID": "16ff"}})),
        &[],
    );
    assert_denied(
        &validated(json!({"nicSelector": {"vendor": "14e4", "deviceID": "16ff"}})),
        &["spec.nicSelector.deviceID"],
    );
    assert_denied(
        &validated_in_dev_mode(json!({"nicSelector": {"vendor": "15B3"}})),
        &["lower case"],
    );
}

#[test]
fn without_a_list_no_nic_is_supported() {
    let mut cluster = world();
    cluster.set_nic_ids(crate::rules::model::supported_nics::NicIds::default());
    let validation = super::validated_in(&cluster, json!({"nicSelector": {"vendor": "8086"}}));
    assert_denied(&validation, &["this vendor; the list is empty"]);
}

#[test]
fn ranges_are_checked() {
    for valid in ["ens1f0#0-3", "ens1f0#3-3", "ens1f0#00-03", "lan-a#0-1"] {
        assert_allowed(
            &validated(json!({"nicSelector": {"pfNames": [valid]}})),
            &[],
        );
    }
    for (invalid, says) in [
        (
            "ens1f0#0-4",
            "the last VF must be at most 3, because numVfs is 4",
        ),
        ("ens1f0#4-9", "the last VF must be at most 3"),
        ("ens1f0#2-1", "last VF 1 is before its first 2"),
        ("ens1f0#1", "for one VF write ens1f0#1-1"),
        ("ens1f0#", "such as ens1f0#0-3"),
        ("ens1f0#0-1#2-3", "more than one '#'"),
        ("#0-1", "names no PF"),
        ("", "names no PF"),
    ] {
        let validation = validated(json!({"nicSelector": {"pfNames": [invalid]}}));
        assert_denied(
            &validation,
            &["spec.nicSelector.pfNames[0]: Invalid value", says],
        );
        assert_eq!(
            validation.errors().len(),
            1,
            "{}",
            validation.status_message()
        );
    }
    let second = validated(json!({"nicSelector": {"pfNames": ["ens1f0", "#0-1", "ens1f1#9-9"]}}));
    assert_denied(
        &second,
        &["spec.nicSelector.pfNames[1]", "spec.nicSelector.pfNames[2]"],
    );
}

#[test]
fn ranges_of_one_name_must_not_overlap() {
    for (pf_names, says) in [
        (
            json!(["ens1f0#0-1", "ens1f0#1-3"]),
            "pfNames[1]: Invalid value: \"ens1f0#1-3\": VFs 1-3 overlap VFs 0-1 of spec.nicSelector.pfNames[0]",
        ),
        (json!(["ens1f0", "ens1f0"]), "overlap"),
        (json!(["ens1f0#0-0", "ens1f0"]), "overlap"),
    ] {
        assert_denied(
            &validated(json!({"nicSelector": {"pfNames": pf_names}})),
            &[says],
        );
    }
    let twice = json!({"rootDevices": ["0000:18:00.0", "0000:18:00.0"]});
    assert_denied(
        &validated(json!({"nicSelector": twice})),
        &["spec.nicSelector.rootDevices[1]"],
    );
    let filter_twice =
        json!({"rootDevices": ["0000:18:00.0", "0000:18:00.0"], "pfNames": ["ens1f0"]});
    assert_allowed(&validated(json!({"nicSelector": filter_twice})), &[]);
    assert_allowed(
        &validated(json!({"nicSelector": {"pfNames": ["ens1f0#0-1", "ens1f0#2-3"]}})),
        &[],
    );
}

#[test]
fn a_net_filter_excludes_other_criteria() {
    const NETWORK: &str = "openstack/NetworkID:11111111-2222-3333-4444-555555555555";
    let vm = |change: Value| {
        let whole = json!({"nodeSelector": {"role": "vm"}, "numVfs": 1, "nicSelector": {}});
        let mut whole = replace_fields(whole, change);
        whole["nicSelector"]["netFilter"] = NETWORK.into();
        validated(whole)
    };
    assert_allowed(&vm(json!({})), &[]);
    assert_allowed(&vm(json!({"linkType": "ETH"})), &[]);
    for (change, field) in [
        (
            json!({"nicSelector": {"vendor": "15b3"}}),
            "spec.nicSelector.vendor: Forbidden",
        ),
        (
            json!({"nicSelector": {"deviceID": "1017"}}),
            "spec.nicSelector.deviceID: Forbidden",
        ),
        (
            json!({"nicSelector": {"pfNames": ["ens4"]}}),
            "spec.nicSelector.pfNames: Forbidden",
        ),
        (
            json!({"nicSelector": {"rootDevices": ["0000:00:05.0"]}}),
            "spec.nicSelector.rootDevices: Forbidden",
        ),
        (
            json!({"eSwitchMode": "legacy"}),
            "spec.eSwitchMode: Forbidden",
        ),
        (
            json!({"eSwitchMode": "switchdev", "bridge": {"ovs": {}}}),
            "spec.bridge.ovs: Forbidden",
        ),
        (
            json!({"linkType": "ib"}),
            "spec.linkType: Invalid value: \"ib\"",
        ),
    ] {
        assert_denied(&vm(change), &[field, "together with netFilter"]);
    }
}

#[test]
fn modes_must_fit_together() {
    for change in [
        json!({"deviceType": "vfio-pci"}),
        json!({"deviceType": "vfio-pci", "isRdma": false}),
        json!({"deviceType": "netdevice", "isRdma": true}),
        json!({"isRdma": true}),
        json!({"eSwitchMode": "switchdev", "linkType": "eth"}),
        json!({"eSwitchMode": "switchdev", "bridge": {"ovs": {}}}),
        json!({"eSwitchMode": "legacy", "linkType": "IB", "nodeSelector": {"rack": "b"}, "nicSelector": {"pfNames": ["ens2f0"]}}),
        json!({"bridge": {}}),
    ] {
        assert_allowed(&validated(change), &[]);
    }
    for (change, says) in [
        (
            json!({"deviceType": "vfio-pci", "isRdma": true}),
            "spec.isRdma: Invalid value: true",
        ),
        (
            json!({"eSwitchMode": "switchdev", "linkType": "IB"}),
            "spec.linkType: Invalid value: \"IB\"",
        ),
        (
            json!({"bridge": {"ovs": {}}}),
            "spec.eSwitchMode: Invalid value: \"legacy\": must be switchdev with bridge.ovs",
        ),
        (
            json!({"bridge": {"ovs": {}}, "eSwitchMode": "switchdev", "externallyManaged": true}),
            "spec.bridge.ovs: Forbidden",
        ),
    ] {
        assert_denied(&validated(change), &[says]);
    }
}

#[test]
fn a_net_filter_and_a_bridge_do_not_get_contradictory_errors() {
    let validation = validated(json!({
        "nicSelector": {"netFilter": "openstack/NetworkID:a"},
        "bridge": {"ovs": {}},
    }));
    assert_denied(&validation, &["spec.bridge.ovs: Forbidden"]);
    assert!(!validation.has_error_at("spec.eSwitchMode"));
}

#[test]
fn vdpa_needs_netdevice_switchdev_and_mellanox() {
    let vdpa = |change: Value| {
        let whole = json!({"nodeSelector": {"rack": "b"}, "nicSelector": {"pfNames": ["ens2f0"]}, "vdpaType": "vhost", "eSwitchMode": "switchdev"});
        validated(replace_fields(whole, change))
    };
    assert_allowed(&vdpa(json!({})), &[]);
    assert_allowed(
        &vdpa(json!({"vdpaType": "virtio", "deviceType": "netdevice"})),
        &[],
    );
    for (change, says) in [
        (
            json!({"eSwitchMode": null}),
            "spec.eSwitchMode: Invalid value: \"legacy\": must be switchdev with vdpaType vhost",
        ),
        (
            json!({"eSwitchMode": "legacy"}),
            "spec.eSwitchMode: Invalid value",
        ),
        (
            json!({"deviceType": "vfio-pci"}),
            "spec.deviceType: Invalid value: \"vfio-pci\": must be netdevice with vdpaType vhost",
        ),
        (
            json!({"nicSelector": {"pfNames": ["ens1f0"]}}),
            "spec.vdpaType: Invalid value: \"vhost\": vDPA needs Mellanox NICs (vendor 15b3): node bm-1, interface ens1f0 has vendor 8086",
        ),
    ] {
        assert_denied(&vdpa(change), &[says]);
    }
}

#[test]
fn a_policy_needs_at_least_one_virtual_function() {
    let validation = validated(json!({"numVfs": 0, "nicSelector": {"pfNames": ["ens1f0#0-3"]}}));
    assert_denied(
        &validation,
        &[
            "spec.numVfs: Invalid value: 0: must be at least 1; to remove the virtual functions, delete the policy",
        ],
    );
    assert_eq!(validation.errors().len(), 1);
}

#[test]
fn all_errors_are_reported_together() {
    let validation = validated(json!({
        "resourceName": "a.b",
        "numVfs": 65,
        "nicSelector": {"pfNames": ["ens1f0#0-99", "ens1f1"]},
        "deviceType": "vfio-pci",
        "isRdma": true,
        "bridge": {"ovs": {}},
    }));
    let fields: Vec<&str> = validation
        .errors()
        .iter()
        .map(crate::base::field_error::FieldError::field)
        .collect();
    assert_eq!(
        fields,
        [
            "spec.resourceName",
            "spec.nicSelector.pfNames[0]",
            "spec.isRdma",
            "spec.eSwitchMode",
            "spec.numVfs",
            "spec.nicSelector.pfNames[1]",
        ]
    );
}

#[test]
fn the_default_priority_is_99_with_the_webhook_and_0_without_it() {
    let object = new_policy(json!({}));
    let stored = |object: &Value| {
        let policy = serde_json::from_value(object.clone()).unwrap();
        ParsedPolicy::new(&policy).unwrap().priority()
    };
    assert_eq!(stored(&object.object), 0);
    let patch = default_node_policy(&object.subject()).unwrap();
    let patch: json_patch::Patch = serde_json::from_slice(&patch).unwrap();
    let mut admitted = object.object;
    json_patch::patch(&mut admitted, &patch).unwrap();
    assert_eq!(stored(&admitted), 99);
    for priority in [0, 7, 99] {
        assert_eq!(
            stored(&new_policy(json!({"priority": priority})).object),
            priority
        );
    }
}

#[test]
fn policies_that_have_no_effect() {
    let bad = json!({"resourceName": "", "nodeSelector": {}, "numVfs": 0, "nicSelector": {}});
    let default = TestObject::create(ResourceKind::NodePolicy, "default", bad);
    assert_allowed(&default.validation(&world(), &rules()), &[]);
    assert_denied(
        &default
            .in_namespace("tenant-a")
            .validation(&world(), &rules()),
        &["spec.numVfs"],
    );
    let elsewhere = new_policy(json!({})).in_namespace("tenant-a");
    let validation = elsewhere.validation(&world(), &rules());
    assert_allowed(
        &validation,
        &["policies outside namespace \"sriov-network-operator\" have no effect"],
    );
    assert!(
        validation.admitted().is_none(),
        "it claims no virtual functions"
    );
}

#[test]
fn the_number_of_names_and_addresses_is_limited() {
    for field in ["pfNames", "rootDevices"] {
        let validation = validated(json!({"nicSelector": {field: vec!["ens1f0"; 257]}}));
        let message = validation.status_message();
        let error =
            format!("spec.nicSelector.{field}: Invalid value: 257: must have at most 256 entries");
        assert!(message.contains(&error), "{message}");
    }
}
