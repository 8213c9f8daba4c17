//! Checks that the selected nodes and NICs exist, and that the NICs support the settings of a
//! policy.
//!
//! One loop over the selected nodes also finds the `conflicts` with other policies. A check that
//! has found nothing so far skips all nodes of a group except the first. After a finding it sees
//! each node, because its message names and counts them.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    conflicts::Conflicts, nic_place::NicPlace, no_match, pci_addresses,
    shared_resource::SharedResource,
};
use crate::{
    api::SriovNetworkNodePolicySpec,
    base::text::{ShortList, quote},
    rules::{
        model::{
            ClusterView, Node, ParsedPolicy,
            daemon_settings::DaemonSettings,
            nic_selector::{Nic, NicQuery},
            policy_rules::{lacks_vdpa, vdpa_error},
            vf_range::NicEntry,
        },
        node::config_daemon::limits::{PfLimit, PfLimits, PfRequest},
        validate::{
            Validation, ValidationSettings, WarningKind,
            node_groups::{NodeGroup, NodeGroups},
            operating_systems,
            rollout::Rollout,
        },
    },
};

/// The most searches for a name on a node. They only cause warnings, and a hostile policy could
/// need a second for them.
const MAX_SEARCHES: usize = 100_000;

pub(crate) fn check<'a>(
    spec: &SriovNetworkNodePolicySpec,
    policy: &'a ParsedPolicy,
    view: ClusterView<'a>,
    settings: &ValidationSettings,
    rollout: &mut Rollout<'a>,
    validation: &mut Validation,
) {
    let cluster = view.cluster;
    let selector = policy.nics();
    let nodes = selected_nodes(policy, view);
    if nodes.is_empty() {
        if !validation.has_error_at("spec.nodeSelector") {
            validation.add_error(no_match::no_node_error(
                policy.node_selector(),
                cluster.nodes(),
            ));
        }
        return;
    }

    let groups = NodeGroups::new(policy.name(), view, &nodes);
    operating_systems::warn_about_policy(
        policy,
        &groups.groups,
        cluster,
        rollout.former,
        validation,
    );
    let mut conflicts = Conflicts::new(policy);
    let mut resource = SharedResource::new(policy);
    let mut limits = NicLimits::default();
    let mut names = NamePresence::new(selector, nodes.len());
    let mut unreported = ShortList::default();
    let mut reported = Vec::with_capacity(nodes.len());
    let mut has_match = false;
    // In virtual machines, the support of a NIC depends on the node.
    let mut has_unlisted_nic = false;
    for (node, NodeGroup { nics, others, .. }, is_first) in groups.members() {
        let compares = is_first || conflicts.has_finding();
        if compares {
            conflicts.compare_resources(node.name(), others);
        }
        let Some(nics) = *nics else {
            continue;
        };
        if nics.is_empty() && !cluster.has_found_no_nic(node.name()) {
            unreported.add(|| node.name().to_owned());
            conflicts.compare_names(node.name(), others);
            continue;
        }
        reported.push((node, nics));
        // The first node of a group without NICs may not have reported.
        names.search(node.name(), nics, is_first || nics.is_empty());
        if is_first || resource.has_finding() {
            resource.compare(node.name(), nics, others);
        }
        if !(compares || has_unlisted_nic || limits.has_finding()) {
            continue;
        }
        for nic in nics.iter().filter(|nic| selector.is_match(nic)) {
            let place = NicPlace {
                node: node.name(),
                nic,
            };
            if compares {
                conflicts.compare_nic(&place, others);
            }
            let ids = cluster.nic_ids();
            let is_listed = settings.dev_mode || ids.has_pf(&nic.vendor, &nic.device_id);
            has_unlisted_nic |= !is_listed && nic.is_virtual();
            if is_listed || selector.is_nic_supported(nic, node.provider_id(), ids) {
                has_match = true;
                limits.check(policy, &place, cluster.daemon_settings());
            }
        }
    }

    for mut group in groups.groups {
        if group.nics.is_some_and(<[Nic]>::is_empty) {
            group
                .nodes
                .retain(|node| cluster.has_found_no_nic(node.name()));
        }
        rollout.add_selected(group);
    }
    rollout.add_released(policy.name(), view);

    limits.report(policy, validation);
    resource.report(validation);
    conflicts.report(spec, validation);
    if has_match {
        names.report(reported.len(), validation);
    } else if unreported.is_empty() && !validation.has_error_at("spec.nicSelector") {
        no_match::add_no_nic_errors(spec, policy, &reported, cluster.nic_ids(), validation);
    }
    if !unreported.is_empty() {
        validation.add_warning_of(
            WarningKind::Nodes,
            format!(
                "the policy was not checked for nodes that have not reported their NICs yet: {}",
                unreported.join(", ")
            ),
        );
    }
}

/// Returns the nodes that a policy selects, sorted by name.
pub(crate) fn selected_nodes<'a>(policy: &ParsedPolicy, view: ClusterView<'a>) -> Vec<&'a Node> {
    let nodes = view.cluster.nodes();
    nodes
        .selection(policy.node_selector())
        .map_or_default(|selection| nodes.selected(&selection))
}

