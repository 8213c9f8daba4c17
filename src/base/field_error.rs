//! An error in a user's object, as Kubernetes writes it: the field, the value and what is allowed.

use std::fmt;

use serde::Deserialize;
use serde_json::Value;
use serde_path_to_error::Segment;

use crate::base::{
    names::{check_label_key, check_label_value},
    text::{ShortList, json_error, one_line, quote, quote_value, shorten},
};

/// The most errors in the message of a denial.
const MAX_IN_MESSAGE: usize = 20;
/// The longest field or reason in bytes. The error of a library can repeat a whole value.
const MAX_PART: usize = 4096;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldErrorKind {
    /// The value is not valid, or not valid here.
    Invalid,
    /// The value is missing.
    Required,
    /// The value is not one of the supported values.
    NotSupported,
    /// The field must not be set here.
    Forbidden,
    /// The value is too long.
    TooLong,
}

impl FieldErrorKind {
    /// Returns the `reason` of a cause in `status.details.causes`.
    pub fn reason(self) -> &'static str {
        match self {
            Self::Invalid => "FieldValueInvalid",
            Self::Required => "FieldValueRequired",
            Self::NotSupported => "FieldValueNotSupported",
            Self::Forbidden => "FieldValueForbidden",
            Self::TooLong => "FieldValueTooLong",
        }
    }

    fn title(self) -> &'static str {
        match self {
            Self::Invalid => "Invalid value",
            Self::Required => "Required value",
            Self::NotSupported => "Unsupported value",
            Self::Forbidden => "Forbidden",
            Self::TooLong => "Too long",
        }
    }
}

/// One error. Displays as `spec.numVfs: Invalid value: 65: node bm-0, interface ens1f0 has 64 VFs`,
/// on one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldError {
    field: String,
    kind: FieldErrorKind,
    value: Option<String>,
    detail: String,
}

impl FieldError {
    fn new(
        field: impl Into<String>,
        kind: FieldErrorKind,
        value: Option<String>,
        detail: impl Into<String>,
    ) -> Self {
        Self {
            field: one_line(&shorten(&field.into(), MAX_PART)),
            kind,
            value,
            detail: one_line(&shorten(&detail.into(), MAX_PART)),
        }
    }

    /// Creates an error about a value that is not valid.
    pub fn invalid(
        field: impl Into<String>,
        value: impl serde::Serialize,
        detail: impl Into<String>,
    ) -> Self {
        Self::new(
            field,
            FieldErrorKind::Invalid,
            Some(quote_value(&value)),
            detail,
        )
    }

    /// Creates an error about a value that cannot be decoded.
    pub(crate) fn malformed(field: impl Into<String>) -> Self {
        Self::new(
            field,
            FieldErrorKind::Invalid,
            None,
            "the value is malformed",
        )
    }

    /// Creates an error about a missing value.
    pub fn required(field: impl Into<String>, detail: impl Into<String>) -> Self {
        Self::new(field, FieldErrorKind::Required, None, detail)
    }

    /// Creates an error about a value that is not in `supported`.
    pub(crate) fn not_supported(field: impl Into<String>, value: &str, supported: &[&str]) -> Self {
        let supported: Vec<String> = supported.iter().map(|s| format!("{s:?}")).collect();
        let detail = format!("supported values: {}", supported.join(", "));
        Self::new(
            field,
            FieldErrorKind::NotSupported,
            Some(quote_value(&value)),
            detail,
        )
    }

    /// Creates an error about a field that must not be set here.
    pub(crate) fn forbidden(field: impl Into<String>, detail: impl Into<String>) -> Self {
        Self::new(field, FieldErrorKind::Forbidden, None, detail)
    }

    /// Creates an error about a value of more than `max` bytes.
    pub(crate) fn too_long(field: impl Into<String>, max: usize) -> Self {
        let detail = format!("may not be more than {max} bytes");
        Self::new(field, FieldErrorKind::TooLong, None, detail)
    }

    /// Adds what the operator does about a stored object with this error.
    #[must_use]
    pub(crate) fn with_effect(mut self, effect: &str) -> Self {
        self.detail = format!("{}; {effect}", self.detail);
        self
    }

    /// Returns the field path, which is never empty.
    pub fn field(&self) -> &str {
        &self.field
    }

    pub fn kind(&self) -> FieldErrorKind {
        self.kind
    }

    /// Returns the error without its field, on one line: the `message` of a cause.
    pub fn message(&self) -> String {
        let title = self.kind.title();
        match &self.value {
            Some(value) => format!("{title}: {value}: {}", self.detail),
            None => format!("{title}: {}", self.detail),
        }
    }
}

