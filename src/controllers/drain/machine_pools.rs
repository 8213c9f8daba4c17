//! Pauses the MachineConfigPool of a node during its drain on OpenShift, and resumes the pool after
//! the last drain.
//!
//! The operator reads the pools from the API server and not from a cache, because the pool must be
//! paused before the first eviction.

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;

use super::{
    caches::{DrainCaches, OpenShiftCaches},
    writer::DrainWriter,
};
use crate::{
    base::{names::check_dns_subdomain, object::Cached, text::quote},
    controllers::NodeDelays,
    k8s::call::{CallError as Error, found},
    rules::{
        drain::{
            MachinePool,
            pause::{self, PauseStep, PoolPause},
            protocol::{DrainStep, find_next_step, has_drain_request, is_draining_or_drained},
        },
        model::{NodeSummary, label_selector::ParsedLabelSelector},
        rollout::progress::tracker::RolloutTracker,
    },
};

/// Pauses and resumes MachineConfigPools.
pub(crate) struct MachinePools {
    caches: Arc<DrainCaches>,
    writer: Arc<DrainWriter>,
    delays: NodeDelays,
    /// Locked while a pool is read and written, so that nodes of one pool do not disturb each
    /// other.
    turn: tokio::sync::Mutex<()>,
    /// The pool of each MachineConfig, which never changes.
    pools: Mutex<HashMap<Box<str>, Box<str>>>,
    /// The time at which this leader has first seen that its pause holds the update of a pool.
    held_since: Mutex<HashMap<Box<str>, Instant>>,
}

impl MachinePools {
    pub(crate) fn new(
        caches: &Arc<DrainCaches>,
        writer: &Arc<DrainWriter>,
        delays: &NodeDelays,
    ) -> Self {
        Self {
            caches: Arc::clone(caches),
            writer: Arc::clone(writer),
            delays: delays.clone(),
            turn: tokio::sync::Mutex::default(),
            pools: Mutex::default(),
            held_since: Mutex::default(),
        }
    }

    /// Returns the caches if the cluster has MachineConfigPools.
    fn openshift(&self) -> Option<&OpenShiftCaches> {
        self.caches
            .openshift
            .as_ref()
            .filter(|openshift| !openshift.infrastructure.is_hosted())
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
        // Add the node before the pool is read, so that every later change of the pool triggers a
        // reconcile of the node.
        openshift.waiting.lock().insert(name.into());
        let _turn = self.turn.lock().await;
        let live = match self.writer.read_pool(&pool).await {
            Err(error) if error.is_not_found() || error.is_unknown_kind() => {
                return Ok(PoolPause::Unknown(error.to_string()));
            }
            live => live?,
        };
        // A kubelet can name the MachineConfig of any pool in the annotation of its Node.
        if selector_of(&live).is_some_and(|selector| !is_selected(&selector, node)) {
            return Ok(PoolPause::Unknown(format!(
                "MachineConfigPool {pool} owns the MachineConfig of the node, but does not select the node"
            )));
        }
        match pause::step_before_drain(live.view()) {
            PauseStep::Go => {}
            PauseStep::Pause => self.writer.pause_pool(&pool, &live, true).await?,
            // The update does not end while a node of the pool is cordoned, so a wait after the
            // cordon would be a deadlock.
            PauseStep::Wait if node.is_cordoned_by_operator() => {}
            PauseStep::Wait => return Ok(describe_update(&pool, &live)),
        }
        openshift.waiting.lock().remove(name);
        Ok(PoolPause::Paused)
    }

    /// Returns the wait for the update of a node's pool. A change of a pool triggers a reconcile of
    /// the node.
    pub(super) async fn find_update(
        &self,
        name: &str,
        node: &NodeSummary,
    ) -> Result<Option<PoolPause>, Error> {
        let Some(openshift) = self.openshift() else {
            return Ok(None);
        };
        let Ok(pool) = self.pool_of(node).await? else {
            return Ok(None);
        };
        openshift.waiting.lock().insert(name.into());
        let live = openshift.machine_pools.get("", &pool);
        let live = live.filter(|it| pause::step_before_drain(it.view()) == PauseStep::Wait);
        Ok(live.map(|it| describe_update(&pool, &it)))
    }

