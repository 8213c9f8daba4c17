//! Fills a [`ClusterState`] from a running cluster.

use std::collections::BTreeSet;

use anyhow::Result;
use futures::{StreamExt, stream};
use k8s_openapi::api::apps::v1::DaemonSet;
use serde_json::Value;

use crate::{
    cli::{
        input::{
            cluster::{
                ConnectedCluster, FactReader, Part, Readable,
                operator_deployment::{DeploymentChange, describe_unread_variables},
                operator_settings::FoundSettings,
                pod_networks::networks_of,
            },
            files::{
                Document,
                workload::{PodTemplate, is_workload},
            },
        },
        preview::{api_server::taken_names, definitions::NETWORK_KINDS, state::ClusterState},
    },
    k8s::{apply::Kind, collection::Collection, connect::check_version},
    rules::{
        inject::Nad,
        render::{DEVICE_PLUGIN, plugin_volume::PluginVolume},
    },
    settings::GivenSettings,
};

/// The API group of the IPAM plugin Whereabouts.
pub(crate) const WHEREABOUTS_GROUP: &str = "whereabouts.cni.cncf.io";
/// The number of single objects that are read at the same time.
const PARALLEL_READS: usize = 16;

/// Reads the cluster state that is needed to apply these documents, and to check objects of these
/// kinds.
pub(crate) async fn read(
    cluster: &ConnectedCluster,
    given: &GivenSettings,
    kinds: &BTreeSet<&str>,
    documents: &[Document],
) -> Result<ClusterState> {
    let reader = FactReader::new(cluster);
    let parts = Part::for_kinds(kinds);
    let has_workload = documents.iter().any(|it| is_workload(&it.object));
    let mut for_warnings = Part::for_warnings(kinds, has_workload);
    for_warnings.retain(|it| !parts.contains(it));
    let all_parts = [&*parts, &for_warnings].concat();
    let (found, (), plugin_volume, version) = tokio::join!(
        Box::pin(FoundSettings::read(cluster, given)),
        reader.read_ahead(&all_parts),
        Box::pin(read_plugin_volume(cluster)),
        read_version(cluster),
    );
    let mut state = ClusterState::of_operator(found?, documents);
    let listed = reader.for_each_of(&parts, |it| state.insert(&it)).await;
    listed.required()?;
    state.ignored.extend(reader.unreadable());
    state.knows_config =
        state.stored_config().is_some() || reader.one::<Value>(Part::Config).await.read().is_some();
    // The user needs no permission for these parts, so the report does not name them.
    for part in for_warnings {
        let listed = reader.for_each_of(&[part], |it| state.insert(&it)).await;
        if part == Part::Nads && listed.read().is_none() {
            state.unread_definitions = listed.reason().map(str::to_owned);
            read_workload_networks(cluster, documents, &mut state).await;
        }
    }
    state.plugin_volume = plugin_volume;
    state.set_version(version);
    Ok(state)
}

/// Reads the networks that [`read`] has not read for these kinds. They only add warnings, so the
/// user needs no permission to list them.
pub(crate) async fn read_networks(
    cluster: &ConnectedCluster,
    kinds: &BTreeSet<&str>,
    state: &mut ClusterState,
) {
    let reader = FactReader::new(cluster);
    let mut unread = NETWORK_KINDS.to_vec();
    unread.retain(|kind| !kinds.contains(kind.as_str()));
    let lists: Vec<Part> = unread.iter().copied().map(Part::Everywhere).collect();
    reader.read_ahead(&lists).await;
    for kind in unread {
        for part in [Part::Everywhere(kind), Part::Own(kind)] {
            let listed = reader.for_each_of(&[part], |it| state.insert(&it)).await;
            if listed.read().is_some() {
                break;
            }
        }
    }
}

/// Reads the networks of the workloads one by one, for a user who may not list all of them. An
/// unreadable network counts as one without devices, so that no warning calls it missing.
pub(crate) async fn read_workload_networks(
    cluster: &ConnectedCluster,
    documents: &[Document],
    state: &mut ClusterState,
) {
    let multus_namespace = &state.settings.admission.injector.multus_namespace;
    let mut networks = BTreeSet::new();
    for template in documents.iter().flat_map(|it| PodTemplate::all(&it.object)) {
        networks.extend(networks_of(&template.pod(), multus_namespace));
    }
    let reader = FactReader::new(cluster);
    let reads = networks.into_iter().map(async |(namespace, name)| {
        let nads = Collection::new(Kind::NETWORK_ATTACHMENT_DEFINITION.path(&namespace));
        let nad = reader.get::<Value>(&nads, &name).await;
        (namespace, name, nad)
    });
    let mut reads = stream::iter(reads).buffered(PARALLEL_READS);
    while let Some((namespace, name, nad)) = reads.next().await {
        match nad {
            Readable::Read(Some(nad)) => state.insert(&nad),
            Readable::Read(None) => {}
            Readable::Unreadable(unreadable) => {
                state.nads.insert(&namespace, &name, Nad::default());
                let note = format!("the network {namespace}/{name} was not checked: {unreadable}");
                state.ignored.push(note);
            }
        }
    }
}

/// Reads the minor version of Kubernetes.
pub(crate) async fn read_version(cluster: &ConnectedCluster) -> Option<u32> {
    check_version(&cluster.client).await.ok().flatten()
}

/// Reads the volume of the device plugin. An unknown volume counts as that of the built-in
/// template.
pub(crate) async fn read_plugin_volume(cluster: &ConnectedCluster) -> PluginVolume {
    let plugin = FactReader::new(cluster)
        .get_own::<DaemonSet>(DEVICE_PLUGIN)
        .await;
    PluginVolume::of(plugin.read().and_then(Option::as_ref))
}

impl ClusterState {
    /// Sets the version of Kubernetes, which decides if a node can use the DRA driver. Without it,
    /// the last decision of the operator stays.
    pub(crate) fn set_version(&mut self, minor: Option<u32>) {
        if self.node_state_names().next().is_some() {
            let mut installation = self.cluster.installation().clone();
            installation.kubernetes_minor = minor;
            self.cluster.set_installation(installation);
        }
    }

    /// Returns an empty state for applying these documents. It names the settings that are only
    /// assumed, and those that the documents change.
    pub(crate) fn of_operator(found: FoundSettings, documents: &[Document]) -> Self {
        let stored = found.deployment.as_ref();
        let mut state = taken_names::expecting(Self::new(found.settings), documents);
        state.ignored.extend(match found.error {
            Some(error) => Some(format!(
                "assuming the default settings of the operator: {error:#}"
            )),
            None => stored.and_then(describe_unread_variables),
        });
        let change = DeploymentChange::new(stored, documents);
        state.warnings.extend(change.warnings());
        state
    }
}
