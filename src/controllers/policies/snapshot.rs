//! Reads everything that the next change of a node depends on, as of one moment. With two reads, a
//! spec could lack a policy whose absence the waits have not seen.

use std::sync::Arc;

use super::{PolicyController, deleted_states::unknown_state};
use crate::{
    api::SriovOperatorConfig,
    base::object::Cached,
    caches::node_selector,
    controllers::shared::hold_lists::ListTicket,
    rules::{
        model::{NodeSummary, pool::Pool},
        node_state::placement::{DaemonPlacement, SelectedNode, find_placement},
        render::CONFIG_DAEMON,
        rollout::{
            change::{
                in_use::{Orphan, orphaned_resources},
                waits::{Absence, CurrentObjects},
            },
            hold::{policy_hold::find_node_hold, rollout_settings},
            stored::NodeStateSummary,
        },
    },
};

/// A node that runs the config daemon, with the objects that decide about it.
pub(super) struct NodeSnapshot {
    pub(super) node: Arc<Cached<NodeSummary>>,
    pub(super) config: Arc<Cached<SriovOperatorConfig>>,
    pub(super) pools: Vec<Pool>,
    pub(super) selected: Box<SelectedNode>,
    pub(super) installation: Option<u32>,
    pub(super) absences: Vec<Absence>,
    /// The resources of the node that have lost their last policy.
    pub(super) orphans: Vec<Orphan>,
    /// True if a policy that has VFs on the node cannot be applied.
    pub(super) has_policy_hold: bool,
}

/// The node of one reconcile.
#[derive(Clone, Copy)]
pub(super) struct NodeTarget<'a> {
    pub(super) name: &'a str,
    pub(super) state: Option<&'a Cached<NodeStateSummary>>,
    /// The node state, or the deleted one.
    pub(super) known: Option<&'a Cached<NodeStateSummary>>,
    pub(super) snapshot: &'a NodeSnapshot,
    pub(super) ticket: ListTicket,
}

/// The reason why a node has no [`NodeSnapshot`].
pub(super) enum NoSnapshot {
    NoConfig,
    InvalidSelector,
    Unselected {
        has_label: bool,
    },
    /// The Node has changed during the read. That change triggers another reconcile.
    Changed,
}

impl NodeSnapshot {
    /// Returns true if annotations of a pool or of the config can hold the node.
    pub(super) fn can_be_held(&self) -> bool {
        let may_select = |pool: &Pool| {
            pool.selector_error().is_some() || pool.is_match(|key| self.node.labels.get(key))
        };
        rollout_settings(Some(&self.config)).can_hold()
            || self.pools.iter().any(|it| it.can_hold() && may_select(it))
    }
}

impl PolicyController {
    /// Reads a node. `state` can be a deleted node state, because the node still has its NICs.
    pub(super) fn snapshot(
        &self,
        name: &str,
        state: Option<&NodeStateSummary>,
    ) -> Result<NodeSnapshot, NoSnapshot> {
        let config = self.config().ok_or(NoSnapshot::NoConfig)?;
        let installation = self.crds.installation(&config.uid);
        let pools = self.pools.selecting_nodes();
        // The named pools come from the cluster, which must not be behind these pools.
        self.pools.wait_for_subscribers();
        let node = self.nodes.get("", name);
        let host = state.map(NodeStateSummary::stored_host);
        let daemon = self.daemon_sets.get(&self.namespace, CONFIG_DAEMON);
        let deployed = daemon
            .as_ref()
            .and_then(|daemon| node_selector(daemon.as_daemon_set()?));
        let has_current_crd = !self.crds.node_states.is_outdated();
        self.cluster.read(|cluster| {
            let placement = find_placement(name, cluster, Some(&config), &pools, host, deployed);
            let mut selected = match placement {
                DaemonPlacement::Selected(selected) => selected,
                DaemonPlacement::NoConfig => return Err(NoSnapshot::NoConfig),
                DaemonPlacement::InvalidSelector => return Err(NoSnapshot::InvalidSelector),
                DaemonPlacement::Unselected { has_label } => {
                    return Err(NoSnapshot::Unselected { has_label });
                }
            };
            selected.host.sets_ovs_config &= has_current_crd;
            let indexed = cluster.nodes().get(name);
            let node = node
                .filter(|node| indexed.is_some_and(|indexed| *indexed.labels() == node.labels))
                .ok_or(NoSnapshot::Changed)?;
            let mut absences = Vec::new();
            if let Some(state) = state {
                selected.set_nics(&state.nics);
                selected.set_configured(&state.written.nics);
                let current = CurrentObjects {
                    labels: &node.labels,
                    cluster,
                    pools: &pools,
                    installation,
                };
                absences = current.find_absences(&state.origin.selected_by);
            }
            let policy_hold = match state {
                Some(state) => find_node_hold(cluster, name, state),
                None => find_node_hold(cluster, name, &unknown_state()),
            };
            Ok(NodeSnapshot {
                node,
                config,
                pools,
                selected,
                installation,
                absences,
                orphans: state.map_or_else(Vec::new, |it| orphaned_resources(name, it, cluster)),
                has_policy_hold: policy_hold.is_some(),
            })
        })
    }
}
