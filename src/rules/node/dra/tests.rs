//! Tests of the devices that claims request and have.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::*;
use crate::{rules::model::pod_claims::ClaimSource, testing::claims::*};

/// Returns the devices of `a` and `b` that a pod with this claim still needs, if its networks need
/// two of `a` and `b` of `b`.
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

fn recording(name: &str) -> Value {
    let path = format!("{}/tests/data/dra/{name}.json", env!("CARGO_MANIFEST_DIR"));
    serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
}

#[test]
fn the_policy_of_a_node_names_the_vfs_that_the_real_driver_has_published() {
    for name in [
        "20-dra-move",
        "23-dra-num-vfs",
        "26-pool-move",
        "27-pool-num-vfs",
    ] {
        let after = recording(name)["after"].take();
        let part = |name: &str| after["nodeState"][name].clone();
        let spec = serde_json::from_value(part("spec"));
        let status = serde_json::from_value(part("status"));
        let resources =
            crate::rules::node::resources::resources_by_address(&spec.unwrap(), &status.unwrap());
        let policy = resource_policy("worker-0", "worker-0", &resources).unwrap();
        let slice: PublishedSlice =
            serde_json::from_value(json!({ "spec": after["slices"][0] })).unwrap();
        let published = count_published(&[&slice]);
        let configs = policy["spec"]["configs"].as_array().unwrap();
        assert_eq!(
            (configs.len(), published.len(), &*slice.node),
            (2, 2, "worker-0")
        );
        for (config, (resource, count)) in configs.iter().zip(published) {
            let attributes = device_attributes(
                "openshift.io",
                resource.strip_prefix("openshift.io/").unwrap(),
            );
            assert_eq!(
                config["deviceAttributesSelector"]["matchLabels"],
                attributes["metadata"]["labels"]
            );
            let addresses = config["resourceFilters"][0]["pciAddresses"]
                .as_array()
                .unwrap();
            assert_eq!(addresses.len(), count as usize, "{name}: {resource}");
        }
    }
}

#[test]
fn a_node_without_vfs_has_no_policy_because_an_empty_one_could_match_all() {
    assert_eq!(resource_policy("one", "one", &BTreeMap::new()), None);
}

#[test]
fn the_names_of_the_objects_of_a_resource_are_valid_distinct_and_stable() {
    assert_eq!(object_name("a"), "sriov-operator-a-e40c292c");
    assert_ne!(object_name("a_b"), object_name("A_b"));
    let long = object_name(&"_X".repeat(30));
    assert!(
        long.len() <= 63 && crate::base::names::check_dns_subdomain(&long).is_ok(),
        "{long}"
    );
}

#[test]
fn the_injector_recognizes_the_class_of_a_resource() {
    let class = device_class(
        "openshift.io",
        "fast",
        ClassSettings {
            is_vfio: true,
            needs_vhost_net: false,
        },
    );
    assert_eq!(
        class["spec"]["config"][0]["opaque"]["parameters"]["driver"],
        "vfio-pci"
    );
    let class: DeviceClass = serde_json::from_value(class).unwrap();
    assert_eq!(
        class.selected.resource.as_deref(),
        Some("openshift.io/fast")
    );
    assert!(class.selected.is_of_driver && !class.has_network);
}
