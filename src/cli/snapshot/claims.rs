//! Reads the `ResourceClaim`s of many pods.

use std::collections::{BTreeMap, BTreeSet};

use kube::Client;
use serde::Deserialize;

use super::{
    input::Document,
    lists::{self, allow_unknown_kind},
};
use crate::{
    caches::read_claims,
    cli::output::print_to_stderr,
    k8s::{call::CallError, claims, object::ObjectKey},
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
    client: &Client,
    wanted: &BTreeSet<ObjectKey>,
) -> Result<ClaimedVfs, CallError> {
    let mut vfs = ClaimedVfs::new();
    let mut add = |key: &ObjectKey, claim: &ResourceClaim| {
        if !claim.vfs().is_empty() {
            vfs.insert(key.clone(), claim.vfs().to_vec());
        }
    };
    if wanted.len() > MAX_SINGLE_CLAIMS {
        let all = claims::claims(None);
        let listed = all.list(client, |page| {
            for object in page.chunks(1).filter(|one| wanted.contains(&one[0].key)) {
                lists::decode_each(&all, object, |claim| add(&object[0].key, &claim));
            }
        });
        allow_unknown_kind(listed.await)?;
    } else {
        for key in wanted {
            let all = claims::claims(Some(&key.namespace));
            if let Some(claim) = allow_unknown_kind(all.get(client, &key.name).await)? {
                add(key, &claim);
            }
        }
    }
    Ok(vfs)
}

/// Keeps the items whose pod has a VF in a claim, or has no claims that matter. After an error, only the latter remain.
pub(crate) async fn drop_pods_without_vfs<T>(
    client: &Client,
    items: &mut Vec<(T, Vec<ObjectKey>)>,
) -> Result<(), CallError> {
    let wanted = items.iter().flat_map(|(_, claims)| claims.iter().cloned());
    let vfs = read_vfs(client, &wanted.collect()).await;
    let has_vf = |claim: &ObjectKey| vfs.as_ref().is_ok_and(|vfs| vfs.contains_key(claim));
    items.retain(|(_, claims)| claims.is_empty() || claims.iter().any(has_vf));
    vfs.map(drop)
}

/// Returns the claims that decide if a pod has VFs.
pub(crate) fn claims_of(pod: &DrainedPod) -> Vec<ObjectKey> {
    let names = pod.claims.iter();
    names
        .map(|name| ObjectKey::new(&pod.namespace, name))
        .collect()
}

/// Returns the claims and classes of the pods in these files. The objects of the files replace those of the cluster.
pub(crate) async fn read_for_documents(client: &Client, documents: &[Document]) -> ClaimObjects {
    let mut objects = ClaimObjects::default();
    let all = documents.iter().map(|document| &document.object);
    all.clone().for_each(|object| objects.insert(object));
    let mut errors = BTreeSet::new();
    let pods = all.filter(|object| object["kind"] == "Pod");
    for pod in pods.filter_map(|pod| PodFields::deserialize(pod).ok()) {
        let namespace = Some(pod.metadata.namespace.as_str()).filter(|it| !it.is_empty());
        let (namespace, sources) = (namespace.unwrap_or("default"), pod.claims().own());
        let read = read_claims(client, namespace, &sources, &mut objects).await;
        errors.extend(read.err().map(|error| format!("warning: {error}")));
    }
    errors.into_iter().for_each(print_to_stderr);
    objects
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        k8s::fake_api::FakeApi,
        rules::node::dra::{
            DRIVER,
            testing::{GPU, allocated},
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
            let names = (0..missing).map(|index| format!("missing-{index}"));
            let names = names.chain(["vf", "gpu"].map(String::from));
            let mut pods: Vec<_> = names
                .map(|name| (name.clone(), vec![ObjectKey::new("default", &name)]))
                .collect();
            pods.push(("plain".to_owned(), Vec::new()));
            drop_pods_without_vfs(&api.client(), &mut pods)
                .await
                .unwrap();
            let kept: Vec<&str> = pods.iter().map(|(name, _)| name.as_str()).collect();
            assert_eq!(kept, ["vf", "plain"]);
            assert_eq!(api.requests("GET").len(), requests);

            api.fail("resourceclaims", Some(http::StatusCode::FORBIDDEN));
            drop_pods_without_vfs(&api.client(), &mut pods)
                .await
                .unwrap_err();
            assert_eq!(pods, [("plain".to_owned(), Vec::new())]);
        }
    }
}
