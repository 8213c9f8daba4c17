//! The collections of Dynamic Resource Allocation. Kubernetes serves them from version 1.34.

use super::{apply::Kind, collection::Collection};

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
