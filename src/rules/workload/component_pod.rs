//! The pods of the components, and the decision which of them count as failing.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use serde::Deserialize;

use super::container::pod_condition;
use crate::{
    api::{STARTED_EARLY, WAIT_FOR_CONFIG, labels::DRA_DRIVER_LABEL},
    base::time::after,
    rules::{
        render::{CONFIG_DAEMON, Component, DEVICE_PLUGIN},
        workload::{
            container::{Container, containers},
            daemon_update::PluginPod,
            pod::{container_starts, describe_cause, is_creating, ready_since, waiting_cause},
            pod_state::{PodState, PodVerdict},
        },
    },
};

/// The time for which a pod may be not ready before this changes the condition `Ready` from True to
/// False. A rolling update and a new node need some time.
const GRACE: Duration = Duration::from_secs(60);
/// The init container of the device plugin, which runs the image of the config daemon.
const GATE_CONTAINER: &str = "sriov-device-plugin-init";
/// The advice if this container fails.
const GATE_ADVICE: &str = "The init container fails. If the config daemon lacks the command \
    wait-for-config, turn off the feature gate blockDevicePluginUntilConfigured";

/// A pod of a component.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(from = "Pod")]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct ComponentPod {
    /// `None` if the pod does not count for the readiness of its component.
    pub(crate) health: Option<PodHealth>,
    pub(crate) node: Option<Box<str>>,
    /// True if it is a pod of the config daemon.
    pub(crate) is_daemon: bool,
    pub(crate) is_deleted: bool,
    /// The time of its creation, if it is a pod of the device plugin.
    pub(crate) plugin_since: Option<Timestamp>,
    /// True if it is a pod of the device plugin that waits for the config daemon.
    pub(crate) waits_for_daemon: bool,
    /// True if the operator has ended this wait before the config daemon had finished.
    pub(crate) has_started_early: bool,
    /// `None` for a deleted pod, and for other programs than the device plugin.
    pub(crate) plugin: Option<Box<PluginPod>>,
}

impl From<Pod> for ComponentPod {
    fn from(pod: Pod) -> Self {
        let app = pod.labels().get("app").map(String::as_str);
        let is_plugin = app == Some(DEVICE_PLUGIN);
        let is_deleted = pod.metadata.deletion_timestamp.is_some();
        // The DRA driver has the label `app` of the device plugin.
        let is_driver = pod.labels().contains_key(DRA_DRIVER_LABEL);
        Self {
            health: PodHealth::new(&pod),
            plugin: (is_plugin && !is_driver && !is_deleted).then(|| plugin_pod(&pod).into()),
            is_daemon: app == Some(CONFIG_DAEMON),
            is_deleted,
            waits_for_daemon: is_plugin && pod.annotations().contains_key(WAIT_FOR_CONFIG),
            has_started_early: is_plugin
                && pod.annotations().contains_key(STARTED_EARLY)
                && !is_deleted,
            node: pod.spec.and_then(|spec| spec.node_name).map(Box::from),
            plugin_since: if is_plugin {
                pod.metadata.creation_timestamp.map(|time| time.0)
            } else {
                None
            },
        }
    }
}

fn plugin_pod(pod: &Pod) -> PluginPod {
    let label = |key: &str| pod.labels().get(key).map(|value| value.as_str().into());
    let error = pod.status.as_ref().and_then(|status| {
        match waiting_cause(pod).and_then(|(reason, _)| reason.as_deref()) {
            Some(reason) if !is_creating(reason) => Some(steady_reason(reason)),
            _ if containers(pod).any(Container::has_failed) => Some("CrashLoopBackOff"),
            // The kubelet has rejected the pod.
            _ if status.phase.as_deref() == Some("Failed") => status.reason.as_deref(),
            _ => None,
        }
    });
    PluginPod {
        generation: label("pod-template-generation"),
        hash: label("controller-revision-hash"),
        ready_since: ready_since(pod),
        blocked_since: container_starts(pod)
            .max()
            .filter(|_| pod.annotations().contains_key(WAIT_FOR_CONFIG)),
        error: error.map(|reason| describe_cause(reason, "").into()),
        ..PluginPod::default()
    }
}

/// Returns one reason for an image that the kubelet cannot pull, because it alternates between two.
fn steady_reason(reason: &str) -> &str {
    match reason {
        "ErrImagePull" => "ImagePullBackOff",
        reason => reason,
    }
}

/// The readiness of one pod.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct PodHealth {
    component: Component,
    pub(crate) state: PodState,
    /// The time since which the pod is ready or not ready.
    since: Timestamp,
    /// The reason why it is not ready.
    cause: PodCause,
}

