//! Computes the future states of nodes, with the functions that the controller of the node policies
//! uses.

use crate::{
    api::{SriovNetworkNodeStateSpec, SriovOperatorConfig},
    cli::snapshot::cluster_state::ClusterState,
    rules::{
        model::{allocation::AllocationMode, pool::Pool},
        node_state::{
            NodePlan,
            placement::{DaemonPlacement, SelectedNode, find_placement},
        },
        rollout::moves::{ModeChoice, ModeInput, NO_DRIVER, choose_mode, is_unused, is_used},
    },
};

/// Computes the future states of nodes.
pub(crate) struct NodeStatePlanner<'a> {
    state: &'a ClusterState,
    config: SriovOperatorConfig,
    pools: Vec<Pool>,
}

impl<'a> NodeStatePlanner<'a> {
    pub(crate) fn new(state: &'a ClusterState) -> Self {
        Self {
            state,
            config: state.config(),
            pools: state.pools(),
        }
    }

    /// Returns the future state of a node, and why its RDMA mode does not change. `None` if no
    /// config daemon runs there.
    pub(crate) fn plan(&self, node: &str) -> Option<(NodePlan, Option<String>)> {
        let selected = self.selected(node)?;
        let stored = self.state.node_state_spec(node);
        Some((selected.plan(stored), selected.rdma_note))
    }

    /// Returns a node that runs the config daemon.
    pub(crate) fn selected(&self, node: &str) -> Option<Box<SelectedNode>> {
        match self.placement(node) {
            DaemonPlacement::Selected(selected) => Some(selected),
            _ => None,
        }
    }

    /// Returns the mode that a node with this spec should have. The driver counts as deployed,
    /// unless the operator says otherwise.
    pub(crate) fn mode(&self, name: &str, spec: &SriovNetworkNodeStateSpec) -> Option<ModeChoice> {
        let node = self.state.nodes.get(name)?;
        let state = self.state.node_state(name)?;
        Some(choose_mode(&ModeInput {
            name,
            node,
            cluster: &self.state.cluster,
            config: &self.config,
            pools: &self.pools,
            spec,
            has_driver: node.allocation_problem() != Some(NO_DRIVER),
            has_external_drainer: self.state.settings.components.use_external_drainer
                || state.view().external,
        }))
    }

    /// Returns the mode to which a node with this spec moves, if the move has not begun and needs a
    /// drain. A node without VFs needs none.
    pub(crate) fn pending_move(
        &self,
        name: &str,
        spec: &SriovNetworkNodeStateSpec,
    ) -> Option<AllocationMode> {
        let node = self.state.nodes.get(name)?;
        let mode = self.mode(name, spec)?.mode;
        let is_pending = node.allocation().step.is_none() && node.allocation().mode != mode;
        let state = self.state.node_state(name)?;
        let gets_vfs = spec
            .interfaces
            .as_ref()
            .is_some_and(|nics| !nics.is_empty());
        (is_pending && (gets_vfs || is_used(node, state)) && !is_unused(node, state))
            .then_some(mode)
    }

    /// Returns whether the config daemon runs on a node that the config does not select any more.
    pub(crate) fn is_unselected(&self, node: &str) -> bool {
        matches!(
            self.placement(node),
            DaemonPlacement::Unselected { has_label: true }
        )
    }

    fn placement(&self, node: &str) -> DaemonPlacement {
        let stored = self.state.node_state_spec(node);
        let rdma_mode = stored.and_then(|spec| spec.system.as_ref()?.rdma_mode.as_deref());
        let cluster = &self.state.cluster;
        let config = Some(&self.config);
        let deployed = self.state.daemon_selector.as_ref();
        find_placement(node, cluster, config, &self.pools, rdma_mode, deployed)
    }
}
