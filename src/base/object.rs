//! The identity of an object in the cluster: its name, or its uid and its version.

use std::ops::Deref;

use serde_json::Value;

/// The annotation of a pod that a kubelet has created for a static pod.
pub(crate) const MIRROR_ANNOTATION: &str = "kubernetes.io/config.mirror";

/// The finalizer with which the garbage collector deletes the dependents of an object first.
pub(crate) const FOREGROUND_DELETION: &str = "foregroundDeletion";

/// Reads an object whose metadata can be invalid, such as that of a file. A missing text is empty.
pub(crate) trait ObjectTexts {
    fn kind(&self) -> &str;
    fn metadata(&self, field: &str) -> &str;
    fn annotation(&self, key: &str) -> Option<&str>;

    fn name(&self) -> &str {
        self.metadata("name")
    }

    fn namespace(&self) -> &str {
        self.metadata("namespace")
    }
}

impl ObjectTexts for Value {
    fn kind(&self) -> &str {
        self["kind"].as_str().unwrap_or_default()
    }

    fn metadata(&self, field: &str) -> &str {
        self["metadata"][field].as_str().unwrap_or_default()
    }

    fn annotation(&self, key: &str) -> Option<&str> {
        self["metadata"]["annotations"][key].as_str()
    }
}

/// Returns true if an object is terminating, and only waits for the garbage collector.
pub(crate) fn is_deleted_in_foreground(object: &Value) -> bool {
    let metadata = &object["metadata"];
    let finalizers = metadata["finalizers"].as_array().map(Vec::as_slice);
    metadata["deletionTimestamp"].is_string()
        && matches!(finalizers, Some([only]) if only == FOREGROUND_DELETION)
}

/// Kind and name of an object. Objects with a namespace are in the namespace of the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ObjectName {
    /// `group/version`, or the version alone in the core group.
    pub api_version: &'static str,
    pub kind: &'static str,
    pub name: &'static str,
}

impl ObjectName {
    /// Returns whether the object has this kind and name.
    pub(crate) fn is_name_of(&self, object: &Value) -> bool {
        object["kind"] == self.kind && object["metadata"]["name"] == self.name
    }
}

/// An object in a cache. It dereferences to the part that is used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Cached<T> {
    /// The uid, which distinguishes the object from others with the same name.
    pub uid: Box<str>,
    /// The resource version.
    pub version: u64,
    /// The part that is used.
    pub body: T,
}

impl<T> Cached<T> {
    /// Returns the object with the version and the body after a write of this process.
    #[must_use]
    pub(crate) fn with(&self, version: u64, body: T) -> Self {
        Self {
            uid: self.uid.clone(),
            version,
            body,
        }
    }
}

impl<T> Deref for Cached<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.body
    }
}