/// The reason why a pod is not ready, as the pod reports it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PodCause {
    /// The reason, which does not change while the cause lasts.
    reason: String,
    pub(crate) message: String,
    /// True if [`GATE_CONTAINER`] fails.
    fails_at_gate: bool,
}

impl PodHealth {
    /// Returns `None` if the node of the pod does not report.
    pub(crate) fn new(pod: &Pod) -> Option<Self> {
        let app = pod.metadata.labels.as_ref()?.get("app")?;
        let component = Component::ALL
            .into_iter()
            .find(|component| component.daemon_set() == Some(app))?;
        pod.status.as_ref()?;
        let state = PodState::new(pod);
        let ready = pod_condition(pod, "Ready");
        let ready_cause = || ready.map_or((&None, &None), |ready| (&ready.reason, &ready.message));
        let (reason, message) = waiting_cause(pod).unwrap_or_else(ready_cause);
        let reason = match reason.as_deref().unwrap_or_default() {
            "" if !state.is_ready => return None,
            _ if state.crashed.is_some() => "CrashLoopBackOff",
            reason => steady_reason(reason),
        };
        let created = pod.metadata.creation_timestamp.as_ref();
        let changed = ready.and_then(|ready| ready.last_transition_time.as_ref());
        Some(Self {
            component,
            state,
            since: changed.or(created)?.0,
            cause: PodCause {
                reason: reason.to_owned(),
                message: message.clone().unwrap_or_default(),
                fails_at_gate: containers(pod)
                    .any(|it| it.status.name == GATE_CONTAINER && it.has_failed()),
            },
        })
    }
}

/// The pods of one component that are not ready.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FailingPods {
    pub(crate) component: Component,
    failing: usize,
    total: usize,
    /// One of them, if possible one with a message.
    pub(crate) name: String,
    pub(crate) cause: PodCause,
}

impl FailingPods {
    /// Keeps the message for as long as the cause lasts, because the kubelet's message contains a
    /// back-off time that keeps changing.
    pub(crate) fn keep_message(&mut self, before: Option<&PodCause>) {
        let before = before.filter(|before| before.reason == self.cause.reason);
        if let Some(before) = before.filter(|before| !before.message.is_empty()) {
            self.cause.message.clone_from(&before.message);
        }
    }

    pub(crate) fn text(&self) -> String {
        let PodCause {
            reason,
            message,
            fails_at_gate,
        } = &self.cause;
        let cause = describe_cause(reason, message);
        let text = format!(
            "{} of {} pods are not ready: {cause}",
            self.failing, self.total
        );
        if *fails_at_gate {
            format!("{text}. {GATE_ADVICE}")
        } else {
            text
        }
    }
}

