//! Finds out if Kubernetes is replacing the config daemons. No condition shows this, and each new
//! config daemon can drain its node, or repair it.

use std::{collections::BTreeMap, time::Duration};

use jiff::Timestamp;
use k8s_openapi::api::{apps::v1::DaemonSet, core::v1::Pod};
use kube::ResourceExt as _;
use serde::Deserialize;

use super::{RolloutPhase, RolloutReport};
use crate::{
    api::condition_reason::WAITING_FOR_DEVICE_PLUGIN,
    base::time::span,
    cli::snapshot::cluster::{listed_state::ListedNodeState, node::NodesByName},
    k8s::{
        daemon_set::{UPDATE_STEP, count_outdated, has_recent_step, has_unread_spec},
        pod::{node_of, ready_since},
    },
    rules::render::CONFIG_DAEMON,
};

/// The time for which a config daemon that has started can still show the result of its
/// predecessor.
const FIRST_RESULT: Duration = Duration::from_secs(30);

/// A pod of the config daemon.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "Pod")]
pub(crate) struct DaemonPod {
    node: Option<String>,
    created: Option<Timestamp>,
    ready_since: Option<Timestamp>,
    is_deleted: bool,
}

impl From<&Pod> for DaemonPod {
    fn from(pod: &Pod) -> Self {
        Self {
            node: node_of(pod).map(str::to_owned),
            created: pod.creation_timestamp().map(|time| time.0),
            ready_since: ready_since(pod),
            is_deleted: pod.metadata.deletion_timestamp.is_some(),
        }
    }
}

impl From<Pod> for DaemonPod {
    fn from(pod: Pod) -> Self {
        Self::from(&pod)
    }
}

/// The DaemonSet of the config daemon, with its pods and their nodes.
#[derive(Clone, Copy)]
pub(crate) struct ConfigDaemons<'a> {
    pub(crate) daemon_set: &'a DaemonSet,
    pub(crate) pods: &'a [DaemonPod],
    /// Without the Nodes, each one counts as up.
    pub(crate) nodes: Option<&'a NodesByName>,
    pub(crate) states: &'a [ListedNodeState],
    pub(crate) now: Timestamp,
}

impl ConfigDaemons<'_> {
    pub(crate) fn are_being_replaced(&self) -> bool {
        // Nodes that are down can stop the update. While it continues, a pod stops or starts.
        if has_unread_spec(self.daemon_set) || self.count_pending() > 0 && self.count_down() == 0 {
            return true;
        }
        let results: BTreeMap<&str, Timestamp> = self
            .states
            .iter()
            .filter_map(|state| Some((state.name(), state.result_at()?)))
            .collect();
        self.pods
            .iter()
            .filter(|pod| !self.is_down(pod))
            .any(|pod| {
                let result_at = pod.node.as_deref().and_then(|node| results.get(node));
                pod.is_deleted || self.is_starting(pod) && result_at <= pod.created.as_ref()
            })
    }

    /// Returns the number of old pods that Kubernetes will replace by itself.
    fn count_pending(&self) -> usize {
        let spec = self.daemon_set.spec.as_ref();
        match spec.and_then(|spec| spec.update_strategy.as_ref()?.type_.as_deref()) {
            Some("OnDelete") => 0,
            _ => usize::try_from(count_outdated(self.daemon_set)).unwrap_or_default(),
        }
    }

    fn count_down(&self) -> usize {
        self.pods.iter().filter(|pod| self.is_down(pod)).count()
    }

    fn is_down(&self, pod: &DaemonPod) -> bool {
        let known = self.nodes.zip(pod.node.as_ref());
        known.is_some_and(|(nodes, name)| nodes.get(name).is_none_or(|node| node.is_down))
    }

    /// The condition `Ready` of the config reports a pod that needs more time.
    fn is_starting(&self, pod: &DaemonPod) -> bool {
        let is_within = |since, limit| span(since, self.now) < limit;
        pod.created.is_some_and(|at| is_within(at, UPDATE_STEP))
            && pod.ready_since.is_none_or(|at| is_within(at, FIRST_RESULT))
    }
}

impl RolloutReport {
    /// Adds the config daemons. Call this after the policies, pools and nodes, because their
    /// failures are not final during an update.
    pub(crate) fn add_daemons(&mut self, daemons: ConfigDaemons<'_>) {
        if daemons.are_being_replaced() {
            let message = "Kubernetes replaces its pods, and each new one checks its node";
            self.add_daemon_row(RolloutPhase::Waiting, "ReplacingPods", message);
            if has_recent_step(daemons.daemon_set, daemons.now) {
                self.state = RolloutPhase::Waiting;
            }
        } else if daemons.count_pending() > daemons.count_down() {
            let message = "Kubernetes replaces the other pods only after the nodes that are down \
                have returned, and nodes can drain then";
            self.add_daemon_row(RolloutPhase::Complete, "NodesDown", message);
        }
    }

    /// Lets a failed rollout wait while the config daemons wait for their update, which can be the
    /// repair.
    pub(crate) fn wait_for_held_daemons(&mut self) {
        if self
            .objects
            .iter()
            .any(|it| it.reason == WAITING_FOR_DEVICE_PLUGIN)
        {
            self.state = RolloutPhase::Waiting;
        }
    }

