//! `sriov-operator nics`: lists the NICs that the config daemons report.
//!
//! Equal nodes share one list of NICs, so the command keeps little more than the name of each node.

mod models;
mod report;
#[cfg(test)]
mod tests;

use std::{collections::BTreeSet, io::stdout, process::ExitCode};

use anyhow::Result;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::PartialObjectMeta;

use self::report::{ListedState, NicReport, NodeGroups};
use crate::{
    api::SriovNetworkNodeState,
    cli::{
        output::{self, ColorArgs, ReportFormat},
        snapshot::{
            client::{ClusterArgs, ConnectedCluster},
            live::Snapshot,
            node::NodeFilterArgs,
            part::Part,
            reader::{FactReader, required},
        },
    },
    process,
};

/// List the NICs of the nodes, with their links, their VFs and the policies that use them.
///
/// Nodes with equal NICs form a group. The command also names the nodes that report no NIC.
///
/// The exit code is 0 if the list is complete, 1 if a part is missing, for example because of a permission, and 2 if the command
/// cannot read the node states.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  sriov-operator nics
  sriov-operator nics worker-0
  sriov-operator nics --selector rack=a --output json")]
pub(crate) struct NicsCommand {
    #[command(flatten)]
    filter: NodeFilterArgs,
    /// Format of the list.
    #[arg(short, long, value_enum, default_value_t)]
    output: ReportFormat,
    #[command(flatten)]
    color: ColorArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl NicsCommand {
    pub(crate) fn run(&self) -> ExitCode {
        output::exit_code(self.list())
    }

    /// Prints the list. Returns true if it is complete.
    fn list(&self) -> Result<bool> {
        let report = async { Box::pin(read(&self.cluster.connect().await?, &self.filter)).await };
        let report = process::runtime()?.block_on(report)?;
        let text = || Ok(report.text(self.color.is_enabled())?);
        output::report(&mut stdout().lock(), self.output, &report, text)?;
        Ok(report.not_read.is_empty())
    }
}

async fn read(cluster: &ConnectedCluster, filter: &NodeFilterArgs) -> Result<NicReport> {
    let (reader, snapshot) = (FactReader::new(cluster), Snapshot::read(cluster, &[]).await);
    let supported = reader
        .one::<ConfigMap>(&snapshot, Part::SupportedNics)
        .await;
    let supported = supported.map(|map| map.and_then(|map| map.data).unwrap_or_default());
    let mut groups = NodeGroups::new(supported.read());
    let mut nodes = BTreeSet::new();
    let all_nodes = filter.nodes().metadata_only();
    let states = filter.narrow(
        cluster.collection::<SriovNetworkNodeState>(),
        "metadata.name",
    );
    let (listed_states, listed_nodes) = tokio::join!(
        reader.for_each_named(&states, |node, state: ListedState| groups.add(node, &state)),
        reader.for_each(&all_nodes, |node: PartialObjectMeta| nodes
            .extend(node.metadata.name)),
    );
    required(listed_states)?;
    if listed_nodes.read().is_some() {
        filter.check_names(|node| nodes.contains(node))?;
        // The state of a deleted node stays for some time.
        groups.set_nodes(&nodes);
    } else if filter.selector.is_some() {
        required(listed_nodes)?;
    }
    Ok(groups.report(|node| filter.has_name(node), reader.unreadable()))
}
