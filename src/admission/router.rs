//! The routes of the webhooks. A route checks and decodes the request, calls the webhook, and
//! writes the response. It also handles deadlines, overload, shutdown and panics, and records each
//! request in the log and the metrics.
//!
//! A review passes these stages: `read_body`, `wait_for_turn`, `decode_and_decide` and
//! `call_webhook`. Its [`ReviewClass`] sets the limits.

use std::{
    net::{IpAddr, Ipv4Addr},
    panic::AssertUnwindSafe,
    sync::Arc,
    time::Duration,
};

use axum::{
    Router,
    body::Body,
    extract::State,
    response::{IntoResponse, Response},
    routing::any,
};
use futures::FutureExt;
use http::{HeaderValue, StatusCode, header::CONTENT_TYPE};
use http_body::Body as _;
use tokio::{
    sync::Semaphore,
    time::{Instant, sleep_until},
};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, Level, debug, debug_span, enabled, error, info, warn};

use super::{
    answer,
    body::{self, BodyBudget, ReceivedBody},
    decision::{Decision, DecisionError, Denial},
    dry_run,
    http_error::HttpError,
    line_limit::LineLimit,
    metrics::WebhookMetrics,
    request_head::{check_head, time_limit},
    review::{self, AdmissionRequest, InvalidReview, Operation},
    review_class::{LARGE_REVIEW, ReviewClass},
    turns::{ReviewTurns, TurnError},
    webhook::AdmissionWebhook,
};
use crate::{
    base::{
        names::MAX_SUBDOMAIN,
        text::{panic_message, quote, shorten},
    },
    observe::metrics::Metrics,
};

/// The longest reason of a denial in the log, in bytes. The response contains the whole reason.
const MAX_LOGGED_REASON: usize = 1024;

/// The limits for all webhooks of a process together.
#[derive(Clone, Copy, Debug)]
pub struct ReviewLimits {
    /// The largest review in bytes.
    pub(crate) review_bytes: usize,
    /// The memory for the bodies of all requests in bytes.
    pub(crate) body_bytes: usize,
    /// The memory for all long responses in bytes.
    pub(crate) response_bytes: usize,
    /// The time limit for reading a body.
    pub(crate) body_time: Duration,
    /// The number of concurrent reviews. Reviews of expensive webhooks do not count.
    pub reviews: usize,
}

impl Default for ReviewLimits {
    /// A review can contain two objects of 3 MiB, which is the limit of the API server. An API
    /// server sends fewer than 1000 concurrent reviews, because it processes at most 600 requests
    /// at the same time.
    fn default() -> Self {
        Self {
            review_bytes: 7 * 1024 * 1024,
            body_bytes: 64 * 1024 * 1024,
            response_bytes: 16 * 1024 * 1024,
            body_time: Duration::from_secs(10),
            reviews: 1000,
        }
    }
}

/// The limits and the state that all routes share.
struct RouterState {
    limits: ReviewLimits,
    budget: BodyBudget,
    responses: BodyBudget,
    reviews: Semaphore,
    large_reviews: ReviewTurns,
    /// The reviews of expensive webhooks.
    expensive_reviews: ReviewTurns,
    lines: LineLimit,
    /// The lines of the level debug have their own limit, so that allowed reviews do not hide
    /// denials.
    debug_lines: LineLimit,
    stop: CancellationToken,
}

impl RouterState {
    fn can_log_debug(&self) -> bool {
        if !enabled!(Level::DEBUG) {
            return false;
        }
        self.debug_lines.can_log()
    }

    /// Returns the queue for a review of this size, or `None` if the review runs at once. The
    /// received size counts, because a request does not have to declare its length.
    fn queue(&self, class: ReviewClass, bytes: usize) -> Option<&ReviewTurns> {
        if class == ReviewClass::CustomResource {
            Some(&self.expensive_reviews)
        } else if bytes > LARGE_REVIEW {
            Some(&self.large_reviews)
        } else {
            None
        }
    }
}

/// The facts about a request that its stages share.
#[derive(Clone, Copy)]
struct ReviewContext {
    class: ReviewClass,
    client: IpAddr,
    /// True if the request has the private path of its webhook.
    is_private: bool,
    started: Instant,
    /// The end of the wait for the body, for a turn, and for data that the webhook needs.
    wait_until: Instant,
    /// The time at which a request without a decision fails.
    deadline: Instant,
}

