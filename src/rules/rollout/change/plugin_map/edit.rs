//! The change of the configuration of one device plugin.

use crate::rules::node_state::{
    Resource, is_same_plugin_config,
    plugin::{PluginFormat, format_config},
};

/// A change of one node.
#[derive(Clone, Debug)]
pub(crate) struct PluginEdit {
    pub(crate) node: Box<str>,
    pub(super) action: EditAction,
}

#[derive(Clone, Debug)]
pub(super) enum EditAction {
    Put {
        full: String,
        terse: String,
        restart: bool,
    },
    Remove,
    Restarted,
}

impl PluginEdit {
    /// Returns the change of a node from its `stored` configuration to these resources. `None` if
    /// both are the same.
    pub(crate) fn of_resources(
        node: &str,
        resources: &[Resource],
        stored: Option<&str>,
        restart: bool,
    ) -> Option<Self> {
        let terse = format_config(resources, PluginFormat::Terse);
        // Most nodes of a large cluster have this text. The comparison below would parse it.
        if stored == Some(&terse) {
            return None;
        }
        let full = format_config(resources, PluginFormat::Full);
        if stored.is_some_and(|stored| is_same_plugin_config(stored, &full)) {
            return None;
        }
        Some(Self::put(node, full, terse, restart))
    }

    /// Sets the configuration of the node. `terse` means the same as `full`, in fewer bytes.
    /// `restart` says whether the device plugin has to restart.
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
