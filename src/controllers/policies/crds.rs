//! Notices that the CRD of policies or pools is deleted, or is created again, and that the CRD of
//! node states is outdated.

use jiff::Timestamp;
use serde::Deserialize;

use super::key::{PolicyKey, PolicyQueue};
use crate::{
    api::{SriovNetworkNodePolicy, SriovNetworkPoolConfig},
    base::fingerprint::stable_hash,
    caches::Caches,
    controllers::ControllerInputs,
    k8s::{cache::Cache, collection::Collection},
    rules::model::node_state_crd::NodeStateCrd,
};

#[derive(Deserialize)]
struct CrdSummary {
    metadata: CrdMetadata,
}

#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "camelCase")]
struct CrdMetadata {
    uid: Box<str>,
    deletion_timestamp: Option<Timestamp>,
}

/// The CRDs on which the specs depend. The deletion of a CRD deletes all of its objects.
pub(super) struct WatchedCrds {
    policies_and_pools: [Cache<CrdSummary>; 2],
    pub(super) node_states: Cache<NodeStateCrd>,
}

impl WatchedCrds {
    pub(super) fn new(
        caches: &Caches,
        inputs: &mut ControllerInputs<PolicyKey>,
        queue: &PolicyQueue,
    ) -> Self {
        let kinds = [
            Collection::of::<SriovNetworkNodePolicy>(None),
            Collection::of::<SriovNetworkPoolConfig>(None),
        ];
        let policies_and_pools = kinds.map(|kind| {
            let cache = caches.get::<CrdSummary>(kind.crd().metadata_only().required());
            queue.watch(inputs, cache, |change, queue| {
                if change.has_changed(|crd| &crd.metadata) {
                    queue.add(PolicyKey::All);
                }
            })
        });
        let node_states = queue.watch(inputs, caches.node_state_crd(), |change, queue| {
            if change.has_changed(|crd| crd) {
                queue.add(PolicyKey::All);
            }
        });
        Self {
            policies_and_pools,
            node_states,
        }
    }

    /// Returns a value that changes with each new config or CRD. Returns `None` while a CRD is
    /// missing or being deleted.
    pub(super) fn installation(&self, config_uid: &str) -> Option<u32> {
        let mut uids = config_uid.to_owned();
        for cache in &self.policies_and_pools {
            let crd = cache.list().pop()?;
            if crd.metadata.deletion_timestamp.is_some() {
                return None;
            }
            uids.push_str(&crd.metadata.uid);
        }
        Some(stable_hash(&uids))
    }
}
