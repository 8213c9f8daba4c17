//! Tests for which updates a rollout waits.

use jiff::Timestamp;
use std::time::Duration;

use serde_json::{Value, json};

use super::{RolloutPhase::*, *};
use crate::{
    api::{
        OPERATOR_LABEL, OPERATOR_NAME,
        causes::{Cause, PODS_NOT_CREATED},
    },
    base::time::after,
    cli::input::cluster::node::NodesByName,
    k8s::lease::ObservedLease,
    rules::{model::NodeSummary, render::DEVICE_PLUGIN, workload::pod_state::PodState},
    testing::{merged, object},
};

fn ago(seconds: i64) -> Timestamp {
    Timestamp::from_second(10_000 - seconds).unwrap()
}

/// Three nodes, of which the first has the pod and the report that a test changes.
struct Cluster {
    daemon_set: Value,
    deployment: Value,
    lease: Option<ObservedLease>,
    pod: WorkloadPod,
    other_pods: Vec<WorkloadPod>,
    is_down: bool,
    report: (&'static str, Timestamp),
}

impl Cluster {
    fn with_updated(updated: i32) -> Self {
        Self {
            daemon_set: json!({
                "metadata": {
                    "name": CONFIG_DAEMON, "generation": 2, "managedFields": [{"time": ago(60)}],
                },
                "status": {
                    "observedGeneration": 2, "currentNumberScheduled": 3,
                    "updatedNumberScheduled": updated,
                },
            }),
            deployment: json!({}),
            lease: None,
            other_pods: Vec::new(),
            pod: WorkloadPod {
                workload: Some(CONFIG_DAEMON),
                node: Some("a".to_owned()),
                created: Some(ago(900)),
                ready_since: Some(ago(900)),
                ..WorkloadPod::default()
            },
            is_down: false,
            report: ("Succeeded", ago(800)),
        }
    }

    fn with_plugins(updated: i32) -> Self {
        let mut cluster = Self::with_updated(updated);
        cluster.daemon_set["metadata"]["name"] = DEVICE_PLUGIN.into();
        cluster.daemon_set["spec"] = json!({"minReadySeconds": 30});
        cluster.daemon_set["status"]["numberAvailable"] = 2.into();
        cluster.pod.workload = Some(DEVICE_PLUGIN);
        cluster.other_pods.push(cluster.pod.clone());
        cluster
    }

    /// Returns a cluster whose operator has just finished an upgrade, apart from the patch.
    fn with_operator(patch: &Value) -> Self {
        let mut cluster = Self::with_updated(3);
        cluster.daemon_set["spec"]["template"]["spec"]["containers"] = json!([{"image": "new"}]);
        let variable = json!({"name": "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE", "value": "new"});
        let deployment = json!({
            "metadata": {"name": "op", "generation": 2, "managedFields": [{"time": ago(10)}]},
            "spec": {"template": {
                "metadata": {"labels": {OPERATOR_LABEL: OPERATOR_NAME}},
                "spec": {"containers": [{"env": [variable]}]},
            }},
            "status": {
                "observedGeneration": 2, "replicas": 2, "updatedReplicas": 2, "readyReplicas": 2,
            },
        });
        cluster.deployment = merged(deployment, patch);
        cluster.pod.workload = Some(OPERATOR_NAME);
        cluster
    }

    /// Returns the lines of the objects for which a rollout without other work waits.
    fn awaited(&self) -> String {
        let report = self.report(Complete);
        report.step_lines(&NodesByName::new()).concat()
    }

    /// Returns the lines of the objects that fail a rollout without other work.
    fn failure(&self) -> String {
        let report = self.report(Complete);
        let failed = report.deciding().filter(|it| it.state == Failed);
        failed
            .map(crate::cli::reports::rollout::ObjectProgress::line)
            .collect()
    }

