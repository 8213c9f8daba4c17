//! Reads everything that the report needs, all at the same time.

use std::collections::BTreeMap;

use futures::{FutureExt, future::join_all};
use jiff::Timestamp;
use k8s_openapi::api::{
    apps::v1::{DaemonSet, Deployment},
    coordination::v1::Lease,
    core::v1::{Pod, Secret, Service},
    networking::v1::NetworkPolicy,
};
use kube::api::{DynamicObject, PartialObjectMeta};
use serde_json::Value;

use super::{
    admission_policies,
    networks::{ListedNad, ListedNetwork},
    replicas::{self, NodeLabels},
};
use crate::{
    api::{
        API_VERSION, CA_SECRET, DEVICE_PLUGIN_LABEL, SriovNetworkNodePolicy, SriovNetworkNodeState,
        SriovNetworkPoolConfig, SriovOperatorConfig,
    },
    base::time,
    caches::nad_collection,
    certs::published::WebhookConfiguration,
    cli::snapshot::{
        client::ConnectedCluster,
        daemon_log::DaemonLog,
        held_nodes::{self, HeldGroup, HoldsByNode},
        judged_node::{NodeContext, ReadNode},
        lists::list,
        live::Snapshot,
        node::{NamedNode, NodesByName},
        part::Part,
        readable::Readable,
    },
    k8s::{apply::Kind, collection::Collection, lease::LEASE_NAME, pod::find_pod},
    rules::{network::NetworkKind, render::CONFIG_DAEMON},
    settings::SecretNames,
};

/// The most config daemons whose log is read.
const MAX_LOGS: usize = 5;

