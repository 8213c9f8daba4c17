//! Finds the configs, policies and pools that the operator ignores because of their namespace, and
//! the configs that it ignores because of their name.

use std::collections::BTreeSet;

use futures::future::join_all;
use kube::api::{ObjectMeta, PartialObjectMeta};
use serde::Deserialize;

use super::{ConnectedCluster, FactReader, Part, operator_namespace::is_reconciled};
use crate::{
    api::DEFAULT_CONFIG_NAME,
    cli::{input::files::Document, output::print_warning},
    rules::validate::{
        ResourceKind::{self, NodePolicy, OperatorConfig, PoolConfig},
        protection_gap::GapList,
        protections::misplaced_object,
    },
};

/// The kinds that have an effect only in the namespace of the operator.
pub(crate) const ALL_KINDS: &[ResourceKind] = &[OperatorConfig, NodePolicy, PoolConfig];
/// A plan names the misplaced pools itself, if it changes a node that they can be meant for.
pub(crate) const KINDS_WITHOUT_POOLS: &[ResourceKind] = &[OperatorConfig, NodePolicy];
/// The most objects of a kind that are read, because a warning names only a few.
const MAX_OBJECTS: usize = 20;

/// An object that the operator ignores.
#[derive(Clone, Debug)]
pub(crate) struct MisplacedObject {
    pub(crate) kind: ResourceKind,
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl MisplacedObject {
    /// Returns `None` if the operator in the namespace `own` reads the object, or if the object
    /// belongs to another installation. `in_use` has the namespaces in which an operator has run.
    fn new(
        kind: ResourceKind,
        metadata: ObjectMeta,
        own: &str,
        in_use: &BTreeSet<&str>,
    ) -> Option<Self> {
        let (namespace, name) = metadata.namespace.zip(metadata.name)?;
        let is_misnamed = kind == OperatorConfig && name != DEFAULT_CONFIG_NAME;
        let is_elsewhere = namespace != own && !in_use.contains(&*namespace);
        (is_elsewhere || is_misnamed).then_some(Self {
            kind,
            namespace,
            name,
        })
    }

    fn is_in(&self, documents: &[Document]) -> bool {
        documents.iter().any(|Document { object, .. }| {
            object["kind"] == self.kind.as_str()
                && object["metadata"]["namespace"] == self.namespace
                && object["metadata"]["name"] == self.name
        })
    }
}

/// Returns the first misplaced objects of these kinds. They only add a warning, so the user needs
/// no permission to list them.
pub(crate) async fn read(
    cluster: &ConnectedCluster,
    kinds: &[ResourceKind],
) -> Vec<MisplacedObject> {
    let lists = kinds.iter().map(|kind| read_kind(cluster, *kind));
    let candidates = join_all(lists).await.concat();
    let in_use = candidates
        .iter()
        .filter(|(_, metadata)| is_reconciled(metadata.finalizers.as_ref()))
        .filter_map(|(_, metadata)| metadata.namespace.as_deref())
        .collect();
    candidates
        .iter()
        .filter_map(|(kind, metadata)| {
            MisplacedObject::new(*kind, metadata.clone(), &cluster.namespace, &in_use)
        })
        .collect()
}

async fn read_kind(
    cluster: &ConnectedCluster,
    kind: ResourceKind,
) -> Vec<(ResourceKind, ObjectMeta)> {
    let own = &cluster.namespace;
    let mut candidates = Part::Everywhere(kind)
        .collection(own)
        .metadata_only()
        .only_first(MAX_OBJECTS);
    if kind != OperatorConfig {
        candidates = candidates.with_fields(format!("metadata.namespace!={own}"));
    }
    let mut found = Vec::new();
    let add = |it: PartialObjectMeta| found.push((kind, it.metadata));
    FactReader::new(cluster).for_each(&candidates, add).await;
    found
}

/// Prints one warning for each kind with misplaced objects.
pub(crate) async fn warn(cluster: &ConnectedCluster) {
    warn_in_preview(cluster, ALL_KINDS, &[]).await;
}

/// Warns like [`warn`], but omits the objects of the documents, which get their own findings.
pub(crate) async fn warn_in_preview(
    cluster: &ConnectedCluster,
    kinds: &[ResourceKind],
    documents: &[Document],
) {
    let mut objects = read(cluster, kinds).await;
    objects.retain(|object| !object.is_in(documents));
    gaps(&objects, &cluster.namespace)
        .into_named()
        .for_each(print_warning);
}

/// Warns about the configs and policies of a dump whose operator is in the namespace `own`.
pub(crate) fn warn_about_dump(dump: &[Document], own: &str, in_use: &BTreeSet<&str>) {
    if let Some(other) = in_use.first().filter(|_| !in_use.contains(own)) {
        return print_warning(format!(
            "the operator of the dump is in namespace {other}, so use --namespace {other}"
        ));
    }
    let misplaced = |Document { object, .. }: &Document| {
        let kind = KINDS_WITHOUT_POOLS
            .iter()
            .find(|kind| object["kind"] == kind.as_str())?;
        MisplacedObject::new(
            *kind,
            ObjectMeta::deserialize(&object["metadata"]).ok()?,
            own,
            in_use,
        )
    };
    let objects: Vec<MisplacedObject> = dump.iter().filter_map(misplaced).collect();
    gaps(&objects, own).into_named().for_each(print_warning);
}

/// Returns the findings about these objects for the operator in the namespace `own`.
pub(crate) fn gaps(objects: &[MisplacedObject], own: &str) -> GapList {
    let mut gaps = GapList::default();
    for object in objects {
        let name = format!("{}/{}", object.namespace, object.name);
        gaps.add(
            object.kind.as_str(),
            &name,
            misplaced_object(object.kind, own),
        );
    }
    gaps
}
