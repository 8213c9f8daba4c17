//! Evicts the pods of one node and waits until they have stopped.
//!
//! The operator watches the pods of a node only while it drains the node. It stores no progress:
//! after a restart, it lists the pods again and evicts those that are left.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, hash_map::Entry},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt, future, stream};
use kube::Client;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::{key::DrainKey, pod_calls::PodCalls};
use crate::{
    base::{object::Cached, text::ShortList},
    controllers::Queue,
    k8s::{
        cache::{Cache, Subscription, from_json},
        call::CallError as Error,
        collection::Collection,
    },
    rules::{
        drain::{
            DrainRequest, VfResources,
            drained_pod::{DrainedPod, PodDeletion, RestartRule},
            pods::{EvictionRounds, should_evict},
            replicas::ReplicaStep,
        },
        model::drain_timeout::TimeoutAction,
        rollout::drain_decision::step::EvictionProgress,
    },
};

/// The backoff between two attempts to evict a pod.
const RETRY_BACKOFF: Duration = Duration::from_secs(5);
/// After this time, the operator reports the pods that have not stopped.
const SLOW: Duration = Duration::from_secs(90);
/// The time in which one reconcile starts reads of DaemonSets and claims. The pods of a user can
/// name any number of them, and the time limit of the drain applies only between two reconciles.
const READ_TIME: Duration = Duration::from_secs(1);
/// The time in which one reconcile starts evictions. A user can create many pods that the API
/// server needs seconds to evict.
const EVICTION_TIME: Duration = Duration::from_secs(5);
/// The number of evictions of one node that run at the same time.
pub(super) const PARALLEL: usize = 8;
/// The number of pods that a message names.
const LISTED_PODS: usize = 3;

/// The evictions of one node.
pub(crate) struct Evictions {
    pods: Cache<DrainedPod>,
    /// The resources with which the pods were decoded.
    pub(super) resources: VfResources,
    _subscription: Subscription,
    /// The namespace of the operator.
    namespace: Box<str>,
    /// The steps for the operator's own pods, by uid.
    pub(super) replicas: BTreeMap<Box<str>, ReplicaStep>,
    /// The largest request of this drain.
    request: DrainRequest,
    rounds: EvictionRounds,
    /// The successors of evicted pods that can start on the node after the drain is complete.
    returning: BTreeSet<String>,
    /// The last attempt to evict each pod, by uid.
    attempts: HashMap<Box<str>, Instant>,
    /// The reason why the API server denied the eviction of a pod, by uid.
    denials: BTreeMap<Box<str>, String>,
    /// True for an existing DaemonSet, by namespace and name.
    daemon_sets: HashMap<(Box<str>, Box<str>), bool>,
    /// True for a claim with a VF, by the uid of the pod and the name of the claim. The devices of
    /// a claim stay while its pod runs.
    claims: HashMap<(Box<str>, Box<str>), bool>,
    started: Instant,
    /// The time that the drain had lasted at `started`, for example under another leader.
    earlier: Duration,
    _watch: AbortOnDropHandle<()>,
}

impl Evictions {
    /// Starts to watch the pods of a node. The node must be cordoned, so that the first list
    /// contains all pods to evict.
    pub(crate) fn start(
        client: &Client,
        namespace: &str,
        node: &str,
        resources: VfResources,
        earlier: Duration,
        queue: &Queue<DrainKey>,
    ) -> Self {
        let pods = Collection::new("/api/v1/pods")
            .with_field("spec.nodeName", node)
            .in_small_pages()
            .required();
        let decode = {
            let resources = resources.clone();
            move |text: &str| Ok(DrainedPod::new(from_json(text)?, &resources))
        };
        let (pods, watch) = Cache::new(client, pods, decode);
        let key = DrainKey::Node(node.into());
        let subscription = pods.subscribe({
            let pods = pods.clone();
            let queue = queue.clone();
            let key = key.clone();
            move |_| {
                if pods.health().is_filled() {
                    queue.add(key.clone());
                }
            }
        });
        let watch = {
            let pods = pods.clone();
            let queue = queue.clone();
            tokio::spawn(async move {
                let listed = async {
                    pods.health().wait_filled().await;
                    queue.add(key);
                };
                let _ = future::join(watch, listed).await;
            })
        };
        Self {
            pods,
            resources,
            _subscription: subscription,
            namespace: namespace.into(),
            replicas: BTreeMap::new(),
            request: DrainRequest::Drain,
            rounds: EvictionRounds::default(),
            returning: BTreeSet::new(),
            attempts: HashMap::new(),
            denials: BTreeMap::new(),
            daemon_sets: HashMap::new(),
            claims: HashMap::new(),
            started: Instant::now(),
            earlier,
            _watch: AbortOnDropHandle::new(watch),
        }
    }