    /// Says that the result does not cover the config daemons.
    pub(crate) fn add_unchecked_daemons(&mut self, reason: &str) {
        let message = format!("not checked: {reason}");
        self.add_daemon_row(RolloutPhase::Complete, "NotChecked", &message);
    }

    fn add_daemon_row(&mut self, state: RolloutPhase, reason: &str, message: &str) {
        self.add(format!("daemonset/{CONFIG_DAEMON}"), state, reason, message);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{RolloutPhase::*, *};
    use crate::{rules::model::NodeSummary, testing::object};

    fn ago(seconds: i64) -> Timestamp {
        Timestamp::from_second(10_000 - seconds).unwrap()
    }

    /// Three nodes, of which the first has the pod and the report that a test changes.
    struct Cluster {
        daemon_set: Value,
        pod: DaemonPod,
        is_down: bool,
        report: (&'static str, Timestamp),
    }

    impl Cluster {
        fn with_updated(updated: i32) -> Self {
            Self {
                daemon_set: json!({
                    "metadata": {"generation": 2, "managedFields": [{"time": ago(60)}]},
                    "status": {
                        "observedGeneration": 2, "currentNumberScheduled": 3,
                        "updatedNumberScheduled": updated,
                    },
                }),
                pod: DaemonPod {
                    node: Some("a".to_owned()),
                    created: Some(ago(900)),
                    ready_since: Some(ago(900)),
                    is_deleted: false,
                },
                is_down: false,
                report: ("Succeeded", ago(800)),
            }
        }

        fn report(&self, state: RolloutPhase) -> RolloutReport {
            let mut node = NodeSummary::default();
            node.is_down = self.is_down;
            let write = json!({"manager": "d", "subresource": "status", "time": self.report.1});
            let mut report = RolloutReport {
                state,
                ..RolloutReport::default()
            };
            report.add_daemons(ConfigDaemons {
                daemon_set: &object(self.daemon_set.clone()),
                pods: std::slice::from_ref(&self.pod),
                nodes: Some(&NodesByName::from([("a".to_owned(), node)])),
                states: &[object(json!({
                    "metadata": {"name": "a", "managedFields": [write]},
                    "spec": {}, "status": {"syncStatus": self.report.0},
                }))],
                now: ago(0),
            });
            report
        }
    }

    #[test]
    fn a_rollout_waits_until_kubernetes_has_replaced_each_config_daemon() {
        let mut cluster = Cluster::with_updated(3);
        assert_eq!(cluster.report(Complete), RolloutReport::default());
        cluster.daemon_set["metadata"]["generation"] = 3.into();
        assert_eq!(cluster.report(Complete).state, Waiting);
        let mut cluster = Cluster::with_updated(2);
        assert_eq!(cluster.report(Complete).state, Waiting);
        cluster.daemon_set["spec"] = json!({"updateStrategy": {"type": "OnDelete"}});
        assert_eq!(cluster.report(Complete).state, Complete);
    }

    #[test]
    fn the_result_of_the_old_config_daemon_does_not_count_for_the_new_one() {
        let mut cluster = Cluster::with_updated(3);
        cluster.pod.created = Some(ago(50));
        for (ready_for, report, waits) in [
            (None, ("Succeeded", ago(800)), true),
            (Some(7), ("Succeeded", ago(800)), true),
            (Some(7), ("InProgress", ago(1)), true),
            (Some(7), ("Succeeded", ago(1)), false),
            (Some(30), ("InProgress", ago(1)), false),
        ] {
            (cluster.pod.ready_since, cluster.report) = (ready_for.map(ago), report);
            for state in [Complete, Failed] {
                let expected = if waits { Waiting } else { state };
                assert_eq!(cluster.report(state).state, expected, "{report:?}");
            }
        }
    }

    #[test]
    fn a_failure_is_not_final_while_the_config_daemons_wait_for_the_device_plugin() {
        for (reason, expected) in [(WAITING_FOR_DEVICE_PLUGIN, Waiting), ("Other", Failed)] {
            let mut report = RolloutReport::default();
            report.add("config/default".to_owned(), Waiting, reason, "");
            report.add("policy/fast".to_owned(), Failed, "SomeNodesFailed", "");
            report.wait_for_held_daemons();
            assert_eq!(report.state, expected);
        }
    }

    #[test]
    fn an_update_that_is_stuck_hides_no_failure() {
        let mut cluster = Cluster::with_updated(1);
        cluster.daemon_set["metadata"]["managedFields"][0]["time"] = json!(ago(300));
        assert_eq!(cluster.report(Failed).state, Failed);
    }

    #[test]
    fn a_node_that_is_down_delays_nothing_and_a_row_names_the_pods_that_it_holds() {
        for (updated, rows) in [(2, 0), (0, 1)] {
            let mut cluster = Cluster::with_updated(updated);
            (cluster.is_down, cluster.pod.is_deleted) = (true, true);
            let report = cluster.report(Complete);
            assert_eq!((report.state, report.objects.len()), (Complete, rows));
        }
    }
}
