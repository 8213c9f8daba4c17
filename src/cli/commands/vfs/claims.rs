//! Counts the VFs that pods have from `ResourceClaim`s. The node state shows the resource of each
//! VF.

use std::collections::{BTreeMap, BTreeSet};

use super::report::{HoldingPod, PodVf};
use crate::{
    api::SriovNetworkNodeState,
    cli::input::cluster::{
        FactReader,
        claims::{ClaimedVfs, read_vfs},
    },
    k8s::{
        collection::Collection,
        object::{ObjectKey, RawObject},
    },
    rules::{model::pod_claims::ClaimSource, node::resources::resources_by_address},
};

/// The resource of each VF without the prefix, by node and PCI address.
type VfResourceNames = BTreeMap<String, BTreeMap<String, String>>;

/// Adds the claimed VFs to the devices of the pods. Sends no request if no pod has a claim.
pub(super) async fn add_claimed_vfs(
    reader: &FactReader<'_>,
    states: &Collection,
    prefix: &str,
    pods: &mut [HoldingPod],
) {
    let wanted: BTreeSet<ObjectKey> = pods
        .iter()
        .flat_map(|pod| {
            pod.claims
                .all()
                .filter_map(|source| key(&pod.namespace, source))
        })
        .collect();
    let vfs = read_vfs(reader, &wanted).await;
    let Some(vfs) = vfs.read().filter(|vfs| !vfs.is_empty()) else {
        return;
    };
    let nodes: BTreeSet<&str> = vfs.values().flatten().map(|vf| vf.node.as_str()).collect();
    let mut resources = VfResourceNames::new();
    let add = |object: &RawObject, state: SriovNetworkNodeState| {
        if let Some(status) = &state.status {
            resources.insert(
                object.key.name.to_string(),
                resources_by_address(&state.spec, status),
            );
        }
    };
    reader
        .scan(states, |it| nodes.contains(&*it.key.name), add)
        .await;
    count(vfs, &resources, prefix, pods);
}

/// A VF that pods share counts for the first of them. The other pods are listed without a VF.
fn count(vfs: &ClaimedVfs, resources: &VfResourceNames, prefix: &str, pods: &mut [HoldingPod]) {
    let mut counted = BTreeSet::new();
    for pod in pods {
        let requested = pod.devices.clone();
        for source in pod.claims.all() {
            let claimed = key(&pod.namespace, source).and_then(|key| vfs.get(&key));
            for vf in claimed.into_iter().flatten() {
                let Some(name) = resources
                    .get(&vf.node)
                    .and_then(|all| all.get(&vf.pci_address))
                else {
                    continue;
                };
                if !pod.vfs.iter().any(|it| it.pci_address == vf.pci_address) {
                    pod.vfs.push(PodVf {
                        pci_address: vf.pci_address.clone(),
                        ..PodVf::default()
                    });
                }
                let resource = format!("{prefix}{name}");
                let is_requested = pod.claims.extended.as_ref() == Some(source)
                    && requested.contains_key(&resource);
                let count = pod.devices.entry(resource).or_default();
                if vf.is_admin_access || is_requested {
                    continue;
                }
                if counted.insert((&vf.node, &vf.pci_address)) {
                    *count += 1;
                }
            }
        }
    }
}

fn key(namespace: &str, source: &ClaimSource) -> Option<ObjectKey> {
    matches!(source, ClaimSource::Claim(_)).then(|| ObjectKey::new(namespace, source.name()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::rules::node::dra::ClaimedVf;

    #[test]
    fn each_claimed_vf_of_a_policy_counts_once() {
        let named =
            |claim: &str| json!({"spec": {"resourceClaims": [{"resourceClaimName": claim}]}});
        let extended = json!({
            "spec": {"containers": [{"resources": {"requests": {"a.io/fast": "1"}}}]},
            "status": {"extendedResourceClaimStatus": {"resourceClaimName": "extended"}},
        });
        let mut pods = [
            named("monitor"),
            named("shared"),
            named("shared"),
            named("foreign"),
            extended,
        ]
        .map(|mut pod| {
            pod["spec"]["nodeName"] = "a".into();
            HoldingPod::new(&serde_json::from_value(pod).unwrap()).unwrap()
        });
        let vfs = [
            ("monitor", "0"),
            ("shared", "0"),
            ("extended", "1"),
            ("foreign", "2"),
        ]
        .map(|(claim, address)| {
            let vf = ClaimedVf {
                node: "a".to_owned(),
                pci_address: address.to_owned(),
                is_admin_access: claim == "monitor",
            };
            (ObjectKey::new("", claim), vec![vf])
        });
        let resources = serde_json::from_value(json!({"a": {"0": "fast", "1": "fast"}})).unwrap();
        count(&vfs.into(), &resources, "a.io/", &mut pods);
        assert_eq!(pods[4].vfs[0].pci_address, "1");
        let counts = pods.map(|pod| pod.devices.get("a.io/fast").copied());
        assert_eq!(counts, [Some(0), Some(1), Some(0), None, Some(1)]);
    }
}
