//! Lists the `NetworkAttachmentDefinition`s (NADs) for pods that name one that the watch has not
//! shown yet.
//!
//! One list serves all reviews that wait. A cheaper request cannot prove that the watch is
//! complete: a list returns the version of the whole cluster, and a watch without events confirms a
//! version only once a minute.

use std::{sync::Arc, time::Duration};

use kube::Client;
use tokio::{sync::Semaphore, time::timeout};

use super::{index::SharedIndex, nad_collection::nad_collection, shared::Caches};
use crate::{
    k8s::{call::limit_time, object::RawObject, shared_call::SharedCall},
    rules::{inject::Nads, network::StoredNad},
};

/// The time limit of a list. A review that arrives during a list waits for two lists.
const LIST_TIMEOUT: Duration = Duration::from_secs(3);
/// The number of reviews that can wait for a list. The limit of concurrent reviews is higher, so
/// that others can continue.
const MAX_WAITING: usize = 100;

/// The NADs could not be listed.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum NadListError {
    /// The request failed.
    #[error("failed to list the network attachment definitions: {0}")]
    Failed(String),
    /// Too many reviews wait already.
    #[error("too many pods name networks that are not known yet")]
    Overloaded,
    /// The list takes longer than the review can wait.
    #[error("the list of the network attachment definitions takes more than {0:?}")]
    Slow(Duration),
}

type ListedNads = Result<Arc<Nads>, NadListError>;

/// Lists the NADs that the watch has not shown.
pub(super) struct NadLister {
    list: SharedCall<ListedNads>,
    waiting: Semaphore,
}

impl NadLister {
    /// Sends the requests with `client`. `watched` contains the NADs that the watch has shown.
    pub(super) fn new(client: &Client, caches: &Caches, watched: &SharedIndex<Nads>) -> Self {
        let client = client.clone();
        let watched = watched.clone();
        let resource_keys = Arc::clone(&caches.resource_keys);
        Self {
            list: SharedCall::new(move || {
                let client = client.clone();
                let watched = watched.clone();
                let resource_keys = Arc::clone(&resource_keys);
                async move { list(&client, &resource_keys, &watched).await }
            }),
            waiting: Semaphore::new(MAX_WAITING),
        }
    }

    /// Returns the NADs that exist now and that the watch has not shown. Waits for at most `limit`.
    pub(super) async fn unwatched(&self, limit: Duration) -> ListedNads {
        let Ok(_place) = self.waiting.try_acquire() else {
            return Err(NadListError::Overloaded);
        };
        let listed = timeout(limit, self.list.outcome()).await;
        listed.unwrap_or(Err(NadListError::Slow(limit)))
    }
}

async fn list(
    client: &Client,
    resource_keys: &[String],
    watched: &SharedIndex<Nads>,
) -> ListedNads {
    let mut unwatched = Nads::default();
    let metadata = nad_collection().metadata_only();
    let listed = metadata.list(client, |objects: Vec<RawObject>| {
        let watched = watched.snapshot();
        for RawObject { key, text, .. } in objects {
            if !watched.has_nad(&key.namespace, &key.name)
                && let Ok(stored) = StoredNad::decode(&text, resource_keys)
            {
                unwatched.insert(&key.namespace, &key.name, stored.nad);
            }
        }
    });
    match limit_time(LIST_TIMEOUT, "list", "the NADs", listed).await {
        Ok(_) => Ok(Arc::new(unwatched)),
        // Without Multus, no NAD exists.
        Err(error) if error.is_unknown_kind() => Ok(Arc::default()),
        Err(error) => Err(NadListError::Failed(error.message().to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use http::StatusCode;
    use serde_json::json;
    use tokio::time::Instant;

    use super::*;
    use crate::{
        api::annotations::RESOURCE_ANNOTATION, k8s::reflectors::Reflectors, rules::inject::Nad,
        testing::fake_api::FakeApi,
    };

    const WAIT: Duration = Duration::from_secs(7);
    const NADS: &str = "/apis/k8s.cni.cncf.io/v1/network-attachment-definitions";

    fn api() -> FakeApi {
        let api = FakeApi::default();
        for name in ["watched", "new"] {
            api.put(
                NADS,
                json!({
                    "metadata": { "namespace": "ns", "name": name, "annotations": { RESOURCE_ANNOTATION: "a/b" } },
                    "spec": { "config": "{}" },
                }),
            );
        }
        api
    }

    /// A lister whose watch has shown one of two NADs.
    fn lister(api: &FakeApi) -> NadLister {
        let watched = SharedIndex::<Nads>::default();
        watched.update(|nads| nads.insert("ns", "watched", Nad::default()));
        let (reflectors, _) = Reflectors::new(api.client());
        let caches = Caches::new(reflectors, "sriov");
        NadLister::new(&api.client(), &caches, &watched)
    }

    #[tokio::test(start_paused = true)]
    async fn a_list_finds_nads_that_the_watch_has_not_shown() {
        let unwatched = lister(&api()).unwatched(WAIT).await.unwrap();
        assert_eq!(unwatched.len(), 1);
        let nad = unwatched.get("ns", "new").unwrap();
        assert_eq!(nad.resources().collect::<Vec<_>>(), ["a/b"]);
    }

    #[tokio::test(start_paused = true)]
    #[ignore = "slow: make test-all"]
    async fn many_reviews_cause_few_lists() {
        let api = api();
        let lister = lister(&api);
        let began = Instant::now();
        let flood = (0..1000).map(|_| async {
            let mut denied = 0;
            while began.elapsed() < Duration::from_secs(10) {
                if lister.unwatched(WAIT).await.is_err() {
                    denied += 1;
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
            }
            denied
        });
        let denied: u32 = join_all(flood).await.into_iter().sum();
        assert!(denied > 0, "at most {MAX_WAITING} wait at the same time");
        let calls = api.requests("").len();
        assert!(calls <= 50, "{calls} calls in 10 seconds");
    }

    #[tokio::test(start_paused = true)]
    async fn large_nads_are_listed_in_small_pages() {
        let api = FakeApi::default();
        for number in 0..50 {
            let name = format!("net-{number}");
            api.put(
                NADS,
                json!({ "metadata": { "namespace": "ns", "name": name } }),
            );
        }
        let unwatched = lister(&api).unwatched(WAIT).await.unwrap();
        assert_eq!((unwatched.len(), api.requests("limit=20").len()), (50, 3));
    }

    #[tokio::test(start_paused = true)]
    async fn a_failed_list_names_its_reason_and_the_next_one_succeeds() {
        let api = api();
        let lister = lister(&api);
        api.fail("GET", Some(StatusCode::FORBIDDEN));
        let error = lister.unwatched(WAIT).await.unwrap_err().to_string();
        assert!(error.contains("network attachment definitions"), "{error}");
        api.fail("GET", None);
        assert!(lister.unwatched(WAIT).await.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn the_time_of_a_list_is_limited() {
        let api = api();
        api.set_silent(true);
        let began = Instant::now();
        let error = lister(&api).unwatched(WAIT).await.unwrap_err();
        assert!(error.to_string().contains("no answer within 3s"), "{error}");
        assert_eq!(began.elapsed(), LIST_TIMEOUT);
    }

    #[tokio::test(start_paused = true)]
    async fn without_the_kind_no_nad_exists() {
        let api = api();
        api.set_unknown("network-attachment-definitions", true);
        assert!(lister(&api).unwatched(WAIT).await.unwrap().is_empty());
    }
}
