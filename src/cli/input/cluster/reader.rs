//! The reader of a running cluster. It gives each part as read, absent or unknown, and remembers
//! why a part is unknown.
//!
//! A malformed object is unknown too. A loop continues with the other objects, and a list as a
//! whole is unknown.

use std::{collections::BTreeSet, time::Duration};

use futures::future::join_all;
use kube::{Client, Resource};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{Part, Readable, listed_state::ListedNodeState};
use crate::{
    api::SriovNetworkNodePolicy,
    base::text::json_error,
    k8s::{
        call::{CallError, call, limit_time},
        collection::Collection,
        object::RawObject,
    },
    rules::render::plugin_volume::{PLUGIN_MAPS, is_marked},
};

/// The time limit for a whole list of a report, because users can create any number of objects.
const LIST_TIMEOUT: Duration = Duration::from_secs(30);
/// The most objects of [`FactReader::list_first`], and the number in one of its pages.
const MAX_OBJECTS: usize = 1000;
const PAGE_SIZE: u32 = 20;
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
    kept: Vec<(Part, Readable<Vec<RawObject>>)>,
    /// The reason for each part that could not be read.
    unreadable: Mutex<BTreeSet<String>>,
}

impl<'a> FactReader<'a> {
    pub(crate) fn new(cluster: &'a ConnectedCluster) -> Self {
        Self {
            cluster,
            kept: Vec::new(),
            unreadable: Mutex::default(),
        }
    }

    /// Reads the parts that a command uses several times. All uses then see the same objects, so
    /// that a report does not mix moments.
    pub(crate) async fn keeping(cluster: &'a ConnectedCluster, parts: &[Part]) -> Self {
        let mut reader = Self::new(cluster);
        let kept = parts.iter().map(async |it| (*it, reader.fetch(*it).await));
        reader.kept = join_all(kept).await;
        reader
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
        self.list_within(all, Some(LIST_TIMEOUT)).await
    }

    /// Lists the node states. Only each page has a time limit, because their number is that of the
    /// nodes, and thousands of them take seconds to decode.
    pub(crate) async fn list_node_states(&self) -> Readable<Vec<ListedNodeState>> {
        let all = Part::NodeStates.collection(&self.cluster.namespace);
        self.list_within(&all, None).await
    }

    async fn list_within<T: DeserializeOwned>(
        &self,
        all: &Collection,
        limit: Option<Duration>,
    ) -> Readable<Vec<T>> {
        let mut objects = Vec::new();
        let add = |object: &RawObject| objects.push(self.decode(all, object));
        let listed = self.pages(all, limit, add).await;
        listed.and_then(|()| objects.into_iter().collect())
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
        let first = all.only_first(MAX_OBJECTS, PAGE_SIZE);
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
        let add = |object: &RawObject| drop(self.decode(all, object).map(&mut add));
        self.pages(all, Some(LIST_TIMEOUT), add).await
    }

