//! The current holds by annotations: pauses, invalid values and maintenance windows. They do not
//! depend on the nodes.

use std::sync::Arc;

use jiff::Timestamp;

use crate::{
    api::annotations::PAUSED,
    rules::{
        model::{
            maintenance_window::WindowState,
            pool::{Pool, selecting_pools},
            rollout_settings::RolloutSettings,
        },
        rollout::terms::{NodeWait, WaitReason},
    },
};

/// The current holds of the pools and the config.
#[derive(Debug)]
pub(crate) struct CurrentHolds<'a> {
    pools: &'a [Pool],
    /// The holds of the pools in the order of `pools`, followed by the hold of the config.
    holds: Vec<CurrentHold>,
    /// The indexes of the pools with an invalid selector.
    invalid: Vec<usize>,
}

/// The current holds of one object.
#[derive(Debug, Default)]
struct CurrentHold {
    hold: Option<NodeWait>,
    pool: Option<Arc<str>>,
    /// True if changes without a drain may apply.
    is_for_drains: bool,
    /// The time when the window opens or closes.
    changes_at: Option<Timestamp>,
}

impl<'a> CurrentHolds<'a> {
    pub(crate) fn new(pools: &'a [Pool], config: &RolloutSettings, now: Timestamp) -> Self {
        let holds = pools
            .iter()
            .map(|pool| CurrentHold::of_pool(pool, now))
            .chain([CurrentHold::new(config, now)]);
        let invalid = pools
            .iter()
            .enumerate()
            .filter_map(|(index, pool)| pool.selector_error().map(|_| index));
        Self {
            pools,
            invalid: invalid.collect(),
            holds: holds.collect(),
        }
    }

    /// Returns the pools that select a node, as indexes. `label` returns the value of a label of
    /// the node.
    pub(crate) fn pools_of<'l>(&self, label: impl Fn(&str) -> Option<&'l str>) -> Vec<usize> {
        selecting_pools(self.pools, label)
    }

    /// Returns why the change of a node in these pools waits, and the pool whose annotations hold
    /// it. The config comes first, because it holds all nodes.
    pub(crate) fn hold(
        &self,
        pools: &[usize],
        needs_drain: bool,
    ) -> Option<(&NodeWait, Option<&Arc<str>>)> {
        let config = self.holds.last();
        let pools = if pools.is_empty() {
            &self.invalid
        } else {
            pools
        };
        let of_pools = pools.iter().filter_map(|index| self.holds.get(*index));
        let holds = config.into_iter().chain(of_pools).filter_map(|current| {
            if current.is_for_drains && !needs_drain {
                return None;
            }
            let hold = current.hold.as_ref()?;
            Some((hold, current.pool.as_ref()))
        });
        // A window must not hide a pause, which holds more and does not end by itself.
        holds.min_by_key(|(hold, _)| !hold.reason.is_pause())
    }

    /// Returns when the next window opens or closes.
    pub(crate) fn changes_at(&self) -> Option<Timestamp> {
        self.holds.iter().filter_map(|hold| hold.changes_at).min()
    }
}

impl CurrentHold {
    /// The nodes of a pool with an invalid selector count as nodes without a pool. They must not
    /// lose its pause, window or canaries.
    fn of_pool(pool: &Pool, now: Timestamp) -> Self {
        let settings = pool.rollout();
        let error = match pool.selector_error() {
            Some(error) if pool.can_hold() => error,
            _ => return Self::new(settings, now),
        };
        let owner = settings.owner();
        let text = format!("the rollout waits until you correct the selector of {owner}: {error}");
        Self {
            hold: Some(NodeWait::new(WaitReason::InvalidHold, text)),
            pool: settings.pool.clone(),
            ..Self::default()
        }
    }

    fn new(settings: &RolloutSettings, now: Timestamp) -> Self {
        let owner = settings.owner();
        let current = Self {
            pool: settings.pool.clone(),
            ..Self::default()
        };
        if let Some(error) = settings.errors.first() {
            let text =
                format!("the rollout waits until you correct an annotation of {owner}: {error}");
            return Self {
                hold: Some(NodeWait::new(WaitReason::InvalidHold, text)),
                ..current
            };
        }
        if settings.is_paused {
            let text = format!("the annotation {PAUSED} of {owner} pauses the rollout");
            let pause = NodeWait::new(WaitReason::Paused, text).about(settings.pool.as_deref());
            return Self {
                hold: Some(pause),
                ..current
            };
        }
        let Some(window) = &settings.window else {
            return current;
        };
        match window.times.state(now) {
            WindowState::Open { closes } => Self {
                changes_at: Some(closes),
                ..current
            },
            WindowState::Closed { opens } => {
                let at = opens.strftime("%a %Y-%m-%d %H:%M %Q");
                let text = format!("the maintenance window of {owner} opens on {at}");
                Self {
                    hold: Some(NodeWait::new(WaitReason::OutsideMaintenanceWindow, text)),
                    is_for_drains: !window.holds_all,
                    changes_at: Some(opens.timestamp()),
                    ..current
                }
            }
        }
    }
}
