//! The watches of clients, and the part of an object that a client asks for.

use std::collections::HashMap;

use bytes::Bytes;
use futures::channel::mpsc;
use serde_json::{Value, json};

pub(super) struct Watcher {
    pub(super) collection: String,
    pub(super) name: Option<String>,
    pub(super) metadata_only: bool,
    pub(super) events: mpsc::UnboundedSender<Bytes>,
}

impl Watcher {
    /// Sends an event if the watch selects the object. Fails if the watch has ended.
    ///
    /// An object with the field `endsWatches` ends the watch, like an object that the API server cannot encode.
    pub(super) fn send_event(
        &self,
        collection: &str,
        kind: &str,
        object: &Value,
    ) -> Result<(), mpsc::TrySendError<Bytes>> {
        if collection != self.collection || !has_name(object, self.name.as_deref()) {
            return Ok(());
        }
        if object["endsWatches"] == true {
            self.events.close_channel();
        }
        let part = requested_part(object, self.metadata_only);
        self.events.unbounded_send(event_line(kind, &part))
    }
}

pub(super) fn selected_name(query: &HashMap<String, String>) -> Option<&str> {
    query.get("fieldSelector")?.strip_prefix("metadata.name=")
}

pub(super) fn has_name(object: &Value, name: Option<&str>) -> bool {
    name.is_none_or(|name| object["metadata"]["name"] == name)
}

pub(super) fn requested_part(object: &Value, metadata_only: bool) -> Value {
    if metadata_only {
        json!({
            "kind": "PartialObjectMetadata",
            "apiVersion": "meta.k8s.io/v1",
            "metadata": object["metadata"],
        })
    } else {
        object.clone()
    }
}

/// One event as the server writes it: the type comes first.
pub(super) fn event_line(kind: &str, object: &Value) -> Bytes {
    Bytes::from(format!("{{\"type\":\"{kind}\",\"object\":{object}}}\n"))
}
