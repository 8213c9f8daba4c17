//! Tests the report about nodes, networks, MachineConfigPools and drains.

use super::*;
use crate::{
    cli::input::cluster::daemon_log::{DaemonLog, LoggedError},
    rules::node::config_daemon::known_errors,
};

#[test]
fn nodes_have_wanted_and_reported_vfs_and_drains() {
    let mut world = world();
    let groups = json!([
        {"resourceName": "fast", "vfRange": "0-1", "policyName": "a"},
        {"resourceName": "slow", "vfRange": "2-3", "policyName": "b"},
    ]);
    let nic = |name: &str, address: &str| json!({"name": name, "pciAddress": address, "numVfs": 4, "vfGroups": groups});
    world.node_states = Readable::Read(vec![
        object(json!({"metadata": {"name": "a-idle"}, "status": {"syncStatus": "Succeeded"}})),
        object(json!({
            "metadata": {"name": "b-busy", "annotations": {
                "sriovnetwork.openshift.io/desired-state": "Drain_Required",
                "sriovnetwork.openshift.io/current-state": "Draining",
                "sriovnetwork.openshift.io/drain-started": "2027-01-15T07:00:00Z",
            }},
            "spec": {"interfaces": [nic("ens1f0", "0000:18:00.0"), nic("ens1f1", "0000:18:00.1")]},
            "status": {
                "syncStatus": "InProgress",
                "interfaces": [{"name": "ens1f0", "pciAddress": "0000:18:00.0", "numVfs": 2}],
            },
        })),
    ]);
    let report = StatusReport::new(&world);
    let shown = report.wide_text(false).unwrap();
    let lines: Vec<&str> = shown.lines().collect();
    let head = lines
        .iter()
        .position(|line| line.starts_with("NODE "))
        .unwrap();
    let busy = lines[head + 1];
    for part in [
        "b-busy",
        "ens1f0 4: fast 0-1, slow 2-3; ens1f1 4: fast 0-1, slow 2-3",
        "ens1f0 2; ens1f1 not listed",
        "InProgress",
        "Draining, requested Drain_Required, since 2027-01-15T07:00:00Z",
    ] {
        assert!(busy.contains(part), "{busy}");
    }
    assert!(lines[head + 2].starts_with("a-idle"), "{shown}");
    let value = serde_json::to_value(&report).unwrap();
    let node = &value["nodes"]["states"][1];
    assert_eq!(node["interfaces"][0]["reportedVfs"], 2);
    assert_eq!(node["interfaces"][1]["reportedVfs"], Value::Null);
    assert_eq!(node["interfaces"][0]["vfGroups"][1]["policyName"], "b");
    assert_eq!(node["drain"]["current"], "Draining");
    assert_eq!(value["nodes"]["states"][0]["name"], "a-idle");
    assert!(value["nodes"]["states"][0].get("drain").is_none());
}

#[test]
fn long_states_of_a_node_are_shortened() {
    let mut world = world();
    let long = "x".repeat(100_000);
    world.node_states = Readable::Read(vec![object(json!({
        "metadata": {"name": "a", "annotations": {"sriovnetwork.openshift.io/desired-state": long}},
        "status": {"syncStatus": long, "lastSyncError": long},
    }))]);
    let shown = StatusReport::new(&world).wide_text(false).unwrap();
    assert!(shown.len() < 10_000, "{} bytes", shown.len());
}

#[test]
fn networks_have_their_nads_and_problems() {
    let mut world = world();
    world.nodes = offering("fast");
    let ready = json!([{"type": "Ready", "status": "True", "message": "fine"}]);
    let missing =
        json!([{"type": "Ready", "status": "False", "message": "namespace b does not exist"}]);
    let networks = vec![
        network("good", "a", &ready),
        network("waiting", "b", &missing),
        network("new", "", &json!([])),
    ];
    world
        .networks
        .insert(NetworkKind::Sriov, Readable::Read(networks));
    world.nads = Readable::Read(vec![object(json!({"metadata": {
        "name": "good", "namespace": "a",
        "annotations": {"sriovnetwork.openshift.io/owner-ref": "SriovNetwork.sriovnetwork.openshift.io/sriov/good"},
    }}))]);
    let report = StatusReport::new(&world);
    let shown = report.wide_text(false).unwrap();
    for line in [
        "SriovNetwork sriov/good     fast      a/good         True",
        "SriovNetwork sriov/waiting  fast      none in b      False: namespace b does not exist",
        "SriovNetwork sriov/new      fast      none in sriov  not reconciled yet",
    ] {
        assert!(shown.contains(line), "{line}\n{shown}");
    }
    let problems: Vec<&str> = report
        .problems
        .iter()
        .map(|problem| problem.what.as_str())
        .collect();
    assert_eq!(
        problems,
        ["SriovNetwork sriov/waiting is not ready: namespace b does not exist"]
    );
    let value = serde_json::to_value(&report).unwrap();
    assert_eq!(value["networks"][0]["definitions"], json!(["a/good"]));
    assert!(
        value.get("machineConfigPools").is_none(),
        "it is no OpenShift"
    );
}

