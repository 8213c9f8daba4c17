//! Chooses the ConfigMap for each node.
//!
//! A key stays in its ConfigMap while it fits, and otherwise goes to a later one. The kubelet
//! prefers the later one, so a move is one write, and the node has a key at each moment. The old
//! key goes with a later write. In the first ConfigMap it stays, because an old pod mounts no
//! other.
//!
//! Each kubelet receives the whole ConfigMap with each write, so the further ConfigMaps stay small
//! while enough of them are free.

use std::collections::BTreeSet;

use super::{
    edit::{EditAction, PluginEdit},
    maps::{PluginMap, PluginMaps},
    patch::PluginPatch,
};
use crate::rules::render::plugin_volume::{PLUGIN_MAPS, PluginVolume};

/// The largest size of the keys and values of one ConfigMap. The limit of the API server is 1 MiB.
pub(super) const MAX_BYTES: usize = 1_000_000;
/// A key that moves prefers a ConfigMap below this size, then one below twice the size, and so on.
/// The smallest ConfigMap would be worse, because each batch of nodes would then write all of them.
pub(super) const SMALL_BYTES: usize = 200_000;
/// The number of ConfigMaps at the end that get keys only if the others are full. A key cannot
/// return to an earlier ConfigMap, so the growing keys of the small ones need room after them.
pub(super) const SPARE_MAPS: usize = 3;
/// The largest value of a node. The config daemon of a compromised node can report hundreds of NICs
/// with long names. The limit leaves room for the other nodes.
pub(super) const MAX_NODE_BYTES: usize = 50_000;
/// From this size on, new values contain no fields with default values.
pub(super) const TERSE_FROM: usize = 500_000;

const NODE_TOO_LARGE: &str = "the device plugin configuration of the node exceeds 50,000 bytes; \
    use fewer resources or shorter NIC selectors";
const ALL_FULL: &str =
    "the ConfigMaps device-plugin-config* are full; use fewer resources or shorter NIC selectors";
const FIRST_FULL: &str = "the ConfigMap device-plugin-config is full, and the copied template of \
    the device plugin can mount no further one; use the volume of the built-in template";
const FIRST_FOREIGN: &str = "the ConfigMap device-plugin-config exists and is not managed by \
    this operator: delete or rename it";

/// The writes for the edits of several nodes.
#[derive(Debug)]
pub(crate) struct PluginWrites<'a> {
    /// The patches, in the order of the writes. So a removal never uncovers an old key.
    pub(crate) patches: Vec<PluginPatch<'a>>,
    /// The nodes that fit nowhere.
    pub(crate) left_out: BTreeSet<&'a str>,
}

impl<'a> PluginWrites<'a> {
    /// Plans the writes. An extensible volume must be extended before a further ConfigMap is
    /// written.
    pub(crate) fn new(
        maps: &PluginMaps<'a>,
        edits: &'a [PluginEdit],
        volume: PluginVolume,
    ) -> Self {
        let count = match volume {
            PluginVolume::Fixed => 1,
            PluginVolume::Extensible | PluginVolume::Extended => PLUGIN_MAPS.len(),
        };
        let mut drafts: Vec<MapDraft<'a>> =
            (0..count).map(|index| MapDraft::new(maps, index)).collect();
        let mut left_out = BTreeSet::new();
        for edit in edits {
            let node = &*edit.node;
            match &edit.action {
                EditAction::Restarted => {
                    for draft in &mut drafts {
                        draft.end_restart(node);
                    }
                }
                EditAction::Remove => {
                    for draft in &mut drafts {
                        draft.remove(node);
                    }
                }
                EditAction::Put {
                    full,
                    terse,
                    restart,
                } => {
                    let own = maps.index_of(node).unwrap_or_default();
                    let with_room = drafts
                        .iter_mut()
                        .skip(own)
                        .filter(|draft| maps.can_write(draft.patch.index))
                        .filter(|draft| draft.has_room(node, draft.choose_text(full, terse)));
                    let best = with_room.min_by_key(|it| (it.patch.index != own, it.rank()));
                    if let Some(draft) = best {
                        draft.put(node, draft.choose_text(full, terse), *restart);
                    } else {
                        left_out.insert(node);
                    }
                }
            }
        }
        let patches = drafts
            .into_iter()
            .filter(|draft| draft.is_changed)
            .map(|draft| draft.patch)
            .collect();
        Self { patches, left_out }
    }

