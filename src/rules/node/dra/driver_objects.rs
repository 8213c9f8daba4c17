//! The objects that tell the driver and the scheduler which VFs belong to a resource.
//!
//! This file follows `pkg/api/sriovdra/v1alpha1/api.go` and
//! `pkg/controller/resourcepolicycontroller.go` of the driver.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{
    limits::ClassSettings,
    selector::{DRIVER, RESOURCE_ATTRIBUTE},
};
use crate::{
    api::labels::{DRA_RESOURCE_LABEL, HOSTNAME_LABEL},
    base::fingerprint::stable_hash,
};

/// The beginning of the name of the class of each resource. An admission policy of the chart allows
/// only these names and that of the [`base_class`].
pub(crate) const CLASS_PREFIX: &str = "sriov-operator-";
/// The most characters of a resource in a name, which must also be a valid value of a label.
const MAX_READABLE: usize = 36;

/// Returns the name of the class and of the attributes of a resource. The hash tells `a_b` from
/// `A-b`.
pub(crate) fn object_name(resource: &str) -> String {
    let readable: String = resource
        .chars()
        .take(MAX_READABLE)
        .map(|it| {
            if it.is_ascii_alphanumeric() {
                it.to_ascii_lowercase()
            } else {
                '-'
            }
        })
        .collect();
    format!("{CLASS_PREFIX}{readable}-{:08x}", stable_hash(resource))
}

pub(crate) fn device_attributes(prefix: &str, resource: &str) -> Value {
    let name = object_name(resource);
    json!({
        "metadata": { "name": name, "labels": { DRA_RESOURCE_LABEL: name } },
        "spec": { "attributes": { RESOURCE_ATTRIBUTE: { "string": format!("{prefix}/{resource}") } } },
    })
}

/// Returns the class of all VFs, which the examples of the driver and of upstream name in claims.
pub(crate) fn base_class() -> Value {
    let selector = json!({ "cel": { "expression": format!("device.driver == \"{DRIVER}\"") } });
    json!({ "metadata": { "name": DRIVER }, "spec": { "selectors": [selector] } })
}

/// Returns the class with which pods request VFs by the name of the resource, as they do with the
/// device plugin.
pub(crate) fn device_class(prefix: &str, resource: &str, settings: ClassSettings) -> Value {
    let full_name = format!("{prefix}/{resource}");
    // A device without the attribute would make the expression fail, and with it the scheduling of
    // the pod.
    let expression = format!(
        "device.driver == \"{DRIVER}\" \
         && \"resourceName\" in device.attributes[\"k8s.cni.cncf.io\"] \
         && device.attributes[\"k8s.cni.cncf.io\"].resourceName == {}",
        json!(full_name)
    );
    let mut spec = json!({ "extendedResourceName": full_name, "selectors": [{ "cel": { "expression": expression } }] });
    if settings != ClassSettings::default() {
        let mut parameters =
            json!({ "apiVersion": format!("{DRIVER}/v1alpha1"), "kind": "VfConfig" });
        if settings.is_vfio {
            parameters["driver"] = "vfio-pci".into();
        }
        if settings.needs_vhost_net {
            parameters["addVhostMount"] = true.into();
        }
        spec["config"] = json!([{ "opaque": { "driver": DRIVER, "parameters": parameters } }]);
    }
    json!({ "metadata": { "name": object_name(resource) }, "spec": spec })
}

/// Returns the policy of a node. `resources` has the resource of each VF by its PCI address,
/// because no other filter of the driver has ranges. The result is `None` without VFs, because an
/// empty filter matches every VF.
pub(crate) fn resource_policy(
    node: &str,
    hostname: &str,
    resources: &BTreeMap<String, String>,
) -> Option<Value> {
    let mut addresses: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (address, resource) in resources {
        addresses.entry(resource).or_default().push(address);
    }
    let configs = addresses.iter().map(|(resource, addresses)| {
        json!({
            "deviceAttributesSelector": { "matchLabels": { DRA_RESOURCE_LABEL: object_name(resource) } },
            "resourceFilters": [{ "pciAddresses": addresses }],
        })
    });
    let term = json!({ "matchExpressions": [{ "key": HOSTNAME_LABEL, "operator": "In", "values": [hostname] }] });
    (!addresses.is_empty()).then(|| {
        json!({
            "metadata": { "name": node },
            "spec": { "nodeSelector": { "nodeSelectorTerms": [term] }, "configs": configs.collect::<Vec<_>>() },
        })
    })
}
