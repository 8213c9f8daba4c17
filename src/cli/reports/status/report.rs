//! The report of `sriov-operator status`, which is also the format of `--output json`.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use serde::Serialize;

use super::{
    certificates::{self, CertificateStatus},
    components::{self, ComponentStatus},
    drain_warning,
    dry_run::WebhookTestStatus,
    gather::StatusObjects,
    machine_pools::{self, MachinePoolStatus},
    networks::{self, NetworkStatus},
    nodes::NodesStatus,
    pools::PoolStatus,
    protections, replicas, unused_nics,
    webhooks::{self, WebhookAccess, WebhookStatus},
};
use crate::{
    api::{
        SriovNetworkNodePolicy, SriovOperatorConfig,
        causes::{CAUSES, Cause},
        condition_reason::NOT_PROGRESSING,
        features::Feature,
    },
    base::object::MIRROR_ANNOTATION,
    cli::{
        input::cluster::{Readable, cleanup_job::CleanupJob, daemon_log::DaemonLog},
        preview::operator::held_nodes::HeldGroup,
    },
    k8s::lease::ObservedLease,
    rules::{
        model::ParsedPolicy,
        rollout::{
            checks::Severity,
            conditions::ConditionKind,
            hold::rollout_settings,
            terms::{NodeWait, WaitReason},
        },
    },
};

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct StatusReport {
    pub(crate) verdict: StatusVerdict,
    /// The main reason for the verdict.
    pub(crate) summary: String,
    pub(crate) namespace: String,
    pub(crate) observed_at: Timestamp,
    pub(crate) config: Readable<Option<ConfigStatus>>,
    /// `None` without a Lease.
    pub(crate) leader: Readable<Option<LeaderStatus>>,
    /// `None` if the operator has no pod.
    pub(crate) webhook_access: Readable<Option<WebhookAccess>>,
    /// Every node can get a replica, and with it the token of the operator. `None` if the
    /// Deployment is missing or cannot be read.
    pub(crate) replicas_on_every_node: Option<bool>,
    /// The admission policies of the chart that are missing or have no binding.
    pub(crate) missing_admission_policies: Readable<Vec<&'static str>>,
    /// The mirror pods in the namespace. The output shows them as a problem.
    #[serde(skip)]
    pub(crate) mirror_pods: Readable<Vec<MirrorPod>>,
    /// The components. The first one is the operator.
    pub(crate) components: Vec<ComponentStatus>,
    pub(crate) webhooks: Vec<WebhookStatus>,
    /// Says if the API server reaches the webhooks. `None` without a webhook.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) webhook_test: Option<WebhookTestStatus>,
    pub(crate) certificate_mode: &'static str,
    pub(crate) certificates: Vec<CertificateStatus>,
    /// The policies in the order in which they apply. A later policy overrides an earlier one.
    pub(crate) policies: Readable<Vec<PolicyStatus>>,
    pub(crate) nodes: Readable<NodesStatus>,
    pub(crate) pools: Readable<Vec<PoolStatus>>,
    /// The nodes whose changes wait because of a pause, a canary or a maintenance window.
    pub(crate) held_nodes: Readable<Vec<HeldGroup>>,
    /// The last errors of the config daemons that have failed or make no progress, by node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) daemon_logs: BTreeMap<String, DaemonLog>,
    pub(crate) networks: Readable<Vec<NetworkStatus>>,
    /// The result of the list of NetworkAttachmentDefinitions. The output shows a failure as a
    /// problem.
    #[serde(skip)]
    pub(crate) nad_list: Readable<()>,
    /// The resources that a Node offers, without their prefixes. The output shows a failure as a
    /// problem.
    #[serde(skip)]
    pub(crate) offered_resources: Readable<BTreeSet<String>>,
    /// `None` outside of OpenShift.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) machine_config_pools: Option<Readable<Vec<MachinePoolStatus>>>,
    pub(crate) problems: Vec<StatusProblem>,
    /// The findings that need a step, but change neither the verdict nor the exit code.
    pub(crate) warnings: Vec<StatusProblem>,
    /// The reason for each part that could not be read.
    pub(crate) not_checked: Vec<String>,
    /// True if a request has failed, so that another attempt can succeed.
    #[serde(skip)]
    pub(crate) has_failed_read: bool,
}

