//! Reads the objects that the answers about a pod need.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use futures::future::join_all;
use k8s_openapi::api::core::v1::{Event, Node, Pod};
use serde::Deserialize;
use serde_json::Value;

use super::facts::{Obstacle, OfferingNode, PodFacts, PodNetwork};
use crate::{
    api::{DEFAULT_CONFIG_NAME, SriovNetworkNodePolicy, SriovNetworkNodeState},
    base::time,
    caches::read_claims,
    certs::published::WebhookConfiguration,
    cli::{
        commands::explain::{
            events::read_events,
            node::{self, NodeFacts},
            pod_vfs,
        },
        input::cluster::{
            FactReader, Readable,
            listed_state::ListedNodeState,
            node::{NameAndNode, wanted_vfs},
            operator_settings,
            pod_networks::selected_networks,
        },
    },
    k8s::{apply::Kind, claims, collection::Collection},
    rules::{
        inject::Nad,
        model::{
            pod_claims::{ClaimSource, PodClaims},
            pod_fields::PodFields,
            vf_range::VfRange,
            vf_use::{self, DeviceCounts, HOLDING_PODS, requested_devices},
        },
        node::{
            dra::{ClaimObjects, DeviceClass},
            sandbox_errors,
        },
        workload::pod::node_of,
    },
    settings::{GivenSettings, InjectorSettings},
};

/// The most different networks that are read.
const MAX_NETWORKS: usize = 20;
/// The most nodes of each group whose pods are read.
const MAX_EXAMINED: usize = 10;

impl PodFacts {
    /// Reads the facts. Fails if the pod does not exist, or if the user may not read it.
    pub(crate) async fn read(reader: &FactReader<'_>, namespace: &str, name: &str) -> Result<Self> {
        let pods = Collection::of::<Pod>(Some(namespace));
        let object: Option<Value> = reader.get(&pods, name).await.required()?;
        let missing = || format!("there is no pod {name} in namespace {namespace}");
        let object = object.with_context(missing)?;
        let malformed = || format!("failed to decode the pod {namespace}/{name}");
        let pod = Pod::deserialize(&object).with_context(malformed)?;
        let claims = PodFields::deserialize(&object)
            .with_context(malformed)?
            .claims();
        let claim_objects = read_claim_objects(reader, namespace, &claims).await;
        let extended_classes = read_extended_classes(reader, &pod).await;
        let settings = operator_settings::read(reader.cluster, &GivenSettings::default()).await?;
        let resource_prefix = settings.components.resource_prefix;
        let settings = settings.admission.injector;
        let injector = WebhookConfiguration::Injector;
        let webhooks = Collection::new(injector.kind().path(""));
        let uid = pod.metadata.uid.as_deref().unwrap_or_default();
        let events = Collection::of::<Event>(Some(namespace)).with_field("involvedObject.uid", uid);
        let read_offers = async {
            let policies = reader.list_own::<SriovNetworkNodePolicy>().await;
            let nodes = read_nodes(reader, &pod, policies.read().map_or(&[], Vec::as_slice)).await;
            (policies, nodes)
        };
        let (events, config, injector, (policies, nodes), networks, node_state) = tokio::join!(
            read_events(reader, events),
            reader.get_own(DEFAULT_CONFIG_NAME),
            reader.get(&webhooks, injector.name()),
            read_offers,
            read_networks(reader, &pod, &settings),
            read_node_state(reader, &pod, &claims),
        );
        let now = time::now();
        let mut neighbors = Vec::new();
        let phase = pod.status.as_ref().and_then(|it| it.phase.as_deref());
        if let (Some(state), Some("Pending")) = (&node_state, phase) {
            neighbors = pod_vfs::read(reader, state, now).await.unwrap_or_default();
        }
        let mut all_events = events.read().into_iter().flatten();
        let has_warning = all_events.any(|it| it.type_.as_deref() == Some("Warning"));
        let has_node_problem = match node_of(&pod) {
            Some(node) if has_warning && node_state.is_some() => has_problem(reader, node).await,
            _ => false,
        };
        Ok(Self {
            now,
            has_node_problem,
            neighbors,
            operator_namespace: reader.cluster.namespace.clone(),
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            multus_namespace: settings.multus_namespace,
            resource_prefix,
            resource_name_keys: settings.resource_name_keys,
            pod,
            events,
            config,
            injector,
            networks,
            policies,
            claims,
            claim_objects,
            extended_classes,
            nodes,
            node_state,
        })
    }
}

