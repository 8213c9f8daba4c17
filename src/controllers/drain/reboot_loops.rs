//! Keeps nodes from beginning a change with which another node reboots in a loop.

use std::{collections::BTreeSet, sync::Arc};

use parking_lot::Mutex;

use super::key::DrainKey;
use crate::{
    caches::{Cache, Caches},
    controllers::ControllerInputs,
    rules::rollout::stored::NodeStateSummary,
};

/// The nodes whose condition `Degraded` names a loop of reboots.
pub(super) struct RebootLoops {
    namespace: String,
    states: Cache<NodeStateSummary>,
    looping: Arc<Mutex<BTreeSet<Box<str>>>>,
}

impl RebootLoops {
    pub(super) fn new(caches: &Caches, inputs: &mut ControllerInputs<DrainKey>) -> Self {
        let looping: Arc<Mutex<BTreeSet<Box<str>>>> = Arc::default();
        let states = inputs.watch(caches.node_states(), {
            let looping = Arc::clone(&looping);
            move |change, queue| {
                let name = &change.key.name;
                if change.after.is_some_and(|state| is_looping(state)) {
                    looping.lock().insert(name.clone());
                } else if looping.lock().remove(name) {
                    queue.add(DrainKey::Held);
                }
            }
        });
        Self {
            namespace: caches.namespace().to_owned(),
            states,
            looping,
        }
    }

    /// Returns why a node must not drain for a reboot: another node with one of its policies or its RDMA mode is in a loop.
    pub(super) fn find_cause(&self, node: &str, state: &NodeStateSummary) -> Option<String> {
        let (looping, own) = (self.looping.lock().clone(), &state.written);
        let other = looping
            .iter()
            .filter(|other| ***other != *node)
            .find(|other| {
                self.states
                    .get(&self.namespace, other)
                    .is_some_and(|other| {
                        let other = &other.written;
                        own.policies.overlaps(&other.policies)
                            || own.rdma_mode.is_some() && own.rdma_mode == other.rdma_mode
                    })
            })?;
        Some(format!(
            "node {other} reboots in a loop with the same settings, so this node does not begin its reboot; see: sriov-operator explain node/{other}"
        ))
    }
}

fn is_looping(state: &NodeStateSummary) -> bool {
    let failure = state.stored_failure().filter(|_| !state.view().is_stale);
    failure.is_some_and(|failure| failure.is_reboot_loop)
}
