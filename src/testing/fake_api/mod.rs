//! A small API server in this process, for tests. It has what the controllers and the commands use:
//!
//! - lists in pages and watches, both with selectors
//! - optimistic writes, patches, server-side apply, the subresource `status`, finalizers and
//!   evictions
//! - errors on request
//!
//! It has no schemas, defaults or admission, and it keeps a watch open beyond its timeout.
//! `tests/cluster/fake_api.rs` compares its answers with those of the real API server.

mod answer;
mod managed_fields;
mod request;
mod selector;
mod state;
mod watcher;
mod writes;

use std::sync::Arc;

use futures::{FutureExt as _, channel::mpsc};
use http::{Method, Request, StatusCode, request::Parts};
use http_body_util::BodyExt as _;
use kube::client::Body;
use parking_lot::Mutex;
use serde_json::Value;

pub(crate) use self::{answer::Answer, watcher::ObjectChange};
use self::{
    answer::{Failure, encode, respond_text},
    request::{ApiRequest, ObjectPath},
    state::ServerState,
};
use super::time;

/// Handle to the server. Clones are the same server.
#[derive(Clone, Default)]
pub(crate) struct FakeApi(Arc<Mutex<ServerState>>);

/// Writes objects as one field manager, without a client. A write of an object that does not exist
/// has no effect.
pub(crate) struct FakeWriter<'a> {
    api: &'a FakeApi,
    manager: &'a str,
}

impl FakeApi {
    pub(crate) fn client(&self) -> kube::Client {
        let api = self.clone();
        let service = tower::service_fn(move |request| api.clone().serve(request).boxed());
        kube::Client::new(service, "default")
    }

