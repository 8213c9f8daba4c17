//! Claims, templates and classes for tests.

use serde_json::{Value, json};

use crate::rules::node::dra::{ClaimObjects, DRIVER};

pub(crate) const GPU: &str = "gpu.example.com";

/// Returns a class for all devices of a driver.
pub(crate) fn class(name: &str, driver: &str) -> Value {
    let selector = json!({"cel": {"expression": format!("device.driver == '{driver}'")}});
    json!({
        "apiVersion": "resource.k8s.io/v1", "kind": "DeviceClass", "metadata": {"name": name}, "spec": {"selectors": [selector]},
    })
}

/// Returns a request for VFs of a resource, or for any VFs if `resource` is empty.
pub(crate) fn request(resource: &str, count: u32) -> Value {
    let mut request = json!({"name": "vf", "exactly": {"deviceClassName": DRIVER, "count": count}});
    if !resource.is_empty() {
        let text = format!(r#"device.attributes["k8s.cni.cncf.io"].resourceName == "{resource}""#);
        request["exactly"]["selectors"] = json!([{"cel": {"expression": text}}]);
    }
    request
}

/// Returns a request for one device of a class.
pub(crate) fn request_of(class: &str) -> Value {
    json!({"name": "vf", "exactly": {"deviceClassName": class}})
}

/// Returns a claim in the namespace `default`.
pub(crate) fn claim(name: &str, requests: &[Value]) -> Value {
    json!({
        "apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim", "metadata": {"name": name, "namespace": "default"},
        "spec": {"devices": {"requests": requests}},
    })
}

pub(crate) fn template(name: &str, requests: &[Value]) -> Value {
    let mut template = claim(name, requests);
    template["kind"] = "ResourceClaimTemplate".into();
    template["spec"] = json!({"spec": template["spec"]});
    template
}

/// Returns a claim with one device of a driver, whose class has the name of the driver.
pub(crate) fn allocated(name: &str, driver: &str, node: &str, device: &str) -> Value {
    let mut claim = claim(name, &[request_of(driver)]);
    let result = json!({"request": "vf", "driver": driver, "pool": node, "device": device});
    claim["status"] = json!({"allocation": {"devices": {"results": [result]}}});
    claim
}

/// Returns these objects and the classes of both drivers.
pub(crate) fn objects(objects: &[Value]) -> ClaimObjects {
    let mut all = ClaimObjects::default();
    let classes = [class(DRIVER, DRIVER), class(GPU, GPU)];
    for object in classes.iter().chain(objects) {
        all.insert(object);
    }
    all
}
