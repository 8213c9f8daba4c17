//! Tests that a failed installation shows its cause, and not each consequence.

use super::*;

const QUOTA: &str = "pods \"op-1\" is forbidden: failed quota: memory: must specify limits.memory";

fn assert_problems(found: &[String], expected: &[&str]) {
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (problem, said) in found.iter().zip(expected) {
        assert!(problem.contains(said), "{found:#?}");
    }
}

fn set_operator_status(world: &mut StatusObjects, status: Value) {
    let mut deployments = json!(world.deployments.read());
    deployments[0]["status"] = status;
    world.deployments = Readable::Read(object(deployments));
}

/// Removes everything that an operator has written.
fn never_started(world: &mut StatusObjects) {
    set_operator_status(world, json!({}));
    world.config = Readable::Read(Some(object(config(&[]))));
    world.lease = Readable::Read(None);
    world.pods = Readable::Read(Vec::new());
    for part in world.configurations.values_mut() {
        *part = Readable::Read(None);
    }
    for part in world.secrets.values_mut() {
        *part = Readable::Read(None);
    }
}

#[test]
fn refused_pods_of_the_operator_are_one_problem() {
    let conditions = json!([condition("ReplicaFailure", "True", QUOTA)]);
    one_problem(&[QUOTA, "operator.resources"], |world| {
        never_started(world);
        set_operator_status(world, json!({"conditions": conditions}));
    });
    one_problem(&[QUOTA], |world| {
        let upgrade = json!({"replicas": 2, "readyReplicas": 2, "conditions": conditions});
        set_operator_status(world, upgrade);
    });
}

#[test]
fn the_json_has_the_released_field_refusal() {
    let mut world = world();
    let conditions = [condition("ReplicaFailure", "True", QUOTA)];
    set_operator_status(&mut world, json!({"conditions": conditions}));
    let report = json!(StatusReport::new(&world));
    assert_eq!(report["components"][0]["workload"]["refusal"], QUOTA);
}

#[test]
fn without_a_known_cause_the_other_problems_follow_the_operator() {
    let found = problems(never_started);
    let expected = [
        "0 of 2 pods",
        "no replica leads",
        "no operator has",
        "not registered",
        "not registered",
        "is missing",
    ];
    assert_problems(&found, &expected);
}

/// Lets the node `bm-0` fail to pull these images for its config daemon and its device plugin.
/// `more` ends the condition `Ready`.
fn fail_pulls(world: &mut StatusObjects, images: [&str; 2], more: &str) {
    let mut pods = vec![object(operator_pod())];
    let mut daemon_sets = Vec::new();
    for (name, image) in ["sriov-network-config-daemon", "sriov-device-plugin"]
        .into_iter()
        .zip(images)
    {
        let mut set: Value = daemon_set(name);
        set["spec"] = json!({"selector": {"matchLabels": {"app": name}}, "template": {}});
        set["status"]["numberReady"] = 2.into();
        daemon_sets.push(object(set));
        let waiting = json!({"reason": "ErrImagePull", "message": format!("{image}: not found")});
        pods.push(object(json!({
            "metadata": {"name": name, "labels": {"app": name}},
            "spec": {"nodeName": "bm-0", "containers": []},
            "status": {"initContainerStatuses": [{"image": image, "state": {"waiting": waiting}}]},
        })));
    }
    world.pods = Readable::Read(pods);
    world.daemon_sets = Readable::Read(daemon_sets);
    let unready =
        r#"1 of 3 pods are not ready: failed to pull "daemon": denied; artifact err: 401"#;
    let message = format!("config-daemon: {unready}; device-plugin: {unready}{more}");
    let mut stored = vec![
        json!({"reason": "PodsNotReady", "object": "config-daemon"}),
        json!({"reason": "PodsNotReady", "object": "device-plugin"}),
    ];
    if !more.is_empty() {
        stored.push(json!({"reason": "NotDeployed", "object": "injector"}));
    }
    let conditions = [
        condition("Ready", "False", &message),
        causes(&json!(stored)),
        condition("NodesStalled", "True", "bm-0: no progress"),
    ];
    world.config = Readable::Read(Some(object(config(&conditions))));
    let mut phase = condition("Phase", "True", "no progress");
    phase["reason"] = "Stalled".into();
    let conditions = [
        phase,
        condition("Ready", "False", "no progress"),
        condition("Degraded", "True", "no progress"),
    ];
    world.node_states = Readable::Read(vec![object(json!({
        "metadata": {"name": "bm-0", "generation": 3},
        "status": {"syncStatus": "InProgress", "conditions": conditions},
    }))]);
}

