//! The volume from which the device plugins read their configuration.
//!
//! One ConfigMap holds about 1,000 nodes with eight resources each. If a cluster outgrows it, the
//! controller of policies marks it, and the volume becomes a projection of further ConfigMaps.
//! The change applies to the rendered DaemonSet, so that it also works with copied templates.

use k8s_openapi::api::{
    apps::v1::DaemonSet,
    core::v1::{ConfigMap, Volume},
};
use kube::ResourceExt as _;
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::catalog::{DEVICE_PLUGIN, DEVICE_PLUGIN_CONFIG};
use crate::api::annotations::PLUGIN_CONFIG_EXTENDED as EXTENDED;

/// The names of all ConfigMaps. If several have the key of a node, the kubelet uses the last one.
pub(crate) const PLUGIN_MAPS: [&str; 16] = [
    DEVICE_PLUGIN_CONFIG.name,
    "device-plugin-config-1",
    "device-plugin-config-2",
    "device-plugin-config-3",
    "device-plugin-config-4",
    "device-plugin-config-5",
    "device-plugin-config-6",
    "device-plugin-config-7",
    "device-plugin-config-8",
    "device-plugin-config-9",
    "device-plugin-config-10",
    "device-plugin-config-11",
    "device-plugin-config-12",
    "device-plugin-config-13",
    "device-plugin-config-14",
    "device-plugin-config-15",
];

/// The ConfigMaps that a new pod of the device plugin mounts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum PluginVolume {
    /// Only the first one, in a volume that the operator can extend.
    #[default]
    Extensible,
    /// All of them.
    Extended,
    /// A copied template has a volume of its own design.
    Fixed,
}

impl PluginVolume {
    pub(crate) fn of(daemon_set: Option<&DaemonSet>) -> Self {
        let pod = daemon_set.and_then(|it| it.spec.as_ref()?.template.spec.as_ref());
        let Some(pod) = pod else {
            return Self::Extensible;
        };
        let volumes = pod.volumes.as_deref().unwrap_or_default();
        if volumes.iter().any(has_all_maps) {
            Self::Extended
        } else if volumes.iter().any(is_first_map) {
            Self::Extensible
        } else {
            Self::Fixed
        }
    }

    /// Returns true if the cluster uses the further ConfigMaps. The volume and the annotation each
    /// restore the other, so that the deletion of one object hides no key.
    pub(crate) fn needs_all_maps(self, first: Option<&ConfigMap>) -> bool {
        self == Self::Extended || first.is_some_and(is_marked)
    }
}

/// Returns true if the first ConfigMap has the annotation [`EXTENDED`].
pub(crate) fn is_marked(first: &ConfigMap) -> bool {
    first.annotations().contains_key(EXTENDED)
}

fn is_first_map(volume: &Volume) -> bool {
    volume
        .config_map
        .as_ref()
        .is_some_and(|source| source.name == DEVICE_PLUGIN_CONFIG.name && source.items.is_none())
}

fn has_all_maps(volume: &Volume) -> bool {
    volume
        .projected
        .iter()
        .flat_map(|projected| projected.sources.iter().flatten())
        .filter_map(|source| Some(source.config_map.as_ref()?.name.as_str()))
        .filter(|name| PLUGIN_MAPS.contains(name))
        .eq(PLUGIN_MAPS)
}

/// Lets the device plugin among these rendered objects mount all ConfigMaps.
pub(super) fn extend_plugin_volume(objects: &mut [Value]) {
    let volumes = objects
        .iter_mut()
        .filter(|it| it["kind"] == "DaemonSet" && it["metadata"]["name"] == DEVICE_PLUGIN)
        .filter_map(|it| {
            it.pointer_mut("/spec/template/spec/volumes")?
                .as_array_mut()
        })
        .flatten();
    for volume in volumes {
        if !Volume::deserialize(&*volume).is_ok_and(|it| is_first_map(&it)) {
            continue;
        }
        let sources =
            PLUGIN_MAPS.map(|name| json!({"configMap": {"name": name, "optional": true}}));
        let mode = &volume["configMap"]["defaultMode"];
        let projected = json!({"sources": sources, "defaultMode": mode});
        json_patch::merge(volume, &json!({"configMap": null, "projected": projected}));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_volume(source: &Value) -> Value {
        json!({
            "apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": DEVICE_PLUGIN},
            "spec": {"template": {"spec": {"volumes": [{"name": "own", "configMap": source}]}}},
        })
    }

    fn volume_of(object: &Value) -> PluginVolume {
        PluginVolume::of(Some(&DaemonSet::deserialize(object).unwrap()))
    }

    #[test]
    fn an_extended_volume_keeps_its_name_and_its_mode() {
        let source = json!({"name": "device-plugin-config", "defaultMode": 256});
        let mut objects = [with_volume(&source)];
        assert_eq!(volume_of(&objects[0]), PluginVolume::Extensible);
        extend_plugin_volume(&mut objects);
        assert_eq!(volume_of(&objects[0]), PluginVolume::Extended);
        let volume = &objects[0]["spec"]["template"]["spec"]["volumes"][0];
        assert_eq!(volume["name"], "own");
        assert_eq!(volume["projected"]["defaultMode"], 256);
        assert_eq!(volume.get("configMap"), None);

        // A copied template can project a ConfigMap of its own too.
        let volume = &mut objects[0]["spec"]["template"]["spec"]["volumes"][0];
        let sources = volume["projected"]["sources"].as_array_mut().unwrap();
        sources.push(json!({"configMap": {"name": "other"}}));
        assert_eq!(volume_of(&objects[0]), PluginVolume::Extended);
    }

    #[test]
    fn a_volume_of_another_design_stays() {
        for source in [
            json!({"name": "other"}),
            json!({"name": "device-plugin-config", "items": [{"key": "a", "path": "b"}]}),
        ] {
            let mut objects = [with_volume(&source)];
            extend_plugin_volume(&mut objects);
            assert_eq!(objects, [with_volume(&source)]);
            assert_eq!(volume_of(&objects[0]), PluginVolume::Fixed);
        }
    }
}
