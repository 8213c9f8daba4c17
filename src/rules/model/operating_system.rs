//! The operating system of a node, as far as it limits the config daemon.

/// The family of an operating system. `config_daemon::host` has the limits of each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum OperatingSystem {
    Debian,
    Flatcar,
    Suse,
    Talos,
    Ubuntu,
    /// A system without a known limit, or a Node that names none.
    #[default]
    Other,
}

impl OperatingSystem {
    const KNOWN: [Self; 5] = [
        Self::Debian,
        Self::Flatcar,
        Self::Suse,
        Self::Talos,
        Self::Ubuntu,
    ];

    /// Parses `status.nodeInfo.osImage` of a Node, such as `Ubuntu 24.04.2 LTS`.
    pub(crate) fn parse(os_image: &str) -> Self {
        Self::KNOWN
            .into_iter()
            .find(|system| os_image.contains(system.name()))
            .unwrap_or_default()
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Debian => "Debian",
            Self::Flatcar => "Flatcar",
            Self::Suse => "SUSE",
            Self::Talos => "Talos",
            Self::Ubuntu => "Ubuntu",
            Self::Other => "Linux",
        }
    }
}
