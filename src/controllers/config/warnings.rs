//! Finds the problems outside of the components, for the condition `Degraded`: lasting errors of
//! controllers and watches, settings that have no effect, and nodes without a config daemon or a
//! node state. This sends no request.

use std::{sync::Arc, time::Duration};

use futures::future::select_all;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::{
    api::{
        DEFAULT_CONFIG_NAME, SriovOperatorConfig,
        causes::{Cause, IGNORED_ANNOTATION, NO_DAEMON_NODES, OTHER_WARNING},
        node_policy::DEFAULT_POLICY_NAME,
    },
    base::{text::ShortList, time},
    caches::node_selector,
    controllers::{ControllerContext, shared::NodeTable},
    k8s::cache::Cache,
    rules::{
        model::{
            Cluster, ClusterView,
            daemon_nodes::{
                default_daemon_nodes, describe_empty_selection, describe_left_nodes,
                is_wanted_by_policy,
            },
            supported_nics::CONFIG_MAP,
        },
        node_state::placement::daemon_selector,
        render::CONFIG_DAEMON,
        rollout::{
            progress::excuse::awaits_label,
            stored::{NodeStateSummary, StoredPolicy, StoredPool},
        },
        validate::{ResourceKind, annotation_warnings},
    },
};

/// The interval of the check for lasting errors, which change no cache.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The delay after a change, because many Nodes can change at the same time.
const BATCH_DELAY: Duration = Duration::from_millis(250);

/// Finds the warnings, and notices when they change.
pub(crate) struct ClusterWarnings {
    context: ControllerContext,
    table: Arc<NodeTable>,
    policies: Cache<StoredPolicy>,
    pools: Cache<StoredPool>,
    /// The last result of [`Self::report`], or `None` before the first one.
    reported: Mutex<Option<Vec<(Cause, String)>>>,
}

impl ClusterWarnings {
    pub(crate) fn new(context: &ControllerContext) -> Self {
        Self {
            context: context.clone(),
            table: context.node_table(),
            policies: context.caches.policies(),
            pools: context.caches.pools(),
            reported: Mutex::default(),
        }
    }

    /// Returns whether the API server has shown the objects. Before that, a new leader would
    /// remove warnings that still hold.
    pub(crate) fn is_listed(&self) -> bool {
        self.context.caches.supported_nics().health().is_filled()
            && self.context.caches.node_states().health().is_filled()
            && self.policies.health().is_filled()
            && self.pools.health().is_filled()
    }

    /// Waits until [`Self::is_listed`] is true.
    pub(crate) async fn wait_listed(&self) {
        self.context
            .caches
            .supported_nics()
            .health()
            .wait_filled()
            .await;
        self.context
            .caches
            .node_states()
            .health()
            .wait_filled()
            .await;
        self.policies.health().wait_filled().await;
        self.pools.health().wait_filled().await;
    }

    /// Returns the warnings for the condition, and remembers them.
    pub(crate) fn report(&self, config: &SriovOperatorConfig) -> Vec<(Cause, String)> {
        let warnings = self.find(config);
        *self.reported.lock() = Some(warnings.clone());
        warnings
    }

    /// Calls `on_change` if the warnings differ from the reported ones, until dropped.
    pub(crate) async fn follow(&self, on_change: impl Fn()) {
        let caches = &self.context.caches;
        let mut sources = [
            caches.config().changes(),
            caches.nodes().changes(),
            caches.supported_nics().changes(),
            self.policies.changes(),
            self.pools.changes(),
        ];
        loop {
            let changed = select_all(sources.iter_mut().map(|source| Box::pin(source.changed())));
            drop(timeout(CHECK_INTERVAL, changed).await);
            sleep(BATCH_DELAY).await;
            if self.has_changed() {
                on_change();
            }
        }
    }

    fn has_changed(&self) -> bool {
        let Some(config) = self.context.caches.config().installed() else {
            return false;
        };
        let warnings = self.find(&config);
        self.reported
            .lock()
            .as_ref()
            .is_some_and(|reported| *reported != warnings)
    }

    /// Returns the warnings. Those about watches come last, because they can fill the message.
    fn find(&self, config: &SriovOperatorConfig) -> Vec<(Cause, String)> {
        let with = |reason| move |text| (Cause::new(reason, None), text);
        let no_nodes = self.check_daemon_nodes(config).map(with(NO_DAEMON_NODES));
        let mut warnings =
            Vec::from_iter(no_nodes.or_else(|| self.check_left_nodes().map(with(OTHER_WARNING))));
        warnings.extend(self.check_nic_ids().map(with(OTHER_WARNING)));
        warnings.extend(self.check_held_states().map(with(OTHER_WARNING)));
        warnings.extend(self.context.shared.failures.warnings());
        warnings.extend(self.check_annotations(config).map(with(IGNORED_ANNOTATION)));
        warnings.extend(self.context.caches.blocked_duties());
        warnings
    }

