//! The devices that each container requests, and those that the networks of the pod need.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Container;

use super::facts::PodFacts;
use crate::rules::{
    inject::Nad,
    model::vf_use::{self, DeviceCounts},
};

/// Returns the containers and then the sidecars. The kubelet does not show Multus the devices of
/// other init containers.
pub(super) fn running_containers(facts: &PodFacts) -> impl Iterator<Item = &Container> {
    facts.pod.spec.iter().flat_map(|spec| {
        let init_containers = spec.init_containers.iter().flatten();
        let sidecars = init_containers.filter(|it| it.restart_policy.as_deref() == Some("Always"));
        spec.containers.iter().chain(sidecars)
    })
}

pub(super) fn devices_of(container: &Container) -> DeviceCounts {
    let resources = container.resources.iter();
    let mut devices = vf_use::devices(resources.flat_map(|it| it.requests.iter().flatten()));
    devices.retain(|_, count| *count > 0);
    devices
}

/// Returns the devices of the containers and sidecars together.
pub(super) fn running_devices(facts: &PodFacts) -> DeviceCounts {
    let mut sum = DeviceCounts::new();
    for container in running_containers(facts) {
        vf_use::add(&mut sum, devices_of(container));
    }
    sum
}

/// Returns the number of devices of each resource that these definitions need.
pub(super) fn needed_by<'a>(nads: impl Iterator<Item = &'a Nad>) -> BTreeMap<&'a str, u64> {
    let mut needed = BTreeMap::new();
    for resource in nads.flat_map(Nad::resources) {
        *needed.entry(resource).or_default() += 1;
    }
    needed
}

/// Returns the number of devices of a resource.
pub(super) fn count(devices: &DeviceCounts, resource: &str) -> u64 {
    devices
        .get(resource)
        .map_or(0, |count| count.unsigned_abs())
}