    /// Records a request, and returns the largest one so far. A config daemon that ends an earlier
    /// attempt resets the request that the operator has raised for the next spec.
    pub(super) fn widen(&mut self, request: DrainRequest) -> DrainRequest {
        if request == DrainRequest::Reboot && self.request != request {
            self.request = request;
            // The number of eviction rounds is limited, and the smaller drain may have used all of
            // them. Count again for the additional pods.
            self.rounds = EvictionRounds::default();
        }
        self.request
    }

    /// Returns true if a replica of the operator runs on the node.
    pub(super) fn has_replica(&self) -> bool {
        self.pods
            .list()
            .iter()
            .any(|pod| self.replica_step(pod).is_some())
    }

    /// Returns true if this leader has waited long for the pods.
    pub(super) fn is_slow(&self) -> bool {
        self.started.elapsed() >= SLOW
    }

    /// Returns `None` unless a reboot would stop the pod, and the pod is a replica of the operator.
    fn replica_step(&self, pod: &Cached<DrainedPod>) -> Option<ReplicaStep> {
        let is_replica = self.request == DrainRequest::Reboot
            && pod.has_operator_label
            && pod.namespace == self.namespace
            && pod.deletion == PodDeletion::None
            && !pod.view(false).is_finished;
        let unknown = if self.is_slow() {
            ReplicaStep::Stay
        } else {
            ReplicaStep::Wait
        };
        is_replica.then(|| self.replicas.get(&pod.uid).copied().unwrap_or(unknown))
    }

    /// Evicts the pods whose turn it is, and returns the progress. `exceeded` is set if the drain
    /// has exceeded its time limit.
    pub(crate) async fn advance(
        &mut self,
        calls: &PodCalls,
        request: DrainRequest,
        exceeded: Option<TimeoutAction>,
    ) -> EvictionProgress {
        let request = self.widen(request);
        if !self.pods.health().is_filled() {
            return self.progress_of_list();
        }
        let mut pods = Vec::new();
        let mut unclear = Vec::new();
        let read_until = Instant::now() + READ_TIME;
        let mut listed = self.pods.list();
        let uids: BTreeSet<&str> = listed.iter().map(|pod| &*pod.uid).collect();
        self.claims.retain(|(uid, _), _| uids.contains(&**uid));
        // A read that fails slowly would otherwise use up the time of the same pods in each
        // reconcile.
        listed.sort_by_key(|pod| self.denials.contains_key(&pod.uid));
        for pod in listed {
            match self.must_leave(calls, &pod, request, read_until).await {
                Ok(Some(true)) => {}
                Ok(Some(false)) => continue,
                Ok(None) => unclear.push(pod.uid.clone()),
                // Only this pod has to wait. The next attempt reads the object again.
                Err(error) => {
                    unclear.push(pod.uid.clone());
                    self.denials.insert(pod.uid.clone(), error.to_string());
                }
            }
            pods.push(pod);
        }
        // Read the clock after all requests. Otherwise, a slow request would use up the backoff
        // before the next attempt.
        let now = Instant::now();
        self.attempts
            .extend(unclear.into_iter().map(|uid| (uid, now)));
        let present: BTreeSet<Box<str>> = pods.iter().map(|pod| pod.uid.clone()).collect();
        let left = self.rounds.remaining(&present);
        pods.retain(|pod| left.contains(&pod.uid));
        self.attempts.retain(|uid, _| left.contains(uid));
        self.denials.retain(|uid, _| left.contains(uid));
        if pods.is_empty() {
            return EvictionProgress::Done;
        }
        let returning = pods.iter().filter(|pod| {
            pod.tolerates_cordon && pod.has_late_successor && pod.restart == RestartRule::Never
        });
        self.returning.extend(
            returning.map(|pod| format!("the successor of {}/{}", pod.namespace, pod.name)),
        );
        let deletes = exceeded == Some(TimeoutAction::DeletePods);
        if exceeded != Some(TimeoutAction::GiveUp) {
            self.evict(calls, &pods, deletes).await;
        }
        self.progress(&pods, exceeded.is_some())
    }

