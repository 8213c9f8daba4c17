//! Computes the object that `kubectl apply` stores.

use serde_json::{Value, json};

use super::{
    metadata,
    server_side::{self, DEFAULT_MANAGER, LAST_APPLIED, last_applied},
};
use crate::{
    base::{field_error::FieldError, object::ObjectTexts as _, text::quote},
    cli::{
        input::{
            cluster::ConnectedCluster,
            files::{Document, workload::set_default_namespace},
        },
        output::print_warning,
    },
    rules::validate::ResourceKind,
};

/// The uid of an object that is not in the cluster yet.
const NEW_UID: &str = "(set by the API server)";

/// The flags of `kubectl apply` that change its result.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct ApplyArgs {
    /// Predict `kubectl apply --server-side`. The default is a client-side apply.
    #[arg(long)]
    pub(super) server_side: bool,
    /// With --server-side, also change the fields of other field managers.
    #[arg(long, requires = "server_side")]
    force_conflicts: bool,
    /// With --server-side, the field manager that applies the files, such as helm. The default is
    /// kubectl.
    #[arg(long, value_name = "NAME", requires = "server_side")]
    field_manager: Option<String>,
}

impl ApplyArgs {
    /// Returns a custom resource after its file is applied, and the reasons why the apply fails
    /// before admission.
    pub(super) fn apply(&self, stored: Option<&Value>, file: &Value) -> (Value, Vec<FieldError>) {
        let mut errors = stored.map_or_else(Vec::new, |stored| outdated_fields(stored, file));
        let given = &file["metadata"];
        let is_empty = |text: &Value| text.is_null() || text == "";
        if is_empty(&given["name"]) && !is_empty(&given["generateName"]) {
            errors.push(metadata::missing_name());
        }
        let mut object = if self.server_side {
            let manager = self.field_manager.as_deref().unwrap_or(DEFAULT_MANAGER);
            server_side::merge(stored, file, manager, self.force_conflicts, &mut errors)
        } else {
            merge(stored.unwrap_or(&Value::Null), file)
        };
        if let Some(Value::Object(metadata)) = object.get_mut("metadata")
            && metadata
                .get("uid")
                .is_none_or(|uid| uid.is_string() || uid.is_null())
        {
            let uid = stored.and_then(|stored| stored["metadata"].get("uid"));
            metadata.insert(
                "uid".to_owned(),
                uid.cloned().unwrap_or_else(|| NEW_UID.into()),
            );
        }
        (object, errors)
    }
}

/// Returns an error for each field that ties a file to another version of the object. The output of
/// `kubectl get` has these fields.
fn outdated_fields(stored: &Value, file: &Value) -> Vec<FieldError> {
    let outdated = ["resourceVersion", "uid"].into_iter().filter_map(|field| {
        let given = Some(file.metadata(field)).filter(|it| !it.is_empty())?;
        let stored = stored["metadata"][field]
            .as_str()
            .filter(|it| *it != given)?;
        let detail = format!(
            "the stored object has {}; remove the field from the file",
            quote(stored)
        );
        Some(FieldError::invalid(
            format!("metadata.{field}"),
            given,
            detail,
        ))
    });
    outdated.collect()
}

/// Merges like a client-side apply. A stored field stays, unless the last applied file had it and
/// this one does not.
fn merge(stored: &Value, file: &Value) -> Value {
    let mut last = last_applied(stored);
    let mut file = file.clone();
    // kubectl adds its annotation to each file, so it never removes the annotations as a whole.
    for object in [&mut last, &mut file] {
        if object["metadata"].is_object() && object["metadata"]["annotations"].is_null() {
            object["metadata"]["annotations"] = json!({});
        }
    }
    if let Some(Value::Object(annotations)) = file.pointer_mut("/metadata/annotations") {
        annotations.remove(LAST_APPLIED);
    }
    let text = format!("{file}\n");
    let mut merged = stored.clone();
    remove_dropped(&mut merged, &last, &mut file);
    json_patch::merge(&mut merged, &file);
    if let Some(Value::Object(annotations)) = merged.pointer_mut("/metadata/annotations") {
        annotations.insert(LAST_APPLIED.to_owned(), text.into());
    }
    merged
}

/// Removes the stored fields that only the last file has. Also removes each null that the last file
/// had too, because kubectl sends it once.
fn remove_dropped(stored: &mut Value, last: &Value, file: &mut Value) {
    let (Value::Object(stored), Value::Object(last), Value::Object(file)) = (stored, last, file)
    else {
        return;
    };
    stored.retain(|key, _| file.contains_key(key) || !last.contains_key(key));
    file.retain(|key, value| !(value.is_null() && last.get(key).is_some_and(Value::is_null)));
    for (key, stored) in stored {
        if let (Some(last), Some(file)) = (last.get(key), file.get_mut(key)) {
            remove_dropped(stored, last, file);
        }
    }
}

/// Gives pods and workloads the namespace of the context, as kubectl does. Returns the indexes of
/// the documents that had none.
pub(crate) fn use_context(cluster: &ConnectedCluster, documents: &mut [Document]) -> Vec<usize> {
    warn_about_namespace(cluster, documents);
    set_default_namespace(documents, cluster.client.default_namespace())
}

/// Warns if kubectl would put a custom resource into another namespace than the commands assume.
fn warn_about_namespace(cluster: &ConnectedCluster, documents: &[Document]) {
    let of_context = cluster.client.default_namespace();
    let without_namespace = documents.iter().find(|Document { object, .. }| {
        object["kind"]
            .as_str()
            .and_then(ResourceKind::parse)
            .is_some()
            && object.namespace().is_empty()
    });
    if let Some(document) = without_namespace
        && of_context != cluster.namespace
    {
        print_warning(format_args!(
            "{} has an object without metadata.namespace. This result is for `kubectl apply -n \
             {}`. Without -n, kubectl uses {}",
            quote(&document.source),
            cluster.namespace,
            quote(of_context)
        ));
    }
}
