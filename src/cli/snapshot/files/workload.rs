//! Finds the pod template of an object such as a Deployment.

use std::borrow::Cow;

use serde_json::{Value, json};

use super::input::Document;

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

/// An object with a pod template.
#[derive(Clone, Copy)]
pub(crate) struct Workload<'a> {
    object: &'a Value,
    /// The path of the template.
    pub(crate) path: &'static str,
}

impl<'a> Workload<'a> {
    /// Returns `None` for another object. A custom resource counts if it has containers where a
    /// Deployment has them, as a Rollout of Argo does.
    pub(crate) fn of(object: &'a Value) -> Option<Self> {
        let is_custom = object["apiVersion"]
            .as_str()
            .is_some_and(|it| it.contains('.'));
        let path = match KINDS.iter().find(|(kind, _)| object["kind"] == *kind) {
            Some((_, path)) if !is_custom => path,
            _ if object["spec"]["template"]["spec"]["containers"].is_array() => TEMPLATE,
            _ => return None,
        };
        Some(Self { object, path })
    }

    /// Returns the field at a path with dots, or null.
    pub(crate) fn field(self, path: &str) -> &'a Value {
        path.split('.').fold(self.object, |value, key| &value[key])
    }

    /// Returns the pod that the controller creates, without a name.
    pub(crate) fn pod(self) -> Value {
        let template = self.field(self.path);
        let metadata = json!({
            "namespace": self.object["metadata"]["namespace"],
            "labels": template["metadata"]["labels"],
            "annotations": template["metadata"]["annotations"],
        });
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]})
    }
}

/// Returns the pods of the documents, and those of their workloads.
pub(crate) fn pods(documents: &[Document]) -> impl Iterator<Item = Cow<'_, Value>> {
    documents.iter().filter_map(|Document { object, .. }| {
        if object["kind"] == "Pod" {
            return Some(Cow::Borrowed(object));
        }
        Workload::of(object).map(|workload| Cow::Owned(workload.pod()))
    })
}
