//! The collection of all `NetworkAttachmentDefinition`s (NADs).

use crate::k8s::collection::Collection;

/// The NADs of all namespaces. Tenants can create them, with more than a megabyte each.
pub(crate) fn nad_collection() -> Collection {
    Collection::new("/apis/k8s.cni.cncf.io/v1/network-attachment-definitions").in_small_pages()
}
