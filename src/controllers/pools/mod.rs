//! Pools with OVS hardware offload: on OpenShift, each MachineConfigPool that a pool names gets a
//! MachineConfig.
//!
//! ```text
//! pools, MachineConfigPools, MachineConfigs -> caches -> plan (pure) -> writer
//! ```
//!
//! There are few of these objects, and one can depend on all others. So each reconcile looks at all
//! of them.

mod writer;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use k8s_openapi::api::core::v1::ObjectReference;
use parking_lot::Mutex;
use tracing::info;

use self::writer::PoolWriter;
use super::{
    runtime::{Controller, ControllerInputs, ReconcileOutcome},
    shared::ControllerContext,
    writes::{
        calls::{POOL, ResourceRef},
        drift::{Drift, WriteCause},
    },
};
use crate::{
    api::{SriovOperatorConfig, event_reason::Reason},
    base::{finalizers::FinalizerChange, object::Cached},
    caches::Caches,
    k8s::{
        apply::{FieldManagerConflict, LiveObject, RepairReason},
        cache::Cache,
        call::{CallError as Error, Deletion},
        events::Events,
    },
    rules::{
        drain::MachinePool,
        model::platform::Infrastructure,
        render::machine_config::{
            ExistingObjects, MachineConfigPlan, Offload, machine_config_name, machine_pool_of, plan,
        },
        rollout::stored::{StoredPool, to_offload_pool},
    },
    settings::ClusterType,
};

/// The pools of the operator's namespace by name.
type StoredPools = BTreeMap<Box<str>, Arc<Cached<StoredPool>>>;

/// The controller of pools with hardware offload.
pub(crate) struct PoolController {
    config: Cache<SriovOperatorConfig>,
    pools: Cache<StoredPool>,
    openshift: Option<OpenShift>,
    writer: PoolWriter,
    events: Events,
    /// The drop-ins, by MachineConfigPool.
    drift: Drift<String, String>,
    /// The MachineConfigs that were read, by name.
    checked: Mutex<BTreeMap<Box<str>, CheckedConfig>>,
}

/// A version of a MachineConfig, with its drop-in.
#[derive(Clone)]
struct CheckedConfig {
    version: u64,
    drop_in: Option<String>,
}

/// The reason why the operator does not write a MachineConfig.
struct OffloadProblem {
    text: String,
    /// The delay before the operator tries again, even if no object changes.
    retry_in: Option<Duration>,
}

struct OpenShift {
    infrastructure: Cache<Infrastructure>,
    machine_pools: Cache<MachinePool>,
    machine_configs: Cache<LiveObject>,
}

impl OpenShift {
    fn new(caches: &Caches, inputs: &mut ControllerInputs<()>) -> Self {
        let infrastructure = inputs.watch(caches.infrastructure(), |change, queue| {
            if change.has_changed(|infrastructure| infrastructure) {
                queue.add(());
            }
        });
        let machine_pools = inputs.watch(caches.machine_pools(), |change, queue| {
            if change.before.is_some() != change.after.is_some() {
                queue.add(());
            }
        });
        let machine_configs = inputs.watch(caches.machine_configs(), |change, queue| {
            if machine_pool_of(&change.key.name).is_some() {
                queue.add(());
            }
        });
        Self {
            infrastructure,
            machine_pools,
            machine_configs,
        }
    }
}

impl Controller for PoolController {
    type Key = ();
    const NAME: &'static str = "pools";
    const DUTY: &'static str = "configure OVS hardware offload";
    const WORKERS: usize = 1;

    fn keys(&self) -> Vec<()> {
        vec![()]
    }

