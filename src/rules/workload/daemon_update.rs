//! Decides when the config daemons may get a new pod template.
//!
//! Each new config daemon deletes the pod of its device plugin, which bypasses `maxUnavailable` of
//! that DaemonSet. If the successors cannot start, no node has allocatable VFs. So the device
//! plugin gets its new template first, and the config daemons wait until one new pod works.

use std::time::Duration;

use jiff::Timestamp;

use crate::{
    base::time::span,
    rules::{
        drain::protocol::{has_drain_request, is_draining_or_drained},
        model::NodeSummary,
        rollout::{stored::NodeStateSummary, terms::DaemonReport},
    },
};

/// The device plugin has no readiness probe, so a pod that crashes is ready for a moment. The
/// templates have the same time as `minReadySeconds`.
const READY_FOR: Duration = Duration::from_secs(30);
/// The longest wait without an error. A failed node blocks its device plugin, and the new config
/// daemon can be its repair. A node that is down starts no pod.
const WAIT_LIMIT: Duration = Duration::from_secs(140);
/// The longest wait for a blocked device plugin, whose node has no allocatable VFs meanwhile. A
/// working config daemon looks for such a pod every 30 seconds.
const BLOCKED_LIMIT: Duration = Duration::from_secs(45);

/// A pod of the DaemonSet of the device plugin that is not being deleted.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PluginPod {
    /// The generation of the template from which Kubernetes has created the pod.
    pub(crate) generation: Option<Box<str>>,
    /// The hash of that template.
    pub(crate) hash: Option<Box<str>>,
    /// The time since which the pod has been ready without a restart.
    pub(crate) ready_since: Option<Timestamp>,
    /// The time since which the pod has waited for its config daemon.
    pub(crate) blocked_since: Option<Timestamp>,
    /// True if that config daemon is changing its node. A new one would bring no VFs sooner.
    pub(crate) is_node_busy: bool,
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
        let stays_blocked = |pod: &&PluginPod| {
            !pod.is_node_busy
                && pod
                    .blocked_since
                    .is_some_and(|since| span(since, now) >= BLOCKED_LIMIT)
        };
        match updated.iter().find_map(|pod| pod.error.clone()) {
            Some(error) => Some(DaemonWait::Failing(error)),
            None if self.lacks_pods => Some(DaemonWait::MissingPod),
            None if !updated.is_empty() && updated.iter().all(stays_blocked) => None,
            None => untested,
        }
    }
}

impl DaemonWait {
    /// Describes the awaited event and the way out.
    pub(crate) fn describe(&self) -> String {
        let rest = match self {
            Self::Untested | Self::MissingPod => format!(
                "Once its DaemonSet is updated, this takes at most {} seconds, unless its pod \
                 fails. In that case, correct or revert its image or settings",
                WAIT_LIMIT.as_secs()
            ),
            Self::Failing(error) => format!(
                "Its pod reports {error}, so correct or revert its image or settings. If its node \
                 is the cause, delete the pod of the device plugin on another node"
            ),
        };
        format!("a new device plugin that works, before the config daemons restart. {rest}")
    }
}

/// Returns true if a node has the VFs of its spec, so that a new device plugin can start without
/// the config daemon. Version 1.6.0 of that cannot unblock the pod, and neither can one that
/// crashes.
pub(crate) fn is_configured(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    state.report == DaemonReport::Applied
        // An earlier report can be that of the previous boot.
        && state.times.report >= node.ready_changed_at
        && !node.is_down
        && !has_drain_request(node.daemon_request())
        && !is_draining_or_drained(state.drain_progress())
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
            ..PluginPod::default()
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
        [139, 140].map(|seconds| update.daemon_wait(Duration::from_secs(seconds), now))
    }

    #[test]
    fn the_config_daemons_wait_until_a_new_device_plugin_has_run_for_30_seconds() {
        for (ready_for, wait) in [
            (None, Some(Untested)),
            (Some(29), Some(Untested)),
            (Some(30), None),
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

    #[test]
    fn a_node_is_configured_only_after_a_success_of_its_present_boot() {
        let ago = |seconds: i64| Timestamp::from_second(NOW - seconds).unwrap();
        for (report, reported, up_for, expected) in [
            (DaemonReport::Applied, 10, 20, true),
            (DaemonReport::Applied, 900, 20, false),
            (DaemonReport::Outdated, 10, 900, false),
            (DaemonReport::InProgress(None), 10, 900, false),
            (DaemonReport::Failed("".into()), 10, 900, false),
        ] {
            let mut node = NodeSummary::default();
            node.ready_changed_at = Some(ago(up_for));
            let mut state = NodeStateSummary::unknown();
            (state.report, state.times.report) = (report, Some(ago(reported)));
            assert_eq!(is_configured(&node, &state), expected, "{state:?}");
            node.is_down = true;
            assert!(!is_configured(&node, &state));
        }
    }

    #[test]
    fn the_wait_ends_when_each_new_device_plugin_has_been_blocked_for_45_seconds() {
        for (blocked_for, wait) in [([45, 45], None), ([45, 44], Some(Untested))] {
            let [first, second] = blocked_for.map(|seconds| PluginPod {
                blocked_since: Timestamp::from_second(NOW - seconds).ok(),
                ..pod("3", "new", None)
            });
            let pods = [pod("1", "old", Some(900)), first, second];
            assert_eq!(waits(update(&pods))[0], wait);
        }
    }

    #[test]
    fn a_device_plugin_on_a_node_that_is_changing_gets_the_whole_time() {
        let blocked = PluginPod {
            blocked_since: Timestamp::from_second(NOW - 100).ok(),
            is_node_busy: true,
            ..pod("3", "new", None)
        };
        let pods = [pod("1", "old", Some(900)), blocked];
        assert_eq!(waits(update(&pods)), [Some(Untested), None]);
    }
}
