//! Sets of fields, in the format of `managedFields`. Pure.
//!
//! ```text
//! {"f:spec": {"f:replicas": {}, "f:ports": {"k:{\"port\":80}": {".": {}, "f:name": {}}}, "f:command": {}}}
//! ```
//!
//! The sets of a live object also show how the API server merges its lists: by the key of a `k:`
//! element, by value, or not at all.

use std::{borrow::Cow, collections::BTreeSet};

use serde_json::{Map, Value, json};

/// Stands for the object or the item itself, and not for one of its parts.
pub(super) const ITSELF: &str = ".";

/// Adds the fields of one set to another.
pub(crate) fn union(into: &mut Value, from: Option<Value>) {
    let Some(Value::Object(from)) = from else {
        return;
    };
    if !into.is_object() {
        *into = Value::Object(Map::new());
    }
    if let Value::Object(into) = into {
        for (key, value) in from {
            union(into.entry(key).or_insert_with(|| json!({})), Some(value));
        }
    }
}

/// Returns the path of each field in a set, such as `["f:spec", "f:replicas"]`.
pub(super) fn paths(set: &Value) -> BTreeSet<Vec<&str>> {
    let mut all = BTreeSet::new();
    for (name, parts) in set.as_object().into_iter().flatten() {
        let below = paths(parts);
        if below.is_empty() {
            all.insert(vec![name.as_str()]);
        }
        for mut path in below {
            path.insert(0, name.as_str());
            all.insert(path);
        }
    }
    all
}

/// Returns the set of the fields with these paths.
pub(super) fn from_paths(paths: &[Vec<&str>]) -> Value {
    let mut set = json!({});
    for path in paths {
        let field = path
            .iter()
            .rev()
            .fold(json!({}), |parts, name| json!({ *name: parts }));
        union(&mut set, Some(field));
    }
    set
}

/// An element of a set: one part of an object or of a list.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum FieldSetElement {
    /// A field of an object.
    Field(String),
    /// The items of a list that have these values.
    Key(Map<String, Value>),
    /// The items of a list that are equal to this value.
    Item(Value),
}

impl FieldSetElement {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (kind, value) = text.split_once(':')?;
        match kind {
            "f" => Some(Self::Field(value.to_owned())),
            "k" => serde_json::from_str(value).ok().map(Self::Key),
            "v" => serde_json::from_str(value).ok().map(Self::Item),
            _ => None,
        }
    }

    /// Returns the part of a value that this element names.
    pub(super) fn part<'a>(&self, whole: &'a Value) -> Option<&'a Value> {
        match self {
            Self::Field(name) => whole.get(name),
            _ => whole.as_array()?.iter().find(|item| self.is_key_of(item)),
        }
    }

    /// Returns the part of a value that this element names.
    pub(super) fn part_mut<'a>(&self, whole: &'a mut Value) -> Option<&'a mut Value> {
        match self {
            Self::Field(name) => whole.get_mut(name),
            _ => whole
                .as_array_mut()?
                .iter_mut()
                .find(|item| self.is_key_of(item)),
        }
    }

    /// Removes the part that this element names.
    pub(super) fn remove(&self, whole: &mut Value) {
        match (self, whole) {
            (Self::Field(name), Value::Object(fields)) => drop(fields.remove(name)),
            (_, Value::Array(items)) => items.retain(|item| !self.is_key_of(item)),
            _ => {}
        }
    }

    /// Returns whether this element stands for an item of a list.
    pub(super) fn is_key_of(&self, item: &Value) -> bool {
        match self {
            Self::Field(_) => false,
            Self::Key(key) => key
                .iter()
                .all(|(name, value)| *key_field(item, name) == *value),
            Self::Item(value) => item == value,
        }
    }
}

/// The fields that identify the items of a list that the API server merges.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum ListKey {
    Fields(Vec<String>),
    WholeItem,
}

impl ListKey {
    /// Reads the key from the set of the fields in a list. `None` if an apply replaces the whole
    /// list.
    pub(super) fn of(set: &Value) -> Option<Self> {
        let mut elements = set
            .as_object()?
            .keys()
            .filter_map(|key| FieldSetElement::parse(key));
        elements.find_map(|element| match element {
            FieldSetElement::Key(key) => Some(Self::Fields(
                key.into_iter().map(|(name, _)| name).collect(),
            )),
            FieldSetElement::Item(_) => Some(Self::WholeItem),
            FieldSetElement::Field(_) => None,
        })
    }

    /// Returns whether two items are the same one.
    pub(super) fn is_same(&self, a: &Value, b: &Value) -> bool {
        match self {
            Self::Fields(names) => names
                .iter()
                .all(|name| key_field(a, name) == key_field(b, name)),
            Self::WholeItem => a == b,
        }
    }
}

/// Returns a part of the key of an item. Of all fields in keys, only the protocol of a port has a
/// default.
fn key_field<'a>(item: &'a Value, name: &str) -> Cow<'a, Value> {
    match item.get(name) {
        Some(value) => Cow::Borrowed(value),
        None if name == "protocol" => Cow::Owned("TCP".into()),
        None => Cow::Owned(Value::Null),
    }
}
