//! Finds out if the next spec of a node needs a drain, because a window holds only such changes.

use kube::ResourceExt;

use super::{PolicyController, writer::NodeWriteError};
use crate::{
    api::{SriovNetworkNodeState, SriovNetworkNodeStateSpec},
    base::fingerprint::fingerprint,
    rules::{
        model::Cluster,
        node::config_daemon::ReportedNode,
        node_state::hash_spec,
        rollout::{
            change::next::SpecEffect, progress::tracker::RolloutEvent, stored::NodeStateSummary,
        },
    },
};

/// Up to this number, node states are read one by one.
const MAX_SINGLE_READS: usize = 10;

impl PolicyController {
    /// Returns the new spec of a node with its hash, if its config daemon has reported all NICs.
    fn new_spec(
        &self,
        node: &str,
        state: &NodeStateSummary,
    ) -> Option<(SriovNetworkNodeStateSpec, u64)> {
        let selected = self.snapshot(node, Some(state)).ok()?.selected;
        if !self.is_report_complete(node, state) {
            return None;
        }
        let spec = selected.plan(None).spec;
        let spec_hash = hash_spec(&spec);
        Some((spec, spec_hash))
    }

    /// Returns a hash of all facts that decide if a spec needs a drain. If one of them changes, the
    /// tracker discards the earlier result.
    pub(super) fn fingerprint_change(
        &self,
        spec_hash: u64,
        state: Option<&NodeStateSummary>,
    ) -> u64 {
        let report = state.map(|state| {
            (
                &state.nics,
                state.is_in_progress,
                &state.error,
                state.drain_request(None),
                state.has_partial_drain(),
            )
        });
        let settings = self.cluster.read(Cluster::daemon_settings);
        fingerprint((spec_hash, report, settings))
    }

    /// Finds out which changes need a drain.
    pub(super) async fn compare(&self, nodes: &[Box<str>]) -> Result<(), NodeWriteError> {
        let compare = |state: &SriovNetworkNodeState| {
            if nodes.binary_search(&state.name_any().into()).is_ok() {
                self.compare_state(state);
            }
        };
        if nodes.len() <= MAX_SINGLE_READS {
            for node in nodes {
                self.writer.read_states(Some(node), compare).await?;
            }
        } else {
            self.writer.read_states(None, compare).await?;
        }
        for node in nodes {
            let waiting = self.delays.get(node).waiting;
            if let Some(waiting) = waiting.filter(|waiting| waiting.change.needs_drain.is_none()) {
                // Assume a drain, because the node has not reported its NICs.
                self.queue.record(RolloutEvent::Compared {
                    node,
                    spec_hash: waiting.spec_hash,
                    needs_drain: true,
                });
            }
        }
        Ok(())
    }

    fn compare_state(&self, read: &SriovNetworkNodeState) {
        let node = &read.name_any();
        let waiting = self.delays.get(node).waiting;
        let is_restoration = waiting.is_some_and(|waiting| waiting.content.is_restoration);
        if let Some((spec_hash, needs_drain)) = self.find_effect(read, is_restoration) {
            self.queue.record(RolloutEvent::Compared {
                node,
                spec_hash,
                needs_drain,
            });
        }
    }

    /// Returns the fingerprint of the next spec of a node, and true if that spec needs a drain.
    pub(super) fn find_effect(
        &self,
        read: &SriovNetworkNodeState,
        is_restoration: bool,
    ) -> Option<(u64, bool)> {
        let name = read.name_any();
        let state = self.states.get(&self.namespace, &name)?;
        let (new, spec_hash) = self.new_spec(&name, &state)?;
        let effect = SpecEffect {
            state: &state,
            reported: &ReportedNode::from(read.status.as_ref()?),
            stored: &read.spec,
            new: &new,
            is_restoration,
        };
        let needs_drain = effect.needs_drain(self.cluster.read(Cluster::daemon_settings));
        Some((
            self.fingerprint_change(spec_hash, Some(&state)),
            needs_drain,
        ))
    }
}
