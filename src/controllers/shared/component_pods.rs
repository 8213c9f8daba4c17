//! The cache of the pods of all components.

use k8s_openapi::api::core::v1::Pod;

use crate::{
    base::json_scan::decode_limited,
    caches::Caches,
    k8s::{cache::Cache, collection::Collection},
    rules::{render::Component, workload::component_pod::ComponentPod},
};

/// Returns the shared cache of the pods of all components.
pub(crate) fn component_pods(caches: &Caches) -> Cache<ComponentPod> {
    let apps: Vec<&str> = Component::ALL
        .into_iter()
        .filter_map(Component::daemon_set)
        .collect();
    // A compromised node can collect many large pods.
    let pods = Collection::of::<Pod>(Some(caches.namespace())).in_small_pages();
    let pods = pods.selected_by(format!("app in ({})", apps.join(",")));
    caches.get_with(pods, decode_limited)
}