/// Returns true if the explanation of a node has a problem. The result only chooses the next
/// command, so the report does not name the parts that the user may not read.
async fn has_problem(reader: &FactReader<'_>, name: &str) -> bool {
    let reader = FactReader::new(reader.cluster);
    let facts = Box::pin(NodeFacts::read(&reader, name)).await;
    facts.is_ok_and(|facts| node::explain(&facts).iter().any(|it| it.is_problem))
}

/// Reads the resources of the networks that the pod selects. A pod can select a network several
/// times.
async fn read_networks(
    reader: &FactReader<'_>,
    pod: &Pod,
    injector: &InjectorSettings,
) -> Vec<PodNetwork> {
    let selected = selected_networks(&pod.metadata, &injector.multus_namespace).unwrap_or_default();
    let mut different = selected.clone();
    different.sort_unstable();
    different.dedup();
    if different.len() > MAX_NETWORKS {
        reader.record(format!(
            "networks: only the first {MAX_NETWORKS} of {} were read",
            different.len()
        ));
        different.truncate(MAX_NETWORKS);
    }
    let nads = different.into_iter().map(|key| async move {
        let nad = read_nad(reader, &key.0, &key.1, injector).await;
        (key, nad)
    });
    let nads: BTreeMap<_, _> = join_all(nads).await.into_iter().collect();
    selected
        .into_iter()
        .filter_map(|key| {
            let (nad, config_name) = nads.get(&key)?.clone();
            let (namespace, name) = key;
            Some(PodNetwork {
                namespace,
                name,
                nad,
                config_name,
            })
        })
        .collect()
}

/// Returns a definition, and the name in its CNI configuration.
async fn read_nad(
    reader: &FactReader<'_>,
    namespace: &str,
    name: &str,
    injector: &InjectorSettings,
) -> (Readable<Option<Nad>>, Option<String>) {
    let nads = Collection::new(Kind::NETWORK_ATTACHMENT_DEFINITION.path(namespace));
    // `reader.get` would turn a missing CRD into a missing network.
    let nad = nads.get::<Value>(&reader.cluster.client, name).await;
    let nad = reader.answer(&nads.right("get"), nad);
    let config = nad
        .read()
        .and_then(|nad| nad.as_ref()?["spec"]["config"].as_str());
    let config_name = config.and_then(sandbox_errors::config_name);
    let nad = nad.map(|nad| {
        let annotations = &nad.as_ref()?["metadata"]["annotations"];
        let annotation = |key: &str| annotations[key].as_str();
        Some(Nad::new(&injector.resource_name_keys, annotation))
    });
    (nad, config_name)
}

/// Reads the nodes that can have a device that the pod requests, if the pod waits for a node.
async fn read_nodes(
    reader: &FactReader<'_>,
    pod: &Pod,
    policies: &[SriovNetworkNodePolicy],
) -> Readable<Vec<OfferingNode>> {
    let requested = requested_devices(pod);
    if requested.is_empty() || node_of(pod).is_some() {
        return Readable::Read(Vec::new());
    }
    let mut found: Vec<OfferingNode> = Vec::new();
    let add = |node: NameAndNode| found.extend(OfferingNode::new(node, &requested, policies));
    let listed = reader.for_each(&Collection::of::<Node>(None), add).await;
    let (mut usable, mut others): (Vec<_>, Vec<_>) = found
        .iter_mut()
        .filter(|node| node.obstacle(pod).is_none_or(Obstacle::is_passing))
        .partition(|node| node.can_run(pod, &requested));
    // The nodes with the fewest devices have most likely lost some.
    usable.sort_by_key(|node| node.offered.values().sum::<i64>());
    // A policy also selects the nodes that do not have its NIC, so those come last.
    others.sort_by_cached_key(|node| {
        let lacking = node.lacking(&requested);
        lacking.iter().filter(|it| !node.has_offered(it)).count()
    });
    let examined = [usable, others].map(|it| it.into_iter().take(MAX_EXAMINED));
    let examined = examined.into_iter().flatten().map(|node| async move {
        let (used, vfs) = tokio::join!(
            used_devices(reader, &node.name),
            count_vfs(reader, &node.name)
        );
        let (wanted, spare) = vfs.unzip();
        (node.used, node.wanted, node.spare) = (used, wanted.unwrap_or_default(), spare);
    });
    join_all(examined).await;
    listed.map(|()| found)
}

