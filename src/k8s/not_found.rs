//! Reads an answer with the code 404, which means that an object or its whole kind is missing.
//!
//! | Missing | Answer |
//! | --- | --- |
//! | an object, or the namespace of a new object | a `Status` with `details.name` |
//! | a version of a built-in group | a `Status` with empty `details` |
//! | a CRD, until Kubernetes 1.37 | the plain text `404 page not found` |
//! | a CRD, from Kubernetes 1.38 | a `Status` without `details` |
//!
//! No answer names a missing kind, so the client takes that name from the request.

use std::task::{Context, Poll};

use bytes::Bytes;
use futures::{FutureExt as _, future::BoxFuture};
use http::{Request, Response, StatusCode, header::CONTENT_LENGTH};
use http_body::Body;
use http_body_util::{BodyExt as _, Either, Full};
use kube::core::Status;
use tower::{BoxError, Service};

/// The API group of NetworkAttachmentDefinitions.
const MULTUS_GROUP: &str = "k8s.cni.cncf.io";

/// The thing that the API server has not found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NotFound {
    Object,
    Kind,
}

impl NotFound {
    /// Returns `None` for an answer with another code than 404.
    pub(super) fn of(status: &Status) -> Option<Self> {
        match &status.details {
            _ if status.code != 404 => None,
            Some(details) if !details.name.is_empty() => Some(Self::Object),
            _ => Some(Self::Kind),
        }
    }
}

/// Returns the message for a kind that the API server does not know.
pub(crate) fn describe_missing_kind(group: &str, version: &str, plural: &str) -> String {
    let is_built_in = !group.contains('.') || group.ends_with(".k8s.io");
    if is_built_in {
        format!("the API server does not serve version {version} of {plural}")
    } else if group == MULTUS_GROUP {
        format!("the CRD {plural}.{group} is not installed. Install Multus")
    } else {
        format!("the CRD {plural}.{group} is not installed")
    }
}

/// Returns that message for the path of a request, unless the path names no kind of a group.
fn describe_path(path: &str) -> Option<String> {
    let parts: Vec<&str> = path.strip_prefix("/apis/")?.split('/').collect();
    match parts[..] {
        [group, version, "namespaces", _, plural, ..] | [group, version, plural, ..] => {
            Some(describe_missing_kind(group, version, plural))
        }
        _ => None,
    }
}

/// The layer of a client that writes the name of a missing kind into the answer, so that the error
/// of each call has that name.
pub(super) struct NameMissingKind<S>(pub(super) S);

impl<S, Sent, Received> Service<Request<Sent>> for NameMissingKind<S>
where
    S: Service<Request<Sent>, Response = Response<Received>, Error = BoxError>,
    S::Future: Send + 'static,
    Received: Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Response = Response<Either<Received, Full<Bytes>>>;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<Self::Response, BoxError>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, request: Request<Sent>) -> Self::Future {
        let uri = request.uri().clone();
        let response = self.0.call(request);
        async move {
            let response = response.await?;
            if response.status() == StatusCode::NOT_FOUND
                && let Some(message) = describe_path(uri.path())
            {
                let (mut head, body) = response.into_parts();
                let body = body.collect().await.map_err(Into::into)?.to_bytes();
                let body = Full::new(name_kind(body, &message)?);
                head.headers.remove(CONTENT_LENGTH);
                return Ok(Response::from_parts(head, Either::Right(body)));
            }
            Ok(response.map(Either::Left))
        }
        .boxed()
    }
}

/// Replaces the body of a 404 by a `Status` with this message, unless only an object is missing.
fn name_kind(body: Bytes, message: &str) -> serde_json::Result<Bytes> {
    let status = serde_json::from_slice::<Status>(&body);
    if status.is_ok_and(|status| NotFound::of(&status) == Some(NotFound::Object)) {
        return Ok(body);
    }
    serde_json::to_vec(&Status::failure(message, "NotFound").with_code(404)).map(Bytes::from)
}

#[cfg(test)]
mod tests {
    use kube::{Client, api::DeleteParams};

    use super::*;
    use crate::k8s::{
        apply::Kind,
        call::{Deletion, call, delete, found},
    };

    const MISSING_OBJECT: &str = r#"{"kind": "Status", "code": 404, "reason": "NotFound",
        "message": "a is gone", "details": {"name": "a"}}"#;
    const MISSING_KIND: [&str; 4] = [
        "404 page not found\n",
        r#"{"kind": "Status", "code": 404, "reason": "NotFound", "message": "404 page not found"}"#,
        r#"{"kind": "Status", "code": 404, "reason": "NotFound", "details": {}}"#,
        "<html>the page of a proxy</html>",
    ];

    /// Returns a client without the layer and one with it. Each request gets a 404 with this body.
    fn clients(body: &'static str) -> [Client; 2] {
        let server = tower::service_fn(move |_: Request<kube::client::Body>| {
            let response = Response::builder().status(404).body(Full::from(body));
            std::future::ready(response.map_err(BoxError::from))
        });
        [
            Client::new(server, "default"),
            Client::new(NameMissingKind(server), "default"),
        ]
    }

    #[tokio::test]
    async fn a_missing_object_is_no_error() {
        for client in clients(MISSING_OBJECT) {
            let api = Kind::NETWORK_ATTACHMENT_DEFINITION.api(&client, "team");
            let error = call("read", "a", api.get("a")).await.unwrap_err();
            assert_eq!(error.message(), "a is gone");
            assert!(error.is_outdated() && !error.is_unknown_kind());
            assert_eq!(found::<()>(Err(error)).unwrap(), None);
            let deleted = delete(&api, "a", &DeleteParams::default()).await;
            assert_eq!(deleted.unwrap(), Deletion::Finished);
        }
    }

    #[tokio::test]
    async fn no_form_of_a_missing_kind_counts_as_a_missing_object() {
        for client in MISSING_KIND.into_iter().flat_map(clients) {
            let api = Kind::NETWORK_ATTACHMENT_DEFINITION.api(&client, "team");
            let read = found(call("read", "a", api.get("a")).await);
            let deleted = call("delete", "a", delete(&api, "a", &DeleteParams::default())).await;
            for error in [read.unwrap_err(), deleted.unwrap_err()] {
                assert!(error.is_unknown_kind() && !error.is_outdated(), "{error:?}");
            }
        }
    }

    #[tokio::test]
    async fn the_error_names_the_missing_kind() {
        for (path, expected) in [
            (
                "/apis/k8s.cni.cncf.io/v1/namespaces/a/network-attachment-definitions?limit=1",
                "the CRD network-attachment-definitions.k8s.cni.cncf.io is not installed. \
                 Install Multus",
            ),
            (
                "/apis/example.com/v1/things/namespaces/status",
                "the CRD things.example.com is not installed",
            ),
            (
                "/apis/resource.k8s.io/v1/deviceclasses",
                "the API server does not serve version v1 of deviceclasses",
            ),
        ] {
            for [_, client] in MISSING_KIND.map(clients) {
                let request = Request::get(path).body(Vec::new()).unwrap();
                let answer = call("read", "a", client.request_text(request)).await;
                assert_eq!(answer.unwrap_err().message(), expected);
            }
        }
    }
}
