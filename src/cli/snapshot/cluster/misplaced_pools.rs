//! Reads the pools outside the namespace of the operator, which protect no node.

use kube::api::PartialObjectMeta;

use super::reader::{ConnectedCluster, FactReader};
use crate::{api::SriovNetworkPoolConfig, k8s::collection::Collection};

/// The most pools that are read, because a warning names only a few.
const MAX_POOLS: u8 = 20;

/// Returns the namespaces and the names of the first misplaced pools. They only add a warning, so
/// the user needs no permission to list them.
pub(crate) async fn read(cluster: &ConnectedCluster) -> Vec<(String, String)> {
    let others = Collection::of::<SriovNetworkPoolConfig>(None)
        .with_fields(format!("metadata.namespace!={}", cluster.namespace))
        .metadata_only()
        .only_first(MAX_POOLS.into(), MAX_POOLS.into());
    let mut pools = Vec::new();
    let add =
        |pool: PartialObjectMeta| pools.extend(pool.metadata.namespace.zip(pool.metadata.name));
    FactReader::new(cluster).for_each(&others, add).await;
    pools
}