/// The overall result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) enum StatusVerdict {
    Healthy,
    /// There is no problem, but a rollout has not ended.
    Progressing,
    Unhealthy,
    /// No problem shows, but a main part cannot be read.
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct StatusProblem {
    pub(crate) what: String,
    pub(crate) remedy: String,
}

/// Returns the warning and its remedy if drains wait for the cordons of others.
fn cordon_warning(gathered: &StatusObjects) -> Option<(String, String)> {
    let wait = gathered.config.read()?.as_ref()?.cordon_wait()?;
    let command = NodeWait::new(WaitReason::PoolCordoned, "").next_command("", "");
    Some((wait.message.clone(), command))
}

impl StatusReport {
    /// Returns the report without its problems and its verdict.
    pub(super) fn without_problems(gathered: &StatusObjects) -> Self {
        let StatusObjects { now, .. } = *gathered;
        let config = gathered.config.as_ref();
        let lease = gathered.lease.as_ref();
        let pods = gathered.pods.as_ref();
        let parts = [gathered.main_parts(), gathered.other_parts()].concat();
        let reasons = parts
            .iter()
            .filter_map(|(_, part)| part.reason().map(str::to_owned));
        let cluster = protections::cluster_of(gathered);
        let gaps = cluster.read().map(|it| protections::warnings(gathered, it));
        let nodes = gathered.node_states.as_ref();
        let nodes = nodes.map(|it| NodesStatus::new(it, gathered));
        let of_nodes = nodes
            .read()
            .map(|it| it.findings.groups(Severity::Warning, now, |_| true));
        Self {
            nodes,
            verdict: StatusVerdict::Unknown,
            summary: String::new(),
            namespace: gathered.namespace.clone(),
            observed_at: now,
            config: config.map(|config| config.as_ref().map(ConfigStatus::new)),
            leader: lease.map(|lease| lease.as_ref().map(LeaderStatus::new)),
            webhook_access: webhooks::access(gathered),
            replicas_on_every_node: replicas::can_run_on_every_node(&gathered.deployments),
            missing_admission_policies: gathered.missing_admission_policies.clone(),
            mirror_pods: pods.map(|pods| MirrorPod::all(pods, &gathered.namespace)),
            components: components::all(gathered),
            webhooks: webhooks::all(gathered),
            webhook_test: gathered.webhook_test.clone(),
            certificate_mode: certificates::mode(gathered),
            certificates: certificates::all(gathered),
            policies: gathered.policies.as_ref().map(|it| PolicyStatus::all(it)),
            pools: cluster.map(|it| PoolStatus::all(gathered, &it)),
            held_nodes: gathered.held_nodes.clone(),
            daemon_logs: gathered.daemon_logs.clone(),
            networks: networks::all(&gathered.networks, &gathered.nads),
            nad_list: gathered.nads.as_ref().map(drop),
            offered_resources: gathered.nodes.as_ref().map(|nodes| {
                let devices = nodes
                    .values()
                    .flat_map(|node| node.devices.iter().flatten());
                devices
                    .filter_map(|(name, _)| Some(name.split_once('/')?.1.to_owned()))
                    .collect()
            }),
            machine_config_pools: machine_pools::all(gathered),
            problems: Vec::new(),
            warnings: of_nodes
                .into_iter()
                .flatten()
                .map(|it| (it.what, it.remedy))
                .chain(cordon_warning(gathered))
                .chain(unused_nics::warnings(gathered))
                .chain(gathered.cleanup_jobs.iter().map(|job| {
                    let what = format!("{}. {}", job.problem(), CleanupJob::ADVICE);
                    (what, job.delete_command())
                }))
                .chain(webhooks::plain_path_warning(gathered))
                .chain(drain_warning::find(gathered))
                .chain(gaps.unwrap_or_default())
                .map(|(what, remedy)| StatusProblem { what, remedy })
                .collect(),
            not_checked: reasons.collect::<BTreeSet<_>>().into_iter().collect(),
            has_failed_read: parts.iter().any(|(_, part)| part.failure().is_some()),
        }
    }

