//! The device plugin and the DRA driver of a server. Both find the VFs only at their start.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{
    nic::{group_of, is_vfio},
    server::{Server, ServerFault},
};
use crate::testing::simulation::{
    objects::{
        DRA_ATTRIBUTES, DRA_LABEL, DRA_POLICIES, NODES, ObjectFields, RESOURCE_PREFIX, SLICES,
        interface,
    },
    world::World,
};

const DRIVER: &str = "sriovnetwork.k8snetworkplumbingwg.io";
const RESOURCE_ATTRIBUTE: &str = "k8s.cni.cncf.io/resourceName";

pub(crate) struct RunningPlugin {
    pub(crate) pod: String,
    is_dra: bool,
    /// The VFs by PCI address, each with the resource that the device plugin gives it.
    vfs: BTreeMap<String, Option<String>>,
    /// The NICs whose first VF had `vfio-pci`. A pod needs the device files of that time.
    vfio_nics: BTreeSet<String>,
}

impl RunningPlugin {
    pub(crate) fn start(world: &World, server: &Server, pod: &Value) -> Self {
        let state = world.state(server);
        let mut vfs = BTreeMap::new();
        let mut vfio_nics = BTreeSet::new();
        for nic in &server.truth().nics {
            if nic.vfs.first().is_some_and(|vf| vf.is_vfio) {
                vfio_nics.insert(nic.address());
            }
            let entry = interface(&state["spec"], &nic.address());
            for (id, vf) in nic.vfs.iter().enumerate() {
                let group = group_of(entry, id).filter(|group| is_vfio(group) == vf.is_vfio);
                let resource =
                    group.map(|it| format!("{RESOURCE_PREFIX}/{}", it["resourceName"].text()));
                vfs.insert(nic.vf_address(id), resource);
            }
        }
        let is_dra = pod.label(DRA_LABEL) == "true";
        server.change(|truth| {
            truth.runs_dra = is_dra;
            truth.set_plugin_blind(truth.fault == Some(ServerFault::OffersNothing));
        });
        Self {
            pod: pod.name().to_owned(),
            is_dra,
            vfs,
            vfio_nics,
        }
    }

    /// Returns the index of a NIC from which a pod can get a VF of this resource.
    pub(crate) fn find_nic(&self, server: &Server, resource: &str) -> Option<usize> {
        server.truth().nics.iter().position(|nic| {
            let known = self.vfs.get(&nic.vf_address(0));
            let was_vfio = self.vfio_nics.contains(&nic.address());
            nic.vfs.first().is_some_and(|vf| vf.is_vfio == was_vfio)
                && known.is_some_and(|it| it.as_deref() == Some(resource))
        })
    }

    /// Returns the number of devices of each resource.
    pub(crate) fn devices(&self, world: &World, server: &Server) -> BTreeMap<String, u64> {
        if server.truth().is_plugin_blind {
            return BTreeMap::new();
        }
        let resources = if self.is_dra {
            self.dra_resources(world, server)
        } else {
            self.vfs.values().flatten().cloned().collect()
        };
        let missing = u64::from(server.truth().fault == Some(ServerFault::OffersTooFew));
        let mut devices = BTreeMap::new();
        for resource in resources {
            devices
                .entry(resource)
                .and_modify(|count| *count += 1)
                .or_insert(1 - missing);
        }
        devices.retain(|_, count| *count > 0);
        devices
    }

    /// Returns the resource of each VF that the `SriovResourcePolicy` of the node names.
    fn dra_resources(&self, world: &World, server: &Server) -> Vec<String> {
        let policy = world
            .api
            .read(DRA_POLICIES, &server.name)
            .unwrap_or_default();
        let all_attributes = world.api.list(DRA_ATTRIBUTES);
        let mut resources = Vec::new();
        for config in policy["spec"]["configs"].items() {
            let labels = config["deviceAttributesSelector"]["matchLabels"]
                .as_object()
                .unwrap();
            let is_selected = |it: &Value| labels.iter().all(|(key, value)| value == it.label(key));
            let Some(attributes) = all_attributes.iter().find(|it| is_selected(it)) else {
                continue;
            };
            let resource = attributes["spec"]["attributes"][RESOURCE_ATTRIBUTE]["string"].text();
            let found = config["resourceFilters"][0]["pciAddresses"]
                .items()
                .iter()
                .filter(|address| self.vfs.contains_key(address.text()));
            resources.extend(found.map(|_| resource.to_owned()));
        }
        resources
    }
}

/// Writes the devices of the running program into the Node or into its `ResourceSlice`.
pub(crate) fn publish(world: &World, server: &Server, plugin: Option<&RunningPlugin>) {
    let devices = plugin.map_or_default(|it| it.devices(world, server));
    let is_dra = plugin.is_some_and(|plugin| plugin.is_dra);
    // The kubelet keeps the name of a resource that has no devices left.
    let node = world.node(server);
    let mut allocatable: Value = node["status"]["allocatable"]
        .as_object()
        .into_iter()
        .flatten()
        .map(|(resource, _)| (resource, "0"))
        .collect();
    if is_dra {
        world
            .api
            .put_as("dra-driver", SLICES, slice(&server.name, &devices));
    } else {
        world
            .api
            .writer("kubelet")
            .delete(SLICES, &server.name, None);
        for (resource, count) in &devices {
            allocatable[resource] = count.to_string().into();
        }
    }
    let status = json!({ "allocatable": allocatable });
    world
        .api
        .writer("kubelet")
        .merge_status(NODES, &server.name, status);
    server.change(|truth| {
        for (resource, count) in &devices {
            let most = truth.most_offered.entry(resource.clone()).or_default();
            *most = (*most).max(*count);
        }
        truth.offered = devices;
    });
}

fn slice(node: &str, devices: &BTreeMap<String, u64>) -> Value {
    let resources = devices
        .iter()
        .flat_map(|(resource, count)| (0..*count).map(move |_| resource));
    let devices = resources.enumerate().map(|(index, resource)| {
        json!({ "name": format!("vf-{index}"), "attributes": { RESOURCE_ATTRIBUTE: { "string": resource } } })
    });
    json!({
        "apiVersion": "resource.k8s.io/v1", "kind": "ResourceSlice", "metadata": { "name": node },
        "spec": {
            "driver": DRIVER, "nodeName": node, "pool": { "name": node, "generation": 1, "resourceSliceCount": 1 },
            "devices": devices.collect::<Value>(),
        },
    })
}
