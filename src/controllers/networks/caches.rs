//! The caches that the controller reads, and the networks that a change of an object affects.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use parking_lot::Mutex;

use super::key::NetworkKey;
use crate::{
    api::SriovOperatorConfig,
    base::object::Cached,
    caches::Caches,
    controllers::ControllerInputs,
    k8s::{
        cache::{Cache, CacheChange},
        object::ObjectKey,
    },
    rules::{
        model::NamespaceSummary,
        network::{NetworkKind, NetworkRef, StoredNad, stored_network::StoredNetwork},
    },
};

/// For each network, the namespaces that have a `NetworkAttachmentDefinition` with its name and its
/// owner annotation.
type MarkedNamespaces = Arc<Mutex<BTreeMap<NetworkRef, BTreeSet<String>>>>;

/// The caches of the controller.
pub(crate) struct NetworkCaches {
    networks: [Cache<StoredNetwork>; 3],
    pub(crate) nads: Cache<StoredNad>,
    pub(crate) namespaces: Cache<NamespaceSummary>,
    pub(crate) config: Cache<SriovOperatorConfig>,
    marked: MarkedNamespaces,
}

impl NetworkCaches {
    /// Watches the objects, and adds the affected networks to the queue.
    pub(crate) fn new(caches: &Caches, inputs: &mut ControllerInputs<NetworkKey>) -> Self {
        let networks = NetworkKind::ALL.map(|kind| {
            inputs.watch(caches.networks(kind), move |change, queue| {
                let network = network(kind, &change.key.namespace, &change.key.name);
                queue.add(NetworkKey::Network(network));
            })
        });
        let marked = MarkedNamespaces::default();
        let nads = inputs.watch(caches.nads(), {
            let networks = networks.clone();
            let marked = Arc::clone(&marked);
            let operator_namespace = caches.namespace().to_owned();
            move |change, queue| {
                let mut affected = update_marked(&mut marked.lock(), change);
                for namespace in [&*change.key.namespace, &operator_namespace] {
                    affected.extend(named(&networks, namespace, &change.key.name));
                }
                for network in affected {
                    queue.add(NetworkKey::Network(network));
                }
            }
        });
        let namespaces = inputs.watch(caches.namespaces(), {
            let networks = networks.clone();
            move |change: &CacheChange<'_, NamespaceSummary>, queue| {
                if change.has_changed(NamespaceSummary::is_terminating) {
                    for network in related_to(&networks, &change.key.name) {
                        queue.add(NetworkKey::Network(network));
                    }
                }
            }
        });
        let config = inputs.watch(caches.config(), {
            let networks = networks.clone();
            move |change, queue| {
                if change.has_changed(|config| config.metadata.deletion_timestamp.is_some()) {
                    for network in related_to(&networks, &change.key.namespace) {
                        queue.add(NetworkKey::Network(network));
                    }
                }
            }
        });
        Self {
            networks,
            nads,
            namespaces,
            config,
            marked,
        }
    }

    /// Returns the networks of all kinds.
    pub(crate) fn all_networks(&self) -> Vec<NetworkRef> {
        find_networks(&self.networks, |_, _| true)
    }

    /// The networks of a kind.
    pub(crate) fn networks(&self, kind: NetworkKind) -> &Cache<StoredNetwork> {
        of_kind(&self.networks, kind)
    }

    pub(crate) fn network(&self, network: &NetworkRef) -> Option<Arc<Cached<StoredNetwork>>> {
        self.networks(network.kind)
            .get(&network.namespace, &network.name)
    }

    /// Returns the namespaces that have a `NetworkAttachmentDefinition` with the name and the owner
    /// annotation of the network.
    pub(crate) fn marked_namespaces(&self, network: &NetworkRef) -> Vec<String> {
        let marked = self.marked.lock();
        marked.get(network).into_iter().flatten().cloned().collect()
    }
}

fn of_kind(networks: &[Cache<StoredNetwork>; 3], kind: NetworkKind) -> &Cache<StoredNetwork> {
    let [sriov, ib, ovs] = networks;
    match kind {
        NetworkKind::Sriov => sriov,
        NetworkKind::Ib => ib,
        NetworkKind::Ovs => ovs,
    }
}

/// The networks with this name, of any kind.
fn named(networks: &[Cache<StoredNetwork>; 3], namespace: &str, name: &str) -> Vec<NetworkRef> {
    NetworkKind::ALL
        .into_iter()
        .filter(|kind| of_kind(networks, *kind).get(namespace, name).is_some())
        .map(|kind| network(kind, namespace, name))
        .collect()
}

/// Returns the networks that are in a namespace, or that name it as their target or their last
/// target.
fn related_to(networks: &[Cache<StoredNetwork>; 3], namespace: &str) -> Vec<NetworkRef> {
    find_networks(networks, |key, object| {
        *key.namespace == *namespace
            || object.network_namespace() == Some(namespace)
            || object.last_namespace() == Some(namespace)
    })
}

/// Returns the networks of all kinds that pass a test.
fn find_networks(
    networks: &[Cache<StoredNetwork>; 3],
    test: impl Fn(&ObjectKey, &StoredNetwork) -> bool,
) -> Vec<NetworkRef> {
    let mut found = Vec::new();
    for kind in NetworkKind::ALL {
        of_kind(networks, kind).read(|objects| {
            let passed = objects.iter().filter(|(key, object)| test(key, object));
            found.extend(passed.map(|(key, _)| network(kind, &key.namespace, &key.name)));
        });
    }
    found
}

/// Updates the index of marked `NetworkAttachmentDefinition`s. Returns the networks that the old
/// and the new annotation name.
fn update_marked(
    marked: &mut BTreeMap<NetworkRef, BTreeSet<String>>,
    change: &CacheChange<'_, StoredNad>,
) -> BTreeSet<NetworkRef> {
    let ObjectKey { namespace, name } = change.key;
    let owner = |nad: &StoredNad| {
        let owner = nad.marked_network();
        owner.filter(|network| *network.name == **name).cloned()
    };
    let before = change.before.and_then(|nad| owner(nad));
    let after = change.after.and_then(|nad| owner(nad));
    if let Some(network) = &before
        && let Some(namespaces) = marked.get_mut(network)
    {
        namespaces.remove(&**namespace);
        if namespaces.is_empty() {
            marked.remove(network);
        }
    }
    if let Some(network) = &after {
        let namespaces = marked.entry(network.clone()).or_default();
        namespaces.insert(namespace.to_string());
    }
    before.into_iter().chain(after).collect()
}

fn network(kind: NetworkKind, namespace: &str, name: &str) -> NetworkRef {
    NetworkRef {
        kind,
        namespace: namespace.to_owned(),
        name: name.to_owned(),
    }
}