    /// Returns the causes behind the conditions of the config.
    pub(super) fn causes(&self) -> &[Cause] {
        self.config
            .read()
            .and_then(Option::as_ref)
            .map_or(&[], |config| &config.causes)
    }

    pub(super) fn has_cause(&self, reason: &str) -> bool {
        self.causes().iter().any(|it| *it.reason == *reason)
    }

    /// Returns the label and the text of each row about a pool.
    pub(super) fn pool_rows(&self) -> Vec<(&'static str, String)> {
        PoolStatus::rows(self.pools.read().map_or(&[], Vec::as_slice))
    }

    /// Returns the nodes whose config daemon has failed or has not finished.
    pub(crate) fn unfinished_nodes(&self) -> BTreeSet<String> {
        let nodes = self.nodes.read().into_iter().flat_map(|it| &it.states);
        let nodes = nodes.filter(|node| node.sync_status != "Succeeded" || node.drain.is_some());
        let names = nodes.map(|node| &node.name);
        names.chain(self.daemon_logs.keys()).cloned().collect()
    }

    /// Returns whether another report differs only in times that change by themselves.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        let without_times = |report: &Self| {
            let mut report = report.clone();
            report.observed_at = Timestamp::UNIX_EPOCH;
            if let Readable::Read(Some(leader)) = &mut report.leader {
                leader.renewed = None;
                leader.stored_at = None;
            }
            report
        };
        without_times(self) == without_times(other)
    }
}

/// A pod that a node has created before the admission policy of the chart existed. The node chooses
/// its labels and its address.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct MirrorPod {
    pub(crate) name: String,
    pub(crate) node: String,
}

