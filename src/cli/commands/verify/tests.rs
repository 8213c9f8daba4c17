//! Tests the verdicts. Each test changes one thing in two pods that pass.

use serde_json::{Value, json};

use super::{
    failure::{FailureCause, FailureCause::*, LastingFailure, TestVerdict},
    manifest::CONTAINER,
    network::{NetworkName, TestedNetwork},
    observed::{NodeSupply, ObservedPod},
    report::VerifyReport,
    verdict::judge,
};
use crate::{
    api::annotations::NETWORK_STATUS,
    cli::output::Report,
    testing::{merged, object},
};

fn network() -> TestedNetwork {
    TestedNetwork {
        namespace: "default".to_owned(),
        name: "fast".to_owned(),
        resources: vec!["openshift.io/fast".to_owned()],
        ..TestedNetwork::from_config(
            r#"{"name": "inner", "vlan": 10, "ipam": {"type": "host-local"}}"#,
        )
    }
}

/// Returns a pod whose container has this state. The first of the two NICs of its node has the VF.
fn pod(node: &str, ips: &[&str], state: &Value) -> ObservedPod {
    let attached = json!([
        {"name": "cluster", "interface": "eth0", "ips": ["10.0.0.1"]},
        {"name": "default/fast", "interface": "net1", "ips": ips, "device-info": {"pci": {"pci-address": "0000:01:10.0"}}},
    ]);
    let container = json!({"name": CONTAINER, "image": "", "imageID": "", "ready": false, "restartCount": 0, "state": state});
    let mut pod = ObservedPod {
        pod: object(json!({
            "metadata": {"name": "p", "annotations": {NETWORK_STATUS: attached.to_string()}},
            "spec": {"nodeName": node, "containers": []},
            "status": {"containerStatuses": [container]},
        })),
        ..ObservedPod::default()
    };
    set_speeds(&mut pod, ["1000 Mb/s"; 2]);
    pod
}

fn set_speeds(pod: &mut ObservedPod, speeds: [&str; 2]) {
    let wanted = |pci| json!({"pciAddress": pci, "vfGroups": [{"resourceName": "fast"}]});
    pod.node_state = object(json!({
        "spec": {"interfaces": [wanted("a"), wanted("b")]},
        "status": {"interfaces": [
            {"name": "ens1", "pciAddress": "a", "linkSpeed": speeds[0], "Vfs": [{"vfID": 0, "pciAddress": "0000:01:10.0"}]},
            {"name": "ens2", "pciAddress": "b", "linkSpeed": speeds[1]},
        ]},
    }));
}

fn ended(report: &Value) -> Value {
    json!({"terminated": {"exitCode": 0, "message": report.to_string()}})
}

fn responder() -> ObservedPod {
    pod("a", &["192.0.2.1", "fe80::1"], &json!({"running": {}}))
}

/// Returns a sender whose report differs from a good one by this merge patch of its path.
fn sender(node: &str, patch: &Value) -> ObservedPod {
    let sizes = json!({"peerMtu": 9000, "tested": 9000, "outbound": 9000, "inbound": 9000});
    let path = merged(json!({"peer": "192.0.2.1", "sizes": sizes}), patch);
    let report = json!({"interface": {"mtu": 9000, "hasCarrier": true}, "paths": [path]});
    pod(node, &["192.0.2.2"], &ended(&report))
}

/// Returns a pod without a sandbox.
fn pending(node: &str, status: Value) -> ObservedPod {
    let mut pod = pod(node, &[], &json!({}));
    pod.pod.metadata.annotations = None;
    pod.pod.status = object(status);
    pod
}

#[track_caller]
fn assert_fails(pods: &[ObservedPod], cause: FailureCause, said: &str) {
    let (TestVerdict::Failed(failure) | TestVerdict::Failing(failure, _)) = judge(&network(), pods)
    else {
        panic!("{:?}", judge(&network(), pods));
    };
    assert_eq!(failure.cause, cause, "{failure:?}");
    let text = VerifyReport::new(&network(), pods, Some(failure));
    let text = text.text(false).unwrap();
    assert!(text.starts_with("Network default/fast failed"), "{text}");
    assert!(text.contains(said), "{said:?} is not in\n{text}");
}

