//! Tests the default screen.

use super::*;
use crate::api::annotations::{CURRENT_STATE, DESIRED_STATE};

/// Returns a healthy installation with nodes of three kinds: Intel, Mellanox, and without a NIC.
fn fleet(count: usize) -> StatusObjects {
    let state = |number: usize| {
        let nic = ["ens1f0", "enp59s0f0np0"].get(number % 3);
        let nics = json!(Vec::from_iter(nic.map(
            |name| json!({"name": name, "pciAddress": "0000:18:00.0", "numVfs": 4})
        )));
        let status = json!({"syncStatus": "Succeeded", "interfaces": nics});
        object(
            json!({"metadata": {"name": format!("worker-{number}")}, "spec": {"interfaces": nics}, "status": status}),
        )
    };
    let mut policy: Value = policy("fast", &json!(10));
    policy["metadata"]["generation"] = 3.into();
    policy["spec"]["resourceName"] = "fast".into();
    policy["status"] = json!({"conditions": [condition("Ready", "True", "")]});
    let mut world = world();
    world.policies = Readable::Read(vec![object(policy)]);
    let network = network("fast", "apps", &json!([condition("Ready", "True", "")]));
    world
        .networks
        .insert(NetworkKind::ALL[0], Readable::Read(vec![network]));
    world.node_states = Readable::Read((0..count).map(state).collect());
    world
}

#[test]
fn the_size_of_the_screen_does_not_depend_on_the_fleet() {
    for count in [30, 5000] {
        let expected = format!(
            "Healthy: no problems found

Namespace  sriov
Pods       operator 2/2, config-daemon 3/3, device-plugin 3/3
Webhooks   operator-webhook on, injector off
Policies   1 of 1 ready
Networks   1 of 1 ready
Nodes      {count} Ready
"
        );
        assert_eq!(
            StatusReport::new(&fleet(count)).narrow_text().unwrap(),
            expected
        );
    }
}

#[test]
fn many_failed_nodes_fit_one_screen() {
    let mut world = fleet(0);
    let status = json!({"syncStatus": "Failed", "lastSyncError": "a\u{1b}[2Jb"});
    let state =
        |number| object(json!({"metadata": {"name": format!("n{number}")}, "status": status}));
    world.node_states = Readable::Read((0..100).map(state).collect());
    let screen = StatusReport::new(&world).narrow_text().unwrap();
    for said in [
        "and 95 more nodes",
        "and 95 more problems",
        "node n0: a\\u001b[2Jb",
    ] {
        assert!(screen.contains(said), "{said}: {screen}");
    }
    assert!(screen.lines().count() <= 30, "{screen}");
}

#[test]
fn without_an_operator_the_screen_has_the_verdict_and_the_remedy() {
    let mut world = world();
    (world.config, world.deployments, world.daemon_sets) = (
        unknown_kind(),
        Readable::Read(Vec::new()),
        Readable::Read(Vec::new()),
    );
    for configuration in world.configurations.values_mut() {
        *configuration = Readable::Read(None);
    }
    assert_eq!(
        StatusReport::new(&world).text(false).unwrap(),
        "Unhealthy: the operator is not installed in namespace sriov\n    -> install the Helm chart, or choose another cluster with --context\n"
    );
}

#[test]
fn the_node_that_drains_comes_before_those_that_wait() {
    let name = |number: usize| format!("gpu-r12-u{number:02}.rack-7.fra1.prod.example.com");
    let state = |number| {
        let current = if number == 9 { "Draining" } else { "Idle" };
        let annotations = json!({DESIRED_STATE: "Drain_Required", CURRENT_STATE: current});
        object(json!({
            "metadata": {"name": name(number), "annotations": annotations},
            "status": {"syncStatus": "InProgress"},
        }))
    };
    let mut world = fleet(0);
    world.node_states = Readable::Read((0..10).map(state).collect());
    let screen = StatusReport::new(&world).narrow_text().unwrap();
    assert!(
        screen.contains(&format!("DRAIN\n{}  Draining", name(9))),
        "{screen}"
    );
    assert!(screen.lines().all(|line| line.len() <= 80), "{screen}");
}

#[test]
fn problems_fit_the_terminal_but_a_pipe_gets_whole_lines() {
    let mut world = fleet(0);
    let status = json!({"syncStatus": "Failed", "lastSyncError": "cannot allocate memory"});
    let state = json!({"metadata": {"name": "worker-0"}, "status": status});
    world.node_states = Readable::Read(vec![object(state)]);
    let report = StatusReport::new(&world);
    let screen = report.narrow_text().unwrap();
    assert!(screen.lines().all(|line| line.len() <= 80), "{screen}");
    let piped = report.text(false).unwrap();
    assert!(piped.contains(&report.problems[0].remedy), "{piped}");
    assert!(piped.split_whitespace().eq(screen.split_whitespace()));
}
