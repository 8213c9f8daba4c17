//! Turns a `SriovNetwork`, `SriovIBNetwork` or `OVSNetwork` into a `NetworkAttachmentDefinition`,
//! with pure functions. Admission denies a network with the same functions that the controller
//! uses.
//!
//! ```text
//! spec ----> config (CNI configuration, json) -> nad (name, namespace, annotations, owner)
//! metadata -> passed_metadata ------------------'
//! ```

mod config;
mod json;
mod nad;
mod passed_metadata;
pub(crate) mod plan;
mod stored_nad;
pub(crate) mod stored_network;
pub(crate) mod taken_name;

use std::fmt;

pub(crate) use config::NetworkSpec;
pub(crate) use nad::{NetworkSettings, WantedNad, check_spec, config_fingerprint};
pub(crate) use passed_metadata::PassedMetadata;
pub(crate) use stored_nad::{NadDifference, NadOwner, StoredNad};

use crate::api::GROUP;

/// The kinds of networks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum NetworkKind {
    /// `SriovNetwork`
    Sriov,
    /// `SriovIBNetwork`
    Ib,
    /// `OVSNetwork`
    Ovs,
}

impl NetworkKind {
    pub(crate) const ALL: [Self; 3] = [Self::Sriov, Self::Ib, Self::Ovs];

    /// Returns the value of the field `kind`.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Sriov => "SriovNetwork",
            Self::Ib => "SriovIBNetwork",
            Self::Ovs => "OVSNetwork",
        }
    }

    /// Parses the value of the field `kind`.
    pub(crate) fn parse(kind: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.as_str() == kind)
    }

    /// Returns the plural, which is a part of URL paths.
    pub(crate) fn plural(self) -> &'static str {
        match self {
            Self::Sriov => "sriovnetworks",
            Self::Ib => "sriovibnetworks",
            Self::Ovs => "ovsnetworks",
        }
    }
}

/// A network by kind and name.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct NetworkRef {
    pub kind: NetworkKind,
    pub namespace: String,
    pub name: String,
}

impl NetworkRef {
    /// Returns the kind, the namespace and the name for a message.
    pub(crate) fn label(&self) -> String {
        format!("{} {}/{}", self.kind.as_str(), self.namespace, self.name)
    }

    /// Parses the owner annotation of a `NetworkAttachmentDefinition`. Returns `None` if it names
    /// no network.
    pub(crate) fn parse(owner: &str) -> Option<Self> {
        let mut parts = owner.split('/');
        let kind = parts.next()?;
        let namespace = parts.next()?;
        let name = parts.next()?;
        let kind = kind.strip_suffix(GROUP)?.strip_suffix('.')?;
        let kind = NetworkKind::parse(kind)?;
        let complete = parts.next().is_none() && !namespace.is_empty() && !name.is_empty();
        complete.then(|| Self {
            kind,
            namespace: namespace.to_owned(),
            name: name.to_owned(),
        })
    }
}

/// The value of the owner annotation: `SriovNetwork.sriovnetwork.openshift.io/namespace/name`.
impl fmt::Display for NetworkRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = self.kind.as_str();
        write!(f, "{kind}.{GROUP}/{}/{}", self.namespace, self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn owners_are_written_and_read() {
        for kind in NetworkKind::ALL {
            let network = NetworkRef {
                kind,
                namespace: "a".into(),
                name: "b.c".into(),
            };
            assert_eq!(NetworkRef::parse(&network.to_string()), Some(network));
        }
        for other in [
            "",
            "unknown/a/b",
            "SriovNetwork/a/b",
            "Pod.sriovnetwork.openshift.io/a/b",
            "SriovNetwork.sriovnetwork.openshift.io/a",
            "SriovNetwork.sriovnetwork.openshift.io//b",
            "SriovNetwork.sriovnetwork.openshift.io/a/b/c",
            "SriovNetwork.example.com/a/b",
        ] {
            assert_eq!(NetworkRef::parse(other), None, "{other}");
        }
    }
}
