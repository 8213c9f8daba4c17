//! Predicts what the config daemon does with a node after a change of its node state: nothing, a configuration without a drain, a
//! drain, or a restart.
//!
//! ```text
//! status of the node state -> ReportedNode --+
//! stored spec, spec to come, DaemonSettings -+-> rollout -> NodeChange: NIC, effect, text -> AffectedNodes: warning
//! ```
//!
//! # The rules
//!
//! The config daemon compares a node with its spec after each change of the spec, and until they agree. Each rule is one function:
//!
//! | file | change | effect |
//! | --- | --- | --- |
//! | `nics` | a setting of a NIC without virtual functions | configure |
//! | `nics` | a setting of a NIC with virtual functions, or no policy selects the NIC any more | drain |
//! | `nics` | any, if an externally managed NIC has virtual functions with a kernel driver | drain |
//! | `firmware` | the number of virtual functions, or the link type, of a Mellanox NIC | restart |
//! | `node` | the RDMA mode | restart |
//! | `node` | the first virtual function with `vfio-pci` | maybe restart, because the arguments of the kernel are unknown |
//! | `node` | any, with `configurationMode: systemd` | restart |
//! | `node` | software bridges | drain |

mod applied;
mod change;
pub(crate) mod failures;
mod firmware;
pub mod known_errors;
pub(crate) mod link;
pub(crate) mod log;
mod nics;
mod node;
mod reported;
mod view;

pub(crate) use applied::all_differences;
pub use applied::{READ_WITHIN, first_difference};
pub use change::{NodeChange, NodeEffect, certain_effect, possible_effect};
pub use reported::{ReportedNode, ReportedPf, ReportedVfs};
pub use view::RolloutView;

/// Returns the changes of a node. The list is empty if the config daemon does nothing.
pub fn predict_changes(view: &RolloutView<'_>) -> Vec<NodeChange> {
    let rdma_mode = node::rdma_mode(view);
    let is_compared = view.is_spec_changed || !view.reported.is_synced || rdma_mode.is_some();
    let mut changes = Vec::new();
    if is_compared || nics::is_drifted(view) {
        changes.extend(rdma_mode);
        changes.extend(node::first_vfio(view));
        changes.extend(node::bridges(view));
        changes.extend(firmware::changes(view));
        changes.extend(nics::changes(view));
        if changes.is_empty() && view.is_spec_changed {
            let text = "settings that change no NIC";
            changes.push(NodeChange::of_node(NodeEffect::Configure, text));
        }
    }
    changes.extend(node::systemd(view, &changes));
    if view.settings.disables_drain {
        for change in &mut changes {
            if change.effect == NodeEffect::Drain {
                change.effect = NodeEffect::Configure;
                change.text.push_str(" (spec.disableDrain: no drain)");
            }
        }
    }
    changes
}

#[cfg(test)]
mod tests;
