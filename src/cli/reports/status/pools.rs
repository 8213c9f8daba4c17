//! The pools, each with its nodes, its limit and the holds that apply to it.

use jiff::Timestamp;
use serde::Serialize;

use super::gather::StatusObjects;
use crate::{
    base::text::node_count,
    rules::{
        model::{
            Cluster,
            drainer::Drainer,
            maintenance_window::WindowState,
            pool::{DEFAULT_LIMIT, Pool},
            rollout_settings::RolloutSettings,
        },
        rollout::hold::rollout_settings,
    },
};

/// A pool, or the nodes without a pool.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PoolStatus {
    /// `None` for the nodes without a pool.
    name: Option<String>,
    /// The number of the selected nodes that have a node state.
    nodes: usize,
    /// The number of these nodes that another pool selects too.
    shared_nodes: usize,
    drainer: Drainer,
    /// The number of nodes that may drain at the same time. `None` if the operator keeps no limit.
    drain_limit: Option<usize>,
    holds: Vec<PoolHold>,
    /// The MachineConfigPool of a pool with OVS hardware offload, which selects no nodes itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    machine_config_pool: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
struct PoolHold {
    kind: HoldKind,
    /// The pool with the annotation, or `None` for the config.
    pool: Option<String>,
    text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
enum HoldKind {
    Pause,
    Window,
    Canaries,
}

impl PoolStatus {
    /// Returns the pools that select nodes, those with offload, and the nodes without a pool.
    pub(super) fn all(gathered: &StatusObjects, cluster: &Cluster) -> Vec<Self> {
        let now = gathered.now;
        let config = rollout_settings(gathered.config.read().and_then(Option::as_ref));
        let of_config = PoolHold::all(&config, now);
        let mut pools: Vec<Self> = cluster
            .pools()
            .map(|pool| Self::of_pool(pool, cluster, &of_config, now))
            .collect();
        for pool in gathered.pools.read().into_iter().flatten() {
            pools.extend(pool.spec.offload_pool().map(|machines| Self {
                name: pool.metadata.name.clone(),
                machine_config_pool: Some(machines.to_owned()),
                ..Self::new(cluster, 0, None)
            }));
        }
        let nodes = cluster.nodes_without_pool().count();
        if nodes > 0 {
            let mut holds = of_config;
            holds.extend(cluster.pools().find_map(PoolHold::of_invalid_selector));
            pools.push(Self {
                holds,
                ..Self::new(cluster, nodes, Some(DEFAULT_LIMIT))
            });
        }
        pools
    }

    fn new(cluster: &Cluster, nodes: usize, limit: Option<usize>) -> Self {
        let drainer = cluster.drainer();
        Self {
            name: None,
            nodes,
            shared_nodes: 0,
            drainer,
            drain_limit: limit.filter(|_| drainer == Drainer::Operator),
            holds: Vec::new(),
            machine_config_pool: None,
        }
    }

    fn of_pool(pool: &Pool, cluster: &Cluster, of_config: &[PoolHold], now: Timestamp) -> Self {
        let members = cluster.members_of(pool);
        let shared = members.iter().filter(|it| cluster.pools_of(it).len() > 1);
        // An invalid limit allows no drain.
        let limit = pool
            .drain_limit(|| pool.selected_nodes(cluster.nodes()).count())
            .unwrap_or(0);
        let mut holds = PoolHold::all(pool.rollout(), now);
        holds.extend(
            of_config
                .iter()
                .filter(|it| it.kind != HoldKind::Canaries)
                .cloned(),
        );
        Self {
            name: Some(pool.name().to_string()),
            shared_nodes: shared.count(),
            holds,
            ..Self::new(cluster, members.len(), Some(limit))
        }
    }

    /// Returns the label and the text of each row. The nodes without a pool come first, and then
    /// the pools that are empty or paused, because the default screen can omit the last rows. A
    /// cluster without pools and with the default protections has no row.
    pub(super) fn rows(pools: &[Self]) -> Vec<(&'static str, String)> {
        let is_default =
            |it: &Self| it.name.is_none() && it.holds.is_empty() && it.drain_limit.is_some();
        if pools.iter().all(is_default) {
            return Vec::new();
        }
        let mut pools: Vec<&Self> = pools.iter().collect();
        pools.sort_by_key(|pool| {
            let is_paused = pool.holds.iter().any(|it| it.kind == HoldKind::Pause);
            let has_offload = pool.machine_config_pool.is_some();
            (pool.name.is_some(), has_offload, pool.nodes > 0, !is_paused)
        });
        pools
            .into_iter()
            .map(|pool| match &pool.name {
                Some(name) => ("Pool", format!("{name}: {}", pool.text())),
                None => ("No pool", pool.text()),
            })
            .collect()
    }

    fn text(&self) -> String {
        if let Some(machines) = &self.machine_config_pool {
            return format!("OVS hardware offload for the MachineConfigPool {machines}");
        }
        let nodes = node_count(self.nodes);
        let nodes = match self.shared_nodes {
            0 => nodes,
            shared => format!("{nodes} ({shared} also in another pool)"),
        };
        let limit = match (self.drain_limit, self.drainer) {
            (Some(0), _) => "no drain allowed".to_owned(),
            (Some(1), _) => "1 drain at a time".to_owned(),
            (Some(limit), _) => format!("{limit} drains at a time"),
            (None, Drainer::External) => "the external drainer sets the limit".to_owned(),
            (None, _) => "no limit because of disableDrain".to_owned(),
        };
        let holds: Vec<&str> = self.holds.iter().map(|it| it.text.as_str()).collect();
        let holds = match (holds.is_empty(), self.nodes) {
            (true, _) => "no hold".to_owned(),
            (false, 0) => format!("without effect: {}", holds.join(", ")),
            (false, _) => holds.join(", "),
        };
        format!("{nodes}, {limit}, {holds}")
    }
}

impl PoolHold {
    fn all(settings: &RolloutSettings, now: Timestamp) -> Vec<Self> {
        let mut holds = Vec::new();
        let mut add = |kind, text: &str| {
            let pool = settings.pool.as_deref().map(str::to_owned);
            let owner = if pool.is_none() { " (config)" } else { "" };
            let text = format!("{text}{owner}");
            holds.push(Self { kind, pool, text });
        };
        if !settings.errors.is_empty() {
            add(HoldKind::Pause, "paused by an invalid annotation");
        } else if settings.is_paused {
            add(HoldKind::Pause, "paused");
        }
        match settings.window.as_ref().map(|it| it.times.state(now)) {
            Some(WindowState::Open { .. }) => add(HoldKind::Window, "window is open"),
            Some(WindowState::Closed { opens }) => {
                let at = opens.strftime("%a %H:%M %Q");
                add(HoldKind::Window, &format!("window opens {at}"));
            }
            None => {}
        }
        match settings.canary.map(|canary| canary.nodes) {
            Some(1) => add(HoldKind::Canaries, "1 canary"),
            Some(count) => add(HoldKind::Canaries, &format!("{count} canaries")),
            None => {}
        }
        holds
    }

    /// Returns a pause for the nodes without a pool, if this pool has holds and an invalid
    /// selector. The administrator may have meant the pool to protect those nodes.
    fn of_invalid_selector(pool: &Pool) -> Option<Self> {
        (pool.selector_error().is_some() && pool.can_hold()).then(|| Self {
            kind: HoldKind::Pause,
            pool: Some(pool.name().to_string()),
            text: format!("paused by the invalid selector of pool {}", pool.name()),
        })
    }
}
