//! The result of checking one object, which is a part of `check --output json`.

use std::fmt;

use serde::Serialize;
use serde_json::Value;

use crate::{
    base::field_error::FieldError,
    rules::{
        network::NetworkRef,
        validate::{NicClaim, ResourceKind, StatusCause},
    },
};

/// The result of checking one object.
#[derive(Debug, Default, Serialize)]
pub(crate) struct CheckedObject {
    /// The file that contains the object.
    pub(crate) source: String,
    pub(crate) kind: String,
    pub(crate) namespace: String,
    /// Empty if the API server generates the name.
    pub(crate) name: String,
    pub(crate) allowed: bool,
    pub(crate) errors: Vec<ObjectError>,
    pub(crate) warnings: Vec<String>,
    /// The NICs and virtual functions that a policy uses.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) claims: Option<Vec<NicClaim>>,
    /// The `NetworkAttachmentDefinition` of a network.
    #[serde(rename = "definition", skip_serializing_if = "Option::is_none")]
    pub(crate) nad: Option<Value>,
    /// The JSON patch of a pod.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) patch: Option<Vec<Value>>,
    /// `None` unless the object is a custom resource.
    #[serde(skip)]
    pub(super) request: Option<Box<ResourceRequest>>,
    /// True if the object counts for the documents after it.
    #[serde(skip)]
    pub(super) is_stored: bool,
    /// The reason why the cluster can store this object despite its errors.
    #[serde(skip)]
    pub(super) gap: Option<&'static str>,
}

/// A custom resource and its stored version, as the validating webhook gets them.
#[derive(Debug)]
pub(super) struct ResourceRequest {
    pub(super) kind: ResourceKind,
    pub(super) object: Value,
    pub(super) stored: Option<Value>,
}

impl CheckedObject {
    pub(super) fn is_network(&self, network: &NetworkRef) -> bool {
        self.name == network.name
            && self.namespace == network.namespace
            && self.kind == network.kind.as_str()
    }
}

/// A reason why an object is denied.
#[derive(Debug, Serialize)]
pub(crate) struct ObjectError {
    pub(crate) field: String,
    pub(crate) reason: &'static str,
    pub(crate) message: String,
    /// The line of the field in the file, or that of its nearest parent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) line: Option<usize>,
}

impl ObjectError {
    /// Shows the text of the file if a string lacks its quotes. YAML reads `14e4` as 140000.
    pub(crate) fn advise_quotes(&mut self, text: &str) {
        const NO_STRING: &str = "must be of type string";
        if self.message.ends_with(NO_STRING) || self.message.ends_with("expected a string") {
            let text = crate::base::text::shorten(text, 64);
            self.message = format!("Invalid value: {text}: {NO_STRING}; add quotes: \"{text}\"");
        }
    }
}

impl From<StatusCause> for ObjectError {
    fn from(cause: StatusCause) -> Self {
        Self {
            field: cause.field,
            reason: cause.reason,
            message: cause.message,
            line: None,
        }
    }
}

impl From<&FieldError> for ObjectError {
    fn from(error: &FieldError) -> Self {
        StatusCause::from(error).into()
    }
}

impl fmt::Display for ObjectError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = self.line {
            write!(f, "line {line}: ")?;
        }
        write!(f, "{}: {}", self.field, self.message)
    }
}
