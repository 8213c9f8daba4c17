//! Tests the text of the screen.

use super::*;

#[test]
fn an_installation_that_is_well_has_no_problems() {
    let report = StatusReport::new(&world());
    assert_eq!(report.problems, []);
    let screen = report.wide_text(false).unwrap();
    for line in [
        "SR-IOV operator in namespace sriov, 2027-01-15T08:00:00Z",
        "Config     SriovOperatorConfig default, generation 3, log level 0",
        "Ready      True since 2027-01-15T07:00:00Z",
        "Leader     operator-1_1_f, renewed 0 s ago",
        "Access     a NetworkPolicy limits who can connect to the webhooks",
        "operator          yes      Deployment op                          2/2",
        "operator-webhook  yes      -                                      -",
        "config-daemon     yes      DaemonSet sriov-network-config-daemon  3/3",
        "injector          no       -                                      -",
        "Certificates: self-signed",
        "Nodes      2 with a node state: 1 Succeeded, 1 Unknown",
        "No problems found.",
    ] {
        assert!(
            screen.lines().any(|shown| shown == line),
            "{line:?} is not a line of\n{screen}"
        );
    }
    assert!(screen.contains("in-process, 1 of 1 pods ready"), "{screen}");
    assert!(
        screen.contains("metricsExporter"),
        "gates are shown:\n{screen}"
    );
    assert!(screen.lines().all(|line| line == line.trim_end()));
}

#[test]
fn a_pause_and_unfinished_nodes_are_shown_although_they_are_no_problems() {
    let mut world = world();
    let Readable::Read(Some(config)) = &mut world.config else {
        panic!("there is no config");
    };
    let paused = (
        "sriovnetwork.openshift.io/rollout-paused".into(),
        "true".into(),
    );
    config.metadata.annotations = Some([paused].into());
    let state = json!({"metadata": {"name": "slow"}, "status": {"syncStatus": "InProgress"}});
    world.node_states = Readable::Read(vec![serde_json::from_value(state).unwrap()]);
    let screen = StatusReport::new(&world).wide_text(false).unwrap();
    for text in ["Rollout    paused", "No problems", "explain node/slow"] {
        assert!(screen.contains(text), "{text:?} is not in\n{screen}");
    }
}

#[test]
fn colors_change_no_text() {
    let report = StatusReport::new(&world());
    let mut colored = report.wide_text(true).unwrap();
    assert!(
        colored.contains("\u{1b}[32mTrue\u{1b}[0m since"),
        "{colored}"
    );
    for code in ["\u{1b}[32m", "\u{1b}[31m", "\u{1b}[33m", "\u{1b}[0m"] {
        colored = colored.replace(code, "");
    }
    assert_eq!(colored, report.wide_text(false).unwrap());
}

#[test]
fn an_open_webhook_port_is_shown_with_the_value_that_closes_it() {
    let mut world = world();
    world.network_policies = Readable::Read(Vec::new());
    let report = StatusReport::new(&world);
    assert_eq!(report.problems, []);
    let screen = report.wide_text(false).unwrap();
    assert!(screen.contains("networkPolicy.webhookClients"), "{screen}");
    let json = serde_json::to_value(&report).unwrap();
    assert_eq!(json["webhookAccess"], "everyone");
}

#[test]
fn replicas_that_can_run_on_every_node_are_shown_with_the_value_that_limits_them() {
    let affinity = |rule: &str, terms| json!({"affinity": {"nodeAffinity": {rule: terms}}});
    let required = "requiredDuringSchedulingIgnoredDuringExecution";
    let preferred = "preferredDuringSchedulingIgnoredDuringExecution";
    for (pod, is_shown) in [
        (json!({}), true),
        (json!({"nodeSelector": {"kubernetes.io/os": "linux"}}), true),
        (affinity(preferred, json!([])), true),
        (json!({"nodeSelector": {"trusted": ""}}), false),
        (affinity(required, json!({"nodeSelectorTerms": []})), false),
    ] {
        let mut world = world();
        let mut deployments = json!(world.deployments.read());
        deployments[0]["spec"]["template"]["spec"] = pod.clone();
        world.deployments = Readable::Read(object(deployments));
        let screen = StatusReport::new(&world).wide_text(false).unwrap();
        let has_advice = screen.contains("set operator.nodeSelector");
        assert_eq!(has_advice, is_shown, "{pod}");
    }
}

