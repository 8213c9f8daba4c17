//! The stored fields that a file lacks and `kubectl apply` keeps. Other tools can remove them.

use std::{collections::BTreeMap, fmt};

use kube::api::ObjectMeta;
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::{operator_webhook::OperatorWebhook, resource_check::with_defaults, schema::Schema};
use crate::{
    api::{API_VERSION, GROUP, annotations::PAUSED},
    base::object::ObjectTexts as _,
    cli::{
        input::cluster::{part::NODE_KINDS, pause_owners::PauseOwners},
        preview::state::ClusterState,
    },
};

/// A field of a spec, or an annotation of the operator.
pub(crate) struct KeptField {
    kind: &'static str,
    name: String,
    /// The keys that lead to the field.
    pub(crate) path: Vec<String>,
    /// The value after the removal, which is null for a field without a default.
    default: Value,
}

impl fmt::Display for KeptField {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.path[..] {
            [first, _, key] if first == "metadata" => write!(f, "the annotation {key}")?,
            path => f.write_str(&path.join("."))?,
        }
        write!(f, " of {} {}", self.kind, self.name)?;
        // A dump can lack the field managers, which show who has set the pause.
        if self.path.last().is_some_and(|key| key == PAUSED) {
            f.write_str(" (only a pause of kubectl sriov is safe from Helm and Flux)")?;
        }
        Ok(())
    }
}

/// Returns the fields that the state has kept after the apply of a file, unless they have their
/// defaults.
pub(super) fn find(state: &ClusterState, file: &Value, webhook: OperatorWebhook) -> Vec<KeptField> {
    let kind = NODE_KINDS
        .into_iter()
        .find(|it| file["kind"] == it.as_str());
    let is_own = file["metadata"]["namespace"] == state.namespace;
    let Some((kind, stored)) = kind.zip(state.stored(file)).filter(|_| is_own) else {
        return Vec::new();
    };
    let mut alone = if webhook.is_on {
        with_defaults(file, Some(stored))
    } else {
        file.clone()
    };
    Schema::of(kind).complete(&mut alone);
    let mut found = Vec::new();
    compare(&["spec"], &stored["spec"], &alone["spec"], &mut found);
    let annotations = stored["metadata"]["annotations"].as_object();
    let metadata = ObjectMeta::deserialize(&stored["metadata"]).unwrap_or_default();
    for (key, value) in annotations.into_iter().flatten() {
        if key.starts_with(GROUP) && !(key == PAUSED && PauseOwners::of(&metadata).is_of_plugin()) {
            let given = &alone["metadata"]["annotations"][key];
            compare(&["metadata", "annotations", key], value, given, &mut found);
        }
    }
    // No tool can replace an object by a file that lacks required fields.
    if found.is_empty() || !Schema::of(kind).errors(&alone).is_empty() {
        return Vec::new();
    }
    let name = file.name();
    let field = |(path, default)| KeptField {
        kind: kind.as_str(),
        name: name.to_owned(),
        path,
        default,
    };
    found.into_iter().map(field).collect()
}

/// Adds the path of each stored value that the file alone would not give, with the value of the
/// file.
fn compare(path: &[&str], stored: &Value, alone: &Value, found: &mut Vec<(Vec<String>, Value)>) {
    match stored {
        _ if stored == alone => {}
        // A missing boolean of a spec means false, but a feature gate can have another default.
        Value::Bool(false) if path.len() == 2 => {}
        Value::Object(fields) if alone.is_object() || path.len() == 1 => {
            for (key, value) in fields {
                compare(&[path, &[key.as_str()]].concat(), value, &alone[key], found);
            }
        }
        _ => found.push((
            path.iter().map(|&it| it.to_owned()).collect(),
            alone.clone(),
        )),
    }
}

/// Returns the objects of these fields after their removal.
pub(crate) fn remove(state: &ClusterState, fields: &[&KeptField]) -> Vec<Value> {
    let mut objects = BTreeMap::new();
    for KeptField {
        kind,
        name,
        path,
        default,
    } in fields
    {
        let metadata = json!({"namespace": state.namespace, "name": name});
        let reference = json!({"apiVersion": API_VERSION, "kind": kind, "metadata": metadata});
        if let Some(stored) = state.stored(&reference) {
            let object = objects
                .entry((kind, name))
                .or_insert_with(|| stored.clone());
            let patch = path
                .iter()
                .rfold(default.clone(), |value, key| json!({key: value}));
            json_patch::merge(object, &patch);
        }
    }
    objects.into_values().collect()
}