impl ReviewContext {
    fn new(webhook: &dyn AdmissionWebhook, request: &http::Request<Body>) -> Self {
        let started = Instant::now();
        let class = ReviewClass::of(webhook, request.body());
        let limit = time_limit(request.uri().query());
        Self {
            class,
            client: client(request),
            is_private: webhook
                .private_path()
                .is_some_and(|private| private.accepts(request.uri().path(), started)),
            started,
            wait_until: started + class.longest_wait(limit),
            deadline: started + limit,
        }
    }
}

#[derive(Clone)]
struct WebhookRoute {
    webhook: Arc<dyn AdmissionWebhook>,
    shared: Arc<RouterState>,
    metrics: Arc<WebhookMetrics>,
}

/// Creates the routes of the webhooks. After `stop` is canceled, requests without a decision get
/// the HTTP status 503.
pub fn router(
    webhooks: impl IntoIterator<Item = Arc<dyn AdmissionWebhook>>,
    limits: ReviewLimits,
    stop: CancellationToken,
    metrics: &Metrics,
) -> Router {
    let shared = Arc::new(RouterState {
        budget: BodyBudget::new(limits.body_bytes),
        responses: BodyBudget::new(limits.response_bytes),
        reviews: Semaphore::new(limits.reviews.min(Semaphore::MAX_PERMITS)),
        large_reviews: ReviewTurns::default(),
        expensive_reviews: ReviewTurns::default(),
        lines: LineLimit::new(),
        debug_lines: LineLimit::new(),
        limits,
        stop,
    });
    let mut router = Router::new();
    let mut paths = Vec::new();
    for webhook in webhooks {
        let path = webhook.path();
        let route = WebhookRoute {
            webhook,
            shared: Arc::clone(&shared),
            metrics: Arc::new(WebhookMetrics::new(metrics, path)),
        };
        if route.webhook.private_path().is_some() {
            let private = format!("{path}/{{segment}}");
            router = router.route(&private, any(serve).with_state(route.clone()));
        }
        router = router.route(path, any(serve).with_state(route));
        paths.push(path);
    }
    let paths = paths.join(", ");
    router.fallback(move || std::future::ready(HttpError::Path(paths.clone())))
}

async fn serve(State(route): State<WebhookRoute>, request: http::Request<Body>) -> Response {
    let webhook = route.webhook.path();
    let context = ReviewContext::new(&*route.webhook, &request);
    let _in_flight = route.metrics.enter();
    let result = match route.run_stages(request, context).await {
        Ok(text) => route
            .shared
            .responses
            .respond(context.client, text)
            .map_err(|_| context.class.response_overload()),
        Err(HttpError::Overloaded) => Err(context.class.request_overload()),
        Err(error) => Err(error),
    };
    let response = match result {
        Ok(bytes) => {
            let mut response = Response::new(Body::from(bytes));
            response
                .headers_mut()
                .insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
            response
        }
        Err(error) => {
            let code = error.code().as_u16();
            let is_warning =
                error.code().is_server_error() || error.code() == StatusCode::TOO_MANY_REQUESTS;
            if is_warning {
                if route.shared.lines.can_log() {
                    warn!(webhook, code, %error, "failed to answer a request");
                }
            } else if route.shared.can_log_debug() {
                debug!(webhook, code, %error, "failed to answer a request");
            }
            error.into_response()
        }
    };
    route
        .metrics
        .record_response(response.status().as_u16(), context.started.elapsed());
    response
}

impl WebhookRoute {
    /// Returns the JSON text of the response, unless an overload, the shutdown or the deadline ends
    /// the review first.
    async fn run_stages(
        &self,
        request: http::Request<Body>,
        context: ReviewContext,
    ) -> Result<Vec<u8>, HttpError> {
        let body = Arc::new(self.read_body(request, context).await?);
        tokio::select! {
            biased;
            answer = self.wait_for_turn(&body, context) => answer,
            () = body.evicted() => Err(HttpError::Overloaded),
            () = self.shared.stop.cancelled() => Err(HttpError::Stopping),
            () = sleep_until(context.deadline) => Err(HttpError::Deadline),
        }
    }

