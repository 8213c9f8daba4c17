//! The names of the objects that the operator watches and deletes for a component.

use super::{
    CONTROL_SWITCHES, Component, DEVICE_PLUGIN_CONFIG, ObjectName, plugin_volume::PLUGIN_MAPS,
};
use crate::settings::ClusterType;

/// Returns every object that a component can have, in the order in which they are applied. The
/// first ones are those that earlier versions created, so that they are deleted last.
pub(crate) fn objects(component: Component, cluster_type: ClusterType) -> Vec<ObjectName> {
    component
        .former_objects()
        .iter()
        .copied()
        .chain(created(component, cluster_type))
        .collect()
}

/// Returns the [`objects`] of a component, and those that stay while the component is disabled. The
/// operator deletes them with the config.
pub(crate) fn all_objects(component: Component, cluster_type: ClusterType) -> Vec<ObjectName> {
    let mut objects = objects(component, cluster_type);
    objects.extend(kept(component));
    objects
}

/// Returns the objects that `cleanup` deletes: [`all_objects`] of each type of cluster, and the
/// further ConfigMaps of the device plugin, which the controller of policies usually deletes.
pub(crate) fn objects_to_clean_up(
    component: Component,
    with_further_maps: bool,
) -> Vec<ObjectName> {
    let mut objects = all_objects(component, ClusterType::OpenShift);
    if component == Component::DevicePlugin && with_further_maps {
        objects.extend(PLUGIN_MAPS.into_iter().skip(1).map(|name| ObjectName {
            name,
            ..DEVICE_PLUGIN_CONFIG
        }));
    }
    objects
}

/// Returns the objects that this version creates. The operator watches them to repair changes.
pub(crate) fn watched_objects(component: Component, cluster_type: ClusterType) -> Vec<ObjectName> {
    let created = created(component, cluster_type);
    created.chain(kept(component)).collect()
}

fn created(component: Component, cluster_type: ClusterType) -> impl Iterator<Item = ObjectName> {
    // Only OpenShift has MachineConfigs. Elsewhere, the operator may lack the right to look for
    // them.
    let exists = component != Component::MachineConfig || cluster_type == ClusterType::OpenShift;
    let objects = component.objects().iter().filter(move |_| exists);
    objects.copied()
}

fn kept(component: Component) -> Option<ObjectName> {
    match component {
        Component::Injector => Some(CONTROL_SWITCHES),
        Component::DevicePlugin => Some(DEVICE_PLUGIN_CONFIG),
        _ => None,
    }
}
