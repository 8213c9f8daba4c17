//! Reads, deletes and patches one object. A dry run only reads.

use std::fmt;

use kube::{
    Api, Resource,
    api::{DeleteParams, ObjectMeta, Patch, PropagationPolicy},
    core::NamespaceResourceScope,
};
use serde::{Serialize, de::DeserializeOwned};

use super::Cleaner;
use crate::k8s::{
    apply::patch_params,
    call::{CallError, call, found, with_uid},
};

impl Cleaner {
    pub(super) fn namespaced<K>(&self) -> Api<K>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// Reads an object. None if it or its kind does not exist.
    pub(super) async fn read<K>(
        &self,
        api: &Api<K>,
        kind: &str,
        name: &str,
    ) -> Result<Option<K>, CallError>
    where
        K: Clone + fmt::Debug + DeserializeOwned,
    {
        match found(call("read", format!("{kind} {name}"), api.get(name)).await) {
            Err(error) if error.is_unknown_kind() => Ok(None),
            other => other,
        }
    }

    /// Deletes the object with that uid, unless this is a dry run.
    pub(super) async fn delete<K>(
        &self,
        api: &Api<K>,
        kind: &str,
        metadata: &ObjectMeta,
    ) -> Result<(), CallError>
    where
        K: Clone + fmt::Debug + DeserializeOwned,
    {
        if self.dry_run {
            return Ok(());
        }
        let name = metadata.name.as_deref().unwrap_or_default();
        let params = DeleteParams {
            // This is the default for most kinds, but a Job would leave its pods running.
            propagation_policy: Some(PropagationPolicy::Background),
            ..with_uid(metadata.uid.as_deref().unwrap_or_default())
        };
        found(
            call(
                "delete",
                format!("{kind} {name}"),
                api.delete(name, &params),
            )
            .await,
        )
        .map(drop)
    }

    /// Patches an object, unless this is a dry run. False if the object does not exist.
    pub(super) async fn patch<K, P>(
        &self,
        api: &Api<K>,
        object: &str,
        name: &str,
        patch: &Patch<P>,
    ) -> Result<bool, CallError>
    where
        K: Clone + fmt::Debug + DeserializeOwned,
        P: Serialize + fmt::Debug,
    {
        if self.dry_run {
            return Ok(true);
        }
        let params = patch_params();
        let request = api.patch_metadata(name, &params, patch);
        found(call("patch", object, request).await).map(|patched| patched.is_some())
    }
}
