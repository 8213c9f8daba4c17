//! The stored objects, and the requests that read them.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::{StreamExt as _, channel::mpsc};
use http::StatusCode;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::Frame;
use serde_json::{Value, json};

use super::{
    answer::{Answer, encode, respond, respond_text},
    request::{ApiRequest, ObjectPath},
    selector::Selector,
    watcher::{ObjectChange, Watcher},
};

/// The objects of the server, and the errors that a test has requested.
#[derive(Default)]
pub(super) struct ServerState {
    pub(super) version: u64,
    objects: BTreeMap<ObjectPath, Arc<Value>>,
    history: Vec<ObjectChange>,
    pub(super) watchers: Vec<Watcher>,
    pub(super) observers: Vec<mpsc::UnboundedSender<ObjectChange>>,
    /// A watch cannot start from an earlier version.
    pub(super) compacted: u64,
    pub(super) unknown: Vec<String>,
    pub(super) failing: BTreeMap<&'static str, StatusCode>,
    pub(super) silent: bool,
    pub(super) delay: Duration,
    pub(super) requests: Vec<String>,
}

impl ServerState {
    pub(super) fn get(&self, path: &ObjectPath) -> Option<Arc<Value>> {
        self.objects.get(path).cloned()
    }

    pub(super) fn members<'a>(
        &'a self,
        collection: &'a ObjectPath,
    ) -> impl Iterator<Item = (&'a ObjectPath, &'a Arc<Value>)> {
        let from_first = self.objects.range(collection..);
        from_first.take_while(|(path, _)| collection.contains(path))
    }

    /// Stores the next version of an object, and sends it to the watches. Null deletes the object.
    pub(super) fn commit(
        &mut self,
        path: &ObjectPath,
        mut object: Value,
        manager: &str,
    ) -> Arc<Value> {
        self.version += 1;
        if !object.is_null() {
            object["metadata"]["resourceVersion"] = self.version.to_string().into();
        }
        let after = Arc::new(object);
        let before = if after.is_null() {
            self.objects.remove(path)
        } else {
            self.objects.insert(path.clone(), Arc::clone(&after))
        };
        let change = ObjectChange {
            version: self.version,
            manager: manager.to_owned(),
            path: path.clone(),
            before: before.unwrap_or_default(),
            after: Arc::clone(&after),
        };
        self.watchers.retain(|watcher| !watcher.events.is_closed());
        if !self.silent {
            for watcher in &self.watchers {
                watcher.send_change(&change);
            }
        }
        self.observers
            .retain(|observer| observer.unbounded_send(change.clone()).is_ok());
        self.history.push(change);
        after
    }

    pub(super) fn list(&self, request: &ApiRequest) -> Answer {
        let limit = request.option("limit").parse().unwrap_or(usize::MAX);
        let start: usize = request.option("continue").parse().unwrap_or(0);
        let selector = Selector::new(request);
        let mut selected = self
            .members(&request.path)
            .filter(|(path, object)| selector.is_match(path, object))
            .skip(start);
        let page = selected.by_ref().take(limit);
        let items: Vec<String> = page
            .map(|(_, object)| encode(object, request.metadata_only))
            .collect();
        let mut metadata = json!({ "resourceVersion": self.version.to_string() });
        if selected.next().is_some() {
            metadata["continue"] = (start + limit).to_string().into();
        }
        let items = items.join(",");
        let list = format!(
            r#"{{"kind":"List","apiVersion":"v1","metadata":{metadata},"items":[{items}]}}"#
        );
        respond_text(StatusCode::OK, list)
    }

    /// Lists the API groups that have an object.
    pub(super) fn list_groups(&self) -> Answer {
        let paths = self.objects.keys();
        let mut groups: Vec<Value> = paths
            .filter_map(|path| path.resource.strip_prefix("/apis/")?.split('/').next())
            .map(|name| json!({ "name": name, "versions": [] }))
            .collect();
        groups.dedup();
        respond_text(StatusCode::OK, json!({ "groups": groups }).to_string())
    }

    pub(super) fn watch(&mut self, request: &ApiRequest) -> Answer {
        let from: u64 = request.option("resourceVersion").parse().unwrap_or(0);
        let (events, receiver) = mpsc::unbounded();
        let watcher = Watcher {
            selector: Selector::new(request),
            metadata_only: request.metadata_only,
            events,
        };
        if from < self.compacted {
            watcher.send_expiry();
        } else {
            let seen = self.history.partition_point(|it| it.version <= from);
            for change in &self.history[seen..] {
                watcher.send_change(change);
            }
            self.watchers.push(watcher);
        }
        let frames = receiver.map(|bytes| Ok(Frame::data(bytes)));
        respond(StatusCode::OK, StreamBody::new(frames).boxed_unsync())
    }
}
