//! Watches and writes the objects of one kind. The kinds of components do not fit, because the
//! names of these objects are not fixed.

use kube::{
    Api, Resource,
    api::{DynamicObject, Patch, PatchParams},
};
use serde_json::{Value, json};
use tracing::info;

use super::key::{BATCH_DELAY, DraKey};
use crate::{
    api::{
        FIELD_MANAGER, MANAGED_BY, MANAGED_BY_LABEL, SriovOperatorConfig, annotations::APPLIED_HASH,
    },
    base::fingerprint::stable_hash,
    controllers::{ControllerContext, ControllerInputs, writes::calls::undecodable},
    k8s::{
        apply::{AdoptedFields, Kind, Mark, adoption_with_copies, patch_params},
        cache::Cache,
        call::{CallError as Error, CallSlots, found, patch_as_text, with_uid},
        collection::Collection,
    },
    rules::node::dra::DRIVER,
};

pub(super) const DEVICE_ATTRIBUTES: Kind = Kind {
    version: "v1alpha1",
    ..Kind::in_namespace(DRIVER, "DeviceAttributes", "deviceattributes")
};
pub(super) const RESOURCE_POLICY: Kind = Kind {
    version: "v1alpha1",
    ..Kind::in_namespace(DRIVER, "SriovResourcePolicy", "sriovresourcepolicies")
};

/// The objects of one kind that have the label of the operator.
pub(super) struct DriverObjects {
    kind: Kind,
    namespace: String,
    api: Api<DynamicObject>,
    slots: CallSlots,
    cache: Cache<Value>,
}

impl DriverObjects {
    /// `key` returns the key for a change of the object with this name.
    pub(super) fn watch(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<DraKey>,
        slots: &CallSlots,
        kind: Kind,
        key: fn(&str) -> DraKey,
    ) -> Self {
        let namespace = if kind.namespaced {
            context.caches.namespace()
        } else {
            ""
        };
        let all = Collection::new(kind.path(namespace)).with_label(MANAGED_BY_LABEL, MANAGED_BY);
        let cache = inputs.watch(
            context.caches.get_with(all, decode),
            move |change, queue| {
                if change.has_changed(|object| object) {
                    queue.add_after(key(&change.key.name), BATCH_DELAY);
                }
            },
        );
        Self {
            kind,
            namespace: namespace.to_owned(),
            api: kind.api(&context.client, namespace),
            slots: slots.clone(),
            cache,
        }
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.cache.get(&self.namespace, name).is_some()
    }

    pub(super) fn names(&self) -> Vec<Box<str>> {
        self.cache.names()
    }

    pub(super) fn version(&self, name: &str) -> Option<u64> {
        Some(self.cache.get(&self.namespace, name)?.version)
    }

    /// Returns true if the cache shows all fields of an object from [`Self::complete`].
    pub(super) fn has_applied(&self, object: &Value) -> bool {
        let live = self.cache.get(&self.namespace, name_of(object));
        live.is_some_and(|live| contains(&live.body, object))
    }

    /// Applies an object, unless the cache shows all its fields.
    pub(super) async fn apply(
        &self,
        object: Value,
        config: &SriovOperatorConfig,
    ) -> Result<(), Error> {
        let object = self.complete(object, config);
        if !self.has_applied(&object) {
            info!(
                kind = self.kind.kind,
                name = name_of(&object),
                "applying an object of the DRA driver"
            );
            let mut written = self.send(&object, false).await?;
            if self.adopt_copy(&object, &written).await? {
                written = self.send(&object, false).await?;
            }
            self.cache.record_written_text(&written);
        }
        Ok(())
    }

    /// Adopts the fields of a restore, so that the next apply can remove them. Returns false if the
    /// `written` object has none.
    async fn adopt_copy(&self, object: &Value, written: &str) -> Result<bool, Error> {
        let live: DynamicObject =
            serde_json::from_str(written).map_err(|error| undecodable(self.kind.kind, error))?;
        let Some(patch) = adoption_with_copies(
            &live.metadata,
            AdoptedFields::None,
            object,
            Mark::MANAGED_BY,
        ) else {
            return Ok(false);
        };
        let name = name_of(object);
        let params = patch_params();
        let patch = Patch::Json::<()>(patch);
        let adopted = self.api.patch(name, &params, &patch);
        self.slots
            .call("adopt", format!("{} {name}", self.kind.kind), adopted)
            .await?;
        Ok(true)
    }

    /// Returns the object as the API server would store it.
    pub(super) async fn dry_run(
        &self,
        object: Value,
        config: &SriovOperatorConfig,
    ) -> Result<Value, Error> {
        let answer = self.send(&self.complete(object, config), true).await?;
        decode(&answer).map_err(|error| undecodable(self.kind.kind, error))
    }

    pub(super) async fn delete(&self, name: &str) -> Result<(), Error> {
        if let Some(live) = self.cache.get(&self.namespace, name) {
            info!(
                kind = self.kind.kind,
                name, "deleting an object of the DRA driver"
            );
            let params = with_uid(&live.uid);
            let object = format!("{} {name}", self.kind.kind);
            found(
                self.slots
                    .call("delete", object, self.api.delete(name, &params))
                    .await,
            )?;
        }
        Ok(())
    }

    /// Returns an object as the operator applies it.
    pub(super) fn complete(&self, mut object: Value, config: &SriovOperatorConfig) -> Value {
        object["apiVersion"] = self.kind.api_version().into();
        object["kind"] = self.kind.kind.into();
        object["metadata"]["labels"][MANAGED_BY_LABEL] = MANAGED_BY.into();
        if self.kind.namespaced {
            object["metadata"]["ownerReferences"] = json!([config.controller_owner_ref(&())]);
        }
        object["metadata"]["annotations"][APPLIED_HASH] =
            format!("{:08x}", stable_hash(&object.to_string())).into();
        object
    }

    async fn send(&self, object: &Value, dry_run: bool) -> Result<String, Error> {
        let params = PatchParams {
            dry_run,
            ..PatchParams::apply(FIELD_MANAGER).force()
        };
        let name = name_of(object);
        let patch = Patch::Apply(object);
        let written = patch_as_text(&self.api, name, &params, &patch);
        self.slots
            .call("apply", format!("{} {name}", self.kind.kind), written)
            .await
    }
}

fn name_of(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

/// Keeps the parts of an object that the operator writes.
fn decode(text: &str) -> Result<Value, serde_json::Error> {
    let object: Value = serde_json::from_str(text)?;
    let metadata = ["name", "labels", "annotations", "ownerReferences"]
        .map(|key| (key, object["metadata"][key].clone()));
    Ok(json!({ "metadata": Value::from_iter(metadata), "spec": object["spec"] }))
}

/// Returns true if `live` has the metadata and the spec of `wanted`. The API server can have added
/// defaults.
fn contains(live: &Value, wanted: &Value) -> bool {
    fn has(live: &Value, wanted: &Value) -> bool {
        match (live, wanted) {
            (Value::Object(_), Value::Object(fields)) => {
                fields.iter().all(|(key, value)| has(&live[key], value))
            }
            (Value::Array(live), Value::Array(wanted)) => {
                live.len() == wanted.len()
                    && live
                        .iter()
                        .zip(wanted)
                        .all(|(live, wanted)| has(live, wanted))
            }
            _ => live == wanted,
        }
    }
    ["metadata", "spec"]
        .into_iter()
        .all(|key| has(&live[key], &wanted[key]))
}
