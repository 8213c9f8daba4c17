//! Counts the devices of resources that nodes offer and pods request.

use std::collections::BTreeMap;

use k8s_openapi::{api::core::v1::Pod, apimachinery::pkg::api::resource::Quantity};

use crate::base::quantity::ParsedQuantity;

/// The number of devices, by resource.
pub(crate) type DeviceCounts = BTreeMap<String, i64>;

/// Returns the devices in a list of resources. The name of a device resource has a prefix, such as `openshift.io/`.
pub(crate) fn devices<'a>(
    resources: impl IntoIterator<Item = (&'a String, &'a Quantity)>,
) -> DeviceCounts {
    let devices = resources
        .into_iter()
        .filter(|(name, _)| name.contains('/') && !name.starts_with("kubernetes.io/"));
    devices
        .map(|(name, quantity)| (name.clone(), count(&quantity.0)))
        .collect()
}

/// Returns the devices that a pod requests. An init container uses the devices of the other containers, unless it is a sidecar.
pub(crate) fn requested_devices(pod: &Pod) -> DeviceCounts {
    let mut requested = DeviceCounts::new();
    let Some(spec) = &pod.spec else {
        return requested;
    };
    let init_containers = spec.init_containers.iter().flatten();
    let sidecars = init_containers.filter(|it| it.restart_policy.as_deref() == Some("Always"));
    for container in spec.containers.iter().chain(sidecars) {
        let resources = container.resources.as_ref();
        let requests = resources.and_then(|resources| resources.requests.as_ref());
        for (name, count) in devices(requests.into_iter().flatten()) {
            *requested.entry(name).or_default() += count;
        }
    }
    for container in spec.init_containers.iter().flatten() {
        let resources = container.resources.as_ref();
        let requests = resources.and_then(|resources| resources.requests.as_ref());
        for (name, count) in devices(requests.into_iter().flatten()) {
            let most = requested.entry(name).or_default();
            *most = count.max(*most);
        }
    }
    requested
}

/// Parses a number of devices. The API server writes 2000 as `2k`.
fn count(quantity: &str) -> i64 {
    let count = ParsedQuantity::parse(quantity).and_then(ParsedQuantity::count);
    count.map_or(0, |count| u32::try_from(count).unwrap_or(u32::MAX).into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_devices_of_a_pod_are_counted() {
        let container = |requests| json!({"name": "c", "resources": {"requests": requests}});
        let pod = json!({"metadata": {}, "spec": {
            "containers": [
                container(json!({"cpu": "1", "openshift.io/a": "1", "openshift.io/b": "2k"})),
                container(json!({"openshift.io/a": "2"})),
            ],
            "initContainers": [
                container(json!({"openshift.io/a": "1", "openshift.io/c": "4"})),
                {"name": "sidecar", "restartPolicy": "Always", "resources": {"requests": {"openshift.io/b": "1"}}},
            ],
        }});
        let requested = requested_devices(&serde_json::from_value(pod).unwrap());
        let expected = [
            ("openshift.io/a", 3),
            ("openshift.io/b", 2001),
            ("openshift.io/c", 4),
        ];
        let requested: Vec<(&str, i64)> = requested
            .iter()
            .map(|(name, count)| (&**name, *count))
            .collect();
        assert_eq!(requested, expected);
    }
}
