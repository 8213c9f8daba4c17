//! Tests the verdict in the first line and in the JSON.

use super::*;

#[track_caller]
fn assert_verdict(world: &StatusObjects, verdict: &str, said: &str) {
    let report = StatusReport::new(world);
    let screen = report.text(false).unwrap();
    let first = screen.lines().next().unwrap();
    assert_eq!(first, format!("{verdict}: {}", report.summary));
    assert!(first.contains(said), "{first}");
    assert_eq!(json!(report)["verdict"], verdict);
}

#[test]
fn only_a_finished_installation_that_could_be_read_is_healthy() {
    let mut world = world();
    assert_verdict(&world, "Progressing", "has not reconciled");
    world.policies = Readable::Read(Vec::new());
    assert_verdict(&world, "Healthy", "no problems");
    world.secrets.insert(CA_SECRET.to_owned(), denied());
    assert_verdict(&world, "Healthy", "no problems");
    let report = StatusReport::new(&world);
    assert!(
        report
            .text(false)
            .unwrap()
            .contains("Not checked: you have no permission")
    );
    world.lease = denied();
    assert_verdict(&world, "Unknown", "the leader: you have no permission");
    let wide = StatusReport::new(&world).wide_text(false).unwrap();
    assert!(!wide.contains("No problems"), "{wide}");
    world.nodes = denied();
    assert_verdict(&world, "Unknown", "the nodes: you have no permission");
    world.node_states = denied();
    assert_verdict(&world, "Unknown", "the node states: you have no permission");
    world.lease = Readable::Read(None);
    assert_verdict(&world, "Unhealthy", "no replica leads");
    world.config = Readable::Read(None);
    assert_verdict(&world, "Unhealthy", "2 problems. The first: there is no");
}

#[test]
fn a_read_that_times_out_is_unknown_and_no_fault() {
    fn failed<T>(cause: UnreadableCause) -> Readable<T> {
        let unreadable = "failed to list".to_owned();
        Readable::Unreadable(crate::cli::input::cluster::ReadError { unreadable, cause })
    }
    let parts: [fn(&mut StatusObjects, UnreadableCause); 4] = [
        |world, cause| world.pods = failed(cause),
        |world, cause| world.nodes = failed(cause),
        |world, cause| world.nads = failed(cause),
        |world, cause| {
            world
                .networks
                .values_mut()
                .for_each(|it| *it = failed(cause));
        },
    ];
    for fail in parts {
        for (cause, verdict) in [
            (UnreadableCause::Unanswered, "Unknown"),
            (UnreadableCause::ServerError, "Unhealthy"),
        ] {
            let mut world = world();
            world.policies = Readable::Read(Vec::new());
            fail(&mut world, cause);
            assert_verdict(&world, verdict, "failed to list");
        }
    }
    let mut world = world();
    world.budgets = failed(UnreadableCause::Unanswered);
    assert_verdict(&world, "Unknown", "the PodDisruptionBudgets");
}

#[test]
fn the_reason_decides_if_a_config_that_is_not_ready_is_in_progress() {
    let mut world = world();
    world.policies = Readable::Read(Vec::new());
    for (reason, verdict) in [
        ("WaitingForCABundle", "Progressing"),
        ("WaitingForDevicePlugin", "Progressing"),
        ("OperatorConfigSyncFailed", "Unhealthy"),
    ] {
        let mut ready = condition("Ready", "False", "waiting for every API server");
        ready["reason"] = reason.into();
        world.config = Readable::Read(Some(object(config(&[ready]))));
        assert_verdict(&world, verdict, "waiting for every API server");
    }
}

#[test]
fn the_wide_screen_shows_all_nodes_with_their_policies() {
    let mut world = world();
    let nics = json!([{"pciAddress": "0000:01:00.0", "vfGroups": [{"policyName": "mine"}]}]);
    let state = |number| {
        object(json!({"metadata": {"name": format!("n{number}")}, "spec": {"interfaces": nics}}))
    };
    world.node_states = Readable::Read((10..50).map(state).collect());
    let report = StatusReport::new(&world);
    let narrow = report.text(false).unwrap();
    let wide = report.wide_text(false).unwrap();
    assert!(narrow.contains("and 35 more"), "{narrow}");
    assert!(!wide.contains(" more, which"), "{wide}");
    assert_eq!(wide.matches("0000:01:00.0   mine\n").count(), 40, "{wide}");
}

