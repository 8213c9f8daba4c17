//! Adds the warnings about annotations to the cached policies and pools. Their own decoders cannot
//! do that, because `rollout` is above `validate` in the layers.

use serde::Deserialize;
use serde_json::Value;

use crate::rules::{
    rollout::stored::{StoredPolicy, StoredPool},
    validate::{ResourceKind, annotation_warnings},
};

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

fn warnings(kind: ResourceKind, text: &str) -> serde_json::Result<Vec<String>> {
    let Head { metadata, spec } = serde_json::from_str(text)?;
    Ok(annotation_warnings(
        kind,
        &metadata.name,
        &metadata.annotations,
        &spec,
    ))
}

pub(super) fn decode_policy(text: &str) -> serde_json::Result<StoredPolicy> {
    Ok(StoredPolicy {
        warnings: warnings(ResourceKind::NodePolicy, text)?,
        ..serde_json::from_str(text)?
    })
}

pub(super) fn decode_pool(text: &str) -> serde_json::Result<StoredPool> {
    Ok(StoredPool {
        warnings: warnings(ResourceKind::PoolConfig, text)?,
        ..serde_json::from_str(text)?
    })
}
