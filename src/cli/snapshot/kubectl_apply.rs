//! Computes the object that a client-side `kubectl apply` stores.

use serde_json::{Value, json};

use super::{client::ConnectedCluster, input::Document};
use crate::{base::text::quote, cli::output::print_to_stderr, rules::validate::ResourceKind};

/// The annotation in which `kubectl apply` stores the last file.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Merges the object of a file into the stored one. A stored field stays, unless the last applied file had it and this one does not.
pub(super) fn merge(stored: &Value, file: &Value) -> Value {
    let last = stored["metadata"]["annotations"][LAST_APPLIED].as_str();
    let mut last: Value = serde_json::from_str(last.unwrap_or_default()).unwrap_or_default();
    let mut file = file.clone();
    // kubectl adds its annotation to each file, so it never removes the annotations as a whole.
    for object in [&mut last, &mut file] {
        if object["metadata"].is_object() && object["metadata"]["annotations"].is_null() {
            object["metadata"]["annotations"] = json!({});
        }
    }
    let mut merged = stored.clone();
    remove_dropped(&mut merged, &last, &file);
    json_patch::merge(&mut merged, &file);
    merged
}

fn remove_dropped(stored: &mut Value, last: &Value, file: &Value) {
    let (Value::Object(stored), Value::Object(last), Value::Object(file)) = (stored, last, file)
    else {
        return;
    };
    stored.retain(|key, _| file.contains_key(key) || !last.contains_key(key));
    for (key, stored) in stored {
        if let (Some(last), Some(file)) = (last.get(key), file.get(key)) {
            remove_dropped(stored, last, file);
        }
    }
}

/// Warns if kubectl would put a custom resource into another namespace than the commands assume.
pub(crate) fn warn_about_namespace(cluster: &ConnectedCluster, documents: &[Document]) {
    let of_context = cluster.client.default_namespace();
    let without_namespace = documents.iter().find(|Document { object, .. }| {
        object["kind"]
            .as_str()
            .and_then(ResourceKind::parse)
            .is_some()
            && object["metadata"]["namespace"]
                .as_str()
                .is_none_or(str::is_empty)
    });
    if let Some(document) = without_namespace.filter(|_| of_context != cluster.namespace) {
        print_to_stderr(format_args!(
            "warning: {} has an object without metadata.namespace. This result is for `kubectl apply -n {}`. Without -n, kubectl uses {}",
            quote(&document.source),
            cluster.namespace,
            quote(of_context)
        ));
    }
}
