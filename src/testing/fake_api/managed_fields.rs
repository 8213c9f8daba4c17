//! Computes which field manager owns which fields, and the result of a server-side apply.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

/// Separates the names in the path of a field. The names are those of `fieldsV1`, such as `f:spec`.
const SEPARATOR: char = '\n';
const CONDITIONS: &str = "\nf:status\nf:conditions";

/// The values that field managers own, by path. A list is one value, except for the conditions.
pub(super) type Fields<'a> = BTreeMap<String, &'a Value>;

/// Identifies an entry of `managedFields`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct FieldManager<'a> {
    pub(super) name: &'a str,
    pub(super) operation: &'a str,
    pub(super) subresource: &'a str,
}

struct ManagedEntry<'a> {
    manager: FieldManager<'a>,
    time: &'a str,
    owned: BTreeSet<String>,
}

/// Returns the fields that a write of this subresource can change.
pub(super) fn fields<'a>(object: &'a Value, subresource: &str) -> Fields<'a> {
    let mut found = Fields::new();
    for (name, member) in object.as_object().into_iter().flatten() {
        match name.as_str() {
            "apiVersion" | "kind" => {}
            name if (name == "status") != (subresource == "status") => {}
            "metadata" => {
                for name in ["labels", "annotations", "ownerReferences", "finalizers"] {
                    collect(&member[name], format!("\nf:metadata\nf:{name}"), &mut found);
                }
            }
            name => collect(member, format!("\nf:{name}"), &mut found),
        }
    }
    found
}

fn collect<'a>(value: &'a Value, path: String, found: &mut Fields<'a>) {
    match value {
        Value::Null => {}
        Value::Object(members) => {
            for (name, member) in members {
                collect(member, format!("{path}\nf:{name}"), found);
            }
        }
        Value::Array(conditions) if path == CONDITIONS => {
            found.extend(conditions.iter().map(|it| (condition_path(it), it)));
        }
        _ => drop(found.insert(path, value)),
    }
}

fn condition_path(condition: &Value) -> String {
    format!("{CONDITIONS}\nk:{{\"type\":{}}}", condition["type"])
}

fn is_condition(path: &str) -> bool {
    let parents = path.rsplit_once(SEPARATOR);
    parents.is_some_and(|(parents, _)| parents == CONDITIONS)
}

fn entries(object: &Value) -> Vec<ManagedEntry<'_>> {
    fn collect(tree: &Value, path: String, found: &mut BTreeSet<String>) {
        match tree.as_object() {
            Some(members) if !members.is_empty() && !is_condition(&path) => {
                for (name, member) in members {
                    collect(member, format!("{path}\n{name}"), found);
                }
            }
            _ => drop(found.insert(path)),
        }
    }
    let entries = object["metadata"]["managedFields"].as_array();
    let entries = entries.into_iter().flatten().map(|entry| {
        let text = |field: &str| entry[field].as_str().unwrap_or_default();
        let mut owned = BTreeSet::new();
        collect(&entry["fieldsV1"], String::new(), &mut owned);
        ManagedEntry {
            manager: FieldManager {
                name: text("manager"),
                operation: text("operation"),
                subresource: text("subresource"),
            },
            time: text("time"),
            owned,
        }
    });
    entries.collect()
}

/// Returns the object after a server-side apply. Returns `None` if the apply is not forced, and
/// another manager owns a field with another value.
pub(super) fn apply(
    live: &Value,
    applied: &Fields<'_>,
    manager: FieldManager<'_>,
    is_forced: bool,
) -> Option<Value> {
    let (own, others): (Vec<_>, Vec<_>) = entries(live)
        .into_iter()
        .partition(|entry| entry.manager == manager);
    let is_of_others = |path: &String| others.iter().any(|entry| entry.owned.contains(path));
    let current = fields(live, manager.subresource);
    let is_contested = |(path, value)| is_of_others(path) && current.get(path) != Some(value);
    if !is_forced && applied.iter().any(is_contested) {
        return None;
    }
    let mut object = live.clone();
    for path in own.iter().flat_map(|entry| &entry.owned) {
        if !is_of_others(path) && !applied.contains_key(path) {
            set(&mut object, path, None);
        }
    }
    for (path, value) in applied {
        set(&mut object, path, Some(value));
    }
    Some(object)
}

/// Sets or removes one field.
fn set(object: &mut Value, path: &str, value: Option<&Value>) {
    let (parents, last) = path.rsplit_once(SEPARATOR).unwrap();
    let names = parents.split(SEPARATOR).skip(1);
    let parent = names.fold(object, |at, name| &mut at[&name[2..]]);
    if parents == CONDITIONS {
        let mut conditions = parent.as_array().cloned().unwrap_or_default();
        let index = conditions.iter().position(|it| condition_path(it) == path);
        let place = index.map_or(conditions.len()..conditions.len(), |at| at..at + 1);
        conditions.splice(place, value.cloned());
        *parent = conditions.into();
    } else if let Some(value) = value {
        parent[&last[2..]] = value.clone();
    } else if let Some(members) = parent.as_object_mut() {
        members.remove(&last[2..]);
    }
}

/// Returns `managedFields` after a write. `applied` has the fields of an apply.
pub(super) fn record(
    before: &Value,
    after: &Value,
    manager: FieldManager<'_>,
    applied: Option<&Fields<'_>>,
    now: &str,
) -> Value {
    let old = fields(before, manager.subresource);
    let new = fields(after, manager.subresource);
    let paths = old.keys().chain(new.keys());
    let changed: BTreeSet<&String> = paths.filter(|it| old.get(*it) != new.get(*it)).collect();
    let mut entries = entries(before);
    if entries.iter().all(|entry| entry.manager != manager) {
        entries.push(ManagedEntry {
            manager,
            time: now,
            owned: BTreeSet::new(),
        });
    }
    for entry in &mut entries {
        entry.owned.retain(|path| !changed.contains(path));
        if entry.manager != manager {
            continue;
        }
        // An update that only removes fields keeps its time.
        let is_written = |path: &&&String| applied.is_some() || new.contains_key(**path);
        for path in changed.iter().filter(is_written) {
            entry.owned.insert((*path).clone());
            entry.time = now;
        }
        if let Some(applied) = applied {
            entry.owned = applied.keys().cloned().collect();
        }
    }
    let entries = entries.iter().filter(|entry| !entry.owned.is_empty());
    entries.map(ManagedEntry::encode).collect()
}

impl ManagedEntry<'_> {
    fn encode(&self) -> Value {
        let mut entry = json!({
            "manager": self.manager.name, "operation": self.manager.operation,
            "time": self.time, "fieldsType": "FieldsV1",
        });
        if !self.manager.subresource.is_empty() {
            entry["subresource"] = self.manager.subresource.into();
        }
        for path in &self.owned {
            let names = path.split(SEPARATOR).skip(1);
            let field = names.fold(&mut entry["fieldsV1"], |at, name| &mut at[name]);
            // The operator finds the owner of a condition by its status.
            *field = if is_condition(path) {
                json!({ "f:status": {} })
            } else {
                json!({})
            };
        }
        entry
    }
}
