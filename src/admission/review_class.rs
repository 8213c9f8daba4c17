//! The class of a review, which decides how the review waits and fails under load.
//!
//! A user can choose the size of a pod, and a flood delays a review by its size. Meanwhile, a
//! worker of the controller that creates the pod waits. So the review of a large pod has less time,
//! and the API server does not repeat it.

use std::time::Duration;

use axum::body::Body;
use http_body::Body as _;

use super::{http_error::HttpError, webhook::AdmissionWebhook};

/// The largest usual review of a pod, in bytes.
const USUAL_POD_REVIEW: usize = 64 * 1024;

/// Reviews with more bytes run one at a time, so that they do not delay smaller reviews.
pub(super) const LARGE_REVIEW: usize = 256 * 1024;

/// The class of a review. It is known before the body arrives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReviewClass {
    /// A pod with at most [`USUAL_POD_REVIEW`] bytes, or without a declared length.
    UsualPod,
    /// A pod with at most [`LARGE_REVIEW`] bytes.
    MediumPod,
    /// A pod with more bytes.
    LargePod,
    /// A custom resource. Its decision can take much CPU time at any size.
    CustomResource,
}

impl ReviewClass {
    /// Returns the class for the webhook and the declared length of the body.
    pub(super) fn of(webhook: &dyn AdmissionWebhook, body: &Body) -> Self {
        let bytes = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
        if webhook.is_expensive() {
            Self::CustomResource
        } else if bytes > LARGE_REVIEW {
            Self::LargePod
        } else if bytes > USUAL_POD_REVIEW {
            Self::MediumPod
        } else {
            Self::UsualPod
        }
    }

    /// Returns how long a review with this time limit may wait for its body and its turns.
    ///
    /// After a timeout, the API server can admit the pod without its VFs. So only unusually large
    /// pods get the shortest time.
    pub(super) fn longest_wait(self, time_limit: Duration) -> Duration {
        match self {
            Self::UsualPod | Self::CustomResource => time_limit,
            Self::MediumPod => time_limit.min(Duration::from_secs(3)),
            Self::LargePod => time_limit.min(Duration::from_secs(1)),
        }
    }

    /// Returns the error if the server has no room for the request.
    pub(super) fn request_overload(self) -> HttpError {
        match self {
            Self::UsualPod | Self::CustomResource => HttpError::Overloaded,
            Self::MediumPod | Self::LargePod => HttpError::TooManyLarge,
        }
    }

    /// Returns the error if the server has no room for a long response. Even a small pod can cause
    /// a long response.
    pub(super) fn response_overload(self) -> HttpError {
        match self {
            Self::CustomResource => HttpError::Overloaded,
            Self::UsualPod | Self::MediumPod | Self::LargePod => HttpError::TooManyLarge,
        }
    }
}
