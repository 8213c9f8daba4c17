//! The reconciles of the controller of policies that have not succeeded yet.

use std::collections::BTreeSet;

use super::event::ReconcileStep;

/// The number of waiting nodes above which there is a backlog. So many writes keep the API server
/// busy for seconds.
const BACKLOG: usize = 100;
/// Stands for the reconcile of all nodes. No node can have this name.
const ALL_NODES: &str = "*";

/// The nodes whose reconcile waits, runs or has failed.
#[derive(Debug)]
pub(super) struct Reconciles {
    queued: BTreeSet<Box<str>>,
    running: BTreeSet<Box<str>>,
    failed: BTreeSet<Box<str>>,
}

impl Reconciles {
    /// Returns the reconciles of a new leader, which has to compare all nodes.
    pub(super) fn new() -> Self {
        Self {
            queued: [ALL_NODES.into()].into(),
            running: BTreeSet::new(),
            failed: BTreeSet::new(),
        }
    }

    pub(super) fn record(&mut self, node: Option<&str>, step: ReconcileStep) {
        let node = node.unwrap_or(ALL_NODES);
        match step {
            ReconcileStep::Queued => {
                self.queued.insert(node.into());
            }
            ReconcileStep::Began => {
                self.queued.remove(node);
                self.running.insert(node.into());
            }
            ReconcileStep::Succeeded => {
                self.running.remove(node);
                self.failed.remove(node);
            }
            ReconcileStep::Failed => {
                self.running.remove(node);
                self.failed.insert(node.into());
            }
        }
    }

    pub(super) fn has_node(&self, node: &str) -> bool {
        self.is_unfinished(node) || self.has_failed(node) || self.has_failed(ALL_NODES)
    }

    pub(super) fn is_unfinished(&self, node: &str) -> bool {
        [&self.queued, &self.running]
            .into_iter()
            .any(|nodes| nodes.contains(node) || nodes.contains(ALL_NODES))
    }

    pub(super) fn has_failed(&self, node: &str) -> bool {
        self.failed.contains(node)
    }

    /// Returns true while many nodes wait for a worker or for their write. Returns false if as many
    /// have failed, because such a backlog may never end.
    pub(super) fn has_backlog(&self) -> bool {
        self.queued.len() + self.running.len() > BACKLOG && self.failed.len() < BACKLOG
    }
}
