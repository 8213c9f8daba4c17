//! Pauses the MachineConfigPool of a node during its drain on OpenShift, and resumes the pool after the last drain.
//!
//! The operator reads the pools from the API server and not from a cache, because the pool must be paused before the first eviction.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use parking_lot::Mutex;

use super::{
    caches::{DrainCaches, OpenShiftCaches},
    writer::DrainWriter,
};
use crate::{
    cluster::label_selector::Selector,
    controllers::Error,
    drain::{
        pause::{self, PauseStep},
        protocol::{is_asking, is_busy},
    },
    k8s::call::found,
    names::check_dns_subdomain,
    stores::{Cached, MachinePool, NodeSummary},
    text::quote,
};

/// The state of a node's MachineConfigPool before a drain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PoolPause {
    /// The pool is paused, or the node needs no pause.
    Paused,
    /// The nodes of the pool are being updated. The node is reconciled when the pool changes.
    Updating(String),
    /// The pool of the node cannot be found, for this reason.
    Unknown(String),
}

/// Pauses and resumes MachineConfigPools.
pub(crate) struct MachinePools {
    caches: Arc<DrainCaches>,
    writer: Arc<DrainWriter>,
    /// Locked while a pool is read and written, so that nodes of one pool do not disturb each other.
    turn: tokio::sync::Mutex<()>,
    /// The pool of each MachineConfig, which never changes.
    pools: Mutex<HashMap<Box<str>, Box<str>>>,
}

impl MachinePools {
    pub(crate) fn new(caches: &Arc<DrainCaches>, writer: &Arc<DrainWriter>) -> Self {
        Self {
            caches: Arc::clone(caches),
            writer: Arc::clone(writer),
            turn: tokio::sync::Mutex::default(),
            pools: Mutex::default(),
        }
    }

    /// Returns the caches if the cluster has MachineConfigPools.
    fn openshift(&self) -> Option<&OpenShiftCaches> {
        let openshift = self.caches.openshift.as_ref();
        openshift.filter(|openshift| !openshift.infrastructure.is_hosted())
    }

    /// Pauses the pool of a node before its drain.
    pub(crate) async fn pause(
        &self,
        name: &str,
        node: &Cached<NodeSummary>,
    ) -> Result<PoolPause, Error> {
        let Some(openshift) = self.openshift() else {
            return Ok(PoolPause::Paused);
        };
        let pool = match self.pool_of(node).await? {
            Ok(pool) => pool,
            Err(reason) => return Ok(PoolPause::Unknown(reason)),
        };
        // Before the pool is read, so that every later change of the pool triggers a reconcile of the node.
        openshift.waiting.lock().insert(name.into());
        let _turn = self.turn.lock().await;
        let live = match self.writer.read_pool(&pool).await {
            Err(error) if error.is_not_found() || error.is_unknown_kind() => {
                return Ok(PoolPause::Unknown(error.to_string()));
            }
            live => live?,
        };
        match pause::step_before_drain(live.view()) {
            PauseStep::Go => {}
            PauseStep::Pause => self.writer.pause_pool(&pool, &live, true).await?,
            PauseStep::Wait => {
                let view = live.view();
                let name = |configuration: Option<&str>| configuration.unwrap_or("none").to_owned();
                return Ok(PoolPause::Updating(format!(
                    "the nodes of MachineConfigPool {pool} are being updated from MachineConfig {} to {}",
                    name(view.reached),
                    name(view.target),
                )));
            }
        }
        openshift.waiting.lock().remove(name);
        Ok(PoolPause::Paused)
    }

    /// Resumes each pool that the operator paused, unless the config daemon of one of its nodes has a request.
    pub(crate) async fn resume(&self) -> Result<(), Error> {
        let Some(openshift) = self.openshift() else {
            return Ok(());
        };
        let paused: Vec<Box<str>> = openshift.machine_pools.read(|pools| {
            let paused = pools
                .iter()
                .filter(|(_, pool)| pause::can_resume(pool.view(), false));
            paused.map(|(key, _)| key.name.clone()).collect()
        });
        for pool in paused {
            let _turn = self.turn.lock().await;
            let Some(live) = found(self.writer.read_pool(&pool).await)? else {
                continue;
            };
            if pause::can_resume(live.view(), self.has_requests(&live)) {
                self.writer.pause_pool(&pool, &live, false).await?;
            }
        }
        Ok(())
    }

    /// Returns whether the config daemon of a node in the pool has a request, except for nodes whose drain is held or was given up.
    /// The next drain pauses the pool again. A pool with an invalid selector stays paused.
    fn has_requests(&self, pool: &MachinePool) -> bool {
        let Ok(selector) = Selector::parse("spec.nodeSelector", pool.node_selector()) else {
            return true;
        };
        let held = self.caches.held.lock().clone();
        let postponed: BTreeSet<Box<str>> = self.caches.states.read(|states| {
            let postponed = states.iter().filter(|(key, state)| {
                let is_held = held.contains(&key.name) && !is_busy(state.current());
                is_held || state.drain_given_up().is_some()
            });
            postponed.map(|(key, _)| key.name.clone()).collect()
        });
        self.caches.nodes.read(|nodes| {
            nodes.iter().any(|(key, node)| {
                let labels = &node.labels;
                is_asking(node.wanted())
                    && !postponed.contains(&key.name)
                    && selector.matches(|label| labels.get(label))
            })
        })
    }

    /// Returns the name of the node's pool, or why it is not known.
    async fn pool_of(&self, node: &NodeSummary) -> Result<Result<Box<str>, String>, Error> {
        const ANNOTATION: &str = "machineconfiguration.openshift.io/desiredConfig";
        let Some(config) = node.machine_config() else {
            return Ok(Err(format!(
                "the Node has no annotation {ANNOTATION}, which names its MachineConfig"
            )));
        };
        if check_dns_subdomain(config).is_err() {
            return Ok(Err(format!(
                "the annotation {ANNOTATION} of the Node is {}, which is no name",
                quote(config)
            )));
        }
        if let Some(known) = self.pools.lock().get(config) {
            return Ok(Ok(known.clone()));
        }
        match self.writer.read_owner(config).await {
            Ok(Some(pool)) => {
                self.pools.lock().insert(config.into(), pool.clone());
                Ok(Ok(pool))
            }
            Ok(None) => Ok(Err(format!(
                "no MachineConfigPool owns MachineConfig {config}"
            ))),
            Err(error) if error.is_not_found() || error.is_unknown_kind() => {
                Ok(Err(error.to_string()))
            }
            Err(error) => Err(error),
        }
    }
}