#[test]
fn a_daemon_set_has_five_minutes_to_replace_a_pod() {
    let mut world = world();
    world.policies = Readable::Read(Vec::new());
    let mut updated: Value = daemon_set("sriov-network-config-daemon");
    updated["metadata"]["managedFields"] =
        json!([{"manager": "sriov-operator", "time": world.now}]);
    updated["status"]["numberReady"] = 1.into();
    world.daemon_sets = Readable::Read(vec![
        object(updated.clone()),
        daemon_set("sriov-device-plugin"),
    ]);
    assert_verdict(&world, "Progressing", "replaces its pods");
    let earlier = crate::base::time::before(world.now, std::time::Duration::from_secs(300));
    updated["metadata"]["managedFields"][0]["time"] = json!(earlier);
    world.daemon_sets = Readable::Read(vec![object(updated), daemon_set("sriov-device-plugin")]);
    assert_verdict(&world, "Unhealthy", "1 of 3 pods");
}

#[test]
fn the_first_line_of_a_pause_is_short_and_counts_no_ready_nodes() {
    let mut progressing = condition("Progressing", "False", "");
    progressing["reason"] = json!("Paused");
    let ready = condition(
        "Ready",
        "False",
        "0 of 3 nodes are ready; 3 nodes wait: a long text",
    );
    let mut held: Value = policy("fast", &json!(1));
    held["metadata"]["generation"] = json!(3);
    held["status"] = json!({"conditions": [ready, progressing], "matchedNodeCount": 3});
    let mut world = world();
    world.policies = Readable::Read(vec![object(held)]);
    assert_verdict(
        &world,
        "Progressing",
        ": a change for the nodes of policy/fast waits (Paused)",
    );
}

#[test]
fn the_first_line_names_the_policy_that_has_changed() {
    let mut waiting = condition("Progressing", "False", "");
    waiting["reason"] = json!("Paused");
    let held = |name: &str| {
        let mut held: Value = policy(name, &json!(1));
        held["metadata"]["generation"] = json!(3);
        held["status"] = json!({"conditions": [condition("Ready", "False", ""), waiting], "matchedNodeCount": 3});
        object::<crate::api::SriovNetworkNodePolicy>(held)
    };
    let current = crate::rules::model::ParsedPolicy::new(&held("dpdk"))
        .unwrap()
        .version();
    for (versions, named) in [
        (
            json!({"policy/dpdk": current, "policy/fast": "old"}),
            "fast",
        ),
        (json!({"policy/dpdk": current}), "fast"),
        (
            json!({"policy/dpdk": current, "policy/fast": current, "policy/gone": current}),
            "gone",
        ),
    ] {
        let origin =
            json!({"selectedBy": {"policies": ["dpdk", "fast"]}, "versions": versions, "spec": 1});
        let annotations = json!({crate::api::annotations::SPEC_ORIGIN: origin.to_string()});
        let mut phase = condition("Phase", "True", "");
        phase["reason"] = json!("Ready");
        let state = json!({
            "metadata": {"name": "held", "annotations": annotations, "generation": 3},
            "spec": {}, "status": {"conditions": [waiting, phase]},
        });
        let mut world = world();
        world.policies = Readable::Read(vec![held("dpdk"), held("fast")]);
        world.node_states = Readable::Read(vec![object(state)]);
        assert_verdict(
            &world,
            "Progressing",
            &format!(": the change of policy/{named} waits (Paused)"),
        );
    }
}

#[test]
fn after_an_uninstallation_nothing_is_called_ready_and_no_upgrade_is_advised() {
    let mut world = world();
    world.config = Readable::Read(None);
    world.missing_admission_policies = Readable::Read(vec!["networks"]);
    let screen = StatusReport::new(&world).text(false).unwrap();
    assert!(
        !screen.contains("Policies") && !screen.contains("upgrade"),
        "{screen}"
    );
}
