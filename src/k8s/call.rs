//! Calls to the API server. Each call has a time limit and fails with a [`CallError`].
//!
//! ```text
//! let node = call("read", "Node a", nodes.get("a")).await?;                 // at most CALL_TIMEOUT
//! let deletion = call("delete", "Node a", delete(&nodes, "a", &with_uid(uid))).await?;
//! ```
//!
//! Decide by the predicates of [`CallError`], such as [`CallError::is_conflict`], and never by its
//! message. A controller that can have hundreds of calls at once sends them through [`CallSlots`].

use std::{
    error::Error,
    fmt::{Debug, Display},
    io, iter,
    sync::Arc,
    time::Duration,
};

use http::{HeaderValue, header::ACCEPT};
use http_body_util::LengthLimitError;
use kube::{
    Api, Resource, ResourceExt,
    api::{DeleteParams, Patch, PatchParams, Preconditions},
    core::{Request, Status},
};
use serde::{Serialize, de::DeserializeOwned};
use tokio::{
    sync::{Semaphore, SemaphorePermit},
    time::timeout,
};

use super::not_found::NotFound;
use crate::base::text::{error_chain, one_line};

/// The time limit of a call. The API server's own limit is 60 s.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(20);
/// The time without data after which the client of a command ends a request.
pub(super) const MAX_SILENCE: Duration = Duration::from_secs(30);
/// The inflated bytes after which the client of a command ends a request. The largest object needs
/// a third of them.
pub(super) const MAX_ANSWER: usize = 32 << 20;

/// Sends a request and waits for the answer, at most [`CALL_TIMEOUT`].
///
/// `verb` and `object` are for the error message: "failed to {verb} {object}".
pub(crate) async fn call<T>(
    verb: &'static str,
    object: impl Display,
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, CallError> {
    call_within(CALL_TIMEOUT, verb, object, request).await
}

/// Like [`call`], with another time limit.
pub(crate) async fn call_within<T>(
    limit: Duration,
    verb: &'static str,
    object: impl Display,
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, CallError> {
    match timeout(limit, request).await {
        Ok(answer) => answer.map_err(|error| CallError::new(verb, object, error)),
        Err(_) => Err(CallError::timed_out(verb, object, limit)),
    }
}

/// Like [`call`], for the client of a command. The answer can take any time, because the link can
/// be slow. The client ends the request after [`MAX_SILENCE`] or [`MAX_ANSWER`].
pub(super) async fn call_while_data_arrives<T>(
    verb: &'static str,
    object: impl Display,
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, CallError> {
    request.await.map_err(|error| {
        let mut kinds = causes(&error).filter_map(|it| it.downcast_ref().map(io::Error::kind));
        let is_silent = kinds.any(|kind| kind == io::ErrorKind::TimedOut);
        drop(kinds);
        let mut error = CallError::new(verb, object, error);
        if is_silent {
            "no data has arrived in time".clone_into(&mut error.message);
            error.limit = Some(ReachedLimit::Time);
        }
        error
    })
}

fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    iter::successors(Some(error), |&it| it.source())
}

/// Limits the time of several calls together, such as the pages of a list.
pub(crate) async fn limit_time<T>(
    limit: Duration,
    verb: &'static str,
    object: impl Display,
    calls: impl Future<Output = Result<T, CallError>>,
) -> Result<T, CallError> {
    let answer = timeout(limit, calls).await;
    answer.unwrap_or_else(|_| Err(CallError::timed_out(verb, object, limit)))
}

/// Limits how many calls run at the same time. Each call needs a connection, here and at the API
/// server.
///
/// Clones share the limit.
#[derive(Clone, Debug)]
pub(crate) struct CallSlots(Arc<Semaphore>);

impl Default for CallSlots {
    /// Returns 16 slots. They are enough to keep an API server busy, because a write takes
    /// milliseconds.
    fn default() -> Self {
        Self::new(16)
    }
}

impl CallSlots {
    /// Allows at most `slots` calls at the same time.
    pub(crate) fn new(slots: usize) -> Self {
        Self(Arc::new(Semaphore::new(slots)))
    }

    /// Like [`call`]. The time limit begins when the call has a slot.
    pub(crate) async fn call<T>(
        &self,
        verb: &'static str,
        object: impl Display,
        request: impl Future<Output = Result<T, kube::Error>>,
    ) -> Result<T, CallError> {
        let _slot = self.acquire().await;
        call(verb, object, request).await
    }

    /// Waits for a slot, for several calls in a row such as the pages of a list. Dropping the
    /// result frees the slot.
    pub(crate) async fn acquire(&self) -> Option<SemaphorePermit<'_>> {
        // Fails only if the semaphore is closed, which nobody does.
        self.0.acquire().await.ok()
    }
}

/// A call that failed.
#[derive(Clone, Debug, thiserror::Error)]
#[error("failed to {verb} {object}: {message}")]
pub(crate) struct CallError {
    verb: &'static str,
    object: String,
    message: String,
    /// The answer of the API server, if there is one.
    status: Option<Box<Status>>,
    limit: Option<ReachedLimit>,
}

/// The limit of the caller that has ended a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReachedLimit {
    Time,
    Size,
}

