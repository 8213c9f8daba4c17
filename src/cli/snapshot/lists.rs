//! Lists objects for the commands. Only one page of a list is in memory at a time.

use std::time::Duration;

use kube::Client;
use memchr::memmem::Finder;
use serde::de::{DeserializeOwned, Error as _};

use crate::{
    base::text::json_error,
    cli::output::print_to_stderr,
    k8s::{
        call::{CallError, limit_time},
        collection::Collection,
        object::RawObject,
    },
};

/// The time limit for a whole list of a report, because users can create any number of objects.
pub(crate) const LIST_TIMEOUT: Duration = Duration::from_secs(30);

/// Passes each object of a collection to `add`. Ignores a malformed object with a warning.
pub(crate) async fn for_each<T: DeserializeOwned>(
    client: &Client,
    collection: &Collection,
    mut add: impl FnMut(T),
) -> Result<(), CallError> {
    let listed = collection.list(client, |page| decode_each(collection, &page, &mut add));
    listed.await.map(drop)
}

/// Like [`for_each`], for a type without the name of the object.
pub(super) async fn for_each_named<T: DeserializeOwned>(
    client: &Client,
    collection: &Collection,
    mut add: impl FnMut(&str, T),
) -> Result<(), CallError> {
    let listed = collection.list(client, |page| {
        for object in &page {
            let add = |decoded| add(&object.key.name, decoded);
            decode_each(collection, std::slice::from_ref(object), add);
        }
    });
    listed.await.map(drop)
}

/// Like [`for_each`], but skips the objects whose JSON has none of the texts. The search is much faster than decoding an object.
pub(super) async fn for_each_containing<T: DeserializeOwned>(
    client: &Client,
    collection: &Collection,
    texts: &[&str],
    mut add: impl FnMut(T),
) -> Result<(), CallError> {
    let finders: Vec<Finder<'_>> = texts.iter().map(Finder::new).collect();
    let listed = collection.list(client, |mut page| {
        page.retain(|object| {
            finders
                .iter()
                .any(|finder| finder.find(object.text.as_bytes()).is_some())
        });
        decode_each(collection, &page, &mut add);
    });
    listed.await.map(drop)
}

/// Passes each of these objects of a collection to `add`. Ignores a malformed object with a warning.
pub(super) fn decode_each<T: DeserializeOwned>(
    collection: &Collection,
    objects: &[RawObject],
    mut add: impl FnMut(T),
) {
    for object in objects {
        match decode(object) {
            Ok(object) => add(object),
            Err(malformed) => {
                print_to_stderr(format!("{}: ignoring {malformed}", collection.name()));
            }
        }
    }
}

/// Returns all objects of a collection. Fails if one is malformed, because a report must not call it missing.
///
/// If untrusted users can create the objects, `T` must keep only a small part of each.
pub(crate) async fn list<T: DeserializeOwned>(
    client: &Client,
    collection: &Collection,
) -> Result<Vec<T>, CallError> {
    let mut objects = Vec::new();
    let listed = collection.list(client, |page| objects.extend(page.iter().map(decode)));
    limit_time(LIST_TIMEOUT, "list", collection.name(), listed).await?;
    all_or_error(collection, objects)
}

/// Decodes these objects of a collection. Fails if one is malformed.
pub(super) fn decode_all<T: DeserializeOwned>(
    collection: &Collection,
    objects: &[RawObject],
) -> Result<Vec<T>, CallError> {
    all_or_error(collection, objects.iter().map(decode))
}

fn all_or_error<T>(
    collection: &Collection,
    objects: impl IntoIterator<Item = Result<T, String>>,
) -> Result<Vec<T>, CallError> {
    let objects: Result<Vec<T>, String> = objects.into_iter().collect();
    objects.map_err(|malformed| {
        CallError::new(
            "list",
            collection.name(),
            kube::Error::SerdeError(serde_json::Error::custom(malformed)),
        )
    })
}

fn decode<T: DeserializeOwned>(object: &RawObject) -> Result<T, String> {
    let decoded = serde_json::from_str(&object.text);
    decoded.map_err(|error| format!("malformed object {}: {}", object.key, json_error(&error)))
}

/// Treats a kind that the API server does not know as a kind without objects.
pub(crate) fn allow_unknown_kind<T: Default>(result: Result<T, CallError>) -> Result<T, CallError> {
    match result {
        Err(error) if error.is_unknown_kind() || error.is_not_found() => Ok(T::default()),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::Pod;
    use serde_json::json;

    use super::*;
    use crate::k8s::fake_api::FakeApi;

    const PODS: &str = "/api/v1/pods";

    #[tokio::test]
    async fn a_malformed_object_is_named_or_ignored() {
        let (api, pods) = (FakeApi::default(), Collection::new(PODS));
        api.put(PODS, json!({"metadata": {"name": "bad"}, "spec": 1}));
        api.put(PODS, json!({"metadata": {"name": "good"}}));
        let error = list::<Pod>(&api.client(), &pods).await.unwrap_err();
        assert!(error.message().contains("malformed object bad"), "{error}");
        let mut names = Vec::new();
        let add = |pod: Pod| names.extend(pod.metadata.name);
        for_each(&api.client(), &pods, add).await.unwrap();
        assert_eq!(names, ["good"]);
    }

    #[tokio::test(start_paused = true)]
    async fn many_slow_pages_do_not_delay_a_report() {
        let api = FakeApi::default();
        for number in 0..100 {
            api.put(PODS, json!({"metadata": {"name": format!("pod-{number}")}}));
        }
        api.set_delay(LIST_TIMEOUT / 3);
        let pods = Collection::new(PODS).in_small_pages();
        let error = list::<Pod>(&api.client(), &pods).await.unwrap_err();
        assert!(error.is_timeout(), "{error}");
    }
}
