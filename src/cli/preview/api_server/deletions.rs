//! The objects that count as deleted: those of the flag `--delete`, and those that pruning removes.

use std::collections::BTreeSet;

use anyhow::{Result, anyhow, ensure};
use serde::Serialize;
use serde_json::Value;

use super::lost_networks;
use crate::{
    api::GROUP,
    base::{object::ObjectTexts as _, text::quote},
    cli::{input::files::Document, preview::state::ClusterState},
    rules::{
        network::{NetworkKind, NetworkRef},
        validate::ResourceKind,
    },
};

/// The kinds whose deletion changes nodes, with their short names.
const KINDS: [(ResourceKind, &str); 2] = [
    (ResourceKind::NodePolicy, "policy"),
    (ResourceKind::PoolConfig, "pool"),
];

/// The objects that the user wants to delete.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct DeletionArgs {
    /// Assume that you delete this policy. For a pool, write pool/NAME. For a network, write
    /// network/NAME or network/NAMESPACE/NAME. You can repeat the flag.
    #[arg(long, value_name = "[KIND/]NAME", value_parser = DeletedObject::parse)]
    delete: Vec<DeletedObject>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum DeletedObject {
    /// A policy or a pool.
    OfNodes(ResourceKind, String),
    Network {
        /// `None` for any kind.
        kind: Option<NetworkKind>,
        /// `None` for the namespace of the operator.
        namespace: Option<String>,
        name: String,
    },
}

/// A stored policy, pool or network that the files lack.
#[derive(Debug, Serialize)]
pub(crate) struct PrunedObject {
    pub(crate) kind: &'static str,
    pub(crate) name: String,
}

/// Removes the policies, pools and networks of the operator's namespace that the documents lack.
/// Returns them, sorted by kind and name.
pub(crate) fn prune(state: &mut ClusterState, documents: &[Document]) -> Vec<PrunedObject> {
    let mut pruned = Vec::new();
    for (kind, _) in KINDS {
        let files = documents.iter().map(|document| &document.object);
        let kept = own_names(files, kind, &state.namespace);
        let stored = own_names(state.all(kind), kind, &state.namespace);
        for name in stored.into_iter().filter(|name| !kept.contains(name)) {
            state.remove(kind, &name);
            let kind = kind.as_str();
            pruned.push(PrunedObject { kind, name });
        }
    }
    pruned.extend(prune_networks(state, documents));
    pruned
}

/// Returns true if the documents have a network of the operator's namespace. Otherwise, another
/// repository can have them all.
pub(crate) fn has_own_network(state: &ClusterState, documents: &[Document]) -> bool {
    let networks = lost_networks::in_files(state, documents);
    networks.iter().any(|it| it.namespace == state.namespace)
}

fn prune_networks(state: &mut ClusterState, documents: &[Document]) -> Vec<PrunedObject> {
    if !has_own_network(state, documents) {
        return Vec::new();
    }
    let kept = lost_networks::in_files(state, documents);
    let mut missing = known_networks(state);
    missing.retain(|it| it.namespace == state.namespace && !kept.contains(it));
    let mut pruned = Vec::new();
    for network in missing {
        state.remove_network(&network);
        pruned.push(PrunedObject {
            kind: network.kind.as_str(),
            name: network.name,
        });
    }
    pruned
}

/// Returns the stored networks, and those of which a dump has only the definitions.
fn known_networks(state: &ClusterState) -> BTreeSet<NetworkRef> {
    let of_definitions = state
        .definitions
        .iter()
        .filter_map(|it| it.2.network.clone());
    state
        .networks()
        .map(|(network, _)| network)
        .chain(of_definitions)
        .collect()
}

/// Returns the names of the objects of a kind in the operator's namespace, which is the default.
fn own_names<'a>(
    objects: impl Iterator<Item = &'a Value>,
    kind: ResourceKind,
    namespace: &str,
) -> BTreeSet<String> {
    objects
        .filter(|object| object["kind"] == kind.as_str())
        .filter(|it| ["", namespace].contains(&it.namespace()))
        .map(|it| it.name().to_owned())
        .collect()
}

impl DeletionArgs {
    pub(crate) fn is_empty(&self) -> bool {
        self.delete.is_empty()
    }

    /// Removes the objects from the state. Fails if one does not exist, because a misspelled name
    /// would look like a harmless deletion.
    pub(crate) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        for (index, deletion) in self.delete.iter().enumerate() {
            let is_repeated = self.delete.iter().take(index).any(|it| it == deletion);
            if !is_repeated {
                deletion
                    .apply(state)
                    .map_err(|error| anyhow!("--delete: {error}"))?;
            }
        }
        Ok(())
    }
}

impl DeletedObject {
    /// Parses a name, or a kind and a name as `kubectl get -o name` prints them.
    fn parse(text: &str) -> Result<Self, &'static str> {
        let (kind, name) = text.split_once('/').unwrap_or(("policy", text));
        let word = kind.to_ascii_lowercase();
        let word = word.strip_suffix(&format!(".{GROUP}")).unwrap_or(&word);
        if name.split('/').any(str::is_empty) {
            return Err("the name must not be empty");
        }
        let is_named = |kind: &str, plural: &str| word == plural || word.eq_ignore_ascii_case(kind);
        let mut of_nodes = KINDS.into_iter();
        if let Some((kind, _)) =
            of_nodes.find(|(it, short)| word == *short || is_named(it.as_str(), it.plural()))
        {
            return Ok(Self::OfNodes(kind, name.to_owned()));
        }
        let kind = NetworkKind::ALL
            .into_iter()
            .find(|it| is_named(it.as_str(), it.plural()));
        if kind.is_none() && word != "network" {
            return Err("the kind must be policy, pool, network, or the full name of such a kind");
        }
        let (namespace, name) = match name.split_once('/') {
            Some((namespace, name)) => (Some(namespace.to_owned()), name.to_owned()),
            None => (None, name.to_owned()),
        };
        Ok(Self::Network {
            kind,
            namespace,
            name,
        })
    }

    fn apply(&self, state: &mut ClusterState) -> Result<()> {
        match self {
            Self::OfNodes(kind, name) => ensure!(
                state.remove(*kind, name),
                "there is no {} {} in namespace {}",
                kind.as_str(),
                quote(name),
                state.namespace
            ),
            Self::Network {
                kind,
                namespace,
                name,
            } => {
                let namespace = namespace.as_ref().unwrap_or(&state.namespace);
                let mut found = known_networks(state);
                found.retain(|it| {
                    it.name == *name
                        && it.namespace == *namespace
                        && kind.is_none_or(|kind| it.kind == kind)
                });
                let noun = kind.map_or("network", NetworkKind::as_str);
                ensure!(
                    !found.is_empty(),
                    "there is no {noun} {} in namespace {namespace}",
                    quote(name)
                );
                for network in found {
                    state.remove_network(&network);
                }
            }
        }
        Ok(())
    }
}
