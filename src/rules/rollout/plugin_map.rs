//! The content of the `ConfigMap` `device-plugin-config`, and the patches that change it.
//!
//! The `ConfigMap` has one key per node, and an annotation with the nodes whose device plugin has to restart.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt;
use serde_json::{Value, json};

use crate::{
    api::{MANAGED_BY, MANAGED_BY_LABEL, operator_config::owner_reference},
    rules::{
        node_state::{
            Resource, is_same_plugin_config,
            plugin::{PluginFormat, format_config},
        },
        render::DEVICE_PLUGIN_CONFIG,
    },
};

/// The annotation with the nodes whose device plugin has to restart, separated by commas.
const RESTARTS: &str = "sriovnetwork.openshift.io/device-plugin-restarts";
/// The largest size of all keys and values. The limit of the API server is 1 MiB.
const MAX_BYTES: usize = 1_000_000;
/// The largest value of a node. The config daemon of a compromised node can report hundreds of NICs with long names. The limit leaves
/// room for the other nodes.
const MAX_NODE_BYTES: usize = 50_000;
/// From this size on, new values contain no fields with default values.
const TERSE_FROM: usize = 500_000;

/// Reads the `ConfigMap`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PluginMap<'a>(pub(crate) &'a ConfigMap);

impl<'a> PluginMap<'a> {
    fn data(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let data = self.0.data.iter().flatten();
        data.map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// Returns the configuration of a node.
    pub(crate) fn get(self, node: &str) -> Option<&'a str> {
        self.0.data.as_ref()?.get(node).map(String::as_str)
    }

    /// Returns the nodes whose device plugin has to restart.
    pub(crate) fn restarts(self) -> BTreeSet<&'a str> {
        let list = self.0.annotations().get(RESTARTS);
        list.into_iter()
            .flat_map(|list| list.split(','))
            .filter(|node| !node.is_empty())
            .collect()
    }
}

