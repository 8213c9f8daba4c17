//! Builds and reads the JSON objects that the unit tests of several modules need.

use serde::de::DeserializeOwned;
use serde_json::Value;

/// Decodes JSON into the type that the caller needs.
pub(crate) fn object<T: DeserializeOwned>(value: Value) -> T {
    serde_json::from_value(value).unwrap()
}

/// Returns `value` with a JSON merge patch applied. Null removes a field, and a list replaces the whole list.
pub(crate) fn merged(mut value: Value, patch: &Value) -> Value {
    json_patch::merge(&mut value, patch);
    value
}