    async fn reconcile(&self, (): &()) -> Result<ReconcileOutcome, Error> {
        let pools: StoredPools = self.pools.read(|pools| {
            pools
                .iter()
                .map(|(key, pool)| (key.name.clone(), Arc::clone(pool)))
                .collect()
        });
        let openshift = self
            .openshift
            .as_ref()
            .filter(|openshift| !openshift.infrastructure.is_hosted());
        let mut machine_pools = None;
        let mut machine_configs = BTreeMap::new();
        if let Some(openshift) = openshift {
            machine_pools = Some(openshift.machine_pools.names());
            machine_configs = self.managed_configs(openshift).await?;
        }
        let plan = plan(&ExistingObjects {
            is_installed: self.config.installed().is_some(),
            pools: pools
                .iter()
                .map(|(name, pool)| to_offload_pool(name, pool))
                .collect(),
            machine_pools: machine_pools
                .as_ref()
                .map(|names| names.iter().map(|name| &**name).collect::<BTreeSet<_>>()),
            machine_configs: machine_configs
                .iter()
                .map(|(name, drop_in)| (&**name, drop_in.as_deref()))
                .collect(),
        });
        self.apply_plan(&pools, openshift, plan).await
    }
}

impl PoolController {
    /// Creates the controller at the beginning of a leadership.
    pub(super) fn new(context: &ControllerContext, inputs: &mut ControllerInputs<()>) -> Self {
        let caches = &context.caches;
        let pools = inputs.watch(caches.pools(), |change, queue| {
            if change.has_changed(|pool| to_offload_pool("", pool)) {
                queue.add(());
            }
        });
        let config = inputs.watch(caches.config(), |change, queue| {
            if change.has_changed(|config| config.metadata.deletion_timestamp.is_some()) {
                queue.add(());
            }
        });
        let is_openshift = context.settings.components.cluster_type == ClusterType::OpenShift;
        // A MachineConfig can exist without a pool whose change would trigger a reconcile.
        inputs.queue().add(());
        Self {
            config,
            pools,
            openshift: is_openshift.then(|| OpenShift::new(caches, inputs)),
            writer: PoolWriter::new(context.client.clone(), caches.namespace()),
            events: context.events.clone(),
            drift: Drift::new("pools", &context.metrics),
            checked: Mutex::default(),
        }
    }

    async fn apply_plan(
        &self,
        pools: &StoredPools,
        openshift: Option<&OpenShift>,
        plan: MachineConfigPlan,
    ) -> Result<ReconcileOutcome, Error> {
        for name in &plan.add_finalizer {
            self.change_finalizer(pools, name, FinalizerChange::Add)
                .await?;
        }
        let mut outcome = ReconcileOutcome::Done;
        let mut problems: BTreeMap<Box<str>, String> = BTreeMap::new();
        for (pool, machine_pool) in plan.missing {
            let text = format!(
                "there is no MachineConfigPool {machine_pool}, which spec.ovsHardwareOffloadConfig.name names"
            );
            problems.insert(pool.into(), text);
        }
        problems.extend(
            plan.ignored
                .into_iter()
                .map(|(pool, text)| (pool.into(), text)),
        );
        for offload in plan.unchanged {
            self.drift
                .record_unchanged(&offload.machine_pool, offload.drop_in);
        }
        for offload in &plan.apply {
            let machine_pool = &offload.machine_pool;
            let naming = pools
                .iter()
                .filter(|(_, pool)| pool.offload.as_deref() == Some(machine_pool.as_str()));
            match self.enable_offload(offload, openshift).await? {
                Ok(None) => {}
                Ok(Some(repair)) => {
                    let name = machine_config_name(machine_pool);
                    let note = repair.describe(format!("MachineConfig {name}"));
                    for (pool, stored) in naming {
                        let about = self.reference(pool, stored);
                        self.events.publish(&about, Reason::DriftRepaired, &note);
                    }
                }
                Err(OffloadProblem { text, retry_in }) => {
                    problems.extend(naming.map(|(pool, _)| (pool.clone(), text.clone())));
                    outcome = outcome.requeue_within(retry_in);
                }
            }
        }
        for name in &plan.delete {
            let cache = openshift.map(|openshift| &openshift.machine_configs);
            let Some((cache, live)) = cache.and_then(|cache| Some((cache, cache.get("", name)?)))
            else {
                continue;
            };
            if self.writer.delete(name, &live.uid).await? == Deletion::Finished {
                cache.record_deletion("", name, &live.uid);
            }
            if let Some(machine_pool) = machine_pool_of(name) {
                self.drift.forget(&machine_pool.to_owned());
            }
            info!(machine_config = name, "disabled hardware offload");
        }
        for name in &plan.remove_finalizer {
            self.change_finalizer(pools, name, FinalizerChange::Remove)
                .await?;
        }
        for (name, pool) in pools {
            let about = self.reference(name, pool);
            let problem = problems.get(name);
            self.events
                .publish_current(&about, Reason::OffloadBlocked, problem.as_slice());
        }
        Ok(outcome)
    }

