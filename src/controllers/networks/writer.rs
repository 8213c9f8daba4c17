//! The requests of the controller. Each change only applies to the version or the uid that was read.

use json_patch::Patch as JsonPatch;
use kube::{
    Api, Client,
    api::{DynamicObject, Patch, PatchParams},
};
use serde_json::{Value, json};

use super::{objects::StoredNetwork, plan::StaleNad};
use crate::{
    api::{API_VERSION, Condition, GROUP, NETWORK_FINALIZER},
    controllers::{Error, calls::undecodable},
    k8s::{
        apply::{
            AdoptedFields, FIELD_MANAGER, Kind, adoption, finalizers, patch_params, post_params,
        },
        cache::Cached,
        call::{call, found, with_uid},
    },
    network_definition::{LAST_NAMESPACE_ANNOTATION, NetworkRef, WantedNad},
    stores::StoredNad,
};

/// Sends the requests of the controller.
#[derive(Clone)]
pub(crate) struct NetworkWriter {
    client: Client,
}

impl NetworkWriter {
    pub(crate) fn new(client: Client) -> Self {
        Self { client }
    }

    /// Creates the `NetworkAttachmentDefinition`. Fails if another network has just created one with this name.
    pub(crate) async fn create(&self, wanted: &WantedNad) -> Result<DynamicObject, Error> {
        let object = described(&wanted.namespace, &wanted.network.name);
        let body: DynamicObject =
            serde_json::from_value(wanted.object()).map_err(|error| undecodable(&object, error))?;
        let api = self.nads(&wanted.namespace);
        call("create", &object, api.create(&post_params(), &body)).await
    }

    /// Changes the `NetworkAttachmentDefinition`. First, it adopts fields of both operators if necessary, so that the apply removes
    /// those that are not wanted.
    pub(crate) async fn change(
        &self,
        wanted: &WantedNad,
        live: &Cached<StoredNad>,
    ) -> Result<DynamicObject, Error> {
        let name = &wanted.network.name;
        let object = described(&wanted.namespace, name);
        let api = self.nads(&wanted.namespace);
        let mut version = live.version.to_string();
        if live.has_fields_to_adopt(wanted) {
            version = self.adopt(&api, wanted, &version).await?;
        }
        let mut body = wanted.object();
        body["metadata"]["uid"] = (*live.uid).into();
        body["metadata"]["resourceVersion"] = version.into();
        let params = PatchParams::apply(FIELD_MANAGER).force();
        let patch = Patch::Apply(body);
        call("apply", &object, api.patch(name, &params, &patch)).await
    }

    /// Adopts the fields that the operators did not apply. Returns the new version.
    async fn adopt(
        &self,
        api: &Api<DynamicObject>,
        wanted: &WantedNad,
        version: &str,
    ) -> Result<String, Error> {
        let name = &wanted.network.name;
        let object = described(&wanted.namespace, name);
        let live = call("read", &object, api.get(name)).await?;
        if live.metadata.resource_version.as_deref() != Some(version) {
            return Err(Error::conflict("adopt", object));
        }
        let Some(patch) = adoption(&live.metadata, AdoptedFields::OfCreation) else {
            return Ok(version.to_owned());
        };
        let patch = Patch::Json::<()>(patch);
        let taken = call("adopt", &object, api.patch(name, &patch_params(), &patch)).await?;
        Ok(taken.metadata.resource_version.unwrap_or_default())
    }

    /// Deletes the `NetworkAttachmentDefinition`, unless it is deleted already.
    pub(crate) async fn delete(&self, name: &str, stale: &StaleNad) -> Result<(), Error> {
        let api = self.nads(&stale.namespace);
        let object = described(&stale.namespace, name);
        let params = with_uid(&stale.uid);
        found(call("delete", &object, api.delete(name, &params)).await).map(drop)
    }

    /// Returns whether the API server says that the network does not exist. An unknown kind is an error.
    pub(crate) async fn is_deleted(&self, network: &NetworkRef) -> Result<bool, Error> {
        let api = self.networks(network);
        let read = call("read", network, api.get_metadata(&network.name)).await;
        Ok(found(read)?.is_none())
    }

    /// Adds or removes the operator's finalizer.
    pub(crate) async fn change_finalizer(
        &self,
        network: &NetworkRef,
        object: &Cached<StoredNetwork>,
        add: bool,
    ) -> Result<Option<DynamicObject>, Error> {
        let (uid, current) = (Some(&*object.uid), object.metadata.finalizers.as_slice());
        let patch: Option<JsonPatch> = if add {
            finalizers::addition(
                Some(&object.version.to_string()),
                current,
                NETWORK_FINALIZER,
            )
        } else {
            finalizers::removal(uid, current, NETWORK_FINALIZER)
        };
        let Some(patch) = patch else { return Ok(None) };
        let patch = Patch::Json(patch);
        self.patch(network, "change the finalizers of", &patch)
            .await
    }

    /// Sets or removes the annotation that names the namespace of the `NetworkAttachmentDefinition`.
    pub(crate) async fn set_last_namespace(
        &self,
        network: &NetworkRef,
        object: &Cached<StoredNetwork>,
        namespace: Option<&str>,
    ) -> Result<Option<DynamicObject>, Error> {
        let patch = Patch::Merge(json!({
            "metadata": {"uid": object.uid, "annotations": {LAST_NAMESPACE_ANNOTATION: namespace}},
        }));
        self.patch(network, "annotate", &patch).await
    }

    /// Writes the condition `Ready`.
    pub(crate) async fn write_ready(
        &self,
        network: &NetworkRef,
        object: &Cached<StoredNetwork>,
        ready: &Condition,
    ) -> Result<Option<DynamicObject>, Error> {
        let body = json!({
            "apiVersion": API_VERSION,
            "kind": network.kind.as_str(),
            "metadata": {"name": network.name, "uid": object.uid},
            "status": {"conditions": [ready]},
        });
        let api = self.networks(network);
        let params = PatchParams::apply(FIELD_MANAGER).force();
        let patch = Patch::Apply(body);
        let written = api.patch_status(&network.name, &params, &patch);
        found(call("write the status of", network, written).await)
    }

    async fn patch(
        &self,
        network: &NetworkRef,
        verb: &'static str,
        patch: &Patch<Value>,
    ) -> Result<Option<DynamicObject>, Error> {
        let api = self.networks(network);
        let params = patch_params();
        let patched = api.patch(&network.name, &params, patch);
        found(call(verb, network, patched).await)
    }

    fn networks(&self, network: &NetworkRef) -> Api<DynamicObject> {
        let kind = network.kind;
        let kind = Kind::in_namespace(GROUP, kind.as_str(), kind.plural());
        kind.api(&self.client, &network.namespace)
    }

    fn nads(&self, namespace: &str) -> Api<DynamicObject> {
        Kind::NETWORK_ATTACHMENT_DEFINITION.api(&self.client, namespace)
    }
}

fn described(namespace: &str, name: &str) -> String {
    format!("NetworkAttachmentDefinition {namespace}/{name}")
}