fn change_pods(world: &mut StatusObjects, change: impl FnOnce(&mut Vec<Value>)) {
    let mut pods: Vec<Value> = object(json!(world.pods.read()));
    change(&mut pods);
    world.pods = Readable::Read(object(json!(pods)));
}

fn waiting(pod: &mut Value) -> &mut Value {
    &mut pod["status"]["initContainerStatuses"][0]["state"]["waiting"]
}

#[test]
fn an_image_of_both_node_programs_is_one_problem() {
    one_problem(
        &[
            "daemon: not found",
            "sriov-device-plugin needs this image too",
        ],
        |world| {
            fail_pulls(world, ["daemon", "daemon"], "");
        },
    );
}

#[test]
fn a_failed_pull_hides_no_other_fault() {
    let found = problems(|world| {
        fail_pulls(world, ["cni", "plugin"], "; injector: failed to apply");
        let failed = json!({"metadata": {"name": "bm-0"}, "status": {"syncStatus": "Failed"}});
        world.node_states = Readable::Read(vec![object(failed)]);
        change_pods(world, |pods| {
            let mut other = pods[2].clone();
            *waiting(&mut other) = json!({"reason": "CrashLoopBackOff"});
            pods.push(other);
        });
    });
    let expected = [
        "cni: not found",
        "plugin: not found",
        "another pod reports CrashLoopBackOff",
        "injector: failed to apply ->",
        "not configured: bm-0",
    ];
    assert_problems(&found, &expected);
}

#[test]
fn the_condition_gives_the_cause_between_two_pulls() {
    one_problem(
        &[r#"Back-off pulling image "daemon""#, r#""daemon": denied"#],
        |world| {
            fail_pulls(world, ["daemon", "daemon"], "");
            change_pods(world, |pods| {
                waiting(&mut pods[1])["message"] = r#"Back-off pulling image "daemon""#.into();
            });
        },
    );
}

#[test]
fn an_old_refusal_does_not_hide_the_error_of_a_new_pod() {
    one_problem(&["ErrImagePull"], |world| {
        never_started(world);
        let conditions = [condition("ReplicaFailure", "True", QUOTA)];
        set_operator_status(
            world,
            json!({"updatedReplicas": 1, "conditions": conditions}),
        );
        let mut pod = operator_pod();
        pod["status"] = json!({"initContainerStatuses": [{}]});
        *waiting(&mut pod) = json!({"reason": "ErrImagePull"});
        world.pods = Readable::Read(vec![object(pod)]);
    });
}

#[test]
fn a_new_replica_is_progress_until_it_crashes() {
    let upgrade = |world: &mut StatusObjects, state: Value| {
        let mut deployments = json!(world.deployments.read());
        deployments[0]["metadata"] =
            json!({"name": "op", "generation": 2, "managedFields": [{"time": world.now}]});
        deployments[0]["status"] = json!({
            "observedGeneration": 2, "replicas": 3, "updatedReplicas": 1, "readyReplicas": 2,
        });
        world.deployments = Readable::Read(object(deployments));
        let mut new = operator_pod();
        new["metadata"]["name"] = "new".into();
        new["status"] = json!({"containerStatuses": [{"name": "main", "state": state}]});
        world.pods = Readable::Read(vec![object(operator_pod()), object(new)]);
    };
    let mut starting = world();
    upgrade(&mut starting, json!({"running": {}}));
    starting.policies = Readable::Read(Vec::new());
    let report = json!(StatusReport::new(&starting));
    assert_eq!(report["verdict"], "Progressing");
    assert_eq!(
        report["summary"],
        "deployment/op: Kubernetes replaces the replicas of the operator"
    );
    one_problem(&["has ended with code 0", "logs new -c main"], |world| {
        upgrade(world, json!({"terminated": {"exitCode": 0}}));
    });
}
