//! Reads the `ResourceClaim`s of many pods.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use kube::Client;
use serde::Deserialize;

use super::{FactReader, Readable};
use crate::{
    caches::read_claims,
    cli::{
        input::files::{Document, workload},
        output::print_warning,
    },
    k8s::{
        claims,
        object::{ObjectKey, RawObject},
    },
    rules::{
        drain::drained_pod::DrainedPod,
        model::pod_fields::PodFields,
        node::dra::{ClaimObjects, ClaimedVf, ResourceClaim},
    },
};

/// Up to this number of claims, each one is read. For more claims, one list needs fewer requests.
const MAX_SINGLE_CLAIMS: usize = 20;

/// The VFs of claims. Other claims have no entry.
pub(crate) type ClaimedVfs = BTreeMap<ObjectKey, Vec<ClaimedVf>>;

/// Returns the VFs of these claims. Sends no request if there are no claims.
pub(crate) async fn read_vfs(
    reader: &FactReader<'_>,
    wanted: &BTreeSet<ObjectKey>,
) -> Readable<ClaimedVfs> {
    let mut vfs = ClaimedVfs::new();
    let mut add = |key: &ObjectKey, claim: ResourceClaim| {
        if !claim.vfs().is_empty() {
            vfs.insert(key.clone(), claim.vfs().to_vec());
        }
    };
    if wanted.len() > MAX_SINGLE_CLAIMS {
        let is_wanted = |object: &RawObject| wanted.contains(&object.key);
        let add = |object: &RawObject, claim| add(&object.key, claim);
        let listed = reader.scan(&claims::claims(None), is_wanted, add).await;
        return listed.or_absent().map(|()| vfs);
    }
    let reads = wanted.iter().map(async |key| {
        let all = claims::claims(Some(&key.namespace));
        (key, reader.get(&all, &key.name).await)
    });
    for (key, claim) in join_all(reads).await {
        match claim {
            Readable::Read(Some(claim)) => add(key, claim),
            Readable::Read(None) => {}
            unknown => return unknown.map(|_| vfs),
        }
    }
    Readable::Read(vfs)
}

/// Keeps the items whose pod has a VF in a claim, or has no claims that matter. If the claims are
/// unknown, only the latter remain.
pub(crate) async fn drop_pods_without_vfs<T>(
    reader: &FactReader<'_>,
    items: &mut Vec<(T, Vec<ObjectKey>)>,
) {
    let wanted = items.iter().flat_map(|(_, claims)| claims.iter().cloned());
    let vfs = read_vfs(reader, &wanted.collect()).await;
    let has_vf = |claim: &ObjectKey| vfs.read().is_some_and(|vfs| vfs.contains_key(claim));
    items.retain(|(_, claims)| claims.is_empty() || claims.iter().any(has_vf));
}

/// Returns the claims that decide if a pod has VFs.
pub(crate) fn claims_of(pod: &DrainedPod) -> Vec<ObjectKey> {
    pod.claims
        .iter()
        .map(|name| ObjectKey::new(&pod.namespace, name))
        .collect()
}

/// Returns the claims and classes of the pods and workloads in these files. The objects of the
/// files replace those of the cluster.
pub(crate) async fn read_for_documents(client: &Client, documents: &[Document]) -> ClaimObjects {
    let mut objects = ClaimObjects::default();
    let all = documents.iter().map(|document| &document.object);
    all.for_each(|object| objects.insert(object));
    let mut errors = BTreeSet::new();
    for pod in workload::pods(documents).filter_map(|pod| PodFields::deserialize(&*pod).ok()) {
        let namespace = &pod.metadata.namespace;
        let sources = pod.claims().own();
        let read = read_claims(client, namespace, &sources, &mut objects).await;
        errors.extend(read.err().map(|error| error.to_string()));
    }
    errors.into_iter().for_each(print_warning);
    objects
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        cli::input::cluster::ConnectedCluster,
        rules::node::dra::DRIVER,
        testing::{
            claims::{GPU, allocated},
            fake_api::FakeApi,
        },
    };

    #[tokio::test]
    async fn few_claims_are_read_and_many_are_listed() {
        for (missing, requests) in [(0, 2), (MAX_SINGLE_CLAIMS, 1)] {
            let api = FakeApi::default();
            for (name, driver) in [("vf", DRIVER), ("gpu", GPU), ("unused", DRIVER)] {
                let claim = allocated(name, driver, "a", "0000-18-02-0");
                api.put("/apis/resource.k8s.io/v1/resourceclaims", claim);
            }
            let names = (0..missing)
                .map(|index| format!("missing-{index}"))
                .chain(["vf", "gpu"].map(String::from));
            let mut pods: Vec<_> = names
                .map(|name| (name.clone(), vec![ObjectKey::new("default", &name)]))
                .collect();
            pods.push(("plain".to_owned(), Vec::new()));
            let cluster = ConnectedCluster::fake(&api);
            let reader = FactReader::new(&cluster);
            drop_pods_without_vfs(&reader, &mut pods).await;
            assert_eq!(reader.unreadable(), [""; 0]);
            let kept: Vec<&str> = pods.iter().map(|(name, _)| name.as_str()).collect();
            assert_eq!(kept, ["vf", "plain"]);
            assert_eq!(api.requests("GET").len(), requests);

            api.fail("resourceclaims", Some(http::StatusCode::FORBIDDEN));
            drop_pods_without_vfs(&reader, &mut pods).await;
            assert!(reader.unreadable()[0].contains("no permission"));
            assert_eq!(pods, [("plain".to_owned(), Vec::new())]);
        }
    }
}
