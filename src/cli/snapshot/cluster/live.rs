//! Fills a [`ClusterState`] from a running cluster.

use std::collections::BTreeSet;

use anyhow::Result;
use k8s_openapi::api::apps::v1::DaemonSet;

use super::{
    operator_settings,
    part::Part,
    reader::{ConnectedCluster, FactReader},
};
use crate::{
    cli::snapshot::{cluster_state::ClusterState, input::Document},
    rules::render::{DEVICE_PLUGIN, plugin_volume::PluginVolume},
    settings::GivenSettings,
};

/// The API group of the IPAM plugin Whereabouts.
pub(crate) const WHEREABOUTS_GROUP: &str = "whereabouts.cni.cncf.io";

/// Reads the cluster state that is needed to apply these documents, and to check objects of these
/// kinds.
pub(crate) async fn read(
    cluster: &ConnectedCluster,
    given: &GivenSettings,
    kinds: &BTreeSet<&str>,
    documents: &[Document],
) -> Result<ClusterState> {
    let settings = operator_settings::read(cluster, given).await?;
    let mut state = ClusterState::new(settings).expecting(documents);
    let reader = FactReader::new(cluster);
    let parts = Part::for_kinds(kinds);
    let listed = reader.for_each_of(&parts, |it| state.insert(&it)).await;
    listed.required()?;
    state.ignored.extend(reader.unreadable());
    // The user needs no permission for these parts, so the report does not name them.
    for part in Part::for_warnings(kinds) {
        if !parts.contains(&part) {
            reader.for_each_of(&[part], |it| state.insert(&it)).await;
        }
    }
    state.plugin_volume = read_plugin_volume(cluster).await;
    Ok(state)
}

/// Reads the volume of the device plugin. An unknown volume counts as that of the built-in
/// template.
pub(crate) async fn read_plugin_volume(cluster: &ConnectedCluster) -> PluginVolume {
    let plugin = FactReader::new(cluster)
        .get_own::<DaemonSet>(DEVICE_PLUGIN)
        .await;
    PluginVolume::of(plugin.read().and_then(Option::as_ref))
}
