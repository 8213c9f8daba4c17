//! The reader of a running cluster. It gives each part as read, absent or unknown, and remembers
//! why a part is unknown.
//!
//! A malformed object is unknown too. A loop continues with the other objects, and a list as a
//! whole is unknown.

use std::{collections::BTreeSet, sync::Arc};

use futures::future::join_all;
use kube::{Client, Resource};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{
    Part, Readable,
    source::{BegunRead, Source},
};
use crate::{
    base::text::json_error,
    k8s::{
        call::{CallError, call},
        collection::Collection,
        object::RawObject,
    },
};

/// The most objects of [`FactReader::list_first`].
const MAX_OBJECTS: usize = 1000;
/// The most reasons that a report names.
const MAX_REASONS: usize = 100;

/// A cluster that answers, and the namespace of the operator in it.
#[derive(Clone)]
pub(crate) struct ConnectedCluster {
    pub(crate) client: Client,
    pub(crate) namespace: String,
}

impl ConnectedCluster {
    /// Returns the objects of a kind in the namespace of the operator.
    pub(crate) fn collection<K: Resource<DynamicType = ()>>(&self) -> Collection {
        Collection::of::<K>(Some(&self.namespace))
    }
}

/// Reads objects with the permissions of the user.
pub(crate) struct FactReader<'a> {
    pub(crate) cluster: &'a ConnectedCluster,
    kept: Vec<Arc<(Source, Readable<Vec<RawObject>>)>>,
    begun: Mutex<Vec<(Source, BegunRead)>>,
    /// The reason for each part that could not be read.
    unreadable: Mutex<BTreeSet<String>>,
}

impl<'a> FactReader<'a> {
    pub(crate) fn new(cluster: &'a ConnectedCluster) -> Self {
        Self {
            cluster,
            kept: Vec::new(),
            begun: Mutex::default(),
            unreadable: Mutex::default(),
        }
    }

    /// Reads the parts that a command uses several times. All uses then see the same objects, so
    /// that a report does not mix moments.
    pub(crate) async fn keeping(cluster: &'a ConnectedCluster, parts: &[Part]) -> Self {
        Self::new(cluster).and_parts(parts).await
    }

    /// Also keeps these parts.
    pub(crate) async fn and_parts(self, parts: &[Part]) -> Self {
        let sources = parts.iter().map(|it| self.source(*it)).collect();
        self.keep(sources).await
    }

    /// Also keeps these lists. Untrusted users must not be able to create their objects.
    pub(crate) async fn and_lists(self, lists: &[Collection]) -> Self {
        self.keep(lists.iter().map(Source::of_list).collect()).await
    }

    /// Returns a reader with the same kept objects, and with its own reasons.
    pub(crate) fn share(&self) -> Self {
        Self {
            kept: self.kept.clone(),
            ..Self::new(self.cluster)
        }
    }

    /// Requests the first page of all these parts together, for their next use.
    pub(crate) async fn read_ahead(&self, parts: &[Part]) {
        let mut sources: Vec<Source> = Vec::new();
        for source in parts.iter().map(|it| self.source(*it)) {
            let has_begun = self.begun.lock().iter().any(|(it, _)| *it == source);
            if !has_begun && self.kept(&source).is_none() && !sources.contains(&source) {
                sources.push(source);
            }
        }
        let begun = join_all(sources.iter().map(|it| it.begin(&self.cluster.client))).await;
        self.begun.lock().extend(sources.into_iter().zip(begun));
    }

    /// Returns what could not be read, and why.
    pub(crate) fn unreadable(&self) -> Vec<String> {
        self.unreadable.lock().iter().cloned().collect()
    }

    /// Remembers why something could not be read.
    pub(crate) fn record(&self, reason: String) {
        let mut reasons = self.unreadable.lock();
        if reasons.len() < MAX_REASONS {
            reasons.insert(reason);
        }
    }

    /// Returns the answer to a request that needs a permission such as `list nodes`. A kind without
    /// a CRD is not remembered.
    pub(crate) fn answer<T>(&self, permission: &str, result: Result<T, CallError>) -> Readable<T> {
        let part = Readable::with_permission(permission, result);
        if let Some(reason) = part.reason()
            && !part.is_unknown_kind()
        {
            self.record(reason.to_owned());
        }
        part
    }

    /// Reads an object. An object of an unknown kind does not exist.
    pub(crate) async fn get<T: DeserializeOwned>(
        &self,
        all: &Collection,
        name: &str,
    ) -> Readable<Option<T>> {
        let object = all.get(&self.cluster.client, name).await;
        self.answer(&all.right("get"), object).or_absent()
    }

    /// Reads an object in the namespace of the operator.
    pub(crate) async fn get_own<K>(&self, name: &str) -> Readable<Option<K>>
    where
        K: Resource<DynamicType = ()> + DeserializeOwned,
    {
        self.get(&self.cluster.collection::<K>(), name).await
    }

    /// Returns all objects of a collection. If untrusted users can create them, `T` must keep only
    /// a small part of each.
    pub(crate) async fn list<T: DeserializeOwned>(&self, all: &Collection) -> Readable<Vec<T>> {
        self.collect(&Source::of_list(all)).await
    }

