//! The drains and reboots that a new image of the config daemon causes.

use std::collections::BTreeMap;

use super::{cluster::DiffCluster, report::DiffReport};
use crate::{
    cli::output::join_names,
    rules::{
        node::config_daemon::{ImageChange, NodeEffect},
        render::CONFIG_DAEMON,
    },
};

pub(super) fn compare(cluster: &DiffCluster, report: &mut DiffReport) {
    let state = &cluster.state;
    let new = &state.settings.components.images.config_daemon;
    let old = live_image(cluster).filter(|old| old != new && cluster.config().is_some());
    let Some(old) = old else {
        return;
    };
    let image_change = ImageChange::new(old, new);
    let settings = state.cluster.daemon_settings();
    let mut groups: BTreeMap<(&str, String), Vec<String>> = BTreeMap::new();
    for name in state.node_state_names() {
        let is_stale = state.node_state(name).is_some_and(|it| it.view().is_stale);
        let known = state.reported(name).zip(state.node_state_spec(name));
        let Some((reported, spec)) = known.filter(|_| !is_stale) else {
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
    let remedy = if settings.disables_drain {
        "With spec.disableDrain, nothing holds or limits this"
    } else {
        "Canaries do not limit this, but `kubectl sriov rollout pause` holds it"
    };
    for ((verb, cause), nodes) in groups {
        report.losses.push(format!(
            "the new image of the config daemon {verb} {} ({cause}). {remedy}. To keep the old \
             image, set images.sriovConfigDaemon",
            join_names(&nodes, false)
        ));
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