#[test]
fn policies_are_in_the_order_in_which_they_apply() {
    let report = StatusReport::new(&world());
    let policies = report.policies.read().unwrap();
    let names: Vec<&str> = policies.iter().map(|policy| policy.name.as_str()).collect();
    assert_eq!(names, ["z", "a", "b", "without"]);
    assert_eq!(policies[0].nics, "ens1f0#0-3 vendor=8086");
    assert_eq!(policies[0].nodes, "node-role.kubernetes.io/worker,zone=a");
}

#[test]
fn unreadable_parts_are_shown_and_are_no_problem() {
    let mut world = world();
    world.config = denied();
    world.daemon_sets = denied();
    world.deployments = denied();
    world.pods = denied();
    world.services = denied();
    world.lease = denied();
    world.policies = denied();
    world.node_states = denied();
    for part in world.configurations.values_mut() {
        *part = denied();
    }
    for part in world.secrets.values_mut() {
        *part = denied();
    }
    let report = StatusReport::new(&world);
    assert_eq!(report.problems, []);
    let screen = report.wide_text(false).unwrap();
    assert!(
        screen.matches("you have no permission to read it").count() > 10,
        "{screen}"
    );
    let json = serde_json::to_value(&report).unwrap();
    assert_eq!(
        json["policies"]["unreadable"],
        "you have no permission to read it"
    );
}

#[test]
fn the_report_contains_no_private_key() {
    let world = world();
    let report = StatusReport::new(&world);
    let text = report.wide_text(false).unwrap() + &serde_json::to_string(&report).unwrap();
    assert!(!text.contains("PRIVATE"), "{text}");
}

#[test]
fn a_later_look_at_the_same_is_same() {
    let first = StatusReport::new(&world());
    let mut later = world();
    later.configurations = BTreeMap::new();
    assert!(!first.is_same(&StatusReport::new(&later)));
    let mut again = first.clone();
    again.observed_at = after(again.observed_at, Duration::from_secs(2));
    assert!(first.is_same(&again));
}

#[test]
fn text_of_the_cluster_is_escaped() {
    let mut world = world();
    let quiet = StatusReport::new(&world).wide_text(false).unwrap();
    world.node_states = Readable::Read(vec![object(json!({
        "metadata": {"name": "a"},
        "spec": {"interfaces": [{"name": "ens1\u{1b}[2J", "pciAddress": "0000:18:00.0", "numVfs": 4}]},
        "status": {"syncStatus": "Fail\ned", "lastSyncError": "first\n\u{1b}]0;second"},
    }))]);
    world.config = Readable::Read(Some(object(config(&[condition("Ready", "True", "x\ny")]))));
    let report = StatusReport::new(&world);
    let shown = report.wide_text(false).unwrap();
    assert!(!quiet.contains(|c: char| c.is_control() && c != '\n'));
    assert!(!shown.contains(|c: char| c.is_control() && c != '\n'));
    for line in [
        "a     ens1\\u001b[2J 4:   ens1\\u001b[2J not listed  Fail\\ned  Failing (no current conditions)  -      0000:18:00.0",
        "Ready      True since 2027-01-15T07:00:00Z: x\\ny",
    ] {
        assert!(shown.lines().any(|shown| shown == line), "{line}\n{shown}");
    }
    assert!(shown.contains("first\\n\\u001b]0;second"), "{shown}");
    let text = serde_json::to_value(&report).unwrap();
    assert_eq!(text["nodes"]["states"][0]["syncStatus"], "Fail\ned");
}

#[test]
fn the_screen_names_the_firewall_for_the_host_network() {
    let mut world = world();
    let mut pod = operator_pod();
    pod["spec"]["hostNetwork"] = json!(true);
    world.pods = Readable::Read(vec![object(operator_pod()), object(pod)]);
    let screen = StatusReport::new(&world).wide_text(false).unwrap();
    assert!(screen.contains("the firewall of the nodes"), "{screen}");
}
