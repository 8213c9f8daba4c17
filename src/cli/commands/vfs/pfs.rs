//! Finds the PF of each VF that a pod has.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use super::report::{HoldingPod, PodVf};
use crate::{
    api::SriovNetworkNodeStateSpec,
    cli::{
        input::cluster::{FactReader, node::NicStatus},
        reports::pod_nics::nic_name,
    },
    k8s::{collection::Collection, object::RawObject},
    rules::node::resources::resources_by_address,
};

/// The parts of a node state that describe its VFs.
#[derive(Default, Deserialize)]
#[serde(default)]
struct VfFields {
    spec: SriovNetworkNodeStateSpec,
    status: NicStatus,
}

/// Completes the VFs of the pods from the node states. Sends no request if no VF has an address.
pub(super) async fn add_pfs(
    reader: &FactReader<'_>,
    states: &Collection,
    prefix: &str,
    pods: &mut [HoldingPod],
) {
    let mut by_node: BTreeMap<&str, Vec<&mut PodVf>> = BTreeMap::new();
    for pod in pods.iter_mut().filter(|pod| !pod.vfs.is_empty()) {
        by_node.entry(&pod.node).or_default().extend(&mut pod.vfs);
    }
    if by_node.is_empty() {
        return;
    }
    let nodes: BTreeSet<&str> = by_node.keys().copied().collect();
    let add = |object: &RawObject, state: VfFields| {
        let vfs = by_node.remove(&*object.key.name).unwrap_or_default();
        complete(vfs, &state, prefix);
    };
    reader
        .scan(states, |it| nodes.contains(&*it.key.name), add)
        .await;
}

fn complete(vfs: Vec<&mut PodVf>, state: &VfFields, prefix: &str) {
    let NicStatus(status) = &state.status;
    let resources = resources_by_address(&state.spec, status);
    for vf in vfs {
        vf.resource = resources
            .get(&vf.pci_address)
            .map(|name| format!("{prefix}{name}"));
        for nic in status.interfaces.iter().flatten() {
            let reported = nic
                .vfs
                .iter()
                .flatten()
                .find(|it| it.pci_address == vf.pci_address);
            if let Some(reported) = reported {
                vf.pf = Some(nic_name(nic).to_owned());
                vf.vf_id = Some(reported.vf_id);
            }
        }
    }
}