    /// Returns the names of the pods that can have a VF although the node is drained, and that
    /// the operator will not restart.
    pub(super) async fn remaining_users(&mut self, calls: &PodCalls) -> BTreeSet<String> {
        let mut names = self.returning.clone();
        let read_until = Instant::now() + READ_TIME;
        for pod in self.pods.list() {
            let view = pod.view(false);
            // A claim that the operator cannot read may have a VF.
            let has_vf = view.has_virtual_functions
                || !matches!(
                    self.has_claimed_vf(calls, &pod, read_until).await,
                    Ok(Some(false))
                );
            if has_vf && !view.is_finished && pod.restart == RestartRule::Never {
                names.insert(format!("{}/{}", pod.namespace, pod.name));
            }
        }
        names
    }

    /// Returns the progress before the first list has ended. A slow list counts like a pod that
    /// does not stop, because a user can cause it with many large pods.
    fn progress_of_list(&self) -> EvictionProgress {
        let reason = match self.pods.health().error() {
            Some(error) => error.to_string(),
            None if self.started.elapsed() < SLOW => return EvictionProgress::Listing,
            None => "the API server is still listing the pods of the node".to_owned(),
        };
        EvictionProgress::Waiting {
            reason: Some(reason),
            again: RETRY_BACKOFF,
        }
    }

    async fn evict(&mut self, calls: &PodCalls, pods: &[Arc<Cached<DrainedPod>>], deletes: bool) {
        let now = Instant::now();
        let mut due = Vec::new();
        for pod in pods {
            if matches!(
                self.replica_step(pod),
                Some(ReplicaStep::Wait | ReplicaStep::Stay)
            ) {
                self.attempts.remove(&pod.uid);
                continue;
            }
            match (pod.deletion, self.attempts.get(&pod.uid)) {
                (PodDeletion::Running, _) => {}
                // The API server may be removing the pod right now.
                (PodDeletion::Interrupted, None) => {
                    self.attempts.insert(pod.uid.clone(), now);
                }
                (_, Some(last)) if now.duration_since(*last) < RETRY_BACKOFF => {}
                (PodDeletion::None, None) | (_, Some(_)) => due.push(pod),
            }
        }
        // The pods that have waited longest come first, so that each pod gets its turn.
        due.sort_by_key(|pod| self.attempts.get(&pod.uid).copied());
        let due = due.into_iter().map(|pod| (pod, self.replica_step(pod)));
        let evictions = due.map(|(pod, step)| async move {
            if now.elapsed() >= EVICTION_TIME {
                return None;
            }
            let evicted = if deletes || step == Some(ReplicaStep::Delete) {
                calls.delete(pod).await
            } else {
                calls.evict(pod).await
            };
            Some((pod.uid.clone(), evicted))
        });
        // Collected first, because the compiler cannot prove that a borrowed iterator is `Send`.
        let evictions: Vec<_> = evictions.collect();
        let mut answers = stream::iter(evictions).buffer_unordered(PARALLEL);
        while let Some(answer) = answers.next().await {
            let Some((uid, evicted)) = answer else {
                continue;
            };
            self.attempts.insert(uid.clone(), now);
            match evicted {
                Ok(()) => self.denials.remove(&uid),
                Err(reason) => self.denials.insert(uid, reason),
            };
        }
    }

