//! `sriov-operator nics`: lists the NICs that the config daemons report.
//!
//! Equal nodes share one list of NICs, so the command keeps little more than the name of each node.

mod held;
mod models;
mod report;
mod screen;
#[cfg(test)]
mod tests;

use std::{collections::BTreeSet, process::ExitCode};

use anyhow::Result;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::PartialObjectMeta;

use self::report::{ListedState, NicReport, NodesByNics};
use crate::{
    api::SriovNetworkNodeState,
    cli::{
        input::cluster::{
            ClusterArgs, ConnectedCluster, FactReader, Part, misplaced, node::NodeFilterArgs,
        },
        output::{ReportArgs, print_warning},
    },
};

/// List the NICs of the nodes, with their links, their VFs and the policies that use them.
///
/// The output lists nodes together if they have the same NICs and settings. The command also names
/// the nodes that report no NIC.
///
/// The exit code is 0 if the list is complete, 1 if a part is missing, for example because of a
/// permission, and 2 if the command cannot read the node states.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov nics
  kubectl sriov nics worker-0
  kubectl sriov nics --selector rack=a --output json")]
pub(crate) struct NicsCommand {
    #[command(flatten)]
    filter: NodeFilterArgs,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl NicsCommand {
    pub(crate) fn run(&self) -> ExitCode {
        let report = async {
            let cluster = self.cluster.connect_to_installation().await?;
            misplaced::warn(&cluster).await;
            Box::pin(read(&cluster, &self.filter)).await
        };
        self.report.run(report, |report| report.not_read.is_empty())
    }
}

async fn read(cluster: &ConnectedCluster, filter: &NodeFilterArgs) -> Result<NicReport> {
    let reader = FactReader::new(cluster);
    let supported = reader.one::<ConfigMap>(Part::SupportedNics).await;
    let supported = supported.map(|map| map.and_then(|map| map.data).unwrap_or_default());
    let mut groups = NodesByNics::new(supported.read());
    let mut nodes = BTreeSet::new();
    let mut may_be_held = false;
    let all_nodes = filter.nodes().metadata_only();
    let states = filter.narrow(
        cluster.collection::<SriovNetworkNodeState>(),
        "metadata.name",
    );
    let (listed_states, listed_nodes) = tokio::join!(
        reader.scan(
            &states,
            |_| true,
            |object, state: ListedState| {
                may_be_held = may_be_held || held::may_be_held(&object.text);
                groups.add(&object.key.name, &state);
            }
        ),
        reader.for_each(&all_nodes, |node: PartialObjectMeta| nodes
            .extend(node.metadata.name)),
    );
    listed_states.required()?;
    if listed_nodes.read().is_some() {
        filter.check_names(|node| nodes.contains(node))?;
        // The state of a deleted node stays for some time.
        groups.set_nodes(&nodes);
    } else if filter.selector.is_some() {
        listed_nodes.required()?;
    }
    if may_be_held {
        match Box::pin(held::read_specs(cluster)).await {
            Ok(specs) => groups.set_held_specs(&specs),
            // The list needs no permission for the policies, so the exit code stays.
            Err(error) => print_warning(format_args!(
                "the wanted numbers of VFs omit the changes that are held: {error:#}"
            )),
        }
    }
    Ok(groups.report(|node| filter.has_name(node), reader.unreadable()))
}