impl CallError {
    /// Creates the error from the error of a request.
    pub(crate) fn new(verb: &'static str, object: impl Display, error: kube::Error) -> Self {
        match error {
            kube::Error::Api(status) => Self::denied(verb, object, status),
            other => Self {
                verb,
                object: object.to_string(),
                message: error_chain(&other),
                status: None,
                limit: causes(&other)
                    .any(<dyn Error>::is::<LengthLimitError>)
                    .then_some(ReachedLimit::Size),
            },
        }
    }

    fn timed_out(verb: &'static str, object: impl Display, limit: Duration) -> Self {
        Self {
            verb,
            object: object.to_string(),
            message: format!("no answer within {limit:?}"),
            status: None,
            limit: Some(ReachedLimit::Time),
        }
    }

    /// Creates the error from an error response of the API server.
    pub(crate) fn denied(verb: &'static str, object: impl Display, status: Box<Status>) -> Self {
        Self {
            verb,
            object: object.to_string(),
            message: message_of(&status),
            status: Some(status),
            limit: None,
        }
    }

    /// Creates the error for an object that has changed since the caller read it.
    pub(crate) fn conflict(verb: &'static str, object: impl Display) -> Self {
        let status = Status::failure("the object has changed since it was read", "Conflict");
        Self::denied(verb, object, Box::new(status.with_code(409)))
    }

    /// The cause on one line, without verb and object.
    pub(crate) fn message(&self) -> &str {
        &self.message
    }

    /// The answer of the API server. `None` if it did not answer.
    pub(crate) fn status(&self) -> Option<&Status> {
        self.status.as_deref()
    }

    /// The object does not exist. This is false if the API server does not know the kind, see
    /// [`Self::is_unknown_kind`].
    pub(crate) fn is_not_found(&self) -> bool {
        self.has_status(|status| NotFound::of(status) == Some(NotFound::Object))
    }

    /// The API server does not know the kind, for example because its CRD is not installed.
    pub(crate) fn is_unknown_kind(&self) -> bool {
        self.has_status(|status| NotFound::of(status) == Some(NotFound::Kind))
    }

    /// The object exists already, or it is not the version or the uid that the caller read.
    pub(crate) fn is_conflict(&self) -> bool {
        self.has_status(|status| status.code == 409 || is_failed_test(status))
    }

    /// An object of that name exists.
    pub(crate) fn is_already_exists(&self) -> bool {
        self.has_status(Status::is_already_exists)
    }

    /// The ServiceAccount lacks a right, or something denies the request.
    pub(crate) fn is_forbidden(&self) -> bool {
        self.has_status(|status| status.code == 403 && !is_namespace_terminating(status))
    }

    /// The API server does not accept the content of the object.
    pub(crate) fn is_invalid(&self) -> bool {
        self.has_status(|status| status.code == 422)
    }

    /// A list or a watch asked for a version that the API server no longer has.
    pub(crate) fn is_expired(&self) -> bool {
        self.has_status(|status| status.code == 410)
    }

    /// The cluster has changed since the caller read it. The watches show the change, and the next
    /// reconcile succeeds.
    pub(crate) fn is_outdated(&self) -> bool {
        self.is_not_found() || self.is_conflict() || self.has_status(is_namespace_terminating)
    }

    /// The API server may have written the object although the call failed.
    pub(crate) fn is_result_unknown(&self) -> bool {
        self.status.as_ref().is_none_or(|status| status.code >= 500)
    }

    /// The time limit of the caller or of the API server has ended the call.
    pub(crate) fn is_timeout(&self) -> bool {
        self.limit == Some(ReachedLimit::Time) || self.has_status(|status| status.code == 504)
    }

    /// The answer has more bytes than the client accepts.
    pub(super) fn is_too_large(&self) -> bool {
        self.limit == Some(ReachedLimit::Size)
    }

    /// The API server has not answered, so the next call will probably fail too.
    pub(crate) fn is_unanswered(&self) -> bool {
        self.status.is_none()
    }

