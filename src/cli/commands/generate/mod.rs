//! `sriov-operator generate`: prints a policy and a network for a NIC.
//!
//! ```text
//! request, cluster -> targets -> vfs, addresses -> manifest -> draft, which checks the text
//! ```
//!
//! Only `cluster` sends requests, and it changes nothing.

mod addresses;
mod cluster;
mod draft;
mod hosts;
mod manifest;
mod request;
mod targets;
#[cfg(test)]
mod tests;
mod vfs;

use std::process::ExitCode;

use anyhow::{Result, bail};

use self::{
    cluster::KnownCluster,
    draft::Draft,
    request::{NetworkRequest, is_pci_address},
};
use crate::{
    cli::{
        input::cluster::{
            ClusterArgs, installation::advise_about_namespace, misplaced,
            operator_namespace::DEFAULT_NAMESPACE, operator_settings,
        },
        output::{self, ObjectFormat, print_error, print_warning},
    },
    process,
    settings::GivenSettings,
};

/// Print a policy and a network for a NIC, for kernel networking, DPDK or RDMA.
///
/// The command looks at the NICs, the policies and the IPAM plugins of the cluster, and changes
/// nothing. If other policies use the NIC, the new one gets the next free VFs. The objects pass
/// `check`. Warnings go to standard error.
///
/// The exit code is 0 if the command has printed the objects, 1 if your request does not fit the
/// cluster's nodes or objects, and 2 if a flag is invalid or the command cannot read the cluster.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov generate --nic enp1s0 --vfs 4 --subnet 192.0.2.0/24 > fast.yaml
  kubectl sriov generate --nic enp1s0 --vfs 4 --dpdk --node worker-0 --name dpdk
  kubectl sriov generate --nic ens2f0,enp59s0f0 --vfs 8 --rdma --subnet 192.0.2.0/24 --mtu 9000")]
pub(crate) struct GenerateCommand {
    #[command(flatten)]
    request: NetworkRequest,
    /// Do not look at a cluster. This is the default without a kubeconfig.
    #[arg(long)]
    offline: bool,
    /// Prefix of the names of SR-IOV resources. The default is the prefix in the Deployment of the
    /// operator, or openshift.io.
    #[arg(long, env, hide_env_values = true, value_name = "PREFIX")]
    resource_prefix: Option<String>,
    /// Format of the objects. JSON has no comments.
    #[arg(short, long, value_enum, default_value_t)]
    output: ObjectFormat,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl GenerateCommand {
    pub(crate) fn run(&self) -> ExitCode {
        output::exit_code(self.generate())
    }

    /// Prints the objects. Returns false if the cluster cannot have the network.
    fn generate(&self) -> Result<bool> {
        let nics = &self.request.nics;
        if nics.iter().any(|it| is_pci_address(it)) && !nics.iter().all(|it| is_pci_address(it)) {
            bail!(
                "--nic: give only names or only PCI addresses, because a NIC must match both in a policy"
            );
        }
        let draft = match Draft::new(&self.request, self.read_cluster()?) {
            Ok(draft) => draft,
            Err(error) => {
                print_error(&error);
                return Ok(false);
            }
        };
        let mut out = output::stdout();
        match self.output {
            ObjectFormat::Yaml => output::print(&mut out, &draft.text).map(drop)?,
            ObjectFormat::Json => output::objects(&mut out, self.output, &draft.objects)?,
        }
        for warning in &draft.warnings {
            print_warning(warning);
        }
        Ok(true)
    }

    fn read_cluster(&self) -> Result<KnownCluster> {
        let prefix = self.resource_prefix.iter();
        let given = GivenSettings(
            prefix
                .map(|it| format!("--resource-prefix={it}").into())
                .collect(),
        );
        if self.offline || !self.cluster.is_configured() {
            let namespace = self
                .cluster
                .namespace
                .as_deref()
                .unwrap_or(DEFAULT_NAMESPACE);
            return Ok(KnownCluster::unknown(operator_settings::assume(
                namespace, &given,
            )?));
        }
        let read = async {
            let cluster = self.cluster.connect_to_installation().await;
            let advice = "For the namespace of the pods, use --network-namespace instead";
            let cluster = cluster.map_err(|error| advise_about_namespace(error, advice))?;
            misplaced::warn(&cluster).await;
            Box::pin(KnownCluster::read(&cluster, &given, &self.request)).await
        };
        process::runtime()?.block_on(read)
    }
}
