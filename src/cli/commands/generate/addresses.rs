//! Chooses the IPAM plugin, and finds the addresses that would be used twice.

use std::{collections::BTreeSet, net::IpAddr};

use anyhow::{Result, bail};
use ipnet::{IpAdd, IpNet};
use serde_json::Value;

use super::{
    cluster::KnownCluster,
    request::{IpamPlugin, NetworkRequest},
    targets::Targets,
};
use crate::{
    base::{object::ObjectTexts as _, text::ShortList},
    rules::{model::ClusterView, validate::ResourceKind},
};

/// The addresses of a network.
pub(super) struct Ipam {
    pub(super) plugin: IpamPlugin,
    pub(super) subnet: IpNet,
    /// True if pods on two nodes can get the same address.
    pub(super) repeats: bool,
}

impl Ipam {
    /// Returns `None` if the network has no addresses. Fails if they would repeat, unless the user
    /// has chosen the plugin.
    pub(super) fn choose(
        request: &NetworkRequest,
        targets: &Targets<'_>,
        known: &KnownCluster,
        warnings: &mut Vec<String>,
    ) -> Result<Option<Self>> {
        let Some(subnet) = request.subnet else {
            if !request.dpdk {
                warnings.push(
                    "pods get no address in this network. To give them one, add --subnet"
                        .to_owned(),
                );
            }
            return Ok(None);
        };
        let is_one_node = targets.is_one_node() && !is_resource_shared(request, targets, known);
        let plugin = request.ipam.unwrap_or(match known.has_whereabouts {
            Some(true) => IpamPlugin::Whereabouts,
            None if !is_one_node => IpamPlugin::Whereabouts,
            _ => IpamPlugin::HostLocal,
        });
        let repeats = plugin == IpamPlugin::HostLocal && !is_one_node;
        if repeats && request.ipam.is_none() {
            bail!(
                "the cluster has no Whereabouts, and host-local gives pods on two nodes the same \
                 addresses. Install Whereabouts, or use --node with a resource that no other node \
                 offers. To accept the same addresses, add --ipam host-local"
            );
        }
        if repeats {
            let fix = match known.has_whereabouts {
                Some(false) => "Install Whereabouts and run this command again",
                _ => "Use --ipam whereabouts",
            };
            warnings.push(format!(
                "host-local gives pods on two nodes the same addresses. {fix}, \
                or choose one node with --node"
            ));
        }
        if plugin == IpamPlugin::Whereabouts && known.has_whereabouts != Some(true) {
            warnings
                .push("pods of this network start only if the cluster has Whereabouts".to_owned());
        }
        let ipam = Self {
            plugin,
            subnet,
            repeats,
        };
        ipam.warn_about_size(
            targets.nics.len().max(1) * usize::from(request.vfs),
            warnings,
        );
        warn_about_overlaps(subnet, &request.name(), known, warnings);
        Ok(Some(ipam))
    }

    /// Returns the configuration of the plugin as JSON.
    pub(super) fn config(&self) -> String {
        let subnet = self.subnet;
        if self.plugin == IpamPlugin::HostLocal {
            return format!(r#"{{"type": "host-local", "subnet": "{subnet}"}}"#);
        }
        // Whereabouts would begin with the first address, which a router usually has.
        let start = match subnet.network() {
            IpAddr::V4(network) => IpAddr::from(network.saturating_add(2)),
            IpAddr::V6(network) => IpAddr::from(network.saturating_add(2)),
        };
        format!(r#"{{"type": "whereabouts", "range": "{subnet}", "range_start": "{start}"}}"#)
    }

    fn warn_about_size(&self, vfs: usize, warnings: &mut Vec<String>) {
        let bits = self.subnet.max_prefix_len() - self.subnet.prefix_len();
        // The first and the last address are not for hosts, and one is for a router.
        let addresses = 2_usize.saturating_pow(bits.into()).saturating_sub(3);
        if addresses < vfs {
            warnings.push(format!(
                "the subnet {} has addresses for only {addresses} of the {vfs} VFs",
                self.subnet
            ));
        }
    }
}

/// Returns true if another policy offers the resource too, possibly on other nodes.
fn is_resource_shared(
    request: &NetworkRequest,
    targets: &Targets<'_>,
    known: &KnownCluster,
) -> bool {
    let resource = request.resource();
    let mut others = ClusterView::from(&known.state.cluster).policies_except("");
    others.any(|other| {
        other.spec().resource_name == resource
            && targets.policies.iter().all(|own| own.name != other.name())
    })
}

fn warn_about_overlaps(
    subnet: IpNet,
    name: &str,
    known: &KnownCluster,
    warnings: &mut Vec<String>,
) {
    let overlaps = |other: &IpNet| subnet.contains(other) || other.contains(&subnet);
    let mut users = BTreeSet::new();
    for kind in [ResourceKind::Network, ResourceKind::IbNetwork] {
        for network in known.state.all(kind) {
            let is_replaced =
                network.name() == name && network.namespace() == known.state.namespace;
            let ipam = network["spec"]["ipam"]
                .as_str()
                .and_then(|it| serde_json::from_str(it).ok());
            if !is_replaced && ipam.is_some_and(|ipam: Value| subnets(&ipam).iter().any(overlaps)) {
                users.insert(format!(
                    "network {}/{}",
                    network.namespace(),
                    network.name()
                ));
            }
        }
    }
    let hosts = known
        .hosts
        .iter()
        .filter(|(_, host)| host.ranges.iter().any(overlaps));
    users.extend(hosts.map(|(node, _)| format!("node {node}")));
    if !users.is_empty() {
        let users = users.into_iter().collect::<ShortList>().join(", ");
        warnings.push(format!(
            "the subnet {subnet} overlaps the addresses of {users}, so an address can be used twice"
        ));
    }
}

/// Returns the subnets in the configuration of an IPAM plugin, without its routes and exceptions.
fn subnets(config: &Value) -> Vec<IpNet> {
    match config {
        Value::Array(items) => items.iter().flat_map(subnets).collect(),
        Value::Object(fields) => {
            let own = ["subnet", "range", "address"]
                .into_iter()
                .filter_map(|key| {
                    // A range of Whereabouts can have the form `first-last/prefix`.
                    fields.get(key)?.as_str()?.rsplit('-').next()?.parse().ok()
                });
            own.chain(fields.values().flat_map(subnets)).collect()
        }
        _ => Vec::new(),
    }
}