    fn has_status(&self, condition: impl FnOnce(&Status) -> bool) -> bool {
        self.status.as_deref().is_some_and(condition)
    }
}

/// Turns a missing object into `None`.
///
/// # Errors
/// Every other error, including an unknown kind.
pub(crate) fn found<T>(result: Result<T, CallError>) -> Result<Option<T>, CallError> {
    match result {
        Ok(answer) => Ok(Some(answer)),
        Err(error) if error.is_not_found() => Ok(None),
        Err(error) => Err(error),
    }
}

/// Returns the parameters that delete only the object with this uid, and not another one with the
/// same name.
pub(crate) fn with_uid(uid: &str) -> DeleteParams {
    DeleteParams::default().preconditions(Preconditions {
        uid: Some(uid.to_owned()),
        resource_version: None,
    })
}

/// The state of an object after the request to delete it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Deletion {
    /// The object does not exist. Record this in its cache, because the watch can show the deletion
    /// much later.
    Finished,
    /// A finalizer keeps the object.
    Delayed,
}

/// Returns the request that deletes an object of a kind without a grace period. A missing object is
/// no error, but an unknown kind is one.
pub(crate) async fn delete<K>(
    api: &Api<K>,
    name: &str,
    params: &DeleteParams,
) -> Result<Deletion, kube::Error>
where
    K: Resource + Clone + Debug + DeserializeOwned,
{
    let object = match api.delete(name, params).await {
        Err(kube::Error::Api(status)) if NotFound::of(&status) == Some(NotFound::Object) => None,
        answer => answer?.left(),
    };
    // The API server returns some objects even if they do not exist any more.
    Ok(match object {
        Some(object) if !object.finalizers().is_empty() => Deletion::Delayed,
        _ => Deletion::Finished,
    })
}

/// Returns the request that patches an object. The answer is the JSON text of the object, for
/// `Cache::record_written_text`.
///
/// Use this for objects that nodes or untrusted users write, because a decoded object can need a
/// hundred times the memory of its text.
pub(crate) async fn patch_as_text<K: Resource + Clone>(
    api: &Api<K>,
    name: &str,
    params: &PatchParams,
    patch: &Patch<impl Serialize>,
) -> Result<String, kube::Error> {
    let request = Request::new(api.resource_url())
        .patch(name, params, patch)
        .map_err(kube::Error::BuildRequest)?;
    api.clone().into_client().request_text(request).await
}

/// The part of an object that the API server returns after a write.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Returned {
    Object,
    Metadata,
}

/// Like [`patch_as_text`], but for the subresource `status`.
pub(crate) async fn patch_status_as_text<K: Resource + Clone>(
    api: &Api<K>,
    name: &str,
    params: &PatchParams,
    patch: &Patch<impl Serialize>,
    returned: Returned,
) -> Result<String, kube::Error> {
    let mut request = Request::new(api.resource_url())
        .patch_subresource("status", name, params, patch)
        .map_err(kube::Error::BuildRequest)?;
    if returned == Returned::Metadata {
        let metadata = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";
        let headers = request.headers_mut();
        headers.insert(ACCEPT, HeaderValue::from_static(metadata));
    }
    api.clone().into_client().request_text(request).await
}

/// A `test` of a JSON patch failed.
fn is_failed_test(status: &Status) -> bool {
    status.is_invalid() && status.message.contains("the server rejected our request")
}

fn is_namespace_terminating(status: &Status) -> bool {
    let causes = status.details.iter().flat_map(|details| &details.causes);
    causes
        .into_iter()
        .any(|cause| cause.reason == "NamespaceTerminating")
}

