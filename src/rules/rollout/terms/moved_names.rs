//! The names that have moved to another port, and have taken a resource with them. New pods of that
//! resource are then on another cable.

use serde::{Deserialize, Serialize};

use super::{shrunk::policies_of, versions::Versions};
use crate::rules::{
    model::{ParsedPolicy, nic_selector::Nic, nics::MAX_NICS},
    node_state::ConfiguredNics,
};

/// The origin of the spec stores these moves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct MovedNames(Box<[MovedName]>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct MovedName {
    pub(crate) name: Box<str>,
    pub(crate) resource: Box<str>,
    /// The PCI addresses of the former and of the present port.
    pub(crate) from: Box<str>,
    pub(crate) to: Box<str>,
}

impl MovedNames {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &MovedName> {
        self.0.iter().take(MAX_NICS)
    }

    /// Records the names that a resource follows from the spec `before` to the spec `after`. A name
    /// that returns to its first port is forgotten.
    pub(crate) fn record(
        &mut self,
        resource: &str,
        (before, after): (&ConfiguredNics, &ConfiguredNics),
        reported: &[Nic],
    ) {
        let mut all = std::mem::take(&mut self.0).into_vec();
        for (from, to) in before.moved_names(resource, after, reported) {
            let is_same = |it: &MovedName| it.name == to.name && *it.resource == *resource;
            let earlier = all.iter().position(is_same).map(|index| all.remove(index));
            all.push(MovedName {
                name: to.name.clone(),
                resource: resource.into(),
                from: earlier.map_or_else(|| from.pci_address.clone(), |it| it.from),
                to: to.pci_address.clone(),
            });
        }
        all.retain(|it| it.from != it.to);
        self.0 = all.into();
    }

    /// Forgets the resources whose policies a user has changed since `versions`.
    pub(crate) fn forget_edited(&mut self, versions: &Versions, policies: &[&ParsedPolicy]) {
        let is_unchanged = |it: &MovedName| {
            let mut own = policies_of(&it.resource, policies).peekable();
            own.peek().is_some() && own.all(|policy| !versions.has_earlier_version(policy))
        };
        self.0 = std::mem::take(&mut self.0)
            .into_iter()
            .filter(is_unchanged)
            .collect();
    }
}
