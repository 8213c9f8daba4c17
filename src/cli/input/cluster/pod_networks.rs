//! The networks that a pod selects.

use std::collections::BTreeSet;

use kube::api::ObjectMeta;
use serde::Deserialize;
use serde_json::Value;

use crate::{
    api::annotations::{DEFAULT_NETWORK, NETWORKS},
    base::{field_error::join_errors, names::check_dns_label},
    rules::inject::selection,
};

/// Returns the namespace and the name of each network that a pod selects, or the errors in its
/// annotations.
pub(crate) fn selected_networks(
    pod: &ObjectMeta,
    multus_namespace: &str,
) -> Result<Vec<(String, String)>, String> {
    let own = pod.namespace.as_deref().unwrap_or_default();
    let mut selected = Vec::new();
    for (key, default_namespace) in [(NETWORKS, own), (DEFAULT_NETWORK, multus_namespace)] {
        let Some(annotation) = pod.annotations.as_ref().and_then(|all| all.get(key)) else {
            continue;
        };
        let selections =
            selection::parse(key, annotation).map_err(|errors| join_errors(&errors, 0))?;
        for network in selections.networks {
            let namespace = network
                .namespace
                .unwrap_or_else(|| default_namespace.to_owned());
            selected.push((namespace, network.name));
        }
    }
    Ok(selected)
}

/// Returns the different networks of a pod in a file. A pod with invalid metadata has none, because
/// the checker names its mistakes.
pub(crate) fn networks_of(pod: &Value, multus_namespace: &str) -> BTreeSet<(String, String)> {
    let metadata = ObjectMeta::deserialize(&pod["metadata"]).ok();
    metadata
        .filter(|pod| check_dns_label(pod.namespace.as_deref().unwrap_or_default()).is_ok())
        .and_then(|pod| selected_networks(&pod, multus_namespace).ok())
        .into_iter()
        .flatten()
        .collect()
}
