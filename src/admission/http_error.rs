//! The HTTP errors for requests without a uid or a decision. The body is a `metav1.Status` in JSON,
//! because the API server drops any other body and shows the user only the code.

use axum::{
    body::Body,
    response::{IntoResponse, Response},
};
use http::{
    HeaderValue, Method, StatusCode,
    header::{ALLOW, CONTENT_TYPE, RETRY_AFTER},
};
use serde_json::json;

use crate::base::text::shorten;

/// The longest method in a message, in bytes. A client can send a method of 16 KiB.
const MAX_METHOD: usize = 16;

/// The reason why the response is an HTTP error instead of a review.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum HttpError {
    #[error("no webhook has this path; the paths are {0}")]
    Path(String),
    #[error(
        "method {} is not supported; send admission reviews with POST",
        shorten(.0.as_str(), MAX_METHOD)
    )]
    Method(Method),
    #[error("Content-Type {0} is not supported; send admission reviews as application/json")]
    ContentType(String),
    #[error("Transfer-Encoding is not supported; send admission reviews with Content-Length")]
    TransferEncoding,
    #[error("the review has {size} bytes, but the limit is {limit} bytes")]
    TooLarge { size: usize, limit: usize },
    #[error("{0}")]
    InvalidReview(String),
    #[error("the body is incomplete")]
    IncompleteBody,
    #[error("the body did not arrive in time")]
    SlowBody,
    #[error("too many reviews at the same time; try again in a second")]
    Overloaded,
    /// Like [`Self::Overloaded`], but the API server does not repeat the call. A user can choose
    /// the size of a pod, and could otherwise make each worker of a controller wait for 10 seconds.
    #[error("too many large reviews or responses at the same time")]
    TooManyLarge,
    #[error("{0}")]
    Unavailable(String),
    /// The API server repeats the call, because it can know a new path before this replica.
    #[error(
        "objects of the operator's namespace are reviewed only on the path in the \
         ValidatingWebhookConfiguration"
    )]
    NotPrivate,
    #[error("the server is shutting down; try again with another replica")]
    Stopping,
    #[error("{0}")]
    Internal(String),
    #[error("no decision within the deadline of the request")]
    Deadline,
}

impl HttpError {
    /// Returns the HTTP status code and the `metav1.StatusReason`.
    const fn status(&self) -> (StatusCode, &'static str) {
        match self {
            Self::Path(_) => (StatusCode::NOT_FOUND, "NotFound"),
            Self::Method(_) => (StatusCode::METHOD_NOT_ALLOWED, "MethodNotAllowed"),
            Self::ContentType(_) => (StatusCode::UNSUPPORTED_MEDIA_TYPE, "UnsupportedMediaType"),
            Self::TransferEncoding => (StatusCode::LENGTH_REQUIRED, "BadRequest"),
            Self::TooLarge { .. } => (StatusCode::PAYLOAD_TOO_LARGE, "RequestEntityTooLarge"),
            Self::InvalidReview(_) | Self::IncompleteBody => {
                (StatusCode::BAD_REQUEST, "BadRequest")
            }
            Self::SlowBody => (StatusCode::REQUEST_TIMEOUT, "Timeout"),
            Self::Overloaded | Self::TooManyLarge => {
                (StatusCode::TOO_MANY_REQUESTS, "TooManyRequests")
            }
            Self::Unavailable(_) | Self::NotPrivate | Self::Stopping => {
                (StatusCode::SERVICE_UNAVAILABLE, "ServiceUnavailable")
            }
            Self::Internal(_) => (StatusCode::INTERNAL_SERVER_ERROR, "InternalError"),
            Self::Deadline => (StatusCode::GATEWAY_TIMEOUT, "Timeout"),
        }
    }

    pub(super) const fn code(&self) -> StatusCode {
        self.status().0
    }

    /// Returns true if the client should try again in a second. After 429 and 503 with
    /// `Retry-After`, the API server tries again until its deadline.
    const fn is_temporary(&self) -> bool {
        matches!(
            self,
            Self::Overloaded | Self::Unavailable(_) | Self::NotPrivate | Self::Stopping
        )
    }
}

impl IntoResponse for HttpError {
    fn into_response(self) -> Response {
        let (code, reason) = self.status();
        let mut status = json!({
            "apiVersion": "v1",
            "kind": "Status",
            "metadata": {},
            "status": "Failure",
            "message": self.to_string(),
            "reason": reason,
            "code": code.as_u16(),
        });
        if self.is_temporary() {
            status["details"] = json!({"retryAfterSeconds": 1});
        }
        let mut response = Response::new(Body::from(status.to_string()));
        *response.status_mut() = code;
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        if self.is_temporary() {
            headers.insert(RETRY_AFTER, HeaderValue::from_static("1"));
        }
        if matches!(self, Self::Method(_)) {
            headers.insert(ALLOW, HeaderValue::from_static("POST"));
        }
        response
    }
}