    fn report(&self, state: RolloutPhase) -> RolloutReport {
        let mut node = NodeSummary::default();
        node.is_down = self.is_down;
        let write = json!({"manager": "d", "subresource": "status", "time": self.report.1});
        let nic = json!({"pciAddress": "0000:01:00.0", "name": "ens1", "numVfs": 4});
        let mut report = RolloutReport {
            state,
            ..RolloutReport::default()
        };
        report.add_updates(Workloads {
            deployments: &[object(self.deployment.clone())],
            lease: self.lease.as_ref(),
            daemon_sets: &[object(self.daemon_set.clone())],
            pods: &[std::slice::from_ref(&self.pod), &self.other_pods].concat(),
            nodes: Some(&NodesByName::from([("a".to_owned(), node)])),
            states: &[object(json!({
                "metadata": {"name": "a", "managedFields": [write]},
                "spec": {"interfaces": [nic]},
                "status": {"syncStatus": self.report.0, "interfaces": [nic]},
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
fn a_failure_is_not_final_while_a_node_program_waits_for_its_new_template() {
    for (reason, expected) in [
        ("WaitingForDevicePlugin", Waiting),
        ("WaitingForYoungPods", Waiting),
        ("Other", Failed),
    ] {
        let mut report = RolloutReport::default();
        report.add("config/default".to_owned(), Waiting, reason, "");
        report.add("policy/fast".to_owned(), Failed, "SomeNodesFailed", "");
        report.prepare_for_updates();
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
        (cluster.is_down, cluster.pod.state.is_deleted) = (true, true);
        let report = cluster.report(Complete);
        assert_eq!((report.state, report.objects.len()), (Complete, rows));
    }
}

#[test]
fn a_rollout_waits_until_the_last_device_plugin_is_ready() {
    assert!(Cluster::with_plugins(2).awaited().contains(DEVICE_PLUGIN));
    let mut cluster = Cluster::with_plugins(3);
    (cluster.pod.created, cluster.pod.ready_since) = (Some(ago(5)), Some(ago(1)));
    assert_eq!(cluster.awaited(), "");
    cluster.daemon_set["status"]["desiredNumberScheduled"] = 4.into();
    assert!(cluster.awaited().contains(DEVICE_PLUGIN));
    cluster.daemon_set["status"]["desiredNumberScheduled"] = 3.into();
    (cluster.pod.ready_since, cluster.pod.state.error) = (None, Some("ErrImagePull".to_owned()));
    assert!(cluster.awaited().ends_with("A pod reports ErrImagePull"));
    cluster.is_down = true;
    assert_eq!(cluster.awaited(), "");
}

#[test]
fn a_device_plugin_that_a_failed_node_blocks_delays_no_result() {
    for updated in [1, 3] {
        let mut cluster = Cluster::with_plugins(updated);
        (cluster.pod.created, cluster.pod.ready_since) = (Some(ago(5)), None);
        (cluster.pod.state.waits_for_daemon, cluster.report.0) = (true, "Failed");
        assert_eq!(cluster.report(Complete).state, Complete);
        assert_eq!(cluster.report(Failed).state, Failed);
    }
}

#[test]
fn one_pod_must_run_for_30_seconds_after_an_update_but_not_after_a_change_of_a_policy() {
    for (updated_ago, ready_for, waits) in [(60, 29, true), (60, 30, false), (900, 1, false)] {
        let mut cluster = Cluster::with_plugins(3);
        cluster.other_pods.clear();
        cluster.daemon_set["metadata"]["managedFields"][0]["time"] = json!(ago(updated_ago));
        (cluster.pod.created, cluster.pod.ready_since) = (Some(ago(40)), Some(ago(ready_for)));
        assert_eq!(
            cluster.report(Complete).state == Waiting,
            waits,
            "{ready_for}"
        );
    }
}

#[test]
fn a_restart_begins_the_30_seconds_again_although_the_pod_has_stayed_ready() {
    for (started, expected) in [(12, Waiting), (32, Complete)] {
        let mut cluster = Cluster::with_plugins(3);
        cluster.other_pods.clear();
        cluster.pod = object(json!({
            "metadata": {"labels": {"app": DEVICE_PLUGIN}, "creationTimestamp": ago(33)},
            "spec": {"nodeName": "a"},
            "status": {
                "phase": "Running",
                "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": ago(32)}],
                "containerStatuses": [{"state": {"running": {"startedAt": ago(started)}}}],
            },
        }));
        assert_eq!(cluster.report(Complete).state, expected);
    }
}

#[test]
fn without_the_lease_a_replica_that_is_not_ready_delays_only_an_upgrade() {
    let mut cluster = Cluster::with_operator(&json!({"status": {"readyReplicas": null}}));
    assert!(cluster.awaited().contains("no replica"));
    cluster.deployment["metadata"]["managedFields"][0]["time"] = json!(ago(60));
    assert_eq!(cluster.awaited(), "");
}

#[test]
fn a_node_that_is_down_does_not_end_the_wait_between_two_pods() {
    for (ready_for, expected) in [(30, Waiting), (35, Complete)] {
        let mut cluster = Cluster::with_plugins(1);
        let node = Some("gone".to_owned());
        cluster.other_pods.push(WorkloadPod {
            node,
            ..cluster.pod.clone()
        });
        (cluster.pod.created, cluster.pod.ready_since) = (Some(ago(40)), Some(ago(ready_for)));
        assert_eq!(cluster.report(Complete).state, expected);
    }
}

#[test]
fn a_node_that_is_down_does_not_end_the_wait_while_kubernetes_can_continue() {
    // One of seven nodes is down, and the last new pod has been ready for 50 seconds.
    for (limit, updated, available, expected) in [
        (json!("33%"), 4, 4, Waiting),
        (json!("33%"), 4, 6, Waiting),
        (json!("33%"), 6, 6, Complete),
        (json!(1), 4, 5, Waiting),
        (json!(1), 4, 6, Complete),
    ] {
        let mut cluster = Cluster::with_plugins(updated);
        let patch = json!({
            "spec": {"updateStrategy": {"rollingUpdate": {"maxUnavailable": limit}}},
            "status": {
                "desiredNumberScheduled": 7, "currentNumberScheduled": 7,
                "numberReady": 6, "numberAvailable": available,
            },
        });
        cluster.daemon_set = merged(cluster.daemon_set, &patch);
        cluster.other_pods[0].node = Some("gone".to_owned());
        (cluster.pod.created, cluster.pod.ready_since) = (Some(ago(55)), Some(ago(50)));
        assert_eq!(
            cluster.report(Complete).state,
            expected,
            "{patch} {updated}"
        );
    }
}

#[test]
fn a_paused_deployment_is_named_if_it_holds_a_change() {
    let paused = |status: Value| {
        Cluster::with_operator(&json!({
            "metadata": {"namespace": "sriov"}, "spec": {"paused": true}, "status": status,
        }))
    };
    assert_eq!(paused(json!({})).awaited(), "");
    for status in [
        json!({"updatedReplicas": null}),
        json!({"replicas": 3, "updatedReplicas": 1}),
        json!({"replicas": null, "updatedReplicas": null, "readyReplicas": null}),
    ] {
        let cluster = paused(status);
        let line = cluster.failure();
        assert!(line.contains("is paused"), "{line}");
        assert!(
            line.ends_with("kubectl -n sriov rollout resume deployment/op"),
            "{line}"
        );
        assert_eq!(cluster.report(Failed).state, Failed);
    }
}

#[test]
fn a_rollout_waits_for_the_replicas_unless_the_operator_can_run_elsewhere() {
    for (patch, said) in [
        (
            json!({"metadata": {"generation": 3}}),
            "replaces the replicas",
        ),
        (json!({"status": {"replicas": 3}}), "replaces the replicas"),
        (json!({"status": {"readyReplicas": null}}), "no replica"),
    ] {
        let mut cluster = Cluster::with_operator(&patch);
        let line = cluster.awaited();
        assert!(
            line.starts_with("deployment/op: ") && line.contains(said),
            "{line}"
        );
        assert_eq!(cluster.report(Failed).state, Waiting);
        cluster.deployment["spec"]["replicas"] = 0.into();
        assert_eq!(cluster.awaited(), "");
    }
    let mut cluster = Cluster::with_operator(&json!({}));
    assert_eq!(cluster.awaited(), "");
    cluster.pod.state.is_deleted = true;
    assert!(cluster.awaited().contains("replaces the replicas"));
    cluster.is_down = true;
    assert_eq!(cluster.awaited(), "");
}

#[test]
fn a_rollout_waits_until_the_new_leader_has_applied_its_daemon_sets() {
    for (is_held, has_led_for, image, waits, lasts) in [
        (true, 5, "new", false, false),
        (true, 4, "new", true, false),
        (false, 900, "new", true, false),
        (true, 900, "old", true, false),
        (false, 900, "old", true, true),
    ] {
        let mut cluster = Cluster::with_operator(&json!({}));
        cluster.daemon_set["spec"]["template"]["spec"]["containers"][0]["image"] = image.into();
        let lease = object(json!({"spec": {"acquireTime": ago(has_led_for), "renewTime": ago(0)}}));
        cluster.lease = Some(ObservedLease {
            lease,
            is_held,
            stored_at: None,
        });
        assert_eq!(cluster.awaited().contains("the new leader"), waits);
        cluster.deployment["metadata"]["managedFields"][0]["time"] = json!(ago(60));
        assert_eq!(cluster.awaited().contains("the new leader"), lasts);
    }
}

#[test]
fn a_wrong_image_fails_the_rollout_if_it_lasts() {
    for mut cluster in [Cluster::with_plugins(1), Cluster::with_operator(&json!({}))] {
        cluster.pod.state = waiting("ImagePullBackOff", "not found", 5);
        (cluster.pod.created, cluster.pod.ready_since) = (Some(ago(5)), None);
        assert_eq!(cluster.report(Complete).state, Waiting);
        cluster.pod.created = Some(ago(45));
        cluster.pod.state = waiting("ImagePullBackOff", "not found", 45);
        let lasting = cluster.report(Complete).final_after();
        assert_eq!(lasting.unwrap().as_secs(), 45);
        assert!(
            cluster
                .failure()
                .ends_with("a pod on a reports ImagePullBackOff: not found")
        );
        cluster.is_down = true;
        assert_eq!(cluster.failure(), "");
    }
}

#[test]
fn a_crash_loop_is_final_only_while_the_container_does_not_run() {
    let mut cluster = Cluster::with_updated(3);
    cluster.pod.state.crashed = Some("main".to_owned());
    assert!(cluster.failure().contains("a crash loop"));
    assert!(cluster.report(Complete).final_after().is_some());
    cluster.pod.state.recovers_at = Some(after(ago(0), Duration::from_secs(1)));
    assert_eq!(cluster.report(Complete).final_after(), None);
    cluster.pod.state.recovers_at = Some(ago(0));
    assert_eq!(cluster.failure(), "");
}

/// Returns the state of a pod of this age whose container waits.
fn waiting(reason: &str, message: &str, age: i64) -> PodState {
    let container = json!({"state": {"waiting": {"reason": reason, "message": message}}});
    PodState::new(&object(
        json!({"metadata": {"creationTimestamp": ago(age)}, "status": {"containerStatuses": [container]}}),
    ))
}

#[test]
fn a_broken_pod_is_no_failure_while_its_repair_is_on_the_way() {
    let broken = |mut cluster: Cluster| {
        cluster.pod.state = waiting("ErrImagePull", "", 900);
        assert_ne!(cluster.failure(), "");
        cluster
    };
    let mut replaced = broken(Cluster::with_operator(&json!({"status": {"replicas": 3}})));
    replaced.other_pods.push(WorkloadPod {
        created: Some(ago(5)),
        state: PodState::default(),
        ..replaced.pod.clone()
    });
    let mut unread = broken(Cluster::with_updated(3));
    unread.daemon_set["metadata"]["generation"] = 3.into();
    let mut upgraded = broken(Cluster::with_updated(3));
    upgraded.deployment = Cluster::with_operator(&json!({"status": {"replicas": 3}})).deployment;
    for cluster in [replaced, unread, upgraded] {
        assert_eq!(cluster.failure(), "");
    }
}

#[test]
fn a_denied_replica_fails_the_rollout_with_the_cause() {
    let denial = json!({"type": "ReplicaFailure", "status": "True", "message": "failed quota"});
    let mut cluster = Cluster::with_operator(&json!({"status": {"conditions": [denial]}}));
    assert_eq!(cluster.failure(), "deployment/op: failed quota");
    cluster.pod.ready_since = None;
    assert_eq!(
        cluster.failure(),
        "",
        "the denial can be that of an old ReplicaSet"
    );
}

#[test]
fn a_ready_replica_does_not_hide_a_broken_one() {
    let mut cluster = Cluster::with_operator(&json!({}));
    cluster.other_pods.push(WorkloadPod {
        created: Some(ago(899)),
        ..cluster.pod.clone()
    });
    cluster.pod.state = waiting("CreateContainerConfigError", "no such Secret", 900);
    assert!(cluster.failure().ends_with("no such Secret"));
}

#[test]
fn a_daemon_set_whose_pods_are_denied_fails_the_rollout() {
    let causes = Cause::condition(
        &[Cause::new(PODS_NOT_CREATED, Some("config-daemon"))],
        &[],
        None,
        ago(5),
    );
    let ready = json!({
        "type": "Ready", "status": "False", "reason": "OperatorConfigSyncFailed", "message": "x",
        "lastTransitionTime": ago(5),
    });
    let mut report = RolloutReport::default();
    report.add_config(&object(json!({"status": {"conditions": [ready, causes]}})));
    assert_eq!(report.state, Failed);
}
