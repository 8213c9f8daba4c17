//! Rules of `SriovNetworkPoolConfig`.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use serde::Deserialize;

use super::{
    operating_systems::warn_about_arguments,
    protections::Protections,
    subject::{ValidationSettings, ValidationSubject},
    validation::{Validation, WarningKind},
};
use crate::{
    api::{
        SriovNetworkPoolConfigSpec,
        node_policy::E_SWITCH_SWITCHDEV,
        pool_config::{CONTROL_PLANE_POOL, HW_OFFLOAD, OtherConfig},
    },
    base::{
        field_error::FieldError,
        names::check_dns_subdomain,
        text::{ShortList, non_empty, quote},
    },
    rules::{
        model::{
            Cluster, ClusterView, Node,
            drainer::Drainer,
            host_settings::HostSettings,
            label_selector::ParsedLabelSelector,
            max_unavailable::{self, MaxUnavailable},
            other_config,
            pool::{Pool, common_drain_limit},
            virtual_nic::is_virtual_machine,
        },
        node::config_daemon::{NodeChange, NodeEffect, host},
        node_state::host::{PoolSettings, find_settings, named_pools_with_settings},
        rollout::drain_decision::drain_request::allows_cancellation,
        validate::affected_nodes::AffectedNodes,
    },
    settings::ClusterType,
};

/// The most nodes that are compared with a pool, so that the review stays fast in a large cluster.
const MAX_COMPARED: usize = 2_000;
/// The RDMA mode of a node whose pool sets none.
const NO_MODE: &str = "none";

pub(crate) fn validate(
    subject: &ValidationSubject<'_>,
    view: ClusterView<'_>,
    former: Option<&Cluster>,
    settings: &ValidationSettings,
    validation: &mut Validation,
) {
    let Some(spec) = subject.decode::<SriovNetworkPoolConfigSpec>(&[], validation) else {
        return;
    };
    subject.warn_outside_operator_namespace("pools", settings, validation);
    if let Some(config) = spec.custom_offload() {
        check_other_config(config, spec.offload_pool().is_some(), view, validation);
    }
    if let Some(name) = spec.offload_pool() {
        check_offload_pool(name, validation);
        if view.cluster.installation().cluster_type == Some(ClusterType::Kubernetes) {
            validation.add_warning(
                "spec.ovsHardwareOffloadConfig.name: only OpenShift has MachineConfigPools, so the \
                pool gives only its rdmaMode and otherConfig, to all nodes without another pool",
            );
        } else {
            warn_about_ignored_mode(&spec, validation);
        }
        let excluded = [
            ("spec.maxUnavailable", spec.max_unavailable.is_some()),
            ("spec.nodeSelector", spec.node_selector.is_some()),
        ];
        for (field, _) in excluded.into_iter().filter(|(_, is_set)| *is_set) {
            let detail = "must not be set together with ovsHardwareOffloadConfig, because its \
                MachineConfigPool selects the nodes";
            validation.add_error(FieldError::forbidden(field, detail));
        }
    }
    if let Some(max_unavailable) = &spec.max_unavailable {
        check_max_unavailable(max_unavailable, view.cluster.drainer(), validation);
    }
    let selector = ParsedLabelSelector::parse("spec.nodeSelector", spec.node_selector.as_ref());
    validation.add_errors(selector.err().into_iter().flatten());
    if validation.is_allowed() && subject.namespace == settings.namespace {
        let pool = with_nodes(subject.name, &spec, view.cluster);
        warn_about_restarts(subject, pool.as_ref(), view, former, validation);
        if let Some(pool) = pool.as_ref().filter(|pool| !pool.is_named()) {
            warn_about_nodes(pool, view, validation);
            for gap in Protections::new(view).of_pool(pool, subject.annotations) {
                validation.add_warning_of(WarningKind::Protection, gap.to_string());
            }
        }
    }
}

/// Parses a pool, unless a MachineConfigPool selects its nodes.
fn with_nodes(name: &str, spec: &SriovNetworkPoolConfigSpec, cluster: &Cluster) -> Option<Pool> {
    let is_openshift = cluster.daemon_settings().is_openshift;
    Some(Pool::parse(name, spec)).filter(|pool| !(pool.is_named() && is_openshift))
}