async fn read_claim_objects(
    reader: &FactReader<'_>,
    namespace: &str,
    claims: &PodClaims,
) -> ClaimObjects {
    let sources: Vec<ClaimSource> = claims.all().cloned().collect();
    let mut objects = ClaimObjects::default();
    if let Err(error) = read_claims(&reader.cluster.client, namespace, &sources, &mut objects).await
    {
        reader.record(error.to_string());
    }
    objects
}

/// Reads the classes that offer an extended resource, if a pod with devices waits for a node. An
/// error is not reported, because most clusters have no such class, and few users may list the
/// classes.
async fn read_extended_classes(reader: &FactReader<'_>, pod: &Pod) -> Vec<DeviceClass> {
    if node_of(pod).is_some() || requested_devices(pod).is_empty() {
        return Vec::new();
    }
    let classes = FactReader::new(reader.cluster)
        .list(&claims::classes())
        .await;
    let mut classes: Vec<DeviceClass> = classes.required().unwrap_or_default();
    classes.retain(|class| class.extended_resource.is_some());
    classes
}

/// Reads the node state of the node on which a pod with devices or claims runs.
async fn read_node_state(
    reader: &FactReader<'_>,
    pod: &Pod,
    claims: &PodClaims,
) -> Option<SriovNetworkNodeState> {
    let has_devices = !requested_devices(pod).is_empty() || claims.all().next().is_some();
    if !has_devices {
        return None;
    }
    let node = node_of(pod)?;
    reader.get_own(node).await.read().cloned()?
}

/// Returns the number of VFs that each resource should have, and that its NICs can still get. The
/// result only improves an advice, so a missing permission is not reported.
async fn count_vfs(reader: &FactReader<'_>, node: &str) -> Option<(DeviceCounts, DeviceCounts)> {
    let state = FactReader::new(reader.cluster)
        .get_own::<SriovNetworkNodeState>(node)
        .await;
    let state = ListedNodeState::from(state.required().ok()??);
    let mut spare = DeviceCounts::new();
    for (wanted, nic) in state.nics() {
        let size = |group| VfRange::of_group(group).map_or(0, |it| it.end() - it.start() + 1);
        let assigned: i64 = wanted.groups().map(size).map(i64::from).sum();
        let left = nic.map_or(0, |it| it.max_vfs().saturating_sub(assigned).max(0));
        for resource in wanted.groups().filter_map(|it| it.resource_name.clone()) {
            let count = spare.entry(resource).or_default();
            *count = count.saturating_add(left);
        }
    }
    Some((wanted_vfs(&state.object.spec), spare))
}

/// Returns the devices that the pods of a node use.
async fn used_devices(reader: &FactReader<'_>, node: &str) -> Option<DeviceCounts> {
    let fields = format!("spec.nodeName={node},{HOLDING_PODS}");
    let pods = Collection::of::<Pod>(None).with_fields(fields);
    let mut used = DeviceCounts::new();
    let add = |pod: PodFields| {
        if let Some((_, held)) = pod.held_devices() {
            vf_use::add(&mut used, held);
        }
    };
    reader.for_each(&pods, add).await.read()?;
    Some(used)
}
