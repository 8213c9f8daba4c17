//! Finalizers on the networks and pools of users. Without an operator, nobody else removes them, and the objects could not be
//! deleted.

use std::fmt::Debug;

use kube::{
    Api, Resource, ResourceExt,
    api::{ListParams, ObjectMeta, Patch},
    core::NamespaceResourceScope,
};
use serde::de::DeserializeOwned;

use super::Cleaner;
use crate::{
    api::{
        NETWORK_FINALIZER, OVSNetwork, POOL_FINALIZER, SriovIBNetwork, SriovNetwork,
        SriovNetworkPoolConfig,
    },
    cli::output,
    k8s::{
        apply::{FinalizerChange, Finalizers},
        call::{CallError, call, found},
    },
};

/// How often the command tries to change an object that others change at the same time.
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
        let everywhere: Api<K> = Api::all(self.client.clone());
        let params = ListParams::default();
        let objects = match call("list", K::plural(&()), everywhere.list_metadata(&params)).await {
            Err(error) if error.is_forbidden() => {
                let namespace = &self.namespace;
                output::print_progress(format_args!(
                    "skipped: {kind} objects outside of {namespace}, because you have no right to list them"
                ));
                let own: Api<K> = self.namespaced();
                call("list", K::plural(&()), own.list_metadata(&params)).await
            }
            other => other,
        };
        let objects = match objects {
            Ok(objects) => objects.items,
            Err(error) if error.is_unknown_kind() => return,
            Err(error) => return self.problems.push(error.into()),
        };
        for object in objects {
            let (name, namespace) = (object.name_any(), object.namespace().unwrap_or_default());
            let what = format!("{kind} {namespace}/{name}");
            let api: Api<K> = Api::namespaced(self.client.clone(), &namespace);
            match self
                .remove_from(&api, &what, object.metadata, finalizer)
                .await
            {
                Ok(true) => self.print_step(&format!("remove finalizer {finalizer} of {what}")),
                Ok(false) => {}
                // Otherwise, a user could make each uninstallation fail.
                Err(error) if error.is_conflict() && namespace != self.namespace => {
                    output::print_to_stderr(format_args!(
                        "warning: {what} keeps finalizer {finalizer}, because somebody keeps changing its finalizers"
                    ));
                }
                Err(error) => self.problems.push(error.into()),
            }
        }
    }

    /// Removes the finalizer from one object. Returns false if the object does not have it.
    async fn remove_from<K: Clone + Debug + DeserializeOwned>(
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
            metadata = current.map(|current| current.metadata).unwrap_or_default();
        }
        Err(CallError::conflict("patch", what))
    }
}

#[cfg(test)]
mod tests {
    use http::StatusCode;
    use serde_json::json;

    use super::*;
    use crate::k8s::fake_api::FakeApi;

    #[tokio::test]
    async fn a_user_who_keeps_changing_finalizers_does_not_fail_the_cleanup() {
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
        api.fail("PATCH", Some(StatusCode::CONFLICT));
        let mut cleaner = Cleaner::new(api.client(), "sriov".into(), Vec::new(), false);
        cleaner
            .remove_finalizer::<SriovNetwork>(NETWORK_FINALIZER)
            .await;
        assert_eq!(api.requests("PATCH").len(), 2 * ATTEMPTS);
        let problems = cleaner.problems;
        assert!(
            problems.len() == 1 && problems[0].text.contains("sriov/sriov"),
            "{problems:?}"
        );
    }
}
