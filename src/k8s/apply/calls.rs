//! The requests of the applier.

use kube::{
    Api, Client,
    api::{DynamicObject, Patch, PatchParams, PostParams},
};
use serde::Serialize;
use serde_json::{Value, json};

use super::{Error, FIELD_MANAGER, INITIAL_FIELD_MANAGER, ObjectRef, patch_params};
use crate::k8s::call::{self, CallError, Deletion, with_uid};

/// Sends requests about objects of the cluster and of one namespace.
pub(super) struct ApplierCalls {
    pub(super) client: Client,
    pub(super) namespace: String,
}

impl ApplierCalls {
    /// Reads an object. `None` if it does not exist.
    pub(super) async fn get(&self, object: &ObjectRef) -> Result<Option<DynamicObject>, Error> {
        let read = call::call("read", object, self.api(object).get(&object.name)).await;
        call::found(read).map_err(|error| Error::of_call(object, error))
    }

    /// Creates an object with initial content, which users manage afterwards. Also succeeds if the
    /// object already exists.
    pub(super) async fn create(&self, object: &ObjectRef, rendering: &Value) -> Result<(), Error> {
        let body: DynamicObject = serde_json::from_value(rendering.clone())
            .map_err(|error| CallError::new("create", object, kube::Error::SerdeError(error)))?;
        let params = PostParams {
            field_manager: Some(INITIAL_FIELD_MANAGER.into()),
            ..PostParams::default()
        };
        match call_for_object("create", object, self.api(object).create(&params, &body)).await {
            Err(Error::Call(error)) if error.is_already_exists() => Ok(()),
            created => created.map(drop),
        }
    }

    /// Applies an object. Returns its new state.
    pub(super) async fn apply(
        &self,
        object: &ObjectRef,
        rendering: &Value,
    ) -> Result<DynamicObject, Error> {
        let params = PatchParams::apply(FIELD_MANAGER).force();
        let patch = Patch::Apply(rendering);
        self.patch("apply", object, &params, &patch).await
    }

    /// Sends a patch that gives the fields of others to this operator, or removes them.
    pub(super) async fn adopt(
        &self,
        object: &ObjectRef,
        patch: json_patch::Patch,
    ) -> Result<(), Error> {
        let patch = Patch::Json::<()>(patch);
        let adopted = self.patch("adopt", object, &patch_params(), &patch).await;
        adopted.map(drop)
    }

    /// Checks with a dry run that the API server allows the rendered object. The patch replaces
    /// whole top-level fields such as `spec`, so that it drops the additions of other field
    /// managers.
    pub(super) async fn check(&self, object: &ObjectRef, rendering: &Value) -> Result<(), Error> {
        let operations: Value = rendering
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(field, _)| !["apiVersion", "kind", "metadata"].contains(&field.as_str()))
            .map(|(field, value)| json!({"op": "add", "path": format!("/{field}"), "value": value}))
            .collect();
        let patch = serde_json::from_value(operations)
            .map_err(|error| CallError::new("check", object, kube::Error::SerdeError(error)))?;
        let params = PatchParams {
            dry_run: true,
            ..patch_params()
        };
        let patch = Patch::Json::<()>(patch);
        let checked = self.patch("check", object, &params, &patch).await;
        checked.map(drop)
    }

    async fn patch<P: Serialize + std::fmt::Debug>(
        &self,
        verb: &'static str,
        object: &ObjectRef,
        params: &PatchParams,
        patch: &Patch<P>,
    ) -> Result<DynamicObject, Error> {
        let api = self.api(object);
        call_for_object(verb, object, api.patch(&object.name, params, patch)).await
    }

    /// Deletes the object with this uid.
    pub(super) async fn delete(&self, object: &ObjectRef, uid: &str) -> Result<Deletion, Error> {
        let api = self.api(object);
        let params = with_uid(uid);
        call_for_object("delete", object, call::delete(&api, &object.name, &params)).await
    }

    fn api(&self, object: &ObjectRef) -> Api<DynamicObject> {
        object.kind.api(&self.client, &self.namespace)
    }
}

async fn call_for_object<T>(
    verb: &'static str,
    object: &ObjectRef,
    request: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, Error> {
    let answer = call::call(verb, object, request).await;
    answer.map_err(|error| Error::of_call(object, error))
}
