//! Finds the pod templates of an object such as a Deployment, and gives it its namespace.

use std::borrow::Cow;

use serde_json::{Value, json};

use super::Document;
use crate::base::{names::MAX_SUBDOMAIN, text::shorten};

const TEMPLATE: &str = "spec.template";
/// The built-in kinds with a pod template, and its path.
const KINDS: [(&str, &str); 8] = [
    ("CronJob", "spec.jobTemplate.spec.template"),
    ("DaemonSet", TEMPLATE),
    ("Deployment", TEMPLATE),
    ("Job", TEMPLATE),
    ("PodTemplate", "template"),
    ("ReplicaSet", TEMPLATE),
    ("ReplicationController", TEMPLATE),
    ("StatefulSet", TEMPLATE),
];
/// Pods, and the kinds that the injector reads in the namespace of a pod.
const POD_KINDS: [&str; 4] = [
    "Pod",
    "NetworkAttachmentDefinition",
    "ResourceClaim",
    "ResourceClaimTemplate",
];
/// The most bytes of the path of a template, because each finding repeats the path.
const MAX_PATH: usize = 512;

/// A pod template in an object.
pub(crate) struct PodTemplate<'a> {
    /// The path in the object, such as `spec.tasks[0].template`.
    pub(crate) path: String,
    pub(crate) value: &'a Value,
    /// The values with metadata around the template, from the outermost. Each has the length of
    /// its path.
    parents: Vec<(usize, &'a Value)>,
}

impl<'a> PodTemplate<'a> {
    /// Returns a whole object as a template, which fits a pod.
    pub(crate) fn root(object: &'a Value) -> Self {
        Self {
            path: String::new(),
            value: object,
            parents: Vec::new(),
        }
    }

    /// Returns the templates of an object. A built-in workload has one even without containers,
    /// because a patch has none. In other objects, each part with `spec.containers` counts.
    pub(crate) fn all(object: &'a Value) -> Vec<Self> {
        let root = Self::root(object);
        let mut templates = Vec::new();
        match built_in_path(object) {
            Some(path) => {
                templates.push(path.split('.').fold(root, |part, key| part.field(key)));
            }
            // A revision is a copy of an earlier template.
            None if object["kind"] == "ControllerRevision" => {}
            None => root.search(&mut templates),
        }
        templates
    }

    fn search(self, templates: &mut Vec<Self>) {
        let is_root = self.path.is_empty();
        let can_contain = |value: &Value| value.is_object() || value.is_array();
        match self.value {
            _ if self.path.len() > MAX_PATH => {}
            value if !is_root && value["spec"]["containers"].is_array() => templates.push(self),
            Value::Object(fields) => {
                for (key, value) in fields {
                    if can_contain(value) && !(is_root && key == "status") {
                        self.field(key).search(templates);
                    }
                }
            }
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate().filter(|it| can_contain(it.1)) {
                    self.part(format!("{}[{index}]", self.path), item)
                        .search(templates);
                }
            }
            _ => {}
        }
    }

    fn field(&self, key: &str) -> Self {
        let dot = if self.path.is_empty() { "" } else { "." };
        self.part(format!("{}{dot}{key}", self.path), &self.value[key])
    }

    fn part(&self, path: String, value: &'a Value) -> Self {
        let mut parents = self.parents.clone();
        if self.value["metadata"].is_object() {
            parents.push((self.path.len(), self.value));
        }
        Self {
            path,
            value,
            parents,
        }
    }

    /// Returns the values with metadata around the template, each with its path.
    pub(crate) fn parents(&self) -> impl Iterator<Item = (&str, &'a Value)> {
        let parents = self.parents.iter();
        parents.map(|(end, value)| (&self.path[..*end], *value))
    }

    /// Returns the pod that the controller creates, without a name. An embedded workload can have
    /// its own namespace.
    pub(crate) fn pod(&self) -> Value {
        let mut parents = self.parents.iter().map(|(_, parent)| *parent);
        let owner = parents.rfind(|it| it["kind"].is_string() && !lacks_namespace(it));
        let metadata = json!({
            "namespace": shorten(namespace_of(owner.unwrap_or(&Value::Null)), MAX_SUBDOMAIN),
            "labels": self.value["metadata"]["labels"],
            "annotations": self.value["metadata"]["annotations"],
        });
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": self.value["spec"]})
    }
}

/// Returns the path of the template if an object is a built-in workload.
fn built_in_path(object: &Value) -> Option<&'static str> {
    let is_custom = object["apiVersion"]
        .as_str()
        .is_some_and(|it| it.contains('.'));
    let (_, path) = KINDS.iter().find(|(kind, _)| object["kind"] == *kind)?;
    (!is_custom).then_some(*path)
}

/// Returns true for a workload of Kubernetes itself, such as a Deployment.
pub(crate) fn is_built_in(object: &Value) -> bool {
    built_in_path(object).is_some()
}

/// Returns true for an object with a pod template.
pub(crate) fn is_workload(object: &Value) -> bool {
    !PodTemplate::all(object).is_empty()
}

/// Returns the pods of the documents, and those of their workloads. Each pod has a namespace.
pub(crate) fn pods(documents: &[Document]) -> impl Iterator<Item = Cow<'_, Value>> {
    documents.iter().flat_map(|Document { object, .. }| {
        let own = (object["kind"] == "Pod").then(|| {
            let mut pod = Cow::Borrowed(object);
            if lacks_namespace(object) {
                set_namespace(pod.to_mut(), namespace_of(object));
            }
            pod
        });
        let templates = PodTemplate::all(object).into_iter();
        own.into_iter()
            .chain(templates.map(|it| Cow::Owned(it.pod())))
    })
}

/// Gives this namespace to the pods, the workloads and their objects, if they have none. Returns
/// the indexes of these documents.
pub(crate) fn set_default_namespace(documents: &mut [Document], namespace: &str) -> Vec<usize> {
    let mut changed = Vec::new();
    for (index, Document { object, .. }) in documents.iter_mut().enumerate() {
        let is_of_pod = POD_KINDS.iter().any(|kind| object["kind"] == *kind);
        if lacks_namespace(object) && (is_of_pod || is_workload(object)) {
            set_namespace(object, namespace);
            changed.push(index);
        }
    }
    changed
}

/// Returns the namespace of a pod or a workload. Without a cluster, no context has given it one.
pub(crate) fn namespace_of(object: &Value) -> &str {
    let namespace = object["metadata"]["namespace"].as_str();
    namespace.filter(|it| !it.is_empty()).unwrap_or("default")
}

pub(crate) fn lacks_namespace(object: &Value) -> bool {
    let namespace = &object["metadata"]["namespace"];
    namespace.is_null() || namespace == ""
}

/// Sets the namespace of an object, unless its metadata is invalid.
pub(crate) fn set_namespace(object: &mut Value, namespace: &str) {
    if let Some(Value::Object(metadata)) = object.get_mut("metadata") {
        metadata.insert("namespace".to_owned(), namespace.into());
    }
}
