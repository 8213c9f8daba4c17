//! The flags that describe the network.

use std::collections::BTreeMap;

use ipnet::IpNet;

use crate::{
    api::node_policy::DEFAULT_POLICY_NAME,
    base::{
        names::{MAX_LABEL, check_label_key, check_label_value, normalize_pci_address},
        text::quote,
    },
    cli::input::cluster::node::node_name,
    settings::dns_label,
};

#[derive(Debug, clap::Args)]
pub(super) struct NetworkRequest {
    /// Name or PCI address of the NIC, as `nics` shows it. If the name differs between nodes,
    /// repeat the flag or use commas.
    #[arg(long = "nic", required = true, value_name = "NIC", value_delimiter = ',', value_parser = nic)]
    pub(super) nics: Vec<String>,
    /// Number of VFs on each NIC.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u16).range(1..))]
    pub(super) vfs: u16,
    /// Addresses of the pods, such as 192.0.2.0/24. Without the flag, pods get no address.
    #[arg(long, value_name = "CIDR", value_parser = subnet)]
    pub(super) subnet: Option<IpNet>,
    /// IPAM plugin for the subnet. The default is whereabouts if the cluster has it. Otherwise, it
    /// is host-local, which the command chooses only for a single node.
    #[arg(long, value_enum, value_name = "PLUGIN", requires = "subnet")]
    pub(super) ipam: Option<IpamPlugin>,
    /// Create VFs for DPDK.
    #[arg(long, conflicts_with = "rdma")]
    pub(super) dpdk: bool,
    /// Create VFs with RDMA devices. The VFs of an InfiniBand NIC always have them.
    #[arg(long)]
    pub(super) rdma: bool,
    /// VLAN of the network.
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(u16).range(1..=4094))]
    pub(super) vlan: Option<u16>,
    /// MTU of the NIC and its VFs, in bytes.
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u16).range(68..))]
    pub(super) mtu: Option<u16>,
    /// Name of the policy, the network and the resource. The default is the name of the NIC. If the
    /// output should replace an existing policy or network, give its name here.
    #[arg(long, value_parser = name)]
    pub(super) name: Option<String>,
    /// Use only this node. You can repeat the flag. The default is all nodes that have the NIC.
    #[arg(long = "node", alias = "nodes", value_name = "NODE", value_delimiter = ',', value_parser = node_name)]
    pub(super) nodes: Vec<String>,
    /// Use only the nodes with these labels, such as rack=a,zone=b.
    #[arg(short = 'l', long, value_name = "LABELS", conflicts_with = "nodes", value_parser = labels)]
    pub(super) selector: Option<BTreeMap<String, String>>,
    /// Namespace of the pods that use the network. The default is the namespace of the context.
    #[arg(long, value_name = "NAMESPACE", value_parser = dns_label)]
    pub(super) network_namespace: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum IpamPlugin {
    /// Gives each pod of the cluster its own address.
    Whereabouts,
    /// Gives pods on two nodes the same addresses.
    HostLocal,
}

impl NetworkRequest {
    /// Returns the name of the network.
    pub(super) fn name(&self) -> String {
        if let Some(name) = &self.name {
            return name.clone();
        }
        let nic = self.nics.first().map_or("", String::as_str);
        let words = nic.split(|it: char| !it.is_ascii_alphanumeric());
        let prefix = is_pci_address(nic).then_some("pci");
        let words: Vec<&str> = prefix
            .into_iter()
            .chain(words)
            .filter(|it| !it.is_empty())
            .collect();
        let mut derived = words.join("-").to_ascii_lowercase();
        derived.truncate(MAX_LABEL);
        name(derived.trim_end_matches('-')).unwrap_or_else(|_| "sriov".to_owned())
    }

    /// Returns the name of the resource. It has no hyphen, because the device plugin puts it into
    /// the name of a variable.
    pub(super) fn resource(&self) -> String {
        self.name().replace('-', "_")
    }
}

/// Returns true for a text such as `0000:18:00.0`. The name of an interface contains no colon.
pub(super) fn is_pci_address(nic: &str) -> bool {
    nic.contains(':')
}

fn nic(text: &str) -> Result<String, &'static str> {
    if is_pci_address(text) {
        return normalize_pci_address(text).ok_or("a PCI address has the form 0000:18:00.0");
    }
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_.@+-".contains(&byte);
    if text.is_empty() || !text.bytes().all(is_allowed) {
        return Err("the name of a NIC must consist of letters, digits and _ . @ + -");
    }
    Ok(text.to_owned())
}

fn subnet(text: &str) -> Result<IpNet, String> {
    let subnet: IpNet = text
        .parse()
        .map_err(|_| "must be a subnet such as 192.0.2.0/24 or 2001:db8::/64")?;
    if subnet.max_prefix_len() - subnet.prefix_len() < 2 {
        return Err("has no addresses for pods; use a shorter prefix".to_owned());
    }
    if subnet != subnet.trunc() {
        return Err(format!("has host bits; the subnet is {}", subnet.trunc()));
    }
    Ok(subnet)
}

fn name(text: &str) -> Result<String, &'static str> {
    if text == DEFAULT_POLICY_NAME {
        return Err("a policy with this name has no effect");
    }
    dns_label(text)
}

fn labels(text: &str) -> Result<BTreeMap<String, String>, String> {
    let mut labels = BTreeMap::new();
    for label in text.split(',') {
        let pair = label.split_once("==").or_else(|| label.split_once('='));
        let Some((key, value)) = pair.filter(|(key, _)| !key.ends_with('!')) else {
            return Err(
                "a policy selects nodes only by KEY=VALUE, and the value can be empty".to_owned(),
            );
        };
        check_label_key(key).map_err(|reason| format!("the key {}: {reason}", quote(key)))?;
        check_label_value(value)
            .map_err(|reason| format!("the value {}: {reason}", quote(value)))?;
        if labels
            .insert(key.to_owned(), value.to_owned())
            .is_some_and(|other| other != value)
        {
            return Err(format!("the key {} has two values", quote(key)));
        }
    }
    Ok(labels)
}