/// Returns the components whose pods fail, and the time at which the result changes even if no pod
/// changes.
pub(crate) fn find_failing<'a>(
    pods: &(impl Iterator<Item = (&'a str, &'a PodHealth)> + Clone),
    was_ready: bool,
    now: Timestamp,
) -> (Vec<FailingPods>, Option<Timestamp>) {
    let mut found = Vec::new();
    let mut changes_at = None;
    for component in Component::ALL {
        let mut total = 0;
        let mut failing = Vec::new();
        for (name, pod) in pods.clone().filter(|(_, pod)| pod.component == component) {
            let verdict = pod.state.judge(now);
            total += usize::from(verdict != PodVerdict::Updating);
            let grace_end = after(pod.since, GRACE);
            let (is_failing, next) = match verdict {
                PodVerdict::Ready | PodVerdict::Updating => (false, None),
                PodVerdict::Crashing => (true, pod.state.recovers_at),
                _ if was_ready && now < grace_end => (false, Some(grace_end)),
                _ => (true, None),
            };
            changes_at = changes_at.into_iter().chain(next).min();
            if is_failing {
                failing.push((name, pod));
            }
        }
        let mut explained = failing
            .iter()
            .filter(|(_, pod)| !pod.cause.message.is_empty());
        if let Some((name, pod)) = explained.next().or(failing.first()) {
            found.push(FailingPods {
                component,
                failing: failing.len(),
                total,
                name: (*name).to_owned(),
                cause: pod.cause.clone(),
            });
        }
    }
    (found, changes_at)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const CREATED: &str = "2026-01-01T12:00:00Z";

    fn at(seconds: i64) -> Timestamp {
        let created: Timestamp = CREATED.parse().unwrap();
        created + jiff::SignedDuration::from_secs(seconds)
    }

    #[test]
    fn only_a_real_error_fails_a_device_plugin_and_the_dra_driver_is_none() {
        let waiting = |reason: &str| json!({"state": {"waiting": {"reason": reason}}});
        let restarted =
            json!({"state": {"running": {}}, "lastState": {"terminated": {"exitCode": 1}}});
        for (container, error) in [
            (waiting("ContainerCreating"), None),
            (waiting("PodInitializing"), None),
            (waiting("ErrImagePull"), Some("ImagePullBackOff")),
            (restarted, Some("CrashLoopBackOff")),
            (
                json!({"state": {"terminated": {"exitCode": 0}}}),
                Some("CrashLoopBackOff"),
            ),
        ] {
            let mut pod = json!({
                "metadata": {"labels": {"app": DEVICE_PLUGIN}},
                "status": {"containerStatuses": [container]},
            });
            let plugin = |pod: &Value| ComponentPod::deserialize(pod).unwrap().plugin;
            assert_eq!(plugin(&pod).unwrap().error.as_deref(), error);
            pod["metadata"]["labels"][DRA_DRIVER_LABEL] = "true".into();
            assert_eq!(plugin(&pod), None);
        }
    }

    #[test]
    fn a_restart_of_a_device_plugin_begins_its_test_again() {
        let container = json!({"state": {"running": {"startedAt": at(21)}}});
        let status = json!({"conditions": ready("True"), "containerStatuses": [container]});
        let pod = Pod::deserialize(json!({"status": status})).unwrap();
        assert_eq!(plugin_pod(&pod).ready_since, Some(at(21)));
    }

    fn health(status: &Value) -> Option<PodHealth> {
        let pod = json!({
            "metadata": {"creationTimestamp": CREATED, "labels": {"app": "sriov-network-config-daemon"}},
            "status": status,
        });
        let pod: ComponentPod = serde_json::from_value(pod).unwrap();
        pod.health
    }

    fn check(
        statuses: &[Value],
        was_ready: bool,
        seconds: i64,
    ) -> (Option<FailingPods>, Option<Timestamp>) {
        let pods: Vec<PodHealth> = statuses.iter().filter_map(health).collect();
        let pods = pods.iter().map(|pod| ("daemon", pod));
        let (mut failing, changes_at) = find_failing(&pods, was_ready, at(seconds));
        (failing.pop(), changes_at)
    }

    fn text(statuses: &[Value], was_ready: bool, seconds: i64) -> String {
        let (failing, _) = check(statuses, was_ready, seconds);
        failing.map_or_default(|pods| pods.text())
    }

    fn ready(status: &str) -> Value {
        json!([{"type": "Ready", "status": status, "lastTransitionTime": CREATED}])
    }

    fn waiting(reason: &str, message: &str) -> Value {
        json!({"conditions": ready("False"), "containerStatuses": [{
            "name": "daemon", "image": "x", "imageID": "", "ready": false, "restartCount": 0,
            "state": {"waiting": {"reason": reason, "message": message}},
        }]})
    }

    fn crashing(is_ready: bool, message: &str) -> Value {
        let state = if is_ready {
            json!({"running": {"startedAt": CREATED}})
        } else {
            json!({"waiting": {"reason": "CrashLoopBackOff", "message": message}})
        };
        json!({"conditions": ready(if is_ready { "True" } else { "False" }), "containerStatuses": [{
            "name": "daemon", "image": "x", "imageID": "", "ready": is_ready, "restartCount": 4, "state": state,
            "lastState": {"terminated": {"exitCode": 1, "startedAt": "2026-01-01T11:59:00Z",
                "finishedAt": "2026-01-01T11:59:01Z"}},
        }]})
    }

    #[test]
    fn a_pod_that_cannot_start_is_named_with_its_reason() {
        let pods = [
            json!({"conditions": ready("True")}),
            waiting("ImagePullBackOff", "Back-off pulling image \"x\""),
        ];
        let expected = "1 of 2 pods are not ready: ImagePullBackOff: Back-off pulling image \"x\"";
        assert_eq!(text(&pods, false, 1), expected);
        // While the config is Ready, a new pod has some time.
        assert_eq!(check(&pods, true, 1), (None, Some(at(60))));
        assert_eq!(text(&pods, true, 60), expected);
    }

    #[test]
    fn the_text_stays_while_the_cause_does() {
        let pods = |reason, message| check(&[waiting(reason, message)], false, 1).0.unwrap();
        let first = pods("ErrImagePull", "not found");
        let mut second = pods("ImagePullBackOff", "back-off");
        second.keep_message(Some(&first.cause));
        assert_eq!(second, first);
        let mut third = pods("CreateContainerConfigError", "no key");
        third.keep_message(Some(&second.cause));
        assert_eq!(third.cause.message, "no key");
    }

    #[test]
    fn repeated_reboots_of_the_node_are_no_crash_loop() {
        let mut status = crashing(true, "");
        assert!(text(&[status.clone()], true, 1).contains("CrashLoopBackOff"));
        let last = &mut status["containerStatuses"][0]["lastState"]["terminated"];
        last["exitCode"] = 255.into();
        last["reason"] = "Unknown".into();
        assert_eq!(text(&[status], true, 1), "");
    }

    #[test]
    fn a_pod_in_a_crash_loop_is_not_healthy_while_it_runs() {
        let expected = "1 of 1 pods are not ready: CrashLoopBackOff: back-off 10s";
        assert_eq!(text(&[crashing(false, "back-off 10s")], true, 0), expected);
        let (running, _) = check(&[crashing(true, "")], true, 5);
        assert_eq!(running.unwrap().cause.reason, "CrashLoopBackOff");
        assert_eq!(check(&[crashing(true, "")], true, 60), (None, None));
    }

    #[test]
    fn a_pod_of_a_node_that_is_down_does_not_count() {
        let running = json!({"conditions": ready("False"), "containerStatuses": [{
            "name": "daemon", "image": "x", "imageID": "", "ready": true, "restartCount": 0,
            "state": {"running": {"startedAt": CREATED}},
        }]});
        let mut crashed_long_ago = crashing(true, "");
        crashed_long_ago["conditions"] = ready("False");
        assert_eq!(
            check(&[running, crashed_long_ago], false, 600),
            (None, None)
        );
    }

    #[test]
    fn a_device_plugin_that_waits_for_the_configuration_of_its_node_does_not_count() {
        let is_counted = |annotations: Value| {
            let ready = json!({"type": "Ready", "status": "False", "reason": "ContainersNotReady"});
            let pod = json!({
                "metadata": {"creationTimestamp": CREATED, "labels": {"app": "sriov-device-plugin"}, "annotations": annotations},
                "status": {"conditions": [ready]},
            });
            let health = PodHealth::new(&serde_json::from_value(pod).unwrap()).unwrap();
            let (failing, _) = find_failing(&[("plugin", &health)].into_iter(), false, at(600));
            !failing.is_empty()
        };
        assert!(is_counted(json!({})));
        assert!(!is_counted(json!({WAIT_FOR_CONFIG: "true"})));
    }

    #[test]
    fn only_a_failure_of_the_init_container_names_the_feature_gate() {
        let ended =
            |code: i32, reason: &str| json!({"terminated": {"exitCode": code, "reason": reason}});
        let waits = |reason: &str| json!({"waiting": {"reason": reason}});
        let runs = json!({"running": {}});
        let none = json!({});
        for (name, state, last, is_named) in [
            (GATE_CONTAINER, ended(1, "Error"), &none, true),
            (
                GATE_CONTAINER,
                waits("CrashLoopBackOff"),
                &ended(1, "Error"),
                true,
            ),
            (
                GATE_CONTAINER,
                runs.clone(),
                &ended(128, "StartError"),
                true,
            ),
            (GATE_CONTAINER, waits("CreateContainerError"), &none, true),
            (GATE_CONTAINER, waits("ImagePullBackOff"), &none, false),
            (GATE_CONTAINER, runs, &ended(255, "Unknown"), false),
            (
                GATE_CONTAINER,
                ended(0, "Completed"),
                &ended(1, "Error"),
                false,
            ),
            ("sriov-cni", ended(1, "Error"), &none, false),
        ] {
            let status = json!({
                "conditions": [{"type": "Ready", "status": "False", "reason": "ContainersNotReady"}],
                "initContainerStatuses": [{
                    "name": name, "image": "x", "imageID": "", "ready": false, "restartCount": 1, "state": state, "lastState": last,
                }],
            });
            let text = text(&[status], false, 1);
            assert!(text.starts_with("1 of 1 pods"), "{state}: {text}");
            assert_eq!(
                text.contains("blockDevicePluginUntilConfigured"),
                is_named,
                "{state}"
            );
        }
    }

    #[test]
    fn a_pod_with_a_message_explains_the_others() {
        let creating = waiting("ContainerCreating", "");
        let pods = [creating.clone(), waiting("ContainerCreating", "no Secret")];
        let expected = "2 of 2 pods are not ready: ContainerCreating: no Secret";
        assert_eq!(text(&pods, false, 1), expected);
        assert_eq!(
            text(&[creating], false, 1),
            "1 of 1 pods are not ready: ContainerCreating"
        );
    }
}
