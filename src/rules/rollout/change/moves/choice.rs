//! Chooses the mode of a node.

use crate::{
    api::{
        DEVICE_PLUGIN_LABEL, SriovNetworkNodeStateSpec, SriovOperatorConfig, features::Feature,
        labels::HOSTNAME_LABEL,
    },
    base::text::{ShortList, one_line, shorten},
    rules::{
        model::{
            Cluster, NodeSummary,
            allocation::{AllocationMode, MAX_PROBLEM, NodeAllocation},
            pool::Pool,
        },
        node::dra::{CLASS_IGNORED_FROM, ClassSettings, find_unserved},
        rollout::{
            stored::NodeStateSummary,
            terms::{DaemonReport, DrainPhase},
        },
    },
};

/// The problem of a node for which there is no driver. This is a stored value of an annotation,
/// which the commands of other releases compare. So it must not change.
pub(crate) const NO_DRIVER: &str = "the DRA driver is not deployed. It needs the chart value \
    dra.enabled, and Kubernetes with the feature DRAExtendedResource; see the Events of the \
    SriovOperatorConfig";

/// The problem of a node whose pods would start without `/dev/vfio` or `/dev/vhost-net`.
const CLASS_IGNORED: &str = "from Kubernetes 1.37, the DRA driver ignores spec.deviceType \
    vfio-pci and spec.needVhostNet of a policy";

/// The input of [`choose_mode`].
#[derive(Clone, Copy)]
pub(crate) struct ModeInput<'a> {
    pub(crate) name: &'a str,
    pub(crate) node: &'a NodeSummary,
    pub(crate) cluster: &'a Cluster,
    pub(crate) config: &'a SriovOperatorConfig,
    pub(crate) pools: &'a [Pool],
    /// The spec that the policies give the node.
    pub(crate) spec: &'a SriovNetworkNodeStateSpec,
    pub(crate) has_driver: bool,
    pub(crate) has_external_drainer: bool,
}

/// The mode that a node should have.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ModeChoice {
    pub(crate) mode: AllocationMode,
    /// The reason why this may not be the mode of its pool.
    pub(crate) problem: Option<String>,
}

/// Returns the mode that a node should have. A mistake never moves a node, but a policy that only
/// the device plugin can serve does.
pub(crate) fn choose_mode(input: &ModeInput<'_>) -> ModeChoice {
    let current = input.node.allocation().mode;
    let chosen = wanted_mode(input).and_then(|(mode, problem)| {
        if mode != current {
            check_move(input, mode)?;
        }
        Ok((mode, problem))
    });
    let (mode, problem) = chosen.unwrap_or_else(|problem| (current, Some(problem)));
    ModeChoice {
        mode,
        problem: problem.map(|text| shorten(&one_line(&text), MAX_PROBLEM).into_owned()),
    }
}

/// Returns the mode and its problem. The error is the reason why the node keeps its mode.
fn wanted_mode(input: &ModeInput<'_>) -> Result<(AllocationMode, Option<String>), String> {
    let plugin = |problem: Option<String>| Ok((AllocationMode::DevicePlugin, problem));
    let is_plain = |pool: &Pool| pool.allocation() == Ok(AllocationMode::DevicePlugin);
    if input.node.allocation() == NodeAllocation::default() && input.pools.iter().all(is_plain) {
        return plugin(None);
    }
    let own: Vec<&Pool> = input
        .pools
        .iter()
        .filter(|pool| pool.is_match(|key| input.node.labels.get(key)))
        .collect();
    if !input.config.spec.features().is_enabled(Feature::DraPools) {
        let asks = !own.iter().copied().all(is_plain);
        return plugin(asks.then(|| "the feature gate draPools is off".to_owned()));
    }
    if mode_of_pools(input, &own)? == AllocationMode::DevicePlugin {
        return plugin(None);
    }
    let nics = input.cluster.nics(input.name).unwrap_or_default();
    let prefix = &input.cluster.installation().resource_prefix;
    if let Some(problem) = find_unserved(input.spec, nics, prefix) {
        return plugin(Some(problem));
    }
    let groups = input
        .spec
        .interfaces
        .iter()
        .flatten()
        .flat_map(|nic| nic.vf_groups.iter().flatten());
    for resource in groups.filter_map(|group| group.resource_name.as_deref()) {
        let settings = ClassSettings::of_resource(input.cluster, resource)?;
        if settings.is_some_and(|it| it != ClassSettings::default()) && ignores_classes(input) {
            return plugin(Some(CLASS_IGNORED.to_owned()));
        }
    }
    Ok((AllocationMode::Dra, None))
}

