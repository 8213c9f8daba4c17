//! Reads objects with the rights of the user, and remembers what it could not read.

use std::{collections::BTreeSet, fmt::Debug};

use kube::{Api, Resource, api::ListParams, core::NamespaceResourceScope};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;

use crate::cli::{
    client::ConnectedCluster,
    readable::{Readable, read_part},
};

/// The most objects of a list.
const MAX_OBJECTS: u32 = 1000;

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

    /// Returns the API for objects in the namespace of the operator.
    pub(crate) fn namespaced_api<K>(&self) -> Api<K>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        Api::namespaced(self.cluster.client.clone(), &self.cluster.namespace)
    }

    /// Returns the API for objects without a namespace, or for those of all namespaces.
    pub(crate) fn all<K: Resource<DynamicType = ()>>(&self) -> Api<K> {
        Api::all(self.cluster.client.clone())
    }

    /// Reads an object.
    pub(crate) async fn get<K>(&self, api: &Api<K>, name: &str) -> Readable<Option<K>>
    where
        K: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned,
    {
        self.read(&right("get", api), api.get_opt(name)).await
    }

    /// Reads the first objects of a collection.
    pub(crate) async fn list<K>(&self, api: &Api<K>, params: ListParams) -> Readable<Vec<K>>
    where
        K: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned,
    {
        let right = right("list", api);
        let params = params.limit(MAX_OBJECTS);
        let list = self.read(&right, api.list(&params)).await;
        list.map(|list| {
            if list.metadata.continue_.is_some_and(|next| !next.is_empty()) {
                self.record(format!(
                    "there are more than {MAX_OBJECTS} objects: {right}"
                ));
            }
            list.items
        })
    }

    /// Sends a request. `right` names the right that it needs, such as `list nodes`.
    pub(crate) async fn read<T>(
        &self,
        right: &str,
        request: impl Future<Output = Result<T, kube::Error>>,
    ) -> Readable<T> {
        let part = read_part(right, request).await;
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

fn right<K: Resource<DynamicType = ()>>(verb: &str, api: &Api<K>) -> String {
    let plural = K::plural(&());
    match api.namespace() {
        Some(namespace) => format!("{verb} {plural} in namespace {namespace}"),
        None => format!("{verb} {plural}"),
    }
}
