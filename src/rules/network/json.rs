//! The JSON that users write into text fields of a network: checks it, and formats the whole
//! configuration.

use std::borrow::Cow;

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use crate::base::{
    field_error::FieldError,
    json_scan::{MAX_VALUES, has_more_levels, has_more_values},
};

/// The maximum length of a configuration, in bytes. The API server stores no object that is much
/// longer.
pub(crate) const MAX_CONFIG_BYTES: usize = 1024 * 1024;
/// The most levels that `serde_json` decodes.
const MAX_LEVELS: usize = 127;

/// The text of a JSON object. Its members keep their order, and the texts of users keep their
/// spelling.
#[derive(Default)]
pub(super) struct ObjectText(Vec<String>);

impl ObjectText {
    /// Adds a member, unless the value is `None`.
    pub(super) fn value(self, key: &'static str, value: impl Into<Value>) -> Self {
        match value.into() {
            Value::Null => self,
            value => self.json(key, Some(&value.to_string())),
        }
    }

    /// Adds a member from a text that is valid JSON.
    pub(super) fn json(mut self, key: &'static str, json: Option<&str>) -> Self {
        self.0.extend(json.map(|json| format!("\"{key}\":{json}")));
        self
    }

    /// Adds the members of another object.
    pub(super) fn append(mut self, other: Self) -> Self {
        self.0.extend(other.0);
        self
    }

    pub(super) fn text(&self) -> String {
        format!("{{{}}}", self.0.join(","))
    }
}

/// Returns the members of the JSON object in a field.
///
/// # Errors
/// The place of the first mistake.
pub(crate) fn object(field: &str, text: &str) -> Result<Map<String, Value>, FieldError> {
    parse(text, 0).map_err(|reason| FieldError::invalid(field, text, reason))
}

/// Returns the text of a field if it contains configurations of CNI plugins: JSON objects with
/// commas between them.
///
/// # Errors
/// The place of the first mistake, or the first plugin without a type.
pub(crate) fn plugins<'a>(field: &str, text: &'a str) -> Result<&'a str, FieldError> {
    let list = format!("[{text}]");
    let has_type = |plugin: &Map<String, Value>| {
        let name = plugin.get("type").and_then(Value::as_str);
        name.is_some_and(|name| !name.is_empty())
    };
    parse::<Vec<Map<String, Value>>>(&list, 1)
        .and_then(
            |plugins| match plugins.iter().position(|it| !has_type(it)) {
                Some(index) => Err(format!(
                    "plugin {} needs a \"type\", the name of a CNI plugin",
                    index + 1
                )),
                None => Ok(text),
            },
        )
        .map_err(|reason| FieldError::invalid(field, text, reason))
}

/// Returns the first key or text in JSON values that begins or ends with white space or an
/// invisible character, as pasted texts do. With `anywhere`, such a character also counts in the
/// middle.
pub(super) fn find_blank(json: &str, anywhere: bool) -> Option<String> {
    let mut left: Vec<Value> = parse(&format!("[{json}]"), 1).ok()?;
    left.reverse();
    while let Some(value) = left.pop() {
        match value {
            Value::String(text)
                if text.trim_matches(is_blank) != text || (anywhere && text.contains(is_blank)) =>
            {
                return Some(text);
            }
            Value::Array(items) => left.extend(items.into_iter().rev()),
            Value::Object(fields) => left.extend(
                fields
                    .into_iter()
                    .rev()
                    .flat_map(|(key, value)| [value, key.into()]),
            ),
            _ => {}
        }
    }
    None
}

/// Returns true for white space and invisible characters. A copy from a web page has no-break
/// spaces.
pub(super) fn is_blank(c: char) -> bool {
    c.is_whitespace() || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}')
}

/// Replaces each blank between the tokens that JSON does not allow by a space.
fn with_plain_blanks(json: &str) -> Cow<'_, str> {
    let is_unusual = |c: char| is_blank(c) && !matches!(c, ' ' | '\t' | '\n' | '\r');
    if !json.contains(is_unusual) {
        return json.into();
    }
    let mut in_string = false;
    let mut escaped = false;
    let plain = json.chars().map(|c| {
        in_string ^= c == '"' && !escaped;
        escaped = in_string && !escaped && c == '\\';
        if is_unusual(c) && !in_string { ' ' } else { c }
    });
    plain.collect::<String>().into()
}

/// Parses a text that begins with `added` characters that the user did not write. An error says
/// where the mistake is.
fn parse<T: DeserializeOwned>(text: &str, added: usize) -> Result<T, String> {
    // The parsed values take much more memory than the text.
    if text.len() > MAX_CONFIG_BYTES {
        return Err(format!("longer than {} KiB", MAX_CONFIG_BYTES / 1024));
    }
    if has_more_values(text, MAX_VALUES) {
        return Err(format!("more than {MAX_VALUES} values"));
    }
    if has_more_levels(text, MAX_LEVELS) {
        return Err(format!("more than {} levels", MAX_LEVELS - added));
    }
    serde_json::from_str(&with_plain_blanks(text)).map_err(|error| {
        let added = if error.line() == 1 { added } else { 0 };
        let column = error.column().saturating_sub(added).max(1);
        let reason = error.to_string();
        let reason = reason
            .rsplit_once(" at line ")
            .map_or(reason.as_str(), |(reason, _)| reason);
        format!("line {}, column {column}: {reason}", error.line())
    })
}