    pub(crate) fn needs_further_maps(&self) -> bool {
        self.patches.iter().any(|patch| patch.index > 0)
    }

    /// Returns the reason for users if an edit is left out.
    pub(crate) fn refusal(&self, edit: &PluginEdit, volume: PluginVolume) -> Option<&'static str> {
        if !self.left_out.contains(&*edit.node) {
            None
        } else if is_too_large(edit) {
            Some(NODE_TOO_LARGE)
        } else if volume == PluginVolume::Fixed {
            Some(FIRST_FULL)
        } else {
            Some(ALL_FULL)
        }
    }
}

/// Returns the reason for users if no ConfigMap has room for an edit.
pub(crate) fn find_lack_of_room(
    maps: &PluginMaps<'_>,
    edit: &PluginEdit,
    volume: PluginVolume,
) -> Option<&'static str> {
    if !maps.can_write(0) {
        return Some(FIRST_FOREIGN);
    }
    // Without this shortcut, each node of a rollout would add up the sizes of all keys.
    let last = PLUGIN_MAPS.len() - 1;
    let has_unused_map =
        volume != PluginVolume::Fixed && maps.at(last).is_none() && maps.can_write(last);
    if has_unused_map && !is_too_large(edit) {
        return None;
    }
    PluginWrites::new(maps, std::slice::from_ref(edit), volume).refusal(edit, volume)
}

fn is_too_large(edit: &PluginEdit) -> bool {
    matches!(&edit.action, EditAction::Put { terse, .. } if terse.len() > MAX_NODE_BYTES)
}

/// A patch that is being planned, with the size that the ConfigMap has after it.
struct MapDraft<'a> {
    patch: PluginPatch<'a>,
    size: usize,
    /// False if the patch only removes old keys, which is not worth a write.
    is_changed: bool,
}

impl<'a> MapDraft<'a> {
    fn new(maps: &PluginMaps<'a>, index: usize) -> Self {
        let mut patch = PluginPatch::empty(maps, index);
        let mut size = 0;
        for (node, text) in maps.at(index).into_iter().flat_map(PluginMap::data) {
            if index > 0 && maps.index_of(node) != Some(index) {
                patch.data.insert(node, None);
            } else {
                size += node.len() + text.len();
            }
        }
        Self {
            patch,
            size,
            is_changed: false,
        }
    }

    fn stored(&self, node: &str) -> Option<&'a str> {
        self.patch.current?.get(node)
    }

    fn size_without(&self, node: &str) -> usize {
        let text = match self.patch.data.get(node) {
            Some(patched) => *patched,
            None => self.stored(node),
        };
        self.size - text.map_or(0, |text| node.len() + text.len())
    }

    fn choose_text(&self, full: &'a str, terse: &'a str) -> &'a str {
        if self.patch.index > 0 || self.size > TERSE_FROM || full.len() > MAX_NODE_BYTES {
            terse
        } else {
            full
        }
    }

    /// Returns a value that is low if the ConfigMap is cheap to write, and is no spare one.
    fn rank(&self) -> usize {
        let is_spare = self.patch.index >= PLUGIN_MAPS.len() - SPARE_MAPS;
        if is_spare {
            usize::MAX
        } else {
            self.size / SMALL_BYTES
        }
    }

    fn has_room(&self, node: &str, text: &str) -> bool {
        let size = self.size_without(node) + node.len() + text.len();
        // The upstream operator can have filled the ConfigMap beyond our limit.
        text.len() <= MAX_NODE_BYTES && size <= MAX_BYTES.max(self.size)
    }

    fn put(&mut self, node: &'a str, text: &'a str, restart: bool) {
        self.size = self.size_without(node) + node.len() + text.len();
        self.patch.data.insert(node, Some(text));
        if restart {
            self.patch.restarts.insert(node);
        }
        self.is_changed = true;
    }

    fn remove(&mut self, node: &'a str) {
        self.end_restart(node);
        if self.stored(node).is_some() {
            self.size = self.size_without(node);
            self.patch.data.insert(node, None);
            self.is_changed = true;
        }
    }

    fn end_restart(&mut self, node: &str) {
        self.is_changed |= self.patch.restarts.remove(node);
    }
}
