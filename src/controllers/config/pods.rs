//! Explains why pods of the components are not ready, for the condition `Ready`.
//!
//! A cache shows the pods of the components. If a pod does not say why it does not start, for example because a Secret is missing,
//! the operator reads the Events of that pod. If a DaemonSet has no pod, for example because of Pod Security, the operator reads the Events
//! of the DaemonSet. For healthy pods, it sends no request.

use std::{collections::BTreeMap, time::Duration};

use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ContainerStatus, Event, Pod};
use kube::{Api, Client, ResourceExt, api::ListParams};
use parking_lot::Mutex;
use serde::Deserialize;
use tracing::debug;

use super::ConfigKey;
use crate::{
    api::WAIT_FOR_CONFIG,
    controllers::Queue,
    k8s::{
        apply::LiveObject,
        cache::Subscription,
        call::call,
        collection::{Collection, SMALL_PAGE},
        event_time::last_seen,
        pod::waiting_cause,
    },
    render::Component,
    stores::{Cache, Caches},
    text::{one_line, shorten},
    time::after,
};

/// How long a pod may be not ready before this changes the condition `Ready` from True to False. A rolling update and a new
/// node need some time.
const GRACE: Duration = Duration::from_secs(60);
/// A container that crashes again within this time is in a crash loop. The kubelet uses the same time.
const CRASH_LOOP: Duration = Duration::from_secs(600);
/// How long the operator waits after a change, since many pods can change at the same time.
const BATCH_DELAY: Duration = Duration::from_secs(1);
/// The pause before the operator reads the Events of a pod again, while the cause of its failure is unknown.
const EXPLAIN_AGAIN: Duration = Duration::from_secs(10);
/// The longest reason and message of a pod, in bytes.
const MAX_CAUSE_BYTES: usize = 300;

/// A pod of a component. `None` if the pod does not count for the readiness of its component.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(from = "Pod")]
struct ComponentPod(Option<PodHealth>);

impl From<Pod> for ComponentPod {
    fn from(pod: Pod) -> Self {
        Self(PodHealth::new(&pod))
    }
}

/// The readiness of one pod.
#[derive(Clone, Debug, PartialEq)]
struct PodHealth {
    component: Component,
    is_ready: bool,
    /// True if a container is in a crash loop. The pod can be ready between two crashes.
    is_crashing: bool,
    /// Since when the pod is ready or not ready.
    since: Timestamp,
    /// The reason why it is not ready.
    cause: PodCause,
}

/// The reason why a pod is not ready, as the pod reports it.
#[derive(Clone, Debug, Default, PartialEq)]
struct PodCause {
    /// The reason, which does not change while the cause lasts.
    reason: String,
    message: String,
}

impl PodHealth {
    /// Returns `None` if the pod is being deleted, if it waits for the configuration of its node, or if its node does not report.
    fn new(pod: &Pod) -> Option<Self> {
        let app = pod.metadata.labels.as_ref()?.get("app")?;
        let mut components = Component::ALL.into_iter();
        let component = components.find(|component| component.daemon_set() == Some(app))?;
        let status = pod.status.as_ref()?;
        let waits_for_config =
            pod.annotations().contains_key(WAIT_FOR_CONFIG) && waiting_cause(status).is_none();
        if pod.metadata.deletion_timestamp.is_some() || waits_for_config {
            return None;
        }
        let condition = |type_: &str| {
            let mut conditions = status.conditions.iter().flatten();
            conditions.find(|condition| condition.type_ == type_)
        };
        let ready = condition("Ready");
        let is_ready = ready.is_some_and(|ready| ready.status == "True");
        let containers = || {
            let init = status.init_container_statuses.iter().flatten();
            init.chain(status.container_statuses.iter().flatten())
        };
        let is_crashing = containers().any(is_crashing);
        let ready_cause = || ready.map_or((&None, &None), |ready| (&ready.reason, &ready.message));
        let (reason, message) = waiting_cause(status).unwrap_or_else(ready_cause);
        let reason = match reason.as_deref().unwrap_or_default() {
            "" if !is_ready => return None,
            _ if is_crashing => "CrashLoopBackOff",
            // The kubelet alternates between two reasons for an image that it cannot pull.
            "ErrImagePull" => "ImagePullBackOff",
            reason => reason,
        };
        let created = pod.metadata.creation_timestamp.as_ref();
        let changed = ready.and_then(|ready| ready.last_transition_time.as_ref());
        Some(Self {
            component,
            is_ready,
            is_crashing,
            since: changed.or(created)?.0,
            cause: PodCause {
                reason: reason.to_owned(),
                message: message.clone().unwrap_or_default(),
            },
        })
    }

