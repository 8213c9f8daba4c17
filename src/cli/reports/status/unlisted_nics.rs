//! Finds the NICs that have VFs of a policy, but have left the list of supported NICs. They work
//! until their config daemon restarts, which can be weeks later.

use k8s_openapi::api::apps::v1::DaemonSet;
use kube::ResourceExt;

use super::gather::StatusObjects;
use crate::{
    cli::input::cluster::listed_state::ListedNodeState,
    rules::{
        model::{nic_selector::Nic, supported_nics::CONFIG_MAP},
        node::config_daemon::unlisted_models,
        render::CONFIG_DAEMON,
    },
    settings::DevMode,
};

const REMEDY: &str = "before a config daemon restarts, add the NIC to the chart value \
    supportedExtraNICs, or with OLM to that ConfigMap";

/// Returns a warning for each such model, with its remedy.
pub(super) fn warnings(gathered: &StatusObjects) -> Vec<(String, String)> {
    // The condition `Degraded` names a missing list.
    let Some(Some(list)) = gathered.supported_nics.read() else {
        return Vec::new();
    };
    if gathered
        .daemon_sets
        .read()
        .is_none_or(|it| has_dev_mode(it))
    {
        return Vec::new();
    }
    let states = gathered.node_states.read().into_iter().flatten();
    unlisted_models(&list.ids, states.flat_map(nics_with_vfs))
        .into_iter()
        .map(|(model, nics)| {
            let what = format!(
                "the ConfigMap {CONFIG_MAP} lacks the NIC {model}, so after the next start of the \
                 config daemon, pods get no VFs from {}",
                nics.join(", ")
            );
            (what, REMEDY.to_owned())
        })
        .collect()
}

fn nics_with_vfs(state: &ListedNodeState) -> impl Iterator<Item = (&str, &Nic)> {
    let nics = state.nics().filter(|(wanted, _)| wanted.num_vfs > Some(0));
    nics.filter_map(|(_, reported)| Some((state.name(), reported?)))
}

/// Returns true if the next config daemon reports all NICs.
fn has_dev_mode(daemon_sets: &[DaemonSet]) -> bool {
    let daemon = daemon_sets.iter().find(|it| it.name_any() == CONFIG_DAEMON);
    let pod = daemon.and_then(|it| it.spec.as_ref()?.template.spec.as_ref());
    let containers = pod.into_iter().flat_map(|pod| &pod.containers);
    let mut variables = containers.flat_map(|it| it.env.iter().flatten());
    variables.any(|it| it.name == "DEV_MODE" && it.value.as_deref() == Some(DevMode::ENABLED))
}