#[test]
fn a_test_on_one_node_says_what_it_did_not_cover() {
    for (node, is_complete) in [("b", true), ("a", false)] {
        let pods = [responder(), sender(node, &json!({}))];
        assert_eq!(judge(&network(), &pods), TestVerdict::Passed);
        let report = VerifyReport::new(&network(), &pods, None);
        let text = report.text(false).unwrap();
        assert_eq!(report.not_covered.is_empty(), is_complete, "{text}");
        assert_eq!(text.contains("inside the NIC"), !is_complete, "{text}");
        assert_eq!(text.contains("Warning: host-local"), is_complete, "{text}");
        for said in [
            "Network default/fast passed",
            "p    a     ens1  0000:01:10.0  192.0.2.1  9000",
            "192.0.2.1  yes      9000 bytes    9000 bytes",
        ] {
            assert!(text.contains(said), "{said:?} is not in\n{text}");
        }
    }
}

#[test]
fn no_verdict_is_given_before_the_sender_has_ended() {
    let running = pod("b", &["192.0.2.2"], &json!({"running": {}}));
    for pods in [
        vec![pending("", json!({}))],
        vec![responder()],
        vec![responder(), pending("b", json!({}))],
        vec![responder(), running],
    ] {
        assert!(matches!(judge(&network(), &pods), TestVerdict::Waiting(_)));
    }
    let stopped = ended(&json!({"interface": {"mtu": 1500, "hasCarrier": true}}));
    let pods = [responder(), pod("b", &["192.0.2.2"], &stopped)];
    assert_fails(&pods, ProbeFailed, "before the end");
}

#[test]
fn packets_inside_a_nic_do_not_hide_a_pulled_cable() {
    let mut pods = [responder(), sender("a", &json!({}))];
    set_speeds(&mut pods[0], ["1000 Mb/s", "-1 Mb/s"]);
    assert_eq!(judge(&network(), &pods), TestVerdict::Passed, "another NIC");
    set_speeds(&mut pods[0], ["-1 Mb/s", "1000 Mb/s"]);
    assert_fails(&pods, NoLink, "ens1 of node a has no link");
    pods[1] = sender("b", &json!({"sizes": null}));
    assert_fails(&pods, NoLink, "ens1 of node a has no link");
    pods[1] = sender("b", &json!({}));
    assert_eq!(judge(&network(), &pods), TestVerdict::Passed, "outdated");
}

#[test]
fn a_vf_without_a_carrier_fails_before_the_node_state_shows_it() {
    let report = ended(&json!({"interface": {"mtu": 1500, "hasCarrier": false}}));
    let mut pods = [pod("a", &["192.0.2.1"], &report), pending("a", json!({}))];
    assert_fails(&pods, NoLink, "ens1 of node a probably has no link");
    set_speeds(&mut pods[0], ["-1 Mb/s"; 2]);
    assert_fails(&pods, NoLink, "ens1 of node a has no link");
}

#[test]
fn lost_packets_are_explained() {
    let mut pods = [responder(), sender("b", &json!({"sizes": null}))];
    assert_fails(&pods, NoAnswer, "carry VLAN 10");
    let report = json!({"interface": {"mtu": 9000, "hasCarrier": true}, "requests": 3});
    pods[0] = pod("a", &["192.0.2.1"], &ended(&report));
    assert_fails(&pods, NoAnswer, "only one direction");
    for (sizes, cause, said) in [
        (json!({"peerMtu": 1500}), MtuMismatch, "node a has 1500"),
        (
            json!({"outbound": 1500, "inbound": 1500}),
            MtuNotCarried,
            "between the nodes b and a has 1500 bytes",
        ),
        (
            json!({"inbound": 8996}),
            MtuNotCarried,
            "from node a to node b has 8996 bytes",
        ),
    ] {
        let pods = [responder(), sender("b", &json!({"sizes": sizes}))];
        assert_fails(&pods, cause, said);
    }
}

