//! The watches of clients.

use std::sync::Arc;

use bytes::Bytes;
use futures::channel::mpsc;
use serde_json::{Value, json};

use super::{answer::encode, request::ObjectPath, selector::Selector};

/// A write that has changed an object.
#[derive(Clone)]
pub(crate) struct ObjectChange {
    pub(crate) version: u64,
    pub(crate) manager: String,
    pub(crate) path: ObjectPath,
    /// Null if the write has created the object.
    pub(crate) before: Arc<Value>,
    /// Null if the write has deleted the object.
    pub(crate) after: Arc<Value>,
}

pub(super) struct Watcher {
    pub(super) selector: Selector,
    pub(super) metadata_only: bool,
    pub(super) events: mpsc::UnboundedSender<Bytes>,
}

impl Watcher {
    /// Sends an event if the watch selects the object.
    ///
    /// An object with the field `endsWatches` ends the watch, like an object that the API server
    /// cannot encode.
    pub(super) fn send_change(&self, change: &ObjectChange) {
        let shows =
            |object: &Value| !object.is_null() && self.selector.is_match(&change.path, object);
        match (shows(&change.before), shows(&change.after)) {
            (false, false) => {}
            (false, true) => self.send("ADDED", &change.after),
            (true, true) => self.send("MODIFIED", &change.after),
            (true, false) => {
                let mut last = Value::clone(&change.before);
                last["metadata"]["resourceVersion"] = change.version.to_string().into();
                self.send("DELETED", &last);
            }
        }
    }

    pub(super) fn send_bookmark(&self, version: u64) {
        let metadata = format!(r#"{{"resourceVersion":"{version}"}}"#);
        let object = format!(r#"{{"kind":"Bookmark","apiVersion":"v1","metadata":{metadata}}}"#);
        self.send_line("BOOKMARK", &object);
    }

    pub(super) fn send_expiry(&self) {
        let status =
            json!({ "kind": "Status", "code": 410, "reason": "Expired", "message": "too old" });
        self.send_line("ERROR", &status.to_string());
    }

    fn send(&self, kind: &str, object: &Value) {
        if object["endsWatches"] == true {
            self.events.close_channel();
        }
        self.send_line(kind, &encode(object, self.metadata_only));
    }

    /// Sends one event as the server writes it: the type comes first.
    fn send_line(&self, kind: &str, object: &str) {
        let line = format!("{{\"type\":\"{kind}\",\"object\":{object}}}\n");
        // This fails only if the watch has ended.
        self.events.unbounded_send(line.into()).ok();
    }
}
