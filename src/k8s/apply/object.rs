//! The name of a deployed object.

use std::fmt;

use serde_json::Value;

use super::Kind;
use crate::base::object::ObjectName;

/// Kind and name of an object. If its kind has a namespace, the object is in the namespace of the
/// operator.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct ObjectRef {
    pub kind: &'static Kind,
    pub name: String,
}

/// No component can have objects of this kind. This is an error in a template.
#[derive(Debug, thiserror::Error)]
#[error("failed to apply {kind} {name:?}: the operator does not manage this kind")]
pub(crate) struct UnmanagedKind {
    /// `apiVersion` and `kind`.
    kind: String,
    name: String,
}

impl ObjectRef {
    /// Returns the reference, if a component can have objects of this kind.
    pub(crate) fn find(api_version: &str, kind: &str, name: &str) -> Option<Self> {
        let kind = Kind::find(api_version, kind)?;
        let name = name.to_owned();
        Some(Self { kind, name })
    }

    /// Returns the references of the objects whose kinds a component can have.
    pub(crate) fn all(names: Vec<ObjectName>) -> Vec<Self> {
        let find = |name: ObjectName| Self::find(name.api_version, name.kind, name.name);
        names.into_iter().filter_map(find).collect()
    }

    /// Reads kind and name of a rendered object.
    pub(crate) fn of(object: &Value) -> Result<Self, UnmanagedKind> {
        let text = |pointer| {
            let text = object.pointer(pointer).and_then(Value::as_str);
            text.unwrap_or_default()
        };
        let [api_version, kind, name] = ["/apiVersion", "/kind", "/metadata/name"].map(text);
        let found = if name.is_empty() {
            None
        } else {
            Self::find(api_version, kind, name)
        };
        found.ok_or_else(|| UnmanagedKind {
            kind: format!("{api_version} {kind}"),
            name: name.to_owned(),
        })
    }
}

impl fmt::Display for ObjectRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind.kind, self.name)
    }
}
