//! Reads the ConfigMaps.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt;

pub(super) use crate::api::annotations::PLUGIN_RESTARTS as RESTARTS;
use crate::rules::render::plugin_volume::{PLUGIN_MAPS, is_marked};

/// All ConfigMaps, in the order of [`PLUGIN_MAPS`].
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PluginMaps<'a> {
    own: [Option<PluginMap<'a>>; PLUGIN_MAPS.len()],
    /// True for each name that a ConfigMap of another program has.
    is_foreign: [bool; PLUGIN_MAPS.len()],
}

impl<'a> PluginMaps<'a> {
    pub(crate) fn new(objects: impl IntoIterator<Item = &'a ConfigMap>) -> Self {
        let mut maps = Self::default();
        for object in objects {
            if let Some(index) = position(object) {
                maps.own[index] = Some(PluginMap(object));
            }
        }
        maps
    }

    /// Adds a ConfigMap of another program, which the operator neither reads nor writes.
    pub(crate) fn add_foreign(&mut self, object: &ConfigMap) {
        if let Some(index) = position(object) {
            self.is_foreign[index] = true;
        }
    }

    /// Returns the names of the ConfigMaps of other programs.
    pub(crate) fn foreign(&self) -> Vec<&'static str> {
        let all = PLUGIN_MAPS.into_iter().zip(self.is_foreign);
        all.filter_map(|(name, is)| is.then_some(name)).collect()
    }

    /// Returns true if the operator may write a ConfigMap. The further ones need the mark of the
    /// first one.
    pub(crate) fn can_write(&self, index: usize) -> bool {
        !self.is_foreign[0] && !self.is_foreign[index]
    }

    pub(crate) fn at(&self, index: usize) -> Option<PluginMap<'a>> {
        *self.own.get(index)?
    }

    /// Returns the index of the ConfigMap from which a device plugin gets its configuration.
    pub(super) fn index_of(&self, node: &str) -> Option<usize> {
        self.own
            .iter()
            .rposition(|map| map.is_some_and(|map| map.get(node).is_some()))
    }

    /// Returns the name of the ConfigMap with the key of a node. Without a key, it is the first
    /// one.
    pub(crate) fn name_of(&self, node: &str) -> &'static str {
        PLUGIN_MAPS[self.index_of(node).unwrap_or_default()]
    }

    /// Returns true if a node has no key, or an outdated one that lacks one of these resources.
    ///
    /// When a key moves to another ConfigMap, the first one can keep an outdated copy. The device
    /// plugin reads that copy if somebody deletes the other ConfigMap.
    pub(crate) fn has_lost_key<'r>(
        &self,
        node: &str,
        mut resources: impl Iterator<Item = &'r str>,
    ) -> bool {
        let Some(text) = self.get(node) else {
            return true;
        };
        let can_be_old = self.at(0).is_some_and(|first| is_marked(first.0));
        can_be_old && resources.any(|name| !text.contains(&format!("\"{name}\"")))
    }

    /// Returns the configuration of a node.
    pub(crate) fn get(&self, node: &str) -> Option<&'a str> {
        self.at(self.index_of(node)?)?.get(node)
    }

    pub(crate) fn is_restart_due(&self, node: &str) -> bool {
        self.own
            .iter()
            .flatten()
            .any(|map| map.restarts().any(|it| it == node))
    }

    /// Returns the nodes that have a key, and those whose device plugin has to restart.
    pub(crate) fn nodes(&self) -> BTreeSet<&'a str> {
        self.own
            .iter()
            .flatten()
            .flat_map(|map| map.data().map(|(node, _)| node).chain(map.restarts()))
            .collect()
    }
}

fn position(object: &ConfigMap) -> Option<usize> {
    let name = object.metadata.name.as_deref()?;
    PLUGIN_MAPS.iter().position(|it| *it == name)
}

/// One ConfigMap.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PluginMap<'a>(pub(crate) &'a ConfigMap);

impl<'a> PluginMap<'a> {
    pub(super) fn data(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.0
            .data
            .iter()
            .flatten()
            .map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// Returns the configuration of a node.
    pub(super) fn get(self, node: &str) -> Option<&'a str> {
        self.0.data.as_ref()?.get(node).map(String::as_str)
    }

    /// Returns the nodes whose device plugin has to restart.
    pub(super) fn restarts(self) -> impl Iterator<Item = &'a str> {
        let list = self.0.annotations().get(RESTARTS);
        list.into_iter()
            .flat_map(|list| list.split(','))
            .filter(|node| !node.is_empty())
    }

    /// Returns the bytes of all keys and values.
    pub(crate) fn size(self) -> usize {
        self.data()
            .map(|(node, text)| node.len() + text.len())
            .sum()
    }
}

/// Returns the nodes whose key or restart differs between two versions.
pub(crate) fn changed_nodes(
    before: Option<PluginMap<'_>>,
    after: Option<PluginMap<'_>>,
) -> Vec<Box<str>> {
    // The value of each node, and true if its device plugin has to restart.
    type Entries<'a> = BTreeMap<&'a str, (Option<&'a str>, bool)>;
    fn entries(map: Option<PluginMap<'_>>) -> Entries<'_> {
        let mut nodes = Entries::new();
        if let Some(map) = map {
            for (node, text) in map.data() {
                nodes.entry(node).or_default().0 = Some(text);
            }
            for node in map.restarts() {
                nodes.entry(node).or_default().1 = true;
            }
        }
        nodes
    }
    let before = entries(before);
    let after = entries(after);
    let names: BTreeSet<&str> = before.keys().chain(after.keys()).copied().collect();
    names
        .into_iter()
        .filter(|node| before.get(node) != after.get(node))
        .map(Box::from)
        .collect()
}
