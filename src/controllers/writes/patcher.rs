//! Patches a Node or another cached object, and records the answer in its cache.

use kube::{
    Api, Client,
    api::{DynamicObject, Patch},
};
use serde_json::Value;

use crate::{
    base::object::Cached,
    k8s::{
        apply::{Kind, patch_params},
        cache::Cache,
        call::{CallError as Error, CallSlots, patch_as_text},
    },
};

/// Sends the merge patches for the objects of one cache.
pub(crate) struct Patcher<T> {
    api: Api<DynamicObject>,
    /// The text before the name of an object in a message.
    prefix: String,
    slots: CallSlots,
    cache: Cache<T>,
}

impl<T: Send + Sync + 'static> Patcher<T> {
    /// `namespace` is empty for a kind without namespaces.
    pub(crate) fn new(
        client: &Client,
        slots: &CallSlots,
        kind: Kind,
        namespace: &str,
        cache: &Cache<T>,
    ) -> Self {
        let separator = if namespace.is_empty() { "" } else { "/" };
        Self {
            api: kind.api(client, namespace),
            prefix: format!("{} {namespace}{separator}", kind.kind),
            slots: slots.clone(),
            cache: cache.clone(),
        }
    }

    /// Patches only the version that the caller has read, so that one of two writers wins and the
    /// other one reconciles again.
    pub(crate) async fn patch(
        &self,
        name: &str,
        read: &Cached<T>,
        patch: Value,
    ) -> Result<(), Error> {
        self.patch_any(name, for_version(read, patch)).await
    }

    /// Patches whatever version the object has.
    pub(crate) async fn patch_any(&self, name: &str, patch: Value) -> Result<(), Error> {
        self.send("write", name, patch).await
    }

    /// Sends a patch as it is. An error begins with "failed to" and the verb.
    pub(crate) async fn send(
        &self,
        verb: &'static str,
        name: &str,
        patch: Value,
    ) -> Result<(), Error> {
        let params = patch_params();
        let patch = Patch::Merge(patch);
        let written = patch_as_text(&self.api, name, &params, &patch);
        let written = self.slots.call(verb, self.describe(name), written);
        self.cache.record_written_text(&written.await?);
        Ok(())
    }

    /// Returns the kind and the name of an object, for messages.
    pub(crate) fn describe(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }
}

/// Returns a merge patch that fails unless the object is the version that the operator has read.
pub(crate) fn for_version<T>(read: &Cached<T>, mut patch: Value) -> Value {
    patch["metadata"]["uid"] = (*read.uid).into();
    patch["metadata"]["resourceVersion"] = read.version.to_string().into();
    patch
}