    /// Checks the head of the request, and reads its body within the limits.
    async fn read_body(
        &self,
        request: http::Request<Body>,
        context: ReviewContext,
    ) -> Result<ReceivedBody, HttpError> {
        let (parts, body) = request.into_parts();
        check_head(&parts, body.is_end_stream())?;
        if self.shared.stop.is_cancelled() {
            return Err(HttpError::Stopping);
        }
        let limits = self.shared.limits;
        let read_until = context.wait_until.min(context.started + limits.body_time);
        body::read(
            body,
            limits.review_bytes,
            &self.shared.budget,
            context.client,
            read_until,
        )
        .await
    }

    /// Runs [`Self::decode_and_decide`] when the review has its turn. A small review of a pod runs
    /// at once. The other reviews can need much time and memory, so they wait for each other.
    async fn wait_for_turn(
        &self,
        body: &Arc<ReceivedBody>,
        context: ReviewContext,
    ) -> Result<Vec<u8>, HttpError> {
        let bytes = body.bytes.len();
        let Some(queue) = self.shared.queue(context.class, bytes) else {
            return self.decode_and_decide(body, context).await;
        };
        let route = self.clone();
        let body = Arc::clone(body);
        let work = async move { route.decode_and_decide(&body, context).await };
        match queue
            .run(context.client, bytes, context.wait_until, work)
            .await
        {
            Ok(answer) => answer,
            Err(TurnError::Late) => Err(HttpError::Deadline),
            Err(TurnError::Panicked) => Err(HttpError::Internal(
                "internal error: the review panicked".to_owned(),
            )),
        }
    }

    /// Decodes a review, and returns the JSON text of the response.
    async fn decode_and_decide(
        &self,
        body: &ReceivedBody,
        context: ReviewContext,
    ) -> Result<Vec<u8>, HttpError> {
        let limit = self.shared.limits.review_bytes;
        let review = review::decode(&body.bytes);
        if body.size > limit {
            let error = HttpError::TooLarge {
                size: body.size,
                limit,
            };
            // The beginning of the review usually contains the uid.
            return match review.err().and_then(|undecodable| undecodable.uid) {
                Some(uid) => self.deny(&uid, Denial::too_large(error.to_string())),
                None => Err(error),
            };
        }
        match review {
            Ok(request) => {
                if let Some(decision) = dry_run::answer(&request) {
                    return encode(&request.uid, &decision);
                }
                let private = self.webhook.private_path();
                if !context.is_private && private.is_some_and(|it| it.protects(&request)) {
                    return Err(HttpError::NotPrivate);
                }
                let decision = self.call_webhook(&request, context).await?;
                self.record(&request, &decision, context.started);
                encode(&request.uid, &decision)
            }
            Err(InvalidReview { uid, reason }) => match uid {
                Some(uid) => self.deny(&uid, Denial::bad_request(reason)),
                None => Err(HttpError::InvalidReview(reason)),
            },
        }
    }

    /// Returns the decision of the webhook.
    async fn call_webhook(
        &self,
        request: &AdmissionRequest<'_>,
        context: ReviewContext,
    ) -> Result<Decision, HttpError> {
        // Reviews of SR-IOV resources that wait for a list must not use the permits for reviews of
        // pods.
        let _permit = if context.class == ReviewClass::CustomResource {
            None
        } else {
            let permit = self.shared.reviews.try_acquire();
            Some(permit.map_err(|_| HttpError::Overloaded)?)
        };
        let webhook = self.webhook.path();
        // The span adds the uid to the log lines of the webhook. It exists only at the level debug,
        // because a span takes as much time as a decision, and the webhook logs nothing at the
        // level info.
        let span = debug_span!(
            "review",
            uid = &*request.uid,
            webhook,
            operation = request.operation.as_str(),
        );
        // A webhook can do its work before it returns the future. The `async` block lets
        // `catch_unwind` cover that work too.
        let decision = async {
            self.webhook
                .decide_before(request, context.wait_until)
                .await
        };
        let decision = AssertUnwindSafe(decision.instrument(span)).catch_unwind();
        match decision.await {
            Ok(Ok(decision)) => Ok(decision),
            Ok(Err(DecisionError::Unavailable(reason))) => Err(HttpError::Unavailable(reason)),
            Ok(Err(DecisionError::Bug(reason))) => {
                if self.shared.lines.can_log() {
                    error!(
                        uid = &*request.uid,
                        webhook, reason, "failed to decide because of a bug"
                    );
                }
                let message = format!("internal error of sriov-operator: {reason}");
                self.answer_after_bug(request, "handler", &message)
            }
            Err(panic) => {
                let reason = panic_message(panic.as_ref());
                if self.shared.lines.can_log() {
                    error!(
                        uid = &*request.uid,
                        webhook, reason, "failed to decide because of a panic"
                    );
                }
                let message = "internal error of sriov-operator; see the log of the operator";
                self.answer_after_bug(request, "panic", message)
            }
        }
    }

