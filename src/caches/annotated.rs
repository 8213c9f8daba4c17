//! Policies and pools as their caches keep them.

use std::ops::Deref;

use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;

use super::Cache;
use crate::rules::{
    model::pool::Pool,
    rollout::stored::{StoredPolicy, StoredPool},
    validate::{ResourceKind, annotation_warnings},
};

pub(crate) type CachedPolicy = Annotated<StoredPolicy>;
pub(crate) type CachedPool = Annotated<StoredPool>;

/// A stored object, with the data for which its released type has no field.
#[derive(Clone, Debug)]
pub(crate) struct Annotated<T> {
    pub(crate) stored: T,
    /// The warnings about annotations that are invalid or have no effect.
    pub(crate) warnings: Vec<String>,
}

/// The parts of an object on which its warnings depend.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Head {
    metadata: HeadMetadata,
    spec: Value,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct HeadMetadata {
    name: String,
    annotations: Value,
}

impl<T: DeserializeOwned> Annotated<T> {
    pub(super) fn decode(kind: ResourceKind, text: &str) -> Result<Self, serde_json::Error> {
        let Head { metadata, spec } = serde_json::from_str(text)?;
        Ok(Self {
            stored: serde_json::from_str(text)?,
            warnings: annotation_warnings(kind, &metadata.name, &metadata.annotations, &spec),
        })
    }
}

impl<T> Deref for Annotated<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.stored
    }
}

impl Cache<CachedPool> {
    /// Returns the pools that select nodes.
    pub(crate) fn selecting_nodes(&self) -> Vec<Pool> {
        self.read(|pools| pools.values().filter_map(|it| it.nodes.clone()).collect())
    }
}