#[test]
fn the_condition_of_an_earlier_version_of_a_network_is_no_problem() {
    for (generation, expected) in [(3, 1), (4, 0)] {
        let mut network: Value = network("net", "", &json!([condition("Ready", "False", "x")]));
        network["metadata"]["generation"] = json!(generation);
        let found = problems(|world| {
            world.nodes = offering("fast");
            let networks = Readable::Read(vec![object(network)]);
            world.networks.insert(NetworkKind::Sriov, networks);
        });
        assert_eq!(found.len(), expected, "{found:?}");
    }
}

#[test]
fn a_network_needs_a_policy_or_another_device_plugin() {
    let add_network = |world: &mut StatusObjects| {
        let networks = Readable::Read(vec![network("net", "", &json!([]))]);
        world.networks.insert(NetworkKind::Sriov, networks);
    };
    one_problem(
        &["sriov/net", "no policy creates the resource fast"],
        add_network,
    );
    let offered = problems(|world| {
        add_network(world);
        world.nodes = offering("fast");
    });
    let created = problems(|world| {
        add_network(world);
        let mut policy: Value = policy("a", &json!(1));
        policy["spec"]["resourceName"] = "fast".into();
        world.policies = Readable::Read(vec![object(policy)]);
    });
    assert_eq!([offered, created].concat(), [""; 0]);
}

#[test]
fn a_policy_that_is_not_ready_is_a_problem_unless_it_progresses_or_is_held() {
    for (reason, expected) in [
        ("NotProgressing", 1),
        ("SomeNodesProgressing", 0),
        ("Paused", 0),
    ] {
        let mut world = world();
        let mut policy = policy::<Value>("a", &json!(1));
        let mut progressing = condition("Progressing", "False", "");
        progressing["reason"] = reason.into();
        policy["metadata"]["generation"] = 3.into();
        policy["status"] =
            json!({"conditions": [condition("Ready", "False", "no VF"), progressing]});
        world.policies = Readable::Read(vec![object(policy)]);
        let report = StatusReport::new(&world);
        assert_eq!(report.problems.len(), expected, "{reason}");
        assert!(
            report
                .problems
                .iter()
                .all(|problem| problem.what.ends_with("a is not ready: no VF"))
        );
        let shown = report.wide_text(false).unwrap();
        assert!(shown.contains("zone=a  False"), "{shown}");
    }
}

#[test]
fn a_node_shows_how_many_vfs_it_offers() {
    let state = |range: &str| {
        let group = json!({"resourceName": "fast", "vfRange": range});
        let nics = json!([{"name": "ens1", "pciAddress": "a", "numVfs": 4, "vfGroups": [group]}]);
        let status = json!({"syncStatus": "Succeeded", "interfaces": nics});
        Readable::Read(vec![object(
            json!({"metadata": {"name": "bm-0"}, "spec": {"interfaces": nics}, "status": status}),
        )])
    };
    let mut world = world();
    (world.nodes, world.node_states) = (offering("fast"), state("0-1"));
    let shown = StatusReport::new(&world).wide_text(false).unwrap();
    assert!(
        shown.contains("  fast 2  ") && shown.contains("No problems"),
        "{shown}"
    );
    one_problem(&["bm-0 (offers 2 of 4 VFs of fast)"], |world| {
        (world.nodes, world.node_states) = (offering("fast"), state("0-3"));
    });
}