    /// Lists the objects of a kind in the namespace of the operator.
    pub(crate) async fn list_own<K>(&self) -> Readable<Vec<K>>
    where
        K: Resource<DynamicType = ()> + DeserializeOwned,
    {
        self.list(&self.cluster.collection::<K>()).await
    }

    /// Returns the first objects of a collection.
    pub(crate) async fn list_first<T: DeserializeOwned>(
        &self,
        all: Collection,
    ) -> Readable<Vec<T>> {
        let first = all.only_first(MAX_OBJECTS);
        let listed = self.list(&first).await;
        if listed.read().is_some_and(|it| it.len() >= MAX_OBJECTS) {
            let request = first.right("list");
            self.record(format!(
                "only the first {MAX_OBJECTS} objects were read: {request}"
            ));
        }
        listed
    }

    /// Passes each object of a collection to `add`. Only one page is in memory at a time.
    pub(crate) async fn for_each<T: DeserializeOwned>(
        &self,
        all: &Collection,
        mut add: impl FnMut(T),
    ) -> Readable<()> {
        self.scan(all, |_| true, |_, object| add(object)).await
    }

    /// Passes the wanted objects of a collection to `add`, with their names. `is_wanted` is much
    /// faster than decoding an object.
    pub(crate) async fn scan<T: DeserializeOwned>(
        &self,
        all: &Collection,
        is_wanted: impl Fn(&RawObject) -> bool,
        mut add: impl FnMut(&RawObject, T),
    ) -> Readable<()> {
        let add = |object: &RawObject| {
            if is_wanted(object) {
                self.decode(all, object).map(|decoded| add(object, decoded));
            }
        };
        self.read(&Source::of_list(all), add).await
    }

    /// Returns the objects of a part.
    pub(crate) async fn all<T: DeserializeOwned>(&self, part: Part) -> Readable<Vec<T>> {
        self.collect(&self.source(part)).await
    }

    /// Returns the object of a part that has at most one.
    pub(crate) async fn one<T: DeserializeOwned>(&self, part: Part) -> Readable<Option<T>> {
        self.all(part).await.map(|mut objects| objects.pop())
    }

    /// Passes each object of these parts to `add`, with its kind. Stops at an unknown part, unless
    /// that part is optional.
    pub(crate) async fn for_each_of(
        &self,
        parts: &[Part],
        mut add: impl FnMut(Value),
    ) -> Readable<()> {
        self.read_ahead(parts).await;
        for part in parts {
            let source = self.source(*part);
            let add = |object: &RawObject| {
                let object = self.decode(&source.all, object);
                object.map(|it| add(part.with_kind(it)));
            };
            let listed = self.read(&source, add).await.or_absent();
            if listed.read().is_none() && !(part.is_optional() && listed.failure().is_none()) {
                return listed;
            }
        }
        Readable::Read(())
    }

    /// Returns the names of the API groups, which show what is installed. Every user may read them.
    pub(crate) async fn api_groups(&self) -> Result<BTreeSet<String>, CallError> {
        let groups = self.cluster.client.list_api_groups();
        let groups = call("list", "the API groups", groups).await?.groups;
        Ok(groups.into_iter().map(|group| group.name).collect())
    }

    fn source(&self, part: Part) -> Source {
        Source::of_part(part, &self.cluster.namespace)
    }

    async fn keep(mut self, mut sources: Vec<Source>) -> Self {
        sources.retain(|it| self.kept(it).is_none());
        let kept = sources.into_iter().map(async |source| {
            let mut objects = Vec::new();
            let add = |object: &RawObject| objects.push(shrink(&source.all, object.clone()));
            let listed = self.read(&source, add).await;
            Arc::new((source, listed.map(|()| objects)))
        });
        let kept = join_all(kept).await;
        self.kept.extend(kept);
        self
    }

    fn kept(&self, source: &Source) -> Option<&Readable<Vec<RawObject>>> {
        let kept = self.kept.iter().find(|kept| kept.0 == *source);
        kept.map(|kept| &kept.1)
    }

    async fn collect<T: DeserializeOwned>(&self, source: &Source) -> Readable<Vec<T>> {
        let mut objects = Vec::new();
        let add = |object: &RawObject| objects.push(self.decode(&source.all, object));
        let listed = self.read(source, add).await;
        listed.and_then(|()| objects.into_iter().collect())
    }

    async fn read(&self, source: &Source, add: impl FnMut(&RawObject)) -> Readable<()> {
        if let Some(kept) = self.kept(source) {
            return kept.as_ref().map(|it| it.iter().for_each(add));
        }
        let begun = self
            .begun
            .lock()
            .extract_if(.., |it| it.0 == *source)
            .next();
        let begun = match begun {
            Some((_, begun)) => begun,
            None => Box::pin(source.begin(&self.cluster.client)).await,
        };
        self.answer(&source.permission(), source.finish(begun, add).await)
    }

