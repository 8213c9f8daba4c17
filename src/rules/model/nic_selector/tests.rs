//! The NICs that a selector matches, and the virtual functions that it claims.

use serde_json::json;

use super::*;
use crate::testing::{object, reported_nic};

fn nic() -> Nic {
    let patch = json!({"altNames": ["lan-a", "enp24s0f0"], "netFilter": "openstack/NetworkID:1"});
    object(reported_nic(&patch))
}

fn query(selector: serde_json::Value) -> NicQuery {
    NicQuery::new(&serde_json::from_value(selector).unwrap(), 8).0
}

#[test]
fn all_fields_of_a_selector_must_match() {
    for (selector, mismatch) in [
        (json!({"vendor": "8086"}), None),
        (json!({"vendor": "15b3"}), Some(NicMismatch::Vendor)),
        (json!({"deviceID": "158b"}), None),
        (json!({"deviceID": "158B"}), Some(NicMismatch::Device)),
        (
            json!({"rootDevices": ["0000:18:00.1", "0000:18:00.0"]}),
            None,
        ),
        (
            json!({"rootDevices": ["18:00.0"]}),
            Some(NicMismatch::RootDevices),
        ),
        (json!({"pfNames": ["x", "ens1f0#0-1"]}), None),
        (json!({"pfNames": ["lan-a"]}), None),
        (json!({"pfNames": ["ENS1F0"]}), Some(NicMismatch::PfNames)),
        (json!({"netFilter": " openstack/NetworkID : 1"}), None),
        (
            json!({"netFilter": "aws/NetworkID:1"}),
            Some(NicMismatch::NetFilter),
        ),
        (
            json!({"vendor": "8086", "deviceID": "158b", "rootDevices": ["0000:18:00.0"], "pfNames": ["lan-a"]}),
            None,
        ),
        (
            json!({"vendor": "8086", "rootDevices": ["0000:18:00.1"], "pfNames": ["lan-a"]}),
            Some(NicMismatch::RootDevices),
        ),
    ] {
        let query = query(selector.clone());
        assert_eq!(query.mismatch(&nic()), mismatch, "{selector}");
        assert_eq!(query.is_match(&nic()), mismatch.is_none(), "{selector}");
    }
}

#[test]
fn an_empty_or_invalid_selector_matches_no_nic() {
    for selector in [
        json!({}),
        json!({"vendor": ""}),
        json!({"pfNames": ["#0-1"]}),
        json!({"vendor": "8086", "pfNames": ["ens1f0#x"]}),
        json!({"vendor": "8086", "netFilter": "nonsense"}),
    ] {
        assert!(!query(selector.clone()).is_match(&nic()), "{selector}");
    }
}

#[test]
fn entries_claim_virtual_functions() {
    let named = |selector: serde_json::Value| -> Option<Vec<String>> {
        let query = query(selector);
        let claims = query.claimed_vfs(&nic())?;
        Some(claims.iter().map(|claim| claim.range.to_string()).collect())
    };
    let some = |ranges: &[&str]| Some(ranges.iter().map(|r| (*r).to_owned()).collect());
    assert_eq!(named(json!({"pfNames": ["ens1f0"]})), some(&["0-7"]));
    assert_eq!(
        named(json!({"pfNames": ["ens1f0#4-5", "lan-a#0-1", "other#2-3"]})),
        some(&["0-1", "4-5"])
    );
    assert_eq!(
        named(json!({"rootDevices": ["0000:18:00.0"]})),
        some(&["0-7"])
    );
    assert_eq!(
        named(json!({"rootDevices": ["0000:18:00.0"], "pfNames": ["ens1f0#1-1"]})),
        some(&["1-1"])
    );
    assert_eq!(named(json!({"vendor": "8086"})), None);
    assert_eq!(named(json!({"netFilter": "openstack/NetworkID:1"})), None);
}

#[test]
fn a_duplicate_name_of_a_nic_claims_its_virtual_functions_once() {
    let mut twice = nic();
    twice.alt_names = ["ens1f0".into(), "lan-a".into()].into();
    let query = query(json!({"pfNames": ["ens1f0#0-1"]}));
    let claims = query.claimed_vfs(&twice).unwrap();
    assert_eq!(claims.iter().count(), 1);
    assert_eq!(claims.overlaps().count(), 0);
}

#[test]
fn listed_pfs_and_virtual_functions_of_the_selected_network_are_supported() {
    let data = [("a".to_owned(), "8086 158b 154c".to_owned())].into();
    let ids = NicIds::parse(&data).0;
    let by_vendor = query(json!({"vendor": "8086"}));
    let by_network = query(json!({"netFilter": "openstack/NetworkID:1"}));
    let other_network = query(json!({"netFilter": "openstack/NetworkID:2"}));
    assert!(by_vendor.is_nic_supported(&nic(), "", &ids));
    assert!(
        by_network.is_nic_supported(&nic(), "", &ids),
        "a PF is supported on any platform"
    );
    let mut vf = nic();
    vf.device_id = "154c".into();
    assert!(!by_vendor.is_nic_supported(&vf, "openstack://1", &ids));
    assert!(by_network.is_nic_supported(&vf, "OpenStack://1", &ids));
    assert!(!by_network.is_nic_supported(&vf, "aws://1", &ids));
    assert!(!by_network.is_nic_supported(&vf, "", &ids));
    assert!(!other_network.is_nic_supported(&vf, "openstack://1", &ids));
}

#[test]
fn a_mellanox_nic_supports_128_virtual_functions() {
    let mut nic = nic();
    assert_eq!(nic.max_vfs(), 64);
    nic.vendor = MELLANOX.into();
    assert_eq!(nic.max_vfs(), 128);
    nic.total_vfs = 200;
    assert_eq!(nic.max_vfs(), 200);
}
