//! The `netFilter` of a policy, which selects the NICs of virtual machines by their network.

use std::fmt;

/// A platform that gives virtual functions to its virtual machines as NICs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum CloudProvider {
    OpenStack,
    Aws,
}

impl CloudProvider {
    /// Returns the name that `netFilter` and the `providerID` of a node use.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::OpenStack => "openstack",
            Self::Aws => "aws",
        }
    }

    /// Returns true if the `providerID` of a node contains the name, in any letter case.
    pub(crate) fn is_named_by(self, provider_id: &str) -> bool {
        provider_id.to_ascii_lowercase().contains(self.as_str())
    }
}

/// The network of a NIC: `openstack/NetworkID:<id>` or `aws/NetworkID:<id>`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct NetFilter {
    pub provider: CloudProvider,
    /// The id of the network on the platform.
    pub id: Box<str>,
}

impl NetFilter {
    /// Parses a filter. Ignores white space around the colon and at both ends. Returns `None` if
    /// the text has another format.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (provider, rest) = text.trim_ascii().split_once('/')?;
        let provider = [CloudProvider::OpenStack, CloudProvider::Aws]
            .into_iter()
            .find(|p| p.as_str() == provider)?;
        let id = rest
            .strip_prefix("NetworkID")?
            .trim_ascii_start()
            .strip_prefix(':')?
            .trim_ascii_start();
        let is_valid = !id.is_empty() && !id.contains(|c: char| c.is_ascii_whitespace());
        is_valid.then(|| Self {
            provider,
            id: id.into(),
        })
    }
}

impl fmt::Display for NetFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/NetworkID:{}", self.provider.as_str(), self.id)
    }
}
