//! Explains why pods of the components are not ready, for the condition `Ready`.
//!
//! A cache shows the pods of the components. If a pod does not say why it does not start, for
//! example because a Secret is missing, the operator reads the Events of that pod. If a DaemonSet
//! lacks pods, for example because of Pod Security, the operator reads the Events of the DaemonSet.
//! For healthy pods, it sends no request.

use std::{
    cell::Cell,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use jiff::Timestamp;
use k8s_openapi::{api::core::v1::Event, apimachinery::pkg::util::intstr::IntOrString};
use kube::Client;
use parking_lot::Mutex;
use tracing::debug;

use super::ConfigKey;
use crate::{
    api::causes::{PODS_NOT_CREATED, PODS_NOT_READY},
    base::{
        json_scan::decode_limited,
        text::{one_line, shorten},
        time::after,
    },
    controllers::{
        ControllerContext, Queue,
        shared::{NodeTable, component_pods::component_pods},
    },
    k8s::{
        apply::LiveObject,
        cache::{Cache, Subscription},
        call::{CALL_TIMEOUT, limit_time},
        collection::Collection,
        event_time::last_seen,
    },
    rules::{
        model::NodeSummary,
        render::Component,
        rollout::progress::excuse::PodExcuse,
        workload::{
            component_pod::{ComponentPod, PodCause, PodHealth, find_failing},
            pod::MAX_CAUSE_BYTES,
            pod_state::PodVerdict,
        },
    },
};

/// The time for which the operator waits after a change, since many pods can change at the same
/// time.
const BATCH_DELAY: Duration = Duration::from_secs(1);
/// The delay before the operator reads the Events of a pod again, while the cause of its failure is
/// unknown.
const EXPLAIN_AGAIN: Duration = Duration::from_secs(10);
/// The time in which Kubernetes replaces a pod. Until then, a warning can be about an earlier pod.
const CREATION_TIME: Duration = Duration::from_secs(5);
/// The field selectors for the Events about a pod, and about pods that a DaemonSet cannot create.
const POD_EVENTS: &str = "involvedObject.kind=Pod";
const DENIED_PODS: &str = "involvedObject.kind=DaemonSet,reason=FailedCreate";
/// The number of Events that are read about one object. A pod has few different warnings, but its
/// node can create many.
const MAX_EVENTS: usize = 20;
/// The number of Events in memory at the same time. The text of one Event can have 8 MB.
const EVENTS_PER_PAGE: u32 = 2;

/// Returns the number of pods that Kubernetes has not created for a DaemonSet of the operator, and
/// the number of all its pods.
fn count_missing_pods(live: &LiveObject) -> Option<(i32, i32)> {
    let status = live.as_daemon_set()?.status.as_ref()?;
    let desired = status.desired_number_scheduled;
    let created = status.current_number_scheduled.max(status.number_ready);
    if !live.is_managed || created >= desired {
        return None;
    }
    Some((desired - created, desired))
}

/// Returns the number of old pods that a DaemonSet of the operator keeps until their successors are
/// ready, and the number of its nodes with a pod.
fn count_kept_pods(live: &LiveObject) -> Option<(i32, i32)> {
    let daemon_set = live.as_daemon_set()?;
    let strategy = daemon_set.spec.as_ref()?.update_strategy.as_ref()?;
    let keeps_pods = strategy.rolling_update.as_ref()?.max_unavailable == Some(IntOrString::Int(0));
    let status = daemon_set.status.as_ref()?;
    let nodes = status.current_number_scheduled;
    let kept = nodes - status.updated_number_scheduled.unwrap_or_default();
    (live.is_managed && keeps_pods && kept > 0).then_some((kept, nodes))
}

/// The problems of the components' pods.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct PodFindings {
    /// The reason and the text for each component whose pods fail.
    pub(crate) failing: Vec<(&'static str, Component, String)>,
    /// The time until the findings change, even if no pod changes.
    pub(crate) changes_in: Option<Duration>,
}

/// The pods of the components.
pub(crate) struct ComponentPods {
    cache: Cache<ComponentPod>,
    daemon_sets: Cache<LiveObject>,
    nodes: Cache<NodeSummary>,
    table: Arc<NodeTable>,
    namespace: String,
    client: Client,
    /// The causes that the condition shows.
    causes: Mutex<BTreeMap<Component, PodCause>>,
    /// The version of each DaemonSet that lacks pods, and the time when it was first seen.
    lacking: Mutex<BTreeMap<Component, (u64, Timestamp)>>,
    /// The time at which each DaemonSet last got all its pods. Earlier Events explain nothing.
    completed: Mutex<BTreeMap<Component, Timestamp>>,
    _subscriptions: [Subscription; 3],
}

impl ComponentPods {
    /// Watches the pods, and triggers [`ConfigKey::Status`] after a change.
    pub(crate) fn new(context: &ControllerContext, queue: Queue<ConfigKey>) -> Self {
        let ControllerContext { client, caches, .. } = context;
        let namespace = caches.namespace();
        let cache = component_pods(caches);
        let daemon_sets = caches.daemon_sets();
        let follow_daemon_sets = daemon_sets.subscribe({
            let queue = queue.clone();
            move |change| {
                if change.has_changed(count_missing_pods) || change.has_changed(count_kept_pods) {
                    queue.add_after(ConfigKey::Status, BATCH_DELAY);
                }
            }
        });
        let follow_nodes = caches.nodes().subscribe({
            let queue = queue.clone();
            move |change| {
                if change.has_changed(|node| node.is_down) {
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
            _subscriptions: [follow_daemon_sets, follow_nodes, follow_pods],
            cache,
            daemon_sets,
            nodes: caches.nodes(),
            table: context.node_table(),
            namespace: namespace.to_owned(),
            client: client.clone(),
            causes: Mutex::default(),
            lacking: Mutex::default(),
            completed: Mutex::default(),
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

    /// Returns which components have pods that are not ready. If the condition `Ready` is True for
    /// this generation of the config, each pod has some time to become ready.
    pub(crate) async fn check(&self, was_ready: bool, now: Timestamp) -> PodFindings {
        let excuses = self.find_excuses(now);
        let excuse = |pod: &ComponentPod| excuses.get(pod.node.as_ref()?).copied();
        // The conditions of the node state show if a reboot or the start of a device plugin takes
        // too long.
        let is_ignored = |pod: &ComponentPod, health: &PodHealth| {
            let verdict = health.state.judge(now);
            excuse(pod).is_some_and(|excuse| match verdict {
                PodVerdict::Ready | PodVerdict::Updating | PodVerdict::Crashing => false,
                _ if excuse == PodExcuse::Reboot => true,
                PodVerdict::Starting => pod.plugin_since.is_some() && excuse == PodExcuse::Change,
                PodVerdict::Retrying | PodVerdict::CannotStart => false,
            })
        };
        let has_ignored = Cell::new(false);
        let (failing, changes_at) = self.cache.read(|pods| {
            let pods = pods.iter().filter_map(|(key, pod)| {
                // A pod keeps its last error while its node is down.
                let is_down = excuse(pod) == Some(PodExcuse::Down);
                let health = pod.health.as_ref().filter(|_| !is_down)?;
                let is_ignored = is_ignored(pod, health);
                has_ignored.set(has_ignored.get() || is_ignored);
                (!is_ignored).then_some((&*key.name, health))
            });
            find_failing(&pods, was_ready, now)
        });
        let before = std::mem::take(&mut *self.causes.lock());
        let mut findings = PodFindings::default();
        let mut causes = BTreeMap::new();
        // Starting pods are ignored while their node reboots or changes. No pod event marks the
        // end of that time, so check again later.
        let mut must_check_again = has_ignored.into_inner();
        for mut pods in failing {
            pods.keep_message(before.get(&pods.component));
            if pods.cause.message.is_empty() {
                if let Some(warning) = self.last_warning(POD_EVENTS, &pods.name, None).await {
                    pods.cause.message = warning;
                } else {
                    must_check_again = true;
                }
            }
            findings
                .failing
                .push((PODS_NOT_READY, pods.component, pods.text()));
            causes.insert(pods.component, pods.cause);
        }
        *self.causes.lock() = causes;
        must_check_again |= !self
            .explain_missing_pods(was_ready, now, &mut findings)
            .await;
        let again = must_check_again.then(|| after(now, EXPLAIN_AGAIN));
        let changes_at = changes_at.into_iter().chain(again).min();
        findings.changes_in = changes_at.map(|at| at.duration_since(now).unsigned_abs());
        findings
    }

    /// Returns the excuses of the nodes that have a pod which is not ready.
    fn find_excuses(&self, now: Timestamp) -> BTreeMap<Box<str>, PodExcuse> {
        let names: BTreeSet<Box<str>> = self.cache.read(|pods| {
            let is_unready = |it: &PodHealth| it.state.judge(now) != PodVerdict::Ready;
            let unready = pods.values().filter(|it| it.health.iter().any(is_unready));
            unready.filter_map(|it| it.node.clone()).collect()
        });
        let with_excuse = |name: Box<str>| {
            let phase = self.table.get(&name).map(|it| it.verdict.phase);
            let excuse = PodExcuse::find(self.nodes.get("", &name)?.as_ref(), phase, now)?;
            Some((name, excuse))
        };
        names.into_iter().filter_map(with_excuse).collect()
    }

    /// Adds the components whose pods cannot be created. Returns false if a DaemonSet lacks pods
    /// for a reason that is not known yet.
    async fn explain_missing_pods(
        &self,
        was_ready: bool,
        now: Timestamp,
        findings: &mut PodFindings,
    ) -> bool {
        let mut is_explained = true;
        for component in Component::ALL {
            let Some(name) = component.daemon_set() else {
                continue;
            };
            let Some(live) = self.daemon_sets.get(&self.namespace, name) else {
                continue;
            };
            let lacking = count_missing_pods(&live);
            let Some((missing, desired)) = lacking.or(self.count_missing_successors(name, &live))
            else {
                self.record_complete(component, now);
                continue;
            };
            let since = self.unchanged_since(component, live.version, now);
            let is_overdue = !was_ready || now >= after(since, CREATION_TIME);
            let completed = self.completed.lock().get(&component).copied();
            // Without a warning, Kubernetes is about to create the pods.
            if is_overdue
                && let Some(warning) = self.last_warning(DENIED_PODS, name, completed).await
            {
                let scope = match lacking {
                    None => format!(" to replace {missing} of its old ones"),
                    Some(_) if missing < desired => format!(" on {missing} of {desired} nodes"),
                    Some(_) => String::new(),
                };
                let text = format!("DaemonSet {name} has no pods{scope}: {warning}");
                findings.failing.push((PODS_NOT_CREATED, component, text));
            } else {
                is_explained = false;
            }
        }
        is_explained
    }

    /// Like [`count_kept_pods`], if none of these pods has a successor. The status of a DaemonSet
    /// counts one pod for each node, so only the pods show that.
    fn count_missing_successors(&self, name: &str, live: &LiveObject) -> Option<(i32, i32)> {
        let (kept, nodes) = count_kept_pods(live)?;
        let pods = self.cache.names();
        let pods = pods.iter().filter(|pod| pod.starts_with(name)).count();
        (i32::try_from(pods) == Ok(nodes)).then_some((kept, nodes))
    }

    /// Records the end of a time in which the DaemonSet of a component has lacked pods.
    fn record_complete(&self, component: Component, now: Timestamp) {
        if self.lacking.lock().remove(&component).is_some() {
            self.completed.lock().insert(component, now);
        }
    }

    /// Returns the time since which the DaemonSet of a component has this version.
    fn unchanged_since(&self, component: Component, version: u64, now: Timestamp) -> Timestamp {
        let mut lacking = self.lacking.lock();
        match lacking.get(&component) {
            Some((known, since)) if *known == version => *since,
            _ => {
                lacking.insert(component, (version, now));
                now
            }
        }
    }

    /// Returns the message of the last Event that warns about an object, unless it is before
    /// `since`.
    async fn last_warning(
        &self,
        fields: &str,
        name: &str,
        since: Option<Timestamp>,
    ) -> Option<String> {
        let selector = format!("{fields},involvedObject.name={name},type=Warning");
        let events = Collection::of::<Event>(Some(&self.namespace)).with_fields(selector);
        let events = events.only_first(MAX_EVENTS).in_pages_of(EVENTS_PER_PAGE);
        let mut warnings = Vec::new();
        let listed = events.list(&self.client, |page| {
            let events = page
                .iter()
                .filter_map(|event| decode_limited(&event.text).ok());
            warnings.extend(events.filter_map(|event: Event| {
                let message = one_line(event.message.as_deref()?);
                Some((
                    last_seen(&event),
                    shorten(&message, MAX_CAUSE_BYTES).into_owned(),
                ))
            }));
        });
        let listed = limit_time(CALL_TIMEOUT, "list the Events of", name, listed).await;
        listed
            .inspect_err(|error| debug!(%error, "failed to list Events"))
            .ok()?;
        warnings.retain(|(seen, _)| *seen >= since);
        let (_, last) = warnings.into_iter().max_by_key(|(seen, _)| *seen)?;
        Some(last)
    }
}