impl fmt::Display for FieldError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.field, self.message())
    }
}

impl std::error::Error for FieldError {}

/// Returns the first errors on one line, and the number of the rest. `unlisted` counts further
/// errors that were not kept.
pub fn join_errors(errors: &[FieldError], unlisted: usize) -> String {
    let mut list = ShortList::new(MAX_IN_MESSAGE).with_noun("error");
    list.extend(errors);
    list.add_unlisted(unlisted);
    list.join("; ")
}

/// Decodes a spec. The error names the field and its value.
pub(crate) fn decode_spec<'a, T: Deserialize<'a>>(spec: &'a Value) -> Result<T, FieldError> {
    decode_field("spec", spec)
}

/// Decodes the value of a field, or a whole object if `field` is empty. The error names the field
/// and its value.
pub(crate) fn decode_field<'a, T: Deserialize<'a>>(
    field: &str,
    value: &'a Value,
) -> Result<T, FieldError> {
    serde_path_to_error::deserialize(value).map_err(|error| {
        let field = match (field, error.path().to_string().as_str()) {
            ("", path) => path.to_owned(),
            (_, ".") => field.to_owned(),
            (_, path) => format!("{field}.{path}"),
        };
        let mut segments = error.path().iter();
        let value = segments.try_fold(value, |value, segment| match segment {
            Segment::Seq { index } => value.get(index),
            Segment::Map { key } => value.get(key),
            _ => None,
        });
        FieldError::invalid(field, value, json_error(error.inner()))
    })
}

/// Returns the path of an annotation.
pub(crate) fn annotation_path(key: &str) -> String {
    entry_path("metadata.annotations", key)
}

/// Returns an error for each invalid key and value of the labels in the field `path`.
pub(crate) fn label_errors<'a>(
    path: &str,
    labels: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> Vec<FieldError> {
    let mut errors = Vec::new();
    for (key, value) in labels {
        if let Err(reason) = check_label_key(key) {
            errors.push(FieldError::invalid(entry_path(path, key), key, reason));
        }
        if let Err(reason) = check_label_value(value) {
            errors.push(FieldError::invalid(entry_path(path, key), value, reason));
        }
    }
    errors
}

/// Returns the path of a map's entry, such as `spec.nodeSelector[role]`.
pub(crate) fn entry_path(map: &str, key: &str) -> String {
    let quoted = quote(key);
    let is_plain = !key.is_empty() && quoted.trim_matches('"') == key;
    if is_plain {
        format!("{map}[{key}]")
    } else {
        format!("{map}[{quoted}]")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_part_of_an_error_is_long() {
        let long = "x".repeat(1_000_000);
        let error = FieldError::invalid(&long, &long, &long);
        assert!(error.to_string().len() < 3 * MAX_PART);
    }

    #[test]
    fn errors_have_the_format_of_kubernetes() {
        for (error, text) in [
            (
                FieldError::invalid("spec.numVfs", 65, "node bm-0, interface ens1f0 has 64 VFs"),
                "spec.numVfs: Invalid value: 65: node bm-0, interface ens1f0 has 64 VFs",
            ),
            (
                FieldError::required("spec.resourceName", "the name"),
                "spec.resourceName: Required value: the name",
            ),
            (
                FieldError::not_supported("spec.x", "c", &["a", "b"]),
                r#"spec.x: Unsupported value: "c": supported values: "a", "b""#,
            ),
            (
                FieldError::forbidden("spec.x", "not here"),
                "spec.x: Forbidden: not here",
            ),
            (
                FieldError::too_long("spec.x", 63),
                "spec.x: Too long: may not be more than 63 bytes",
            ),
        ] {
            assert_eq!(error.to_string(), text);
        }
    }

    #[test]
    fn any_text_is_on_one_line_and_shortened() {
        let error = FieldError::invalid("spec.x", "a\nb\u{7f}\u{85}", "c\r\nd");
        assert!(!error.to_string().contains(char::is_control), "{error}");
        let error = FieldError::invalid("spec.x", "ä".repeat(10_000), "is long");
        assert!(error.to_string().len() < 400);
        assert!(error.to_string().ends_with("...\": is long"));
        assert_eq!(entry_path("spec.m", "a b"), "spec.m[a b]");
        assert_eq!(entry_path("spec.m", "a\nb"), r#"spec.m["a\nb"]"#);
        assert_eq!(entry_path("spec.m", ""), r#"spec.m[""]"#);
    }
}
