//! Reads the progress of an update from a Deployment.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::apps::v1::Deployment;
use kube::ResourceExt as _;

use crate::base::time::span;

/// The time in which a new replica of the operator usually becomes ready, or begins to lead.
const UPDATE_STEP: Duration = Duration::from_secs(60);

/// Returns the number of replicas that an update has not deleted yet.
pub(crate) fn count_outdated(live: &Deployment) -> i32 {
    live.status.as_ref().map_or(0, |status| {
        let updated = status.updated_replicas.unwrap_or_default();
        (status.replicas.unwrap_or_default() - updated).max(0)
    })
}

/// Returns true if an update can have begun or advanced within [`UPDATE_STEP`].
pub(crate) fn has_recent_step(live: &Deployment, now: Timestamp) -> bool {
    let mut writes = live
        .managed_fields()
        .iter()
        .filter_map(|write| write.time.as_ref());
    live.metadata.generation > Some(1) && writes.any(|time| span(time.0, now) < UPDATE_STEP)
}
