//! Tests of the devices that claims request and have.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{testing::*, *};
use crate::rules::model::pod_claims::ClaimSource;

/// Returns the devices of `a` and `b` that a pod with this claim still needs, if its networks need two of `a` and `b` of `b`.
fn left(claim: Value, b: u64) -> [u64; 2] {
    let mut extended = class("extended", DRIVER);
    extended["spec"]["extendedResourceName"] = "a".into();
    let mut selecting = class("selecting", DRIVER);
    selecting["spec"]["selectors"] = request("b", 1)["exactly"]["selectors"].take();
    let all = objects(&[claim, extended, selecting, class("own", DRIVER)]);
    let devices = all.devices("default", &[ClaimSource::Claim("c".to_owned())]);
    assert!(devices.gaps.is_empty(), "{devices:?}");
    let mut needed = BTreeMap::from([("a", 2), ("b", b)]);
    devices.subtract_from(&mut needed);
    ["a", "b"].map(|resource| needed.get(resource).copied().unwrap_or_default())
}

#[test]
fn a_request_counts_for_the_resource_that_it_selects() {
    let with = |field: &str, value: Value| {
        let mut request = request("a", 1);
        request["exactly"][field] = value;
        request
    };
    let either = |first: Value, second: Value| json!({"name": "vf", "firstAvailable": [first["exactly"], second["exactly"]]});
    for (requests, b, expected) in [
        (vec![request("a", 1)], 1, [1, 1]),
        (vec![request("a", 3), request("b", 1)], 1, [0, 0]),
        (vec![request("other", 1)], 0, [2, 0]),
        (vec![request_of("extended")], 1, [1, 1]),
        (vec![request_of("selecting")], 1, [2, 0]),
        (vec![request_of(GPU)], 0, [2, 0]),
        (vec![request_of("own")], 0, [1, 0]),
        (vec![request("", 2)], 0, [0, 0]),
        (vec![request("", 2)], 1, [2, 1]),
        (vec![request("", 3)], 1, [0, 0]),
        (vec![request("", 1), request("b", 1)], 1, [1, 0]),
        (vec![with("allocationMode", "All".into()); 2], 1, [0, 1]),
        (vec![with("adminAccess", true.into())], 1, [2, 1]),
        (vec![either(request("a", 2), request("a", 1))], 1, [1, 1]),
        (vec![either(request("a", 1), request("b", 1))], 1, [2, 1]),
    ] {
        assert_eq!(left(claim("c", &requests), b), expected, "{requests:?}");
    }
}

#[test]
fn a_vf_that_the_driver_attaches_is_for_no_other_network() {
    for (requests, parameters, expected) in [
        (json!([]), json!({"netAttachDefName": "own"}), 2),
        (json!(["vf"]), json!({"netAttachDefName": "own"}), 2),
        (json!(["other"]), json!({"netAttachDefName": "own"}), 1),
        (json!([]), json!({"driver": "vfio-pci"}), 1),
    ] {
        let mut claim = claim("c", &[request("", 1)]);
        let config =
            json!({"requests": requests, "opaque": {"driver": DRIVER, "parameters": parameters}});
        claim["spec"]["devices"]["config"] = json!([config]);
        assert_eq!(left(claim, 0), [expected, 0], "{config}");
    }
}

#[test]
fn a_claim_has_the_allocated_devices_of_the_driver() {
    let vfs = |claim: Value| {
        let claim: ResourceClaim = serde_json::from_value(claim).unwrap();
        claim.vfs().to_vec()
    };
    let expected = ClaimedVf {
        node: "one".to_owned(),
        pci_address: "0000:18:02.1".to_owned(),
        is_admin_access: false,
    };
    let own = allocated("c", DRIVER, "one", "0000-18-02-1");
    assert_eq!(vfs(own), [expected]);
    assert_eq!(vfs(allocated("c", GPU, "one", "gpu-0")), []);
    assert_eq!(vfs(claim("c", &[request("", 1)])), []);
}

#[test]
fn deep_parameters_do_not_hide_a_claim() {
    let mut claim = allocated("c", DRIVER, "one", "0000-18-02-1");
    claim["spec"]["devices"]["config"] =
        json!([{"opaque": {"driver": DRIVER, "parameters": {"a": "DEEP"}}}]);
    let deep = format!("{}{}", "[".repeat(1000), "]".repeat(1000));
    let text = claim.to_string().replace(r#""DEEP""#, &deep);
    let claim: ResourceClaim = serde_json::from_str(&text).unwrap();
    assert_eq!(claim.vfs().len(), 1);
}
