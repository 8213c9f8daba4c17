//! The selected nodes and NICs must exist and support the settings of a policy.

use serde_json::{Value, json};

use super::{add_node, new_policy, replace_fields, validated, validated_in};
use crate::{
    rules::{
        model::{Cluster, ClusterView},
        validate::{
            ResourceKind, claims,
            node_policy::ParsedPolicy,
            tests::support::{
                TestObject, assert_allowed, assert_denied, assert_no_warnings, rules, world,
            },
        },
    },
    testing::reported_nic,
};

#[test]
fn an_error_explains_why_no_node_is_selected() {
    for (selector, says) in [
        (
            json!({"role": "nope"}),
            r#"spec.nodeSelector: Invalid value: {"role":"nope"}: no node has the label role=nope; existing values are "bm", "cp", "ec2", and 2 more"#,
        ),
        (json!({"nope": "x"}), "no node has the label \"nope\""),
        (
            json!({"role": "vm", "rack": "a"}),
            "no node has all of these labels",
        ),
        (
            json!({"role": "bm", "rack": "z"}),
            "no node has the label rack=z; existing values are \"a\", \"b\"",
        ),
    ] {
        assert_denied(&validated(json!({"nodeSelector": selector})), &[says]);
    }
    let nothing = Cluster::default();
    assert_denied(
        &validated_in(
            &nothing,
            json!({"nodeSelector": {}, "nicSelector": {"pfNames": ["e"]}}),
        ),
        &["spec.nodeSelector: Invalid value: {}: the cluster has no nodes"],
    );
}

#[test]
fn an_error_explains_why_no_nic_is_selected() {
    for (nodes, nics, says) in [
        (
            json!({"rack": "a"}),
            json!({"pfNames": ["ens9f0"]}),
            r#"spec.nicSelector.pfNames[0]: Invalid value: "ens9f0": no selected node has this NIC; node bm-0 has eno1, ens1f0 (enp24s0f0, lan-a), ens1f1, ens2f0 (enp59s0f0np0), ens2f1"#,
        ),
        (
            json!({"rack": "a"}),
            json!({"rootDevices": ["3b:00.1"]}),
            "spec.nicSelector.rootDevices[0]: Invalid value: \"3b:00.1\": no selected node has this NIC; node bm-0 has 0000:01:00.0 (eno1), 0000:18:00.0 (ens1f0)",
        ),
        (
            json!({"rack": "a"}),
            json!({"pfNames": ["eno1"]}),
            "spec.nicSelector.pfNames[0]: Invalid value: \"eno1\": node bm-0, interface eno1 has the ids 14e4 16ff, which are not a PF in the ConfigMap supported-nic-ids",
        ),
        (
            json!({"rack": "a"}),
            json!({"vendor": "15b3", "pfNames": ["ens1f0"]}),
            "node bm-0, interface ens1f0 has vendor 8086",
        ),
        (
            json!({"rack": "a"}),
            json!({"deviceID": "1572", "pfNames": ["ens1f0"]}),
            "node bm-0, interface ens1f0 has deviceID 158b",
        ),
        (
            json!({"rack": "a"}),
            json!({"rootDevices": ["0000:18:00.0"], "pfNames": ["ens2f0"]}),
            "node bm-0, interface ens2f0 has PCI address 0000:3b:00.0, which is not in rootDevices",
        ),
        (
            json!({"rack": "a"}),
            json!({"deviceID": "1572"}),
            r#"spec.nicSelector: Invalid value: {"deviceID":"1572"}: no NIC of the selected nodes has these ids; node bm-0 has 14e4 16ff (eno1)"#,
        ),
        (
            json!({"rack": "a"}),
            json!({"vendor": "14e4"}),
            "interface eno1 has the ids 14e4 16ff, which are not a PF",
        ),
        (
            json!({"role": "vm"}),
            json!({"pfNames": ["ens4"]}),
            "on virtual machines, select NICs by netFilter",
        ),
        (
            json!({"role": "vm"}),
            json!({"netFilter": "openstack/NetworkID:other"}),
            "spec.nicSelector.netFilter: Invalid value: \"openstack/NetworkID:other\": no NIC of the selected nodes has this network; node os-0, interface ens4 has openstack/NetworkID:1111",
        ),
        (
            json!({"rack": "a"}),
            json!({"netFilter": "aws/NetworkID:subnet-0abc"}),
            "no NIC of the selected nodes has a network",
        ),
        (
            json!({"role": "nostate"}),
            json!({"pfNames": ["ens1f0"]}),
            "spec.nodeSelector: Invalid value: {\"role\":\"nostate\"}: no selected node has a SriovNetworkNodeState",
        ),
    ] {
        let validation =
            validated(json!({"nodeSelector": nodes, "nicSelector": nics, "numVfs": 1}));
        assert_denied(&validation, &[says]);
        assert_eq!(
            validation.errors().len(),
            1,
            "{}",
            validation.status_message()
        );
    }
}

