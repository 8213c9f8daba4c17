//! The admission webhooks: from the HTTP request to the response for the API server.
//!
//! ```text
//! request -> router: path, method, type -> body: size, time, memory -> review: decode -> AdmissionWebhook -> Decision -> answer
//! ```
//!
//! Each webhook implements [`AdmissionWebhook`], and decides with the pure functions of
//! [`validate`](crate::rules::validate) or [`inject`](crate::rules::inject). If a request has no
//! uid or no decision, the response is an HTTP error (see `http_error`).

mod answer;
mod body;
mod custom_resources;
mod decision;
mod dry_run;
mod http_error;
mod line_limit;
mod metrics;
mod pods;
mod private_path;
mod request_head;
mod review;
mod review_class;
mod router;
mod turns;
mod webhook;

pub(crate) use custom_resources::ValidatingWebhook;
pub use custom_resources::{CustomResource, DefaultingWebhook};
pub use decision::{Decision, DecisionError, Denial};
pub(crate) use line_limit::LineLimit;
pub(crate) use pods::PodWebhook;
pub use pods::new_pod;
pub(crate) use private_path::PrivatePath;
pub use review::AdmissionRequest;
pub use router::{ReviewLimits, router};
pub use webhook::{AdmissionWebhook, DecisionResult};

#[cfg(test)]
mod tests;
