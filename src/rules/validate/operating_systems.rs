//! Warns about settings that the config daemon cannot apply on the operating system of a node.

use super::{
    node_groups::NodeGroup,
    validation::{Validation, WarningKind},
};
use crate::{
    base::text::ShortList,
    rules::{
        model::{Cluster, Node, ParsedPolicy, nic_selector::Nic},
        node::config_daemon::host,
    },
};

/// Warns about the selected nodes on which a policy cannot work, or needs a manual step.
pub(super) fn warn_about_policy(
    policy: &ParsedPolicy,
    groups: &[NodeGroup<'_>],
    cluster: &Cluster,
    validation: &mut Validation,
) {
    let mut unusable: Vec<&Node> = Vec::new();
    let mut first_vfio: Vec<&Node> = Vec::new();
    for group in groups {
        let Some(nics) = group.nics else {
            continue;
        };
        let is_only_user =
            needs_iommu(policy, nics) && !group.others.iter().any(|other| needs_iommu(other, nics));
        let stored_user = cluster
            .policy(policy.name())
            .filter(|stored| needs_iommu(stored, nics));
        for node in &group.nodes {
            if !host::can_run_daemon(node.operating_system()) {
                unusable.push(node);
            }
            if is_only_user && !stored_user.is_some_and(|it| node.has_labels(it.node_selector())) {
                first_vfio.push(node);
            }
        }
    }
    if !unusable.is_empty() {
        let nodes = describe(&unusable);
        let warning = format!("spec.nodeSelector: the config daemon cannot work on {nodes}");
        validation.add_warning_of(WarningKind::Nodes, warning);
    }
    warn_about_arguments("spec.deviceType", host::IOMMU_STEP, first_vfio, validation);
}

/// Warns if the user must take `step` on some of the nodes whose kernel arguments change.
pub(super) fn warn_about_arguments(
    field: &str,
    step: &str,
    mut nodes: Vec<&Node>,
    validation: &mut Validation,
) {
    nodes.retain(|node| host::needs_manual_arguments(node.operating_system()));
    if !nodes.is_empty() {
        let warning = format!(
            "{field}: first {step}, because the config daemon cannot. Otherwise these nodes \
             reboot in a loop: {}",
            describe(&nodes)
        );
        validation.add_warning_of(WarningKind::Nodes, warning);
    }
}

/// Warns if the boot service fails on some of the nodes that get systemd mode.
pub(super) fn warn_about_systemd_mode(mut nodes: Vec<&Node>, validation: &mut Validation) {
    nodes.retain(|node| host::needs_boot_script(node.operating_system()));
    if !nodes.is_empty() {
        let warning = format!(
            "spec.configurationMode: use daemon, or first {} on each host. Otherwise these nodes \
             reboot and have no VFs: {}",
            host::BOOT_SCRIPT_STEP,
            describe(&nodes)
        );
        validation.add_warning_of(WarningKind::Nodes, warning);
    }
}

/// Returns true if a policy binds VFs to `vfio-pci`. A virtual machine needs no IOMMU for that.
fn needs_iommu(policy: &ParsedPolicy, nics: &[Nic]) -> bool {
    policy.uses_vfio()
        && nics
            .iter()
            .any(|nic| nic.net_filter.is_none() && policy.nics().is_match(nic))
}

/// Names only the first node, because the API server limits the length of a warning.
fn describe(nodes: &[&Node]) -> String {
    let mut names = ShortList::new(1);
    for node in nodes {
        names.add(|| format!("{} ({})", node.name(), node.operating_system().name()));
    }
    names.join(" ")
}
