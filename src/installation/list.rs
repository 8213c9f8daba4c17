//! Lists objects without keeping their content, because Nodes and node states are large.

use std::collections::BTreeMap;

use kube::{Client, core::ObjectMeta};
use serde::Deserialize;

use crate::k8s::{call::CallError, collection::Collection};

/// Lists objects, and keeps the part that `keep` takes from the metadata and the JSON text.
pub(super) async fn list_by_name<T>(
    client: &Client,
    collection: Collection,
    keep: impl Fn(ObjectMeta, &str) -> T,
) -> Result<BTreeMap<String, T>, CallError> {
    #[derive(Default, Deserialize)]
    struct MetadataOnly {
        metadata: ObjectMeta,
    }
    let mut objects = BTreeMap::new();
    let listed = collection.list(client, |page| {
        for object in page {
            let MetadataOnly { mut metadata } =
                serde_json::from_str(&object.text).unwrap_or_default();
            metadata.managed_fields = None;
            objects.insert(object.key.name.to_string(), keep(metadata, &object.text));
        }
    });
    Box::pin(listed).await?;
    Ok(objects)
}
