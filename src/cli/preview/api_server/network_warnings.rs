//! Finds the networks of a cluster state whose CNI plugins cannot use the devices of their
//! resource.

use std::collections::{BTreeSet, HashMap};

use serde_json::Value;

use super::CheckedObject;
use crate::{
    cli::preview::state::ClusterState,
    rules::{
        network::{NetworkKind, NetworkRef},
        validate::{ResourceKind, network_devices::ResourceDevices},
    },
};

/// Returns each warning with its network.
pub(crate) fn find(state: &ClusterState) -> BTreeSet<(NetworkRef, String)> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let mut resources: HashMap<String, ResourceDevices> = HashMap::new();
    let mut warnings = BTreeSet::new();
    for resource_kind in ResourceKind::ALL {
        let Some(kind) = NetworkKind::parse(resource_kind.as_str()) else {
            continue;
        };
        for object in state.all(resource_kind) {
            let devices = resources
                .entry(text(&object["spec"]["resourceName"]))
                .or_insert_with_key(|name| ResourceDevices::find(name, (&state.cluster).into()));
            for warning in devices.warnings(kind, &object["spec"]) {
                let network = NetworkRef {
                    kind,
                    namespace: text(&object["metadata"]["namespace"]),
                    name: text(&object["metadata"]["name"]),
                };
                warnings.insert((network, warning));
            }
        }
    }
    warnings
}

/// Returns the warnings that `former` lacks, about the networks that are not in the files. A policy
/// or a pool can break such a network.
pub(crate) fn describe_new(
    state: &ClusterState,
    former: &BTreeSet<(NetworkRef, String)>,
    checked: &[CheckedObject],
) -> Vec<String> {
    find(state)
        .difference(former)
        .filter(|(network, _)| !checked.iter().any(|object| object.is_network(network)))
        .map(|(network, warning)| describe(network, warning))
        .collect()
}

/// Returns a warning together with the name of its network.
pub(crate) fn describe(network: &NetworkRef, warning: &str) -> String {
    let NetworkRef {
        kind,
        namespace,
        name,
    } = network;
    format!("{} {namespace}/{name}: {warning}", kind.as_str())
}
