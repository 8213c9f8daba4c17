//! The requests of the controller. Each change only applies to the version or the uid that was
//! read.

use kube::{
    Api, Client,
    api::{DynamicObject, Patch, PatchParams},
};
use serde_json::json;

use crate::{
    api::{
        Condition, FIELD_MANAGER, NETWORK_FINALIZER,
        annotations::{LAST_NAMESPACE_ANNOTATION, OWNER_ANNOTATION},
    },
    base::{
        finalizers::{FinalizerChange, Finalizers},
        object::Cached,
    },
    controllers::writes::calls::{ResourceRef, network_kind, undecodable},
    k8s::{
        apply::{AdoptedFields, Kind, Mark, adoption_with_copies, patch_params, post_params},
        call::{CallError as Error, Deletion, call, delete, found, patch_as_text, with_uid},
    },
    rules::network::{
        NetworkRef, StoredNad, WantedNad, plan::StaleNad, stored_network::StoredNetwork,
    },
};

#[derive(Clone)]
pub(crate) struct NetworkWriter {
    client: Client,
}

impl NetworkWriter {
    pub(crate) fn new(client: Client) -> Self {
        Self { client }
    }

    /// Creates the `NetworkAttachmentDefinition`. Fails if another network has just created one
    /// with this name.
    pub(crate) async fn create(&self, wanted: &WantedNad) -> Result<DynamicObject, Error> {
        let object = described(&wanted.namespace, &wanted.network.name);
        let body: DynamicObject =
            serde_json::from_value(wanted.object()).map_err(|error| undecodable(&object, error))?;
        let api = self.nads(&wanted.namespace);
        call("create", &object, api.create(&post_params(), &body)).await
    }

    /// Changes the `NetworkAttachmentDefinition`. First, it adopts fields of both operators if
    /// necessary, so that the apply removes those that are not wanted.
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

    /// Adopts the fields that this operator or the upstream operator wrote without server-side
    /// apply, and those of a restore. Returns the new version.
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
        let fields = AdoptedFields::OfCreation;
        let mark = Mark::annotation(OWNER_ANNOTATION);
        let Some(patch) = adoption_with_copies(&live.metadata, fields, &wanted.object(), mark)
        else {
            return Ok(version.to_owned());
        };
        let patch = Patch::Json::<()>(patch);
        let taken = call("adopt", &object, api.patch(name, &patch_params(), &patch)).await?;
        Ok(taken.metadata.resource_version.unwrap_or_default())
    }

    /// Deletes the `NetworkAttachmentDefinition`, unless it is deleted already.
    pub(crate) async fn delete(&self, name: &str, stale: &StaleNad) -> Result<Deletion, Error> {
        let api = self.nads(&stale.namespace);
        let object = described(&stale.namespace, name);
        let params = with_uid(&stale.uid);
        call("delete", &object, delete(&api, name, &params)).await
    }

    /// Returns whether the API server says that the network does not exist. An unknown kind is an
    /// error.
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
        change: FinalizerChange,
    ) -> Result<Option<String>, Error> {
        let current = Finalizers {
            uid: &object.uid,
            version: &object.version.to_string(),
            names: &object.finalizers(),
        };
        ResourceRef::of_network(network, &object.uid)
            .change_finalizer(&self.client, current, change, NETWORK_FINALIZER)
            .await
    }

    /// Sets or removes the annotation that names the namespace of the
    /// `NetworkAttachmentDefinition`.
    pub(crate) async fn set_last_namespace(
        &self,
        network: &NetworkRef,
        object: &Cached<StoredNetwork>,
        namespace: Option<&str>,
    ) -> Result<Option<String>, Error> {
        let patch = Patch::Merge(json!({
            "metadata": {"uid": object.uid, "annotations": {LAST_NAMESPACE_ANNOTATION: namespace}},
        }));
        let api = self.networks(network);
        let params = patch_params();
        let annotated = patch_as_text(&api, &network.name, &params, &patch);
        found(call("annotate", network, annotated).await)
    }

    /// Writes the condition `Ready`.
    pub(crate) async fn write_ready(
        &self,
        network: &NetworkRef,
        object: &Cached<StoredNetwork>,
        ready: &Condition,
    ) -> Result<Option<String>, Error> {
        ResourceRef::of_network(network, &object.uid)
            .write_status(&self.client, FIELD_MANAGER, &json!({"conditions": [ready]}))
            .await
    }

    fn networks(&self, network: &NetworkRef) -> Api<DynamicObject> {
        network_kind(network).api(&self.client, &network.namespace)
    }

    fn nads(&self, namespace: &str) -> Api<DynamicObject> {
        Kind::NETWORK_ATTACHMENT_DEFINITION.api(&self.client, namespace)
    }
}

fn described(namespace: &str, name: &str) -> String {
    format!("NetworkAttachmentDefinition {namespace}/{name}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{rules::network::NetworkKind, testing::fake_api::FakeApi};

    /// The spec is too deep for `serde_json`, so the write fails if the writer decodes it.
    #[tokio::test(start_paused = true)]
    async fn the_spec_in_the_answer_to_a_write_is_not_decoded() {
        let network = NetworkRef {
            kind: NetworkKind::Ovs,
            namespace: "a".into(),
            name: "net".into(),
        };
        let spec = (0..200).fold(json!(0), |inner, _| json!([inner]));
        let object = json!({"metadata": {"name": "net", "uid": "u"}, "spec": spec});
        let stored = Cached {
            uid: "u".into(),
            version: 1,
            body: StoredNetwork::decode(&object.to_string()).unwrap(),
        };
        let api = FakeApi::default();
        api.put(&network_kind(&network).path("a"), object);
        let writer = NetworkWriter::new(api.client());
        let answer = writer.set_last_namespace(&network, &stored, Some("b"));
        let written = StoredNetwork::decode(&answer.await.unwrap().unwrap()).unwrap();
        assert_eq!(written.last_namespace(), Some("b"));
    }
}