/// Warns about the selected nodes on which a setting of the pool has no effect.
fn warn_about_nodes(pool: &Pool, view: ClusterView<'_>, validation: &mut Validation) {
    let mut shared = ShortList::default();
    let mut others = BTreeSet::new();
    let mut virtual_machines = ShortList::default();
    for node in view.cluster.members_of(pool).into_iter().take(MAX_COMPARED) {
        let pools = view.cluster.pools_of(node);
        if let Some(other) = pools.iter().find(|other| other.name() != pool.name()) {
            others.insert(other.name().to_string());
            shared.add(|| format!("{} (pool {})", node.name(), other.name()));
        }
        if pool.host().rdma_mode().is_some() && is_virtual(node, view) {
            virtual_machines.add(|| node.name().to_owned());
        }
    }
    if !shared.is_empty() {
        let effect = match view.cluster.drainer() {
            Drainer::Operator => "does not drain, and keeps its RDMA mode",
            Drainer::External | Drainer::Disabled => "keeps its RDMA mode",
        };
        let nodes = shared.join(", ");
        let warning = format!("spec.nodeSelector: a node with two pools {effect}: {nodes}");
        validation.add_warning_of(WarningKind::Pair(others), warning);
    }
    if !virtual_machines.is_empty() {
        validation.add_warning_of(
            WarningKind::Nodes,
            format!(
                "spec.rdmaMode: has no effect in a virtual machine: {}",
                virtual_machines.join(", ")
            ),
        );
    }
}

fn is_virtual(node: &Node, view: ClusterView<'_>) -> bool {
    is_virtual_machine(view.cluster.nics(node.name()).unwrap_or_default())
}

/// Warns about the nodes whose host settings change, because they reboot. `new` is `None` if the
/// pool selects no nodes any more. In a preview, `former` is the cluster before its files.
pub(super) fn warn_about_restarts(
    subject: &ValidationSubject<'_>,
    new: Option<&Pool>,
    view: ClusterView<'_>,
    former: Option<&Cluster>,
    validation: &mut Validation,
) {
    let old = subject
        .old_spec
        .map(SriovNetworkPoolConfigSpec::deserialize);
    let old = old
        .and_then(Result::ok)
        .and_then(|old| with_nodes(subject.name, &old, view.cluster));
    let named = named_pools_with_settings(view.cluster).find(|it| **it.name() != *subject.name);
    if old
        .iter()
        .chain(new)
        .chain(named)
        .all(|pool| pool.host().is_empty())
    {
        return;
    }
    let mut affected = AffectedNodes::default();
    let mut drained = Vec::new();
    let can_cancel = allows_cancellation(view.cluster.daemon_settings());
    let in_progress: HashSet<&str> = view.cluster.in_progress().collect();
    let mut by_new_mode: BTreeMap<&str, Vec<&Node>> = BTreeMap::new();
    let selected: BTreeMap<&str, &Node> = old
        .iter()
        .chain(new)
        .flat_map(|pool| view.cluster.members_of(pool))
        .map(|node| (node.name(), node))
        .collect();
    for (index, node) in selected.into_values().enumerate() {
        if index == MAX_COMPARED {
            affected.set_partial();
            break;
        }
        let hosts = [old.as_ref(), new].map(|it| host_of(subject.name, [it, named], node, view));
        let own = hosts.map(|host| host.rdma_mode().unwrap_or(NO_MODE));
        if own[0] == own[1] {
            affected.add(1, offload_change(hosts, node, view.cluster).as_slice());
            continue;
        }
        let modes = former.map_or(Some(own), |it| previewed_modes(own, node, it, view.cluster));
        let Some([old, new]) = modes else {
            continue;
        };
        // A hold or a second pool can have kept the old mode from the node.
        if former.is_some_and(|it| has_mode(it, node, new)) && !in_progress.contains(node.name()) {
            continue;
        }
        // In systemd mode, each change of the spec restarts a node.
        let is_ignored = is_virtual(node, view) && !view.cluster.daemon_settings().uses_systemd;
        if old != new && !is_ignored {
            let text = format!("rdmaMode: {old} -> {new}, if no other pool selects them");
            let change = NodeChange::of_node(NodeEffect::Restart, text);
            // After a revert, the operator cancels the request of a node that still waits.
            if can_cancel && in_progress.contains(node.name()) {
                affected.add(1, &[change.uncertain()]);
            } else {
                affected.add(1, &[change]);
                drained.push(node);
            }
            if !is_virtual(node, view) {
                by_new_mode.entry(new).or_default().push(node);
            }
        }
    }
    for (mode, nodes) in by_new_mode {
        warn_about_arguments("spec.rdmaMode", host::rdma_step(mode), nodes, validation);
    }
    affected.set_limit(view.cluster.drainer().pace(|| {
        let mut pools = view.cluster.pool_candidates(&drained);
        pools.retain(|pool| **pool.name() != *subject.name);
        pools.extend(new.filter(|pool| !pool.is_named()));
        common_drain_limit(&pools, view.cluster.nodes(), &drained)
    }));
    validation.warn_about_nodes(&affected);
}

