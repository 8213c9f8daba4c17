//! The arguments of `rollout status`, and the nodes that they name.

use anyhow::{Context as _, Result, bail};
use k8s_openapi::api::core::v1::Node;
use kube::ResourceExt as _;

use crate::{
    api::{SriovNetworkNodePolicy, SriovNetworkNodeState, SriovNetworkPoolConfig},
    base::time,
    cli::{
        input::cluster::{FactReader, listed_state::ListedNodeState, node::read_nodes},
        reports::rollout::{RolloutReport, chosen_nodes::NodeSources},
    },
    k8s::collection::Collection,
    rules::model::{NodeSummary, pool::Pool},
    settings::dns_subdomain,
};

/// An object to wait for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// The operator and its DaemonSets, which are also a part of the rollout of each policy.
    Config,
    Policy(String),
    Node(String),
    Pool(String),
}

impl Target {
    /// Parses the name of a policy, or an object as the report prints it.
    pub(super) fn parse(text: &str) -> Result<Self> {
        let (kind, name) = text.split_once('/').unwrap_or(("policy", text));
        let name = dns_subdomain(name).map_err(anyhow::Error::msg)?;
        Ok(match kind {
            "policy" => Self::Policy(name),
            "node" => Self::Node(name),
            "pool" => Self::Pool(name),
            "config" if name == "default" => Self::Config,
            _ => bail!("must be NAME, policy/NAME, node/NAME, pool/NAME or config/default"),
        })
    }

    pub(super) fn policy(&self) -> Option<&str> {
        match self {
            Self::Policy(name) => Some(name),
            _ => None,
        }
    }

    pub(super) fn has_nodes(&self) -> bool {
        matches!(self, Self::Node(_) | Self::Pool(_))
    }

    /// Adds the unfinished nodes that this target names.
    pub(super) async fn add_nodes(
        &self,
        report: &mut RolloutReport,
        reader: &FactReader<'_>,
        policies: &[SriovNetworkNodePolicy],
        pools: &[SriovNetworkPoolConfig],
    ) -> Result<()> {
        let states = reader.cluster.collection::<SriovNetworkNodeState>();
        let sources = &NodeSources::new(policies, pools);
        match self {
            Self::Config | Self::Policy(_) => {}
            Self::Node(name) => {
                let all = Collection::of::<Node>(None);
                let node = reader.get::<NodeSummary>(&all, name).await.required()?;
                let node = node.with_context(|| format!("there is no Node {name}"))?;
                let state = reader
                    .get::<ListedNodeState>(&states, name)
                    .await
                    .required()?;
                report.add_named_node((name, &node), state.as_ref(), sources, time::now());
            }
            Self::Pool(name) => {
                let namespace = &reader.cluster.namespace;
                let stored = pools
                    .iter()
                    .find(|it| it.name_any() == *name)
                    .with_context(|| {
                        format!(
                            "there is no SriovNetworkPoolConfig {name} in namespace {namespace}"
                        )
                    })?;
                let pool = Pool::new(name, &stored.spec).with_context(|| {
                    format!("the pool {name} has OVS hardware offload, and selects no nodes")
                })?;
                if let Some(problem) = pool.selector_problem() {
                    bail!("the nodes of the pool {name} are unknown, because {problem}");
                }
                let mut nodes = read_nodes(reader).await?;
                nodes.retain(|_, node| pool.is_match(|key| node.labels.get(key)));
                let add = |_: &_, state: ListedNodeState| {
                    // A pool can also select nodes that run no config daemon.
                    let has_left = state.summary.iter().any(|it| it.view().is_stale);
                    if let Some(node) = nodes.get(state.name()).filter(|_| !has_left) {
                        let node = (state.name(), node);
                        report.add_chosen_node(node, Some(&state), sources, time::now());
                    }
                };
                reader.scan(&states, |_| true, add).await.required()?;
                // A malformed node can be the one that has failed.
                if let Some(reason) = reader.unreadable().pop() {
                    bail!(reason);
                }
            }
        }
        Ok(())
    }
}
