//! The objects that admission and the controllers read: one cache for each kind, shared by
//! everybody in the process.
//!
//! [`Caches`] has a function for each cache that they share. An object is cut down to the fields
//! that somebody uses while it is decoded. Admission asks [`ClusterStores`] and [`PodStores`],
//! which keep indexes over the caches.
//!
//! To watch another kind: define the part of it that is used in `rules`, and add a function to
//! [`Caches`].

mod annotation_warnings;
mod claims;
mod cluster;
mod index;
mod nad_collection;
mod nad_list;
mod network_names;
mod platform;
mod pod_watch;
mod pods;
mod recent;
mod shared;
mod shared_parts;

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::DaemonSet;

pub(crate) use claims::read_claims;
pub(crate) use cluster::{ClusterStores, PolicyList, StoreUnavailable};
pub(crate) use nad_collection::nad_collection;
pub(crate) use pod_watch::PodWatch;
pub(crate) use pods::PodStores;
pub(crate) use shared::Caches;

/// Returns the node selector of a `DaemonSet`.
pub(crate) fn node_selector(daemon_set: &DaemonSet) -> Option<&BTreeMap<String, String>> {
    let template = &daemon_set.spec.as_ref()?.template;
    template.spec.as_ref()?.node_selector.as_ref()
}

/// Returns whether Kubernetes has found no node for the pods of a `DaemonSet`.
pub(crate) fn has_no_node(daemon_set: &DaemonSet) -> bool {
    daemon_set.status.as_ref().is_some_and(|status| {
        status.observed_generation.is_some() && status.desired_number_scheduled == 0
    })
}
