//! Deletes what the operator deployed. The controller and `sriov-operator cleanup` use the same
//! functions.
//!
//! The webhook configurations of a component are deleted before the backend that answers them, so
//! that no call fails.

use std::time::Duration;

use tokio::time::sleep;

use super::{Applier, Error, ObjectRef};

/// The time for which a webhook backend outlives its configuration. An API server calls the webhook
/// until its watch shows the deletion, and a call without a backend fails.
const BACKEND_OUTLIVES: Duration = Duration::from_secs(1);

/// The result of a deletion.
#[derive(Debug, Default)]
pub(crate) struct TeardownOutcome {
    /// Objects that existed. They are deleted, or being deleted.
    pub(crate) removed: Vec<ObjectRef>,
    /// Objects that could not be deleted.
    pub(crate) errors: Vec<Error>,
    /// True if a webhook configuration could not be deleted. The API server then still needs its
    /// backend and its certificate.
    pub(crate) is_registered: bool,
}

/// Deletes those of the objects that exist and belong to the operator: webhook configurations
/// first, then the others in reverse order. Continues with the next object after an error. But if a
/// webhook configuration stays, the others stay too, because the API server could deny requests
/// without an answer.
pub(crate) async fn remove(applier: &Applier, mut objects: Vec<ObjectRef>) -> TeardownOutcome {
    objects.reverse();
    objects.sort_by_key(|object| !object.kind.is_webhook_configuration());
    let mut removal = TeardownOutcome::default();
    let mut calls_may_come = false;
    for object in objects {
        let is_configuration = object.kind.is_webhook_configuration();
        if removal.is_registered && !is_configuration {
            break;
        }
        if calls_may_come && !is_configuration {
            sleep(BACKEND_OUTLIVES).await;
            calls_may_come = false;
        }
        match applier.remove(&object).await {
            Ok(true) => {
                calls_may_come |= is_configuration;
                removal.removed.push(object);
            }
            Ok(false) => {}
            Err(error) => {
                removal.is_registered |= is_configuration;
                removal.errors.push(error);
            }
        }
    }
    removal
}

#[cfg(test)]
mod tests {
    use http::StatusCode;
    use serde_json::json;

    use super::*;
    use crate::{
        rules::render::{Component, inventory},
        settings::ClusterType,
        testing::fake_api::FakeApi,
    };

    const CONFIGURATIONS: &str =
        "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations";
    const SERVICES: &str = "/api/v1/namespaces/sriov/services";

    #[tokio::test(start_paused = true)]
    async fn a_backend_stays_as_long_as_its_configuration() {
        let api = FakeApi::default();
        let configuration = "network-resources-injector-config";
        let service = "network-resources-injector-service";
        let labels = json!({"app.kubernetes.io/managed-by": "sriov-operator"});
        for (path, name) in [(CONFIGURATIONS, configuration), (SERVICES, service)] {
            let metadata = json!({"name": name, "uid": "u", "labels": labels});
            api.put(path, json!({"metadata": metadata}));
        }
        let applier = Applier::new(api.client(), "sriov");
        let objects = || {
            ObjectRef::all(inventory::objects(
                Component::Injector,
                ClusterType::Kubernetes,
            ))
        };
        api.fail("DELETE", Some(StatusCode::FORBIDDEN));
        let removal = remove(&applier, objects()).await;
        assert!(removal.removed.is_empty() && removal.errors.len() == 1);
        api.fail("DELETE", None);
        let removal = remove(&applier, objects()).await;
        assert!(removal.errors.is_empty(), "{removal:?}");
        assert!(api.get(CONFIGURATIONS, configuration).is_none());
        assert!(api.get(SERVICES, service).is_none());
    }
}
