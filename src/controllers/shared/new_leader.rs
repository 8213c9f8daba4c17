//! The wait of a new leader for the last writes of the previous one.

use std::time::Duration;

use tokio::{sync::OnceCell, time::Instant};

use super::ControllerContext;
use crate::{
    controllers::runtime::ReconcileOutcome,
    k8s::{cache::Cache, call::CallError as Error},
    rules::{model::NodeSummary, rollout::stored::NodeStateSummary},
};

/// Makes a new leader wait until it knows the drains and canaries that the previous leader has
/// begun.
pub(crate) struct NewLeader {
    since: Instant,
    /// The time in which the last writes of the previous leader end.
    settle_time: Duration,
    nodes: Cache<NodeSummary>,
    states: Cache<NodeStateSummary>,
    /// The time when the lists ended.
    listed: OnceCell<Instant>,
}

impl NewLeader {
    /// Call this when the leadership begins.
    pub(crate) fn new(context: &ControllerContext) -> Self {
        Self {
            since: Instant::now(),
            settle_time: context.settings.leader_settle_time,
            nodes: context.caches.nodes(),
            states: context.caches.node_states(),
            listed: OnceCell::new(),
        }
    }

    /// Returns the rest of `time`, counted from the start of the leadership, or `None` if it has
    /// passed.
    pub(crate) fn time_left(&self, time: Duration) -> Option<Duration> {
        Some(time.saturating_sub(self.since.elapsed())).filter(|left| !left.is_zero())
    }

    /// Returns the rest of the wait for the previous leader, prolonged by `margin`, or `None` if it
    /// has passed.
    pub(crate) fn settles_in(&self, margin: Duration) -> Option<Duration> {
        self.time_left(self.settle_time.saturating_add(margin))
    }

    /// Returns when to reconcile again, or `None` if the caller has seen all writes of the previous
    /// leader. Lists the objects once, because a watch that hangs is noticed only after more than a
    /// minute.
    pub(crate) async fn catch_up(&self) -> Result<Option<ReconcileOutcome>, Error> {
        if let Some(left) = self.settles_in(Duration::ZERO) {
            return Ok(Some(ReconcileOutcome::RequeueAfter(left)));
        }
        if self.listed.initialized() {
            return Ok(None);
        }
        // The Nodes come first, because a drain ends if its node state is newer than the request on
        // its Node.
        let list = async || {
            self.nodes.health().refresh().await?;
            self.states.health().refresh().await?;
            Ok::<_, Error>(Instant::now())
        };
        self.listed.get_or_try_init(list).await?;
        // The caller read the caches before these lists, so its data can be stale. Reconcile again.
        Ok(Some(ReconcileOutcome::RequeueAfter(Duration::ZERO)))
    }

    /// Returns true if the lists of [`Self::catch_up`] ended at least this long ago.
    pub(crate) fn has_caught_up_for(&self, time: Duration) -> bool {
        self.listed.get().is_some_and(|at| at.elapsed() >= time)
    }
}