/// The NICs that do not support a setting of the policy.
#[derive(Default)]
struct NicLimits {
    exceeded: BTreeMap<PfLimit, ShortList>,
    vdpa_type: ShortList,
    external_num_vfs: ShortList,
    /// The NICs of virtual machines, if the policy has an MTU.
    ignored_mtu: ShortList,
}

impl NicLimits {
    fn has_finding(&self) -> bool {
        let lists = [&self.vdpa_type, &self.external_num_vfs, &self.ignored_mtu];
        !self.exceeded.is_empty() || lists.iter().any(|list| !list.is_empty())
    }

    fn check(&mut self, policy: &ParsedPolicy, place: &NicPlace<'_>, settings: DaemonSettings) {
        let spec = policy.spec();
        let nic = place.nic;
        let limits = PfLimits::of_nic(nic, settings);
        let request = PfRequest::from(policy);
        for limit in limits.exceeded(request).filter(|it| !it.is_universal()) {
            let nics = self.exceeded.entry(limit).or_default();
            nics.add(|| format!("{place} {}", limits.describe(limit, request)));
        }
        if lacks_vdpa(policy, &nic.vendor) {
            self.vdpa_type
                .add(|| format!("{place} has vendor {}", nic.vendor));
        }
        if nic.is_virtual() && policy.mtu().is_some_and(|mtu| mtu != nic.mtu) {
            self.ignored_mtu.add(|| format!("{place} has {}", nic.mtu));
        }
        if policy.is_externally_managed() && spec.num_vfs > nic.num_vfs {
            self.external_num_vfs
                .add(|| format!("{place} has {} of {}", nic.num_vfs, spec.num_vfs));
        }
    }

    fn report(&self, policy: &ParsedPolicy, validation: &mut Validation) {
        for (limit, nics) in &self.exceeded {
            if *limit != PfLimit::ExternalMtu || !validation.has_error_at("spec.mtu") {
                validation.add_error(limit.error(policy.into(), &nics.join("; ")));
            }
        }
        if !self.vdpa_type.is_empty() {
            validation.add_error(vdpa_error(policy, &self.vdpa_type.join("; ")));
        }
        if !self.ignored_mtu.is_empty() {
            validation.add_warning_of(
                WarningKind::Nodes,
                format!(
                    "spec.mtu: has no effect in a virtual machine: {}",
                    self.ignored_mtu.join("; ")
                ),
            );
        }
        if !self.external_num_vfs.is_empty() {
            // The tool that creates the VFs may run later.
            validation.add_warning_of(WarningKind::Nodes, format!(
                "spec.numVfs: the operator uses the VFs of externally managed PFs as soon as they exist: {}",
                self.external_num_vfs.join("; ")
            ));
        }
    }
}

/// Counts the selected nodes that have each PF name or PCI address of a policy.
struct NamePresence<'a> {
    counts: Vec<NameCount<'a>>,
    /// The different numbers of names that the nodes lack.
    missing_per_node: BTreeSet<usize>,
}

struct NameCount<'a> {
    name: &'a str,
    entry: NicEntry,
    missing_count: usize,
    missing: ShortList,
}

impl<'a> NamePresence<'a> {
    /// Creates a counter for each name, or no counters if the searches would exceed
    /// [`MAX_SEARCHES`].
    fn new(selector: &'a NicQuery, nodes: usize) -> Self {
        let names: Vec<_> = selector
            .names()
            .map(|(name, entry)| NameCount {
                name,
                entry,
                missing_count: 0,
                missing: ShortList::default(),
            })
            .collect();
        let is_short = names.len().saturating_mul(nodes) <= MAX_SEARCHES;
        Self {
            counts: if is_short { names } else { Vec::new() },
            missing_per_node: BTreeSet::new(),
        }
    }

    fn search(&mut self, node: &str, nics: &[Nic], is_first: bool) {
        let mut missing = 0;
        let counts = self.counts.iter_mut();
        for count in counts.filter(|count| is_first || count.missing_count > 0) {
            let mut nics = nics.iter();
            if !nics.any(|nic| NicQuery::is_name_of(count.name, count.entry, nic)) {
                count.missing_count += 1;
                count.missing.add(|| node.to_owned());
                missing += 1;
            }
        }
        if is_first {
            self.missing_per_node.insert(missing);
        }
    }

    /// Adds a warning for each name that is missing on one of the `nodes`, in the order of the
    /// entries. If all nodes have equally many of the names, the policy is for several server
    /// models, so only a name that no node has is a mistake.
    fn report(mut self, nodes: usize, validation: &mut Validation) {
        self.counts.sort_unstable_by_key(|count| count.entry);
        let is_even = self.missing_per_node.len() == 1;
        let needs_warning = |count: &&NameCount<'_>| {
            if count.missing_count == nodes {
                // A malformed address has its own warning.
                pci_addresses::find_mistake(count.name, count.entry).is_none()
            } else {
                count.missing_count > 0 && !is_even
            }
        };
        for count in self.counts.iter().filter(needs_warning) {
            validation.add_warning_of(
                WarningKind::Nodes,
                format!(
                    "{}: {} exists on {} of {nodes} selected nodes; it is missing on {}",
                    count.entry.path(),
                    quote(count.name),
                    nodes - count.missing_count,
                    count.missing.join(", ")
                ),
            );
        }
    }
}
