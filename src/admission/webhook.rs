//! The trait of the webhooks.

use futures::future::BoxFuture;
use tokio::time::Instant;

use super::{
    decision::{Decision, DecisionError},
    private_path::PrivatePath,
    review::AdmissionRequest,
};

/// A decision, or the reason why there is none.
pub type DecisionResult = Result<Decision, DecisionError>;

/// A webhook, which decides about the requests to its path.
pub trait AdmissionWebhook: Send + Sync {
    /// Returns the path in the webhook configuration. The metrics use the path as the label
    /// `webhook`.
    fn path(&self) -> &'static str;

    /// Returns the private path, if the webhook also answers on paths with one more segment.
    fn private_path(&self) -> Option<&PrivatePath> {
        None
    }

    fn decide<'a>(&'a self, request: &'a AdmissionRequest<'a>) -> BoxFuture<'a, DecisionResult>;

    /// Decides like [`Self::decide`]. A webhook that waits for something overrides this, because
    /// the failure policy decides after `deadline`.
    fn decide_before<'a>(
        &'a self,
        request: &'a AdmissionRequest<'a>,
        _deadline: Instant,
    ) -> BoxFuture<'a, DecisionResult> {
        self.decide(request)
    }

    /// Returns true if a decision can take much processor time. The reviews of all these webhooks
    /// run one at a time.
    fn is_expensive(&self) -> bool {
        false
    }

    /// Returns true if a bug must fail the call, so that the API server applies the failure policy
    /// of the entry that has called. Otherwise, a bug denies each request but a deletion.
    fn fails_call_after_bug(&self) -> bool {
        false
    }
}
