//! The requests for a list or a named object, which can begin before a command uses their answer.

use futures::future::join_all;
use kube::{Client, Resource};
use serde_json::Value;

use super::Part;
use crate::{
    api::SriovNetworkNodePolicy,
    k8s::{
        call::CallError,
        collection::{Collection, Pages},
        object::RawObject,
    },
    rules::render::plugin_volume::{PLUGIN_MAPS, is_marked},
};

/// The objects that one read returns.
#[derive(Clone, PartialEq)]
pub(super) struct Source {
    pub(super) all: Collection,
    /// The name of the object, if it is read with the verb `get`.
    name: Option<&'static str>,
}

/// A read whose first answer has arrived.
pub(super) enum BegunRead {
    Named(Result<Vec<RawObject>, CallError>),
    List(Box<Pages>),
}

impl Source {
    pub(super) fn of_part(part: Part, namespace: &str) -> Self {
        let (all, name) = (part.collection(namespace), part.name());
        Self { all, name }
    }

    pub(super) fn of_list(all: &Collection) -> Self {
        let all = all.clone();
        Self { all, name: None }
    }

    pub(super) fn permission(&self) -> String {
        self.all.right(self.name.map_or("list", |_| "get"))
    }

    pub(super) async fn begin(&self, client: &Client) -> BegunRead {
        match self.name {
            Some(name) => BegunRead::Named(self.get_with_further_maps(client, name).await),
            None => BegunRead::List(self.all.large_pages(client).read_ahead().await.into()),
        }
    }

    /// Passes each object to `add`. Only one page is in memory at a time.
    pub(super) async fn finish(
        &self,
        begun: BegunRead,
        mut add: impl FnMut(&RawObject),
    ) -> Result<(), CallError> {
        // The operator treats such a policy as deleted.
        let has_policies = self.all.name() == SriovNetworkNodePolicy::plural(&());
        let exists = |object: &&RawObject| !(has_policies && object.is_deleted_in_foreground());
        let take = |page: Vec<RawObject>| page.iter().filter(exists).for_each(&mut add);
        match begun {
            BegunRead::Named(objects) => objects.map(take),
            BegunRead::List(pages) => pages.for_each(take).await.map(drop),
        }
    }

    /// The first ConfigMap of the device plugin says if further ones can exist.
    async fn get_with_further_maps(
        &self,
        client: &Client,
        name: &str,
    ) -> Result<Vec<RawObject>, CallError> {
        let first = self.get(client, name).await?;
        let is_marked =
            |it: &RawObject| serde_json::from_str(&it.text).is_ok_and(|it| is_marked(&it));
        let has_more = name == PLUGIN_MAPS[0] && first.as_ref().is_some_and(is_marked);
        let further = PLUGIN_MAPS[1..].iter().filter(|_| has_more);
        let further = join_all(further.map(|name| self.get(client, name))).await;
        let maps = [Ok(first)].into_iter().chain(further);
        maps.filter_map(Result::transpose).collect()
    }

    async fn get(&self, client: &Client, name: &str) -> Result<Option<RawObject>, CallError> {
        let object = self.all.get::<Value>(client, name).await?;
        let object = object
            .map(|it| RawObject::parse(&it.to_string()))
            .transpose();
        object.map_err(|error| CallError::new("decode", name, kube::Error::SerdeError(error)))
    }
}