/// Returns the message of a status, and appends the causes that it lacks. The causes of a denied
/// eviction name the disruption budget.
fn message_of(status: &Status) -> String {
    let mut message = status.message.clone();
    for cause in status.details.iter().flat_map(|details| &details.causes) {
        if !message.contains(&cause.message) {
            message.extend([" ", &cause.message]);
        }
    }
    one_line(&message)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures::future::join_all;
    use serde_json::{Value, json};
    use tokio::time::{Instant, sleep};

    use super::*;

    async fn answered(status: Value) -> CallError {
        let status: Status = serde_json::from_value(status).unwrap();
        let answer = async { Err::<(), _>(kube::Error::Api(Box::new(status))) };
        call("evict", "Pod ns/a", answer).await.unwrap_err()
    }

    #[tokio::test]
    async fn an_unreachable_server_is_reported_with_the_reason() {
        // Fails only if another test was first.
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let mut config = kube::Config::new("http://127.0.0.1:1".parse().unwrap());
        config.default_retry = false;
        let client = kube::Client::try_from(config).unwrap();
        let answer = call("read", "the version", client.apiserver_version()).await;
        let message = answer.unwrap_err().to_string();
        let reason = std::io::Error::from_raw_os_error(111).to_string();
        assert!(message.ends_with(&reason), "{message}");
        assert_eq!(message.matches("client error (Connect)").count(), 1);
    }

    #[tokio::test]
    async fn an_error_names_the_verb_the_object_and_the_answer() {
        let error = answered(json!({
            "code": 429, "reason": "TooManyRequests", "message": "Cannot evict pod\nas it would violate the budget.",
            "details": {"causes": [{"reason": "DisruptionBudget", "message": "The budget web needs 3 healthy pods"}]},
        }))
        .await;
        assert_eq!(
            error.to_string(),
            "failed to evict Pod ns/a: Cannot evict pod as it would violate the budget. \
             The budget web needs 3 healthy pods"
        );
        assert!(!error.is_result_unknown() && !error.is_outdated());
    }

    #[tokio::test]
    async fn errors_have_predicates_for_callers() {
        type Predicate = fn(&CallError) -> bool;
        let all: [(&str, Predicate); 8] = [
            ("not found", CallError::is_not_found),
            ("unknown kind", CallError::is_unknown_kind),
            ("conflict", CallError::is_conflict),
            ("already exists", CallError::is_already_exists),
            ("forbidden", CallError::is_forbidden),
            ("expired", CallError::is_expired),
            ("outdated", CallError::is_outdated),
            ("may have written", CallError::is_result_unknown),
        ];
        let terminating = json!({"causes": [{"reason": "NamespaceTerminating", "message": "x"}]});
        let rejected = "the server rejected our request due to an error in our request";
        for (status, expected) in [
            (
                json!({"code": 404, "reason": "NotFound", "details": {"name": "a"}}),
                &["not found", "outdated"][..],
            ),
            (
                json!({"code": 404, "reason": "NotFound"}),
                &["unknown kind"],
            ),
            (
                json!({"code": 404, "reason": "Failed to parse error data"}),
                &["unknown kind"],
            ),
            (
                json!({"code": 409, "reason": "Conflict"}),
                &["conflict", "outdated"],
            ),
            (
                json!({"code": 409, "reason": "AlreadyExists"}),
                &["conflict", "already exists", "outdated"],
            ),
            (
                json!({"code": 422, "reason": "Invalid", "message": rejected}),
                &["conflict", "outdated"],
            ),
            (
                json!({"code": 422, "reason": "Invalid", "message": "spec.a is missing"}),
                &[],
            ),
            (json!({"code": 403, "reason": "Forbidden"}), &["forbidden"]),
            (
                json!({"code": 403, "reason": "Forbidden", "details": terminating}),
                &["outdated"],
            ),
            (json!({"code": 410, "reason": "Expired"}), &["expired"]),
            (
                json!({"code": 500, "reason": "InternalError"}),
                &["may have written"],
            ),
        ] {
            let error = answered(status.clone()).await;
            let holding: Vec<&str> = all
                .iter()
                .filter(|(_, predicate)| predicate(&error))
                .map(|(name, _)| *name)
                .collect();
            assert_eq!(holding, expected, "{status}");
        }
        assert!(CallError::conflict("read", "Node a").is_conflict());
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_without_an_answer_ends() {
        let error = call("apply", "Node a", std::future::pending::<Result<(), _>>());
        let error = error.await.unwrap_err();
        assert_eq!(
            error.to_string(),
            "failed to apply Node a: no answer within 20s"
        );
        assert!(error.is_result_unknown());
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_for_a_slot_does_not_count_as_call_time() {
        let slots = CallSlots::new(2);
        let running = AtomicUsize::new(0);
        let most = AtomicUsize::new(0);
        let slow = || async {
            most.fetch_max(
                running.fetch_add(1, Ordering::Relaxed) + 1,
                Ordering::Relaxed,
            );
            sleep(CALL_TIMEOUT / 2).await;
            running.fetch_sub(1, Ordering::Relaxed);
            Ok(())
        };
        let began = Instant::now();
        let calls = (0..10).map(|number| slots.call("read", number, slow()));
        for answer in join_all(calls).await {
            answer.unwrap();
        }
        assert_eq!(most.load(Ordering::Relaxed), 2);
        assert!(began.elapsed() > CALL_TIMEOUT * 2);
    }
}
