//! Answers a complete review with the routes of the operator, without a socket and with a cluster
//! in memory.

use std::sync::Arc;

use anyhow::Result;
use axum::{Router, body::Body};
use bytes::Bytes;
use futures::{FutureExt, future::BoxFuture};
use sriov_operator::{
    internals::Metrics, internals::admission, internals::admission::AdmissionRequest,
    internals::admission::AdmissionWebhook, internals::admission::Decision,
    internals::admission::DecisionError, internals::admission::DecisionResult,
    internals::admission::ReviewLimits, internals::inject, internals::inject::ControlSwitches,
    internals::inject::KnownNads, internals::inject::Nads,
};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

/// The injector.
pub(crate) struct Injector {
    pub(crate) nads: Nads,
    pub(crate) control_switches: ControlSwitches,
}

impl AdmissionWebhook for Injector {
    fn path(&self) -> &'static str {
        "/mutate"
    }

    fn decide<'a>(&'a self, request: &'a AdmissionRequest<'a>) -> BoxFuture<'a, DecisionResult> {
        std::future::ready(self.inject(request)).boxed()
    }
}

impl Injector {
    fn inject(&self, request: &AdmissionRequest<'_>) -> DecisionResult {
        let Some(Ok(pod)) = admission::new_pod(request) else {
            return Err(DecisionError::Bug("no pod".to_owned()));
        };
        Decision::from_injection(inject::decide(
            &pod,
            KnownNads::watched(&self.nads),
            &self.control_switches,
            sriov_operator::internals::MULTUS_NAMESPACE,
        ))
    }
}

/// Returns a function that answers the review, and panics if the answer does not contain
/// `expected`.
pub(crate) fn answer(
    injector: Injector,
    review: Vec<u8>,
    expected: &'static str,
) -> Result<Box<dyn Fn()>> {
    let metrics = Metrics::new();
    let router = admission::router(
        [Arc::new(injector) as Arc<dyn AdmissionWebhook>],
        ReviewLimits::default(),
        CancellationToken::new(),
        &metrics,
    );
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let review = Bytes::from(review);
    let ask = async move |router: Router, review: Bytes| {
        let request = http::Request::post("/mutate?timeout=10s")
            .header("content-type", "application/json")
            .body(Body::from(review))?;
        let response = router.oneshot(request).await?;
        let answer = axum::body::to_bytes(response.into_body(), usize::MAX).await?;
        Ok::<_, anyhow::Error>(answer)
    };
    Ok(Box::new(move || {
        let answer = runtime.block_on(ask(router.clone(), review.clone()));
        let as_expected = answer.is_ok_and(|answer| {
            answer
                .windows(expected.len())
                .any(|part| part == expected.as_bytes())
        });
        assert!(as_expected, "the answer does not contain {expected}");
    }))
}
