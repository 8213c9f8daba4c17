//! The policies that this replica admitted a moment ago. The watch may not show them yet.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::rules::model::ParsedPolicy;

/// The time within which the watch shows a stored policy.
const KEEP_FOR: Duration = Duration::from_secs(2);
/// The largest number of remembered policies. Beyond that, the oldest ones are forgotten. Each
/// review of a policy compares it with these, and everybody who reaches the webhook can add some.
const MAX_POLICIES: usize = 16;

/// The admitted policies of a replica with the time of their review: one for each name, with the
/// oldest one first.
#[derive(Debug, Default)]
pub(crate) struct RecentPolicies(Mutex<Vec<(Arc<ParsedPolicy>, Instant)>>);

impl RecentPolicies {
    /// Returns the policies that the watch may not show yet.
    pub(crate) fn at(&self, now: Instant) -> Vec<Arc<ParsedPolicy>> {
        let mut admitted = self.0.lock();
        admitted.retain(|(_, since)| now.duration_since(*since) < KEEP_FOR);
        admitted
            .iter()
            .map(|(policy, _)| Arc::clone(policy))
            .collect()
    }

    /// Adds a policy, and forgets its earlier version.
    pub(crate) fn record(&self, policy: Arc<ParsedPolicy>, now: Instant) {
        let mut admitted = self.0.lock();
        admitted.retain(|(earlier, _)| earlier.name() != policy.name());
        if admitted.len() == MAX_POLICIES {
            admitted.remove(0);
        }
        admitted.push((policy, now));
    }

    /// Forgets a policy that the watch shows. An earlier version of the policy changes nothing.
    pub(crate) fn forget_if_cached(&self, policy: &ParsedPolicy) {
        let mut admitted = self.0.lock();
        admitted.retain(|(other, _)| other.name() != policy.name() || **other != *policy);
    }
}