    /// Returns when the pod counts as failing. `None` if it is healthy.
    fn fails_from(&self, was_ready: bool) -> Option<Timestamp> {
        match (self.is_ready, self.is_crashing) {
            (true, false) => None,
            (_, true) => Some(self.since),
            (false, false) if !was_ready => Some(self.since),
            (false, false) => Some(after(self.since, GRACE)),
        }
    }

    /// Returns when a pod that is ready counts as healthy although it has crashed.
    fn recovers_at(&self) -> Option<Timestamp> {
        self.is_ready.then(|| after(self.since, GRACE))
    }
}

/// Returns whether the container has restarted several times, and its last run was short and ended with an error.
fn is_crashing(container: &ContainerStatus) -> bool {
    let last = container.last_state.as_ref();
    let last = last.and_then(|state| state.terminated.as_ref());
    container.restart_count > 1
        && last.is_some_and(|last| {
            let (started, finished) = (last.started_at.as_ref(), last.finished_at.as_ref());
            let ran = started
                .zip(finished)
                .map(|(started, finished)| finished.0.duration_since(started.0).unsigned_abs());
            last.exit_code != 0 && ran.is_none_or(|ran| ran < CRASH_LOOP)
        })
}

/// The pods of one component that are not ready.
#[derive(Clone, Debug, PartialEq)]
struct FailingPods {
    component: Component,
    failing: usize,
    total: usize,
    /// One of them, if possible one with a message.
    name: String,
    cause: PodCause,
}

impl FailingPods {
    /// Keeps the message for as long as the cause lasts, because the kubelet's message contains a back-off time that keeps changing.
    fn keep_message(&mut self, before: Option<&PodCause>) {
        let before = before.filter(|before| before.reason == self.cause.reason);
        if let Some(before) = before.filter(|before| !before.message.is_empty()) {
            self.cause.message.clone_from(&before.message);
        }
    }

    fn text(&self) -> String {
        let PodCause { reason, message } = &self.cause;
        let cause = if message.is_empty() {
            reason.clone()
        } else {
            format!("{reason}: {}", one_line(message))
        };
        format!(
            "{} of {} pods are not ready: {}",
            self.failing,
            self.total,
            shorten(&cause, MAX_CAUSE_BYTES)
        )
    }
}

