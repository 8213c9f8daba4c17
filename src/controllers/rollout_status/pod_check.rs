//! Compares the pods of a node with each successful report, to find those without their VFs. No
//! cache has the pods of users, so a node is listed after such a report, and while it has such
//! pods.

use std::{collections::HashMap, time::Duration};

use k8s_openapi::api::core::v1::{ObjectReference, Pod};
use kube::Client;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{
    api::{SriovNetworkNodeState, event_reason::Reason},
    controllers::ControllerContext,
    k8s::{
        call::{CallError as Error, limit_time},
        collection::Collection,
        events::Events,
    },
    rules::{
        model::{NodeSummary, pod_fields::PodFields, vf_use::HOLDING_PODS},
        node::multus::VfFault,
        rollout::{
            checks::lost_pods::{AttachedPod, LostPod, PODS_UNCHECKED},
            stored::NodeStateSummary,
            terms::DaemonReport,
        },
    },
};

/// The time between two lists of one node. A pod must lack its VF in two of them, because the
/// kubelet returns the VFs of an ending pod before it writes the status of that pod.
const INTERVAL: Duration = Duration::from_secs(10);
/// The share of each node in a longer interval, which limits the rate of all lists.
const TIME_PER_NODE: Duration = Duration::from_millis(200);
/// The longest delay of the conditions of a node.
const TIME_LIMIT: Duration = Duration::from_secs(10);
/// The most pods of one node that are compared. A user can bind any number of pods to a node.
const MAX_PODS: usize = 1024;

/// The last report of a node that needs no list.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Judged {
    /// The node has never had VFs, so no pod is older than its first ones.
    Unused,
    Report(u64),
    /// The config daemon has begun an attempt, whose result can equal the last report.
    Nothing,
}

/// The pods of a node that lack their VFs, or seem to.
#[derive(Clone, Default)]
pub(super) struct TroubledPods {
    pub(super) lost: Vec<LostPod>,
    suspects: Vec<LostPod>,
    has_failed: bool,
    /// The time of the next list.
    pub(super) due: Option<Instant>,
}

impl TroubledPods {
    /// Returns true if the next leader must list the pods, although `lost` can be empty.
    pub(super) fn is_open(&self) -> bool {
        self.has_failed || !self.suspects.is_empty()
    }

    fn is_empty(&self) -> bool {
        self.lost.is_empty() && !self.is_open()
    }

    fn stored(state: &NodeStateSummary) -> Self {
        let causes = &state.conditions.verdict.problems;
        Self {
            lost: LostPod::all(causes),
            has_failed: causes.iter().any(|it| *it.reason == *PODS_UNCHECKED),
            ..Self::default()
        }
    }
}

pub(super) struct PodCheck {
    client: Client,
    namespace: String,
    events: Events,
    judged: Mutex<HashMap<Box<str>, Judged>>,
    troubled: Mutex<HashMap<Box<str>, TroubledPods>>,
}

impl PodCheck {
    pub(super) fn new(context: &ControllerContext) -> Self {
        Self {
            client: context.client.clone(),
            namespace: context.caches.namespace().to_owned(),
            events: context.events.clone(),
            judged: Mutex::default(),
            troubled: Mutex::default(),
        }
    }

    /// Records a version of a node state. A reconcile can miss some versions.
    pub(super) fn record(&self, name: &str, state: Option<&NodeStateSummary>) {
        let mut judged = self.judged.lock();
        let Some(state) = state else {
            judged.remove(name);
            self.troubled.lock().remove(name);
            return;
        };
        let is_unused = judged.get(name) == Some(&Judged::Unused);
        let next = match state.report {
            _ if state.generation == Some(1) && !state.written.configures => {
                if state.has_vfs() {
                    Judged::Nothing
                } else {
                    Judged::Unused
                }
            }
            DaemonReport::Applied if is_unused => Judged::Report(state.details.report_id),
            _ if state.is_in_progress && !is_unused => Judged::Nothing,
            _ => return,
        };
        judged.insert(name.into(), next);
    }

    /// Returns the pods for the conditions of a node, and the error of a list that was due.
    pub(super) async fn check(
        &self,
        name: &str,
        node: &NodeSummary,
        state: &NodeStateSummary,
    ) -> (TroubledPods, Result<(), Error>) {
        let resources: Vec<&str> = state.resource_names(node).collect();
        let known = self.troubled.lock().get(name).cloned();
        let known = known.unwrap_or_else(|| TroubledPods::stored(state));
        let is_new = self.take_new_report(name, state) && !resources.is_empty();
        let is_due = !known.is_empty() && known.due.is_none_or(|at| at <= Instant::now());
        if !is_new && !is_due {
            return (known, Ok(()));
        }
        let compared = self.compare(name, &resources, &known);
        let (mut found, result) =
            match limit_time(TIME_LIMIT, "list the pods of", name, compared).await {
                Ok(found) => (found, Ok(())),
                Err(error) => (
                    TroubledPods {
                        has_failed: true,
                        ..known
                    },
                    Err(error),
                ),
            };
        let mut troubled = self.troubled.lock();
        let nodes = u32::try_from(troubled.len()).unwrap_or(u32::MAX);
        found.due =
            (!found.is_empty()).then(|| Instant::now() + INTERVAL.max(TIME_PER_NODE * nodes));
        troubled.insert(name.into(), found.clone());
        (found, result)
    }

