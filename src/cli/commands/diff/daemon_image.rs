//! The drains and reboots that a new image of the config daemon causes, or the default of
//! `ovsConfig` under the same image.

use std::collections::BTreeMap;

use super::{cluster::DiffCluster, report::DiffReport};
use crate::{
    cli::{output::join_names, preview::operator::cluster_preview::ClusterPreview},
    rules::{
        node::config_daemon::{ImageChange, NodeEffect},
        render::CONFIG_DAEMON,
    },
};

pub(super) fn compare(cluster: &DiffCluster, preview: &ClusterPreview, report: &mut DiffReport) {
    let state = &cluster.state;
    let new = &state.settings.components.images.config_daemon;
    let old = live_image(cluster).filter(|_| cluster.config().is_some());
    let Some(old) = old else {
        return;
    };
    let of_image = (old != new).then(|| ImageChange::new(old, new));
    let settings = state.cluster.daemon_settings();
    let mut groups: BTreeMap<(&str, String), Vec<String>> = BTreeMap::new();
    for name in state.node_state_names() {
        let summary = state.node_state(name).filter(|it| !it.view().is_stale);
        let (Some(_), Some(reported), Some(spec)) =
            (summary, state.reported(name), state.node_state_spec(name))
        else {
            continue;
        };
        let gets_default = preview
            .nodes
            .get(name)
            .is_some_and(|it| it.repaired.is_some());
        let of_default = gets_default.then(|| ImageChange::for_ovs_config(new));
        let Some(image_change) = of_image.max(of_default) else {
            continue;
        };
        // The changes of a node that is not in sync have another cause.
        let mut reported = reported.clone().without_unbound_vfs();
        if !reported.is_synced {
            reported.pfs.retain(|pf| pf.is_virtual);
            reported.rdma_mode = None;
            reported.is_synced = true;
        }
        if let Some(change) = image_change.effect_on(&reported, spec, settings) {
            let verb = match (change.effect, change.is_certain) {
                (NodeEffect::Restart, true) => "reboots",
                (NodeEffect::Restart, false) => "may reboot",
                (_, true) => "drains",
                (_, false) => "may drain",
            };
            groups
                .entry((verb, change.text))
                .or_default()
                .push(name.to_owned());
        }
    }
    let remedy = match state.cluster.drainer().cause_without_limits() {
        Some(cause) => format!("The operator cannot hold or limit this, because {cause}"),
        None => "Canaries do not limit this, but `kubectl sriov rollout pause` holds it".to_owned(),
    };
    let (subject, alternative) = if old == new {
        ("the default of ovsConfig", "")
    } else {
        (
            "the new image of the config daemon",
            ". To keep the old image, set images.sriovConfigDaemon",
        )
    };
    for ((verb, cause), nodes) in groups {
        let nodes = join_names(&nodes, false);
        let loss = format!("{subject} {verb} {nodes} ({cause}). {remedy}{alternative}");
        report.losses.push(loss);
    }
}

fn live_image(cluster: &DiffCluster) -> Option<&str> {
    let pod = cluster
        .daemon
        .as_ref()?
        .spec
        .as_ref()?
        .template
        .spec
        .as_ref()?;
    let daemon = pod.containers.iter().find(|it| it.name == CONFIG_DAEMON)?;
    daemon.image.as_deref()
}
