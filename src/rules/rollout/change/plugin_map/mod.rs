//! The content of the ConfigMaps of the device plugin, and the patches that change them.
//!
//! The ConfigMaps have one key per node, and an annotation with the nodes whose device plugin has
//! to restart. Most clusters have only the first one, `device-plugin-config`.

mod edit;
mod maps;
mod ownership;
mod patch;
#[cfg(test)]
mod tests;
mod writes;

pub(crate) use self::{
    edit::PluginEdit,
    maps::{PluginMap, PluginMaps, changed_nodes},
    ownership::{has_only_plugin_configs, is_owned_by_config},
    patch::PluginPatch,
    writes::{PluginWrites, find_lack_of_room},
};
