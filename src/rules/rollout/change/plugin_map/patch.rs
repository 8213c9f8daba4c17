//! The write of one ConfigMap.

use std::collections::{BTreeMap, BTreeSet};

use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::maps::{PluginMap, PluginMaps, RESTARTS};
use crate::{
    api::{
        MANAGED_BY, MANAGED_BY_LABEL, annotations::PLUGIN_CONFIG_EXTENDED as EXTENDED,
        operator_config::owner_reference,
    },
    rules::render::plugin_volume::PLUGIN_MAPS,
};

/// The changes of one ConfigMap.
#[derive(Debug)]
pub(crate) struct PluginPatch<'a> {
    /// The index in [`PLUGIN_MAPS`].
    pub(crate) index: usize,
    /// `None` if the ConfigMap does not exist.
    pub(crate) current: Option<PluginMap<'a>>,
    /// The keys to set, and with `None` those to remove.
    pub(crate) data: BTreeMap<&'a str, Option<&'a str>>,
    /// The new content of the annotation.
    pub(super) restarts: BTreeSet<&'a str>,
    adds_mark: bool,
}

impl<'a> PluginPatch<'a> {
    /// Returns a patch that changes at most the owner.
    pub(crate) fn empty(maps: &PluginMaps<'a>, index: usize) -> Self {
        let current = maps.at(index);
        Self {
            index,
            current,
            data: BTreeMap::new(),
            restarts: current.into_iter().flat_map(PluginMap::restarts).collect(),
            adds_mark: false,
        }
    }

    /// Returns the patch that asks for the further ConfigMaps.
    pub(crate) fn mark(maps: &PluginMaps<'a>) -> Self {
        Self {
            adds_mark: true,
            ..Self::empty(maps, 0)
        }
    }

    pub(crate) fn name(&self) -> &'static str {
        PLUGIN_MAPS[self.index]
    }

    /// Returns the merge patch, or the ConfigMap to create. `owner` is the uid of the config.
    pub(crate) fn body(&self, owner: &str) -> Value {
        let owners = json!([owner_reference(owner)]);
        let mut metadata = match self.current {
            Some(map) => json!({"uid": map.0.metadata.uid, "annotations": {RESTARTS: null}}),
            None => json!({"name": self.name(), "labels": {MANAGED_BY_LABEL: MANAGED_BY}}),
        };
        if json!(self.current.map(|map| map.0.owner_references())) != owners {
            metadata["ownerReferences"] = owners;
        }
        if !self.restarts.is_empty() {
            let nodes: Vec<&str> = self.restarts.iter().copied().collect();
            metadata["annotations"][RESTARTS] = nodes.join(",").into();
        }
        if self.adds_mark {
            metadata["annotations"][EXTENDED] = "true".into();
        }
        json!({ "metadata": metadata, "data": self.data })
    }
}