#[test]
fn a_policy_that_matches_one_nic_is_allowed_with_a_warning_about_missing_names() {
    let everywhere = validated(json!({"nodeSelector": {}}));
    assert_allowed(
        &everywhere,
        &[
            "spec.nicSelector.pfNames[0]: \"ens1f0\" exists on 2 of 5 selected nodes; it is missing on aws-0, cp-0, os-0",
        ],
    );
    let half = validated(json!({"nicSelector": {"pfNames": ["typo0", "ens1f0"]}}));
    assert_allowed(
        &half,
        &[
            "spec.nicSelector.pfNames[0]: \"typo0\" exists on 0 of 1 selected nodes; it is missing on bm-0",
        ],
    );
    let root = validated(json!({"nicSelector": {"rootDevices": ["0000:18:00.0", "0000:ff:00.0"]}}));
    assert_allowed(
        &root,
        &["spec.nicSelector.rootDevices[1]: \"0000:ff:00.0\" exists on 0 of 1 selected nodes"],
    );
    let fits = validated(json!({"nicSelector": {"pfNames": ["lan-a"]}}));
    assert_allowed(&fits, &[]);
    assert_no_warnings(&fits);
}

#[test]
fn nodes_without_reported_nics_are_no_reason_for_a_denial() {
    let new_pool = |interfaces: &[Option<Value>]| {
        let mut cluster = world();
        for (i, interfaces) in interfaces.iter().enumerate() {
            add_node(&mut cluster, &format!("new-{i}"), interfaces.clone());
        }
        validated_in(&cluster, json!({"nodeSelector": {"pool": "new"}}))
    };
    let fits = || Some(json!([reported_nic(&json!({}))]));
    let other = || Some(json!([reported_nic(&json!({"name": "eth0"}))]));
    let silent = || Some(json!([]));
    let stateless = || None;

    let waiting =
        "the policy was not checked for nodes that have not reported their NICs yet: new-0";
    assert_allowed(&new_pool(&[silent()]), &[waiting]);
    assert_allowed(&new_pool(&[silent(), other()]), &[waiting]);
    assert_allowed(&new_pool(&[silent(), stateless()]), &[waiting]);
    assert_allowed(&new_pool(&[silent(), fits()]), &[waiting]);
    assert_allowed(&new_pool(&[fits(), stateless()]), &[]);
    assert_allowed(&new_pool(&[fits(), other()]), &["missing on new-1"]);
    assert_denied(
        &new_pool(&[other(), stateless()]),
        &["spec.nicSelector.pfNames[0]", "node new-0 has eth0"],
    );
    assert_denied(&new_pool(&[other()]), &["spec.nicSelector.pfNames[0]"]);
    assert_denied(
        &new_pool(&[stateless()]),
        &["spec.nodeSelector", "SriovNetworkNodeState"],
    );
    assert_denied(
        &new_pool(&[]),
        &["spec.nodeSelector", "no node has the label \"pool\""],
    );
    let five = new_pool(&[silent(), silent(), silent(), silent(), silent()]);
    assert_allowed(&five, &["yet: new-0, new-1, new-2, and 2 more"]);
}

#[test]
fn num_vfs_is_limited_by_the_nic() {
    let on = |rack: &str, pf: &str, num_vfs: u32| {
        validated(
            json!({"nodeSelector": {"rack": rack}, "nicSelector": {"pfNames": [pf]}, "numVfs": num_vfs}),
        )
    };
    assert_allowed(&on("a", "ens1f0", 64), &[]);
    assert_allowed(&on("b", "ens4f0", 8), &[]);
    assert_allowed(&on("b", "ens2f0", 128), &[]);
    for (rack, pf, num_vfs, says) in [
        (
            "a",
            "ens1f0",
            65,
            "spec.numVfs: Invalid value: 65: node bm-0, interface ens1f0 supports 64 VFs",
        ),
        (
            "b",
            "ens4f0",
            9,
            "spec.numVfs: Invalid value: 9: node bm-1, interface ens4f0 supports 8 VFs",
        ),
        (
            "b",
            "ens2f0",
            129,
            "spec.numVfs: Invalid value: 129: node bm-1, interface ens2f0 supports 128 VFs",
        ),
    ] {
        assert_denied(&on(rack, pf, num_vfs), &[says]);
    }
    let two_nodes = validated(json!({"nodeSelector": {"role": "bm"}, "numVfs": 100}));
    assert_denied(
        &two_nodes,
        &[
            "spec.numVfs: Invalid value: 100: node bm-0, interface ens1f0 supports 64 VFs; node bm-1, interface ens1f0 supports 16 VFs",
        ],
    );
}