impl MirrorPod {
    fn all(pods: &[Pod], namespace: &str) -> Vec<Self> {
        // The control plane has static pods in this namespace.
        if namespace == "kube-system" {
            return Vec::new();
        }
        let mirrors = pods
            .iter()
            .filter(|pod| pod.annotations().contains_key(MIRROR_ANNOTATION));
        mirrors
            .filter_map(|pod| {
                Some(Self {
                    name: pod.name_any(),
                    node: pod.spec.as_ref()?.node_name.clone()?,
                })
            })
            .collect()
    }
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ConfigStatus {
    pub(super) generation: Option<i64>,
    pub(crate) deleting_since: Option<Timestamp>,
    pub(crate) finalizers: Vec<String>,
    pub(super) log_level: i64,
    /// True if an annotation of the config pauses the rollout.
    pub(super) is_paused: bool,
    pub(crate) conditions: Vec<ConditionStatus>,
    #[serde(skip)]
    pub(super) causes: Vec<Cause>,
    /// The known feature gates, each with its state.
    pub(super) gates: BTreeMap<&'static str, bool>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct ConditionStatus {
    #[serde(rename = "type")]
    pub(crate) type_: String,
    pub(crate) status: String,
    pub(crate) reason: String,
    pub(crate) message: String,
    pub(super) since: String,
    /// The condition belongs to the current generation.
    pub(crate) current: bool,
}

impl ConfigStatus {
    fn new(config: &SriovOperatorConfig) -> Self {
        let features = config.spec.features();
        let gates = Feature::KNOWN.iter();
        let generation = config.metadata.generation;
        let shown = config.conditions().iter().filter(|it| it.type_ != CAUSES);
        let conditions = shown.map(|condition| ConditionStatus {
            type_: condition.type_.clone(),
            status: condition.status.clone(),
            reason: condition.reason.clone(),
            message: condition.message.clone(),
            since: condition.last_transition_time.clone(),
            current: condition.observed_generation == generation,
        });
        Self {
            generation,
            deleting_since: config.metadata.deletion_timestamp.as_ref().map(|at| at.0),
            finalizers: config.metadata.finalizers.clone().unwrap_or_default(),
            log_level: config.spec.log_level.unwrap_or_default(),
            is_paused: rollout_settings(Some(config)).is_paused,
            conditions: conditions.collect(),
            causes: Cause::read_all(config.conditions()),
            gates: gates
                .map(|gate| (gate.name(), features.is_enabled(*gate)))
                .collect(),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct LeaderStatus {
    /// Empty if the last leader released the Lease.
    pub(crate) holder: String,
    pub(crate) renewed: Option<Timestamp>,
    /// The last renewal by the clock of the API server.
    #[serde(skip)]
    pub(super) stored_at: Option<Timestamp>,
    /// False if the Lease has expired.
    pub(crate) in_force: bool,
}

impl LeaderStatus {
    fn new(observed: &ObservedLease) -> Self {
        let spec = observed.lease.spec.clone().unwrap_or_default();
        Self {
            in_force: observed.is_held,
            stored_at: observed.stored_at,
            holder: spec.holder_identity.unwrap_or_default(),
            renewed: spec.renew_time.map(|at| at.0),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PolicyStatus {
    pub(crate) name: String,
    priority: i64,
    pub(crate) resource_name: String,
    num_vfs: i64,
    /// The selector of the NICs.
    pub(crate) nics: String,
    /// The selector of the nodes.
    pub(crate) nodes: String,
    /// The reason why the policy cannot be parsed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) error: Option<String>,
    /// The status of the condition `Ready`. Empty if the operator has not reconciled this version
    /// of the policy.
    pub(crate) ready: String,
    /// The message of the condition `Ready`.
    pub(crate) message: String,
    /// The policy is not ready, and neither the rollout nor the end of a hold changes this.
    #[serde(skip)]
    pub(crate) needs_help: bool,
    /// The reason of the condition `Ready`.
    #[serde(skip)]
    pub(crate) reason: String,
    #[serde(skip)]
    pub(super) selector: BTreeMap<String, String>,
}

impl PolicyStatus {
    /// Policies apply from the highest number to the lowest, and by name if the numbers are equal.
    fn all(policies: &[SriovNetworkNodePolicy]) -> Vec<Self> {
        let mut policies: Vec<Self> = policies.iter().map(Self::new).collect();
        policies.sort_by(|a, b| {
            b.priority
                .cmp(&a.priority)
                .then_with(|| a.name.cmp(&b.name))
        });
        policies
    }

    fn new(policy: &SriovNetworkNodePolicy) -> Self {
        let spec = policy.spec.clone().unwrap_or_default();
        let selector = &spec.nic_selector;
        let list = |list: &Option<Vec<String>>| list.clone().unwrap_or_default().join(",");
        let text = |text: &Option<String>| text.clone().unwrap_or_default();
        let nics = [
            ("", list(&selector.pf_names)),
            ("", list(&selector.root_devices)),
            ("vendor=", text(&selector.vendor)),
            ("device=", text(&selector.device_id)),
            ("filter=", text(&selector.net_filter)),
        ];
        let nics: Vec<String> = nics
            .into_iter()
            .filter(|(_, text)| !text.is_empty())
            .map(|(key, text)| format!("{key}{text}"))
            .collect();
        let nodes = spec
            .node_selector
            .iter()
            .map(|(key, value)| match &**value {
                "" => key.clone(),
                value => format!("{key}={value}"),
            });
        let condition = |kind: ConditionKind| policy.current(kind.name());
        let ready = condition(ConditionKind::Ready);
        let is_resting =
            condition(ConditionKind::Progressing).is_some_and(|it| it.reason == NOT_PROGRESSING);
        let is_degraded = condition(ConditionKind::Degraded).is_some_and(|it| it.status == "True");
        let matched = policy
            .status
            .as_ref()
            .and_then(|status| status.matched_node_count);
        // A policy that asks for no VFs is never ready.
        let is_empty = spec.num_vfs == 0 && matched > Some(0);
        Self {
            ready: ready.map_or_default(|ready| ready.status.clone()),
            message: ready.map_or_default(|ready| ready.message.clone()),
            needs_help: ready.is_some_and(|ready| ready.status == "False")
                && (is_degraded || is_resting && !is_empty),
            reason: ready.map_or_default(|ready| ready.reason.clone()),
            name: policy.metadata.name.clone().unwrap_or_default(),
            priority: spec.priority.unwrap_or_default(),
            resource_name: spec.resource_name.clone(),
            num_vfs: spec.num_vfs,
            selector: spec.node_selector.clone(),
            nics: nics.join(" "),
            nodes: nodes.collect::<Vec<_>>().join(","),
            error: ParsedPolicy::new(policy)
                .err()
                .map(|error| error.to_string()),
        }
    }
}
