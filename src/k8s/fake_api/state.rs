//! The stored objects: lists, watches, reads and writes.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use futures::{StreamExt as _, channel::mpsc};
use http::StatusCode;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::Frame;
use serde_json::{Value, json};

use super::{
    answer::{Answer, failure, respond, respond_json},
    managed_fields::{Fields, apply, fields, managers},
    watcher::{Watcher, event_line, has_name, requested_part, selected_name},
};

/// The objects of the server, and the errors that a test has requested.
#[derive(Default)]
pub(super) struct ServerState {
    pub(super) version: u64,
    /// Path of the collection, path of the object below it.
    pub(super) objects: BTreeMap<(String, String), Value>,
    history: Vec<(u64, String, &'static str, Value)>,
    pub(super) watchers: Vec<Watcher>,
    /// A watch cannot start from an earlier version.
    pub(super) compacted: u64,
    pub(super) unknown: Vec<String>,
    pub(super) failing: HashMap<&'static str, StatusCode>,
    pub(super) silent: bool,
    pub(super) delay: std::time::Duration,
    pub(super) requests: Vec<String>,
}

impl ServerState {
    pub(super) fn put(&mut self, collection: &str, mut object: Value) -> u64 {
        self.version += 1;
        object["metadata"]["resourceVersion"] = json!(self.version.to_string());
        let namespace = object["metadata"]["namespace"].as_str().unwrap_or_default();
        let name = object["metadata"]["name"].as_str().unwrap_or_default();
        let key = if namespace.is_empty() || collection.contains("/namespaces/") {
            name.to_owned()
        } else {
            format!("{namespace}/{name}")
        };
        let key = (collection.to_owned(), key);
        let kind = if self.objects.insert(key, object.clone()).is_some() {
            "MODIFIED"
        } else {
            "ADDED"
        };
        self.send_event(collection, kind, object);
        self.version
    }

    pub(super) fn delete(&mut self, collection: &str, name: &str) {
        let key = (collection.to_owned(), name.to_owned());
        let Some(mut object) = self.objects.remove(&key) else {
            return;
        };
        self.version += 1;
        object["metadata"]["resourceVersion"] = json!(self.version.to_string());
        self.send_event(collection, "DELETED", object);
    }

    fn send_event(&mut self, collection: &str, kind: &'static str, object: Value) {
        if !self.silent {
            self.watchers
                .retain(|watcher| watcher.send_event(collection, kind, &object).is_ok());
        }
        self.history
            .push((self.version, collection.to_owned(), kind, object));
    }

    pub(super) fn list(
        &self,
        path: &str,
        query: &HashMap<String, String>,
        metadata_only: bool,
    ) -> Answer {
        let limit = query.get("limit").and_then(|text| text.parse().ok());
        let limit: usize = limit.unwrap_or(usize::MAX);
        let start: usize = query
            .get("continue")
            .and_then(|text| text.parse().ok())
            .unwrap_or(0);
        let name = selected_name(query);
        let all: Vec<&Value> = self
            .objects
            .iter()
            .filter(|((collection, _), object)| collection == path && has_name(object, name))
            .map(|(_, object)| object)
            .collect();
        let end = all.len().min(start.saturating_add(limit));
        let page = all.get(start..end).unwrap_or_default();
        let items: Vec<Value> = page
            .iter()
            .map(|object| requested_part(object, metadata_only))
            .collect();
        let mut metadata = json!({ "resourceVersion": self.version.to_string() });
        if end < all.len() {
            metadata["continue"] = json!(end.to_string());
        }
        let list =
            json!({ "kind": "List", "apiVersion": "v1", "metadata": metadata, "items": items });
        respond_json(StatusCode::OK, &list)
    }

    pub(super) fn watch(
        &mut self,
        path: &str,
        query: &HashMap<String, String>,
        metadata_only: bool,
    ) -> Answer {
        let from = query.get("resourceVersion");
        let from: u64 = from.and_then(|text| text.parse().ok()).unwrap_or(0);
        let (events, receiver) = mpsc::unbounded();
        if from < self.compacted {
            let status =
                json!({ "kind": "Status", "code": 410, "reason": "Expired", "message": "too old" });
            events.unbounded_send(event_line("ERROR", &status)).ok();
        } else {
            let watcher = Watcher {
                collection: path.to_owned(),
                name: selected_name(query).map(str::to_owned),
                metadata_only,
                events,
            };
            for (version, collection, kind, object) in &self.history {
                if *version > from {
                    let _ = watcher.send_event(collection, kind, object);
                }
            }
            self.watchers.push(watcher);
        }
        let frames = receiver.map(|bytes| Ok(Frame::data(bytes)));
        respond(StatusCode::OK, StreamBody::new(frames).boxed_unsync())
    }

    pub(super) fn read(&self, path: &str, metadata_only: bool) -> Answer {
        let found = self
            .objects
            .iter()
            .find(|((collection, name), _)| object_path(collection, name) == path);
        match found {
            Some((_, object)) => {
                respond_json(StatusCode::OK, &requested_part(object, metadata_only))
            }
            None => failure(StatusCode::NOT_FOUND, "NotFound"),
        }
    }

    pub(super) fn create(&mut self, path: &str, body: &[u8]) -> Answer {
        let mut object: Value = serde_json::from_slice(body).unwrap();
        let name = object["metadata"]["name"].as_str().unwrap().to_owned();
        object["metadata"]["uid"] = json!(format!("uid-{}", self.version + 1));
        let key = (path.to_owned(), name);
        if self.objects.contains_key(&key) {
            return failure(StatusCode::CONFLICT, "AlreadyExists");
        }
        self.put(path, object);
        respond_json(StatusCode::CREATED, &self.objects[&key])
    }