#[test]
fn an_error_names_three_nodes_and_counts_the_others() {
    let mut cluster = world();
    for i in 0..40 {
        let nic = json!([reported_nic(&json!({"totalvfs": 2}))]);
        add_node(&mut cluster, &format!("new-{i:02}"), Some(nic));
    }
    let validation = validated_in(&cluster, json!({"nodeSelector": {"pool": "new"}}));
    assert_denied(
        &validation,
        &[
            "4: node new-00, interface ens1f0 supports 2 VFs; node new-01, interface ens1f0 supports 2 VFs; node new-02, interface ens1f0 supports 2 VFs; and 37 more",
        ],
    );
    assert_eq!(validation.causes().len(), 1);
}

#[test]
fn an_externally_managed_nic_must_already_have_the_settings() {
    let ext = |change: Value| {
        let whole = json!({"nodeSelector": {"rack": "b"}, "nicSelector": {"pfNames": ["ens2f0"]}, "numVfs": 2, "externallyManaged": true});
        validated(replace_fields(whole, change))
    };
    for valid in [
        json!({}),
        json!({"numVfs": 1}),
        json!({"mtu": 1500}),
        json!({"mtu": 1400}),
        json!({"linkType": "eth"}),
    ] {
        assert_allowed(&ext(valid), &[]);
    }
    for (change, says) in [
        (
            json!({"mtu": 1501}),
            "spec.mtu: Invalid value: 1501: an externally managed PF must already have at least this MTU: node bm-1, interface ens2f0 has 1500",
        ),
        (
            json!({"linkType": "IB"}),
            "spec.linkType: Invalid value: \"IB\": an externally managed PF must already have this link type: node bm-1, interface ens2f0 has \"ETH\"",
        ),
    ] {
        assert_denied(&ext(change), &[says]);
    }
    assert_allowed(
        &ext(json!({"numVfs": 3})),
        &[
            "spec.numVfs: the operator uses the VFs of externally managed PFs as soon as they exist: node bm-1, interface ens2f0 has 2 of 3",
        ],
    );
    assert_allowed(
        &validated(
            json!({"nodeSelector": {"rack": "b"}, "nicSelector": {"pfNames": ["ens2f0"]}, "mtu": 9000, "linkType": "IB"}),
        ),
        &[],
    );
}

#[test]
fn a_net_filter_excludes_vdpa_with_one_error() {
    let nics = json!({"netFilter": "aws/NetworkID:subnet-0abc"});
    let spec = json!({"nodeSelector": {"role": "ec2"}, "numVfs": 1, "nicSelector": nics, "vdpaType": "virtio"});
    let validation = validated(spec);
    assert_denied(&validation, &["spec.vdpaType: Forbidden"]);
    assert!(!validation.has_error_at("spec.eSwitchMode"));
}

#[test]
fn a_net_filter_selects_nics_of_virtual_machines() {
    let vm = |role: &str, filter: &str| {
        validated(
            json!({"nodeSelector": {"role": role}, "numVfs": 1, "nicSelector": {"netFilter": filter}}),
        )
    };
    let id = "11111111-2222-3333-4444-555555555555";
    for valid in [
        format!("openstack/NetworkID:{id}"),
        format!("openstack/NetworkID : {id}"),
        format!("  openstack/NetworkID:  {id} "),
    ] {
        assert_allowed(&vm("vm", &valid), &[]);
    }
    assert_allowed(&vm("ec2", "aws/NetworkID:subnet-0abc"), &[]);
    for invalid in [
        format!("OpenStack/NetworkID:{id}"),
        format!("openstack/networkid:{id}"),
        format!("gcp/NetworkID:{id}"),
        "openstack/NetworkID:".into(),
        "openstack/NetworkID: a b".into(),
        "openstack /NetworkID:a".into(),
        id.to_owned(),
    ] {
        assert_denied(
            &vm("vm", &invalid),
            &[
                "spec.nicSelector.netFilter",
                "must be openstack/NetworkID:<id>",
            ],
        );
    }
    let mut moved = world();
    moved.insert_node("os-0", [("role", "vm")], "vsphere://1");
    let object = json!({"nodeSelector": {"role": "vm"}, "numVfs": 1, "nicSelector": {"netFilter": format!("openstack/NetworkID:{id}")}});
    assert_denied(
        &validated_in(&moved, object.clone()),
        &["providerID \"vsphere://1\" of the node does not contain openstack"],
    );
    moved.insert_node("os-0", [("role", "vm")], "OpenStack://1");
    assert_allowed(&validated_in(&moved, object), &[]);
}

