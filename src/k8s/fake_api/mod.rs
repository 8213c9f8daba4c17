//! A small API server in this process, for tests: collections of JSON objects with lists in pages, watches, optimistic
//! writes, field managers, and errors on request. It does nothing that a real one would not do.

mod answer;
mod managed_fields;
mod state;
mod watcher;

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use futures::FutureExt as _;
use http::{Method, Request, StatusCode};
use http_body_util::{BodyExt as _, Full};
use kube::client::Body;
use parking_lot::Mutex;
use serde_json::Value;

use self::{
    answer::{Answer, failure, respond},
    state::ServerState,
};

/// Handle to the server. Clones are the same server.
#[derive(Clone, Default)]
pub(crate) struct FakeApi(Arc<Mutex<ServerState>>);

impl FakeApi {
    pub(crate) fn client(&self) -> kube::Client {
        let api = self.clone();
        let service = tower::service_fn(move |request: Request<Body>| {
            let api = api.clone();
            async move {
                let (parts, body) = request.into_parts();
                let body = body.collect().await?.to_bytes();
                let answer = api.answer(&parts, &body);
                let delay = api.0.lock().delay;
                if !delay.is_zero() {
                    tokio::time::sleep(delay).await;
                }
                match answer {
                    Some(answer) => Ok::<_, kube::Error>(answer),
                    None => std::future::pending().await,
                }
            }
            .boxed()
        });
        kube::Client::new(service, "default")
    }

    /// Stores an object under `collection` as a write of another client would, and the watches show it.
    pub(crate) fn put(&self, collection: &str, object: Value) -> u64 {
        self.0.lock().put(collection, object)
    }

    /// Stores an object under `collection` as a write of this field manager would.
    pub(crate) fn put_as(&self, manager: &str, collection: &str, object: Value) -> u64 {
        let mut state = self.0.lock();
        let name = object["metadata"]["name"].as_str().unwrap_or_default();
        let key = (collection.to_owned(), name.to_owned());
        let before = state.objects.get(&key).cloned().unwrap_or_default();
        state.store(collection, &before, object, manager, None)
    }

    pub(crate) fn delete(&self, collection: &str, name: &str) {
        self.0.lock().delete(collection, name);
    }

    pub(crate) fn get(&self, collection: &str, name: &str) -> Option<Value> {
        let key = (collection.to_owned(), name.to_owned());
        self.0.lock().objects.get(&key).cloned()
    }

    /// Changes objects while no watch runs. The watches cannot continue afterwards, because their version has expired.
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

    fn answer(&self, request: &http::request::Parts, body: &[u8]) -> Option<Answer> {
        let mut state = self.0.lock();
        let line = format!("{} {}", request.method, request.uri);
        state.requests.push(line.clone());
        if state.silent {
            return None;
        }
        if state.unknown.iter().any(|part| line.contains(part)) {
            let text = Bytes::from_static(b"404 page not found\n");
            return Some(respond(
                StatusCode::NOT_FOUND,
                Full::new(text).boxed_unsync(),
            ));
        }
        let failing = state.failing.iter().find(|(part, _)| line.contains(**part));
        if let Some((_, status)) = failing {
            return Some(failure(*status, "Injected"));
        }
        let path = request.uri.path();
        let query: HashMap<String, String> = request
            .uri
            .query()
            .unwrap_or_default()
            .split('&')
            .filter_map(|pair| pair.split_once('='))
            .map(|(key, value)| (key.to_owned(), value.replace("%3D", "=")))
            .collect();
        let accept = request.headers.get(http::header::ACCEPT);
        let metadata_only =
            accept.is_some_and(|accept| accept.as_bytes().starts_with(b"application/json;as="));
        let collection = query.contains_key("limit") || query.contains_key("watch");
        Some(match (&request.method, collection) {
            (&Method::GET, true) if query.contains_key("watch") => {
                state.watch(path, &query, metadata_only)
            }
            (&Method::GET, true) => state.list(path, &query, metadata_only),
            (&Method::GET, false) => state.read(path, metadata_only),
            (&Method::POST, _) => state.create(path, body),
            (&Method::PUT, _) => state.replace(path, body),
            (&Method::PATCH, _) => {
                let type_ = request.headers.get(http::header::CONTENT_TYPE);
                let is_apply =
                    type_.is_some_and(|it| it.as_bytes().starts_with(b"application/apply"));
                state.patch(path, &query, is_apply, body)
            }
            (&Method::DELETE, _) => state.remove(path, body),
            _ => failure(StatusCode::METHOD_NOT_ALLOWED, "MethodNotAllowed"),
        })
    }
}