/// The objects from which the report is created. Namespaced objects are from the namespace of the operator, unless the comment of the
/// field says otherwise.
#[derive(Clone, Debug)]
pub(crate) struct StatusObjects {
    pub(crate) now: Timestamp,
    pub(crate) namespace: String,
    pub(crate) secret_names: SecretNames,
    pub(crate) config: Readable<Option<SriovOperatorConfig>>,
    pub(crate) lease: Readable<Option<Lease>>,
    pub(crate) daemon_sets: Readable<Vec<DaemonSet>>,
    pub(crate) deployments: Readable<Vec<Deployment>>,
    pub(crate) pods: Readable<Vec<Pod>>,
    pub(crate) network_policies: Readable<Vec<NetworkPolicy>>,
    pub(crate) services: Readable<Vec<Service>>,
    pub(crate) policies: Readable<Vec<SriovNetworkNodePolicy>>,
    pub(crate) pools: Readable<Vec<SriovNetworkPoolConfig>>,
    pub(crate) node_states: Readable<Vec<SriovNetworkNodeState>>,
    /// All Nodes, by name.
    pub(crate) nodes: Readable<NodesByName>,
    /// The Secrets with the serving certificates and the CA, by name.
    pub(crate) secrets: BTreeMap<String, Readable<Option<Secret>>>,
    pub(crate) configurations: BTreeMap<WebhookConfiguration, Readable<Option<Value>>>,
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

/// Reads all objects that the report needs.
pub(crate) async fn gather(
    cluster: &ConnectedCluster,
    secret_names: &SecretNames,
) -> StatusObjects {
    let client = &cluster.client;
    let secrets = [&*secret_names.operator, &*secret_names.injector, CA_SECRET];
    let secrets = secrets.map(async |name| (name.to_owned(), cluster.get(name).await.into()));
    let configurations = WebhookConfiguration::ALL.map(async |configuration| {
        let live = Readable::from(cluster.webhook_configuration(configuration).await);
        let live = live.map(|live| live.and_then(|live| serde_json::to_value(live).ok()));
        (configuration, live)
    });
    let networks = NetworkKind::ALL.map(async |kind| {
        let path = format!("/apis/{API_VERSION}/{}", kind.plural());
        let all = Collection::new(path).in_small_pages();
        (kind, list(client, &all).await.into())
    });
    let nads = nad_collection().metadata_only();
    let pools = Collection::new(Kind::MACHINE_CONFIG_POOL.path(""));
    let machine_configs = Collection::new(Kind::MACHINE_CONFIG.path("")).metadata_only();
    let parts = [
        held_nodes::PARTS.as_slice(),
        &[Part::NodeStates, Part::Nodes],
    ]
    .concat();
    let (
        snapshot,
        lease,
        daemon_sets,
        deployments,
        pods,
        network_policies,
        services,
        secrets,
        configurations,
        missing_admission_policies,
        networks,
        nads,
        machine_pools,
        machine_configs,
    ) = tokio::join!(
        Snapshot::read(cluster, &parts),
        cluster.get(LEASE_NAME).map(Readable::from),
        cluster.list().map(Readable::from),
        cluster.list().map(Readable::from),
        cluster.list().map(Readable::from),
        cluster.list().map(Readable::from),
        cluster.list().map(Readable::from),
        join_all(secrets),
        join_all(configurations),
        admission_policies::find_missing(client).map(Readable::from),
        join_all(networks),
        list(client, &nads).map(Readable::from),
        list(client, &pools).map(Readable::from),
        list(client, &machine_configs).map(Readable::from),
    );
    let node_states = Readable::from(snapshot.all(Part::NodeStates).await);
    let nodes = Readable::from(snapshot.all::<NamedNode>(Part::Nodes).await);
    let nodes = nodes.map(|nodes| nodes.into_iter().map(|node| (node.0, node.1)).collect());
    let now = time::now();
    let judged = judge(&node_states, &nodes, now);
    let held_nodes = read_holds(&snapshot, &judged, &nodes).await;
    StatusObjects {
        now,
        daemon_logs: read_logs(cluster, &judged, &pods).await,
        nodes,
        replica_nodes: replicas::read_nodes(client, &deployments, &pods).await,
        namespace: cluster.namespace.clone(),
        secret_names: secret_names.clone(),
        config: snapshot.one(Part::Config).await.into(),
        lease,
        daemon_sets,
        deployments,
        pods,
        network_policies,
        services,
        policies: snapshot.all(Part::POLICIES).await.into(),
        pools: snapshot.all(Part::POOLS).await.into(),
        node_states,
        secrets: secrets.into_iter().collect(),
        configurations: configurations.into_iter().collect(),
        missing_admission_policies,
        networks: networks.into_iter().collect(),
        nads,
        machine_pools,
        machine_configs,
        held_nodes: match held_nodes {
            Ok(held) => Readable::Read(held),
            Err(error) => Readable::from_failure(format!("{error:#}")),
        },
    }
}

/// Returns the nodes that have a node state, by name.
fn judge(
    states: &Readable<Vec<SriovNetworkNodeState>>,
    nodes: &Readable<NodesByName>,
    now: Timestamp,
) -> BTreeMap<String, ReadNode> {
    let judged = states.read().into_iter().flatten().filter_map(|state| {
        let name = state.metadata.name.clone()?;
        let node = nodes.read().and_then(|nodes| nodes.get(&name)).cloned();
        Some((
            name,
            ReadNode::new(node, state, NodeContext::default(), now)?,
        ))
    });
    judged.collect()
}

/// Returns the holds in the conditions. Decides only about the nodes that have no conditions.
async fn read_holds(
    snapshot: &Snapshot<'_>,
    judged: &BTreeMap<String, ReadNode>,
    nodes: &Readable<NodesByName>,
) -> anyhow::Result<Vec<HeldGroup>> {
    let is_shown = |name: &String| judged.get(name).is_some_and(ReadNode::shows_hold);
    let are_all_shown = nodes.read().is_some_and(|nodes| {
        let mut used = nodes
            .iter()
            .filter(|(_, node)| node.labels.get(DEVICE_PLUGIN_LABEL).is_some());
        used.all(|(name, _)| is_shown(name)) && judged.keys().all(is_shown)
    });
    let mut decided = HoldsByNode::new();
    if !are_all_shown {
        decided = held_nodes::read(snapshot).await?;
        decided.retain(|name, _| !is_shown(name));
    }
    let shown = judged
        .iter()
        .filter_map(|(name, node)| Some((name, node.hold.as_ref()?)));
    let all = shown.chain(&decided);
    Ok(HeldGroup::all(all.map(|(name, hold)| (&**name, hold))))
}

/// Returns the logs of the config daemons that have failed or make no progress. Only the log shows the first failed attempts, so the
/// config daemons that are working come next.
async fn read_logs(
    cluster: &ConnectedCluster,
    judged: &BTreeMap<String, ReadNode>,
    pods: &Readable<Vec<Pod>>,
) -> BTreeMap<String, DaemonLog> {
    let Some(pods) = pods.read() else {
        return BTreeMap::new();
    };
    let unfinished = judged.iter().filter_map(|(name, node)| {
        let (verdict, generation) = (&node.verdict, node.state.generation);
        node.has_daemon_work().then_some((
            &**name,
            verdict.phase.is_failure(),
            verdict.since,
            generation,
        ))
    });
    let mut unfinished: Vec<_> = unfinished.collect();
    unfinished.sort_by_key(|(_, is_stuck, changed_at, _)| (!is_stuck, *changed_at));
    let with_pod = unfinished
        .into_iter()
        .filter_map(|(node, is_stuck, _, generation)| {
            let pod = find_pod(pods, CONFIG_DAEMON, node)?
                .metadata
                .name
                .as_deref()?;
            Some((node, is_stuck, generation, pod))
        });
    let logs = with_pod
        .take(MAX_LOGS)
        .map(|(node, is_stuck, generation, pod)| async move {
            let log = DaemonLog::read(&cluster.client, &cluster.namespace, pod, generation).await;
            (is_stuck || log.has_failed).then(|| (node.to_owned(), log))
        });
    join_all(logs).await.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use serde_json::json;

    use super::*;
    use crate::{
        k8s::fake_api::FakeApi,
        rules::{model::rollout_settings::PAUSED, network::OWNER_ANNOTATION},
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
        Box::pin(gather(&cluster, &Defaults::parse_from(["status"]).names)).await
    }

    #[tokio::test]
    async fn a_missing_crd_differs_from_a_missing_config() {
        let api = FakeApi::default();
        assert!(matches!(read(&api).await.config, Readable::Read(None)));
        api.set_unknown("sriovnetwork.openshift.io", true);
        assert!(read(&api).await.config.is_unknown_kind());
    }

    #[tokio::test]
    async fn each_part_is_read_once_although_nodes_can_be_held() {
        let api = FakeApi::default();
        let annotations = json!({PAUSED: "true"});
        api.put(
            "/apis/sriovnetwork.openshift.io/v1/namespaces/sriov/sriovoperatorconfigs",
            json!({"metadata": {"name": "default", "namespace": "sriov", "annotations": annotations}}),
        );
        assert_eq!(read(&api).await.held_nodes, Readable::Read(Vec::new()));
        for part in [
            "/sriovoperatorconfigs",
            "/sriovnetworknodepolicies",
            "/sriovnetworkpoolconfigs",
            "/sriovnetworknodestates",
            "/v1/nodes",
        ] {
            assert_eq!(api.requests(part).len(), 1, "{part}");
        }
    }

    #[tokio::test]
    async fn large_objects_of_users_do_not_stay_in_memory() {
        let (api, large) = (FakeApi::default(), "x".repeat(100_000));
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
        let (api, labels) = (
            FakeApi::default(),
            json!({"app.kubernetes.io/name": "sriov-operator"}),
        );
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