#[test]
fn claims_contain_the_supported_nics_of_the_selected_nodes() {
    let cluster = world();
    let taken = |change: Value| {
        let object = new_policy(change).object;
        let policy = ParsedPolicy::new(&serde_json::from_value(object).unwrap()).unwrap();
        serde_json::to_value(claims(&policy, ClusterView::from(&cluster), &rules())).unwrap()
    };
    assert_eq!(
        taken(
            json!({"nodeSelector": {"role": "bm"}, "nicSelector": {"pfNames": ["lan-a#2-3", "ens1f0#0-1", "eno1"]}})
        ),
        json!([
            {"node": "bm-0", "interface": "ens1f0", "pciAddress": "0000:18:00.0", "vfs": ["0-1", "2-3"], "named": true},
            {"node": "bm-1", "interface": "ens1f0", "pciAddress": "0000:18:00.0", "vfs": ["0-1"], "named": true},
        ])
    );
    assert_eq!(
        taken(json!({"nicSelector": {"vendor": "15b3"}})),
        json!([
            {"node": "bm-0", "interface": "ens2f0", "pciAddress": "0000:3b:00.0", "vfs": ["0-3"], "named": false},
            {"node": "bm-0", "interface": "ens2f1", "pciAddress": "0000:3b:00.1", "vfs": ["0-3"], "named": false},
        ])
    );
    assert_eq!(
        taken(json!({"nicSelector": {"pfNames": ["eno1"]}})),
        json!([]),
        "not supported"
    );
}

#[test]
fn an_unchanged_policy_is_allowed_after_its_nic_has_disappeared() {
    let stored = super::spec(json!({"nicSelector": {"pfNames": ["gone0"]}}));
    let mut touched = stored.clone();
    touched["priority"] = 0.into();
    let update = |new: &Value| {
        TestObject::update(ResourceKind::NodePolicy, "p", stored.clone(), new.clone())
            .validation(&world(), &rules())
    };
    assert_allowed(&update(&stored), &[]);
    assert_allowed(&update(&touched), &[]);
    touched["priority"] = 99.into();
    assert_denied(&update(&touched), &["gone0"]);
}

#[test]
fn the_names_of_two_server_models_need_no_warning() {
    let add = |cluster: &mut _, node, name: &str, address: &str| {
        let nic = crate::testing::reported_nic(&json!({"name": name, "pciAddress": address}));
        add_node(cluster, node, Some(json!([nic])));
    };
    let warnings = |cluster: &_, nics: &serde_json::Value| {
        let change = json!({"nodeSelector": {"pool": "new"}, "nicSelector": nics});
        let validation = validated_in(cluster, change);
        assert!(validation.is_allowed(), "{validation:?}");
        validation.warnings()
    };
    let mut cluster = world();
    add(&mut cluster, "a", "ens3", "0000:03:00.0");
    add(&mut cluster, "b", "ens4", "0000:04:00.0");
    add(&mut cluster, "c", "ens3", "0000:03:00.0");
    let names = json!({"pfNames": ["ens3", "ens4"]});
    let addresses = json!({"rootDevices": ["0000:03:00.0", "0000:04:00.0"]});
    assert_eq!(warnings(&cluster, &names), [""; 0]);
    assert_eq!(warnings(&cluster, &addresses), [""; 0]);

    let typo = warnings(&cluster, &json!({"pfNames": ["ens3", "ens4", "esn5"]}));
    assert!(matches!(&typo[..], [only] if only.contains("\"esn5\" exists on 0")));
    add(&mut cluster, "d", "ens5", "0000:05:00.0");
    assert!(warnings(&cluster, &names)[0].ends_with("missing on b, d"));
}

#[test]
fn a_pci_address_that_no_node_can_report_gets_one_warning() {
    let corrected = "as \"0000:3b:00.0\"";
    for (address, said) in [
        ("3b:00.0", corrected),
        ("0000:3B:00.0", corrected),
        ("00000000:3b:00.0", corrected),
        ("0000:3b:00:0", corrected),
        ("0000:3b:00.0 ", corrected),
        ("0000:3b:00.0#0-3", "only pfNames"),
        ("0000:3b:00", "in the form"),
        ("ens2f0", "in the form"),
        ("10000:3b:00.0", "exists on 0"),
    ] {
        let found = validated(json!({"nicSelector": {"rootDevices": ["0000:18:00.0", address]}}));
        assert_allowed(&found, &[said]);
        let warnings = found.warnings().concat();
        assert_eq!(warnings.matches("rootDevices").count(), 1, "{warnings}");
    }
    let as_name = validated(json!({"nicSelector": {"pfNames": ["ens1f0", "0000:3b:00.0"]}}));
    assert_allowed(&as_name, &["belongs in rootDevices"]);
}
