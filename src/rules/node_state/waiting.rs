//! Externally managed NICs whose virtual functions do not exist yet. The operator does not create
//! them, so the NICs wait for the tool that does.

use std::fmt;

use crate::rules::{
    model::{ParsedPolicy, daemon_settings::DaemonSettings, nic_selector::Nic},
    node::config_daemon::NodeChange,
};

/// A NIC with fewer virtual functions than a policy needs. Displays as
/// `interface ens1f0 has 0 of 8 virtual functions`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WaitingNic {
    /// The name of the policy.
    pub policy: Box<str>,
    /// The name of the NIC, or its PCI address if it has no name.
    pub nic: Box<str>,
    /// The number of virtual functions that exist.
    pub existing: i64,
    /// The number of virtual functions that the policy needs.
    pub(crate) needed: i64,
}

impl WaitingNic {
    /// Returns the change of the node at the time when the virtual functions appear.
    pub(crate) fn later_change(&self, settings: DaemonSettings) -> NodeChange {
        NodeChange::after_external_vfs(&self.nic, self.existing, self.needed, settings)
    }
}

impl fmt::Display for WaitingNic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            nic,
            existing,
            needed,
            ..
        } = self;
        write!(
            f,
            "interface {nic} has {existing} of {needed} virtual functions"
        )
    }
}

/// Returns the NICs of a node that lack virtual functions, for the policies that select the node.
pub(crate) fn waiting_nics(nics: &[Nic], policies: &[&ParsedPolicy]) -> Vec<WaitingNic> {
    let external = policies.iter().filter(|it| it.is_externally_managed());
    let waiting = external.flat_map(|policy| {
        let needed = policy.spec().num_vfs;
        let nics = nics
            .iter()
            .filter(move |nic| nic.num_vfs < needed && policy.nics().is_match(nic));
        nics.map(move |nic| WaitingNic {
            policy: policy.name().into(),
            nic: nic.label().into(),
            existing: nic.num_vfs,
            needed,
        })
    });
    waiting.collect()
}
