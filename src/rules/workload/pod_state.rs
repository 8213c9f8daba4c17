//! Judges a pod of the operator or of a component, for the controller and for all commands.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use super::{
    container::{START_TIME, containers},
    pod::{is_creating, is_failed_pull, is_ready, ready_since, waiting_cause, why_not_running},
};
use crate::{api::WAIT_FOR_CONFIG, base::time::after};

/// The kubelet repeats its first attempt after this time.
const FIRST_RETRY: Duration = Duration::from_secs(10);

/// The verdict about a pod. A later variant is worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PodVerdict {
    Ready,
    /// The pod is being replaced, or waits for the configuration of its node.
    Updating,
    /// The pod is not ready, and names no error.
    Starting,
    /// The pod names an error that the next attempt can end.
    Retrying,
    /// The kubelet keeps failing to get an image or to create a container.
    CannotStart,
    /// A container is in a crash loop. The pod can be ready between two crashes.
    Crashing,
}

impl PodVerdict {
    /// Returns true if neither an update nor a reboot explains the state of the pod.
    pub(crate) fn has_error(self) -> bool {
        self >= Self::Retrying
    }

    pub(crate) fn is_broken(self) -> bool {
        self >= Self::CannotStart
    }
}

/// The facts from which the verdict follows at each time.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PodState {
    pub(crate) is_ready: bool,
    pub(crate) is_deleted: bool,
    pub(crate) waits_for_daemon: bool,
    /// The reason why the pod cannot start, or has crashed.
    pub(crate) error: Option<String>,
    /// The time from which that error shows that the pod cannot start.
    pub(crate) fails_at: Option<Timestamp>,
    /// The name of a container that has crashed several times.
    pub(crate) crashed: Option<String>,
    /// The end of the crash loop, if the container runs and keeps running.
    pub(crate) recovers_at: Option<Timestamp>,
}

impl PodState {
    pub(crate) fn new(pod: &Pod) -> Self {
        let crashing = containers(pod).filter(|it| it.is_crashing());
        let runs = crashing.map(|it| (it.running_since().or(ready_since(pod)), it.status));
        let crash = runs.max_by_key(|(since, _)| since.unwrap_or(Timestamp::MAX));
        let reason = waiting_cause(pod).and_then(|(reason, _)| reason.as_deref());
        let is_fatal =
            reason.is_some_and(|it| is_failed_pull(it) || it.starts_with("CreateContainer"));
        let created = pod.creation_timestamp().filter(|_| is_fatal);
        Self {
            is_ready: is_ready(pod),
            is_deleted: pod.metadata.deletion_timestamp.is_some(),
            waits_for_daemon: pod.annotations().contains_key(WAIT_FOR_CONFIG),
            error: why_not_running(pod).filter(|reason| !is_creating(reason)),
            fails_at: created.map(|time| after(time.0, FIRST_RETRY)),
            crashed: crash.map(|(_, container)| container.name.clone()),
            recovers_at: crash.and_then(|(since, _)| Some(after(since?, START_TIME))),
        }
    }

    pub(crate) fn judge(&self, now: Timestamp) -> PodVerdict {
        match self.error {
            _ if self.is_deleted => PodVerdict::Updating,
            _ if self.crashed.is_some() && self.recovers_at.is_none_or(|at| now < at) => {
                PodVerdict::Crashing
            }
            Some(_) if self.fails_at.is_some_and(|at| at <= now) => PodVerdict::CannotStart,
            Some(_) => PodVerdict::Retrying,
            None if self.waits_for_daemon => PodVerdict::Updating,
            None if self.is_ready => PodVerdict::Ready,
            None => PodVerdict::Starting,
        }
    }
}
