//! Decides if a container has failed.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ContainerStateTerminated, ContainerStatus, Pod, PodCondition};

use crate::base::{names::check_dns_label, time::span};

/// A container that crashes again within this time is in a crash loop. The kubelet uses the same
/// time.
const CRASH_LOOP: Duration = Duration::from_secs(600);
/// The time within which a program ends if it cannot start.
pub(super) const START_TIME: Duration = Duration::from_secs(60);

/// A container or an init container of a pod.
#[derive(Clone, Copy)]
pub(crate) struct Container<'a> {
    pub(crate) status: &'a ContainerStatus,
    pod: &'a Pod,
    is_init: bool,
}

/// Returns each init container, and then each other container.
pub(crate) fn containers(pod: &Pod) -> impl Iterator<Item = Container<'_>> {
    let lists = pod.status.iter().flat_map(|status| {
        [
            (&status.init_container_statuses, true),
            (&status.container_statuses, false),
        ]
    });
    lists.flat_map(move |(list, is_init)| {
        list.iter().flatten().map(move |status| Container {
            status,
            pod,
            is_init,
        })
    })
}

pub(crate) fn pod_condition<'a>(pod: &'a Pod, type_: &str) -> Option<&'a PodCondition> {
    let conditions = pod.status.as_ref()?.conditions.as_ref()?;
    conditions.iter().find(|it| it.type_ == type_)
}

/// Returns the condition that says if a pod has a sandbox. Older kubelets do not write it.
pub(super) fn sandbox_condition(pod: &Pod) -> Option<&PodCondition> {
    pod_condition(pod, "PodReadyToStartContainers")
}

impl<'a> Container<'a> {
    /// Returns the last run that has ended, if that run has failed.
    fn failed_run(self) -> Option<&'a ContainerStateTerminated> {
        let end = self.last_end()?;
        (!self.is_success(end) && !self.has_ended_for_reboot(end)).then_some(end)
    }

    /// The exit code alone proves nothing, because the device plugin ends with 0 after most errors.
    fn is_success(self, end: &ContainerStateTerminated) -> bool {
        end.exit_code == 0 && self.may_finish()
    }

    /// Returns true if the last run has failed, or if the command could not start.
    pub(crate) fn has_failed(self) -> bool {
        self.failed_run().is_some()
            || matches!(
                self.waiting_reason(),
                Some("CrashLoopBackOff" | "CreateContainerError" | "RunContainerError")
            )
    }

    /// Returns true if the container has restarted several times, and its last run has failed
    /// after a short time.
    pub(crate) fn is_crashing(self) -> bool {
        self.status.restart_count > 1
            && self
                .failed_run()
                .is_some_and(|end| run_time(end) < CRASH_LOOP)
    }

    /// Returns the end of a container that should run, whether it has failed or not.
    pub(crate) fn unplanned_end(self) -> Option<&'a ContainerStateTerminated> {
        self.present_end().filter(|end| !self.is_success(end))
    }

    /// Returns the failed run of a container that the kubelet has not tried to restart yet.
    pub(crate) fn present_failure(self) -> Option<&'a ContainerStateTerminated> {
        self.present_end().and(self.failed_run())
    }

    /// Returns the flags of `kubectl logs` for the run that has stopped this container, if its log
    /// can have the cause.
    pub(crate) fn crash_log_flags(self) -> Option<String> {
        let name = &self.status.name;
        // The node writes this name, and the user copies the command into a shell.
        check_dns_label(name).ok()?;
        if self.last_end().is_some() {
            let reason = self.failed_run()?.reason.as_deref();
            if matches!(reason, Some("StartError" | "ContainerCannotRun")) {
                return None;
            }
        }
        match self.waiting_reason() {
            Some("CrashLoopBackOff") => Some(format!("-c {name} --previous")),
            _ => self.present_end().map(|_| format!("-c {name}")),
        }
    }

    fn waiting_reason(self) -> Option<&'a str> {
        self.status
            .state
            .as_ref()?
            .waiting
            .as_ref()?
            .reason
            .as_deref()
    }

    fn present_end(self) -> Option<&'a ContainerStateTerminated> {
        self.status.state.as_ref()?.terminated.as_ref()
    }

    fn last_end(self) -> Option<&'a ContainerStateTerminated> {
        self.present_end()
            .or_else(|| self.status.last_state.as_ref()?.terminated.as_ref())
    }

    /// Returns false if the program should run for as long as its pod exists.
    fn may_finish(self) -> bool {
        let policy = self
            .pod
            .spec
            .as_ref()
            .and_then(|spec| spec.restart_policy.as_deref());
        let phase = self
            .pod
            .status
            .as_ref()
            .and_then(|status| status.phase.as_deref());
        self.is_init
            || matches!(policy, Some("Never" | "OnFailure"))
            || matches!(phase, Some("Succeeded" | "Failed"))
            || self.pod.metadata.deletion_timestamp.is_some()
    }

    fn has_ended_for_reboot(self, end: &ContainerStateTerminated) -> bool {
        // After a loss of power, the container runtime knows no reason.
        if matches!(
            end.reason.as_deref(),
            Some("Unknown" | "ContainerStatusUnknown")
        ) {
            return true;
        }
        // An orderly shutdown looks like any other end, but the pod then needs a new sandbox.
        let sandbox = sandbox_condition(self.pod);
        if sandbox.is_some_and(|it| it.status != "True") {
            return end.exit_code == 0;
        }
        // A quick reboot can leave that condition unchanged, but the init containers run again.
        // A native sidecar also restarts alone, so its start proves nothing.
        let init_starts = containers(self.pod)
            .filter(|it| it.is_init && !it.is_sidecar() && !self.is_init)
            .filter_map(Self::started_at);
        let created = sandbox.and_then(|it| it.last_transition_time.as_ref());
        let pod_start = init_starts.max().max(created.map(|time| time.0));
        let runs_again =
            self.present_end().is_none() && self.waiting_reason() != Some("CrashLoopBackOff");
        end.finished_at
            .as_ref()
            .is_some_and(|ended| Some(ended.0) < pod_start)
            || end.exit_code == 0 && run_time(end) >= START_TIME && runs_again
    }

    /// Returns true for an init container that runs beside the other containers.
    fn is_sidecar(self) -> bool {
        let specs = self
            .pod
            .spec
            .iter()
            .filter_map(|it| it.init_containers.as_ref());
        specs.flatten().any(|spec| {
            spec.name == self.status.name && spec.restart_policy.as_deref() == Some("Always")
        })
    }

    pub(super) fn running_since(self) -> Option<Timestamp> {
        Some(
            self.status
                .state
                .as_ref()?
                .running
                .as_ref()?
                .started_at
                .as_ref()?
                .0,
        )
    }

    fn started_at(self) -> Option<Timestamp> {
        self.running_since()
            .or_else(|| Some(self.present_end()?.started_at.as_ref()?.0))
    }
}

