//! Looks up the field of an error in an object.

use serde_json::Value;

use crate::base::field_error::entry_path;

/// Returns true if a value has a field such as `spec.nodeSelector[role]`. A path can continue into
/// a text, because some texts contain JSON.
pub(super) fn exists(value: &Value, path: &str) -> bool {
    let is_in = |key: &str, part: &Value| strip_key(path, key).is_some_and(|it| exists(part, it));
    match value {
        Value::Object(fields) if !path.is_empty() => {
            fields.iter().any(|(key, part)| is_in(key, part))
        }
        Value::Array(items) if !path.is_empty() => {
            let mut items = items.iter().enumerate();
            items.any(|(index, item)| is_in(&index.to_string(), item))
        }
        _ => !value.is_null(),
    }
}

/// Returns the rest of a path that begins with this key, after a dot or in brackets.
fn strip_key<'a>(path: &'a str, key: &str) -> Option<&'a str> {
    let rest = path.strip_prefix('.').unwrap_or(path).strip_prefix(key);
    rest.filter(|it| it.is_empty() || it.starts_with(['.', '[']))
        .or_else(|| path.strip_prefix(&entry_path("", key)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_field_exists_only_with_its_whole_path() {
        let spec = json!({"names": ["a"], "map": {"a.b/c": ""}, "ipam": "{}", "mtu": null});
        let object = json!({"spec": spec});
        for (path, expected) in [
            ("spec", true),
            ("spec.names[0]", true),
            ("spec.map[a.b/c]", true),
            ("spec.map.a.b/c", true),
            ("spec.ipam.type", true),
            ("spec.names[1]", false),
            ("spec.map[a.b/cd]", false),
            ("spec.ipams", false),
            ("spec.mtu", false),
            ("metadata.annotations[a]", false),
        ] {
            assert_eq!(exists(&object, path), expected, "{path}");
        }
    }
}
