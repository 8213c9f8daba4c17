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
/// `former` is the cluster before the files of a preview.
pub(super) fn warn_about_policy(
    policy: &ParsedPolicy,
    groups: &[NodeGroup<'_>],
    cluster: &Cluster,
    former: Option<&Cluster>,
    validation: &mut Validation,
) {
    let mut unusable: Vec<&Node> = Vec::new();
    let mut first_vfio: Vec<&Node> = Vec::new();
    for group in groups {
        let Some(nics) = group.nics else {
            continue;
        };
        // Of several policies that get `vfio-pci` together, the first name gets the warning.
        let precedes = |other: &&ParsedPolicy| {
            (former.is_none() || other.name() < policy.name()) && needs_iommu(other, nics)
        };
        let is_first_user = needs_iommu(policy, nics) && !group.others.iter().any(precedes);
        let had_user = |node: &Node| match former {
            Some(former) => former
                .policies_of(node)
                .iter()
                .any(|stored| needs_iommu(stored, nics)),
            None => cluster.policy(policy.name()).is_some_and(|stored| {
                needs_iommu(stored, nics) && node.has_labels(stored.node_selector())
            }),
        };
        for node in &group.nodes {
            if !host::can_run_daemon(node.operating_system()) {
                unusable.push(node);
            }
            if is_first_user && !had_user(node) {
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
            .any(|nic| !nic.is_virtual() && policy.nics().is_match(nic))
}

/// Names only the first node, because the API server limits the length of a warning.
fn describe(nodes: &[&Node]) -> String {
    let mut names = ShortList::new(1);
    for node in nodes {
        names.add(|| format!("{} ({})", node.name(), node.operating_system().name()));
    }
    names.join(" ")
}
