//! OVS hardware offload on OpenShift: computes the MachineConfig for each MachineConfigPool that a
//! `SriovNetworkPoolConfig` names.
//!
//! The plan depends only on the existing objects. The operator deletes a MachineConfig if no pool
//! names its MachineConfigPool.

mod drop_in;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::{
    api::{
        MANAGED_BY, MANAGED_BY_LABEL,
        labels::MACHINE_CONFIG_ROLE_LABEL as ROLE,
        pool_config::{CONTROL_PLANE_POOL, OtherConfig},
    },
    rules::model::other_config,
};

/// The parts of a `SriovNetworkPoolConfig` that matter for hardware offload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffloadPool<'a> {
    pub name: &'a str,
    /// The MachineConfigPool that the pool names.
    pub(crate) offload: Option<&'a str>,
    /// `otherConfig`, unless it has its default.
    pub(crate) custom: Option<&'a OtherConfig>,
    /// The pool is being deleted.
    pub(crate) is_terminating: bool,
    /// The pool has the finalizer of the operator.
    pub(crate) has_finalizer: bool,
}

/// The existing objects.
#[derive(Clone, Debug, Default)]
pub(crate) struct ExistingObjects<'a> {
    /// The config exists and is not being deleted.
    pub(crate) is_installed: bool,
    /// The pools in the namespace of the operator.
    pub pools: Vec<OffloadPool<'a>>,
    /// The MachineConfigPools. `None` on Kubernetes and with a hosted control plane, where the
    /// operator creates no MachineConfigs.
    pub(crate) machine_pools: Option<BTreeSet<&'a str>>,
    /// The MachineConfigs that the operator manages, by name, each with its [`live_drop_in`].
    pub(crate) machine_configs: BTreeMap<&'a str, Option<&'a str>>,
}

/// The desired MachineConfig of a MachineConfigPool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Offload {
    pub(crate) machine_pool: String,
    pub(crate) drop_in: String,
}

/// The changes, in this order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MachineConfigPlan {
    /// Pools to which the operator adds the finalizer.
    pub(crate) add_finalizer: Vec<String>,
    pub apply: Vec<Offload>,
    pub(crate) unchanged: Vec<Offload>,
    /// Names of the MachineConfigs that the operator deletes.
    pub delete: Vec<String>,
    /// Pools from which the operator removes the finalizer after all other changes.
    pub(crate) remove_finalizer: Vec<String>,
    /// Pools whose MachineConfigPool does not exist, with the name of the MachineConfigPool.
    pub missing: Vec<(String, String)>,
    /// Pools whose `otherConfig` has no effect, with the reason.
    pub(crate) ignored: Vec<(String, String)>,
}

/// Computes the changes.
pub(crate) fn plan(view: &ExistingObjects<'_>) -> MachineConfigPlan {
    let mut plan = MachineConfigPlan::default();
    let mut wanted: BTreeMap<&str, &OffloadPool<'_>> = BTreeMap::new();
    for pool in &view.pools {
        let offload = if pool.is_terminating {
            None
        } else {
            pool.offload
        };
        match (offload, pool.has_finalizer) {
            // Without an installed operator, nothing would remove the finalizer.
            (Some(_), false) if view.is_installed => plan.add_finalizer.push(pool.name.to_owned()),
            (None, true) => plan.remove_finalizer.push(pool.name.to_owned()),
            _ => {}
        }
        let Some(machine_pool) = offload.filter(|machine_pool| *machine_pool != CONTROL_PLANE_POOL)
        else {
            continue;
        };
        if let Some(existing) = &view.machine_pools
            && !existing.contains(machine_pool)
        {
            plan.missing
                .push((pool.name.to_owned(), machine_pool.to_owned()));
        }
        let first = wanted.entry(machine_pool).or_insert(pool);
        if first.custom != pool.custom {
            let reason = format!(
                "{} has no effect, because pool {} names the same MachineConfigPool",
                other_config::FIELD,
                first.name
            );
            plan.ignored.push((pool.name.to_owned(), reason));
        }
    }
    let Some(machine_pools) = &view.machine_pools else {
        return plan;
    };
    for (machine_pool, pool) in &wanted {
        if let Some(error) = pool.custom.and_then(|it| other_config::errors(it).next()) {
            let reason = format!("the MachineConfig does not change: {error}");
            plan.ignored.push((pool.name.to_owned(), reason));
            continue;
        }
        let name = machine_config_name(machine_pool);
        let live = view.machine_configs.get(name.as_str()).copied().flatten();
        let offload = Offload {
            machine_pool: (*machine_pool).to_owned(),
            drop_in: drop_in::wanted(pool.custom, live),
        };
        if live == Some(offload.drop_in.as_str()) {
            plan.unchanged.push(offload);
        } else if machine_pools.contains(machine_pool) {
            plan.apply.push(offload);
        }
    }
    let names: BTreeSet<String> = wanted
        .keys()
        .map(|machine_pool| machine_config_name(machine_pool))
        .collect();
    let unwanted = view
        .machine_configs
        .keys()
        .filter(|name| !names.contains(**name));
    plan.delete = unwanted.map(|name| (*name).to_owned()).collect();
    plan
}

/// Returns the name of the MachineConfig for a MachineConfigPool.
pub(crate) fn machine_config_name(machine_pool: &str) -> String {
    format!("00-{machine_pool}-ovs-hw-offload")
}

/// Returns the MachineConfigPool of a MachineConfig, or `None` if the operator does not use this
/// name.
pub(crate) fn machine_pool_of(machine_config: &str) -> Option<&str> {
    machine_config
        .strip_prefix("00-")?
        .strip_suffix("-ovs-hw-offload")
        .filter(|machine_pool| !machine_pool.is_empty())
}

/// Returns the MachineConfig that enables hardware offload for a MachineConfigPool.
pub(crate) fn machine_config(offload: &Offload) -> Value {
    let machine_pool = &offload.machine_pool;
    json!({
        "apiVersion": "machineconfiguration.openshift.io/v1",
        "kind": "MachineConfig",
        "metadata": {
            "name": machine_config_name(machine_pool),
            "labels": { MANAGED_BY_LABEL: MANAGED_BY, ROLE: machine_pool },
        },
        "spec": { "config": config(&offload.drop_in) },
    })
}

/// Returns the drop-in of a live MachineConfig that is otherwise like a [`machine_config`]. Other
/// labels and fields may differ, so that the operator does not change a MachineConfig of the
/// upstream operator.
pub(crate) fn live_drop_in(live: &Value) -> Option<String> {
    let machine_pool = machine_pool_of(live["metadata"]["name"].as_str()?)?;
    let ignition = &live["spec"]["config"];
    let text = ignition["systemd"]["units"][0]["dropins"][0]["contents"].as_str()?;
    let has_role = live["metadata"]["labels"][ROLE] == machine_pool;
    (has_role && *ignition == config(text)).then(|| text.to_owned())
}

/// Returns the Ignition config, with the same empty parts as that of the upstream operator.
fn config(drop_in: &str) -> Value {
    json!({
        "ignition": {
            "config": { "replace": { "verification": {} } },
            "proxy": {},
            "security": { "tls": {} },
            "timeouts": {},
            "version": "3.2.0",
        },
        "passwd": {},
        "storage": {},
        "systemd": { "units": [{
            "name": "ovs-vswitchd.service",
            "dropins": [{ "name": "10-hw-offload.conf", "contents": drop_in }],
        }] },
    })
}

#[cfg(test)]
mod tests;
