//! Tests the resources that device plugins offer.

use serde_json::{Value, json};

use super::{
    super::plugin::{PluginFormat, format_config},
    *,
};

fn offered_on(node: &str, policies: &[Value]) -> Vec<Value> {
    let plan = planned_on(&world(), node, policies, false);
    let text = format_config(&plan.resources.unwrap(), PluginFormat::Full);
    let config: Value = serde_json::from_str(&text).unwrap();
    config["resourceList"]
        .as_array()
        .cloned()
        .unwrap_or_default()
}

fn offered(policies: &[Value]) -> Vec<Value> {
    offered_on("bm-0", policies)
}

/// Returns the selectors of a resource without the fields that are always the same.
fn selectors(resource: &Value) -> Value {
    let mut selectors = resource["selectors"].clone();
    let fields = selectors.as_object_mut().unwrap();
    fields.retain(|_, value| *value != json!(false));
    selectors
}

#[test]
fn the_text_is_that_of_the_device_plugin() {
    let plan = planned(&[
        policy(
            "20/b",
            json!("ens1f0#0-9"),
            20,
            "r1",
            json!({"deviceType": "vfio-pci"}),
        ),
        policy(
            "10/a",
            json!("ens2f0"),
            4,
            "r2",
            json!({"isRdma": true, "needVhostNet": true, "excludeTopology": true, "linkType": "eth"}),
        ),
        policy(
            "5/c",
            json!("ens1f1"),
            4,
            "r3",
            json!({"vdpaType": "vhost"}),
        ),
    ]);
    let resources = plan.resources.unwrap();
    assert_eq!(
        format_config(&resources, PluginFormat::Full),
        r#"{"resourceList":[{"resourceName":"r1","selectors":{"pfNames":["ens1f0#0-9"],"IsRdma":false,"NeedVhostNet":false},"SelectorObj":null},{"resourceName":"r2","excludeTopology":true,"selectors":{"pfNames":["ens2f0"],"linkTypes":["ether"],"IsRdma":true,"NeedVhostNet":true},"SelectorObj":null},{"resourceName":"r3","selectors":{"pfNames":["ens1f1"],"IsRdma":false,"NeedVhostNet":false,"vdpaType":"vhost"},"SelectorObj":null}]}"#
    );
    assert_eq!(
        format_config(&resources[..1], PluginFormat::Terse),
        r#"{"resourceList":[{"resourceName":"r1","selectors":{"pfNames":["ens1f0#0-9"]}}]}"#
    );
    assert_eq!(
        format_config(&[], PluginFormat::Full),
        r#"{"resourceList":null}"#
    );
}

#[test]
fn a_resource_has_the_selectors_of_its_policy() {
    let one = |nics: Value, change: Value| {
        selectors(&offered(&[policy("10/a", nics, 4, "r", change)])[0])
    };
    assert_eq!(
        one(json!("ens1f0"), json!({})),
        json!({"pfNames": ["ens1f0"]})
    );
    assert_eq!(
        one(
            json!({"vendor": "8086", "pfNames": ["ens1f0#0-1", "ens9"]}),
            json!({})
        ),
        json!({"vendors": ["8086"], "pfNames": ["ens1f0#0-1", "ens9"]})
    );
    // With only the vendor, the device plugin would also offer the PFs that the node state does not
    // list.
    assert_eq!(
        one(json!({"vendor": "15b3"}), json!({})),
        json!({"pfNames": ["ens2f0", "ens2f1"]})
    );
    assert_eq!(
        one(json!({"vendor": "15b3", "deviceID": "1017"}), json!({})),
        json!({"vendors": ["15b3"], "devices": ["1018"]})
    );
    assert_eq!(
        one(
            json!({"rootDevices": ["0000:18:00.0"]}),
            json!({"linkType": "ETH"})
        ),
        json!({"rootDevices": ["0000:18:00.0"], "linkTypes": ["ether"]})
    );
    assert_eq!(
        one(
            json!({"rootDevices": ["0000:18:00.0"]}),
            json!({"linkType": "ETH", "deviceType": "vfio-pci"})
        ),
        json!({"rootDevices": ["0000:18:00.0"]})
    );
    assert_eq!(
        one(json!("ens2f1"), json!({"linkType": "ib", "isRdma": true})),
        json!({"pfNames": ["ens2f1"], "linkTypes": ["infiniband"], "IsRdma": true})
    );
}

