//! An object in a cache, and how it is decoded.

use std::ops::Deref;

use kube::api::ObjectMeta;
use serde::{Serialize, de::DeserializeOwned};

use crate::k8s::{call::CallError, object::RawObject};

/// An object in a cache. It dereferences to the part that is used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cached<T> {
    /// The uid, which distinguishes the object from others with the same name.
    pub uid: Box<str>,
    /// The resource version.
    pub version: u64,
    /// The part that is used.
    pub body: T,
}

impl<T> Cached<T> {
    /// Returns the object with the version and the body after a write of this process.
    #[must_use]
    pub fn with(&self, version: u64, body: T) -> Self {
        Self {
            uid: self.uid.clone(),
            version,
            body,
        }
    }
}

impl<T: DeserializeOwned> Cached<T> {
    /// Decodes an object that the API server returned for a read.
    pub fn read(answer: &impl Serialize) -> Result<Self, CallError> {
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

/// Returns the resource version in the answer to a write. Without one, returns 0, which the caches ignore.
pub fn version_of(metadata: &ObjectMeta) -> u64 {
    let version = metadata.resource_version.as_deref().unwrap_or_default();
    version.parse().unwrap_or_default()
}

/// Decodes an object that has a `Deserialize` implementation.
pub fn from_json<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    serde_json::from_str(text).map_err(|error| error.to_string())
}

impl<T> Deref for Cached<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.body
    }
}
