//! The status of the MachineConfigPools of OpenShift, which drains and hardware offload use.

use kube::{ResourceExt, api::DynamicObject};
use serde::Serialize;
use serde_json::Value;

use super::gather::StatusObjects;
use crate::{
    api::annotations::STATE,
    cli::input::cluster::Readable,
    rules::{drain::pause::PAUSED, render::machine_config::machine_config_name},
};

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MachinePoolStatus {
    pub(super) name: String,
    pub(super) paused: bool,
    /// The operator has paused the pool for a drain.
    pub(super) paused_for_drain: bool,
    /// A MachineConfig configures OVS hardware offload for the pool.
    pub(super) hardware_offload: Readable<bool>,
}

/// Returns the pools, or `None` if the API server does not know the kind.
pub(crate) fn all(gathered: &StatusObjects) -> Option<Readable<Vec<MachinePoolStatus>>> {
    let status = |pool: &DynamicObject| {
        let name = pool.name_any();
        let offload = machine_config_name(&name);
        let configs = gathered.machine_configs.as_ref();
        MachinePoolStatus {
            paused: pool.data["spec"]["paused"] == Value::Bool(true),
            paused_for_drain: pool.annotations().get(STATE).is_some_and(|it| it == PAUSED),
            hardware_offload: configs.map(|all| all.iter().any(|it| it.name_any() == offload)),
            name,
        }
    };
    let pools = gathered.machine_pools.as_ref();
    (!pools.is_unknown_kind()).then(|| pools.map(|pools| pools.iter().map(status).collect()))
}
