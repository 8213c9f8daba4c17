//! Finds the nodes and the NICs that the user means.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail};

use super::{
    cluster::KnownCluster,
    request::{NetworkRequest, is_pci_address},
};
use crate::{
    api::node_state::Interface,
    base::text::{ShortList, node_count},
    cli::input::cluster::node::ALLOW_NIC,
    rules::{
        model::{Cluster, Node, ParsedPolicy, daemon_nodes::linux_workers, nic_selector::Nic},
        node_state,
    },
};

const HOSTNAME: &str = "kubernetes.io/hostname";

/// A NIC that gets VFs.
pub(super) struct TargetNic<'a> {
    pub(super) node: &'a Node,
    pub(super) nic: &'a Nic,
    /// The settings that other policies give the NIC.
    pub(super) taken: Option<Interface>,
}

/// The name and the node selector of a policy.
pub(super) struct PolicyNodes {
    pub(super) name: String,
    pub(super) selector: BTreeMap<String, String>,
}

/// The NICs and the nodes of the network. Without a cluster, there are no NICs.
pub(super) struct Targets<'a> {
    pub(super) nics: Vec<TargetNic<'a>>,
    pub(super) policies: Vec<PolicyNodes>,
}

impl TargetNic<'_> {
    pub(super) fn place(&self) -> String {
        format!("{} of {}", self.nic.label(), self.node.name())
    }
}

impl<'a> Targets<'a> {
    pub(super) fn find(
        request: &NetworkRequest,
        known: &'a KnownCluster,
        warnings: &mut Vec<String>,
    ) -> Result<Self> {
        let cluster = &known.state.cluster;
        let mut nics = Vec::new();
        if known.state.has_nodes {
            let nodes = candidate_nodes(request, cluster)?;
            nics = find_nics(request, cluster, &nodes)?;
            warn_about_other_names(cluster, &nodes, &nics, warnings);
            retain_supported(&mut nics, known, warnings)?;
        }
        let policies = select_nodes(request, cluster, &nics)?;
        for target in &mut nics {
            let others = cluster
                .policies_of(target.node)
                .into_iter()
                .map(AsRef::as_ref);
            let is_replaced =
                |other: &ParsedPolicy| policies.iter().any(|own| own.name == other.name());
            let others: Vec<&ParsedPolicy> = others.filter(|other| !is_replaced(other)).collect();
            let all = cluster.nics(target.node.name()).unwrap_or_default();
            let mut taken = node_state::interfaces(all, &others).into_iter();
            target.taken = taken.find(|it| *it.pci_address == *target.nic.pci_address);
        }
        Ok(Self { nics, policies })
    }

    /// Returns true if the policies can never select a second node.
    pub(super) fn is_one_node(&self) -> bool {
        matches!(self.policies.as_slice(), [only] if only.selector.contains_key(HOSTNAME))
    }

    /// Returns a property that all NICs must share, or `None` without NICs. `difference` describes
    /// two NICs that do not.
    pub(super) fn common<T: PartialEq>(
        &self,
        difference: &str,
        property: impl Fn(&'a Nic) -> T,
    ) -> Result<Option<T>> {
        self.common_of_targets(difference, |target| property(target.nic))
    }

    /// Returns whether other policies give all NICs a setting. One policy would give it to the
    /// other NICs too, so they must agree.
    pub(super) fn has_setting(&self, field: &str, is_set: fn(&Interface) -> bool) -> Result<bool> {
        let difference = format!("get different values of {field} from other policies");
        let has_it = |target: &TargetNic<'a>| target.taken.as_ref().is_some_and(is_set);
        Ok(self.common_of_targets(&difference, has_it)? == Some(true))
    }

    pub(super) fn common_of_targets<T: PartialEq>(
        &self,
        difference: &str,
        property: impl Fn(&TargetNic<'a>) -> T,
    ) -> Result<Option<T>> {
        let Some(first) = self.nics.first() else {
            return Ok(None);
        };
        let value = property(first);
        if let Some(other) = self.nics.iter().find(|other| property(other) != value) {
            bail!(
                "{} and {} {difference}. Generate a network for each, with --node or --selector",
                first.place(),
                other.place()
            );
        }
        Ok(Some(value))
    }

    /// Returns the first NICs with a property as a text, if there are any.
    pub(super) fn places(&self, has: impl Fn(&TargetNic<'_>) -> bool) -> Option<String> {
        let found = self.nics.iter().filter(|target| has(target));
        let places: ShortList = found.map(TargetNic::place).collect();
        (!places.is_empty()).then(|| places.join(", "))
    }
}

/// Returns the nodes that the flags select, sorted by name.
fn candidate_nodes<'a>(request: &NetworkRequest, cluster: &'a Cluster) -> Result<Vec<&'a Node>> {
    let all = cluster.nodes();
    if let Some(node) = request.nodes.iter().find(|node| all.get(node).is_none()) {
        bail!("--node: the node {node} does not exist");
    }
    let selection = all.selection(request.selector.as_ref().unwrap_or(&BTreeMap::new()));
    let mut nodes = selection.map_or_default(|it| all.selected(&it));
    if nodes.is_empty() && request.selector.is_some() {
        bail!("--selector: no node has these labels");
    }
    nodes.retain(|node| {
        request.nodes.is_empty() || request.nodes.iter().any(|it| it == node.name())
    });
    Ok(nodes)
}

fn is_named(nic: &Nic, name: &str) -> bool {
    if is_pci_address(name) {
        *nic.pci_address == *name
    } else {
        nic.names().any(|own| own == name)
    }
}

fn find_nics<'a>(
    request: &NetworkRequest,
    cluster: &'a Cluster,
    nodes: &[&'a Node],
) -> Result<Vec<TargetNic<'a>>> {
    let reported = nodes.iter().flat_map(|node| {
        let nics = cluster.nics(node.name()).unwrap_or_default();
        nics.iter().map(|nic| TargetNic {
            node,
            nic,
            taken: None,
        })
    });
    let (found, others): (Vec<_>, Vec<_>) =
        reported.partition(|it| request.nics.iter().any(|name| is_named(it.nic, name)));
    for name in &request.nics {
        if !found.iter().any(|it| is_named(it.nic, name)) {
            let labels: BTreeSet<&str> = found
                .iter()
                .chain(&others)
                .map(|it| it.nic.label())
                .collect();
            let mut listed = ShortList::new(10);
            listed.extend(labels);
            let listed = if listed.is_empty() {
                "no NIC yet".to_owned()
            } else {
                listed.join(", ")
            };
            bail!(
                "--nic: no selected node reports {name}. They report {listed}: see `kubectl sriov \
                 nics`. A node reports only \
                 supported NICs. {ALLOW_NIC}"
            );
        }
    }
    let has_nic = |node: &String| found.iter().any(|it| it.node.name() == node);
    if let Some(node) = request.nodes.iter().find(|node| !has_nic(node)) {
        bail!("--node: {node} does not report the NIC: see `kubectl sriov nics {node}`");
    }
    Ok(found)
}

