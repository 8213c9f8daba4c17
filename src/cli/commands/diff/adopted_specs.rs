//! The nodes whose NICs change in a migration, and the objects that the operator cannot apply. The
//! upstream operator applies no policy while two pools select a node, so edits can be pending.

use std::collections::BTreeMap;

use super::{cluster::DiffCluster, report::DiffReport};
use crate::{
    api::SriovNetworkNodeStateSpec,
    cli::{output::join_names, preview::operator::cluster_preview::ClusterPreview},
    rules::node_state::hash_spec,
};

pub(super) fn compare(cluster: &DiffCluster, preview: &ClusterPreview, report: &mut DiffReport) {
    let of_nics = |spec: &SriovNetworkNodeStateSpec| {
        hash_spec(&SriovNetworkNodeStateSpec {
            system: None,
            ..spec.clone()
        })
    };
    let mut changed = Vec::new();
    let mut problems: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (name, node) in &preview.nodes {
        let state = cluster.state.node_state(name);
        let is_adopted =
            state.is_some_and(|it| it.written.has_settings() && !it.origin.has_known_versions());
        let stored = cluster.state.node_state_spec(name).filter(|_| is_adopted);
        let Some((planned, stored)) = node.outcome.future().zip(stored) else {
            continue;
        };
        if of_nics(&planned.plan.spec) != of_nics(stored) {
            changed.push(name.clone());
        }
        for problem in &planned.problems {
            problems.entry(problem).or_default().push(name.clone());
        }
    }
    if !changed.is_empty() {
        report.losses.push(format!(
            "the policies differ from the specs of {}, which can drain or reboot these nodes. \
             `kubectl sriov plan` shows the changes",
            join_names(&changed, false)
        ));
    }
    for (problem, nodes) in problems {
        let nodes = join_names(&nodes, false);
        report.warnings.push(format!("{nodes}: {problem}"));
    }
}
