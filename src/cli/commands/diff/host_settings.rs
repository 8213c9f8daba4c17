//! The nodes that reboot because their host settings change. A version can read a pool in another
//! way than the operator that has written the specs.

use std::collections::BTreeMap;

use super::{cluster::DiffCluster, report::DiffReport};
use crate::{
    cli::{output::join_names, preview::operator::cluster_preview::ClusterPreview},
    rules::model::host_settings::{HostSettings, OVS_CONFIG},
};

pub(super) fn compare(cluster: &DiffCluster, preview: &ClusterPreview, report: &mut DiffReport) {
    let mut nodes: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (name, node) in &preview.nodes {
        let Some((planned, state)) = node.outcome.future().zip(cluster.state.node_state(name))
        else {
            continue;
        };
        let wanted = HostSettings::of_spec(&planned.plan.spec).versions();
        // The versions ignore the default, which a spec of upstream gets with its next change.
        let gets_default = state.written.has_switchdev
            && state.written.host.ovs_config().is_none()
            && planned.plan.spec.ovs_config().is_some()
            && node.repaired.is_none();
        for (new, old) in wanted.zip(state.written.host.versions()) {
            if new != old || new.0 == OVS_CONFIG && gets_default {
                nodes.entry(new.0).or_default().push(name.clone());
            }
        }
    }
    for (setting, nodes) in nodes {
        let nodes = join_names(&nodes, false);
        report.losses.push(format!(
            "spec.system.{setting} changes, which can reboot {nodes}. If you do not want this, \
            correct the pools"
        ));
    }
}
