//! Finds the networks of a cluster state whose CNI plugins cannot use the devices of their
//! resource.

use std::collections::{BTreeSet, HashMap};

use super::CheckedObject;
use crate::{
    cli::preview::state::ClusterState,
    rules::{network::NetworkRef, validate::network_devices::ResourceDevices},
};

/// Returns each warning with its network.
pub(crate) fn find(state: &ClusterState) -> BTreeSet<(NetworkRef, String)> {
    let mut resources: HashMap<&str, ResourceDevices> = HashMap::new();
    let mut warnings = BTreeSet::new();
    for (network, object) in state.networks() {
        let resource = object["spec"]["resourceName"].as_str().unwrap_or_default();
        let find = || ResourceDevices::find(resource, (&state.cluster).into());
        let devices = resources.entry(resource).or_insert_with(find);
        for warning in devices.warnings(network.kind, &object["spec"]) {
            warnings.insert((network.clone(), warning));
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
    format!("{}: {warning}", network.label())
}
