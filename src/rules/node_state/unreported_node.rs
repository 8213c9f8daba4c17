//! The desired state of a node that has not reported its NICs: the parts of the stored spec that
//! belong to policies that still select the node.

use super::desired_state::{NodePlan, NodePlanInput};
use crate::{
    api::{
        SriovNetworkNodeStateSpec,
        node_state::{Bridges, Interface},
    },
    rules::model::ParsedPolicy,
};

/// Computes the desired state without the NICs, because the config daemon lists none while it
/// starts.
pub(super) fn plan(view: &NodePlanInput<'_>, policies: &[&ParsedPolicy]) -> NodePlan {
    let (interfaces, bridges) = stored_parts(view.stored, policies, view.bridges);
    let enabled = !interfaces.is_empty();
    NodePlan {
        spec: SriovNetworkNodeStateSpec {
            bridges: Some(bridges),
            interfaces: Some(interfaces),
            system: None,
        },
        enabled,
        resources: (!enabled).then(Vec::new),
        problems: Vec::new(),
        waiting: Vec::new(),
    }
}

/// Returns the interfaces and bridges to keep. An interface without groups is removed, and the
/// bridges are removed with the last interface.
fn stored_parts(
    stored: Option<&SriovNetworkNodeStateSpec>,
    policies: &[&ParsedPolicy],
    bridges: bool,
) -> (Vec<Interface>, Bridges) {
    let interfaces = selected_interfaces(stored, policies);
    if !bridges || interfaces.is_empty() {
        return (interfaces, Bridges::default());
    }
    let kept = stored
        .and_then(|spec| spec.bridges.clone())
        .unwrap_or_default();
    (interfaces, kept)
}

/// Returns the stored interfaces with the groups of these policies. Omits an interface without such
/// a group.
pub(super) fn selected_interfaces(
    stored: Option<&SriovNetworkNodeStateSpec>,
    policies: &[&ParsedPolicy],
) -> Vec<Interface> {
    let selected = |name: &Option<String>| {
        let name = name.as_deref().unwrap_or_default();
        policies
            .iter()
            .any(|policy| policy.name() == name && policy.vf_count() > 0)
    };
    stored
        .and_then(|spec| spec.interfaces.clone())
        .unwrap_or_default()
        .into_iter()
        .filter_map(|mut interface| {
            let groups = interface.vf_groups.as_mut()?;
            groups.retain(|group| selected(&group.policy_name));
            (!groups.is_empty()).then_some(interface)
        })
        .collect()
}