/// Formats valid JSON with one item per line and four spaces per level, like the upstream operator,
/// so that users can read `spec.config`. Strings, numbers and the order of keys stay as they are.
/// Returns `None` if the result is longer than [`MAX_CONFIG_BYTES`].
pub(crate) fn indented(json: &str) -> Option<String> {
    let mut out = String::with_capacity(json.len().min(MAX_CONFIG_BYTES) * 2);
    let mut depth = 0_usize;
    let mut in_string = false;
    let mut escaped = false;
    // The last character opened an object or a list, which may be empty.
    let mut opened = false;
    for c in json.chars() {
        if out.len() > MAX_CONFIG_BYTES {
            return None;
        }
        if in_string {
            out.push(c);
            in_string = escaped || c != '"';
            escaped = !escaped && c == '\\';
            continue;
        }
        match c {
            c if is_blank(c) => {}
            '}' | ']' => {
                depth = depth.saturating_sub(1);
                if !std::mem::take(&mut opened) {
                    new_line(&mut out, depth);
                }
                out.push(c);
            }
            ',' => {
                out.push(c);
                new_line(&mut out, depth);
            }
            ':' => out.push_str(": "),
            c => {
                if std::mem::take(&mut opened) {
                    new_line(&mut out, depth);
                }
                out.push(c);
                in_string = c == '"';
                if matches!(c, '{' | '[') {
                    depth += 1;
                    opened = true;
                }
            }
        }
    }
    Some(out)
}

fn new_line(out: &mut String, depth: usize) {
    out.push('\n');
    out.extend(std::iter::repeat_n("    ", depth));
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    fn message(result: Result<impl std::fmt::Debug, FieldError>) -> String {
        result.unwrap_err().message()
    }

    #[test]
    fn errors_say_where_and_why() {
        for (text, expected) in [
            (
                "[]",
                "line 1, column 1: invalid type: sequence, expected a map",
            ),
            ("{", "line 1, column 1: EOF while parsing an object"),
            ("{\"a\": 1,}", "line 1, column 9: trailing comma"),
            ("{\n  \"a\": x}", "line 2, column 8: expected value"),
            (
                "{\"a\": [1e308, -1e999]}",
                "line 1, column 20: number out of range",
            ),
            ("{} {}", "line 1, column 4: trailing characters"),
        ] {
            let message = message(object("spec.ipam", text));
            assert!(message.ends_with(expected), "{text}: {message}");
        }
        for (text, expected) in [
            ("{\"type\":\"a\"},", "line 1, column 14: trailing comma"),
            (
                "{\"type\":\"a\"} {}",
                "line 1, column 14: expected `,` or `]`",
            ),
            ("{},\n {\"a\" 1}", "line 2, column 7: expected `:`"),
            ("{\"type\":\"a\"}],\"b\":[{}", "trailing characters"),
            (
                "{\"type\":\"a\"},\n{}",
                "plugin 2 needs a \"type\", the name of a CNI plugin",
            ),
            (
                "{\"type\":\"\"}",
                "plugin 1 needs a \"type\", the name of a CNI plugin",
            ),
            (
                "{\"type\":5}",
                "plugin 1 needs a \"type\", the name of a CNI plugin",
            ),
        ] {
            let message = message(plugins("spec.metaPlugins", text));
            assert!(message.ends_with(expected), "{text}: {message}");
        }
        let two = r#"{"type":"a","x":{"type":""}} , {"type":"b"}"#;
        assert_eq!(plugins("", two).unwrap(), two);
    }

    #[test]
    fn the_layout_is_that_of_the_upstream_operator() {
        let text = r#" {"a":[1.50,{"b":{ },"c":[ ]}] ,"d\"{":"x: [,]\\","e":null}"#;
        let expected = "{\n    \"a\": [\n        1.50,\n        {\n            \"b\": {},\n            \"c\": []\n        \
                        }\n    ],\n    \"d\\\"{\": \"x: [,]\\\\\",\n    \"e\": null\n}";
        assert_eq!(indented(text).as_deref(), Some(expected));
    }

    #[test]
    fn a_text_that_is_too_long_or_too_deep_is_an_error() {
        let items = format!("[{}1]", "1,".repeat(MAX_CONFIG_BYTES / 4));
        assert_eq!(indented(&items), None);
        assert!(message(object("", &items)).ends_with("more than 50000 values"));
        let deep = format!("{}1{}", "{\"a\":".repeat(10_000), "}".repeat(10_000));
        assert!(message(object("", &deep)).ends_with("more than 127 levels"));
        assert!(message(plugins("", &deep)).ends_with("more than 126 levels"));
        assert_eq!(indented(&deep), None);
        let long = format!("{{}}{}", " ".repeat(MAX_CONFIG_BYTES));
        assert!(message(object("", &long)).ends_with("longer than 1024 KiB"));
        assert!(message(plugins("", &long)).ends_with("longer than 1024 KiB"));
    }

    fn values() -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::from),
            any::<i64>().prop_map(Value::from),
            ".*".prop_map(Value::from),
        ];
        leaf.prop_recursive(4, 24, 4, |inner| {
            prop_oneof![
                proptest::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
                proptest::collection::btree_map(".*", inner, 0..4)
                    .prop_map(|map| Value::Object(map.into_iter().collect())),
            ]
        })
    }

    proptest! {
        #[test]
        fn the_layout_changes_nothing_else(value in values()) {
            let text = value.to_string();
            let formatted = indented(&text).unwrap();
            prop_assert_eq!(serde_json::from_str::<Value>(&formatted).unwrap(), value);
            prop_assert_eq!(indented(&formatted), Some(formatted));
        }

        #[test]
        fn a_broken_object_is_an_error_with_a_place(value in values(), cut in 0_usize..200) {
            let text = json!({ "a": value }).to_string();
            let cut = text.char_indices().map(|(at, _)| at).nth(cut).unwrap_or(0);
            let message = message(object("spec.ipam", text.get(..cut).unwrap()));
            prop_assert!(message.contains("line 1, column "), "{}", message);
        }
    }
}