    fn decode<T: DeserializeOwned>(&self, all: &Collection, object: &RawObject) -> Readable<T> {
        serde_json::from_str(&object.text).map_or_else(
            |error| {
                let request = all.right("list");
                let error = json_error(&error);
                let reason = format!(
                    "failed to {request}: malformed object {}: {error}",
                    object.key
                );
                self.record(reason.clone());
                Readable::from_failure(reason)
            },
            Readable::Read,
        )
    }
}

/// Removes the largest fields of a Node, which no command uses.
fn shrink(all: &Collection, mut object: RawObject) -> RawObject {
    if all.name() == "nodes"
        && let Ok(mut node) = serde_json::from_str::<Value>(&object.text)
    {
        let unused = json!({"metadata": {"managedFields": null}, "status": {"images": null}});
        json_patch::merge(&mut node, &unused);
        object.text = node.to_string().into();
    }
    object
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use k8s_openapi::api::core::v1::Pod;
    use tokio::time::Instant;

    use super::*;
    use crate::testing::fake_api::FakeApi;

    const PODS: &str = "/api/v1/pods";

    #[tokio::test]
    async fn a_malformed_object_is_named_and_hides_no_other_one() {
        let api = FakeApi::default();
        let pods = Collection::new(PODS);
        api.put(PODS, json!({"metadata": {"name": "bad"}, "spec": 1}));
        api.put(PODS, json!({"metadata": {"name": "good"}}));
        let cluster = ConnectedCluster::fake(&api);
        let listed = FactReader::new(&cluster).list::<Pod>(&pods).await;
        assert!(listed.failure().unwrap().contains("malformed object bad"));
        let reader = FactReader::new(&cluster);
        let mut names = Vec::new();
        let add = |pod: Pod| names.extend(pod.metadata.name);
        reader.for_each(&pods, add).await.required().unwrap();
        assert_eq!(names, ["good"]);
        assert_eq!(reader.unreadable(), [listed.failure().unwrap()]);
    }

    #[tokio::test]
    async fn a_policy_that_only_waits_for_the_garbage_collector_is_absent() {
        let api = FakeApi::default();
        let path = "/apis/sriovnetwork.openshift.io/v1/namespaces/sriov/sriovnetworknodepolicies";
        for (name, finalizer) in [("gone", "foregroundDeletion"), ("kept", "example.com/a")] {
            let metadata = json!({
                "name": name, "namespace": "sriov", "finalizers": [finalizer],
                "deletionTimestamp": "2027-01-15T08:00:00Z",
            });
            api.put(path, json!({"metadata": metadata}));
        }
        let cluster = ConnectedCluster::fake(&api);
        let listed = FactReader::new(&cluster).all::<Value>(Part::POLICIES).await;
        let listed = listed.required().unwrap();
        assert_eq!(listed.len(), 1, "{listed:?}");
        assert_eq!(listed[0]["metadata"]["name"], "kept");
    }

    #[tokio::test(start_paused = true)]
    async fn a_list_that_receives_data_does_not_time_out() {
        let api = FakeApi::default();
        for number in 0..1200 {
            api.put(PODS, json!({"metadata": {"name": format!("pod-{number}")}}));
        }
        api.set_delay(Duration::from_secs(25));
        let cluster = ConnectedCluster::fake(&api);
        let pods = Collection::new(PODS);
        let listed = FactReader::new(&cluster).list::<Pod>(&pods).await;
        assert_eq!(listed.required().unwrap().len(), 1200);
        assert_eq!(api.requests(PODS).len(), 3);
    }

    #[tokio::test(start_paused = true)]
    async fn parts_are_requested_together_and_used_in_their_order() {
        let api = FakeApi::default();
        for number in 0..600 {
            api.put(
                "/api/v1/nodes",
                json!({"metadata": {"name": format!("n{number}")}}),
            );
        }
        api.put("/api/v1/namespaces", json!({"metadata": {"name": "a"}}));
        let trip = Duration::from_secs(1);
        api.set_delay(trip);
        let cluster = ConnectedCluster::fake(&api);
        let (began, mut kinds) = (Instant::now(), Vec::new());
        let parts = [Part::Nodes, Part::Config, Part::POOLS, Part::Namespaces];
        let add = |it: Value| kinds.push(it["kind"].clone());
        let listed = FactReader::new(&cluster).for_each_of(&parts, add).await;
        listed.required().unwrap();
        assert_eq!((kinds.len(), &kinds[600]), (601, &json!("Namespace")));
        assert_eq!(began.elapsed(), 2 * trip);
    }

    #[tokio::test]
    async fn a_kept_list_is_read_once() {
        let api = FakeApi::default();
        api.put(PODS, json!({"metadata": {"name": "a"}}));
        let cluster = ConnectedCluster::fake(&api);
        let pods = [Collection::new(PODS)];
        let reader = FactReader::new(&cluster).and_lists(&pods).await;
        let reader = reader.share().and_lists(&pods).await;
        assert_eq!(
            reader.list::<Pod>(&pods[0]).await.required().unwrap().len(),
            1
        );
        assert_eq!(api.requests(PODS).len(), 1);
    }
}
