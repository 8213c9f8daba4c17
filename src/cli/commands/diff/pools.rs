//! The MachineConfigs for OVS hardware offload, and the finalizers of the pools that need them.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use kube::api::{DynamicObject, PartialObjectMeta};
use serde_json::{Value, json};

use super::{cluster::DiffCluster, report::DiffReport};
use crate::{
    api::{POOL_FINALIZER, SriovNetworkPoolConfig},
    base::{finalizers::FinalizerChange, object::ObjectTexts as _},
    cli::input::cluster::FactReader,
    k8s::{
        apply::{AdoptedFields, Kind, Preview, is_managed},
        collection::Collection,
    },
    rules::{
        render::machine_config::{
            ExistingObjects, live_drop_in, machine_config, machine_config_name, machine_pool_of,
            plan,
        },
        rollout::stored::{StoredPool, to_offload_pool},
        validate::ResourceKind,
    },
    settings::ClusterType,
};

/// Compares the MachineConfigs with the pools.
pub(super) async fn compare(cluster: &DiffCluster, report: &mut DiffReport) -> Result<()> {
    let mut pools: BTreeMap<String, (StoredPool, &Value)> = BTreeMap::new();
    for object in cluster.state.all(ResourceKind::PoolConfig) {
        // The operator ignores the pools of other namespaces, which can contain anything.
        if object["metadata"]["namespace"] != cluster.connected.namespace {
            continue;
        }
        let name = object.name();
        let pool: SriovNetworkPoolConfig = serde_json::from_value(object.clone())
            .with_context(|| format!("failed to decode SriovNetworkPoolConfig {name}"))?;
        pools.insert(name.to_owned(), (pool.into(), object));
    }
    let is_openshift = cluster.state.settings.components.cluster_type == ClusterType::OpenShift;
    let has_machines = is_openshift && !cluster.platform.is_hosted;
    let mut machine_pools = Vec::new();
    let mut live = BTreeMap::new();
    if has_machines {
        let reader = FactReader::new(&cluster.connected);
        machine_pools = list_names(&reader, &Kind::MACHINE_CONFIG_POOL).await?;
        live = machine_configs(&reader).await?;
    }
    let managed: Vec<(&str, Option<String>)> = live
        .iter()
        .filter(|(_, live)| is_managed(&live.metadata))
        .map(|(name, live)| (name.as_str(), live_drop_in(&json!(live))))
        .collect();
    let plan = plan(&ExistingObjects {
        is_installed: cluster.config().is_some(),
        pools: pools
            .iter()
            .map(|(name, (pool, _))| to_offload_pool(name, pool))
            .collect(),
        machine_pools: has_machines.then(|| machine_pools.iter().map(String::as_str).collect()),
        machine_configs: managed
            .iter()
            .map(|(name, drop_in)| (*name, drop_in.as_deref()))
            .collect(),
    });
    for (pool, machine_pool) in &plan.missing {
        let warning =
            format!("SriovNetworkPoolConfig {pool}: there is no MachineConfigPool {machine_pool}");
        report.warnings.push(warning);
    }
    for (pool, reason) in &plan.ignored {
        report
            .warnings
            .push(format!("SriovNetworkPoolConfig {pool}: {reason}"));
    }
    for offload in &plan.apply {
        let name = machine_config_name(&offload.machine_pool);
        let live = live.get(&name);
        if live.is_some_and(|live| !is_managed(&live.metadata)) {
            let warning = format!("MachineConfig {name} is managed by others, and stays as it is");
            report.warnings.push(warning);
            continue;
        }
        report.add(Preview::of_apply(
            live,
            &machine_config(offload),
            AdoptedFields::None,
        ));
    }
    for name in &plan.delete {
        let live = live.get(name);
        report.add(Preview {
            before: live.and_then(|live| serde_json::to_value(live).ok()),
            after: None,
        });
    }
    for (names, change) in [
        (&plan.add_finalizer, FinalizerChange::Add),
        (&plan.remove_finalizer, FinalizerChange::Remove),
    ] {
        for (_, object) in names.iter().filter_map(|name| pools.get(name)) {
            report.add(Preview::of_finalizer(object, change, POOL_FINALIZER));
        }
    }
    Ok(())
}

/// Reads only the MachineConfigs for hardware offload, because the others are large.
async fn machine_configs(reader: &FactReader<'_>) -> Result<BTreeMap<String, DynamicObject>> {
    let all = Collection::new(Kind::MACHINE_CONFIG.path(""));
    let names = list_names(reader, &Kind::MACHINE_CONFIG).await?.into_iter();
    let mut live = BTreeMap::new();
    for name in names.filter(|name| machine_pool_of(name).is_some()) {
        if let Some(config) = reader.get(&all, &name).await.required()? {
            live.insert(name, config);
        }
    }
    Ok(live)
}

/// Returns the names of all objects of a cluster-scoped kind.
async fn list_names(reader: &FactReader<'_>, kind: &Kind) -> Result<Vec<String>> {
    let all = Collection::new(kind.path("")).metadata_only();
    let all: Vec<PartialObjectMeta> = reader.list(&all).await.required()?;
    Ok(all
        .into_iter()
        .filter_map(|object| object.metadata.name)
        .collect())
}
