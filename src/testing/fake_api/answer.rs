//! The answers of the server.

use std::convert::Infallible;

use bytes::Bytes;
use http::{Response, StatusCode};
use http_body_util::{BodyExt as _, Full, combinators::UnsyncBoxBody};
use serde_json::{Value, json};

pub(crate) type Answer = Response<UnsyncBoxBody<Bytes, Infallible>>;

/// The code and the reason of a request that fails.
#[derive(Clone, Copy, Debug)]
pub(super) struct Failure(pub(super) StatusCode, pub(super) &'static str);

impl Failure {
    pub(super) const NOT_FOUND: Self = Self(StatusCode::NOT_FOUND, "NotFound");
    pub(super) const CONFLICT: Self = Self(StatusCode::CONFLICT, "Conflict");
    pub(super) const INVALID: Self = Self(StatusCode::UNPROCESSABLE_ENTITY, "Invalid");

    /// Returns the answer. `name` is that of the object, if the failure concerns one.
    pub(super) fn answer(self, name: Option<&str>) -> Answer {
        let Self(status, reason) = self;
        let body = json!({
            "kind": "Status", "apiVersion": "v1", "status": "Failure",
            "code": status.as_u16(), "reason": reason, "message": reason,
            "details": name.map(|name| json!({ "name": name })),
        });
        respond_text(status, body.to_string())
    }
}

pub(super) fn success() -> Value {
    json!({ "kind": "Status", "apiVersion": "v1", "status": "Success" })
}

pub(super) fn respond_text(status: StatusCode, body: String) -> Answer {
    respond(status, Full::new(Bytes::from(body)).boxed_unsync())
}

pub(super) fn respond(status: StatusCode, body: UnsyncBoxBody<Bytes, Infallible>) -> Answer {
    let mut answer = Response::new(body);
    *answer.status_mut() = status;
    answer
}

/// Returns the text of an object, or of its metadata.
pub(super) fn encode(object: &Value, metadata_only: bool) -> String {
    if !metadata_only {
        return object.to_string();
    }
    let metadata = &object["metadata"];
    format!(
        r#"{{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/v1","metadata":{metadata}}}"#
    )
}