    /// Forgets a node whose conditions show that no pod lacks a VF.
    pub(super) fn record_stored(&self, name: &str) {
        let mut troubled = self.troubled.lock();
        if troubled.get(name).is_some_and(TroubledPods::is_empty) {
            troubled.remove(name);
        }
    }

    /// Returns true once for each successful report that no leader has judged.
    fn take_new_report(&self, name: &str, state: &NodeStateSummary) -> bool {
        let mut judged = self.judged.lock();
        let is_success = !state.is_in_progress && state.error.is_none();
        if !is_success || judged.get(name) == Some(&Judged::Unused) {
            return false;
        }
        let report = Judged::Report(state.details.report_id);
        match judged.insert(name.into(), report) {
            Some(earlier) => earlier != report,
            // Each leader judges a report before it writes the conditions.
            None => state.times.report >= state.times.conditions,
        }
    }

    async fn compare(
        &self,
        name: &str,
        resources: &[&str],
        known: &TroubledPods,
    ) -> Result<TroubledPods, Error> {
        // A later report can hide the loss, for example if the VF gets the driver `vfio-pci`.
        let pods = self.list_pods(name).await?.into_iter();
        let (mut lost, mut others): (Vec<_>, Vec<_>) =
            pods.partition(|it| known.lost.contains(&it.key));
        let is_second_list = known.due.is_some_and(|at| at <= Instant::now());
        if !others.is_empty() {
            self.keep_lost(name, resources, &mut others).await?;
        }
        let is_confirmed =
            |pod: &mut AttachedPod| is_second_list && known.suspects.contains(&pod.key);
        lost.extend(others.extract_if(.., is_confirmed));
        for pod in &lost {
            self.publish(name, pod);
        }
        lost.sort_by(|a, b| a.key.cmp(&b.key));
        let keys = |pods: Vec<AttachedPod>| pods.into_iter().map(|it| it.key).collect();
        Ok(TroubledPods {
            lost: keys(lost),
            suspects: keys(others),
            ..TroubledPods::default()
        })
    }

    async fn list_pods(&self, node: &str) -> Result<Vec<AttachedPod>, Error> {
        let fields = format!("spec.nodeName={node},{HOLDING_PODS}");
        let all = Collection::of::<Pod>(None)
            .with_fields(fields)
            .in_small_pages();
        let mut pods = Vec::new();
        all.list(&self.client, |page| {
            let with_device = page.iter().filter(|it| it.text.contains("pci-address"));
            let decoded =
                with_device.filter_map(|it| serde_json::from_str::<PodFields>(&it.text).ok());
            let attached = decoded.filter_map(|it| AttachedPod::new(&it));
            pods.extend(attached.take(MAX_PODS - pods.len()));
        })
        .await?;
        Ok(pods)
    }

    /// Keeps the pods whose VFs the report shows as lost. No cache has the single VFs.
    async fn keep_lost(
        &self,
        name: &str,
        resources: &[&str],
        pods: &mut Vec<AttachedPod>,
    ) -> Result<(), Error> {
        let states = Collection::of::<SriovNetworkNodeState>(Some(&self.namespace));
        let state: Option<SriovNetworkNodeState> = states.get(&self.client, name).await?;
        let summary = state.as_ref().and_then(|it| NodeStateSummary::of(it).ok());
        let report = state.zip(summary.and_then(|it| it.times.report));
        pods.retain_mut(|pod| {
            pod.lost_vf = report.as_ref().and_then(|(state, at)| {
                let (address, fault) = pod.find_fault(state, *at, resources)?;
                (fault == VfFault::Lost).then(|| pod.describe_vf(address, state))
            });
            pod.lost_vf.is_some()
        });
        Ok(())
    }

    fn publish(&self, node: &str, pod: &AttachedPod) {
        let about = ObjectReference {
            api_version: Some("v1".to_owned()),
            kind: Some("Pod".to_owned()),
            namespace: Some(pod.key.namespace.to_string()),
            name: Some(pod.key.name.to_string()),
            uid: Some(pod.uid.to_string()),
            ..ObjectReference::default()
        };
        let note = format!(
            "the pod has lost its {} (node {node}), and only a new pod gets another one: {}",
            pod.lost_vf.as_deref().unwrap_or("VF"),
            pod.key.restart_command()
        );
        self.events.publish_once(&about, Reason::VfLost, &note);
    }
}
