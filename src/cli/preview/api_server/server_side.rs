//! Computes the object that `kubectl apply --server-side` stores, from the owners of its fields in
//! `managedFields`.

use serde_json::{Value, json};

use super::schema::child;
use crate::{
    base::{field_error::FieldError, object::ObjectTexts as _, text::quote},
    k8s::apply::{apply_fields, union},
};

/// The annotation in which a client-side `kubectl apply` stores the last file.
pub(super) const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
/// The field manager of `kubectl apply --server-side`.
pub(super) const DEFAULT_MANAGER: &str = "kubectl";

/// Returns the file of the last client-side apply, or null.
pub(super) fn last_applied(stored: &Value) -> Value {
    let text = stored.annotation(LAST_APPLIED);
    serde_json::from_str(text.unwrap_or_default()).unwrap_or_default()
}

/// Returns the object after a field manager has applied a file. Adds the reasons why the API server
/// denies the request to `errors`.
pub(super) fn merge(
    stored: Option<&Value>,
    file: &Value,
    manager: &str,
    is_forced: bool,
    errors: &mut Vec<FieldError>,
) -> Value {
    let before = stored.unwrap_or(&Value::Null);
    let entries = before["metadata"]["managedFields"].as_array();
    if stored.is_some() && entries.is_none() {
        let detail = "--server-side needs this field of the stored object; create the dump with --show-managed-fields";
        errors.push(FieldError::required("metadata.managedFields", detail));
    }
    if file["metadata"]["managedFields"].as_array().is_some() {
        errors.push(FieldError::forbidden(
            "metadata.managedFields",
            "a server-side apply must not set it",
        ));
    }
    let is_own = |entry: &Value| entry["manager"] == manager && entry["operation"] == "Apply";
    let entries = || entries.into_iter().flatten();
    let (adopted, foreign): (Vec<&Value>, Vec<&Value>) =
        entries().partition(|entry| is_own(entry) || is_client_side(entry));
    let file = without_null_metadata(file);
    let mut after = before.clone();
    apply_fields(
        &mut after,
        &file,
        &fields_of(&adopted),
        &fields_of(&foreign),
    );

    // The API server lets kubectl change the values that a client-side apply has set.
    let last = if manager == DEFAULT_MANAGER {
        last_applied(before)
    } else {
        Value::Null
    };
    let all = fields_of(&entries().collect::<Vec<_>>());
    for entry in entries().filter(|entry| !is_forced && !is_own(entry)) {
        let owner = quote(entry["manager"].as_str().unwrap_or_default());
        let detail = format!(
            "conflict with the field manager {owner}; to change the field anyway, add --force-conflicts"
        );
        let versions = FieldVersions {
            before,
            file: &file,
            last: &last,
            owned: &all,
        };
        let mut fields = Vec::new();
        versions.find_conflicts(&entry["fieldsV1"], "", &mut fields);
        errors.extend(
            fields
                .into_iter()
                .map(|field| FieldError::forbidden(field, &detail)),
        );
    }

    // A later file can contain the same object.
    let own = json!({"manager": manager, "operation": "Apply", "fieldsV1": field_set(&file)});
    if let Some(Value::Object(metadata)) = after.get_mut("metadata") {
        let entries = foreign.into_iter().cloned().chain([own]);
        metadata.insert("managedFields".to_owned(), entries.collect());
    }
    // The annotation of a client-side apply stays, and the API server keeps it current for kubectl.
    // Invalid annotations stay invalid.
    let is_valid = matches!(
        after["metadata"]["annotations"],
        Value::Null | Value::Object(_)
    );
    if let Some(text) = before.annotation(LAST_APPLIED)
        && is_valid
    {
        let text = if manager == DEFAULT_MANAGER {
            format!("{file}\n")
        } else {
            text.to_owned()
        };
        json_patch::merge(
            &mut after,
            &json!({"metadata": {"annotations": {LAST_APPLIED: text}}}),
        );
    }
    after
}

/// Returns true for an entry of a client-side apply. kubectl moves its fields to the field manager
/// of a server-side apply.
fn is_client_side(entry: &Value) -> bool {
    let annotations = &entry["fieldsV1"]["f:metadata"]["f:annotations"];
    entry["operation"] == "Update" && annotations.get(format!("f:{LAST_APPLIED}")).is_some()
}

fn fields_of(entries: &[&Value]) -> Value {
    let mut fields = json!({});
    for entry in entries {
        union(&mut fields, entry.get("fieldsV1").cloned());
    }
    fields
}

/// Returns the fields of a value in the format of `managedFields`.
fn field_set(value: &Value) -> Value {
    let fields = value.as_object().into_iter().flatten();
    Value::Object(
        fields
            .map(|(name, value)| (format!("f:{name}"), field_set(value)))
            .collect(),
    )
}

/// Returns a file whose labels and annotations contain no null. The API server stores an empty text
/// for a missing value.
fn without_null_metadata(file: &Value) -> Value {
    let mut file = file.clone();
    if let Some(Value::Object(metadata)) = file.get_mut("metadata") {
        for field in ["labels", "annotations"] {
            match metadata.get_mut(field) {
                Some(Value::Null) => drop(metadata.remove(field)),
                Some(Value::Object(map)) => {
                    for value in map.values_mut().filter(|value| value.is_null()) {
                        *value = "".into();
                    }
                }
                _ => {}
            }
        }
    }
    file
}

/// Returns an error for each null that stays, because a server-side apply does not remove it.
/// `completed` has the defaults of the schema, and lacks the known fields that are null.
pub(super) fn null_errors(path: &str, given: &Value, completed: &Value) -> Vec<FieldError> {
    let fields = given.as_object().into_iter().flatten();
    let errors = fields.flat_map(|(name, value)| {
        let path = child(path, name);
        match completed.get(name) {
            Some(completed) => null_errors(&path, value, completed),
            None if path == "status" => Vec::new(),
            None => vec![FieldError::invalid(
                path,
                value,
                "a server-side apply needs a value; remove the field",
            )],
        }
    });
    errors.collect()
}

/// One field in the stored object, the file, the last applied file, and the fields of all managers.
#[derive(Clone, Copy)]
struct FieldVersions<'a> {
    before: &'a Value,
    file: &'a Value,
    last: &'a Value,
    owned: &'a Value,
}

impl FieldVersions<'_> {
    /// Adds the paths of the fields in `set` that the file changes.
    fn find_conflicts(self, set: &Value, path: &str, conflicts: &mut Vec<String>) {
        for (element, parts) in set.as_object().into_iter().flatten() {
            let Some((name, file)) = element
                .strip_prefix("f:")
                .and_then(|name| Some((name, self.file.get(name)?)))
            else {
                continue;
            };
            let field = Self {
                before: &self.before[name],
                file,
                last: &self.last[name],
                owned: &self.owned[element],
            };
            // `managedFields` lists no children for an atomic value, so compare it as a whole.
            let is_whole = *field.owned == json!({}) && *field.before != json!({});
            if !is_whole {
                field.find_conflicts(parts, &child(path, name), conflicts);
            } else if file != field.before && field.last != field.before && name != LAST_APPLIED {
                conflicts.push(child(path, name));
            }
        }
    }
}
