//! The parts of a request: the object or the collection that it names, and its options.

use std::collections::BTreeMap;

use http::{header, request::Parts};
use percent_encoding::percent_decode_str;
use serde_json::Value;

/// Names an object, or a collection if the name is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ObjectPath {
    /// The path of the kind in all namespaces, such as `/api/v1/pods`.
    pub(crate) resource: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl ObjectPath {
    /// Returns the object and the subresource that a path names.
    pub(super) fn parse(path: &str) -> (Self, String) {
        let parts: Vec<&str> = path.split('/').collect();
        let version_end = if path.starts_with("/apis/") { 4 } else { 3 };
        let (group, rest) = parts.split_at(version_end.min(parts.len()));
        let (namespace, rest) = match rest {
            ["namespaces", namespace, rest @ ..] if !rest.is_empty() => (*namespace, rest),
            _ => ("", rest),
        };
        let part = |index: usize| rest.get(index).copied().unwrap_or_default().to_owned();
        let path = Self {
            resource: format!("{}/{}", group.join("/"), part(0)),
            namespace: namespace.to_owned(),
            name: part(1),
        };
        (path, part(2))
    }

    /// Returns an object of a collection. In a collection of all namespaces, `name` is
    /// `namespace/name`.
    pub(super) fn new(collection: &str, name: &str) -> Self {
        let (path, _) = Self::parse(collection);
        let (namespace, name) = name.split_once('/').unwrap_or((&path.namespace, name));
        Self {
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            resource: path.resource,
        }
    }

    /// Returns the place of an object in this collection.
    pub(super) fn of_member(mut self, object: &Value) -> Self {
        let text = |field: &str| object["metadata"][field].as_str().unwrap_or_default();
        self.name = text("name").into();
        if self.namespace.is_empty() {
            self.namespace = text("namespace").into();
        }
        self
    }

    /// Returns true if this collection has the object.
    pub(super) fn contains(&self, object: &Self) -> bool {
        self.resource == object.resource
            && (self.namespace.is_empty() || self.namespace == object.namespace)
    }

    /// Returns the name of the resource, such as `pods`.
    pub(crate) fn plural(&self) -> &str {
        self.resource.rsplit('/').next().unwrap_or_default()
    }
}

#[derive(Default)]
pub(super) struct ApiRequest {
    pub(super) path: ObjectPath,
    pub(super) subresource: String,
    pub(super) query: BTreeMap<String, String>,
    pub(super) content_type: String,
    pub(super) metadata_only: bool,
    pub(super) manager: String,
}

impl ApiRequest {
    pub(super) fn parse(request: &Parts) -> Self {
        let (path, subresource) = ObjectPath::parse(request.uri.path());
        let query: BTreeMap<String, String> = request
            .uri
            .query()
            .unwrap_or_default()
            .split('&')
            .filter_map(|pair| pair.split_once('='))
            .map(|(key, value)| {
                let value = value.replace('+', " ");
                let value = percent_decode_str(&value).decode_utf8_lossy();
                (key.to_owned(), value.into_owned())
            })
            .collect();
        let header = |name| {
            let value = request.headers.get(name);
            value.map_or("", |value| value.to_str().unwrap())
        };
        let agent = header(header::USER_AGENT).split('/').next();
        let manager = query.get("fieldManager").map(String::as_str).or(agent);
        Self {
            path,
            subresource,
            content_type: header(header::CONTENT_TYPE).to_owned(),
            metadata_only: header(header::ACCEPT).starts_with("application/json;as="),
            manager: manager.unwrap_or_default().to_owned(),
            query,
        }
    }

    /// Returns the value of an option, or an empty text.
    pub(super) fn option(&self, name: &str) -> &str {
        self.query.get(name).map_or("", String::as_str)
    }
}
