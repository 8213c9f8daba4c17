//! Counts the conditions of the cached objects before each scrape of the leader.
//!
//! This is no controller, so a change of an object costs nothing, and a cache that never fills does
//! not hide the other kinds.

mod kind_counts;
#[cfg(test)]
mod tests;

use tokio::sync::watch;

use self::kind_counts::{KindCounts, Scrape};
use super::{
    shared::NodeDelays,
    writes::calls::{CONFIG, NODE_STATE, POLICY, POOL},
};
use crate::{
    api::{DEFAULT_CONFIG_NAME, node_policy::DEFAULT_POLICY_NAME},
    caches::Caches,
    k8s::lease::Leadership,
    observe::metrics::{Metrics, Scraper},
    rules::{
        network::NetworkKind,
        rollout::{
            checks::{RETIRED, find_retired, problem_names},
            conditions::{ObjectHealth, ObjectProblem},
            terms::{NodePhase, WaitReason},
        },
    },
};

/// The sources of the metrics about conditions.
pub(super) struct ConditionMetrics {
    pub(super) caches: Caches,
    pub(super) delays: NodeDelays,
    pub(super) leadership: watch::Receiver<Leadership>,
    /// The leadership of the controllers that do not run beside another installation.
    pub(super) guarded: watch::Receiver<Leadership>,
}

impl ConditionMetrics {
    /// Replaces the time series. A follower has none.
    pub(super) fn export(&self, metrics: &Metrics, scraper: Scraper) {
        let scrape = Scrape { metrics, scraper };
        metrics.objects.clear();
        metrics.problems.clear();
        metrics.object_problem.clear();
        metrics.nodes.clear();
        metrics.held_nodes.clear();
        if *self.leadership.borrow() != Leadership::Leading {
            return;
        }
        self.export_config(scrape);
        if *self.guarded.borrow() != Leadership::Leading {
            return;
        }
        self.export_policies(scrape);
        self.export_pools(scrape);
        self.export_nodes(scrape);
        for kind in NetworkKind::ALL {
            self.export_networks(kind, scrape);
        }
        for reason in WaitReason::counted() {
            let count = self.delays.read(|tracker| tracker.count_held(reason));
            let count = i64::try_from(count).unwrap_or(i64::MAX);
            metrics.held_nodes.with([reason.label()]).set(count);
        }
    }

    /// Counts the config. A config that is missing or unreadable is not ready.
    fn export_config(&self, scrape: Scrape<'_>) {
        let config = self.caches.config().installed();
        let generation = config.as_ref().and_then(|it| it.metadata.generation);
        let conditions = config
            .as_ref()
            .map_or(&[][..], |config| config.conditions());
        let health = ObjectHealth::without_rollout(conditions, generation);
        // Each cluster has a config with this name, so the name reveals nothing.
        let scrape = Scrape {
            scraper: Scraper::WithToken,
            ..scrape
        };
        KindCounts::new(scrape, CONFIG.kind).add(DEFAULT_CONFIG_NAME, "", &health);
    }

    fn export_policies(&self, scrape: Scrape<'_>) {
        KindCounts::of_cache(
            scrape,
            POLICY.kind,
            &self.caches.policies(),
            |counts, key, policy| {
                if &*key.name == DEFAULT_POLICY_NAME {
                    return;
                }
                let mut health = policy.status.health();
                // A policy that asks for no VFs is never ready.
                let is_empty = policy
                    .parsed
                    .as_ref()
                    .is_ok_and(|parsed| parsed.spec().num_vfs == 0);
                if is_empty && policy.status.matched_nodes > Some(0) {
                    health
                        .problems
                        .retain(|problem| *problem != ObjectProblem::NotReady);
                }
                counts.add(&key.name, &policy.uid, &health);
            },
        );
    }

    fn export_pools(&self, scrape: Scrape<'_>) {
        KindCounts::of_cache(
            scrape,
            POOL.kind,
            &self.caches.pools(),
            |counts, key, pool| {
                // A pool with hardware offload has no conditions.
                let Some(nodes) = &pool.nodes else {
                    return;
                };
                let mut health = pool.status.health();
                // An empty pool is not ready, but no pod lacks a VF because of it.
                if pool.status.matched_nodes == Some(0) && nodes.selector_problem().is_none() {
                    health.problems.clear();
                }
                counts.add(&key.name, &pool.uid, &health);
            },
        );
    }

    fn export_networks(&self, kind: NetworkKind, scrape: Scrape<'_>) {
        KindCounts::of_cache(
            scrape,
            kind.as_str(),
            &self.caches.networks(kind),
            |counts, key, network| {
                let health =
                    ObjectHealth::without_rollout(network.conditions(), network.generation);
                counts.add(key, &network.uid, &health);
            },
        );
    }

    fn export_nodes(&self, scrape: Scrape<'_>) {
        let states = self.caches.node_states();
        let nodes = self.caches.nodes();
        if !states.health().is_filled() {
            return;
        }
        let has_nodes = nodes.health().is_filled();
        let metrics = scrape.metrics;
        let checks: Vec<_> = problem_names()
            .map(|check| (check, metrics.problems.with([NODE_STATE.kind, check])))
            .collect();
        let without_phase = metrics.nodes.with(["Unknown"]);
        let phases = NodePhase::ALL.map(|phase| (phase, metrics.nodes.with([phase.name()])));
        KindCounts::of_cache(scrape, NODE_STATE.kind, &states, |counts, key, state| {
            // The node state outlasts its Node for some time, with the last conditions.
            if has_nodes && nodes.get("", &key.name).is_none() {
                return;
            }
            let phase = state.conditions.verdict.phase;
            phases
                .iter()
                .find(|(known, _)| Some(*known) == phase)
                .map_or(&without_phase, |(_, gauge)| gauge)
                .inc();
            // The state of a node without a config daemon only waits for its deletion.
            if phase != Some(NodePhase::Unselected) {
                let health = ObjectHealth::of_node(&state.conditions.verdict, state.generation);
                counts.add(&key.name, &state.uid, &health);
            }
            let stored = &state.conditions.verdict.problems;
            for (check, count) in &checks {
                if stored.iter().any(|it| *it.reason == **check) {
                    counts.add_problem(&key.name, &state.uid, check, count);
                }
            }
        });
        // Such a Node has no node state that could store the problem.
        let counts = KindCounts::new(scrape, NODE_STATE.kind);
        let count = metrics.problems.with([NODE_STATE.kind, RETIRED]);
        for name in nodes.find_names(|node| find_retired("", node).is_some()) {
            let has_state = states.get(self.caches.namespace(), &name).is_some();
            if let Some(node) = nodes.get("", &name).filter(|_| !has_state) {
                counts.add_problem(&name, &node.uid, RETIRED, &count);
            }
        }
    }
}