    /// Answers one request.
    pub(crate) async fn serve(self, request: Request<Body>) -> kube::Result<Answer> {
        let (parts, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        let answer = self.answer(&parts, &body);
        let delay = self.0.lock().delay;
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
        match answer {
            Some(answer) => Ok(answer),
            None => std::future::pending().await,
        }
    }

    pub(crate) fn writer<'a>(&'a self, manager: &'a str) -> FakeWriter<'a> {
        FakeWriter { api: self, manager }
    }

    /// Stores an object under `collection` as it is, and the watches show it. Returns its version.
    pub(crate) fn put(&self, collection: &str, object: Value) -> u64 {
        let path = ObjectPath::new(collection, "").of_member(&object);
        let mut state = self.0.lock();
        state.commit(&path, object, "");
        state.version
    }

    /// Stores an object under `collection` as a write of this field manager would.
    pub(crate) fn put_as(&self, manager: &str, collection: &str, object: Value) {
        let mut request = self.writer(manager).request(collection, "");
        request.path = request.path.of_member(&object);
        let mut state = self.0.lock();
        let live = state.get(&request.path).unwrap_or_default();
        state.update(&request, &live, object, None);
    }

    /// Removes an object at once, also if it has a finalizer.
    pub(crate) fn delete(&self, collection: &str, name: &str) {
        let (path, mut state) = (ObjectPath::new(collection, name), self.0.lock());
        if state.get(&path).is_some() {
            state.commit(&path, Value::Null, "");
        }
    }

    pub(crate) fn get(&self, collection: &str, name: &str) -> Option<Value> {
        self.read(collection, name).map(Arc::unwrap_or_clone)
    }

    /// Returns an object without a copy.
    pub(crate) fn read(&self, collection: &str, name: &str) -> Option<Arc<Value>> {
        self.0.lock().get(&ObjectPath::new(collection, name))
    }

    pub(crate) fn list(&self, collection: &str) -> Vec<Arc<Value>> {
        let (path, state) = (ObjectPath::new(collection, ""), self.0.lock());
        state.members(&path).map(|(_, it)| Arc::clone(it)).collect()
    }

    /// Returns all changes from now on.
    pub(crate) fn observe(&self) -> mpsc::UnboundedReceiver<ObjectChange> {
        let (sender, changes) = mpsc::unbounded();
        self.0.lock().observers.push(sender);
        changes
    }

    /// Sends a bookmark to each watch. The real API server does this once a minute.
    pub(crate) fn send_bookmarks(&self) {
        let state = self.0.lock();
        for watcher in &state.watchers {
            watcher.send_bookmark(state.version);
        }
    }

    /// Changes objects while no watch runs. The watches cannot continue afterwards, because their
    /// version has expired.
    pub(crate) fn compact(&self, change: impl FnOnce(&Self)) {
        let watchers = std::mem::take(&mut self.0.lock().watchers);
        change(self);
        let mut state = self.0.lock();
        state.compacted = state.version;
        drop(state);
        drop(watchers);
    }

    /// Ends all watches as a restarted server would.
    pub(crate) fn end_watches(&self) {
        self.0.lock().watchers.clear();
    }

    /// The kinds whose path contains `part` are unknown, or known again.
    pub(crate) fn set_unknown(&self, part: &str, unknown: bool) {
        let mut state = self.0.lock();
        state.unknown.retain(|known| known != part);
        if unknown {
            state.unknown.push(part.to_owned());
        }
    }

    /// Requests whose method and path contain `part` fail with `status`, until it is None.
    pub(crate) fn fail(&self, part: &'static str, status: Option<StatusCode>) {
        let mut state = self.0.lock();
        match status {
            Some(status) => state.failing.insert(part, status),
            None => state.failing.remove(part),
        };
    }

    /// While this is true, the server answers no requests, and watches send no events.
    pub(crate) fn set_silent(&self, silent: bool) {
        self.0.lock().silent = silent;
    }

    /// The server answers a request this time after it has finished the request.
    pub(crate) fn set_delay(&self, delay: std::time::Duration) {
        self.0.lock().delay = delay;
    }

    /// Returns the method and the path of each request that contains `part`.
    pub(crate) fn requests(&self, part: &str) -> Vec<String> {
        let state = self.0.lock();
        let matching = state.requests.iter().filter(|line| line.contains(part));
        matching.cloned().collect()
    }

    fn answer(&self, parts: &Parts, body: &[u8]) -> Option<Answer> {
        let mut state = self.0.lock();
        let line = format!("{} {}", parts.method, parts.uri);
        state.requests.push(line.clone());
        if state.silent {
            return None;
        }
        if state.unknown.iter().any(|part| line.contains(part)) {
            return Some(Failure::NOT_FOUND.answer(None));
        }
        let failing = state.failing.iter().find(|(part, _)| line.contains(**part));
        if let Some((_, status)) = failing {
            return Some(Failure(*status, "Injected").answer(None));
        }
        if parts.uri.path() == "/apis" {
            return Some(state.list_groups());
        }
        let mut request = ApiRequest::parse(parts);
        let body: Value = str::from_utf8(body).unwrap().parse().unwrap_or_default();
        let is_apply = request.content_type.starts_with("application/apply");
        let is_new = parts.method == Method::POST || is_apply && state.get(&request.path).is_none();
        let object = match parts.method {
            Method::GET if request.option("watch") == "true" => return Some(state.watch(&request)),
            Method::GET if request.path.name.is_empty() => return Some(state.list(&request)),
            Method::GET => state.get(&request.path).ok_or(Failure::NOT_FOUND),
            Method::POST if request.subresource == "eviction" => state.evict(&request, &body),
            Method::POST => state.create(&mut request, body),
            Method::PUT => state.replace(&request, body),
            Method::PATCH if is_apply => state.apply(&request, &body),
            Method::PATCH => state.patch(&request, &body),
            Method::DELETE => state.delete(&request, &body),
            _ => Err(Failure(StatusCode::METHOD_NOT_ALLOWED, "MethodNotAllowed")),
        };
        let status = if is_new {
            StatusCode::CREATED
        } else {
            StatusCode::OK
        };
        Some(match object {
            Ok(object) => respond_text(status, encode(&object, request.metadata_only)),
            Err(failure) => failure.answer(Some(&request.path.name)),
        })
    }
}

impl FakeWriter<'_> {
    /// Creates an object, unless it exists.
    pub(crate) fn create(&self, collection: &str, object: Value) {
        let mut request = self.request(collection, "");
        self.api.0.lock().create(&mut request, object).ok();
    }

    pub(crate) fn merge(&self, collection: &str, name: &str, patch: &Value) {
        let request = self.request(collection, name);
        self.api.0.lock().patch(&request, patch).ok();
    }

    pub(crate) fn merge_status(&self, collection: &str, name: &str, status: Value) {
        let mut request = self.request(collection, name);
        request.subresource = "status".into();
        let patch = Value::from_iter([("status", status)]);
        self.api.0.lock().patch(&request, &patch).ok();
    }

    /// Applies the status with force.
    pub(crate) fn apply_status(&self, collection: &str, name: &str, status: Value) {
        let mut request = self.request(collection, name);
        request.subresource = "status".into();
        request.query.insert("force".into(), "true".into());
        let mut state = self.api.0.lock();
        let live = state.get(&request.path).unwrap_or_default();
        let mut config = Value::from_iter([("status", status)]);
        for field in ["apiVersion", "kind"] {
            config[field] = live[field].clone();
        }
        state.apply(&request, &config).ok();
    }

    /// Deletes an object. Without `grace_seconds`, a pod gets its own grace period.
    pub(crate) fn delete(&self, collection: &str, name: &str, grace_seconds: Option<u64>) {
        let options = Value::from_iter([("gracePeriodSeconds", grace_seconds)]);
        let request = self.request(collection, name);
        self.api.0.lock().delete(&request, &options).ok();
    }

    fn request(&self, collection: &str, name: &str) -> ApiRequest {
        ApiRequest {
            path: ObjectPath::new(collection, name),
            manager: self.manager.to_owned(),
            ..ApiRequest::default()
        }
    }
}
