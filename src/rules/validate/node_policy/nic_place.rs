//! Names a NIC and its node in messages.

use std::fmt;

use crate::rules::model::nic_selector::Nic;

/// A NIC of a node. Displays as `node bm-0, interface ens1f0`.
pub(super) struct NicPlace<'a> {
    pub(super) node: &'a str,
    pub(super) nic: &'a Nic,
}

impl fmt::Display for NicPlace<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {}, interface {}", self.node, self.nic.label())
    }
}
