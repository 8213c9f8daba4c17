//! The policies that this replica admitted a moment ago. The watch may not show them yet.

use std::{sync::Arc, time::Duration};

use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

use crate::rules::model::ParsedPolicy;

/// The time within which the watch shows a stored policy.
const KEEP_FOR: Duration = Duration::from_secs(2);
/// The largest number of remembered policies. Beyond that, the oldest ones are forgotten. Each review of a policy compares it with
/// these, and everybody who reaches the webhook can add some.
const MAX_POLICIES: usize = 16;

/// The admitted policies of a replica.
#[derive(Debug, Default)]
pub(crate) struct RecentPolicies(Mutex<AdmittedPolicies>);

/// The policies of [`RecentPolicies`], one for each name, with the oldest one first.
#[derive(Debug, Default)]
pub(crate) struct AdmittedPolicies {
    since: Vec<Instant>,
    policies: Vec<Arc<ParsedPolicy>>,
}

impl RecentPolicies {
    pub(crate) fn lock(&self) -> MutexGuard<'_, AdmittedPolicies> {
        self.0.lock()
    }

    /// Forgets a policy that the watch shows. An earlier version of the policy changes nothing.
    pub(crate) fn forget_if_cached(&self, policy: &ParsedPolicy) {
        self.lock()
            .retain(|admitted, _| admitted.name() != policy.name() || *admitted != *policy);
    }
}

impl AdmittedPolicies {
    /// Returns the policies that the watch may not show yet.
    pub(crate) fn at(&mut self, now: Instant) -> &[Arc<ParsedPolicy>] {
        self.retain(|_, since| now.duration_since(since) < KEEP_FOR);
        &self.policies
    }

    /// Adds a policy, and forgets its earlier version.
    pub(crate) fn record(&mut self, policy: Arc<ParsedPolicy>, now: Instant) {
        self.retain(|earlier, _| earlier.name() != policy.name());
        if self.policies.len() == MAX_POLICIES {
            self.policies.remove(0);
            self.since.remove(0);
        }
        self.policies.push(policy);
        self.since.push(now);
    }

    fn retain(&mut self, keep: impl Fn(&ParsedPolicy, Instant) -> bool) {
        let kept = |policy: &Arc<ParsedPolicy>, since: &Instant| keep(policy, *since);
        let pairs = self.policies.iter().zip(&self.since);
        if pairs.clone().all(|(policy, since)| kept(policy, since)) {
            return;
        }
        let pairs = pairs.filter(|(policy, since)| kept(policy, since));
        (self.policies, self.since) = pairs
            .map(|(policy, since)| (Arc::clone(policy), *since))
            .unzip();
    }
}
