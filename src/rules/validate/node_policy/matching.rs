//! Checks that the selected nodes and NICs exist, and that the NICs support the settings of a policy.
//!
//! One loop over the selected nodes also finds the `conflicts` with other policies.

use super::{
    conflicts::{Conflicts, OtherPolicies},
    nic_place::NicPlace,
    no_match,
    rollout::{NodeSetup, PolicyRollout},
};
use crate::{
    api::SriovNetworkNodePolicySpec,
    base::{
        field_error::FieldError,
        text::{ShortList, non_empty, quote},
    },
    rules::{
        model::{
            ClusterView, Node, ParsedPolicy,
            nic_selector::{MELLANOX, Nic, NicQuery},
            vf_range::NicEntry,
        },
        validate::{Validation, ValidationSettings},
    },
};

/// The most searches for a name on a node. They only cause warnings, and a hostile policy could need a second for them.
const MAX_SEARCHES: usize = 100_000;

pub(crate) fn check<'a>(
    spec: &SriovNetworkNodePolicySpec,
    policy: &'a ParsedPolicy,
    view: ClusterView<'a>,
    settings: &ValidationSettings,
    rollout: &mut PolicyRollout<'a>,
    validation: &mut Validation,
) {
    let (cluster, selector) = (view.cluster, policy.nics());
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

    let others = OtherPolicies::new(policy, view);
    let mut conflicts = Conflicts::new(policy);
    let mut limits = NicLimits::default();
    let mut names = NamePresence::new(selector, nodes.len());
    let mut unreported = ShortList::default();
    let mut reported = Vec::new();
    let mut has_match = false;
    let mut previous: Option<NodeSetup<'_>> = None;
    for node in nodes {
        let others = others.selecting(node);
        conflicts.compare_resources(node.name(), &others);
        match cluster.nics(node.name()) {
            None => {}
            Some([]) => {
                unreported.add(|| node.name().to_owned());
                conflicts.compare_names(node.name(), &others);
            }
            Some(nics) => {
                reported.push((node, nics));
                names.search(node.name(), nics);
                rollout.add_selected(node, nics, &others);
                // Most nodes have the same NICs and policies as the previous one. If that node has no conflict, they have none either.
                let is_compared = previous.is_some_and(|previous| previous.is_same(nics, &others))
                    && !conflicts.has_nic_conflict();
                for nic in nics.iter().filter(|nic| selector.is_match(nic)) {
                    let place = NicPlace {
                        node: node.name(),
                        nic,
                    };
                    if !is_compared {
                        conflicts.compare_nic(&place, &others);
                    }
                    if settings.dev_mode
                        || selector.is_nic_supported(nic, node.provider_id(), cluster.nic_ids())
                    {
                        has_match = true;
                        limits.check(spec, &place);
                    }
                }
                previous = Some(NodeSetup { nics, others });
            }
        }
    }

    for (node, nics) in rollout.released_nodes() {
        rollout.add_released(node, nics, &others.selecting(node));
    }

    limits.report(spec, validation);
    conflicts.report(spec, validation);
    if has_match {
        names.report(reported.len(), validation);
    } else if unreported.is_empty() && !validation.has_error_at("spec.nicSelector") {
        no_match::add_no_nic_errors(spec, policy, &reported, cluster.nic_ids(), validation);
    }
    if !unreported.is_empty() {
        validation.add_warning(format!(
            "the policy was not checked for nodes that have not reported their NICs yet: {}",
            unreported.join(", ")
        ));
    }
}

/// Returns the nodes that a policy selects, sorted by name.
pub(crate) fn selected_nodes<'a>(policy: &ParsedPolicy, view: ClusterView<'a>) -> Vec<&'a Node> {
    let nodes = view.cluster.nodes();
    nodes
        .selection(policy.node_selector())
        .map(|selection| nodes.selected(&selection))
        .unwrap_or_default()
}

/// The NICs that do not support a setting of the policy.
#[derive(Default)]
struct NicLimits {
    num_vfs: ShortList,
    vdpa_type: ShortList,
    external_num_vfs: ShortList,
    external_mtu: ShortList,
    external_link_type: ShortList,
}