/// An unknown time counts as zero.
fn run_time(end: &ContainerStateTerminated) -> Duration {
    let times = end.started_at.as_ref().zip(end.finished_at.as_ref());
    times.map_or(Duration::ZERO, |(started, ended)| span(started.0, ended.0))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    /// Returns the end of a run that has begun at second 100.
    fn ended(code: i32, reason: &str, second: i64) -> Value {
        json!({"terminated": {
            "exitCode": code, "reason": reason, "startedAt": at(100), "finishedAt": at(second),
        }})
    }

    fn has_failed(pod: Value) -> bool {
        let pod: Pod = serde_json::from_value(pod).unwrap();
        let container = containers(&pod).last().unwrap();
        assert_eq!(container.is_crashing(), container.has_failed());
        container.has_failed()
    }

    #[test]
    fn code_0_is_a_success_only_for_a_container_that_may_finish() {
        for (list, policy, code, expected) in [
            ("containerStatuses", "Always", 0, true),
            ("containerStatuses", "OnFailure", 0, false),
            ("containerStatuses", "Never", 1, true),
            ("initContainerStatuses", "Always", 0, false),
            ("initContainerStatuses", "Always", 1, true),
        ] {
            let container = json!({"restartCount": 5, "state": ended(code, "", 102)});
            let pod = json!({"spec": {"restartPolicy": policy}, "status": {list: [container]}});
            assert_eq!(has_failed(pod), expected, "{list} {policy} {code}");
        }
    }

    #[test]
    fn a_container_that_runs_again_after_a_reboot_has_not_failed() {
        for (last, sandbox_since, expected) in [
            (ended(0, "Completed", 100), 100, true),
            (ended(0, "Completed", 120), 90, true),
            (ended(1, "Error", 400), 90, true),
            (ended(0, "Completed", 120), 200, false),
            (ended(143, "Error", 120), 200, false),
            (ended(255, "Unknown", 120), 90, false),
            (ended(0, "Completed", 400), 90, false),
        ] {
            let sandbox = json!({
                "type": "PodReadyToStartContainers", "status": "True",
                "lastTransitionTime": at(sandbox_since),
            });
            let container = json!({"restartCount": 2, "state": {"running": {}}, "lastState": last});
            let status = json!({"conditions": [sandbox], "containerStatuses": [container]});
            assert_eq!(has_failed(json!({"status": status})), expected, "{status}");
        }
    }

    #[test]
    fn the_restart_of_a_native_sidecar_is_no_reboot() {
        for (policy, expected) in [(Some("Always"), true), (None, false)] {
            let crashed = json!({
                "restartCount": 2, "state": {"running": {}}, "lastState": ended(1, "Error", 400),
            });
            let init = json!({"name": "proxy", "state": {"running": {"startedAt": at(500)}}});
            let pod = json!({
                "spec": {"initContainers": [{"name": "proxy", "restartPolicy": policy}]},
                "status": {"initContainerStatuses": [init], "containerStatuses": [crashed]},
            });
            assert_eq!(has_failed(pod), expected, "{policy:?}");
        }
    }

    #[test]
    fn code_0_after_a_long_run_is_a_failure_unless_the_pod_starts_again() {
        let end = ended(0, "Completed", 400);
        let looping = json!({"waiting": {"reason": "CrashLoopBackOff"}});
        for (state, init_since, expected) in
            [(&looping, 90, true), (&end, 90, true), (&end, 500, false)]
        {
            let status = json!({
                "initContainerStatuses": [{"state": {"running": {"startedAt": at(init_since)}}}],
                "containerStatuses": [{"restartCount": 2, "state": state, "lastState": end}],
            });
            assert_eq!(has_failed(json!({"status": status})), expected, "{status}");
        }
    }
}
