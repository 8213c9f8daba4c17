//! Reads everything that the report needs, all at the same time.

use std::{collections::BTreeMap, fmt::Debug};

use futures::future::join_all;
use jiff::Timestamp;
use k8s_openapi::api::{
    apps::v1::{DaemonSet, Deployment},
    coordination::v1::Lease,
    core::v1::{Pod, Secret, Service},
    networking::v1::NetworkPolicy,
};
use kube::{
    Api, Resource,
    api::{DynamicObject, ListParams, PartialObjectMeta},
    core::NamespaceResourceScope,
};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::{
    api::{
        CA_SECRET, DEFAULT_CONFIG_NAME, GROUP, SriovNetworkNodePolicy, SriovNetworkNodeState,
        SriovOperatorConfig,
    },
    certs::published::WebhookConfiguration,
    cli::{
        client::ConnectedCluster,
        config_daemon::{
            log::DaemonLog,
            progress::{DaemonProgress, is_degraded},
        },
        held_nodes::{self, HeldGroup},
        readable::{Readable, read_named_part},
    },
    k8s::{apply::Kind, lease::LEASE_NAME, pod::find_pod},
    network_definition::NetworkKind,
    render::CONFIG_DAEMON,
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
    pub(crate) node_states: Readable<Vec<SriovNetworkNodeState>>,
    /// The Secrets with the serving certificates and the CA, by name.
    pub(crate) secrets: BTreeMap<String, Readable<Option<Secret>>>,
    pub(crate) configurations: BTreeMap<WebhookConfiguration, Readable<Option<Value>>>,
    /// The networks of all namespaces.
    pub(crate) networks: BTreeMap<NetworkKind, Readable<Vec<DynamicObject>>>,
    /// The `NetworkAttachmentDefinition`s of all namespaces.
    pub(crate) definitions: Readable<Vec<Metadata>>,
    pub(crate) machine_pools: Readable<Vec<DynamicObject>>,
    pub(crate) machine_configs: Readable<Vec<Metadata>>,
    /// The logs of the config daemons that have failed or make no progress, by node.
    pub(crate) daemon_logs: BTreeMap<String, DaemonLog>,
    /// The nodes whose changes wait.
    pub(crate) held_nodes: Readable<Vec<HeldGroup>>,
}

/// An object of which only the metadata is read.
pub(crate) type Metadata = PartialObjectMeta<DynamicObject>;

/// Reads all objects that the report needs.
pub(crate) async fn gather(
    cluster: &ConnectedCluster,
    secret_names: &SecretNames,
) -> StatusObjects {
    let client = &cluster.client;
    let secrets = [&*secret_names.operator, &*secret_names.injector, CA_SECRET];
    let secrets = secrets.map(async |name| (name.to_owned(), get_own(cluster, name).await));
    let configurations = WebhookConfiguration::ALL.map(async |configuration| {
        let api = configuration.kind().api_in_all_namespaces(client);
        let live = read_named_part(api.get_opt(configuration.name())).await;
        let live = live.map(|live| live.and_then(|live| serde_json::to_value(live).ok()));
        (configuration, live)
    });
    let networks = NetworkKind::ALL.map(async |kind| {
        let networks = Kind::in_namespace(GROUP, kind.as_str(), kind.plural());
        (kind, list(&networks.api_in_all_namespaces(client)).await)
    });
    let definitions = Kind::NETWORK_ATTACHMENT_DEFINITION.api_in_all_namespaces(client);
    let pools = Kind::MACHINE_CONFIG_POOL.api_in_all_namespaces(client);
    let machine_configs = Kind::MACHINE_CONFIG.api_in_all_namespaces(client);
    let (
        config,
        lease,
        daemon_sets,
        deployments,
        pods,
        network_policies,
        services,
        policies,
        node_states,
        secrets,
        configurations,
        networks,
        definitions,
        machine_pools,
        machine_configs,
        held_nodes,
    ) = tokio::join!(
        get_own(cluster, DEFAULT_CONFIG_NAME),
        get_own(cluster, LEASE_NAME),
        list_own(cluster),
        list_own(cluster),
        list_own(cluster),
        list_own(cluster),
        list_own(cluster),
        list_own(cluster),
        list_own(cluster),
        join_all(secrets),
        join_all(configurations),
        join_all(networks),
        list_metadata(&definitions),
        list(&pools),
        list_metadata(&machine_configs),
        held_nodes::read(cluster),
    );
    let now = Timestamp::now();
    StatusObjects {
        now,
        daemon_logs: read_logs(cluster, now, &node_states, &pods).await,
        namespace: cluster.namespace.clone(),
        secret_names: secret_names.clone(),
        config,
        lease,
        daemon_sets,
        deployments,
        pods,
        network_policies,
        services,
        policies,
        node_states,
        secrets: secrets.into_iter().collect(),
        configurations: configurations.into_iter().collect(),
        networks: networks.into_iter().collect(),
        definitions,
        machine_pools,
        machine_configs,
        held_nodes: match held_nodes {
            Ok(held) => Readable::Read(held),
            Err(error) => Readable::Unreadable {
                unreadable: format!("{error:#}"),
            },
        },
    }
}

/// Reads the logs of the config daemons that have failed or make no progress.
async fn read_logs(
    cluster: &ConnectedCluster,
    now: Timestamp,
    states: &Readable<Vec<SriovNetworkNodeState>>,
    pods: &Readable<Vec<Pod>>,
) -> BTreeMap<String, DaemonLog> {
    let (Some(states), Some(pods)) = (states.read(), pods.read()) else {
        return BTreeMap::new();
    };
    let is_stuck = |state: &&SriovNetworkNodeState| {
        is_degraded(state) || DaemonProgress::new(state).is_stuck(now)
    };
    let stuck = states.iter().filter(is_stuck).filter_map(|state| {
        let node = state.metadata.name.as_deref()?;
        let pod = find_pod(pods, CONFIG_DAEMON, node)?;
        Some((node, pod.metadata.name.as_deref()?))
    });
    let logs = stuck.take(MAX_LOGS).map(|(node, pod)| async move {
        let log = DaemonLog::read(&cluster.client, &cluster.namespace, pod).await;
        (node.to_owned(), log)
    });
    join_all(logs).await.into_iter().collect()
}

async fn get_own<K>(cluster: &ConnectedCluster, name: &str) -> Readable<Option<K>>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + Debug
        + DeserializeOwned,
{
    let api: Api<K> = Api::namespaced(cluster.client.clone(), &cluster.namespace);
    read_named_part(api.get_opt(name)).await
}

async fn list_own<K>(cluster: &ConnectedCluster) -> Readable<Vec<K>>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + Debug
        + DeserializeOwned,
{
    list(&Api::namespaced(cluster.client.clone(), &cluster.namespace)).await
}

async fn list<K: Clone + Debug + DeserializeOwned>(api: &Api<K>) -> Readable<Vec<K>> {
    let params = ListParams::default();
    read_named_part(api.list(&params))
        .await
        .map(|list| list.items)
}

async fn list_metadata(api: &Api<DynamicObject>) -> Readable<Vec<Metadata>> {
    let params = ListParams::default();
    read_named_part(api.list_metadata(&params))
        .await
        .map(|list| list.items)
}