#[test]
fn wrong_addresses_are_explained() {
    let running = json!({"running": {}});
    let pods = [responder(), pod("b", &["192.0.2.1"], &running)];
    assert_fails(&pods, DuplicateAddress, "192.0.2.1, because host-local");
    let pods = [pod("a", &["fe80::1"], &running)];
    assert_fails(&pods, NoAddress, "host-local gave it no IP address");
    let verdict = judge(&TestedNetwork::from_config(r#"{"ipam": {}}"#), &pods);
    assert!(
        format!("{verdict:?}").contains("has no IPAM"),
        "{verdict:?}"
    );
    let mut pods = [responder()];
    pods[0].pod.metadata.annotations = None;
    assert_fails(&pods, NetworkNotAttached, "Multus");
}

#[test]
fn a_probe_without_a_result_is_explained() {
    let failed = |message| json!({"terminated": {"exitCode": 2, "message": message}});
    for (state, cause, said) in [
        (
            failed("error: unrecognized subcommand 'probe'\n\nUsage: sriov-operator <COMMAND>"),
            ImageWithoutProbe,
            "upgrade the operator",
        ),
        (failed("exec format error"), ProbeFailed, "exec format"),
        (ended(&json!({})), UserspaceDriver, "vfio-pci"),
        (
            json!({"waiting": {"reason": "ImagePullBackOff", "message": "denied"}}),
            ImagePullFailed,
            "pull secret",
        ),
    ] {
        assert_fails(&[pod("a", &["192.0.2.1"], &state)], cause, said);
    }
}

#[test]
fn a_failure_with_an_unknown_message_names_a_step() {
    let crashed = json!({"terminated": {"exitCode": 2}});
    let not_created = json!({"waiting": {"reason": "CreateContainerError"}});
    let report = json!({"interface": {"mtu": 9000, "hasCarrier": true}, "error": "failed"});
    for (state, said) in [
        (crashed, "--image"),
        (not_created, "--image"),
        (ended(&report), "may use UDP sockets"),
    ] {
        assert_fails(&[pod("a", &["192.0.2.1"], &state)], ProbeFailed, said);
    }
    let condition = json!({
        "type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "no fit",
    });
    let pods = [pending("", json!({"conditions": [condition]}))];
    assert_fails(&pods, Unschedulable, "check the taints");
}

#[test]
fn a_pod_without_a_node_is_explained_by_the_nodes() {
    let node = |count: &str, spec: Value| {
        object(
            json!({"metadata": {}, "spec": spec, "status": {"allocatable": {"openshift.io/fast": count}}}),
        )
    };
    let tainted = json!({"taints": [{"key": "k", "effect": "NoSchedule"}]});
    let message = crate::testing::messages::newest("vfs");
    let condition = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": message});
    let mut pods = [pending("", json!({"conditions": [condition]}))];
    let mut supply = NodeSupply::default();
    for (node, cause, said) in [
        (node("0", json!({})), ResourceNotOffered, "rollout status"),
        (node("4", tainted), Unschedulable, "--nodes"),
        (node("4", json!({})), NoFreeVf, "numVfs"),
        (node("4", json!({})), NoFreeVf, "range in pfNames"),
    ] {
        supply.add(&node, &network(), false);
        pods[0].supply = Some(supply);
        assert_fails(&pods, cause, said);
    }
    let rejected = json!({"phase": "Failed", "reason": "UnexpectedAdmissionError"});
    assert_fails(&[pending("a", rejected)], PodRejected, "explain node/a");
}

#[test]
fn a_cni_error_is_final_only_after_some_time() {
    let event = |message: &str, count: u32| {
        object(
            json!({"metadata": {}, "involvedObject": {}, "reason": "FailedCreatePodSandBox", "message": message, "count": count}),
        )
    };
    let mut pods = [pending("a", json!({}))];
    for (message, cause, said) in [
        ("failed to find plugin \"x\"", CniError, "lacks a plugin"),
        ("failed to find plugin \"multus\"", CniError, "/usr/lib/cni"),
        ("VF ibs1v0 GUID is not valid", CniError, "has no GUID"),
        ("IPAM plugin returned missing IP config", NoAddress, "--ips"),
        (
            "plugin type=\"own\" failed",
            CniError,
            "from the CNI plugin own",
        ),
        (
            "error adding container to network cbr0: IPAM plugin returned missing IP config",
            CniError,
            "pod of the cluster network",
        ),
        ("deadline exceeded", CniError, "deadline exceeded"),
    ] {
        pods[0].events = vec![event(message, 1)];
        assert_fails(&pods, cause, said);
    }
    // The kubelet makes this many attempts while Multus restarts.
    pods[0].events.push(event("deadline exceeded", 10));
    let verdict = judge(&network(), &pods);
    assert!(matches!(verdict, TestVerdict::Failing(_, limit) if limit.as_secs() == 120));
    for (message, seconds) in [
        ("CmdAdd (shim): failed to send CNI request", 120),
        ("invalid CIDR", 15),
        ("error adding container to network cbr0: invalid CIDR", 120),
        ("error adding container to network fast: invalid CIDR", 15),
        ("error adding container to network inner: invalid CIDR", 15),
    ] {
        pods[0].events = vec![event(message, 1)];
        let verdict = judge(&network(), &pods);
        assert!(matches!(verdict, TestVerdict::Failing(_, limit) if limit.as_secs() == seconds));
    }
    pods[0].pod.metadata = responder().pod.metadata;
    assert!(matches!(judge(&network(), &pods), TestVerdict::Waiting(_)));
}

#[test]
fn the_progress_shows_each_cause_once() {
    let mut known = None;
    for (cause, what, shown) in [
        (CniError, "sandbox 1", "sandbox 1"),
        (CniError, "sandbox 2", "sandbox 1"),
        (ImagePullFailed, "no image", "no image"),
    ] {
        let lasting = LastingFailure::follow(&mut known, &cause.with(what, ""));
        assert_eq!(lasting.what, shown);
    }
}

#[test]
fn vfio_needs_no_pod() {
    let policy = |resource: &str, driver: &str| {
        let spec = json!({"resourceName": resource, "deviceType": driver, "numVfs": 4, "nicSelector": {}, "nodeSelector": {}});
        object(json!({"metadata": {"name": "dpdk"}, "spec": spec}))
    };
    let find = |policies: &[_]| network().find_userspace_driver(policies);
    let failure = find(&[policy("fast", "vfio-pci"), policy("x", "netdevice")]).unwrap();
    assert!(failure.what.contains("dpdk binds the VFs to vfio-pci"));
    assert_eq!(find(&[policy("x", "vfio-pci")]), None);
    let mixed = [policy("fast", "vfio-pci"), policy("fast", "netdevice")];
    assert_eq!(find(&mixed), None);
}

#[test]
fn a_network_is_read_from_its_name_and_its_first_plugin() {
    let config =
        r#"{"plugins": [{"link_state": "enable", "vlan": 0, "ipam": {"type": "dhcp"}}, {}]}"#;
    let network = TestedNetwork::from_config(config);
    assert!(network.is_carrier_forced);
    assert_eq!(
        (network.ipam.as_deref(), network.vlan),
        (Some("dhcp"), None)
    );
    let namespace = NetworkName::parse("app/fast").unwrap().namespace;
    assert_eq!(namespace.as_deref(), Some("app"));
    for invalid in ["", "a/", "/a", "a/b/c", "A", "a,b=c"] {
        assert!(NetworkName::parse(invalid).is_err(), "{invalid}");
    }
}
