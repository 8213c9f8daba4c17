//! Computes which field manager owns which fields, and the result of a server-side apply.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

/// The values that field managers own, by path. A list is one value.
pub(super) type Fields = BTreeMap<Vec<String>, Value>;

pub(super) fn fields(object: &Value) -> Fields {
    fn collect(value: &Value, path: &mut Vec<String>, found: &mut Fields) {
        let Some(members) = value.as_object() else {
            found.insert(path.clone(), value.clone());
            return;
        };
        for (name, member) in members {
            path.push(name.clone());
            collect(member, path, found);
            path.pop();
        }
    }
    let mut fields = Fields::new();
    collect(object, &mut Vec::new(), &mut fields);
    let owned = ["labels", "annotations", "ownerReferences", "finalizers"];
    fields.retain(|path, _| match path.as_slice() {
        [first, second, ..] if first == "metadata" => owned.contains(&second.as_str()),
        [first, ..] => !["apiVersion", "kind", "status"].contains(&first.as_str()),
        [] => false,
    });
    fields
}

/// The paths that each manager owns by each operation.
pub(super) fn managers(object: &Value) -> BTreeMap<(String, String), BTreeSet<Vec<String>>> {
    fn collect(tree: &Value, path: &mut Vec<String>, found: &mut BTreeSet<Vec<String>>) {
        let members = tree.as_object().into_iter().flatten();
        let mut is_leaf = true;
        for (name, member) in members {
            is_leaf = false;
            path.push(name.trim_start_matches("f:").to_owned());
            collect(member, path, found);
            path.pop();
        }
        if is_leaf {
            found.insert(path.clone());
        }
    }
    let entries = object["metadata"]["managedFields"].as_array();
    let entries = entries.into_iter().flatten().map(|entry| {
        let mut owned = BTreeSet::new();
        collect(&entry["fieldsV1"], &mut Vec::new(), &mut owned);
        let text = |field: &str| entry[field].as_str().unwrap_or_default().to_owned();
        ((text("manager"), text("operation")), owned)
    });
    entries.collect()
}

/// The object after a server-side apply. None if the apply is not forced and another manager owns a field with another value.
pub(super) fn apply(
    live: &Value,
    config: &Value,
    applied: &Fields,
    manager: &str,
    is_forced: bool,
) -> Option<Value> {
    let mut managers = managers(live);
    let own = managers.remove(&(manager.to_owned(), "Apply".to_owned()));
    let is_of_others = |path: &Vec<String>| managers.values().any(|owned| owned.contains(path));
    let current = fields(live);
    let mut wanted = applied.iter();
    if !is_forced
        && wanted.any(|(path, value)| is_of_others(path) && current.get(path) != Some(value))
    {
        return None;
    }
    let mut merge = json!({});
    let dropped = own.iter().flatten().filter(|path| !is_of_others(path));
    let values = dropped.map(|path| (path, &Value::Null)).chain(applied);
    for (path, value) in values {
        *path
            .iter()
            .fold(&mut merge, |at, name| &mut at[name.as_str()]) = value.clone();
    }
    let mut object = live.clone();
    if object.is_null() {
        object = json!({ "apiVersion": config["apiVersion"], "kind": config["kind"] });
        for field in ["name", "namespace"] {
            object["metadata"][field] = config["metadata"][field].clone();
        }
    }
    json_patch::merge(&mut object, &merge);
    // The API server omits empty maps.
    if let Some(metadata) = object["metadata"].as_object_mut() {
        metadata.retain(|_, value| value.as_object().is_none_or(|members| !members.is_empty()));
    }
    Some(object)
}
