//! Groups the pods of a workload. The answers about a pod need many requests, so one pod stands for
//! all pods in the same state.

use std::{collections::BTreeMap, time::Duration};

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use super::object::Workload;
use crate::{
    api::{SriovNetworkNodeState, annotations::NETWORK_STATUS},
    base::{fingerprint::fingerprint, time},
    cli::{
        commands::explain::pod_vfs,
        input::cluster::{FactReader, Part},
        reports::pod_nics::has_vf,
    },
    k8s::{collection::Collection, object::RawObject},
    rules::{
        model::vf_use::requested_devices,
        node::{config_daemon::link::nics_without_link, multus::Attachment},
        workload::pod::{is_ready, node_of, waiting_cause},
    },
};

/// The most groups that are explained. Up to this number of pods, each one on a node is a group.
const MAX_GROUPS: usize = 20;
/// The age up to which a failed pod shows that the successors of a workload fail too.
const RECENT: Duration = Duration::from_mins(5);

/// Pods in the same state.
pub(super) struct PodGroup {
    /// The name of the pod that has had the most time to start.
    pub(super) oldest: String,
    pub(super) size: usize,
}

/// The parts of a pod that decide about its group. The order puts the unready pods first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
struct PodState {
    is_ready: bool,
    has_failed: bool,
    is_placed: bool,
    /// False if a VF of the pod is gone, or has no link.
    has_intact_vfs: bool,
    /// The fingerprint of the other facts.
    details: u64,
}

struct ListedPod {
    name: String,
    created_at: Option<Timestamp>,
    state: PodState,
}

/// Returns true if the controller counts the pod or waits for it, or if its failure is news.
fn is_relevant(workload: &Workload<'_>, pod: &Pod, now: Timestamp) -> bool {
    let is_recent = || {
        pod.creation_timestamp()
            .is_some_and(|it| time::span(it.0, now) < RECENT)
    };
    workload.owns(pod)
        && match (&pod.metadata.deletion_timestamp, phase(pod)) {
            // The time is the end of the grace period.
            (Some(end), _) => end.0 <= now && workload.awaits_deletions(),
            (None, "Succeeded") => false,
            (None, "Failed") => {
                workload.is_job_without_pods() || workload.find_unready().is_some() && is_recent()
            }
            (None, _) => true,
        }
}

fn phase(pod: &Pod) -> &str {
    let phase = pod.status.as_ref().and_then(|it| it.phase.as_deref());
    phase.unwrap_or_default()
}

/// Returns the groups of the pods that matter to the workload, or `None` if the list has failed.
pub(super) async fn read_groups(
    reader: &FactReader<'_>,
    workload: &Workload<'_>,
    all: &Collection,
) -> Option<Vec<PodGroup>> {
    let now = time::now();
    let mut listed: Vec<ListedPod> = Vec::new();
    // The index and the needed parts of each pod with a VF, by node.
    let mut with_vfs: BTreeMap<String, Vec<(usize, Pod)>> = BTreeMap::new();
    let add = |_: &_, mut pod: Pod| {
        if !is_relevant(workload, &pod, now) {
            return;
        }
        let networks = pod.annotations().get(NETWORK_STATUS);
        let attached = networks.map_or_default(|it| Attachment::all(it));
        let status = pod.status.as_ref();
        let details = fingerprint((
            status.map(|it| (&it.phase, waiting_cause(&pod).map(|(reason, _)| reason))),
            requested_devices(&pod),
            attached.len(),
        ));
        listed.push(ListedPod {
            name: pod.name_any(),
            created_at: pod.creation_timestamp().map(|it| it.0),
            state: PodState {
                is_ready: is_ready(&pod)
                    && phase(&pod) != "Failed"
                    && pod.metadata.deletion_timestamp.is_none(),
                has_failed: phase(&pod) == "Failed",
                is_placed: node_of(&pod).is_some(),
                has_intact_vfs: true,
                details,
            },
        });
        if let Some(node) = node_of(&pod).map(str::to_owned)
            && attached.iter().any(|it| it.pci_address().is_some())
        {
            pod.metadata.managed_fields = None;
            with_vfs
                .entry(node)
                .or_default()
                .push((listed.len() - 1, pod));
        }
    };
    reader.scan(all, |_| true, add).await.read()?;
    let is_small = listed.len() <= MAX_GROUPS;
    if !is_small && !with_vfs.is_empty() {
        let states = Part::NodeStates.collection(&reader.cluster.namespace);
        let has_pods = |it: &RawObject| with_vfs.contains_key(&*it.key.name);
        let compare = |it: &RawObject, state: SriovNetworkNodeState| {
            for (index, pod) in &with_vfs[&*it.key.name] {
                listed[*index].state.has_intact_vfs =
                    pod_vfs::explain(pod, &state, now).is_none() && !lacks_link(pod, &state);
            }
        };
        // The answers about a pod tell a tenant that the node states are unknown.
        let own = FactReader::new(reader.cluster);
        own.scan(&states, has_pods, compare).await;
    }
    // A younger pod that is ready shows that a failed one has been replaced.
    let ready = listed.iter().filter(|it| it.state.is_ready);
    let replaced_at = ready.filter_map(|it| it.created_at).max();
    listed
        .retain(|it| !it.state.has_failed || replaced_at.is_none() || it.created_at > replaced_at);
    listed.sort_by_key(|pod| (pod.state, pod.created_at));
    let mut groups: Vec<PodGroup> = listed
        .chunk_by(|a, b| a.state == b.state && !(is_small && a.state.is_placed))
        .map(|pods| PodGroup {
            oldest: pods[0].name.clone(),
            size: pods.len(),
        })
        .collect();
    if groups.len() > MAX_GROUPS {
        let left: usize = groups.drain(MAX_GROUPS..).map(|it| it.size).sum();
        reader.record(format!(
            "{left} pods, because the pods have too many different states"
        ));
    }
    Some(groups)
}

fn lacks_link(pod: &Pod, state: &SriovNetworkNodeState) -> bool {
    let (Some(status), Some(networks)) = (&state.status, pod.annotations().get(NETWORK_STATUS))
    else {
        return false;
    };
    nics_without_link(&state.spec, status).any(|nic| {
        let attached = Attachment::all(networks);
        let mut addresses = attached.iter().filter_map(Attachment::pci_address);
        addresses.any(|address| has_vf(nic, address))
    })
}
