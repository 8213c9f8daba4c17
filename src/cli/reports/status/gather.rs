//! Reads everything that the report needs, all at the same time.

use std::collections::BTreeMap;

use futures::future::join_all;
use jiff::Timestamp;
use k8s_openapi::api::{
    apps::v1::{DaemonSet, Deployment},
    core::v1::{Pod, Secret, Service},
    networking::v1::NetworkPolicy,
    policy::v1::PodDisruptionBudget,
};
use kube::api::{DynamicObject, PartialObjectMeta};
use serde_json::Value;

use super::{
    admission_policies,
    dry_run::{self, WebhookTestStatus},
    networks::{ListedNad, ListedNetwork},
    replicas::{self, NodeLabels},
};
use crate::{
    api::{
        API_VERSION, CA_SECRET, DEVICE_PLUGIN_LABEL, SriovNetworkNodePolicy,
        SriovNetworkPoolConfig, SriovOperatorConfig,
    },
    base::time,
    caches::nad_collection,
    certs::published::WebhookConfiguration,
    cli::{
        input::cluster::{
            ConnectedCluster, FactReader, Part, Readable,
            cleanup_job::CleanupJob,
            daemon_log::DaemonLog,
            installation::read_lease,
            judged_node::{NodeContext, NodeWithVerdict},
            listed_state::ListedNodeState,
            misplaced::{self, MisplacedObject},
            node::{NameAndNode, NodesByName},
            operator_settings::find_variable,
        },
        preview::operator::held_nodes::{self, HeldGroup, HoldsByNode},
    },
    k8s::{apply::Kind, collection::Collection, lease::ObservedLease},
    rules::{
        model::supported_nics::SupportedNics, network::NetworkKind, render::CONFIG_DAEMON,
        workload::pod::find_pod,
    },
    settings::SecretNames,
};

/// The most config daemons whose log is read.
const MAX_LOGS: usize = 5;

/// The objects from which the report is created. Namespaced objects are from the namespace of the
/// operator, unless the comment of the field says otherwise.
#[derive(Clone, Debug)]
pub(crate) struct StatusObjects {
    pub(crate) now: Timestamp,
    pub(crate) namespace: String,
    pub(crate) secret_names: SecretNames,
    pub(crate) config: Readable<Option<SriovOperatorConfig>>,
    pub(crate) lease: Readable<Option<ObservedLease>>,
    pub(crate) daemon_sets: Readable<Vec<DaemonSet>>,
    pub(crate) deployments: Readable<Vec<Deployment>>,
    pub(crate) pods: Readable<Vec<Pod>>,
    pub(crate) network_policies: Readable<Vec<NetworkPolicy>>,
    pub(crate) budgets: Readable<Vec<PodDisruptionBudget>>,
    pub(crate) services: Readable<Vec<Service>>,
    pub(crate) policies: Readable<Vec<SriovNetworkNodePolicy>>,
    pub(crate) pools: Readable<Vec<SriovNetworkPoolConfig>>,
    /// The objects of all namespaces that the operator ignores.
    pub(crate) misplaced: Vec<MisplacedObject>,
    /// The Jobs that can uninstall the operator. Empty if the user may not list them.
    pub(crate) cleanup_jobs: Vec<CleanupJob>,
    pub(crate) node_states: Readable<Vec<ListedNodeState>>,
    pub(crate) supported_nics: Readable<Option<SupportedNics>>,
    /// All Nodes, by name.
    pub(crate) nodes: Readable<NodesByName>,
    /// The Secrets with the serving certificates and the CA, by name.
    pub(crate) secrets: SecretsByName,
    pub(crate) configurations: BTreeMap<WebhookConfiguration, Readable<Option<Value>>>,
    pub(crate) webhook_test: Option<WebhookTestStatus>,
    pub(crate) missing_admission_policies: Readable<Vec<&'static str>>,
    /// The networks of all namespaces.
    pub(crate) networks: BTreeMap<NetworkKind, Readable<Vec<ListedNetwork>>>,
    /// The `NetworkAttachmentDefinition`s of all namespaces.
    pub(crate) nads: Readable<Vec<ListedNad>>,
    pub(crate) machine_pools: Readable<Vec<DynamicObject>>,
    pub(crate) machine_configs: Readable<Vec<PartialObjectMeta>>,
    /// The logs of the config daemons that have failed or make no progress, by node.
    pub(crate) daemon_logs: BTreeMap<String, DaemonLog>,
    /// The nodes that have a replica of the operator.
    pub(crate) replica_nodes: NodeLabels,
    /// The nodes whose changes wait.
    pub(crate) held_nodes: Readable<Vec<HeldGroup>>,
}