    /// Resumes each pool that the operator paused, unless the config daemon of one of its nodes has
    /// a request.
    pub(crate) async fn resume(&self) -> Result<(), Error> {
        let Some(openshift) = self.openshift() else {
            return Ok(());
        };
        let is_paused = |pool: &MachinePool| pause::can_resume(pool.view(), false);
        for pool in openshift.machine_pools.find_names(is_paused) {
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

    /// Describes the updates that the pauses of the operator have held for `limit`, and returns the
    /// delay until the next one reaches that age.
    pub(super) fn find_held_updates(&self, limit: Duration) -> (Option<String>, Option<Duration>) {
        let Some(openshift) = self.openshift() else {
            return (None, None);
        };
        let pools = &openshift.machine_pools;
        let names = pools.find_names(|pool| pause::holds_update(pool.view()));
        let ages: Vec<(Box<str>, Duration)> = {
            let mut held_since = self.held_since.lock();
            held_since.retain(|name, _| names.contains(name));
            let mut age = |name: &str| {
                let since = held_since.entry(name.into()).or_insert_with(Instant::now);
                since.elapsed()
            };
            names.iter().map(|it| (it.clone(), age(it))).collect()
        };
        let describe = |(name, _): &(Box<str>, Duration)| {
            let nodes = self.find_requests(pools.get("", name)?.as_ref())?;
            pause::describe_held_update(name, &nodes)
        };
        let overdue = ages.iter().filter(|(_, age)| *age >= limit);
        let texts: Vec<String> = overdue.filter_map(describe).collect();
        let left = ages.iter().map(|(_, age)| limit.saturating_sub(*age));
        let next = left.filter(|it| !it.is_zero()).min();
        ((!texts.is_empty()).then(|| texts.join("; ")), next)
    }

    /// A pool with an invalid selector stays paused.
    fn has_requests(&self, pool: &MachinePool) -> bool {
        self.find_requests(pool).is_none_or(|it| !it.is_empty())
    }

    /// Returns the nodes of the pool that drain, followed by those that wait only for other nodes.
    /// A later drain pauses the pool again. Returns `None` if the selector is invalid.
    fn find_requests(&self, pool: &MachinePool) -> Option<Vec<Box<str>>> {
        let selector = selector_of(pool)?;
        let asking: HashMap<Box<str>, _> = self.caches.nodes.read(|nodes| {
            let asking = nodes.iter().filter(|(_, node)| {
                has_drain_request(node.drain_request()) && is_selected(&selector, node)
            });
            asking
                .map(|(key, node)| (key.name.clone(), Arc::clone(node)))
                .collect()
        });
        let mut postponed = self.caches.held.lock().clone();
        postponed.extend(self.delays.read(RolloutTracker::blocked_drains).into_keys());
        let mut found: Vec<(bool, Box<str>)> = self.caches.states.read(|states| {
            let states = states.iter().filter(|(_, state)| !state.view().is_stale);
            let requests = states.filter(|(key, state)| {
                asking.get(&key.name).is_some_and(|node| {
                    let is_next = matches!(
                        find_next_step(node.view(), Some(state.view())),
                        DrainStep::Begin(_)
                    );
                    let is_postponed =
                        postponed.contains(&key.name) || state.drain_given_up().is_some();
                    is_draining_or_drained(state.drain_progress()) || is_next && !is_postponed
                })
            });
            requests
                .map(|(key, it)| {
                    (
                        !is_draining_or_drained(it.drain_progress()),
                        key.name.clone(),
                    )
                })
                .collect()
        });
        found.sort();
        Some(found.into_iter().map(|(_, name)| name).collect())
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
                "the annotation {ANNOTATION} of the Node is {}, which is not a valid MachineConfig name",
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

/// Describes the wait for a pool whose nodes lack its configuration.
fn describe_update(name: &str, pool: &MachinePool) -> PoolPause {
    let view = pool.view();
    if view.paused {
        return PoolPause::Blocked(format!(
            "MachineConfigPool {name} is paused and has a pending update; set its spec.paused to false"
        ));
    }
    PoolPause::Updating(format!(
        "the nodes of MachineConfigPool {name} are being updated from MachineConfig {} to {}",
        view.reached.unwrap_or("none"),
        view.target.unwrap_or("none"),
    ))
}

fn selector_of(pool: &MachinePool) -> Option<ParsedLabelSelector> {
    ParsedLabelSelector::parse("spec.nodeSelector", pool.node_selector()).ok()
}

fn is_selected(selector: &ParsedLabelSelector, node: &NodeSummary) -> bool {
    selector.is_match(|label| node.labels.get(label))
}
