//! Computes the desired state of a node: the spec of its `SriovNetworkNodeState`, the resources of
//! its device plugin, and whether the device plugin runs on the node.
//!
//! ```text
//! policies that select the node -> order -> merge (per NIC) -> groups of VFs -> spec.interfaces
//!                                     |                             '-------> plugin: resources
//!                                     '--> bridges                        '-> enabled, if there is any
//! pools -> host -> spec.system
//! ```
//!
//! Admission uses the same functions to find the NICs and virtual functions of a policy, so that
//! the operator does what admission checked.
//!
//! # The rules
//!
//! - Policies apply from the weakest (priority 99) to the strongest (priority 0), and by name
//!   within one priority. A later policy overrides an earlier one.
//! - A PCI address identifies a NIC, whatever names the policies use. If two entries of one policy
//!   name the same virtual functions, the first entry applies.
//! - A policy removes the groups of weaker policies that overlap with its own groups. Other groups
//!   stay.
//! - Policies *share* a NIC if a weaker group stays, or if they have the same priority. Then the
//!   greatest MTU and the greatest number of virtual functions apply, and a setting that the
//!   stronger policy does not set comes from the weaker one. Otherwise, only the settings of the
//!   stronger policy apply.
//! - A resource contains the groups with its name. A policy without a group on a node therefore
//!   offers nothing on that node.
//! - An externally managed NIC has only the virtual functions that exist. Without any, the node
//!   state does not contain the NIC.
//! - If the config daemon of a node lists no NIC, the node keeps the groups of the policies that
//!   still select it.
//! - A policy that exceeds a limit of a NIC is not applied to that node, and a resource that would
//!   stop the device plugin is left out.
//! - The same holds for a single NIC that a report lacks, until the report has been stable for some
//!   minutes (`incomplete_report`).
//! - A renamed NIC keeps its old name as an alternative name (`known_nics`).
//! - A policy that may wait for nodes is not applied to a node on which admission would have denied
//!   it (`misfit`).
//! - An invalid policy is not applied. `policy_hold` holds the nodes that would lose its virtual
//!   functions.

mod bridges;
mod comparison;
mod desired_state;
pub(crate) mod host;
mod incomplete_report;
pub(crate) mod known_nics;
mod merge;
pub(crate) mod misfit;
mod nic_reports;
pub(crate) mod placement;
pub(crate) mod plugin;
pub(crate) mod refusal;
mod resource_names;
mod spec_resources;
mod unreported_node;
mod waiting;

use crate::{
    api::{
        SriovNetworkNodeStateSpec,
        node_policy::DEFAULT_POLICY_NAME,
        node_state::{Bridges, Interface},
    },
    base::field_error::FieldError,
    rules::model::{
        ParsedPolicy, daemon_settings::DaemonSettings, nic_selector::Nic,
        node_policy::bridge_errors,
    },
};
pub(crate) use comparison::{hash_spec, is_same_plugin_config};
pub(crate) use desired_state::{NodePlan, NodePlanInput};
use incomplete_report::IncompleteReport;
pub(crate) use incomplete_report::{ConfiguredNics, ExpectedNic};
use merge::MergedNic;
pub(crate) use nic_reports::{NicReports, UnconfirmedReport};
pub(crate) use plugin::Resource;
pub(crate) use resource_names::ResourceNames;
pub(crate) use waiting::waiting_nics;

/// Computes the desired state of a node.
pub(crate) fn plan(view: &NodePlanInput<'_>) -> NodePlan {
    let Some(report) = IncompleteReport::find(view) else {
        let mut plan = plan_reported(view);
        view.host.apply(&mut plan.spec);
        return plan;
    };
    let plan = plan_reported(&NodePlanInput {
        nics: &report.nics,
        stored: None,
        ..*view
    });
    report.complete(plan, view)
}

/// Computes the desired state of a node whose report is complete or empty, without the settings of
/// its host.
fn plan_reported(view: &NodePlanInput<'_>) -> NodePlan {
    let policies = refusal::applied(view.policies);
    if view.nics.is_empty() {
        return unreported_node::plan(view, &policies);
    }

    let mut problems = Vec::new();
    let merged = merge::merge(view.nics, &policies, &mut problems);
    let bridges = if view.bridges {
        bridges::plan_bridges(view.nics, &policies)
    } else {
        Bridges::default()
    };
    NodePlan {
        enabled: !merged.is_empty(),
        resources: Some(plugin::resources(view.nics, &merged, view.nic_ids)),
        spec: SriovNetworkNodeStateSpec {
            bridges: Some(bridges),
            interfaces: Some(merged.iter().map(MergedNic::interface).collect()),
            system: None,
        },
        problems,
        waiting: waiting_nics(view.nics, &policies),
    }
}

/// Returns the interfaces of a [`plan`], for callers that need nothing else.
pub(crate) fn interfaces(nics: &[Nic], policies: &[&ParsedPolicy]) -> Vec<Interface> {
    let policies = refusal::applied(policies);
    let merged = merge::merge(nics, &policies, &mut Vec::new());
    merged.iter().map(MergedNic::interface).collect()
}

/// Returns the interfaces and bridges of a [`plan`], for callers that need nothing else.
pub(crate) fn nic_settings(
    nics: &[Nic],
    policies: &[&ParsedPolicy],
    settings: DaemonSettings,
) -> SriovNetworkNodeStateSpec {
    let bridges = || bridges::plan_bridges(nics, &refusal::applied(policies));
    SriovNetworkNodeStateSpec {
        bridges: Some(if settings.manages_bridges {
            bridges()
        } else {
            Bridges::default()
        }),
        interfaces: Some(interfaces(nics, policies)),
        system: None,
    }
}

/// Returns the parts of a policy that have no effect on any node, with the reasons.
pub(crate) fn policy_problems(policy: &ParsedPolicy, bridges: bool) -> Vec<FieldError> {
    let spec = policy.spec();
    let mut problems = Vec::new();
    if policy.name() == DEFAULT_POLICY_NAME {
        return problems;
    }
    if policy.vf_count() == 0 {
        problems.push(FieldError::invalid(
            "spec.numVfs",
            0,
            "must be at least 1; the policy has no effect",
        ));
    }
    if !policy.nics().can_match() {
        problems.push(FieldError::required(
            "spec.nicSelector",
            "must select NICs by a valid value; the policy has no effect",
        ));
    }
    problems.extend(refusal::resource_error(policy, ""));
    if bridges {
        for error in bridge_errors(spec) {
            problems.push(error.with_effect("the bridge is not changed"));
        }
    }
    problems
}

#[cfg(test)]
mod tests;