/// Returns true if the driver ignores the settings of its classes. Without the version of
/// Kubernetes, the last decision stays.
fn ignores_classes(input: &ModeInput<'_>) -> bool {
    match input.cluster.installation().kubernetes_minor {
        Some(minor) => minor >= CLASS_IGNORED_FROM,
        None => input.node.allocation_problem() == Some(CLASS_IGNORED),
    }
}

/// `own` are the pools that select the node.
fn mode_of_pools(input: &ModeInput<'_>, own: &[&Pool]) -> Result<AllocationMode, String> {
    let current = input.node.allocation().mode;
    match own {
        [] => {
            // The node can belong to a pool whose selector has become invalid.
            let mut invalid = input
                .pools
                .iter()
                .filter(|pool| pool.selector_error().is_some());
            match invalid.find(|pool| {
                current == AllocationMode::Dra
                    && pool.allocation() != Ok(AllocationMode::DevicePlugin)
            }) {
                Some(pool) => Err(format!("the selector of pool {} is invalid", pool.name())),
                None => Ok(AllocationMode::DevicePlugin),
            }
        }
        [pool] => pool
            .allocation()
            .map_err(|error| format!("pool {}: {error}", pool.name())),
        _ if own.iter().all(|pool| pool.allocation() == Ok(current)) => Ok(current),
        _ => {
            let names: ShortList = own.iter().map(|pool| pool.name()).collect();
            Err(format!(
                "several pools select the node: {}",
                names.join(", ")
            ))
        }
    }
}

/// Returns an error if the node cannot move to `target`.
fn check_move(input: &ModeInput<'_>, target: AllocationMode) -> Result<(), String> {
    let needs_drain = |but: &str| Err(format!("the move to {target} needs a drain, but {but}"));
    if input.config.spec.disable_drain == Some(true) {
        needs_drain("spec.disableDrain of the SriovOperatorConfig is true")
    } else if input.has_external_drainer {
        needs_drain("another controller drains the node")
    } else if target == AllocationMode::DevicePlugin {
        Ok(())
    } else if !input.has_driver {
        Err(NO_DRIVER.to_owned())
    } else if input.node.labels.get(HOSTNAME_LABEL).is_none() {
        Err(format!(
            "the DRA driver finds its VFs by the label {HOSTNAME_LABEL}, which the node lacks"
        ))
    } else {
        Ok(())
    }
}

/// Returns true if a node runs neither program and no pod can have a VF, so that it needs no move.
pub(crate) fn is_unused(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    let has_reported = !state.nics.is_empty() || state.report == DaemonReport::Applied;
    !is_used(node, state) && has_reported && !state.has_vfs()
}

/// Returns true if the operator has given VFs to a node, or still runs a program there.
pub(crate) fn is_used(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    state.written.configures
        || node
            .allocation()
            .is_serving(node.labels.get(DEVICE_PLUGIN_LABEL))
}

/// Returns true if a move can begin now. A config daemon with work would use the drain of the move
/// without a request, and a node that is down would keep its share of `maxUnavailable`.
pub(crate) fn can_begin(node: &NodeSummary, state: &NodeStateSummary) -> bool {
    is_used(node, state)
        && !node.is_down
        && state.report == DaemonReport::Applied
        && DrainPhase::new(node.daemon_request(), state.drain_progress()) == DrainPhase::Idle
}
