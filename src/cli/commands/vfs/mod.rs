//! `sriov-operator vfs`: lists the VFs that nodes offer and pods use.
//!
//! The command reads its lists at the same time, page by page, and keeps only the pods that have
//! devices or claims.

mod claims;
mod pfs;
mod report;
mod screen;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    process::ExitCode,
    slice,
};

use anyhow::Result;
use k8s_openapi::api::core::v1::Pod;
use serde::Deserialize;

use self::report::{VfReport, VfTally};
use crate::{
    api::{
        SriovNetworkNodePolicy, SriovNetworkNodeState, SriovNetworkNodeStateSpec,
        causes::{CAUSES, Cause},
    },
    cli::{
        input::cluster::{
            ClusterArgs, ConnectedCluster, FactReader,
            installation::advise_about_namespace,
            misplaced,
            node::{NodeFilterArgs, wanted_vfs},
            operator_settings,
        },
        output::{ReportArgs, ReportFormat},
    },
    k8s::{collection::Collection, object::RawObject},
    rules::{
        model::{NodeSummary, pod_fields::PodFields, vf_use::HOLDING_PODS},
        rollout::checks::lost_pods::LostPod,
    },
    settings::{DEFAULT_RESOURCE_PREFIX, GivenSettings},
};

/// List the capacity and the use of VFs, and their pods, for each resource, namespace and node.
///
/// Like the scheduler, the command counts a pod's VFs as used from the time the pod is scheduled
/// until it has finished. The total of free VFs leaves out NotReady and cordoned nodes. --output
/// wide shows the VF and the PF of each pod.
///
/// The exit code is 0 if the list is complete, 1 if a part is missing, for example because of a
/// permission, and 2 if the command cannot read the nodes or the node states.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov vfs
  kubectl sriov vfs worker-0 --output wide
  kubectl sriov vfs --resource fast --output json")]
pub(crate) struct VfsCommand {
    #[command(flatten)]
    query: VfQuery,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
}

#[derive(Debug, Default, clap::Args)]
struct VfQuery {
    #[command(flatten)]
    filter: NodeFilterArgs,
    /// List only this resource, with or without its prefix.
    #[arg(long, value_name = "NAME")]
    resource: Option<String>,
    /// Prefix of the names of SR-IOV resources. The default is the prefix in the Deployment of the
    /// operator, or openshift.io.
    #[arg(long, env, hide_env_values = true, value_name = "PREFIX")]
    resource_prefix: Option<String>,
}

/// A node state without its reported NICs, which are large.
#[derive(Deserialize)]
struct WantedState {
    #[serde(default)]
    spec: SriovNetworkNodeStateSpec,
    status: Option<StateConditions>,
}

#[derive(Deserialize)]
struct StateConditions {
    conditions: Option<Vec<StateCondition>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct StateCondition {
    r#type: String,
    message: String,
}

impl WantedState {
    fn lost_pods(&self) -> Vec<LostPod> {
        let mut conditions = self.status.iter().flat_map(|it| &it.conditions).flatten();
        let causes = conditions.find(|it| it.r#type == CAUSES);
        causes.map_or_else(Vec::new, |it| LostPod::all(&Cause::parse(&it.message)))
    }
}

impl VfsCommand {
    pub(crate) fn run(&self) -> ExitCode {
        let report = async {
            let cluster = self.cluster.connect_to_installation().await;
            let advice = "Without it, --output wide lists the pods of all namespaces";
            let cluster = cluster.map_err(|error| advise_about_namespace(error, advice))?;
            misplaced::warn(&cluster).await;
            Box::pin(self.query.read(&cluster, self.report.output)).await
        };
        self.report.run(report, |report| report.not_read.is_empty())
    }
}

impl VfQuery {
    async fn read(&self, cluster: &ConnectedCluster, format: ReportFormat) -> Result<VfReport> {
        let mut reader = FactReader::new(cluster);
        let filter = &self.filter;
        let prefix = format!("{}/", self.prefix(&reader).await);
        let mut nodes = BTreeMap::new();
        let mut wanted = BTreeMap::new();
        let mut pods = Vec::new();
        let mut defined = Vec::new();
        let mut lost = BTreeSet::new();
        let all_nodes = filter.nodes();
        let states = filter.narrow(
            cluster.collection::<SriovNetworkNodeState>(),
            "metadata.name",
        );
        // The PFs come from the node states, once the pods are known. The default text shows none.
        let shows_pfs = format != ReportFormat::Text;
        if shows_pfs {
            reader = reader.and_lists(slice::from_ref(&states)).await;
        }
        let policies = cluster.collection::<SriovNetworkNodePolicy>();
        let all_pods = self.pods();
        let mention = format!("\"{prefix}");
        let has_device = |pod: &RawObject| {
            pod.text.contains(&mention) || pod.text.contains("\"resourceClaimName\"")
        };
        let (listed_nodes, listed_states, _, listed_pods) = tokio::join!(
            reader.scan(
                &all_nodes,
                |it| filter.has_name(&it.key.name),
                |it, node: NodeSummary| {
                    nodes.insert(it.key.name.to_string(), node);
                }
            ),
            reader.scan(
                &states,
                |_| true,
                |it, state: WantedState| {
                    wanted.insert(it.key.name.to_string(), wanted_vfs(&state.spec));
                    lost.extend(state.lost_pods());
                }
            ),
            reader.for_each(&policies, |policy: SriovNetworkNodePolicy| {
                defined.extend(policy.spec.map(|spec| spec.resource_name));
            }),
            reader.scan(&all_pods, has_device, |_, pod: PodFields| {
                pods.extend(report::HoldingPod::new(&pod));
            }),
        );
        listed_states.required()?;
        listed_nodes.required()?;
        filter.check_names(|node| nodes.contains_key(node))?;
        pods.retain(|pod| nodes.contains_key(&pod.node));
        for pod in &mut pods {
            pod.lost.take_if(|key| !lost.contains(key));
        }
        claims::add_claimed_vfs(&reader, &states, &prefix, &mut pods).await;
        if shows_pfs {
            pfs::add_pfs(&reader, &states, &prefix, &mut pods).await;
        }
        let tally = VfTally {
            prefix,
            defined,
            nodes,
            wanted,
            pods: listed_pods.read().map(|()| pods),
        };
        Ok(VfReport {
            has_chosen_nodes: !filter.nodes.is_empty() || filter.selector.is_some(),
            ..tally.report(self.resource.as_deref(), reader.unreadable())?
        })
    }

    fn pods(&self) -> Collection {
        let fields = match self.filter.nodes.as_slice() {
            [node] => format!("spec.nodeName={node},{HOLDING_PODS}"),
            _ => HOLDING_PODS.to_owned(),
        };
        Collection::of::<Pod>(None).with_fields(fields)
    }

    async fn prefix(&self, reader: &FactReader<'_>) -> String {
        let of_resource = self
            .resource
            .as_deref()
            .and_then(|name| name.split_once('/'));
        let given = of_resource
            .map(|(prefix, _)| prefix)
            .or(self.resource_prefix.as_deref());
        if let Some(prefix) = given.filter(|prefix| !prefix.is_empty()) {
            return prefix.to_owned();
        }
        match operator_settings::resolve(reader.cluster, &GivenSettings(Vec::new()), &[]).await {
            Ok(settings) => settings.components.resource_prefix,
            Err(error) => {
                reader.record(format!(
                    "the prefix of the resources, which --resource-prefix sets. Assuming \
                     {DEFAULT_RESOURCE_PREFIX}: {error:#}"
                ));
                DEFAULT_RESOURCE_PREFIX.to_owned()
            }
        }
    }
}
