//! Reads the progress of an update from a DaemonSet.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::apps::v1::DaemonSet;
use kube::ResourceExt as _;

use crate::base::time::span;

/// The time in which a DaemonSet usually replaces a pod, with the pull of its image.
pub(crate) const UPDATE_STEP: Duration = Duration::from_secs(300);

/// Returns true if the status is about an earlier spec.
pub(crate) fn has_unread_spec(live: &DaemonSet) -> bool {
    let status = live.status.as_ref();
    let observed = status.and_then(|status| status.observed_generation);
    observed.is_some() && observed < live.metadata.generation
}

/// Returns the number of pods that an update has not replaced yet.
pub(crate) fn count_outdated(live: &DaemonSet) -> i32 {
    live.status.as_ref().map_or(0, |status| {
        let updated = status.updated_number_scheduled.unwrap_or_default();
        (status.current_number_scheduled - updated).max(0)
    })
}

/// Returns true if an update has begun or advanced within [`UPDATE_STEP`].
pub(crate) fn has_recent_step(live: &DaemonSet, now: Timestamp) -> bool {
    // While old pods are left, each change of the status is a step of the update.
    live.managed_fields()
        .iter()
        .filter(|write| write.subresource.is_none() || count_outdated(live) > 0)
        .filter_map(|write| write.time.as_ref())
        .any(|time| span(time.0, now) < UPDATE_STEP)
}

pub(crate) fn has_image(live: &DaemonSet, image: &str) -> bool {
    let pod = live
        .spec
        .iter()
        .filter_map(|spec| spec.template.spec.as_ref());
    pod.flat_map(|pod| pod.init_containers.iter().flatten().chain(&pod.containers))
        .any(|container| container.image.as_deref() == Some(image))
}
