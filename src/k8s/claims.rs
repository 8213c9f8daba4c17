//! The collections of Dynamic Resource Allocation. Kubernetes serves them from version 1.34.

use kube::Client;
use serde::de::DeserializeOwned;

use super::{
    apply::Kind,
    call::{CallError, found},
    collection::Collection,
};

const API: &str = "/apis/resource.k8s.io/v1";

pub(crate) const DEVICE_CLASS: Kind =
    Kind::in_cluster("resource.k8s.io", "DeviceClass", "deviceclasses");

/// Returns the `ResourceClaim`s of a namespace, or of all namespaces.
pub(crate) fn claims(namespace: Option<&str>) -> Collection {
    Collection::new(match namespace {
        Some(namespace) => format!("{API}/namespaces/{namespace}/resourceclaims"),
        None => format!("{API}/resourceclaims"),
    })
}

pub(crate) fn templates(namespace: &str) -> Collection {
    Collection::new(format!(
        "{API}/namespaces/{namespace}/resourceclaimtemplates"
    ))
}

pub(crate) fn classes() -> Collection {
    Collection::new(format!("{API}/deviceclasses"))
}

/// Returns the `ResourceSlice`s of a driver.
pub(crate) fn slices(driver: &str) -> Collection {
    Collection::new(format!("{API}/resourceslices")).with_field("spec.driver", driver)
}

/// Reads an object of these collections. Returns `None` if it does not exist, and fails if the API
/// does not exist.
pub(crate) async fn get<T: DeserializeOwned>(
    client: &Client,
    all: &Collection,
    name: &str,
) -> Result<Option<T>, CallError> {
    match all.get_existing(client, name).await {
        Err(error) if lacks_api(&error) => Err(error),
        result => found(result),
    }
}

/// Returns true if a request failed because the cluster does not serve this version of the API.
pub(crate) fn lacks_api(error: &CallError) -> bool {
    // A cluster that serves only an earlier version answers with `NotFound`, but names no object.
    let details = error.status().and_then(|status| status.details.as_ref());
    error.is_unknown_kind() || error.is_not_found() && details.is_some_and(|it| it.name.is_empty())
}
