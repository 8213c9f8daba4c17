//! Warns about changes that harm running pods without a drain.

use std::collections::BTreeSet;

use super::validation::{Validation, WarningKind};
use crate::{
    api::SriovNetworkNodeStateSpec,
    base::text::{ShortList, node_count},
    rules::{
        model::daemon_settings::DaemonSettings,
        node::{
            config_daemon::{NodeChange, NodeEffect, certain_effect},
            resources::moved_resources,
        },
    },
};

/// The nodes whose pods stay while their VFs change.
#[derive(Default)]
pub(super) struct UndrainedNodes {
    /// The nodes that would drain without `disableDrain`.
    losing: usize,
    /// The nodes whose VFs leave their resource.
    moving: usize,
    former_resources: BTreeSet<String>,
}

impl UndrainedNodes {
    /// Adds `count` nodes with VFs. `changes` have their drains also if the config disables them.
    pub(super) fn add(
        &mut self,
        count: usize,
        (before, after): &(SriovNetworkNodeStateSpec, SriovNetworkNodeStateSpec),
        changes: &[NodeChange],
        settings: DaemonSettings,
    ) {
        match certain_effect(changes) {
            NodeEffect::Drain | NodeEffect::Restart if settings.disables_drain => {
                self.losing += count;
            }
            NodeEffect::Configure => {
                let moved = moved_resources(before, after);
                if !moved.is_empty() {
                    self.moving += count;
                    self.former_resources.extend(moved);
                }
            }
            _ => {}
        }
    }

    pub(super) fn warn(&self, validation: &mut Validation) {
        let mut warn = |text: String| validation.add_warning_of(WarningKind::Rollout, text);
        if self.losing > 0 {
            warn(format!(
                "running pods can lose their VFs on {}, because spec.disableDrain of the SriovOperatorConfig is true",
                node_count(self.losing)
            ));
        }
        if self.moving > 0 {
            let resources: ShortList = self.former_resources.iter().collect();
            warn(format!(
                "VFs leave their resource on {} without a drain, so delete the pods of {} after the change",
                node_count(self.moving),
                resources.join(", ")
            ));
        }
    }
}
