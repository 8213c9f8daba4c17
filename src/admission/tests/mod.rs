//! Tests of the routes without a socket.

mod answers;
mod limits;
mod properties;
mod stored;

use std::{sync::Arc, time::Duration};

use axum::{
    Router,
    body::{Body, Bytes},
};
use base64::{Engine, prelude::BASE64_STANDARD};
use futures::{FutureExt, StreamExt, future::BoxFuture};
use http::Request as HttpRequest;
use http_body_util::BodyExt;

use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

use super::*;
use crate::observe::metrics::Metrics;

const PATHS: [&str; 3] = [
    "/mutating-custom-resource",
    "/validating-custom-resource",
    "/mutate",
];

/// A webhook whose behavior depends on the name of the object.
struct TestWebhook {
    path: &'static str,
    fails_call: bool,
}

impl TestWebhook {
    async fn decide_by_name(&self, request: &AdmissionRequest<'_>) -> DecisionResult {
        match &*request.name {
            "patch" => Ok(Decision::allow_with(
                Some(br#"[{"op":"add","path":"/metadata/labels","value":{}}]"#.to_vec()),
                vec!["odd".into()],
            )),
            "long" => Ok(Decision::allow_with(Some(vec![b' '; 100_000]), Vec::new())),
            "deny" => Ok(Decision::deny(Denial::forbidden("not now"))),
            "hang" => std::future::pending().await,
            "unavailable" => Err(DecisionError::Unavailable(
                "nodes are not listed yet".into(),
            )),
            "bug" => Err(DecisionError::Bug("the patch cannot be written".into())),
            _ => Ok(Decision::allow()),
        }
    }
}

impl AdmissionWebhook for TestWebhook {
    fn path(&self) -> &'static str {
        self.path
    }

    fn decide<'a>(&'a self, request: &'a AdmissionRequest<'a>) -> BoxFuture<'a, DecisionResult> {
        // A webhook can also panic before it returns the future.
        assert!(request.name != "panic", "on request");
        self.decide_by_name(request).boxed()
    }

    fn fails_call_after_bug(&self) -> bool {
        self.fails_call
    }
}

/// A router with its metrics and its shutdown token.
struct Webhooks {
    router: Router,
    stop: CancellationToken,
    metrics: Arc<Metrics>,
}

fn webhooks(limits: ReviewLimits) -> Webhooks {
    serve(limits, false)
}

fn serve(limits: ReviewLimits, fails_call: bool) -> Webhooks {
    let served =
        PATHS.map(|path| Arc::new(TestWebhook { path, fails_call }) as Arc<dyn AdmissionWebhook>);
    let stop = CancellationToken::new();
    let metrics = Arc::new(Metrics::new());
    Webhooks {
        router: router(served, limits, stop.clone(), &metrics),
        stop,
        metrics,
    }
}

fn usual() -> Webhooks {
    webhooks(ReviewLimits::default())
}

fn review(request: &Value) -> Value {
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request})
}

/// Creates a review of an object with this name.
fn review_of(name: &str) -> Value {
    review(&json!({
        "uid": "u-1", "operation": "CREATE", "name": name, "namespace": "ns",
        "kind": {"group": "", "version": "v1", "kind": "Pod"}, "object": {"metadata": {"name": name}},
    }))
}

/// An HTTP response.
struct Answer {
    code: u16,
    headers: http::HeaderMap,
    body: Value,
}

impl Answer {
    /// Returns the admission response. Fails if this is an HTTP error.
    fn response(&self) -> &Value {
        assert_eq!(self.code, 200, "{}", self.body);
        assert_eq!(self.body["apiVersion"], "admission.k8s.io/v1");
        assert_eq!(self.body["kind"], "AdmissionReview");
        assert_eq!(self.headers["content-type"], "application/json");
        &self.body["response"]
    }

    /// Returns the message of an HTTP error. Fails if the body is not a `metav1.Status`.
    fn http_error(&self, code: u16) -> &str {
        assert_eq!(self.code, code, "{}", self.body);
        assert_eq!(self.headers["content-type"], "application/json");
        assert_eq!(self.body["kind"], "Status");
        assert_eq!(self.body["apiVersion"], "v1");
        assert_eq!(self.body["status"], "Failure");
        assert_eq!(self.body["code"], code);
        assert!(!self.body["reason"].as_str().unwrap().is_empty());
        self.body["message"].as_str().unwrap()
    }

    fn retries_after(&self) -> Option<&str> {
        self.headers.get("retry-after").map(|v| v.to_str().unwrap())
    }
}

impl Webhooks {
    async fn send(&self, request: HttpRequest<Body>) -> Answer {
        let response = self.router.clone().oneshot(request).await.unwrap();
        let (parts, body) = response.into_parts();
        let bytes = body.collect().await.unwrap().to_bytes();
        Answer {
            code: parts.status.as_u16(),
            headers: parts.headers,
            body: serde_json::from_slice(&bytes).unwrap_or(Value::Null),
        }
    }

    async fn post(&self, path: &str, body: impl Into<Body>) -> Answer {
        self.send(
            HttpRequest::post(path)
                .header("content-type", "application/json")
                .body(body.into())
                .unwrap(),
        )
        .await
    }

    async fn ask(&self, path: &str, review: &Value) -> Answer {
        self.post(path, review.to_string()).await
    }
}