#[test]
fn on_openshift_the_machine_config_pools_are_shown() {
    let mut world = world();
    let pool = |name: &str, record: &str, paused: bool| {
        object(json!({
            "metadata": {"name": name, "annotations": {"sriovnetwork.openshift.io/state": record}},
            "spec": {"paused": paused},
        }))
    };
    world.machine_pools = Readable::Read(vec![
        pool("workers", "Paused", true),
        pool("admins", "Idle", true),
        pool("other", "Idle", false),
    ]);
    world.machine_configs = Readable::Read(vec![object(
        json!({"metadata": {"name": "00-other-ovs-hw-offload"}}),
    )]);
    let shown = StatusReport::new(&world).wide_text(false).unwrap();
    for line in [
        "workers            by the operator, for a drain  no",
        "admins             by others                     no",
        "other              no                            configured",
    ] {
        assert!(shown.contains(line), "{line}\n{shown}");
    }
}

#[test]
fn nodes_without_progress_are_a_problem() {
    let said = [
        "nodes are not configured: n: no progress",
        "explain node/NAME",
    ];
    one_problem(&said, |world| {
        let stalled = condition("NodesStalled", "True", "n: no progress");
        let conditions = [condition("Ready", "True", ""), stalled];
        world.config = Readable::Read(Some(object(config(&conditions))));
    });
}

/// Newer config daemons report their errors in a condition.
#[test]
fn errors_of_config_daemons_are_problems() {
    let state = json!({"metadata": {"name": "n"}, "status": {"lastSyncError": "no space left"}});
    one_problem(&["node n", "no space left"], |world| {
        world.node_states = Readable::Read(vec![object(state)]);
    });
}

/// Released config daemons write their errors only to their log.
#[test]
fn the_log_of_a_config_daemon_is_quoted_with_the_remedy() {
    let log = |errors| DaemonLog {
        pod: "daemon-x".to_owned(),
        errors,
        has_failed: false,
    };
    let text = "write /sys/x/sriov_numvfs: cannot allocate memory".to_owned();
    let known = known_errors::find(&text);
    let errors = Readable::Read(vec![LoggedError { text, known }]);
    let said = [
        "node bm-0 makes no progress",
        "sriov_numvfs: cannot",
        "pci=realloc",
    ];
    one_problem(&said, |world| {
        world.daemon_logs = [("bm-0".to_owned(), log(errors))].into();
    });
    let unreadable = "you have no permission to get pods/log in namespace sriov".to_owned();
    let said = [&*unreadable.clone(), "explain node/bm-0"];
    one_problem(&said, |world| {
        let cause = UnreadableCause::Forbidden;
        let denied =
            Readable::Unreadable(crate::cli::input::cluster::ReadError { unreadable, cause });
        world.daemon_logs = [("bm-0".to_owned(), log(denied))].into();
    });
    let quiet = problems(|world| {
        world.daemon_logs = [("bm-0".to_owned(), log(Readable::Read(Vec::new())))].into();
    });
    assert_eq!(quiet, [""; 0]);
}

#[test]
fn drains_that_are_held_up_are_a_problem() {
    one_problem(&["cannot drain nodes: n: pod x stays"], |world| {
        let mut draining = condition("Draining", "True", "n: pod x stays");
        draining["reason"] = "DrainBlocked".into();
        let conditions = [condition("Ready", "True", ""), draining];
        world.config = Readable::Read(Some(object(config(&conditions))));
    });
}

#[test]
fn infiniband_vfs_without_guids_are_a_problem() {
    one_problem(&["no GUID: n (ibs1)", "explain node/n"], |world| {
        let guid = "00:00:00:00:00:00:00:00";
        let vf = json!({"vfID": 0, "pciAddress": "b", "driver": "mlx5_core", "guid": guid});
        let nic =
            json!({"name": "ibs1", "pciAddress": "a", "numVfs": 1, "linkType": "IB", "Vfs": [vf]});
        let wanted = json!({"pciAddress": "a", "numVfs": 1, "vfGroups": [{"vfRange": "0-0"}]});
        world.node_states = Readable::Read(vec![object(json!({
            "metadata": {"name": "n"}, "spec": {"interfaces": [wanted]},
            "status": {"syncStatus": "Succeeded", "interfaces": [nic]},
        }))]);
    });
}