impl NicLimits {
    fn check(&mut self, spec: &SriovNetworkNodePolicySpec, place: &NicPlace<'_>) {
        let nic = place.nic;
        let max_vfs = nic.max_vfs();
        if spec.num_vfs > max_vfs {
            self.num_vfs
                .add(|| format!("{place} supports {max_vfs} VFs"));
        }
        if non_empty(spec.vdpa_type.as_ref()).is_some() && &*nic.vendor != MELLANOX {
            self.vdpa_type
                .add(|| format!("{place} has vendor {}", nic.vendor));
        }
        if spec.externally_managed != Some(true) {
            return;
        }
        if spec.num_vfs > nic.num_vfs {
            self.external_num_vfs
                .add(|| format!("{place} has {} of {}", nic.num_vfs, spec.num_vfs));
        }
        if spec.mtu.is_some_and(|mtu| mtu > nic.mtu) {
            self.external_mtu.add(|| format!("{place} has {}", nic.mtu));
        }
        let link_type = non_empty(spec.link_type.as_ref());
        if link_type.is_some_and(|link| !link.eq_ignore_ascii_case(&nic.link_type)) {
            self.external_link_type
                .add(|| format!("{place} has {}", quote(&nic.link_type)));
        }
    }

    fn report(&self, spec: &SriovNetworkNodePolicySpec, validation: &mut Validation) {
        let mut report = |field: &str, value: serde_json::Value, rule: &str, nics: &ShortList| {
            if !nics.is_empty() {
                let detail = format!("{rule}{}", nics.join("; "));
                validation.add_error(FieldError::invalid(field, value, detail));
            }
        };
        report("spec.numVfs", spec.num_vfs.into(), "", &self.num_vfs);
        report(
            "spec.mtu",
            spec.mtu.into(),
            "an externally managed PF must already have at least this MTU: ",
            &self.external_mtu,
        );
        report(
            "spec.linkType",
            spec.link_type.clone().into(),
            "an externally managed PF must already have this link type: ",
            &self.external_link_type,
        );
        report(
            "spec.vdpaType",
            spec.vdpa_type.clone().into(),
            "vDPA needs Mellanox NICs (vendor 15b3): ",
            &self.vdpa_type,
        );
        if !self.external_num_vfs.is_empty() {
            // The tool that creates the VFs may run later.
            validation.add_warning(format!(
                "spec.numVfs: the operator uses the VFs of externally managed PFs as soon as they exist: {}",
                self.external_num_vfs.join("; ")
            ));
        }
    }
}

/// Counts the selected nodes that have each PF name or PCI address of a policy.
struct NamePresence<'a>(Vec<NameCount<'a>>);

struct NameCount<'a> {
    name: &'a str,
    entry: NicEntry,
    found: usize,
    missing: ShortList,
}

impl<'a> NamePresence<'a> {
    /// Creates a counter for each name, or no counters if the searches would exceed [`MAX_SEARCHES`].
    fn new(selector: &'a NicQuery, nodes: usize) -> Self {
        let names = selector.names().map(|(name, entry)| NameCount {
            name,
            entry,
            found: 0,
            missing: ShortList::default(),
        });
        let names: Vec<_> = names.collect();
        let is_short = names.len().saturating_mul(nodes) <= MAX_SEARCHES;
        Self(if is_short { names } else { Vec::new() })
    }

    fn search(&mut self, node: &str, nics: &[Nic]) {
        for count in &mut self.0 {
            let mut nics = nics.iter();
            if nics.any(|nic| NicQuery::is_name_of(count.name, count.entry, nic)) {
                count.found += 1;
            } else {
                count.missing.add(|| node.to_owned());
            }
        }
    }

    /// Adds a warning for each name that is missing on one of the `nodes`, in the order of the entries.
    fn report(mut self, nodes: usize, validation: &mut Validation) {
        self.0.sort_unstable_by_key(|count| count.entry);
        for count in self.0.iter().filter(|count| count.found < nodes) {
            validation.add_warning(format!(
                "{}: {} exists on {} of {nodes} selected nodes; it is missing on {}",
                count.entry.path(),
                quote(count.name),
                count.found,
                count.missing.join(", ")
            ));
        }
    }
}
