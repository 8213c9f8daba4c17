//! The warnings about changes of firmware that can cost more than a reboot. The webhook, `check`
//! and `plan` show them before their other results.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    api::SriovNetworkNodeStateSpec,
    base::{
        field_error::FieldError,
        text::{ShortList, node_count},
    },
    rules::{
        model::{Cluster, Node, ParsedPolicy, daemon_settings::DaemonSettings},
        node::config_daemon::firmware_writes,
        node_state::{nic_settings, refusal::remove_refused},
    },
};

/// The most ports that a warning names, because the API server limits its length.
const MAX_PORTS: usize = 6;

/// The worst risk comes first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum FirmwareRisk {
    /// A port with a link gets this link type.
    LinkType(String),
    DpuMode,
}

#[derive(Debug, Default)]
struct AffectedPorts<'a> {
    ports: BTreeSet<String>,
    nodes: BTreeSet<&'a str>,
}

/// The risks of a change, each with its ports.
#[derive(Debug, Default)]
pub(crate) struct FirmwareRisks<'a>(BTreeMap<FirmwareRisk, AffectedPorts<'a>>);

impl<'a> FirmwareRisks<'a> {
    /// Returns the risks of the policies of a cluster on these nodes.
    pub(crate) fn of_nodes<'n>(cluster: &'a Cluster, names: impl Iterator<Item = &'n str>) -> Self {
        let mut risks = Self::default();
        let settings = cluster.daemon_settings();
        for node in names.filter_map(|name| cluster.nodes().get(name)) {
            let nics = cluster.nics(node.name()).unwrap_or_default();
            let policies = cluster.policies_of(node).into_iter();
            let mut policies: Vec<&ParsedPolicy> = policies.map(AsRef::as_ref).collect();
            remove_refused(&mut policies, nics, settings);
            let spec = nic_settings(nics, &policies, settings);
            risks.add(cluster, &[node], &spec, settings);
        }
        risks
    }

    /// Adds nodes that have equal NICs and get this spec.
    pub(crate) fn add(
        &mut self,
        cluster: &'a Cluster,
        nodes: &[&'a Node],
        spec: &SriovNetworkNodeStateSpec,
        settings: DaemonSettings,
    ) {
        let Some(nics) = nodes.first().and_then(|node| cluster.nics(node.name())) else {
            return;
        };
        for write in firmware_writes(nics, spec, settings) {
            let port = write.nic.label();
            if let Some(link_type) = write.new_link_type {
                let linked = nodes.iter().copied().filter(|node| {
                    let host = cluster.host(node.name());
                    host.is_some_and(|host| host.has_link(write.nic))
                });
                let risk = FirmwareRisk::LinkType(link_type.to_ascii_uppercase());
                self.add_port(risk, port, linked);
            }
            if write.fails_in_dpu_mode() {
                self.add_port(FirmwareRisk::DpuMode, port, nodes.iter().copied());
            }
        }
    }

    fn add_port(&mut self, risk: FirmwareRisk, port: &str, nodes: impl Iterator<Item = &'a Node>) {
        let mut names = nodes.map(Node::name).peekable();
        if names.peek().is_some() {
            let affected = self.0.entry(risk).or_default();
            affected.ports.insert(port.to_owned());
            affected.nodes.extend(names);
        }
    }

    /// Returns an error if a policy converts a port with a link that it does not name. Many users
    /// take `linkType` for a filter.
    pub(crate) fn find_unnamed(
        &self,
        policy: &ParsedPolicy,
        cluster: &Cluster,
    ) -> Option<FieldError> {
        let link_type = policy.link_type()?;
        let affected = self
            .0
            .get(&FirmwareRisk::LinkType(link_type.to_ascii_uppercase()))?;
        let selector = policy.nics();
        let mut unnamed = AffectedPorts::default();
        for node in &affected.nodes {
            for nic in cluster.nics(node).unwrap_or_default() {
                let is_converted = affected.ports.contains(nic.label()) && selector.is_match(nic);
                if is_converted && selector.claimed_vfs(nic).is_none() {
                    unnamed.ports.insert(nic.label().to_owned());
                    unnamed.nodes.insert(node);
                }
            }
        }
        (!unnamed.ports.is_empty()).then(|| {
            let detail = format!(
                "is no filter, and would convert ports that have a link: {}. If a node loses its \
                 uplink, no revert reaches it. List the ports that you mean in \
                 spec.nicSelector.pfNames or rootDevices",
                unnamed.describe()
            );
            FieldError::invalid("spec.linkType", link_type, detail)
        })
    }

    /// Returns the warnings. Each ends with its ports, so that a shortened one keeps its advice.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let warnings = self.0.iter().map(|(risk, affected)| {
            let ports = affected.describe();
            match risk {
                FirmwareRisk::LinkType(new) => format!(
                    "spec.linkType: is no filter, and changes ports that have a link. If a node \
                     loses its uplink, no revert reaches it. These become {new}: {ports}"
                ),
                FirmwareRisk::DpuMode => format!(
                    "in DPU mode, a BlueField fails this firmware change after the drain. For that \
                     mode, first add mellanox to spec.disablePlugins of the SriovOperatorConfig. \
                     These are BlueFields: {ports}"
                ),
            }
        });
        warnings.collect()
    }
}

impl AffectedPorts<'_> {
    /// Returns a text such as `ens1f0, ens1f1 on 30 nodes, such as worker-0`.
    fn describe(&self) -> String {
        let mut ports = ShortList::new(MAX_PORTS);
        ports.extend(&self.ports);
        let ports = ports.join(", ");
        let first = self.nodes.first().copied().unwrap_or_default();
        match self.nodes.len() {
            1 => format!("{ports} on {first}"),
            count => format!("{ports} on {}, such as {first}", node_count(count)),
        }
    }
}