    /// Applies the MachineConfig of a MachineConfigPool, and returns the repair if the object had
    /// drifted. The inner error says why the operator does not write the object.
    async fn enable_offload(
        &self,
        offload: &Offload,
        openshift: Option<&OpenShift>,
    ) -> Result<Result<Option<RepairReason>, OffloadProblem>, Error> {
        let Offload {
            machine_pool,
            drop_in,
        } = offload;
        let name = machine_config_name(machine_pool);
        let live = openshift.and_then(|openshift| openshift.machine_configs.get("", &name));
        if live.as_ref().is_some_and(|live| !live.is_managed) {
            return Ok(Err(OffloadProblem {
                text: format!(
                    "MachineConfig {name} exists and is not managed by this operator: delete or rename it"
                ),
                retry_in: None,
            }));
        }
        let cause = match self.drift.find_cause(machine_pool, drop_in, live.is_some()) {
            Ok(cause) => cause,
            Err(FieldManagerConflict { retry_in, .. }) => {
                return Ok(Err(OffloadProblem {
                    text: format!("another field manager keeps changing MachineConfig {name}"),
                    retry_in: Some(retry_in),
                }));
            }
        };
        let applied = self.writer.apply(offload).await;
        let applied = applied.inspect_err(|_| self.drift.record_failure())?;
        if let Some(openshift) = openshift {
            openshift.machine_configs.record_write(&applied);
        }
        self.drift
            .record_write(machine_pool, drop_in.clone(), cause, live.is_some(), None);
        info!(machine_config = name, ?cause, "enabled hardware offload");
        let repair = live.map_or(RepairReason::Deleted, |_| RepairReason::Changed(None));
        Ok(Ok((cause == WriteCause::Drifted).then_some(repair)))
    }

    /// Returns the MachineConfigs for hardware offload that the operator manages, with their
    /// drop-ins.
    async fn managed_configs(
        &self,
        openshift: &OpenShift,
    ) -> Result<BTreeMap<Box<str>, Option<String>>, Error> {
        let live: Vec<(Box<str>, u64)> = openshift.machine_configs.read(|configs| {
            let managed = configs.iter().filter(|(_, live)| live.is_managed);
            managed
                .filter(|(key, _)| machine_pool_of(&key.name).is_some())
                .map(|(key, live)| (key.name.clone(), live.version))
                .collect()
        });
        let mut managed = BTreeMap::new();
        for (name, version) in live {
            let known = self.checked.lock().get(&name).cloned();
            let drop_in = match known.filter(|known| known.version == version) {
                Some(known) => known.drop_in,
                None => self.writer.read_drop_in(&name).await?,
            };
            let checked = CheckedConfig {
                version,
                drop_in: drop_in.clone(),
            };
            self.checked.lock().insert(name.clone(), checked);
            managed.insert(name, drop_in);
        }
        let mut checked = self.checked.lock();
        checked.retain(|name, _| managed.contains_key(name));
        Ok(managed)
    }

    async fn change_finalizer(
        &self,
        pools: &StoredPools,
        name: &str,
        change: FinalizerChange,
    ) -> Result<(), Error> {
        let Some(pool) = pools.get(name) else {
            return Ok(());
        };
        if let Some(pool) = self.writer.change_finalizer(name, pool, change).await? {
            self.pools.record_written_text(&pool);
        }
        Ok(())
    }

    fn reference(&self, name: &str, pool: &Cached<StoredPool>) -> ObjectReference {
        let namespace = self.writer.namespace();
        ResourceRef::new(POOL, namespace, name, &pool.uid).for_events()
    }
}
