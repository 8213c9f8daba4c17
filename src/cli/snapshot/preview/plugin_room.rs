//! Predicts if the configurations of the device plugins fit into their ConfigMaps.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::DaemonSet;

use crate::{
    base::text::ShortList,
    cli::snapshot::reader::{ConnectedCluster, FactReader},
    rules::{
        render::{DEVICE_PLUGIN, plugin_volume::PluginVolume},
        rollout::plugin_map::{PluginEdit, PluginMaps, PluginWrites},
    },
};

const EXTENSION: &str = "the cluster outgrows the ConfigMap device-plugin-config, so each device plugin restarts once to mount further ConfigMaps. Afterwards, you cannot return to a release before 0.3.0";

/// Reads the volume of the device plugin. An unknown volume counts as that of the built-in
/// template.
pub(crate) async fn read_volume(cluster: &ConnectedCluster) -> PluginVolume {
    let plugin = FactReader::new(cluster)
        .get_own::<DaemonSet>(DEVICE_PLUGIN)
        .await;
    PluginVolume::of(plugin.read().and_then(Option::as_ref))
}

/// Returns the warnings about nodes without room, and about the first use of further ConfigMaps.
pub(crate) fn warnings(
    maps: &PluginMaps<'_>,
    edits: &[PluginEdit],
    volume: PluginVolume,
) -> Vec<String> {
    let writes = PluginWrites::new(maps, edits, volume);
    let mut refused: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for edit in edits {
        if let Some(cause) = writes.refusal(edit, volume) {
            refused.entry(cause).or_default().push(&edit.node);
        }
    }
    let mut warnings = Vec::new();
    for (cause, nodes) in refused {
        let nodes = nodes.into_iter().collect::<ShortList>().join(", ");
        warnings.push(format!(
            "these nodes keep their settings and become Degraded: {nodes}: {cause}"
        ));
    }
    let first = maps.at(0).map(|first| first.0);
    if writes.needs_further_maps() && !volume.needs_all_maps(first) {
        warnings.push(EXTENSION.to_owned());
    }
    warnings
}