type SecretsByName = BTreeMap<String, Readable<Option<Secret>>>;

/// The name of a part, and the result of reading it.
type NamedPart = (&'static str, Readable<()>);

impl StatusObjects {
    /// Returns the parts without which an installation cannot be called healthy.
    pub(super) fn main_parts(&self) -> Vec<NamedPart> {
        let mut parts = vec![
            named("the config", &self.config),
            named("the policies", &self.policies),
            named("the node states", &self.node_states),
            named("the nodes", &self.nodes),
            named("the pools", &self.pools),
            named("the leader", &self.lease),
            named("the operator", &self.deployments),
            named("the components", &self.daemon_sets),
            named("the pods", &self.pods),
            named("the Services", &self.services),
        ];
        parts.extend(self.networks.values().map(|it| named("the networks", it)));
        parts.extend(
            self.configurations
                .values()
                .map(|it| named("the webhooks", it)),
        );
        parts
    }

    /// Returns the parts whose problems also show in a condition, or that only add advice.
    pub(super) fn other_parts(&self) -> Vec<NamedPart> {
        let mut parts = vec![
            named("the NetworkPolicies", &self.network_policies),
            named("the admission policies", &self.missing_admission_policies),
            named("the NetworkAttachmentDefinitions", &self.nads),
            named("the supported NICs", &self.supported_nics),
            named("the held nodes", &self.held_nodes),
        ];
        parts.extend(
            self.secrets
                .values()
                .map(|it| named("the certificates", it)),
        );
        parts
    }

    /// Returns the parts besides the main ones whose answer has not arrived.
    pub(super) fn unanswered_parts(&self) -> Vec<NamedPart> {
        let mut parts = self.other_parts();
        parts.extend([
            named("the PodDisruptionBudgets", &self.budgets),
            named("the MachineConfigPools", &self.machine_pools),
            named("the MachineConfigs", &self.machine_configs),
        ]);
        parts.retain(|(_, part)| part.is_unanswered());
        parts
    }
}

fn named<T>(name: &'static str, part: &Readable<T>) -> NamedPart {
    (name, part.as_ref().map(drop).or_absent())
}

/// Reads the objects that the report needs, except for those that `known` has kept.
pub(crate) async fn gather(known: &FactReader<'_>, secret_names: &SecretNames) -> StatusObjects {
    let (cluster, reader) = (known.cluster, &known.share());
    let configurations = WebhookConfiguration::ALL.map(async |configuration| {
        let all = Collection::new(configuration.kind().path(""));
        (configuration, reader.get(&all, configuration.name()).await)
    });
    let nads = nad_collection().metadata_only();
    let pools = Collection::new(Kind::MACHINE_CONFIG_POOL.path(""));
    let machine_configs = Collection::new(Kind::MACHINE_CONFIG.path("")).metadata_only();
    let parts = [
        held_nodes::PARTS.as_slice(),
        &[Part::Nodes, Part::SupportedNics],
    ]
    .concat();
    let (
        kept,
        node_states,
        lease,
        daemon_sets,
        pods,
        network_policies,
        budgets,
        services,
        (deployments, secret_names, secrets),
        configurations,
        missing_admission_policies,
        networks,
        nads,
        machine_pools,
        machine_configs,
        cleanup_jobs,
        misplaced,
    ) = tokio::join!(
        known.share().and_parts(&parts),
        reader.all(Part::NodeStates),
        read_lease(reader),
        reader.list_own(),
        reader.list_own(),
        reader.list_own(),
        reader.list_own(),
        reader.list_own(),
        read_secrets(reader, secret_names),
        join_all(configurations),
        admission_policies::read_missing(reader),
        read_networks(reader),
        reader.list(&nads),
        reader.list(&pools),
        reader.list(&machine_configs),
        CleanupJob::list_hooks(cluster),
        misplaced::read(cluster, misplaced::ALL_KINDS),
    );
    let nodes = kept.all::<NameAndNode>(Part::Nodes).await;
    let nodes = nodes.map(|nodes| nodes.into_iter().map(|node| (node.0, node.1)).collect());
    let now = current_time(&lease);
    let judged = judge(&node_states, &nodes, now);
    let config = kept.one(Part::Config).await;
    let (held_nodes, webhook_test, daemon_logs, replica_nodes) = tokio::join!(
        read_holds(&kept, &judged, &nodes),
        dry_run::run(cluster, &configurations, &config),
        read_logs(cluster, &judged, &pods),
        replicas::read_nodes(reader, &deployments, &pods),
    );
    StatusObjects {
        now,
        webhook_test,
        daemon_logs,
        nodes,
        replica_nodes,
        namespace: cluster.namespace.clone(),
        secret_names,
        config,
        lease,
        daemon_sets,
        deployments,
        pods,
        network_policies,
        budgets,
        services,
        policies: kept.all(Part::POLICIES).await,
        pools: kept.all(Part::POOLS).await,
        misplaced,
        cleanup_jobs,
        node_states,
        supported_nics: kept.one(Part::SupportedNics).await,
        secrets,
        configurations: configurations.into_iter().collect(),
        missing_admission_policies,
        networks,
        nads,
        machine_pools,
        machine_configs,
        held_nodes: match held_nodes.map_err(anyhow::Error::downcast) {
            Ok(held) => Readable::Read(held),
            Err(Ok(unreadable)) => Readable::Unreadable(unreadable),
            Err(Err(error)) => Readable::from_failure(format!("{error:#}")),
        },
    }
}

async fn read_networks(
    reader: &FactReader<'_>,
) -> BTreeMap<NetworkKind, Readable<Vec<ListedNetwork>>> {
    let networks = NetworkKind::ALL.map(async |kind| {
        let all = Collection::new(format!("/apis/{API_VERSION}/{}", kind.plural()));
        (kind, reader.list(&all).await)
    });
    join_all(networks).await.into_iter().collect()
}

/// Reads the Deployments, and then the Secrets that they name.
async fn read_secrets(
    reader: &FactReader<'_>,
    given: &SecretNames,
) -> (Readable<Vec<Deployment>>, SecretNames, SecretsByName) {
    let deployments: Readable<Vec<Deployment>> = reader.list_own().await;
    let names = given.or_deployed(|name| find_variable(deployments.read()?, name));
    let secrets = [&*names.operator, &*names.injector, CA_SECRET];
    let secrets = secrets.map(async |name| (name.to_owned(), reader.get_own(name).await));
    let secrets = join_all(secrets).await.into_iter().collect();
    (deployments, names, secrets)
}

/// Returns the time for the report. With a wrong local clock, valid certificates would seem to be
/// invalid, and working nodes to have stalled.
fn current_time(lease: &Readable<Option<ObservedLease>>) -> Timestamp {
    match lease.read() {
        Some(Some(lease)) => lease.correct_time(time::now()),
        _ => time::now(),
    }
}

/// Returns the nodes that have a node state, by name.
fn judge(
    states: &Readable<Vec<ListedNodeState>>,
    nodes: &Readable<NodesByName>,
    now: Timestamp,
) -> BTreeMap<String, NodeWithVerdict> {
    let judged = states.read().into_iter().flatten().filter_map(|state| {
        let name = state.name().to_owned();
        let node = nodes.read().and_then(|nodes| nodes.get(&name)).cloned();
        Some((
            name,
            NodeWithVerdict::of_listed(node, state, NodeContext::default(), now)?,
        ))
    });
    judged.collect()
}

/// Returns the holds in the conditions. Decides only about the nodes that have no conditions, and
/// reads the whole node states only for that.
async fn read_holds(
    reader: &FactReader<'_>,
    judged: &BTreeMap<String, NodeWithVerdict>,
    nodes: &Readable<NodesByName>,
) -> anyhow::Result<Vec<HeldGroup>> {
    let is_shown = |name: &String| judged.get(name).is_some_and(NodeWithVerdict::shows_hold);
    let are_all_shown = nodes.read().is_some_and(|nodes| {
        let mut used = nodes
            .iter()
            .filter(|(_, node)| node.labels.get(DEVICE_PLUGIN_LABEL).is_some());
        used.all(|(name, _)| is_shown(name)) && judged.keys().all(is_shown)
    });
    let mut decided = HoldsByNode::new();
    if !are_all_shown {
        decided = held_nodes::read(reader).await?;
        decided.retain(|name, _| !is_shown(name));
    }
    let shown = judged
        .iter()
        .filter_map(|(name, node)| Some((name, node.hold.as_ref()?)));
    let all = shown.chain(&decided);
    Ok(HeldGroup::all(all.map(|(name, hold)| (&**name, hold))))
}

/// Returns the logs of the config daemons that have failed or make no progress. Only the log shows
/// the first failed attempts, so the config daemons that are working come next.
async fn read_logs(
    cluster: &ConnectedCluster,
    judged: &BTreeMap<String, NodeWithVerdict>,
    pods: &Readable<Vec<Pod>>,
) -> BTreeMap<String, DaemonLog> {
    let Some(pods) = pods.read() else {
        return BTreeMap::new();
    };
    let mut unfinished: Vec<_> = judged
        .iter()
        .filter(|(_, node)| node.has_daemon_work())
        .collect();
    unfinished.sort_by_key(|(_, node)| (!node.verdict.phase.is_failure(), node.verdict.since));
    let with_pod = unfinished.into_iter().filter_map(|(name, node)| {
        let pod = find_pod(pods, CONFIG_DAEMON, name)?;
        Some((name, node, pod.metadata.name.as_deref()?))
    });
    let client = &cluster.client;
    let namespace = &cluster.namespace;
    let logs = with_pod.take(MAX_LOGS).map(|(name, node, pod)| async move {
        let log = DaemonLog::read(client, namespace, pod, node.state.generation).await;
        (node.verdict.phase.is_failure() || log.has_failed).then(|| (name.clone(), log))
    });
    join_all(logs).await.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use serde_json::json;

    use super::*;
    use crate::{
        api::annotations::{OWNER_ANNOTATION, PAUSED},
        testing::fake_api::FakeApi,
    };

    async fn read(api: &FakeApi) -> StatusObjects {
        #[derive(Parser)]
        struct Defaults {
            #[command(flatten)]
            names: SecretNames,
        }
        let cluster = ConnectedCluster {
            client: api.client(),
            namespace: "sriov".to_owned(),
        };
        Box::pin(gather(
            &FactReader::new(&cluster),
            &Defaults::parse_from(["status"]).names,
        ))
        .await
    }

    #[tokio::test]
    async fn a_missing_crd_differs_from_a_missing_config() {
        let api = FakeApi::default();
        assert!(matches!(read(&api).await.config, Readable::Read(None)));
        api.set_unknown("sriovnetwork.openshift.io", true);
        assert!(read(&api).await.config.is_unknown_kind());
    }

    #[tokio::test]
    async fn the_deployment_names_the_secrets() {
        let api = FakeApi::default();
        let variables = [
            ("SRIOV_NETWORK_CONFIG_DAEMON_IMAGE", "daemon"),
            (
                "ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_SECRET_NAME",
                "other",
            ),
            (
                "ADMISSION_CONTROLLERS_CERTIFICATES_INJECTOR_SECRET_NAME",
                "../invalid",
            ),
        ];
        let variables = variables.map(|(name, value)| json!({"name": name, "value": value}));
        let template = json!({
            "metadata": {"labels": {"app.kubernetes.io/name": "sriov-operator"}},
            "spec": {"containers": [{"name": "operator", "env": variables}]},
        });
        api.put(
            "/apis/apps/v1/namespaces/sriov/deployments",
            json!({"metadata": {"name": "operator", "namespace": "sriov"}, "spec": {"selector": {}, "template": template}}),
        );
        let names = read(&api).await.secret_names;
        assert_eq!(names.operator, "other");
        assert_eq!(names.injector, "network-resources-injector-cert");
    }

    #[tokio::test]
    async fn each_part_is_read_once_if_no_node_lacks_its_conditions() {
        let api = FakeApi::default();
        let annotations = json!({PAUSED: "true"});
        api.put(
            "/apis/sriovnetwork.openshift.io/v1/namespaces/sriov/sriovoperatorconfigs",
            json!({"metadata": {"name": "default", "namespace": "sriov", "annotations": annotations}}),
        );
        assert_eq!(read(&api).await.held_nodes, Readable::Read(Vec::new()));
        for part in [
            "/sriov/sriovoperatorconfigs",
            "/sriov/sriovnetworknodepolicies",
            "/sriov/sriovnetworkpoolconfigs",
            "/sriovnetworknodestates",
            "/v1/nodes",
            "supported-nic-ids",
            // These lists find the objects in other namespaces.
            "/v1/sriovoperatorconfigs",
            "/v1/sriovnetworknodepolicies",
            "/v1/sriovnetworkpoolconfigs",
        ] {
            assert_eq!(api.requests(part).len(), 1, "{part}");
        }
    }

    #[tokio::test]
    async fn large_objects_of_users_do_not_stay_in_memory() {
        let api = FakeApi::default();
        let large = "x".repeat(100_000);
        let metadata = json!({"name": "large", "namespace": "tenant", "annotations": {OWNER_ANNOTATION: large}});
        let spec = json!({"resourceName": large, "ipam": large});
        for path in [
            "/apis/sriovnetwork.openshift.io/v1/sriovnetworks",
            "/apis/k8s.cni.cncf.io/v1/network-attachment-definitions",
        ] {
            api.put(path, json!({"metadata": metadata, "spec": spec}));
        }
        let kept = format!("{:?}", read(&api).await);
        assert_eq!(kept.matches("large\"").count(), 2, "{kept}");
        assert!(kept.len() < 10_000, "{} bytes", kept.len());
    }

    #[tokio::test]
    async fn only_the_nodes_of_replicas_are_read() {
        let api = FakeApi::default();
        let labels = json!({"app.kubernetes.io/name": "sriov-operator"});
        let metadata = json!({"name": "op", "namespace": "sriov", "labels": labels});
        let spec = json!({"selector": {"matchLabels": labels}, "template": {"metadata": metadata}});
        api.put(
            "/apis/apps/v1/namespaces/sriov/deployments",
            json!({"metadata": metadata, "spec": spec}),
        );
        let pod = json!({"metadata": metadata, "spec": {"nodeName": "a", "containers": []}});
        api.put("/api/v1/namespaces/sriov/pods", pod);
        for name in ["a", "b"] {
            let metadata = json!({"name": name, "labels": {"zone": name}, "deletionTimestamp": "9999-12-31T23:59:59Z"});
            api.put("/api/v1/nodes", json!({"metadata": metadata}));
        }
        let nodes = read(&api).await.replica_nodes;
        assert_eq!(json!(nodes), json!({"a": {"zone": "a"}}));
    }
}
