//! Decides what a network needs, from the network and the `NetworkAttachmentDefinition`s of its
//! name.

use std::{collections::BTreeSet, sync::Arc};

use super::{
    NadOwner, NetworkRef, NetworkSettings, StoredNad, WantedNad, stored_network::StoredNetwork,
    taken_name::name_conflict,
};
use crate::{
    api::condition_reason::{
        DEFINITION_INVALID, DEFINITION_NOT_FOUND, NAMESPACE_NOT_FOUND, NETWORK_READY,
    },
    base::{finalizers::FinalizerChange, object::Cached},
    rules::model::NamespaceSummary,
};

/// The objects on which the plan depends.
pub(crate) struct NetworkView<'a> {
    pub(crate) network: &'a NetworkRef,
    /// The network, if it exists.
    pub(crate) object: Option<&'a Cached<StoredNetwork>>,
    pub(crate) settings: &'a NetworkSettings,
    /// Returns the `NetworkAttachmentDefinition` with the network's name in a namespace.
    pub(crate) nad: &'a dyn Fn(&str) -> Option<Arc<Cached<StoredNad>>>,
    /// The namespaces where the annotation of that `NetworkAttachmentDefinition` names the network.
    pub(crate) marked: &'a [String],
    /// The operator's config exists and is not being deleted.
    pub(crate) is_installed: bool,
    /// Returns a namespace.
    pub(crate) namespace: &'a dyn Fn(&str) -> Option<Arc<Cached<NamespaceSummary>>>,
}

/// A `NetworkAttachmentDefinition` to delete. The uid protects one that was created since.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StaleNad {
    pub(crate) namespace: String,
    pub(crate) uid: String,
    /// The network does not name the namespace. A user of that namespace can have forged the
    /// object.
    pub(crate) is_leftover: bool,
}

/// The way to write the `NetworkAttachmentDefinition`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum NadWrite {
    Create,
    /// Change this version of it.
    Change(Arc<Cached<StoredNad>>),
}

/// A change of the annotation that names the namespace of the `NetworkAttachmentDefinition`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum LastNamespaceChange {
    #[default]
    None,
    Set(String),
    Remove,
}

/// The condition `Ready` of a network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NetworkReady {
    pub(crate) status: bool,
    pub(crate) reason: &'static str,
    pub(crate) message: String,
}

/// The changes for a network, in the order in which the controller makes them. The default changes
/// nothing.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct NetworkPlan {
    /// The controller removes the finalizer after everything else.
    pub(crate) finalizer: Option<FinalizerChange>,
    pub(crate) delete: Vec<StaleNad>,
    pub(crate) wanted: Option<WantedNad>,
    pub(crate) write: Option<NadWrite>,
    pub(crate) last_namespace: LastNamespaceChange,
    /// `None` for a network that is being deleted.
    pub(crate) ready: Option<NetworkReady>,
}

impl NetworkReady {
    pub(crate) fn provisioned(namespace: &str) -> Self {
        Self {
            status: true,
            reason: NETWORK_READY,
            message: format!("NetworkAttachmentDefinition is provisioned in namespace {namespace}"),
        }
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::failed(DEFINITION_INVALID, message)
    }

    fn failed(reason: &'static str, message: impl Into<String>) -> Self {
        Self {
            status: false,
            reason,
            message: message.into(),
        }
    }
}

/// Decides what a network needs.
pub(crate) fn plan(view: &NetworkView<'_>) -> NetworkPlan {
    let Some(object) = view.object else {
        // The finalizer was removed while no operator ran.
        return NetworkPlan {
            delete: view.own_nads(None),
            ..NetworkPlan::default()
        };
    };
    // Kubernetes soon deletes everything in a terminating namespace. Remove the finalizer now,
    // while the operator still runs.
    if object.is_terminating() || view.is_terminating(&view.network.namespace) {
        if !object.has_finalizer() {
            // The garbage collector deletes the NetworkAttachmentDefinition.
            return NetworkPlan::default();
        }
        return NetworkPlan {
            finalizer: Some(FinalizerChange::Remove),
            delete: view.own_nads(None),
            ..NetworkPlan::default()
        };
    }
    // Without an installed operator, nothing would remove the finalizer.
    let needs_finalizer = view.can_reach_others() && view.is_installed && !object.has_finalizer();
    let finalizer = needs_finalizer.then_some(FinalizerChange::Add);
    let uid = Some(&*object.uid);
    let spec = object.spec().map_err(|error| vec![error]);
    match spec.and_then(|spec| WantedNad::new(view.network, uid, &spec, view.settings)) {
        Ok(wanted) => {
            let metadata = object.passed_metadata();
            NetworkPlan {
                finalizer,
                ..view.provision(object, wanted.with_metadata(metadata, view.settings))
            }
        }
        Err(errors) => {
            let errors: Vec<String> = errors.iter().map(ToString::to_string).collect();
            NetworkPlan {
                finalizer,
                ready: Some(NetworkReady::invalid(errors.join("; "))),
                ..NetworkPlan::default()
            }
        }
    }
}

