//! Scripted tests that the commands read data and no sentences, and that they agree about a pod.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;

use super::script::{ADMIN, POLICY, add_pool, commands, find_pod, minutes, ready_cluster};
use crate::{
    api::{annotations::STATE, causes::CAUSES},
    base::time::{self, after, before},
    rules::{
        render::CONFIG_DAEMON,
        rollout::{
            conditions::{SelectedNodes, StoredConditions},
            stored::NodeStateSummary,
            terms::{DaemonReport, DrainPhase, NodeWait, OFFERED, WaitReason},
        },
        workload::component_pod::{PodHealth, find_failing},
    },
    testing::{
        object,
        recordings::verdict,
        simulation::{
            actors::administrator::act,
            objects::{
                CONFIGS, DESIRED_STATE, EVENTS, NODES, ObjectFields, POLICIES, STATES,
                annotation_patch,
            },
            seeds::cluster::in_virtual_time,
            world::World,
        },
    },
};

const OWN_PODS: &str = "/api/v1/namespaces/sriov/pods";

/// Writes the conditions that the operator has for a wait of the node `n0`.
fn store_wait(world: &World, wait: &NodeWait) {
    let writer = world.api.writer(ADMIN);
    let (hold, drain_wait, report, drain) = if wait.reason.is_of_drain() {
        writer.merge(
            STATES,
            "n0",
            &annotation_patch(DESIRED_STATE, "Drain_Required"),
        );
        writer.merge(NODES, "n0", &annotation_patch(STATE, "Drain_Required"));
        (
            None,
            Some(wait),
            DaemonReport::InProgress(None),
            DrainPhase::Requested,
        )
    } else {
        (Some(wait), None, DaemonReport::Applied, DrainPhase::Idle)
    };
    let verdict = verdict(&report, drain);
    let state = NodeStateSummary::of(&world.api.get(STATES, "n0").unwrap()).unwrap();
    let conditions = verdict.conditions_of("n0", &state, hold, drain_wait, time::now());
    writer.merge_status(STATES, "n0", json!({"conditions": conditions}));
    let mut nodes = SelectedNodes::default();
    nodes.add("n0", verdict.readiness(), hold);
    let generation = world.api.read(POLICIES, POLICY).unwrap()["metadata"]["generation"].as_i64();
    let conditions =
        StoredConditions::default().next(&nodes.conditions(None), generation, time::now());
    writer.merge_status(
        POLICIES,
        POLICY,
        json!({"conditions": conditions, "readyNodeCount": 0}),
    );
}

fn replace_messages(world: &World) {
    for collection in [CONFIGS, POLICIES, STATES] {
        for object in world.api.list(collection) {
            let mut conditions = object["status"]["conditions"].items().to_vec();
            for condition in &mut conditions {
                if ![OFFERED, CAUSES].contains(&condition["type"].text()) {
                    condition["message"] = "x".into();
                }
            }
            let status = json!({"conditions": conditions});
            world
                .api
                .writer(ADMIN)
                .merge_status(collection, object.name(), status);
        }
    }
}

/// Returns the results that decide the exit codes, the suggested commands and the deadlines.
async fn read_results(world: &World) -> Value {
    let commands = commands(world);
    let status = commands.status().await;
    let explained = commands.explain_node("n0").await;
    let all = |list: &Value, field: &str| -> Vec<Value> {
        list.items().iter().map(|it| it[field].clone()).collect()
    };
    let text = explained.to_string();
    let deadlines: Vec<&str> = text
        .split("at about ")
        .skip(1)
        .map(|it| &it[..20])
        .collect();
    json!({
        "verdict": status["verdict"], "remedies": all(&status["problems"], "remedy"),
        "warnings": status["warnings"], "hints": commands.hints().await,
        "hasProblems": explained["hasProblems"], "next": all(&explained["explanations"], "next"),
        "deadlines": deadlines, "rollout": commands.rollout_status().await["state"],
    })
}

#[test]
fn no_result_of_a_command_depends_on_a_message() {
    for &reason in WaitReason::ALL {
        in_virtual_time(async {
            let world = ready_cluster(1, |_| {}).await;
            let wait = NodeWait {
                end: (reason == WaitReason::LabelMissing).then(|| after(time::now(), minutes(2))),
                ..NodeWait::new(reason, "the text of the wait").about(Some(POLICY))
            };
            store_wait(&world, &wait);
            let results = read_results(&world).await;
            let next = wait.next_command("kubectl -n sriov", "n0");
            assert!(
                results["next"].items().contains(&json!(next)),
                "{next}: {results:#}"
            );
            assert_eq!(results["deadlines"].items().len(), wait.end.iter().len());
            let has_failed = reason.needs_repair() && !reason.is_of_drain();
            assert_eq!(
                results["rollout"],
                if has_failed { "Failed" } else { "Waiting" },
                "{reason:?}"
            );
            assert_ne!(results["verdict"], "Healthy", "{reason:?}");
            replace_messages(&world);
            assert_eq!(read_results(&world).await, results, "{reason:?}");
        });
    }
}

#[test]
fn explain_names_a_full_pool_after_its_event_has_expired() {
    in_virtual_time(async {
        let world = ready_cluster(2, |intent| add_pool(intent, 1)).await;
        act(&world, "request more VFs with budgets", |_, intent| {
            intent.protected.extend(["n0".to_owned(), "n1".to_owned()]);
            intent.policies.get_mut(&0).unwrap().settings.num_vfs = 8;
        });
        sleep(minutes(3)).await;
        for event in world.api.list(EVENTS) {
            world.api.delete(EVENTS, event.name());
        }
        let waiting = world
            .members()
            .find(|it| !world.state(it).is_in_drain())
            .unwrap();
        let report = commands(&world)
            .explain_node(&waiting.name)
            .await
            .to_string();
        assert!(
            report.contains("pool all has reached its drain limit"),
            "{report}"
        );
    });
}

#[test]
fn a_crash_loop_has_one_verdict_at_each_age_of_the_pod() {
    for age in [1, 4, 6, 600] {
        for (running_for, is_broken) in [(None, true), (Some(30), true), (Some(90), false)] {
            in_virtual_time(async {
                let world = ready_cluster(1, |_| {}).await;
                let commands = commands(&world);
                let name = find_pod(&world, &world.servers[0], CONFIG_DAEMON).unwrap();
                let mut pod = world.api.get(OWN_PODS, &name).unwrap();
                let ago = |time| before(time::now(), time);
                let (state, ready) = match running_for.map(Duration::from_secs) {
                    Some(time) => (json!({"running": {"startedAt": ago(time)}}), "True"),
                    None => (json!({"waiting": {"reason": "CrashLoopBackOff"}}), "False"),
                };
                pod["metadata"]["creationTimestamp"] = json!(ago(minutes(age)));
                pod["status"] = json!({
                    "conditions": [{"type": "Ready", "status": ready}],
                    "containerStatuses": [{
                        "name": "main", "restartCount": 4, "state": state,
                        "lastState": {"terminated": {"exitCode": 1}},
                    }],
                });
                world.api.put(OWN_PODS, pod.clone());
                let health = PodHealth::new(&object(pod)).unwrap();
                let (failing, _) = find_failing(&[("a", &health)].into_iter(), true, time::now());
                let verdicts = [
                    !failing.is_empty(),
                    commands.status().await["problems"]
                        .to_string()
                        .contains(&name),
                    commands.explain_node("n0").await["hasProblems"] == true,
                    commands.rollout_status().await["state"] == "Failed",
                ];
                assert_eq!(verdicts, [is_broken; 4], "{age} min, {running_for:?}");
            });
        }
    }
}
