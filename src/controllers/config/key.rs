//! The keys of the controller. Each key is reconciled on its own.

use std::fmt;

use crate::{controllers::runtime::Queue, rules::render::Component};

/// The subject of a reconcile.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum ConfigKey {
    /// The finalizer of the config, and other installations.
    Config,
    /// The Secrets with the CA and the serving certificates.
    Certificates,
    /// The objects of one component.
    Component(Component),
    /// The conditions of the config.
    Status,
}

impl ConfigKey {
    /// The keys whose reports the conditions show, in that order.
    pub(super) fn reporting() -> impl Iterator<Item = Self> {
        [Self::Config, Self::Certificates]
            .into_iter()
            .chain(Self::components())
    }

    pub(super) fn components() -> impl Iterator<Item = Self> {
        Component::ALL.into_iter().map(Self::Component)
    }
}

impl fmt::Display for ConfigKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Config => f.write_str("operator"),
            Self::Certificates => f.write_str("certificates"),
            Self::Component(component) => component.fmt(f),
            Self::Status => f.write_str("status"),
        }
    }
}

pub(super) fn add_all(queue: &Queue<ConfigKey>) {
    for key in ConfigKey::reporting().chain([ConfigKey::Status]) {
        queue.add(key);
    }
}
