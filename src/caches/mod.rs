//! The objects that admission and the controllers read: one cache for each kind, shared by everybody in the process.
//!
//! [`Caches`] has a function for each cache that they share. An object is cut down to the fields that somebody uses while it
//! is decoded. Admission asks [`ClusterStores`] and [`PodStores`], which keep indexes over the caches.
//!
//! To watch another kind: define the part of it that is used, and add a function to [`Caches`].

mod cluster;
mod daemon_progress;
mod index;
mod matched_nodes;
mod nad_list;
mod namespaces;
mod node_states;
mod nodes;
mod openshift;
mod platform;
mod pods;
mod policies;
mod pools;
mod recent;
mod reported_status;
mod shared;
mod stored_nad;

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::DaemonSet;

pub use crate::k8s::{
    cache::{Cache, CacheChange, CacheStatus, Cached},
    object::ObjectKey,
};
pub use cluster::{ClusterStores, StoreUnavailable};
pub use matched_nodes::StoredStatus;
pub use nad_list::NadListError;
pub use namespaces::NamespaceSummary;
pub use node_states::{KEEP_UNTIL, NodeStateSummary, WrittenState};
pub use nodes::{CORDONED_BY_OPERATOR, NodeSummary};
pub use openshift::{ApiServerConfig, Infrastructure, MachinePool};
pub use platform::Platform;
pub use pods::PodStores;
pub use policies::{StoredPolicy, SupportedNics};
pub use pools::StoredPool;
pub use shared::Caches;
pub(crate) use stored_nad::NadOwner;
pub use stored_nad::StoredNad;
pub(crate) use stored_nad::nad_collection;

/// Returns the node selector of a `DaemonSet`.
pub fn node_selector(daemon_set: &DaemonSet) -> Option<&BTreeMap<String, String>> {
    let template = &daemon_set.spec.as_ref()?.template;
    template.spec.as_ref()?.node_selector.as_ref()
}

/// Returns whether Kubernetes has found no node for the pods of a `DaemonSet`.
pub fn has_no_node(daemon_set: &DaemonSet) -> bool {
    let status = daemon_set.status.as_ref();
    status.is_some_and(|status| {
        status.observed_generation.is_some() && status.desired_number_scheduled == 0
    })
}
