//! Finalizers on the networks and pools of users. Without an operator, nobody else removes them,
//! and the objects could not be deleted.

use std::fmt::Debug;

use kube::{
    Api, Resource,
    api::{ObjectMeta, Patch},
    core::{NamespaceResourceScope, Status},
};
use serde::de::DeserializeOwned;

use super::Cleaner;
use crate::{
    api::{
        NETWORK_FINALIZER, OVSNetwork, POOL_FINALIZER, SriovIBNetwork, SriovNetwork,
        SriovNetworkPoolConfig,
    },
    base::{
        finalizers::{FinalizerChange, Finalizers},
        json_scan::member,
    },
    cli::output,
    k8s::{
        call::{CallError, call, found},
        collection::Collection,
        object::RawObject,
    },
};

/// The number of times that the command tries to change an object that others change at the same
/// time.
const ATTEMPTS: usize = 3;

impl Cleaner {
    /// Removes the finalizers. The objects stay.
    pub(super) async fn remove_finalizers(&mut self) {
        self.remove_finalizer::<SriovNetwork>(NETWORK_FINALIZER)
            .await;
        self.remove_finalizer::<SriovIBNetwork>(NETWORK_FINALIZER)
            .await;
        self.remove_finalizer::<OVSNetwork>(NETWORK_FINALIZER).await;
        self.remove_finalizer::<SriovNetworkPoolConfig>(POOL_FINALIZER)
            .await;
    }

    async fn remove_finalizer<K>(&mut self, finalizer: &str)
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
            + Clone
            + Debug
            + DeserializeOwned,
    {
        let kind = K::kind(&());
        let objects = match self.list::<K>(None).await {
            Err(error) if error.is_forbidden() => {
                let namespace = &self.namespace;
                output::print_progress(format_args!(
                    "skipped: {kind} objects outside of {namespace}, because you have no permission to list them"
                ));
                self.list::<K>(Some(namespace)).await
            }
            other => other,
        };
        let objects = match objects {
            Ok(objects) => objects,
            Err(error) if error.is_unknown_kind() => return,
            Err(error) => return self.problems.push(error.into()),
        };
        for object in objects {
            let name = object.name.clone().unwrap_or_default();
            let namespace = object.namespace.clone().unwrap_or_default();
            // The other installation manages the networks of all namespaces.
            if self.is_second && (finalizer == NETWORK_FINALIZER || namespace != self.namespace) {
                continue;
            }
            let what = format!("{kind} {namespace}/{name}");
            let api: Api<K> = Api::namespaced(self.client.clone(), &namespace);
            match self.remove_from(&api, &what, object, finalizer).await {
                Ok(true) => self.print_step(&format!("remove finalizer {finalizer} of {what}")),
                Ok(false) => {}
                // Only warn, so that a user of another namespace cannot block the uninstallation.
                Err(error) if namespace != self.namespace && can_user_cause(&error) => {
                    output::print_to_stderr(format_args!(
                        "warning: {what} keeps finalizer {finalizer}: {}",
                        error.message()
                    ));
                }
                Err(error) => self.problems.push(error.into()),
            }
        }
    }

    /// Lists the objects with finalizers. Keeps only a part of their metadata, because users can
    /// create very large objects.
    async fn list<K: Resource<DynamicType = ()>>(
        &self,
        namespace: Option<&str>,
    ) -> Result<Vec<ObjectMeta>, CallError> {
        let mut found = Vec::new();
        let collection = Collection::of::<K>(namespace)
            .metadata_only()
            .in_small_pages();
        let keep = |page: Vec<RawObject>| {
            let all = page
                .iter()
                .filter_map(|object| serde_json::from_str(member(&object.text, "metadata")?).ok());
            let with_finalizers = all.filter(|metadata: &ObjectMeta| metadata.finalizers.is_some());
            found.extend(with_finalizers.map(|metadata| ObjectMeta {
                annotations: None,
                labels: None,
                managed_fields: None,
                ..metadata
            }));
        };
        collection.list(&self.client, keep).await?;
        Ok(found)
    }

    /// Removes the finalizer from one object. Returns false if the object does not have it.
    pub(super) async fn remove_from<K: Clone + Debug + DeserializeOwned>(
        &self,
        api: &Api<K>,
        what: &str,
        mut metadata: ObjectMeta,
        finalizer: &str,
    ) -> Result<bool, CallError> {
        let name = metadata.name.clone().unwrap_or_default();
        for _ in 0..ATTEMPTS {
            let Some(removal) = Finalizers::of(&metadata).patch(FinalizerChange::Remove, finalizer)
            else {
                return Ok(false);
            };
            match self
                .patch(api, what, &name, &Patch::Json::<()>(removal))
                .await
            {
                Err(error) if error.is_conflict() => {}
                other => return other,
            }
            let current = found(call("read", what, api.get_metadata(&name)).await)?;
            metadata = current.map_or_default(|current| current.metadata);
        }
        Err(CallError::conflict("patch", what))
    }
}

/// Returns true if the owner of an object can cause the error. The owner can keep changing the
/// object, make it too large for etcd, or store invalid metadata. So only an error about the caller
/// or the connection fails the command.
fn can_user_cause(error: &CallError) -> bool {
    let is_about_object = |status: &Status| !matches!(status.code, 401 | 403 | 429 | 503);
    error.is_timeout() || error.status().is_some_and(is_about_object)
}

#[cfg(test)]
mod tests {
    use http::StatusCode;
    use serde_json::json;

    use super::*;
    use crate::testing::fake_api::FakeApi;

    #[tokio::test]
    async fn a_network_of_a_user_does_not_fail_the_cleanup() {
        let api = FakeApi::default();
        for namespace in ["sriov", "tenant"] {
            let metadata = json!({"name": namespace, "namespace": namespace, "finalizers": [NETWORK_FINALIZER]});
            for scope in [String::new(), format!("/namespaces/{namespace}")] {
                api.put(
                    &format!("/apis/sriovnetwork.openshift.io/v1{scope}/sriovnetworks"),
                    json!({"metadata": metadata}),
                );
            }
        }
        for (status, attempts, failed) in [
            (StatusCode::CONFLICT, ATTEMPTS, 1),
            (StatusCode::GATEWAY_TIMEOUT, 1, 1),
            (StatusCode::UNPROCESSABLE_ENTITY, 1, 1),
            (StatusCode::PAYLOAD_TOO_LARGE, 1, 1),
            (StatusCode::INTERNAL_SERVER_ERROR, 1, 1),
            (StatusCode::FORBIDDEN, 1, 2),
            (StatusCode::SERVICE_UNAVAILABLE, 1, 2),
        ] {
            let before = api.requests("PATCH").len();
            api.fail("PATCH", Some(status));
            let mut cleaner = Cleaner::new(api.client(), "sriov".into(), Vec::new(), false);
            cleaner
                .remove_finalizer::<SriovNetwork>(NETWORK_FINALIZER)
                .await;
            assert_eq!(api.requests("PATCH").len() - before, 2 * attempts);
            let problems = cleaner.problems;
            assert!(
                problems.len() == failed && problems[0].text.contains("sriov/sriov"),
                "{problems:?}"
            );
        }
    }
}