    pub(super) fn replace(&mut self, path: &str, body: &[u8]) -> Answer {
        let object: Value = serde_json::from_slice(body).unwrap();
        let (collection, name) = path.rsplit_once('/').unwrap();
        let key = (collection.to_owned(), name.to_owned());
        let Some(stored) = self.objects.get(&key) else {
            return failure(StatusCode::NOT_FOUND, "NotFound");
        };
        if stored["metadata"]["resourceVersion"] != object["metadata"]["resourceVersion"] {
            return failure(StatusCode::CONFLICT, "Conflict");
        }
        self.put(collection, object);
        respond_json(StatusCode::OK, &self.objects[&key])
    }

    /// A merge patch or an apply.
    pub(super) fn patch(
        &mut self,
        path: &str,
        query: &HashMap<String, String>,
        is_apply: bool,
        body: &[u8],
    ) -> Answer {
        let patch: Value = serde_json::from_slice(body).unwrap();
        let (collection, name) = path.rsplit_once('/').unwrap();
        let key = (collection.to_owned(), name.to_owned());
        let live = self.objects.get(&key).cloned();
        if live.is_none() && !is_apply {
            return failure(StatusCode::NOT_FOUND, "NotFound");
        }
        let live = live.unwrap_or_default();
        let is_guarded = ["uid", "resourceVersion"].into_iter().any(|field| {
            let wanted = &patch["metadata"][field];
            !wanted.is_null() && *wanted != live["metadata"][field]
        });
        if is_guarded {
            return failure(StatusCode::CONFLICT, "Conflict");
        }
        let manager = query.get("fieldManager").map(String::as_str);
        let manager = manager.unwrap_or_default();
        let applied = is_apply.then(|| fields(&patch));
        let object = if let Some(applied) = &applied {
            let is_forced = query.get("force").is_some_and(|force| force == "true");
            match apply(&live, &patch, applied, manager, is_forced) {
                Some(object) => object,
                None => return failure(StatusCode::CONFLICT, "Conflict"),
            }
        } else {
            let mut object = live.clone();
            json_patch::merge(&mut object, &patch);
            object
        };
        // The rules of Secrets.
        let is_changed = |field: &str| !live[field].is_null() && live[field] != object[field];
        if is_changed("type") || (live["immutable"] == true && is_changed("data")) {
            return failure(StatusCode::UNPROCESSABLE_ENTITY, "Invalid");
        }
        self.store(collection, &live, object, manager, applied.as_ref());
        respond_json(StatusCode::OK, &self.objects[&key])
    }

    pub(super) fn remove(&mut self, path: &str, body: &[u8]) -> Answer {
        let options: Value = serde_json::from_slice(body).unwrap_or_default();
        let (collection, name) = path.rsplit_once('/').unwrap();
        let key = (collection.to_owned(), name.to_owned());
        let Some(live) = self.objects.get(&key) else {
            return failure(StatusCode::NOT_FOUND, "NotFound");
        };
        let uid = &options["preconditions"]["uid"];
        if !uid.is_null() && *uid != live["metadata"]["uid"] {
            return failure(StatusCode::CONFLICT, "Conflict");
        }
        self.delete(collection, name);
        let status = json!({ "kind": "Status", "apiVersion": "v1", "status": "Success" });
        respond_json(StatusCode::OK, &status)
    }

    /// Stores the result of a write, and which fields the manager owns from now on. `applied` are the fields of an apply.
    pub(super) fn store(
        &mut self,
        collection: &str,
        before: &Value,
        mut object: Value,
        manager: &str,
        applied: Option<&Fields>,
    ) -> u64 {
        let (old, new) = (fields(before), fields(&object));
        let paths = old.keys().chain(new.keys());
        let changed: BTreeSet<&Vec<String>> = paths
            .filter(|path| old.get(*path) != new.get(*path))
            .collect();
        let operation = if applied.is_some() { "Apply" } else { "Update" };
        let mut managers = managers(before);
        for owned in managers.values_mut() {
            owned.retain(|path| !changed.contains(path));
        }
        let own = managers.entry((manager.to_owned(), operation.to_owned()));
        let own = own.or_default();
        if let Some(applied) = applied {
            *own = applied.keys().cloned().collect();
        } else {
            let written = changed.into_iter().filter(|path| new.contains_key(*path));
            own.extend(written.cloned());
        }
        let entries = managers.iter().filter(|(_, owned)| !owned.is_empty());
        let entries = entries.map(|((manager, operation), owned)| {
            let mut tree = json!({});
            for path in owned {
                let leaf = path.iter().fold(&mut tree, |at, name| &mut at[format!("f:{name}")]);
                *leaf = json!({});
            }
            json!({ "manager": manager, "operation": operation, "fieldsType": "FieldsV1", "fieldsV1": tree })
        });
        object["metadata"]["managedFields"] = entries.collect();
        if object["metadata"]["uid"].is_null() {
            object["metadata"]["uid"] = json!(format!("uid-{}", self.version + 1));
        }
        self.put(collection, object)
    }
}

/// The path of one object of a collection, which for a cluster-wide list of namespaced objects is not below it.
fn object_path(collection: &str, name: &str) -> String {
    match (name.split_once('/'), collection.rsplit_once('/')) {
        (Some((namespace, name)), Some((group, plural))) => {
            format!("{group}/namespaces/{namespace}/{plural}/{name}")
        }
        _ => format!("{collection}/{name}"),
    }
}
