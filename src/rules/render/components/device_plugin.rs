//! The device plugin, which offers virtual functions to the kubelet.

use std::collections::BTreeMap;

use crate::{
    api::{DEVICE_PLUGIN_LABEL, PLUGIN_ENABLED},
    rules::render::{
        ComponentError, RenderInput,
        catalog::{APPS, CORE, DEVICE_PLUGIN, RBAC, object},
        definition::{ComponentDefinition, ComponentValues},
    },
};

pub(crate) const DEFINITION: ComponentDefinition = ComponentDefinition {
    name: "device-plugin",
    objects: &[
        object(CORE, "ServiceAccount", "sriov-device-plugin"),
        object(RBAC, "RoleBinding", "sriov-operator-device-plugin"),
        object(APPS, "DaemonSet", DEVICE_PLUGIN),
    ],
    former_objects: &[
        object(RBAC, "Role", "sriov-plugin"),
        object(RBAC, "RoleBinding", "sriov-device-plugin"),
        object(RBAC, "Role", "sriov-device-plugin-pod-access"),
        object(RBAC, "RoleBinding", "sriov-device-plugin-pod-access"),
    ],
    is_enabled: |_| true,
    values,
};

fn values(input: &RenderInput<'_>) -> Result<Option<ComponentValues>, ComponentError> {
    let mut node_selector = input
        .node_selector()
        .cloned()
        .unwrap_or_else(|| BTreeMap::from([("kubernetes.io/os".to_owned(), "linux".to_owned())]));
    node_selector.insert(DEVICE_PLUGIN_LABEL.to_owned(), PLUGIN_ENABLED.to_owned());
    Ok(Some(
        ComponentValues::default().with("node_selector", node_selector)?,
    ))
}
