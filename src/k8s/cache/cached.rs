//! Decodes the objects of a cache.

use kube::api::ObjectMeta;
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    base::object::Cached,
    k8s::{call::CallError, object::RawObject},
};

impl<T: DeserializeOwned> Cached<T> {
    /// Decodes an object that the API server returned for a read.
    pub(crate) fn read(answer: &impl Serialize) -> Result<Self, CallError> {
        let decode = || {
            let text = serde_json::to_string(answer)?;
            let RawObject { uid, version, .. } = RawObject::parse(&text)?;
            let body = serde_json::from_str(&text)?;
            Ok(Self { uid, version, body })
        };
        decode()
            .map_err(|error| CallError::new("decode", "an object", kube::Error::SerdeError(error)))
    }
}

/// Returns the resource version in the answer to a write. Without one, returns 0, which the caches
/// ignore.
pub(crate) fn version_of(metadata: &ObjectMeta) -> u64 {
    let version = metadata.resource_version.as_deref().unwrap_or_default();
    version.parse().unwrap_or_default()
}

/// Decodes an object that has a `Deserialize` implementation.
pub(crate) fn from_json<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    serde_json::from_str(text).map_err(|error| error.to_string())
}
