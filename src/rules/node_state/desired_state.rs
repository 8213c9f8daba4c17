//! The desired state of a node, and the input from which the operator computes it.

use super::{host::HostPlan, merge::PolicyProblem, plugin::Resource, waiting::WaitingNic};
use crate::{
    api::SriovNetworkNodeStateSpec,
    rules::model::{ParsedPolicy, nic_selector::Nic, supported_nics::NicIds},
};

/// The input of [`plan`](super::plan) for one node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NodePlanInput<'a> {
    /// The NICs, by PCI address. The list is empty if the config daemon has not reported yet, or is
    /// starting.
    pub nics: &'a [Nic],
    /// The policies that select the node, in any order.
    pub policies: &'a [&'a ParsedPolicy],
    /// The supported NICs, with the device ids of their virtual functions.
    pub nic_ids: &'a NicIds,
    /// The feature gate `manageSoftwareBridges` is on.
    pub(crate) bridges: bool,
    pub(crate) host: &'a HostPlan,
    /// The stored spec of the node state. The plan keeps its parts that the reported NICs do not
    /// confirm. With `None`, the plan follows the report.
    pub stored: Option<&'a SriovNetworkNodeStateSpec>,
}

/// The desired state of a node.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct NodePlan {
    /// The spec of the node state.
    pub spec: SriovNetworkNodeStateSpec,
    /// The device plugin runs on the node.
    pub enabled: bool,
    /// The resources of the device plugin. `None` means that they do not change, because NICs are
    /// not known.
    pub resources: Option<Vec<Resource>>,
    /// The parts of the policies that have no effect on this node.
    pub problems: Vec<PolicyProblem>,
    /// The externally managed NICs that lack virtual functions.
    pub(crate) waiting: Vec<WaitingNic>,
}