    fn progress(&self, pods: &[Arc<Cached<DrainedPod>>], is_late: bool) -> EvictionProgress {
        let now = Instant::now();
        let until_slow = SLOW.saturating_sub(self.earlier + now.duration_since(self.started));
        let is_slow = is_late || until_slow.is_zero();
        let mut reasons = ShortList::new(LISTED_PODS);
        let mut again = if is_slow { SLOW } else { until_slow };
        for pod in pods {
            let name = format!("{}/{}", pod.namespace, pod.name);
            if pod.deletion == PodDeletion::Running {
                if is_slow {
                    reasons.add(|| format!("pod {name} is evicted, but does not stop"));
                }
                continue;
            }
            let last = self.attempts.get(&pod.uid).copied().unwrap_or(now);
            again = again.min(RETRY_BACKOFF.saturating_sub(now.duration_since(last)));
            // The wait for a replica ends by itself.
            if let Some(reason) = self.denials.get(&pod.uid)
                && (is_slow || self.replica_step(pod).is_none())
            {
                reasons.add(|| format!("pod {name} is not evicted: {reason}"));
            }
        }
        EvictionProgress::Waiting {
            reason: (!reasons.is_empty()).then(|| reasons.join("; ")),
            again,
        }
    }

    /// Returns if the drain evicts a pod, or `None` if that needs a read after `read_until`.
    async fn must_leave(
        &mut self,
        calls: &PodCalls,
        pod: &Cached<DrainedPod>,
        request: DrainRequest,
        read_until: Instant,
    ) -> Result<Option<bool>, Error> {
        if !should_evict(pod.view_with_claims(false), request) {
            return Ok(Some(false));
        }
        if self.replica_step(pod) == Some(ReplicaStep::Stay) {
            return Ok(Some(false));
        }
        let Some(has_daemon_set) = self.has_daemon_set(calls, pod, read_until).await? else {
            return Ok(None);
        };
        let without_claims = should_evict(pod.view(has_daemon_set), request);
        if without_claims == should_evict(pod.view_with_claims(has_daemon_set), request) {
            return Ok(Some(without_claims));
        }
        self.has_claimed_vf(calls, pod, read_until).await
    }

    /// Returns if a claim of a pod has a VF, or `None` if that needs a read after `read_until`.
    async fn has_claimed_vf(
        &mut self,
        calls: &PodCalls,
        pod: &Cached<DrainedPod>,
        read_until: Instant,
    ) -> Result<Option<bool>, Error> {
        for name in &pod.claims {
            let has_vf = match self.claims.entry((pod.uid.clone(), name.clone())) {
                Entry::Occupied(known) => *known.get(),
                Entry::Vacant(_) if Instant::now() > read_until => return Ok(None),
                Entry::Vacant(new) => {
                    *new.insert(calls.has_claimed_vf(&pod.namespace, name).await?)
                }
            };
            if has_vf {
                return Ok(Some(true));
            }
        }
        Ok(Some(false))
    }

