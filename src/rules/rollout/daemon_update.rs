//! Decides when the config daemons may get a new pod template.
//!
//! Each new config daemon deletes the pod of its device plugin, which bypasses `maxUnavailable` of
//! that DaemonSet. If the successors cannot start, no node has allocatable VFs. So the device
//! plugin gets its new template first, and the config daemons wait until one new pod works.

use std::time::Duration;

use jiff::Timestamp;

use crate::base::time::span;

/// The device plugin has no readiness probe, so a pod that crashes is ready for a moment.
const READY_FOR: Duration = Duration::from_secs(10);
/// The longest wait without an error. A failed node blocks its device plugin, and the new config
/// daemon can be its repair. A node that is down starts no pod.
const WAIT_LIMIT: Duration = Duration::from_secs(120);

/// A pod of the DaemonSet of the device plugin that is not being deleted.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PluginPod {
    /// The generation of the template from which Kubernetes has created the pod.
    pub(crate) generation: Option<Box<str>>,
    /// The hash of that template.
    pub(crate) hash: Option<Box<str>>,
    pub(crate) ready_since: Option<Timestamp>,
    /// The reason why the pod cannot start, or has crashed.
    pub(crate) error: Option<Box<str>>,
}

/// An update of the device plugin that has not replaced all pods.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PluginUpdate<'a> {
    /// The generation of the wanted template. `None` until Kubernetes has read that template.
    pub(crate) generation: Option<&'a str>,
    /// `None` before their first list.
    pub(crate) pods: Option<&'a [PluginPod]>,
    /// True if a node has no pod, for example because a quota denies it.
    pub(crate) lacks_pods: bool,
}

/// The reason why the config daemons keep their template.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DaemonWait {
    /// No new device plugin has run for long enough. Only this wait has a time limit.
    Untested,
    /// Kubernetes has not created a pod.
    MissingPod,
    /// A new device plugin has this error.
    Failing(Box<str>),
}

impl PluginUpdate<'_> {
    /// Returns `None` if the config daemons may be replaced. `untested_for` is the time since the
    /// beginning of the wait, or since its last error.
    pub(crate) fn daemon_wait(&self, untested_for: Duration, now: Timestamp) -> Option<DaemonWait> {
        let untested = (untested_for < WAIT_LIMIT).then_some(DaemonWait::Untested);
        let Some(pods) = self.pods else {
            return untested;
        };
        // A revert keeps the pods of an earlier generation, which have the hash of the new pods.
        let newest = pods
            .iter()
            .find(|pod| self.generation.is_some() && pod.generation.as_deref() == self.generation);
        let (updated, old): (Vec<_>, Vec<_>) = pods
            .iter()
            .partition(|pod| newest.is_some_and(|newest| newest.hash == pod.hash));
        let is_proven = updated
            .iter()
            .filter_map(|pod| pod.ready_since)
            .any(|since| span(since, now) >= READY_FOR);
        if is_proven || old.iter().all(|pod| pod.ready_since.is_none()) {
            return None;
        }
        match updated.iter().find_map(|pod| pod.error.clone()) {
            Some(error) => Some(DaemonWait::Failing(error)),
            None if self.lacks_pods => Some(DaemonWait::MissingPod),
            None => untested,
        }
    }
}

impl DaemonWait {
    /// Describes the awaited event and the way out. `deploy/wait.sh` reads the first four words.
    pub(crate) fn describe(&self) -> String {
        let rest = match self {
            Self::Untested | Self::MissingPod => "This takes at most 2 minutes, unless its pod \
                fails. In that case, correct or revert its image or settings"
                .to_owned(),
            Self::Failing(error) => format!(
                "Its pod reports {error}, so correct or revert its image or settings. If its node \
                 is the cause, delete the pod of the device plugin on another node"
            ),
        };
        format!("a new device plugin that works, before the config daemons restart. {rest}")
    }
}

#[cfg(test)]
mod tests {
    use super::{DaemonWait::*, *};

    const NOW: i64 = 1000;

    fn pod(generation: &str, hash: &str, ready_for: Option<i64>) -> PluginPod {
        PluginPod {
            generation: Some(generation.into()),
            hash: Some(hash.into()),
            ready_since: ready_for.map(|seconds| Timestamp::from_second(NOW - seconds).unwrap()),
            error: None,
        }
    }

    fn update(pods: &[PluginPod]) -> PluginUpdate<'_> {
        PluginUpdate {
            generation: Some("3"),
            pods: Some(pods),
            lacks_pods: false,
        }
    }

    /// Returns the waits just before the time limit, and at it.
    fn waits(update: PluginUpdate<'_>) -> [Option<DaemonWait>; 2] {
        let now = Timestamp::from_second(NOW).unwrap();
        [119, 120].map(|seconds| update.daemon_wait(Duration::from_secs(seconds), now))
    }

    #[test]
    fn the_config_daemons_wait_until_a_new_device_plugin_has_run_for_ten_seconds() {
        for (ready_for, wait) in [
            (None, Some(Untested)),
            (Some(9), Some(Untested)),
            (Some(10), None),
        ] {
            let pods = [pod("1", "old", Some(900)), pod("3", "new", ready_for)];
            assert_eq!(waits(update(&pods)), [wait, None], "{ready_for:?}");
        }
    }

    #[test]
    fn no_time_ends_the_wait_for_a_pod_that_fails_or_is_missing() {
        // A pod is ready between two crashes.
        for ready_for in [None, Some(2)] {
            let mut pods = [pod("1", "old", Some(900)), pod("3", "new", ready_for)];
            pods[1].error = Some("Error".into());
            assert_eq!(waits(update(&pods))[1], Some(Failing("Error".into())));
            let denied = PluginUpdate {
                lacks_pods: true,
                ..update(&pods[..1])
            };
            assert_eq!(waits(denied)[1], Some(MissingPod));
        }
    }

    #[test]
    fn only_the_pods_of_the_wanted_template_prove_or_fail_it() {
        let mut pods = [pod("3", "a", Some(900)), pod("2", "wrong", None)];
        pods[1].error = Some("Error".into());
        for (generation, pods) in [
            (None, Some(&pods[..])),
            (Some("4"), Some(&pods[..])),
            (Some("3"), None),
        ] {
            let update = PluginUpdate {
                generation,
                pods,
                lacks_pods: false,
            };
            assert_eq!(waits(update), [Some(Untested), None], "{update:?}");
        }
    }

    #[test]
    fn nothing_waits_after_a_revert_or_without_a_working_device_plugin() {
        let reverted = [
            pod("1", "a", Some(900)),
            pod("2", "b", Some(900)),
            pod("3", "a", None),
        ];
        let broken = [pod("1", "a", None), pod("3", "b", None)];
        for pods in [&reverted[..], &broken, &[]] {
            assert_eq!(waits(update(pods)), [None, None], "{pods:?}");
        }
    }
}