    /// Passes the wanted objects of a collection to `add`, with their names. `is_wanted` is much
    /// faster than decoding an object. Only each page has a time limit, because the collection can
    /// contain all pods of a large cluster.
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
        self.pages(all, None, add).await
    }

    /// Returns the objects of a part.
    pub(crate) async fn all<T: DeserializeOwned>(&self, part: Part) -> Readable<Vec<T>> {
        let all = part.collection(&self.cluster.namespace);
        let decode =
            |objects: &Vec<RawObject>| objects.iter().map(|it| self.decode(&all, it)).collect();
        match self.kept(part) {
            Some(kept) => kept.as_ref().and_then(decode),
            None => self.fetch(part).await.as_ref().and_then(decode),
        }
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
        for part in parts {
            let all = part.collection(&self.cluster.namespace);
            let mut add = |object: &RawObject| {
                self.decode(&all, object).map(|it| add(part.with_kind(it)));
            };
            let listed = match self.kept(*part) {
                Some(kept) => kept.as_ref().map(|it| it.iter().for_each(&mut add)),
                None if part.name().is_none() => self.pages(&all, None, add).await,
                None => self.fetch(*part).await.map(|it| it.iter().for_each(add)),
            };
            let listed = listed.or_absent();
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

    fn kept(&self, part: Part) -> Option<&Readable<Vec<RawObject>>> {
        let kept = self.kept.iter().find(|(kept, _)| *kept == part);
        kept.map(|(_, objects)| objects)
    }

    async fn fetch(&self, part: Part) -> Readable<Vec<RawObject>> {
        let all = part.collection(&self.cluster.namespace);
        let Some(name) = part.name() else {
            let mut objects = Vec::new();
            let add = |object: &RawObject| objects.push(shrink(part, object.clone()));
            let listed = self.pages(&all, Some(LIST_TIMEOUT), add).await;
            return listed.map(|()| objects);
        };
        let first = self.fetch_named(&all, name).await;
        if part != Part::PluginConfig || !first.read().is_some_and(|it| has_further_maps(it)) {
            return first;
        }
        let mut maps = vec![first];
        for name in &PLUGIN_MAPS[1..] {
            maps.push(self.fetch_named(&all, name).await);
        }
        let maps: Readable<Vec<Vec<RawObject>>> = maps.into_iter().collect();
        maps.map(|maps| maps.into_iter().flatten().collect())
    }

    async fn fetch_named(&self, all: &Collection, name: &str) -> Readable<Vec<RawObject>> {
        let object = all.get::<Value>(&self.cluster.client, name).await;
        let objects = object.and_then(|object| {
            let objects: Result<Vec<RawObject>, _> = object
                .iter()
                .map(|it| RawObject::parse(&it.to_string()))
                .collect();
            objects.map_err(|error| CallError::new("decode", name, kube::Error::SerdeError(error)))
        });
        self.answer(&all.right("get"), objects)
    }

    async fn pages(
        &self,
        all: &Collection,
        limit: Option<Duration>,
        mut add: impl FnMut(&RawObject),
    ) -> Readable<()> {
        // The operator treats such a policy as deleted.
        let has_policies = all.name() == SriovNetworkNodePolicy::plural(&());
        let exists = |object: &&RawObject| !(has_policies && object.is_deleted_in_foreground());
        let listed = all.list(&self.cluster.client, |page| {
            page.iter().filter(exists).for_each(&mut add);
        });
        let listed = match limit {
            Some(limit) => limit_time(limit, "list", all.name(), listed).await,
            None => listed.await,
        };
        self.answer(&all.right("list"), listed.map(drop))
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

/// Returns true if the first ConfigMap of the device plugin says that further ones can exist.
fn has_further_maps(first: &[RawObject]) -> bool {
    first
        .iter()
        .any(|object| serde_json::from_str(&object.text).is_ok_and(|map| is_marked(&map)))
}

/// Removes the largest fields of a Node, which no command uses.
fn shrink(part: Part, mut object: RawObject) -> RawObject {
    if part == Part::Nodes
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
    use k8s_openapi::api::core::v1::Pod;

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
    async fn the_node_states_of_a_large_cluster_can_take_longer_than_other_lists() {
        let api = FakeApi::default();
        let path = "/apis/sriovnetwork.openshift.io/v1/namespaces/sriov/sriovnetworknodestates";
        for number in 0..500 {
            let metadata = json!({"name": format!("node-{number}"), "namespace": "sriov"});
            api.put(path, json!({"metadata": metadata, "spec": {}}));
        }
        api.set_delay(LIST_TIMEOUT / 3);
        let cluster = ConnectedCluster::fake(&api);
        let listed = FactReader::new(&cluster).list_node_states().await;
        assert!(api.requests(path).len() > 3);
        assert_eq!(listed.required().unwrap().len(), 500);
    }

    #[tokio::test(start_paused = true)]
    async fn many_slow_pages_do_not_delay_a_report() {
        let api = FakeApi::default();
        for number in 0..100 {
            api.put(PODS, json!({"metadata": {"name": format!("pod-{number}")}}));
        }
        api.set_delay(LIST_TIMEOUT / 3);
        let cluster = ConnectedCluster::fake(&api);
        let pods = Collection::new(PODS);
        let listed = FactReader::new(&cluster)
            .list::<Pod>(&pods.in_small_pages())
            .await;
        assert!(listed.failure().unwrap().contains("no answer within"));
    }
}
