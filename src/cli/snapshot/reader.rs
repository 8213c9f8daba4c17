//! Reads objects with the rights of the user, and remembers what it could not read.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use kube::Resource;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;

use super::{
    client::ConnectedCluster,
    lists,
    live::Snapshot,
    part::Part,
    readable::{Readable, UnreadableCause},
};
use crate::k8s::{
    call::{CallError, limit_time},
    collection::Collection,
};

/// The most objects of a list, and the number in one of its pages.
const MAX_OBJECTS: usize = 1000;
const PAGE_SIZE: u32 = 20;

/// Reads the objects that a report needs.
pub(crate) struct FactReader<'a> {
    pub(crate) cluster: &'a ConnectedCluster,
    /// The reason for each part that could not be read.
    unreadable: Mutex<BTreeSet<String>>,
}

impl<'a> FactReader<'a> {
    pub(crate) fn new(cluster: &'a ConnectedCluster) -> Self {
        Self {
            cluster,
            unreadable: Mutex::default(),
        }
    }

    /// Returns what could not be read, and why.
    pub(crate) fn unreadable(&self) -> Vec<String> {
        self.unreadable.lock().iter().cloned().collect()
    }

    /// Reads an object. An object of an unknown kind does not exist.
    pub(crate) async fn get<T: DeserializeOwned>(
        &self,
        all: &Collection,
        name: &str,
    ) -> Readable<Option<T>> {
        let object = all.get(&self.cluster.client, name).await;
        self.part(&all.right("get"), lists::allow_unknown_kind(object))
    }

    /// Reads an object in the namespace of the operator.
    pub(crate) async fn get_own<K>(&self, name: &str) -> Readable<Option<K>>
    where
        K: Resource<DynamicType = ()> + DeserializeOwned,
    {
        self.get(&self.cluster.collection::<K>(), name).await
    }

    /// Returns the objects of a part of a snapshot.
    pub(crate) async fn all<T: DeserializeOwned>(
        &self,
        snapshot: &Snapshot<'_>,
        part: Part,
    ) -> Readable<Vec<T>> {
        self.part(&snapshot.right(part), snapshot.all(part).await)
    }

    /// Returns the object of a part that has at most one.
    pub(crate) async fn one<T: DeserializeOwned>(
        &self,
        snapshot: &Snapshot<'_>,
        part: Part,
    ) -> Readable<Option<T>> {
        let object = lists::allow_unknown_kind(snapshot.one(part).await);
        self.part(&snapshot.right(part), object)
    }

    /// Passes each object of a collection to `add`.
    pub(crate) async fn for_each<T: DeserializeOwned>(
        &self,
        all: &Collection,
        mut add: impl FnMut(T),
    ) -> Readable<()> {
        self.for_each_named(all, |_, object| add(object)).await
    }

    /// Passes the name and the content of each object of a collection to `add`.
    pub(crate) async fn for_each_named<T: DeserializeOwned>(
        &self,
        all: &Collection,
        add: impl FnMut(&str, T),
    ) -> Readable<()> {
        let listed = lists::for_each_named(&self.cluster.client, all, add);
        let listed = limit_time(lists::LIST_TIMEOUT, "list", all.name(), listed).await;
        self.part(&all.right("list"), listed)
    }

    /// Passes each object whose JSON contains one of the texts to `add`. Only each page has a time limit, because the collection can contain
    /// all pods of a large cluster.
    pub(crate) async fn for_each_containing<T: DeserializeOwned>(
        &self,
        all: &Collection,
        texts: &[&str],
        add: impl FnMut(T),
    ) -> Readable<()> {
        let listed = lists::for_each_containing(&self.cluster.client, all, texts, add).await;
        self.part(&all.right("list"), listed)
    }

    /// Returns the first objects of a collection.
    pub(crate) async fn list<T: DeserializeOwned>(&self, all: Collection) -> Readable<Vec<T>> {
        let (right, first) = (all.right("list"), all.only_first(MAX_OBJECTS, PAGE_SIZE));
        let listed = lists::list(&self.cluster.client, &first).await;
        if listed
            .as_ref()
            .is_ok_and(|objects| objects.len() >= MAX_OBJECTS)
        {
            self.record(format!(
                "only the first {MAX_OBJECTS} objects were read: {right}"
            ));
        }
        self.part(&right, listed)
    }

    fn part<T>(&self, right: &str, result: Result<T, CallError>) -> Readable<T> {
        let part = Readable::with_right(right, result);
        if let Readable::Unreadable { unreadable, .. } = &part {
            self.record(unreadable.clone());
        }
        part
    }

    /// Remembers why something could not be read.
    pub(crate) fn record(&self, reason: String) {
        self.unreadable.lock().insert(reason);
    }
}

/// Returns a part without which a command cannot work. The error names the missing permission.
pub(crate) fn required<T>(part: Readable<T>) -> Result<T> {
    match part {
        Readable::Read(read) => Ok(read),
        Readable::Unreadable {
            cause: UnreadableCause::UnknownKind,
            ..
        } => bail!(
            "the CRDs of the operator are missing. Run `kubectl sriov preflight`, and install the operator"
        ),
        Readable::Unreadable { unreadable, .. } => bail!(unreadable),
    }
}