    /// Returns if the DaemonSet of a pod exists, or `None` if that needs a read after `read_until`.
    async fn has_daemon_set(
        &mut self,
        calls: &PodCalls,
        pod: &DrainedPod,
        read_until: Instant,
    ) -> Result<Option<bool>, Error> {
        let Some(name) = &pod.daemon_set else {
            return Ok(Some(false));
        };
        let key = (pod.namespace.clone(), name.clone());
        if let Some(known) = self.daemon_sets.get(&key) {
            return Ok(Some(*known));
        }
        if Instant::now() > read_until {
            return Ok(None);
        }
        let exists = calls.has_daemon_set(&pod.namespace, name).await?;
        self.daemon_sets.insert(key, exists);
        Ok(Some(exists))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tokio::time::sleep;

    use super::*;
    use crate::{
        k8s::{apply::Kind, call::CallSlots},
        rules::node::dra::DRIVER,
        testing::{
            claims::{GPU, allocated},
            fake_api::FakeApi,
        },
    };

    /// Everybody who can create a pod can write an owner reference. One pod must not stop the drain
    /// of a node.
    #[tokio::test(start_paused = true)]
    async fn a_pod_whose_daemon_set_cannot_be_read_delays_no_other_pod() {
        let api = FakeApi::default();
        for (name, daemon_set) in [("bad", "a/b"), ("unknown", "agent"), ("web", "")] {
            put_pod_of(&api, name, daemon_set);
        }
        api.fail("daemonsets", Some(http::StatusCode::FORBIDDEN));
        let (calls, mut evictions) = started(&api).await;
        // No pod uses a virtual function, so the operator asks for no DaemonSet.
        let progress = evictions.advance(&calls, DrainRequest::Drain, None);
        assert_eq!(progress.await, EvictionProgress::Done);
        let (calls, mut evictions) = started(&api).await;
        let progress = evictions.advance(&calls, DrainRequest::Reboot, None);
        let EvictionProgress::Waiting { reason, .. } = progress.await else {
            panic!("the node is not drained");
        };
        let reason = reason.unwrap();
        assert!(
            reason.starts_with("pod ns/unknown is not evicted: failed to read DaemonSet ns/agent"),
            "{reason}"
        );
        assert_eq!(api.requests("eviction").len(), 2);
        assert_eq!(api.requests("daemonsets").len(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_failed_list_of_the_pods_is_reported() {
        let api = FakeApi::default();
        api.fail("pods", Some(http::StatusCode::FORBIDDEN));
        let (calls, mut evictions) = started(&api).await;
        let progress = evictions.advance(&calls, DrainRequest::Drain, None);
        let EvictionProgress::Waiting { reason, .. } = progress.await else {
            panic!("the drain reports no reason");
        };
        assert!(reason.unwrap().starts_with("failed to list pods"));
    }

    /// The time limit of a drain applies only to [`EvictionProgress::Waiting`].
    #[tokio::test(start_paused = true)]
    async fn a_slow_list_of_the_pods_is_reported() {
        let api = FakeApi::default();
        for index in 0..1000 {
            let metadata = json!({"name": format!("p{index}"), "namespace": "ns"});
            api.put(
                "/api/v1/pods",
                json!({"metadata": metadata, "spec": {"nodeName": "a", "containers": []}}),
            );
        }
        api.set_delay(Duration::from_secs(15));
        let (calls, mut evictions) = started(&api).await;
        let progress = evictions.advance(&calls, DrainRequest::Drain, None);
        assert_eq!(progress.await, EvictionProgress::Listing);
        sleep(SLOW).await;
        let progress = evictions.advance(&calls, DrainRequest::Drain, None);
        let expected = EvictionProgress::Waiting {
            reason: Some("the API server is still listing the pods of the node".to_owned()),
            again: RETRY_BACKOFF,
        };
        assert_eq!(progress.await, expected);
    }

    #[tokio::test(start_paused = true)]
    async fn no_pod_is_evicted_while_its_daemon_set_cannot_be_read() {
        let api = FakeApi::default();
        for name in ["a", "b"] {
            put_pod_of(&api, name, name);
        }
        let (calls, mut evictions) = started(&api).await;
        api.set_silent(true);
        evictions.advance(&calls, DrainRequest::Reboot, None).await;
        assert_eq!(api.requests("eviction"), [""; 0]);
    }

    /// The API server accepts later times than the library for times.
    #[tokio::test(start_paused = true)]
    async fn a_daemon_set_with_an_undecodable_time_exists() {
        let api = FakeApi::default();
        put_pod_of(&api, "web", "agent");
        let metadata = json!({"name": "agent", "namespace": "ns", "deletionTimestamp": "9999-12-31T23:59:59Z"});
        api.put(&Kind::DAEMON_SET.path("ns"), json!({"metadata": metadata}));
        let (calls, mut evictions) = started(&api).await;
        let progress = evictions.advance(&calls, DrainRequest::Reboot, None);
        assert_eq!(progress.await, EvictionProgress::Done);
    }

    #[tokio::test(start_paused = true)]
    async fn many_daemon_sets_are_read_in_several_short_steps() {
        let api = FakeApi::default();
        for index in 0..100 {
            let name = format!("agent-{index}");
            put_pod_of(&api, &name, &name);
            let daemon_set = json!({"metadata": {"name": name, "namespace": "ns"}});
            api.put(&Kind::DAEMON_SET.path("ns"), daemon_set);
        }
        let (calls, mut evictions) = started(&api).await;
        api.set_delay(READ_TIME / 10);
        let mut progress = EvictionProgress::Listing;
        for _ in 0..10 {
            let began = Instant::now();
            progress = evictions.advance(&calls, DrainRequest::Reboot, None).await;
            assert!(began.elapsed() < 2 * READ_TIME);
            sleep(RETRY_BACKOFF).await;
        }
        assert_eq!(progress, EvictionProgress::Done);
        assert_eq!(api.requests("eviction"), [""; 0]);
    }

    /// The time limit of a drain applies only between two reconciles.
    #[tokio::test(start_paused = true)]
    async fn many_slow_evictions_are_sent_in_several_short_steps() {
        let api = FakeApi::default();
        for index in 0..10 * PARALLEL {
            put_pod_of(&api, &format!("web-{index}"), "");
        }
        let (calls, mut evictions) = started(&api).await;
        api.set_delay(2 * EVICTION_TIME);
        for _ in 0..10 {
            let began = Instant::now();
            evictions.advance(&calls, DrainRequest::Reboot, None).await;
            assert!(began.elapsed() < 3 * EVICTION_TIME);
        }
        let tried: BTreeSet<_> = api.requests("eviction").into_iter().collect();
        assert_eq!(tried.len(), 10 * PARALLEL);
    }

    fn put_pod_of(api: &FakeApi, name: &str, daemon_set: &str) {
        let owner = json!({"apiVersion": "apps/v1", "kind": "DaemonSet", "name": daemon_set, "uid": "o", "controller": true});
        let metadata =
            json!({"name": name, "namespace": "ns", "uid": name, "ownerReferences": [owner]});
        api.put(
            "/api/v1/pods",
            json!({"metadata": metadata, "spec": {"nodeName": "a", "containers": []}}),
        );
    }

    async fn started(api: &FakeApi) -> (PodCalls, Evictions) {
        let client = api.client();
        let calls = PodCalls::new(&client, &client, &CallSlots::default());
        let queue = Queue::new(Duration::from_secs(30));
        let resources = VfResources::new("openshift.io", ["fast"]);
        let evictions = Evictions::start(&client, "sriov", "a", resources, Duration::ZERO, &queue);
        sleep(Duration::from_secs(1)).await;
        (calls, evictions)
    }

    #[tokio::test(start_paused = true)]
    async fn after_the_time_limit_pods_are_evicted_deleted_or_left() {
        for (action, evictions_sent, deletions) in [
            (None, 1, 0),
            (Some(TimeoutAction::Report), 1, 0),
            (Some(TimeoutAction::DeletePods), 0, 1),
            (Some(TimeoutAction::GiveUp), 0, 0),
        ] {
            let api = FakeApi::default();
            let pod = json!({"metadata": {"name": "web", "namespace": "ns", "uid": "u"}, "spec": {"nodeName": "a", "containers": []}});
            api.put("/api/v1/pods", pod);
            let (calls, mut evictions) = started(&api).await;
            let progress = evictions.advance(&calls, DrainRequest::Reboot, action);
            assert!(matches!(progress.await, EvictionProgress::Waiting { .. }));
            assert_eq!(api.requests("eviction").len(), evictions_sent, "{action:?}");
            let deleted = api.requests("DELETE");
            assert_eq!(deleted.len(), deletions, "{action:?}: {deleted:?}");
        }
    }

    /// If a replica stops while the API server deletes a pod for it, the pod stays. Without a
    /// kubelet that removes the pod, the drain would never end.
    #[tokio::test(start_paused = true)]
    async fn an_interrupted_deletion_is_completed() {
        let api = FakeApi::default();
        let pod = |name: &str, finalizers: &[&str]| {
            json!({
                "metadata": {
                    "name": name, "namespace": "ns", "uid": name, "finalizers": finalizers,
                    "deletionTimestamp": "2026-01-01T12:00:00Z", "deletionGracePeriodSeconds": 0,
                },
                "spec": {"nodeName": "a", "containers": []},
            })
        };
        api.put("/api/v1/pods", pod("interrupted", &[]));
        api.put("/api/v1/pods", pod("held", &["example.com/hold"]));
        let (calls, mut evictions) = started(&api).await;
        let mut advance = async || evictions.advance(&calls, DrainRequest::Reboot, None).await;
        let expected = EvictionProgress::Waiting {
            reason: None,
            again: RETRY_BACKOFF,
        };
        assert_eq!(advance().await, expected);
        assert_eq!(api.requests("eviction"), [""; 0], "it may just be deleted");
        sleep(RETRY_BACKOFF).await;
        assert_eq!(advance().await, expected);
        let evicted = api.requests("eviction");
        assert_eq!(evicted.len(), 1, "{evicted:?}");
        assert!(evicted[0].contains("/pods/interrupted/"), "{evicted:?}");
        api.delete("/api/v1/pods", "ns/interrupted");
        api.delete("/api/v1/pods", "ns/held");
        sleep(Duration::from_secs(1)).await;
        assert_eq!(advance().await, EvictionProgress::Done);
    }

    /// Creates a pod and its claim, which has a device of this driver.
    fn put_claiming_pod(api: &FakeApi, name: &str, driver: &str) {
        let spec =
            json!({"nodeName": "a", "resourceClaims": [{"name": "n", "resourceClaimName": name}]});
        let metadata = json!({"name": name, "namespace": "ns", "uid": name});
        api.put("/api/v1/pods", json!({"metadata": metadata, "spec": spec}));
        let mut claim = allocated(name, driver, "a", "0000-18-02-0");
        claim["metadata"] = json!({"name": name});
        api.put(
            "/apis/resource.k8s.io/v1/namespaces/ns/resourceclaims",
            claim,
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_claim_is_read_once_and_delays_only_its_pod() {
        let api = FakeApi::default();
        for (name, driver) in [("denied", GPU), ("gpu", GPU), ("vf", DRIVER)] {
            put_claiming_pod(&api, name, driver);
        }
        api.fail("resourceclaims/denied", Some(http::StatusCode::FORBIDDEN));
        let (calls, mut evictions) = started(&api).await;
        let progress = evictions.advance(&calls, DrainRequest::Drain, None);
        let EvictionProgress::Waiting { reason, .. } = progress.await else {
            panic!("the node is not drained");
        };
        let expected = "pod ns/denied is not evicted: failed to read resourceclaims/denied";
        assert!(reason.as_ref().unwrap().starts_with(expected), "{reason:?}");

        api.fail("resourceclaims/denied", None);
        api.delete("/api/v1/pods", "ns/vf");
        sleep(RETRY_BACKOFF).await;
        let progress = evictions.advance(&calls, DrainRequest::Drain, None);
        assert_eq!(progress.await, EvictionProgress::Done);
        let evicted = api.requests("eviction");
        assert!(
            evicted.len() == 1 && evicted[0].contains("/pods/vf/"),
            "{evicted:?}"
        );
        assert_eq!(api.requests("resourceclaims/gpu").len(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_claim_that_fails_slowly_does_not_keep_other_claims_from_being_read() {
        let api = FakeApi::default();
        for name in ["a", "b"] {
            put_claiming_pod(&api, name, DRIVER);
        }
        let (calls, mut evictions) = started(&api).await;
        api.fail("resourceclaims", Some(http::StatusCode::FORBIDDEN));
        api.set_delay(2 * READ_TIME);
        for reads in 1..=2 {
            evictions.advance(&calls, DrainRequest::Drain, None).await;
            let read: BTreeSet<_> = api.requests("resourceclaims").into_iter().collect();
            assert_eq!(read.len(), reads);
        }
        assert_eq!(api.requests("eviction"), [""; 0]);
    }

    #[tokio::test(start_paused = true)]
    async fn claims_do_not_matter_for_a_reboot_or_without_their_api() {
        let api = FakeApi::default();
        put_claiming_pod(&api, "gpu", GPU);
        api.set_unknown("resource.k8s.io", true);
        let (calls, mut evictions) = started(&api).await;
        let progress = evictions.advance(&calls, DrainRequest::Drain, None);
        assert_eq!(progress.await, EvictionProgress::Done);
        let (calls, mut evictions) = started(&api).await;
        evictions.advance(&calls, DrainRequest::Reboot, None).await;
        assert_eq!(api.requests("eviction").len(), 1);
        assert_eq!(api.requests("resourceclaims").len(), 1);
    }
}
