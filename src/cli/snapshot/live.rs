//! Reads the parts of a running cluster, each of them once.

use std::collections::BTreeSet;

use anyhow::Result;
use futures::future::join_all;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{
    client::ConnectedCluster,
    cluster_state::ClusterState,
    lists::{self, LIST_TIMEOUT, allow_unknown_kind},
    operator_settings,
    part::Part,
};
use crate::{
    k8s::{
        call::{CallError, call, limit_time},
        collection::Collection,
        object::RawObject,
    },
    settings::GivenSettings,
};

/// The API group of the IPAM plugin Whereabouts.
pub(crate) const WHEREABOUTS_GROUP: &str = "whereabouts.cni.cncf.io";

type PartObjects = Result<Vec<RawObject>, CallError>;

/// The parts of a cluster that a command has read. All uses of a part see the same objects, so that a report does not mix moments.
pub(crate) struct Snapshot<'a> {
    pub(crate) cluster: &'a ConnectedCluster,
    kept: Vec<(Part, PartObjects)>,
}

impl<'a> Snapshot<'a> {
    /// Reads the parts that the command uses several times, and keeps them. An error affects only the uses of its part.
    pub(crate) async fn read(cluster: &'a ConnectedCluster, parts: &[Part]) -> Self {
        let kept = parts
            .iter()
            .map(async |part| (*part, read_part(cluster, *part).await));
        Self {
            cluster,
            kept: join_all(kept).await,
        }
    }

    /// Returns the objects of a part. Fails if one is malformed.
    pub(crate) async fn all<T: DeserializeOwned>(&self, part: Part) -> Result<Vec<T>, CallError> {
        let collection = self.collection(part);
        match self.kept(part) {
            Some(kept) => lists::decode_all(&collection, kept?),
            None => lists::decode_all(&collection, &read_part(self.cluster, part).await?),
        }
    }

    /// Returns the object of a part that has at most one.
    pub(crate) async fn one<T: DeserializeOwned>(
        &self,
        part: Part,
    ) -> Result<Option<T>, CallError> {
        Ok(self.all(part).await?.pop())
    }

    /// Passes each object of these parts to `add`. Of a part that is not kept, only one page is in memory at a time.
    pub(crate) async fn for_each(
        &self,
        parts: &[Part],
        mut add: impl FnMut(Value),
    ) -> Result<(), CallError> {
        for part in parts {
            let add = |mut item: Value| {
                // The items of a list have a kind only if they are custom resources.
                if item["kind"].is_null() {
                    item["kind"] = part.kind().into();
                    item["apiVersion"] = "v1".into();
                }
                add(item);
            };
            let collection = self.collection(*part);
            let result = match self.kept(*part) {
                Some(kept) => kept.map(|kept| lists::decode_each(&collection, kept, add)),
                None if part.name().is_some() => {
                    let objects = read_part(self.cluster, *part).await;
                    objects.map(|objects| lists::decode_each(&collection, &objects, add))
                }
                None => lists::for_each(&self.cluster.client, &collection, add).await,
            };
            match allow_unknown_kind(result) {
                Err(error) if error.is_forbidden() && part.is_optional() => {}
                other => other?,
            }
        }
        Ok(())
    }

    /// Returns the permission that a part needs, such as `list nodes`.
    pub(crate) fn right(&self, part: Part) -> String {
        let verb = part.name().map_or("list", |_| "get");
        self.collection(part).right(verb)
    }

    fn collection(&self, part: Part) -> Collection {
        part.collection(&self.cluster.namespace)
    }

    fn kept(&self, part: Part) -> Option<Result<&[RawObject], CallError>> {
        let (_, objects) = self.kept.iter().find(|(kept, _)| *kept == part)?;
        Some(objects.as_deref().map_err(CallError::clone))
    }
}

async fn read_part(cluster: &ConnectedCluster, part: Part) -> PartObjects {
    let collection = part.collection(&cluster.namespace);
    let mut objects = Vec::new();
    let Some(name) = part.name() else {
        let listed = collection.list(&cluster.client, |page| {
            objects.extend(page.into_iter().map(|object| shrink(part, object)));
        });
        limit_time(LIST_TIMEOUT, "list", collection.name(), listed).await?;
        return Ok(objects);
    };
    if let Some(object) = collection.get::<Value>(&cluster.client, name).await? {
        let object = RawObject::parse(&object.to_string());
        let error = |error| CallError::new("decode", name, kube::Error::SerdeError(error));
        objects.push(object.map_err(error)?);
    }
    Ok(objects)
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

/// Returns the names of the API groups, which show what is installed. Every user may read them.
pub(crate) async fn api_groups(cluster: &ConnectedCluster) -> Result<BTreeSet<String>, CallError> {
    let groups = call("list", "the API groups", cluster.client.list_api_groups()).await?;
    Ok(groups.groups.into_iter().map(|group| group.name).collect())
}

/// Reads the cluster state that is needed to check objects of these kinds.
pub(crate) async fn read(
    cluster: &ConnectedCluster,
    given: &GivenSettings,
    kinds: &BTreeSet<&str>,
) -> Result<ClusterState> {
    let mut state = ClusterState::new(operator_settings::read(cluster, given).await?);
    let snapshot = Snapshot::read(cluster, &[]).await;
    let parts = Part::for_kinds(kinds);
    snapshot
        .for_each(&parts, |object| state.insert(&object))
        .await?;
    Ok(state)
}
