//! The keys of the controller of networks.

use crate::rules::network::NetworkRef;

/// The subject of a reconcile.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum NetworkKey {
    /// A network, and its `NetworkAttachmentDefinition`s in the namespaces that it names.
    Network(NetworkRef),
    /// A `NetworkAttachmentDefinition` of a network in any other namespace. A user can forge such
    /// an object for any network, and make its deletion slow or impossible. With its own key, the
    /// object delays no network.
    Leftover {
        network: NetworkRef,
        namespace: String,
    },
}
