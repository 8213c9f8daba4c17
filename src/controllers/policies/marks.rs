//! Writes the marks of canaries, and the other metadata of node states.

use jiff::{Timestamp, Unit};

use super::{PolicyController, writer::NodeWriteError};
use crate::{
    base::object::Cached,
    k8s::{call::CallError as Error, object::ObjectKey},
    rules::rollout::{
        hold::{HoldDecision, RolloutDecisions},
        stored::{NodeStateSummary, WrittenState},
        terms::{CanaryMark, MarkChange, origin::SpecOrigin},
    },
};

impl PolicyController {
    /// Writes the marks of the canaries. Returns the first denial, which must not stop other pools.
    pub(super) async fn change_marks(
        &self,
        decisions: &RolloutDecisions<'_>,
        now: Timestamp,
    ) -> Result<Option<Error>, NodeWriteError> {
        let mut denial = None;
        for (node, change) in &decisions.marks {
            // The reconcile of a released node writes the node state at the same time, with a new
            // mark.
            if let Some(HoldDecision::Release { .. }) = decisions.nodes.get(node) {
                continue;
            }
            match self.change_mark(node, *change, now).await {
                Err(NodeWriteError::Call(error)) if !error.is_unanswered() => {
                    denial = denial.or(Some(error));
                }
                other => other?,
            }
        }
        Ok(denial)
    }

    /// Writes the mark of a canary.
    async fn change_mark(
        &self,
        node: &str,
        change: MarkChange,
        now: Timestamp,
    ) -> Result<(), NodeWriteError> {
        let Some(state) = self.states.get(&self.namespace, node) else {
            return Ok(());
        };
        let Some(mark) = state.written.canary else {
            return Ok(());
        };
        let canary = match change {
            MarkChange::Remove => None,
            MarkChange::Ready => Some(CanaryMark {
                ready_since: now.round(Unit::Second).ok(),
                ..mark
            }),
            MarkChange::NotReady => Some(CanaryMark {
                ready_since: None,
                ..mark
            }),
        };
        let written = WrittenState {
            canary,
            ..state.written.clone()
        };
        self.write_state_metadata(node, &state, written, &state.origin)
            .await
    }

    /// Writes the metadata of a node state, and keeps its spec.
    pub(super) async fn write_state_metadata(
        &self,
        node: &str,
        state: &Cached<NodeStateSummary>,
        written: WrittenState,
        origin: &SpecOrigin,
    ) -> Result<(), NodeWriteError> {
        let written = self.writer.change_state(node, state, None, written, origin);
        if let Some(state) = written.await? {
            self.states
                .record(&ObjectKey::new(&self.namespace, node), state);
        }
        Ok(())
    }
}