impl NetworkView<'_> {
    /// Returns whether the network can have a `NetworkAttachmentDefinition` in another namespace.
    /// Otherwise, the rights of a user in one namespace would reach into others.
    fn can_reach_others(&self) -> bool {
        self.network.namespace == self.settings.operator_namespace
    }

    fn is_terminating(&self, namespace: &str) -> bool {
        (self.namespace)(namespace).is_some_and(|namespace| namespace.is_terminating())
    }

    fn owner(&self, nad: &StoredNad) -> NadOwner {
        let uid = self.object.map_or("", |object| &*object.uid);
        nad.owner(self.network, uid, &self.settings.operator_namespace)
    }

    /// Returns the `NetworkAttachmentDefinition`s that belong to the network, except the one in
    /// namespace `kept`.
    fn own_nads(&self, kept: Option<&str>) -> Vec<StaleNad> {
        // The annotations only name the namespaces to search. `owner` decides if an object belongs
        // to the network.
        let named: Vec<&str> = self
            .object
            .into_iter()
            .flat_map(|object| object.named_namespaces(&self.network.namespace))
            .collect();
        let mut namespaces: BTreeSet<&str> = self.marked.iter().map(String::as_str).collect();
        namespaces.extend(&named);
        namespaces.retain(|namespace| {
            Some(*namespace) != kept
                && (self.can_reach_others() || *namespace == self.network.namespace)
        });
        namespaces
            .into_iter()
            .filter_map(|namespace| {
                let nad = (self.nad)(namespace)?;
                let is_stale = !nad.is_terminating && self.owner(&nad) == NadOwner::ThisNetwork;
                is_stale.then(|| StaleNad {
                    namespace: namespace.to_owned(),
                    uid: nad.uid.to_string(),
                    is_leftover: !named.contains(&namespace),
                })
            })
            .collect()
    }

    fn provision(&self, object: &StoredNetwork, wanted: WantedNad) -> NetworkPlan {
        let target = wanted.namespace.as_str();
        let (write, ready) = match (self.nad)(target) {
            None => match (self.namespace)(target) {
                None => {
                    let message = format!("namespace {target} does not exist");
                    (None, NetworkReady::failed(NAMESPACE_NOT_FOUND, message))
                }
                Some(namespace) if namespace.is_terminating() => {
                    let message = format!("namespace {target} is being deleted");
                    (None, NetworkReady::failed(NAMESPACE_NOT_FOUND, message))
                }
                Some(_) => (Some(NadWrite::Create), NetworkReady::provisioned(target)),
            },
            Some(stored) => self.compare(stored, &wanted),
        };
        NetworkPlan {
            finalizer: None,
            delete: self.own_nads(Some(target)),
            write,
            last_namespace: self.last_namespace(object, target, ready.status),
            ready: Some(ready),
            wanted: Some(wanted),
        }
    }

    /// Decides about an existing `NetworkAttachmentDefinition` with the wanted name.
    fn compare(
        &self,
        stored: Arc<Cached<StoredNad>>,
        wanted: &WantedNad,
    ) -> (Option<NadWrite>, NetworkReady) {
        let target = &wanted.namespace;
        let uid = self.object.map_or("", |object| &*object.uid);
        if let Some(message) =
            name_conflict(&stored, wanted, uid, &self.settings.operator_namespace)
        {
            return (None, NetworkReady::invalid(message));
        }
        if stored.is_terminating {
            let message = format!(
                "NetworkAttachmentDefinition {target}/{} is being deleted, and the operator \
                 creates it again afterwards",
                self.network.name
            );
            return (None, NetworkReady::failed(DEFINITION_NOT_FOUND, message));
        }
        // The operator adopts a copy by writing it.
        let is_done = self.owner(&stored) == NadOwner::ThisNetwork && stored.is_as_wanted(wanted);
        let write = (!is_done).then_some(NadWrite::Change(stored));
        (write, NetworkReady::provisioned(target))
    }

    /// Returns the change of the annotation with which the upstream operator finds the
    /// `NetworkAttachmentDefinition`. Only networks in the operator's namespace get the annotation.
    fn last_namespace(
        &self,
        object: &StoredNetwork,
        target: &str,
        is_provisioned: bool,
    ) -> LastNamespaceChange {
        match object.last_namespace() {
            _ if !self.can_reach_others() => LastNamespaceChange::None,
            Some(last) if last == target => LastNamespaceChange::None,
            _ if is_provisioned => LastNamespaceChange::Set(target.to_owned()),
            Some(_) => LastNamespaceChange::Remove,
            None => LastNamespaceChange::None,
        }
    }
}

#[cfg(test)]
mod tests;