#[test]
fn alternative_names_are_replaced_by_the_names_of_the_nics() {
    let of = |names: Value| {
        selectors(&offered(&[policy("10/a", names, 20, "r", json!({}))])[0])["pfNames"].clone()
    };
    assert_eq!(of(json!("lan-a#0-1")), json!(["ens1f0#0-1"]));
    assert_eq!(of(json!("lan-a")), json!(["ens1f0"]));
    assert_eq!(
        of(json!(["enp24s0f0#10-19", "ens1f1"])),
        json!(["ens1f0#10-19", "ens1f1"])
    );
    assert_eq!(
        of(json!(["lan-a", "ens1f0", "ens1f1"])),
        json!(["ens1f0", "ens1f1"])
    );
}

#[test]
fn several_ranges_of_a_nic_are_one_entry() {
    assert_eq!(
        selectors(
            &offered(&[policy(
                "10/a",
                json!(["ens1f0#0-1", "ens1f0#4-5"]),
                6,
                "r",
                json!({})
            )])[0]
        ),
        json!({"pfNames": ["ens1f0#0-1,4-5"]})
    );
    let disjoint = offered(&[
        policy("20/a", json!("ens1f0#2-3"), 6, "r", json!({})),
        policy("10/b", json!("ens1f0#0-1"), 6, "r", json!({})),
    ]);
    assert_eq!(disjoint.len(), 1);
    assert_eq!(selectors(&disjoint[0]), json!({"pfNames": ["ens1f0#0-3"]}));
}

#[test]
fn a_resource_has_no_device_of_another() {
    let offered = offered(&[
        policy("90/low", json!({"vendor": "8086"}), 2, "r1", json!({})),
        policy("5/high", json!("ens1f0"), 6, "r2", json!({})),
    ]);
    assert_eq!(offered[0]["resourceName"], "r1");
    assert_eq!(selectors(&offered[0]), json!({"pfNames": ["ens1f1"]}));
    assert_eq!(selectors(&offered[1]), json!({"pfNames": ["ens1f0"]}));
    // If a stronger policy needs more VFs, all VFs of the weaker policy are only some of the VFs.
    let shared = super::plugin::offered(&[
        policy("50/a", json!("ens1f0"), 4, "r1", json!({})),
        policy("50/b", json!("ens1f0#4-7"), 8, "r2", json!({})),
    ]);
    assert_eq!(selectors(&shared[0]), json!({"pfNames": ["ens1f0#0-3"]}));
}

#[test]
fn the_selectors_of_policies_with_one_resource_are_merged() {
    let same_way = offered(&[
        policy("20/b", json!("ens1f1"), 4, "r", json!({})),
        policy("10/a", json!("ens1f0"), 4, "r", json!({})),
    ]);
    assert_eq!(
        selectors(&same_way[0]),
        json!({"pfNames": ["ens1f1", "ens1f0"]})
    );
    // If each field were joined, the selectors would select nothing.
    let mixed = offered(&[
        policy(
            "30/c",
            json!({"vendor": "15b3", "deviceID": "1017"}),
            4,
            "r",
            json!({"isRdma": true}),
        ),
        policy("20/b", json!("ens1f1"), 4, "r", json!({"isRdma": true})),
        policy(
            "10/a",
            json!("ens1f0"),
            4,
            "r",
            json!({"isRdma": true, "excludeTopology": true}),
        ),
    ]);
    assert_eq!(mixed.len(), 1);
    assert_eq!(mixed[0]["excludeTopology"], true);
    assert_eq!(
        selectors(&mixed[0]),
        json!({"pfNames": ["ens2f0", "ens2f1", "ens1f1", "ens1f0"], "IsRdma": true})
    );
}

#[test]
fn a_policy_without_a_nic_on_the_node_offers_nothing() {
    let nowhere = policy("10/a", json!("nope"), 4, "r", json!({}));
    assert_eq!(offered(std::slice::from_ref(&nowhere)), [json!(null); 0]);
    // The same applies if stronger policies use all NICs, or if the resource name is invalid.
    let overruled = offered(&[
        policy("20/a", json!("ens1f0"), 4, "r1", json!({})),
        policy("10/b", json!("ens1f0"), 4, "r2", json!({})),
    ]);
    assert_eq!(overruled.len(), 1);
    assert_eq!(overruled[0]["resourceName"], "r2");
    let unnamed = planned(&[policy("10/a", json!("ens1f0"), 4, "", json!({}))]);
    assert!(unnamed.enabled);
    assert_eq!(unnamed.resources, Some(Vec::new()));
}

