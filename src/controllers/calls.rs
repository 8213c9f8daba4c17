//! Kinds, references and errors that several controllers need for their requests.

use k8s_openapi::api::core::v1::ObjectReference;

use crate::{
    api::{API_VERSION, GROUP},
    k8s::{apply::Kind, call::CallError},
};

pub(super) const CONFIG: Kind =
    Kind::in_namespace(GROUP, "SriovOperatorConfig", "sriovoperatorconfigs");
pub(super) const NODE_STATE: Kind =
    Kind::in_namespace(GROUP, "SriovNetworkNodeState", "sriovnetworknodestates");
pub(super) const POLICY: Kind =
    Kind::in_namespace(GROUP, "SriovNetworkNodePolicy", "sriovnetworknodepolicies");
pub(super) const POOL: Kind =
    Kind::in_namespace(GROUP, "SriovNetworkPoolConfig", "sriovnetworkpoolconfigs");

/// Returns the reference to a custom resource, for Events. `kubectl describe` shows only Events with the uid of the object.
pub(crate) fn reference(kind: &str, namespace: &str, name: &str, uid: &str) -> ObjectReference {
    ObjectReference {
        api_version: Some(API_VERSION.into()),
        kind: Some(kind.into()),
        namespace: Some(namespace.into()),
        name: Some(name.into()),
        uid: Some(uid.into()),
        ..ObjectReference::default()
    }
}

/// The error of an object that does not decode.
pub(crate) fn undecodable(object: &str, error: serde_json::Error) -> CallError {
    CallError::new("decode", object, kube::Error::SerdeError(error))
}
