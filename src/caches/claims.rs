//! Reads the claims of a pod and their classes on demand. They have no cache, because few pods have
//! claims.

use std::{collections::btree_map::Entry, time::Duration};

use kube::Client;
use tokio::{sync::Semaphore, time::timeout};
use tracing::debug;

use crate::{
    base::names::{check_dns_label, check_dns_subdomain},
    k8s::{
        call::{CallError, CallSlots},
        claims,
    },
    rules::{
        model::pod_claims::{ClaimSource, MAX_POD_CLAIMS},
        node::dra::{ClaimObjects, ClaimTemplate},
    },
};

/// The most classes that are read for one pod.
const MAX_CLASSES: usize = 16;
/// The number of reviews that read at the same time. Each sends one request at a time.
const MAX_READING: usize = 4;
/// The number of reviews that can wait. A `ReplicaSet` creates up to 500 pods at once, and the
/// limit of all reviews is higher.
const MAX_WAITING: usize = 500;

/// Reads claims for reviews. Anybody who reaches the webhook can cause these requests.
pub(super) struct ClaimReader {
    client: Client,
    reading: CallSlots,
    waiting: Semaphore,
}

impl ClaimReader {
    pub(super) fn new(client: &Client) -> Self {
        Self {
            client: client.clone(),
            reading: CallSlots::new(MAX_READING),
            waiting: Semaphore::new(MAX_WAITING),
        }
    }

    /// Returns the objects that can be read within the limits.
    pub(super) async fn read(
        &self,
        namespace: &str,
        sources: &[ClaimSource],
        limit: Duration,
    ) -> ClaimObjects {
        let mut objects = ClaimObjects::default();
        let Ok(_place) = self.waiting.try_acquire() else {
            return objects;
        };
        let read = async {
            let _slot = self.reading.acquire().await;
            read_claims(&self.client, namespace, sources, &mut objects).await
        };
        if let Ok(Err(error)) = timeout(limit, read).await {
            debug!(%error, "failed to read the claims of a pod");
        }
        objects
    }
}

/// Adds the claims of one pod and their classes to `objects`, unless they are there already. Ends
/// at the first error.
pub(crate) async fn read_claims(
    client: &Client,
    namespace: &str,
    sources: &[ClaimSource],
    objects: &mut ClaimObjects,
) -> Result<(), CallError> {
    // The namespace of a review becomes a part of a path.
    if objects.lacks_api || check_dns_label(namespace).is_err() {
        return Ok(());
    }
    match read_missing(client, namespace, sources, objects).await {
        Err(error) if error.is_unknown_kind() => {
            objects.lacks_api = true;
            Ok(())
        }
        result => result,
    }
}

async fn read_missing(
    client: &Client,
    namespace: &str,
    sources: &[ClaimSource],
    objects: &mut ClaimObjects,
) -> Result<(), CallError> {
    let mut classes: Vec<String> = Vec::new();
    for source in sources.iter().take(MAX_POD_CLAIMS) {
        let key = (namespace.to_owned(), source.clone());
        if let Entry::Vacant(entry) = objects.claims.entry(key) {
            let claim = match source {
                ClaimSource::Claim(name) => {
                    claims::claims(Some(namespace)).get(client, name).await?
                }
                ClaimSource::Template(name) => {
                    let all = claims::templates(namespace);
                    let template = all.get::<ClaimTemplate>(client, name).await?;
                    template.map(|template| template.spec)
                }
            };
            entry.insert(claim);
        }
        if let Ok(claim) = objects.claim(namespace, source) {
            classes.extend(claim.classes().map(str::to_owned));
        }
    }
    classes.sort_unstable();
    classes.dedup();
    classes.retain(|name| !objects.classes.contains_key(name) && check_dns_subdomain(name).is_ok());
    for name in classes.into_iter().take(MAX_CLASSES) {
        let class = claims::classes().get(client, &name).await?;
        objects.classes.insert(name, class);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use tokio::time::Instant;

    use super::*;
    use crate::testing::{
        claims::{request_of, template},
        fake_api::FakeApi,
    };

    const READ_TIME: Duration = Duration::from_secs(2);

    fn templates(count: usize) -> Vec<ClaimSource> {
        let names = (0..count).map(|index| format!("t{index}"));
        names.map(ClaimSource::Template).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn one_review_causes_a_limited_number_of_reads() {
        let api = FakeApi::default();
        for index in 0..100 {
            let template = template(&format!("t{index}"), &[request_of(&format!("c{index}"))]);
            let all = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaimtemplates";
            api.put(all, template);
        }
        let reader = ClaimReader::new(&api.client());
        reader.read("../nodes", &templates(1), READ_TIME).await;
        assert_eq!(api.requests("GET"), [""; 0]);
        reader.read("default", &templates(100), READ_TIME).await;
        assert_eq!(api.requests("templates").len(), MAX_POD_CLAIMS);
        assert_eq!(api.requests("deviceclasses").len(), MAX_CLASSES);
    }

    #[tokio::test(start_paused = true)]
    async fn many_reviews_read_in_turns_and_wait_for_a_limited_time() {
        let api = FakeApi::default();
        api.set_silent(true);
        let reader = ClaimReader::new(&api.client());
        let sources = templates(1);
        let began = Instant::now();
        let reviews = (0..2 * MAX_WAITING).map(|_| async {
            reader.read("default", &sources, READ_TIME).await;
            began.elapsed()
        });
        let requests = async {
            tokio::time::sleep(READ_TIME / 2).await;
            api.requests("GET").len()
        };
        let (waits, requests) = tokio::join!(join_all(reviews), requests);
        assert_eq!(requests, MAX_READING);
        assert!(waits.iter().all(|wait| *wait < 2 * READ_TIME));
        let denied = waits.iter().filter(|wait| **wait < READ_TIME);
        assert_eq!(denied.count(), MAX_WAITING);
    }

    #[tokio::test(start_paused = true)]
    async fn a_cluster_without_the_api_has_no_claims() {
        let api = FakeApi::default();
        api.set_unknown("resource.k8s.io", true);
        let reader = ClaimReader::new(&api.client());
        let sources = templates(2);
        let objects = reader.read("default", &sources, READ_TIME).await;
        assert!(objects.devices("default", &sources).gaps.is_empty());
        assert_eq!(api.requests("GET").len(), 1);
    }
}
