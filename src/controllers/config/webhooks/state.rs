//! The facts about a webhook that no cache contains. They last for one leadership.

use std::time::Duration;

use tokio::time::Instant;

use super::registration::DeployedWebhook;
use crate::certs::bundle::Bundle;

/// The facts about a webhook that no cache contains.
#[derive(Debug, Default)]
pub(super) struct WebhookState {
    /// The CAs of the last `caBundle`. At first, those of the live configurations.
    pub(super) published: Bundle,
    /// The time since which the API server accepts the certificate without the CAs of an earlier
    /// issuer.
    accepted_since: Option<Instant>,
    /// The time when the Service changed to another backend.
    pub(super) moved_at: Option<Instant>,
    /// True if the old backend is that of the upstream operator, and still answers calls.
    pub(super) was_upstream: bool,
    /// True if a call through the Service has succeeded, or if the webhook configurations existed
    /// before.
    pub(super) is_reachable: bool,
    /// The time of the first failed call.
    pub(super) unreachable_since: Option<Instant>,
    /// The last segment of the private path. A repair of the configuration restores it.
    pub(super) segment: Option<String>,
    /// The time since which no server has been seen that lacks the private path.
    pub(super) quiet_since: Option<Instant>,
}

impl WebhookState {
    pub(super) fn new(webhook: &DeployedWebhook<'_>) -> Self {
        // With another issuer, the first successful call decides the failure policy.
        let is_own = webhook.ca_bundle.is_own();
        Self {
            published: webhook.published_cas(),
            is_reachable: is_own && webhook.missing().is_empty(),
            ..Self::default()
        }
    }

    /// Returns the time until every API server accepts the certificate without the `inherited` CAs.
    /// Returns `None` if `is_accepted` is false.
    pub(super) fn settles_in(
        &mut self,
        is_accepted: bool,
        inherited: &Bundle,
        settle_time: Duration,
    ) -> Option<Duration> {
        if !is_accepted || inherited.is_empty() {
            self.accepted_since = None;
            return is_accepted.then_some(Duration::ZERO);
        }
        let since = self.accepted_since.get_or_insert_with(Instant::now);
        Some(settle_time.saturating_sub(since.elapsed()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::certificates::ca;

    #[test]
    fn only_cas_of_an_earlier_issuer_need_the_settle_time() {
        let settle_time = Duration::from_secs(60);
        let mut state = WebhookState::default();
        let none = Bundle::default();
        let old = [ca().certificate().clone()].into_iter().collect();
        assert_eq!(state.settles_in(false, &none, settle_time), None);
        let now = Some(Duration::ZERO);
        assert_eq!(state.settles_in(true, &none, settle_time), now);
        let rest = state.settles_in(true, &old, settle_time).unwrap();
        assert!(rest > settle_time / 2, "{rest:?}");
        state.accepted_since = Instant::now().checked_sub(settle_time);
        assert_eq!(state.settles_in(true, &old, settle_time), now);
        // A replica serves an old certificate again.
        assert_eq!(state.settles_in(false, &old, settle_time), None);
        assert!(state.settles_in(true, &old, settle_time) > now);
    }
}