/// Warns about the nodes that lack the NIC, but have the same model under another name.
fn warn_about_other_names(
    cluster: &Cluster,
    nodes: &[&Node],
    found: &[TargetNic<'_>],
    warnings: &mut Vec<String>,
) {
    let with_nic: BTreeSet<&str> = found.iter().map(|it| it.node.name()).collect();
    let models: BTreeSet<_> = found
        .iter()
        .map(|it| (&it.nic.vendor, &it.nic.device_id))
        .collect();
    let mut similar = ShortList::default();
    let mut count = 0;
    for node in nodes.iter().filter(|node| !with_nic.contains(node.name())) {
        let mut nics = cluster.nics(node.name()).unwrap_or_default().iter();
        if let Some(nic) = nics.find(|nic| models.contains(&(&nic.vendor, &nic.device_id))) {
            similar.add(|| format!("{} of {}", nic.label(), node.name()));
            count += 1;
        }
    }
    if count > 0 {
        warnings.push(format!(
            "on {}, the same model has another name or address, and gets no VFs: {}. To use it too, repeat --nic",
            node_count(count),
            similar.join(", ")
        ));
    }
}

fn retain_supported(
    nics: &mut Vec<TargetNic<'_>>,
    known: &KnownCluster,
    warnings: &mut Vec<String>,
) -> Result<()> {
    if known.state.settings.admission.dev_mode.is_enabled() {
        return Ok(());
    }
    let ids = known.state.cluster.nic_ids();
    let mut unsupported = ShortList::default();
    nics.retain(|target| {
        let Nic {
            vendor, device_id, ..
        } = target.nic;
        let is_supported = ids.has_nic(vendor, device_id, target.nic.is_virtual());
        if !is_supported {
            unsupported.add(|| format!("{} ({vendor} {device_id})", target.place()));
        }
        is_supported
    });
    if !unsupported.is_empty() {
        let message = format!(
            "the list of supported NICs lacks {}. {ALLOW_NIC}",
            unsupported.join(", ")
        );
        if nics.is_empty() {
            bail!("--nic: {message}");
        }
        warnings.push(message);
    }
    Ok(())
}

/// Returns the policies. A node selector cannot list nodes, so each node of `--node` gets its own
/// policy.
fn select_nodes(
    request: &NetworkRequest,
    cluster: &Cluster,
    nics: &[TargetNic<'_>],
) -> Result<Vec<PolicyNodes>> {
    let name = request.name();
    let named: BTreeSet<&str> = request.nodes.iter().map(String::as_str).collect();
    if named.len() > 1 {
        let policies = named.iter().map(|node| {
            Ok(PolicyNodes {
                name: format!("{name}-{node}"),
                selector: select_node(cluster, node)?,
            })
        });
        return policies.collect();
    }
    let with_nic: BTreeSet<&str> = nics.iter().map(|it| it.node.name()).collect();
    let selector = if let Some(selector) = &request.selector {
        selector.clone()
    } else if let Some(node) = named.first() {
        select_node(cluster, node)?
    } else if with_nic.len() == 1
        && let Some(node) = with_nic.first()
        && let Ok(selector) = select_node(cluster, node)
    {
        selector
    } else {
        // Without a cluster, the worker label may be missing.
        let mut labels = linux_workers();
        labels.retain(|key, value| {
            let is_common = nics
                .iter()
                .all(|it| it.node.label(key) == Some(value.as_str()));
            is_common && (!nics.is_empty() || !value.is_empty())
        });
        labels
    };
    Ok(vec![PolicyNodes { name, selector }])
}

/// Returns the selector of one node. Its hostname can differ from its name.
fn select_node(cluster: &Cluster, name: &str) -> Result<BTreeMap<String, String>> {
    let nodes = cluster.nodes();
    let hostname = nodes.get(name).and_then(|node| node.label(HOSTNAME));
    let selector = BTreeMap::from([(HOSTNAME.to_owned(), hostname.unwrap_or(name).to_owned())]);
    let selected = nodes
        .selection(&selector)
        .map_or_default(|it| nodes.selected(&it));
    if !nodes.is_empty() && !selected.iter().map(|node| node.name()).eq([name]) {
        bail!("--node: the label {HOSTNAME} does not select {name} alone. Use --selector");
    }
    Ok(selector)
}