/// Returns the host settings of the first of these pools that gives them to a node. `edited` is the
/// name of the pool whose stored version does not count.
fn host_of<'a>(
    edited: &str,
    pools: [Option<&'a Pool>; 2],
    node: &Node,
    view: ClusterView<'_>,
) -> &'a HostSettings {
    let has_other_pool = || {
        view.cluster
            .pools_of(node)
            .iter()
            .any(|it| **it.name() != *edited)
    };
    let pool = pools.into_iter().flatten().find(|pool| {
        pool.is_match(|key| node.label(key)) && !(pool.is_named() && has_other_pool())
    });
    pool.map_or(HostSettings::none(), Pool::host)
}

/// Returns the RDMA mode of a node before and after all files of a preview. `own` has the modes
/// that one pool gives it. Returns `None` if that pool causes no reboot.
fn previewed_modes<'a>(
    own: [&'a str; 2],
    node: &Node,
    former: &'a Cluster,
    cluster: &'a Cluster,
) -> Option<[&'a str; 2]> {
    let desired =
        |cluster: &'a Cluster| match find_settings(cluster.pool_candidates(&[node]), cluster, node)
        {
            PoolSettings::Desired(host) => Some(host.rdma_mode().unwrap_or(NO_MODE)),
            PoolSettings::Unchanged(_) => None,
        };
    let (before, after) = (desired(former), desired(cluster)?);
    // If the node moves to a pool with another mode, that pool gets the warning.
    let is_moved = before.is_some() && own[1] != after;
    (!is_moved).then_some([before.unwrap_or(own[0]), after])
}

/// Returns true if the node state of a node has this RDMA mode.
fn has_mode(cluster: &Cluster, node: &Node, mode: &str) -> bool {
    match cluster.host(node.name()).filter(|it| it.has_managed_mode) {
        Some(host) => mode != NO_MODE && host.is_exclusive == Some(mode == "exclusive"),
        None => mode == NO_MODE,
    }
}

fn check_other_config(
    config: &OtherConfig,
    has_name: bool,
    view: ClusterView<'_>,
    validation: &mut Validation,
) {
    validation.add_errors(other_config::errors(config));
    let field = other_config::FIELD;
    if view.cluster.daemon_settings().is_openshift && !has_name {
        validation.add_warning(format!(
            "{field}: has no effect on OpenShift without the name of a MachineConfigPool"
        ));
    } else if !config.contains_key(HW_OFFLOAD) {
        validation.add_warning(format!(
            "{field}: replaces the default, so hardware offload is off unless you add {HW_OFFLOAD}: \"true\""
        ));
    }
}

/// Returns the reboot of a node with a NIC in switchdev mode, if the edit of a pool changes its
/// `ovsConfig`.
fn offload_change(hosts: [&HostSettings; 2], node: &Node, cluster: &Cluster) -> Option<NodeChange> {
    let [old, new] = hosts.map(HostSettings::ovs_config);
    let mut nics = cluster.nics(node.name())?.iter();
    let has_effect = old != new
        && !cluster.daemon_settings().is_openshift
        && nics.any(|nic| &*nic.e_switch_mode == E_SWITCH_SWITCHDEV);
    has_effect.then(|| {
        NodeChange::of_node(
            NodeEffect::Restart,
            "otherConfig, if they have Open vSwitch",
        )
        .uncertain()
    })
}

/// Checks the name of a MachineConfigPool, which becomes a part of the name of a MachineConfig.
fn check_offload_pool(name: &str, validation: &mut Validation) {
    let field = "spec.ovsHardwareOffloadConfig.name";
    if name == CONTROL_PLANE_POOL {
        validation.add_warning(format!(
            "{field}: {CONTROL_PLANE_POOL:?} has no effect, because the control plane gets no hardware offload"
        ));
    } else if check_dns_subdomain(name).is_err() {
        validation.add_error(FieldError::invalid(
            field,
            name,
            "must be the name of a MachineConfigPool: lower-case letters, digits, '-' and '.'",
        ));
    }
}

/// Warns if a pool with OVS hardware offload sets an RDMA mode. On OpenShift, such a pool selects
/// no node itself, so no node gets the mode.
fn warn_about_ignored_mode(spec: &SriovNetworkPoolConfigSpec, validation: &mut Validation) {
    if let Some(mode) = non_empty(spec.rdma_mode.as_ref()) {
        validation.add_warning(format!(
            "spec.rdmaMode: {} has no effect together with ovsHardwareOffloadConfig on OpenShift; \
             set it in another pool that selects the nodes",
            quote(mode)
        ));
    }
}

fn check_max_unavailable(value: &IntOrString, drainer: Drainer, validation: &mut Validation) {
    match MaxUnavailable::parse(value) {
        Ok(MaxUnavailable::Nodes(0)) if drainer == Drainer::Operator => {
            let warning = format!(
                "{}: with 0, no node of the pool drains, so that changes that need a drain never \
                 apply",
                max_unavailable::FIELD
            );
            validation.add_warning(warning);
        }
        Ok(_) => {}
        Err(error) => validation.add_error(error),
    }
}
