//! Reads objects with the rights of the user, and remembers what it could not read.

use std::collections::BTreeSet;

use kube::Resource;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;

use crate::{
    cli::{client::ConnectedCluster, lists, readable::Readable},
    k8s::{call::CallError, collection::Collection},
};

/// The most objects that are kept of a list.
const MAX_OBJECTS: usize = 1000;

/// Reads the objects that an explanation needs.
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

    /// Reads an object.
    pub(crate) async fn get<T: DeserializeOwned>(
        &self,
        all: &Collection,
        name: &str,
    ) -> Readable<Option<T>> {
        self.part(&all.right("get"), all.get(&self.cluster.client, name).await)
    }

    /// Reads an object in the namespace of the operator.
    pub(crate) async fn get_own<K>(&self, name: &str) -> Readable<Option<K>>
    where
        K: Resource<DynamicType = ()> + DeserializeOwned,
    {
        self.get(&self.cluster.collection::<K>(), name).await
    }

    /// Passes each object of a collection to `add`.
    pub(crate) async fn for_each<T: DeserializeOwned>(
        &self,
        all: &Collection,
        add: impl FnMut(T),
    ) -> Readable<()> {
        self.part(
            &all.right("list"),
            lists::for_each(&self.cluster.client, all, add).await,
        )
    }

    /// Returns the first objects of a collection.
    pub(crate) async fn list<T: DeserializeOwned>(&self, all: Collection) -> Readable<Vec<T>> {
        let mut objects = Vec::new();
        let add = |object| {
            if objects.len() < MAX_OBJECTS {
                objects.push(object);
            } else {
                self.record(format!(
                    "there are more than {MAX_OBJECTS} objects: {}",
                    all.right("list")
                ));
            }
        };
        self.for_each(&all, add).await.map(|()| objects)
    }

    fn part<T>(&self, right: &str, result: Result<T, CallError>) -> Readable<T> {
        let part = Readable::with_right(right, result);
        if let Readable::Unreadable { unreadable } = &part {
            self.record(unreadable.clone());
        }
        part
    }

    /// Remembers why something could not be read.
    pub(crate) fn record(&self, reason: String) {
        self.unreadable.lock().insert(reason);
    }
}
