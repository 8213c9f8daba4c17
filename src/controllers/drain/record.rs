//! The facts that a leader remembers about the drain of each node.

use std::collections::HashMap;

use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::evictions::Evictions;
use crate::rules::{
    drain::drained_pod::DrainedPod,
    model::allocation::NodeAllocation,
    rollout::drain_decision::{pod_restart::SeenDrain, restarted_pods::RestartedPods},
};

/// The restarts of one drain.
#[derive(Clone, Default)]
pub(super) struct Restarts {
    pub(super) pods: RestartedPods,
    /// The time and the boot in which the config daemon has ended its request.
    pub(super) ended: Option<(Instant, Option<u64>)>,
    /// The pods with VFs that stay on a node that is drained for a reboot.
    pub(super) before_reboot: Option<Vec<DrainedPod>>,
}

/// The record of one node, which ends at the latest with the Node or its node state.
#[derive(Default)]
pub(super) struct DrainRecord {
    /// Lasts while the drain evicts pods.
    pub(super) evictions: Option<Box<Evictions>>,
    /// The last step of a move that this leader has seen. Lasts while the node is drained.
    pub(super) move_step: Option<NodeAllocation>,
    /// Lasts while the drain can lose its cause.
    pub(super) history: Option<DrainHistory>,
    /// Lasts until the node state shows the end of the drain, so that pods restart only once.
    pub(super) seen: SeenDrain,
    /// Lasts from the completion of a drain until its restarted pods are ready.
    pub(super) restarts: Option<Box<Restarts>>,
    /// The boot in which this leader has last canceled a request. Outlasts the drain.
    pub(super) canceled_boot: Option<Option<u64>>,
}

/// The records by node. A node without facts has no entry.
#[derive(Default)]
pub(super) struct DrainRecords(Mutex<HashMap<Box<str>, DrainRecord>>);

impl DrainRecords {
    /// Reads or changes the record of a node. All nodes share the lock, so keep `access` short.
    pub(super) fn with<T>(&self, node: &str, access: impl FnOnce(&mut DrainRecord) -> T) -> T {
        let mut records = self.0.lock();
        let mut record = records.remove(node).unwrap_or_default();
        let result = access(&mut record);
        let is_empty = record.evictions.is_none()
            && record.move_step.is_none()
            && record.history.is_none()
            && record.seen == SeenDrain::Nothing
            && record.restarts.is_none()
            && record.canceled_boot.is_none();
        if !is_empty {
            records.insert(node.into(), record);
        }
        result
    }
}

/// The history of one drain, as far as this leader knows it.
#[derive(Clone, Copy)]
pub(super) struct DrainHistory {
    /// The time when this leader first saw the drain.
    pub(super) seen: Timestamp,
    /// The fingerprint of the node and its state.
    pub(super) facts: u64,
    /// The time since which the facts are the same.
    pub(super) stable_since: Instant,
    /// The time when the facts changed, or when the operator last looked for the cause.
    pub(super) checked: Instant,
}
