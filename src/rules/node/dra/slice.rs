//! The `ResourceSlice`s in which the driver publishes the VFs of a node.
//!
//! This file follows `pkg/driver/driver.go` of the driver.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::selector::RESOURCE_ATTRIBUTE;

/// A slice, cut down to the number of devices of each resource.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "SliceFields")]
pub(crate) struct PublishedSlice {
    pub(crate) node: Box<str>,
    generation: i64,
    devices: BTreeMap<String, u32>,
}

#[derive(Deserialize)]
struct SliceFields {
    spec: SliceSpecFields,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct SliceSpecFields {
    node_name: Box<str>,
    pool: SlicePoolFields,
    devices: Option<Vec<DeviceFields>>,
}

#[derive(Default, Deserialize)]
struct SlicePoolFields {
    generation: i64,
}

#[derive(Deserialize)]
struct DeviceFields {
    #[serde(default)]
    attributes: BTreeMap<String, AttributeFields>,
}

#[derive(Deserialize)]
struct AttributeFields {
    string: Option<String>,
}

impl From<SliceFields> for PublishedSlice {
    fn from(SliceFields { spec }: SliceFields) -> Self {
        let mut devices = BTreeMap::new();
        for mut device in spec.devices.into_iter().flatten() {
            if let Some(resource) = device
                .attributes
                .remove(RESOURCE_ATTRIBUTE)
                .and_then(|it| it.string)
            {
                *devices.entry(resource).or_default() += 1;
            }
        }
        Self {
            node: spec.node_name,
            generation: spec.pool.generation,
            devices,
        }
    }
}

/// Returns the number of devices of each resource in the slices of one node. The scheduler uses
/// only the newest generation.
pub(crate) fn count_published(slices: &[&PublishedSlice]) -> BTreeMap<Box<str>, u32> {
    let newest = slices.iter().map(|slice| slice.generation).max();
    let mut counts = BTreeMap::new();
    for slice in slices
        .iter()
        .filter(|slice| Some(slice.generation) == newest)
    {
        for (resource, count) in &slice.devices {
            *counts.entry(resource.as_str().into()).or_default() += count;
        }
    }
    counts
}