/// Returns the nodes whose key or restart differs between two versions.
pub(crate) fn changed_nodes(
    before: Option<PluginMap<'_>>,
    after: Option<PluginMap<'_>>,
) -> Vec<Box<str>> {
    type Of<'a> = BTreeMap<&'a str, (Option<&'a str>, bool)>;
    fn of(map: Option<PluginMap<'_>>) -> Of<'_> {
        let mut nodes = Of::new();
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
    let (before, after) = (of(before), of(after));
    let names: BTreeSet<&str> = before.keys().chain(after.keys()).copied().collect();
    names
        .into_iter()
        .filter(|node| before.get(node) != after.get(node))
        .map(Box::from)
        .collect()
}

/// A change of one node.
#[derive(Clone, Debug)]
pub(crate) struct PluginEdit {
    pub(crate) node: Box<str>,
    action: EditAction,
}

#[derive(Clone, Debug)]
enum EditAction {
    Put {
        full: String,
        terse: String,
        restart: bool,
    },
    Remove,
    Restarted,
}

impl PluginEdit {
    /// Returns the change of a node from its `stored` configuration to these resources. `None` if both are the same.
    pub(crate) fn of_resources(
        node: &str,
        resources: &[Resource],
        stored: Option<&str>,
        restart: bool,
    ) -> Option<Self> {
        let full = format_config(resources, PluginFormat::Full);
        if stored.is_some_and(|stored| is_same_plugin_config(stored, &full)) {
            return None;
        }
        let terse = format_config(resources, PluginFormat::Terse);
        Some(Self::put(node, full, terse, restart))
    }

    /// Sets the configuration of the node. `terse` means the same as `full`, in fewer bytes. `restart` says whether the device plugin
    /// has to restart.
    pub(crate) fn put(node: &str, full: String, terse: String, restart: bool) -> Self {
        let action = EditAction::Put {
            full,
            terse,
            restart,
        };
        Self {
            node: node.into(),
            action,
        }
    }

    /// Removes the configuration of the node.
    pub(crate) fn remove(node: &str) -> Self {
        Self {
            node: node.into(),
            action: EditAction::Remove,
        }
    }

    /// Records that the device plugin of the node has restarted.
    pub(crate) fn restarted(node: &str) -> Self {
        Self {
            node: node.into(),
            action: EditAction::Restarted,
        }
    }
}

/// The changes of several nodes.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct PluginPatch {
    /// The keys to set, and with `None` those to remove.
    pub(crate) data: BTreeMap<Box<str>, Option<String>>,
    /// The new value of the annotation.
    restarts: Option<String>,
    changes_restarts: bool,
    /// The nodes that do not fit into the `ConfigMap`.
    pub(crate) left_out: BTreeSet<Box<str>>,
}

impl PluginPatch {
    pub(crate) fn new(current: Option<PluginMap<'_>>, edits: &[PluginEdit]) -> Self {
        let mut change = Self::default();
        let before = current.map(PluginMap::restarts).unwrap_or_default();
        let mut restarts: BTreeSet<&str> = before.clone();
        let stored = |node: &str| current.and_then(|map| map.get(node));
        let mut size: usize = current
            .iter()
            .flat_map(|map| map.data())
            .map(|(key, value)| key.len() + value.len())
            .sum();
        for edit in edits {
            let node = &*edit.node;
            let was = stored(node).map_or(0, |value| node.len() + value.len());
            match &edit.action {
                EditAction::Restarted => {
                    restarts.remove(node);
                }
                EditAction::Remove => {
                    restarts.remove(node);
                    if stored(node).is_some() {
                        size = size.saturating_sub(was);
                        change.data.insert(node.into(), None);
                    }
                }
                EditAction::Put {
                    full,
                    terse,
                    restart,
                } => {
                    let is_large = size > TERSE_FROM || full.len() > MAX_NODE_BYTES;
                    let text = if is_large { terse } else { full };
                    let then = size.saturating_sub(was) + node.len() + text.len();
                    let is_full = then > MAX_BYTES && then > size;
                    if is_full || text.len() > MAX_NODE_BYTES {
                        change.left_out.insert(node.into());
                        continue;
                    }
                    size = then;
                    change.data.insert(node.into(), Some(text.clone()));
                    if *restart {
                        restarts.insert(node);
                    }
                }
            }
        }
        change.changes_restarts = restarts != before;
        let list = restarts.into_iter().collect::<Vec<_>>().join(",");
        change.restarts = (!list.is_empty()).then_some(list);
        change
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.data.is_empty() && !self.changes_restarts
    }

    /// Returns the merge patch for the existing `ConfigMap`. `owner` is the uid of the config.
    pub(crate) fn merge_patch(&self, map: PluginMap<'_>, owner: &str) -> Value {
        let mut metadata =
            json!({ "uid": map.0.metadata.uid, "annotations": { RESTARTS: self.restarts } });
        let owners = json!([owner_reference(owner)]);
        if json!(map.0.owner_references()) != owners {
            metadata["ownerReferences"] = owners;
        }
        json!({ "metadata": metadata, "data": self.data })
    }

    /// Returns the `ConfigMap` to create.
    pub(crate) fn object(&self, owner: &str) -> Value {
        json!({
            "metadata": {
                "name": DEVICE_PLUGIN_CONFIG.name,
                "labels": { MANAGED_BY_LABEL: MANAGED_BY },
                "ownerReferences": [owner_reference(owner)],
            },
            "data": self.data,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(data: &[(&str, &str)], restarts: &str) -> ConfigMap {
        let data: BTreeMap<&str, &str> = data.iter().copied().collect();
        serde_json::from_value(json!({
            "metadata": {"uid": "u", "resourceVersion": "1", "annotations": {RESTARTS: restarts}},
            "data": data,
        }))
        .unwrap()
    }

    fn put(node: &str, text: &str, restart: bool) -> PluginEdit {
        PluginEdit::put(node, text.into(), "t".into(), restart)
    }

    #[test]
    fn edits_share_a_patch() {
        let current = map(&[("a", "1"), ("b", "1")], "b");
        let change = PluginPatch::new(
            Some(PluginMap(&current)),
            &[
                put("a", "2", true),
                PluginEdit::remove("b"),
                PluginEdit::remove("c"),
                put("d", "1", false),
            ],
        );
        assert_eq!(json!(change.data), json!({"a": "2", "b": null, "d": "1"}));
        assert_eq!(change.restarts.as_deref(), Some("a"));
        let done = PluginPatch::new(
            Some(PluginMap(&map(&[], "a,b"))),
            &[PluginEdit::restarted("a")],
        );
        assert_eq!(done.restarts.as_deref(), Some("b"));
        assert!(!done.is_empty());
        assert!(
            PluginPatch::new(
                Some(PluginMap(&map(&[], "b"))),
                &[PluginEdit::restarted("a")]
            )
            .is_empty()
        );
        assert!(PluginPatch::new(None, &[PluginEdit::remove("a")]).is_empty());
    }

    #[test]
    fn a_large_map_has_short_values_and_a_full_one_omits_nodes() {
        let half = "x".repeat(TERSE_FROM);
        let change = PluginPatch::new(
            Some(PluginMap(&map(&[("a", &half)], ""))),
            &[put("b", "full", false)],
        );
        assert_eq!(json!(change.data), json!({"b": "t"}));
        let full = "x".repeat(MAX_BYTES);
        let current = map(&[("a", &full)], "");
        let edits = [put("b", "full", true), put("a", "less", false)];
        let change = PluginPatch::new(Some(PluginMap(&current)), &edits);
        assert_eq!(json!(change.left_out), json!(["b"]));
        assert_eq!(json!(change.data), json!({"a": "t"}));
        assert_eq!(change.restarts, None);
    }

    #[test]
    fn one_node_cannot_fill_the_map() {
        let long = "x".repeat(MAX_NODE_BYTES + 1);
        let edits = [
            PluginEdit::put("a", long.clone(), long, true),
            put("b", "1", false),
        ];
        let change = PluginPatch::new(None, &edits);
        assert_eq!(json!(change.left_out), json!(["a"]));
        assert_eq!(json!(change.data), json!({"b": "1"}));
    }

    #[test]
    fn a_large_node_gets_the_short_format() {
        let edits = [put("a", &"x".repeat(MAX_NODE_BYTES + 1), false)];
        assert_eq!(
            json!(PluginPatch::new(None, &edits).data),
            json!({"a": "t"})
        );
    }

    #[test]
    fn two_resources_on_each_of_five_thousand_nodes_fit() {
        // The lengths of two resources that are chosen by the names of their physical functions.
        let (full, terse) = ("x".repeat(244), "x".repeat(134));
        let action = || EditAction::Put {
            full: full.clone(),
            terse: terse.clone(),
            restart: false,
        };
        let edits: Vec<PluginEdit> = (0..5_000)
            .map(|number| PluginEdit {
                node: format!("node-{number:05}").into(),
                action: action(),
            })
            .collect();
        let change = PluginPatch::new(None, &edits);
        assert_eq!(change.data.len(), 5_000);
        assert!(change.left_out.is_empty());
    }

    #[test]
    fn the_nodes_that_differ_are_returned() {
        let before = map(&[("a", "1"), ("b", "1"), ("c", "1")], "c");
        let after = map(&[("a", "1"), ("b", "2"), ("d", "1")], "");
        let (before, after) = (Some(PluginMap(&before)), Some(PluginMap(&after)));
        assert_eq!(changed_nodes(before, after), ["b", "c", "d"].map(Box::from));
        assert_eq!(changed_nodes(before, None).len(), 3);
        assert!(changed_nodes(before, before).is_empty());
    }
}