/// Returns the components whose pods fail, and the time at which the result changes even if no pod changes.
fn find_failing<'a>(
    pods: &(impl Iterator<Item = (&'a str, &'a PodHealth)> + Clone),
    was_ready: bool,
    now: Timestamp,
) -> (Vec<FailingPods>, Option<Timestamp>) {
    let (mut found, mut changes_at) = (Vec::new(), None);
    for component in Component::ALL {
        let (mut total, mut failing) = (0, Vec::new());
        for (name, pod) in pods.clone().filter(|(_, pod)| pod.component == component) {
            total += 1;
            let from = pod.fails_from(was_ready);
            let until = pod.recovers_at();
            let next = from.into_iter().chain(until);
            let next = next.filter(|at| from.is_some() && *at > now);
            changes_at = changes_at.into_iter().chain(next).min();
            if from.is_some_and(|from| from <= now) && until.is_none_or(|until| now < until) {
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

/// Returns whether a DaemonSet of the operator has nodes, but no pod.
fn has_no_pods(live: &LiveObject) -> bool {
    let status = live.as_daemon_set().and_then(|live| live.status.as_ref());
    live.is_managed
        && status.is_some_and(|status| {
            status.desired_number_scheduled > 0
                && status.current_number_scheduled == 0
                && status.number_ready == 0
        })
}

/// The problems of the components' pods.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct PodFindings {
    /// One text for each component whose pods fail.
    pub(crate) failing: Vec<(Component, String)>,
    /// The time until the findings change, even if no pod changes.
    pub(crate) changes_in: Option<Duration>,
}

/// The pods of the components.
pub(crate) struct ComponentPods {
    cache: Cache<ComponentPod>,
    daemon_sets: Cache<LiveObject>,
    namespace: String,
    events: Api<Event>,
    /// The causes that the condition shows.
    causes: Mutex<BTreeMap<Component, PodCause>>,
    _subscriptions: [Subscription; 2],
}

impl ComponentPods {
    /// Watches the pods, and triggers [`ConfigKey::Status`] after a change.
    pub(crate) fn new(client: &Client, caches: &Caches, queue: Queue<ConfigKey>) -> Self {
        let namespace = caches.namespace();
        let apps: Vec<&str> = Component::ALL
            .into_iter()
            .filter_map(Component::daemon_set)
            .collect();
        let pods = Collection::of::<Pod>(Some(namespace));
        let cache: Cache<ComponentPod> =
            caches.get(pods.selected_by(format!("app in ({})", apps.join(","))));
        let daemon_sets = caches.daemon_sets();
        let follow_daemon_sets = daemon_sets.subscribe({
            let queue = queue.clone();
            move |change| {
                if change.has_changed(has_no_pods) {
                    queue.add_after(ConfigKey::Status, BATCH_DELAY);
                }
            }
        });
        let follow_pods = cache.subscribe(move |change| {
            if change.has_changed(|pod| pod) {
                queue.add_after(ConfigKey::Status, BATCH_DELAY);
            }
        });
        Self {
            _subscriptions: [follow_daemon_sets, follow_pods],
            cache,
            daemon_sets,
            namespace: namespace.to_owned(),
            events: Api::namespaced(client.clone(), namespace),
            causes: Mutex::default(),
        }
    }

    /// Returns whether the API server has shown the pods.
    pub(crate) fn is_listed(&self) -> bool {
        self.cache.health().is_filled()
    }

    /// Waits until the API server has shown the pods.
    pub(crate) async fn wait_listed(&self) {
        self.cache.health().wait_filled().await;
    }

    /// Returns which components have pods that are not ready. If the condition `Ready` is True for this generation of the config,
    /// each pod has some time to become ready.
    pub(crate) async fn check(&self, was_ready: bool, now: Timestamp) -> PodFindings {
        let (failing, changes_at) = self.cache.read(|pods| {
            let pods = pods.iter();
            let pods = pods.filter_map(|(key, pod)| Some((&*key.name, pod.0.as_ref()?)));
            find_failing(&pods, was_ready, now)
        });
        let before = std::mem::take(&mut *self.causes.lock());
        let mut findings = PodFindings::default();
        let mut causes = BTreeMap::new();
        let mut is_unexplained = false;
        for mut pods in failing {
            pods.keep_message(before.get(&pods.component));
            if pods.cause.message.is_empty() {
                if let Some(warning) = self.last_warning("Pod", &pods.name).await {
                    pods.cause.message = warning;
                } else {
                    is_unexplained = true;
                }
            }
            findings.failing.push((pods.component, pods.text()));
            causes.insert(pods.component, pods.cause);
        }
        *self.causes.lock() = causes;
        for (component, name) in self.find_components_without_pods() {
            // Without a warning, Kubernetes is about to create the pods.
            if let Some(warning) = self.last_warning("DaemonSet", name).await {
                let warning = one_line(&warning);
                let warning = shorten(&warning, MAX_CAUSE_BYTES);
                let text = format!("DaemonSet {name} has no pods: {warning}");
                findings.failing.push((component, text));
            } else {
                is_unexplained = true;
            }
        }
        let again = is_unexplained.then(|| after(now, EXPLAIN_AGAIN));
        let changes_at = changes_at.into_iter().chain(again).min();
        findings.changes_in = changes_at.map(|at| at.duration_since(now).unsigned_abs());
        findings
    }

    /// Returns the components whose DaemonSet needs pods and has none, with the name of the DaemonSet.
    fn find_components_without_pods(&self) -> Vec<(Component, &'static str)> {
        let components = Component::ALL.into_iter().filter_map(|component| {
            let name = component.daemon_set()?;
            let live = self.daemon_sets.get(&self.namespace, name)?;
            has_no_pods(&live).then_some((component, name))
        });
        components.collect()
    }

    /// Returns the message of the last Event that warns about an object.
    async fn last_warning(&self, kind: &str, name: &str) -> Option<String> {
        let selector =
            format!("involvedObject.kind={kind},involvedObject.name={name},type=Warning");
        // A pod has few different warnings, but its node can create many large ones.
        let params = ListParams::default().fields(&selector).limit(SMALL_PAGE);
        let warnings = call("list the Events of", name, self.events.list(&params)).await;
        let warnings = warnings.inspect_err(|error| debug!(%error, "failed to list Events"));
        let last = warnings.ok()?.items.into_iter().max_by_key(last_seen);
        last?.message
    }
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

    fn health(status: &Value) -> Option<PodHealth> {
        let pod = json!({
            "metadata": {"creationTimestamp": CREATED, "labels": {"app": "sriov-network-config-daemon"}},
            "status": status,
        });
        let pod: ComponentPod = serde_json::from_value(pod).unwrap();
        pod.0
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
        failing.map(|pods| pods.text()).unwrap_or_default()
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
            serde_json::from_value::<ComponentPod>(pod)
                .unwrap()
                .0
                .is_some()
        };
        assert!(is_counted(json!({})));
        assert!(!is_counted(json!({WAIT_FOR_CONFIG: "true"})));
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