#[test]
fn the_nic_of_a_virtual_machine_is_the_device() {
    let network = json!({"netFilter": "openstack/NetworkID:11111111-2222-3333-4444-555555555555"});
    assert_eq!(
        selectors(&offered_on("os-0", &[policy("10/a", network, 1, "r", json!({}))])[0]),
        json!({"pciAddresses": ["0000:00:05.0"]})
    );
    let by_vendor = json!({"vendor": "1d0f"});
    assert_eq!(
        selectors(&offered_on("aws-0", &[policy("10/a", by_vendor, 1, "r", json!({}))])[0]),
        json!({"vendors": ["1d0f"]})
    );
    // The device has no PF.
    for nics in [
        json!({"pfNames": ["ens4"]}),
        json!({"rootDevices": ["0000:00:05.0"]}),
    ] {
        assert_eq!(
            selectors(&offered_on("os-0", &[policy("10/a", nics, 1, "r", json!({}))])[0]),
            json!({"pciAddresses": ["0000:00:05.0"]})
        );
    }
}

#[test]
fn a_name_does_not_select_a_longer_name() {
    let mut cluster = world();
    let nic = |name: &str, address: &str| json!({"name": name, "pciAddress": address, "vendor": "8086", "totalvfs": 8, "numVfs": 2});
    let state = json!({"kind": "SriovNetworkNodeState", "metadata": {"name": "n", "namespace": "sriov-network-operator"},
        "status": {"interfaces": [nic("eth1", "0000:01:00.0"), nic("eth10", "0000:02:00.0")]}});
    cluster.insert_object(&state, "sriov-network-operator");
    let of = |name: &str| {
        let plan = planned_on(
            &cluster,
            "n",
            &[policy("10/a", json!(name), 4, "r", json!({}))],
            false,
        );
        plan.resources.unwrap()[0].selectors.clone()
    };
    assert_eq!(of("eth10").pf_names, ["eth10"]);
    assert_eq!(of("eth1#0-1").pf_names, ["eth1#0-1"]);
    assert_eq!(of("eth1#0-1").root_devices, [""; 0]);
}

/// The host has created 6 VFs on ens2f0. An earlier policy of a case is stronger.
#[test]
fn an_explicit_range_stays_in_the_selector_of_an_externally_managed_nic() {
    let names = |entries: &[&str], num_vfs: i64, is_external: bool| {
        let policies = entries.iter().enumerate().map(|(index, entry)| {
            let change = json!({"externallyManaged": is_external});
            policy(
                &format!("{index}/p{index}"),
                json!(entry),
                num_vfs,
                "r",
                change,
            )
        });
        selectors(&offered(&policies.collect::<Vec<_>>())[0])["pfNames"].take()
    };
    let halves = ["ens2f0#0-1", "ens2f0#2-3"];
    for (entries, num_vfs, expected) in [
        (&halves[..], 4, "ens2f0#0-3"),
        // The host can create more VFs later.
        (&["ens2f0#0-2", "ens2f0#3-5"], 6, "ens2f0#0-5"),
        (&["ens2f0#0-3", "ens2f0#4-7"], 8, "ens2f0#0-5"),
        (&["ens2f0#0-3"], 4, "ens2f0#0-3"),
        (&["ens2f0#4-7"], 8, "ens2f0#4-7"),
        // A narrower selector would take VFs away in an upgrade.
        (&["ens2f0"], 4, "ens2f0"),
        (&["ens2f0", "ens2f0#0-1"], 4, "ens2f0"),
    ] {
        assert_eq!(
            names(entries, num_vfs, true),
            json!([expected]),
            "{entries:?}"
        );
    }
    assert_eq!(names(&halves, 4, false), json!(["ens2f0"]));
}

#[test]
fn an_overridden_entry_does_not_widen_an_explicit_range() {
    for weaker in ["ens2f0", "ens2f0#0-5"] {
        let external = json!({"externallyManaged": true});
        let resources = offered(&[
            policy("20/weak", json!([weaker, "ens1f0"]), 6, "r", json!({})),
            policy("10/strong", json!("ens2f0#0-3"), 4, "r", external),
        ]);
        let expected = json!({"pfNames": ["ens1f0", "ens2f0#0-3"]});
        assert_eq!(selectors(&resources[0]), expected, "{weaker}");
    }
}
