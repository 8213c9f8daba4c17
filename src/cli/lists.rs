//! Lists objects for the commands. A list has pages, and a malformed object does not end it.

use kube::Client;
use serde::de::DeserializeOwned;

use super::output::print_to_stderr;
use crate::{
    k8s::{call::CallError, collection::Collection},
    text::json_error,
};

/// Passes each object of a collection to `add`. Only one page is in memory at a time.
pub(crate) async fn for_each<T: DeserializeOwned>(
    client: &Client,
    collection: &Collection,
    mut add: impl FnMut(T),
) -> Result<(), CallError> {
    let listed = collection.list(client, |page| {
        for object in page {
            match serde_json::from_str(&object.text) {
                Ok(object) => add(object),
                Err(error) => print_to_stderr(format!(
                    "ignoring malformed object {} of {}: {}",
                    object.key,
                    collection.name(),
                    json_error(&error)
                )),
            }
        }
    });
    listed.await.map(drop)
}

/// Returns all objects of a collection. If untrusted users can create the objects, `T` must keep only a small part of each.
pub(crate) async fn list<T: DeserializeOwned>(
    client: &Client,
    collection: &Collection,
) -> Result<Vec<T>, CallError> {
    let mut objects = Vec::new();
    for_each(client, collection, |object| objects.push(object)).await?;
    Ok(objects)
}

/// Treats a kind that the API server does not know as a kind without objects.
pub(crate) fn allow_unknown_kind<T: Default>(result: Result<T, CallError>) -> Result<T, CallError> {
    match result {
        Err(error) if error.is_unknown_kind() || error.is_not_found() => Ok(T::default()),
        other => other,
    }
}