    fn answer_after_bug(
        &self,
        request: &AdmissionRequest<'_>,
        bug: &'static str,
        message: &str,
    ) -> Result<Decision, HttpError> {
        self.metrics.record_bug(bug);
        let message = format!("{message} (request {})", quote(&request.uid));
        if self.webhook.fails_call_after_bug() {
            return Err(HttpError::Internal(message));
        }
        Ok(match request.operation {
            // No webhook ever denies a deletion.
            Operation::Delete => {
                Decision::allow_with(None, vec![format!("allowed without changes: {message}")])
            }
            _ => Decision::deny(Denial::internal(message)),
        })
    }

    /// Denies an invalid review without a call of the webhook.
    fn deny(&self, uid: &str, denial: Denial) -> Result<Vec<u8>, HttpError> {
        if self.shared.lines.can_log() {
            info!(
                uid,
                webhook = self.webhook.path(),
                code = denial.code,
                reason = denial.message,
                "denied"
            );
        }
        self.metrics.record_decision("unknown", "denied");
        encode(uid, &Decision::deny(denial))
    }

    /// Records a decision in the log and the metrics.
    fn record(&self, request: &AdmissionRequest<'_>, decision: &Decision, started: Instant) {
        let webhook = self.webhook.path();
        let operation = request.operation.as_str();
        let outcome = match decision {
            Decision::Allow { patch: None, .. } => "allowed",
            Decision::Allow { .. } => "patched",
            Decision::Deny { .. } => "denied",
        };
        self.metrics.record_decision(operation, outcome);
        let can_log = match decision {
            Decision::Deny { .. } => self.shared.lines.can_log(),
            Decision::Allow { .. } => self.shared.can_log_debug(),
        };
        if !can_log {
            return;
        }
        let duration_us = u64::try_from(started.elapsed().as_micros()).unwrap_or(u64::MAX);
        // Names are shortened so that they cannot fill the log. They cannot forge lines, because
        // the log quotes strings.
        let uid = &*request.uid;
        let kind = &*shorten(&request.kind, MAX_SUBDOMAIN);
        let namespace = &*shorten(&request.namespace, MAX_SUBDOMAIN);
        let name = &*shorten(&request.name, MAX_SUBDOMAIN);
        let dry_run = request.dry_run;
        if let Decision::Deny { denial, .. } = decision {
            info!(
                uid,
                webhook,
                operation,
                kind,
                namespace,
                name,
                dry_run,
                duration_us,
                code = denial.code,
                reason = &*shorten(&denial.message, MAX_LOGGED_REASON),
                "denied"
            );
        } else {
            debug!(
                uid,
                webhook, operation, kind, namespace, name, dry_run, duration_us, "{outcome}"
            );
        }
    }
}

/// Returns the address of the client, which the server adds to the request.
fn client(request: &http::Request<Body>) -> IpAddr {
    request
        .extensions()
        .get()
        .copied()
        .unwrap_or(Ipv4Addr::UNSPECIFIED.into())
}

fn encode(uid: &str, decision: &Decision) -> Result<Vec<u8>, HttpError> {
    answer::encode(uid, decision).map_err(|error| {
        HttpError::Internal(format!(
            "internal error: failed to write the response: {error}"
        ))
    })
}