    fn check_daemon_nodes(&self, config: &SriovOperatorConfig) -> Option<String> {
        let caches = &self.context.caches;
        if !caches.nodes().health().is_filled() {
            return None;
        }
        // The condition `Ready` reports an invalid selector.
        let selector = daemon_selector(config).ok()?;
        let live = caches.daemon_sets().get(caches.namespace(), CONFIG_DAEMON);
        let deployed = live
            .as_ref()
            .and_then(|live| node_selector(live.as_daemon_set()?));
        let (states, namespace) = (caches.node_states(), caches.namespace());
        let is_booting = |name: &str| {
            let both = caches
                .nodes()
                .get("", name)
                .zip(states.get(namespace, name));
            both.is_some_and(|(node, state)| awaits_label(&node, &state, time::now()))
        };
        let away = states.find_names(NodeStateSummary::is_daemon_away);
        if away.iter().any(|it| is_booting(it)) {
            return None;
        }
        self.context.cluster.read(|cluster| {
            if is_scaled_to_zero(cluster) {
                return None;
            }
            let nodes = cluster.nodes();
            let selector = selector.unwrap_or_else(|| default_daemon_nodes(nodes, deployed));
            describe_empty_selection(nodes, &selector)
        })
    }

    /// Names the nodes that should offer VFs, but have had no config daemon for the progress
    /// timeout. A label can be missing for some minutes, for example after a boot.
    fn check_left_nodes(&self) -> Option<String> {
        let timeout = self.context.settings.components.node_progress_timeout;
        let states = self.context.caches.node_states();
        let mut names = states
            .find_names(|state| state.written.keep_until.is_some() && state.written.configures);
        names.retain(|name| {
            self.table.get(name).is_some_and(|node| {
                let is_wanted =
                    |cluster: &Cluster| is_wanted_by_policy(cluster, name, &node.state.nics);
                !node.verdict.is_in_rollout()
                    && node.verdict.has_lasted(timeout, time::now())
                    && self.context.cluster.read(is_wanted)
            })
        });
        describe_left_nodes(&names)
    }

    fn check_nic_ids(&self) -> Option<String> {
        let caches = &self.context.caches;
        let cache = caches.supported_nics();
        if !cache.health().is_filled() {
            return None;
        }
        let problem = match cache.get(caches.namespace(), CONFIG_MAP) {
            None => {
                "is missing, so new config daemons cannot start; apply the chart again".to_owned()
            }
            Some(nics) if !nics.ignored.is_empty() => {
                let lines: ShortList = nics.ignored.iter().collect();
                format!("has invalid entries: {}", lines.join(", "))
            }
            Some(nics) if nics.ids.is_empty() => {
                "is empty, so no NIC is supported; apply the chart again".to_owned()
            }
            Some(_) => return None,
        };
        Some(format!("the ConfigMap {CONFIG_MAP} {problem}"))
    }

    /// Names the held nodes whose node state is deleted. The operator does not know their earlier
    /// spec, so it cannot create the node state before the end of the hold.
    fn check_held_states(&self) -> Option<String> {
        let caches = &self.context.caches;
        let states = caches.node_states();
        let held: Vec<(String, String)> = self.context.delays.read(|tracker| {
            tracker
                .held()
                .filter(|(node, _)| states.get(caches.namespace(), node).is_none())
                .map(|(node, cause)| (node.to_owned(), cause.to_owned()))
                .collect()
        });
        let (_, cause) = held.first()?;
        let names: ShortList = held.iter().map(|(node, _)| node).collect();
        Some(format!(
            "the SriovNetworkNodeState of {} is missing, so a reboot leaves the node without VFs; \
             the node state returns when this hold ends: {cause}",
            names.join(", ")
        ))
    }

    fn check_annotations(&self, config: &SriovOperatorConfig) -> Option<String> {
        let of_config = annotation_warnings(
            ResourceKind::OperatorConfig,
            DEFAULT_CONFIG_NAME,
            &json!(config.metadata.annotations),
            &Value::Null,
        );
        let mut warnings: ShortList = of_config.iter().collect();
        warnings.extend(self.policies.list().iter().flat_map(|it| &it.warnings));
        warnings.extend(self.pools.list().iter().flat_map(|it| &it.warnings));
        if warnings.is_empty() {
            return None;
        }
        Some(warnings.with_noun("annotation").join("; "))
    }
}

/// Returns true if policies exist, and all of them wait for nodes that the cluster does not have.
fn is_scaled_to_zero(cluster: &Cluster) -> bool {
    let mut policies = ClusterView::from(cluster)
        .policies_except(DEFAULT_POLICY_NAME)
        .peekable();
    policies.peek().is_some()
        && policies.all(|policy| {
            let selector = &policy.spec().node_selector;
            policy.may_wait_for_nodes()
                && !cluster.nodes().iter().any(|node| node.has_labels(selector))
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{api::annotations::WAIT_FOR_NODES, testing::object};

    #[test]
    fn a_cluster_is_scaled_to_zero_while_all_policies_wait_for_missing_nodes() {
        for (waits, rack, expected) in [
            ("true", "b", true),
            ("false", "b", false),
            ("true", "a", false),
        ] {
            let mut cluster = Cluster::default();
            cluster.insert_node("node", [("rack", "a")], "");
            assert!(!is_scaled_to_zero(&cluster));
            let policy: crate::api::SriovNetworkNodePolicy = object(json!({
                "metadata": {"name": "fast", "annotations": {WAIT_FOR_NODES: waits}},
                "spec": {
                    "resourceName": "fast", "numVfs": 4,
                    "nodeSelector": {"rack": rack}, "nicSelector": {"vendor": "8086"},
                },
            }));
            cluster.insert_policy(&policy).unwrap();
            assert_eq!(is_scaled_to_zero(&cluster), expected, "{waits} {rack}");
        }
    }
}
