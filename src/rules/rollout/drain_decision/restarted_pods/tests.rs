//! Tests which pods restart, and how long their node counts as unavailable.

use serde_json::{Value, json};

use super::*;
use crate::{
    api::annotations::{NETWORK_STATUS, RESTART_AFTER_DRAIN},
    rules::drain::VfResources,
    testing::{merged, object},
};

const VF: &str = "0000:19:02.0";

/// Returns a ready pod of a DaemonSet that has the VF.
fn pod(uid: &str, patch: &Value) -> DrainedPod {
    let owner = json!({"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "a", "uid": "1", "controller": true});
    let networks = json!([{"device-info": {"pci": {"pci-address": VF}}}]).to_string();
    let pod = json!({
        "metadata": {"uid": uid, "ownerReferences": [owner], "annotations": {NETWORK_STATUS: networks}},
        "spec": {"containers": [{"resources": {"requests": {"a.io/fast": "1"}}}]},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]},
    });
    DrainedPod::new(
        object(merged(pod, patch)),
        &VfResources::new("a.io", ["fast"]),
    )
}

fn annotated(key: &str, value: impl Into<Value>) -> Value {
    json!({"metadata": {"annotations": {key: value.into()}}})
}

/// Returns a node state that wants `wanted` VFs, and reports `count` VFs with these fields.
fn state(sync: &str, wanted: u8, count: u8, vf: &Value) -> SriovNetworkNodeState {
    let kind = if vf["driver"] == "vfio-pci" {
        "vfio-pci"
    } else {
        "netdevice"
    };
    let group = json!({"resourceName": "fast", "vfRange": "0-0", "deviceType": kind, "vdpaType": vf["vdpaType"]});
    let nic =
        json!({"pciAddress": "0000:18:00.0", "numVfs": wanted, "mtu": 9000, "vfGroups": [group]});
    let vf = merged(json!({"vfID": 0, "pciAddress": VF, "driver": "iavf"}), vf);
    let vfs = (count > 0).then_some([vf]);
    let reported = json!({"pciAddress": "0000:18:00.0", "numVfs": count, "Vfs": vfs});
    let written =
        json!({"manager": "daemon", "subresource": "status", "time": "2027-01-01T00:01:00Z"});
    object(json!({
        "metadata": {"managedFields": [written]},
        "spec": {"interfaces": (wanted > 0).then_some([nic])},
        "status": {"syncStatus": sync, "interfaces": [reported]},
    }))
}

fn drained(vf: &Value) -> RestartedPods {
    RestartedPods {
        before: Some(NodeVfs::new(&state("InProgress", 2, 2, vf))),
        ..RestartedPods::default()
    }
}

#[test]
fn only_a_successful_report_that_shows_the_loss_restarts_a_pod() {
    let (in_pod, on_host) = (json!({}), json!({"name": "eth0"}));
    let vfio = json!({"driver": "vfio-pci"});
    for (case, before, sync, count, after, restarts) in [
        ("intact", &in_pod, "Succeeded", 2, &in_pod, false),
        ("intact with VFIO", &vfio, "Succeeded", 2, &vfio, false),
        ("no result", &in_pod, "InProgress", 2, &on_host, false),
        ("on the host", &in_pod, "Succeeded", 2, &on_host, true),
        (
            "gone from its own bus",
            &in_pod,
            "Succeeded",
            0,
            &in_pod,
            true,
        ),
        ("another driver", &in_pod, "Succeeded", 2, &vfio, true),
        ("created again", &vfio, "Succeeded", 4, &vfio, true),
    ] {
        for (value, may_restart) in [(Value::Null, true), ("false".into(), false)] {
            let pods = [pod("old", &annotated(RESTART_AFTER_DRAIN, value))];
            let mut drain = drained(before);
            let left = drain.judge(&pods, &state(sync, count, count, after));
            assert_eq!(left.len(), usize::from(restarts && !may_restart), "{case}");
            let chosen = drain.choose_lost(&pods).len();
            assert_eq!(chosen, usize::from(restarts && may_restart), "{case}");
        }
    }
}

#[test]
fn a_pod_that_waits_for_its_sandbox_after_a_boot_stays() {
    for (status, restarts) in [("False", 0), ("True", 1)] {
        let sandbox = json!({"type": "PodReadyToStartContainers", "status": status});
        let patch = json!({"status": {"conditions": [sandbox]}});
        let pods = [pod(
            "a",
            &merged(patch, &annotated(RESTART_AFTER_DRAIN, "true")),
        )];
        let mut drain = RestartedPods::default();
        assert_eq!(drain.choose_annotated(&pods).len(), restarts, "{status}");
        drain.judge(&pods, &state("Succeeded", 4, 4, &json!({"name": "eth0"})));
        assert_eq!(drain.choose_lost(&pods).len(), restarts, "{status}");
    }
}

#[test]
fn a_pod_that_has_got_its_vf_after_the_change_stays() {
    let report = |sync| state(sync, 4, 4, &json!({"name": "eth0"}));
    let mut drain = drained(&json!({}));
    drain.judge(&[], &report("InProgress"));
    let pods = [pod("new", &json!({}))];
    drain.judge(&pods, &report("Succeeded"));
    assert!(drain.choose_lost(&pods).is_empty());

    // A new leader has only the times.
    for (time, restarts) in [("2027-01-01T00:00:58Z", 0), ("2027-01-01T00:00:00Z", 1)] {
        let sandbox = json!({"type": "PodReadyToStartContainers", "status": "True", "lastTransitionTime": time});
        let pods = [pod("a", &json!({"status": {"conditions": [sandbox]}}))];
        let mut drain = RestartedPods::default();
        drain.judge(&pods, &report("Succeeded"));
        assert_eq!(drain.choose_lost(&pods).len(), restarts, "{time}");
    }
}

#[test]
fn a_pod_restarts_early_only_if_the_change_destroys_a_vf_that_it_can_have_open() {
    let (vfio, vhost) = (json!({"driver": "vfio-pci"}), json!({"vdpaType": "vhost"}));
    let vdpa = json!([{"device-info": {"vdpa": {"pci-address": VF}}}]).to_string();
    let other = json!([{"device-info": {"pci": {"pci-address": "0000:20:02.0"}}}]).to_string();
    for (vf, wanted, patch, restarts) in [
        (&vfio, 4, json!({}), 1),
        (&vfio, 0, json!({}), 1),
        (&vfio, 2, json!({}), 0),
        (&vfio, 4, annotated(NETWORK_STATUS, other), 0),
        (&vfio, 4, annotated(NETWORK_STATUS, Value::Null), 1),
        (&vfio, 0, annotated(NETWORK_STATUS, Value::Null), 1),
        (&vfio, 2, annotated(NETWORK_STATUS, Value::Null), 0),
        (&vfio, 4, annotated(RESTART_AFTER_DRAIN, "false"), 0),
        (&vhost, 4, annotated(NETWORK_STATUS, vdpa.clone()), 1),
        (&vhost, 2, annotated(NETWORK_STATUS, vdpa), 0),
        (&json!({"vdpaType": "virtio"}), 4, json!({}), 0),
        (&json!({}), 4, json!({}), 0),
    ] {
        let state = state("InProgress", wanted, 2, vf);
        let pods = [pod("old", &patch)];
        let node = object(json!({"metadata": {}}));
        let chosen = RestartedPods::default().choose_early(&pods, &node, &NodeVfs::new(&state));
        assert_eq!(chosen.len(), restarts, "{vf} {wanted} {patch}");
        let is_watched = NodeStateSummary::of(&state).unwrap().details.vfio.is_some();
        assert_eq!(is_watched, *vf == vfio || *vf == vhost, "{vf}");
    }
}

#[test]
fn a_node_is_unavailable_until_its_report_is_judged_and_the_successors_are_ready() {
    let report = |wanted| state("Succeeded", wanted, wanted, &json!({"name": "eth0"}));
    let waits = |drain: &RestartedPods, pods: &[DrainedPod], wanted| {
        drain.keeps_node_unavailable(
            pods,
            &NodeStateSummary::of(&report(wanted)).unwrap(),
            PLACED_WITHIN,
        )
    };
    let old = [pod("old", &json!({}))];
    let declining = [pod("a", &annotated(RESTART_AFTER_DRAIN, "false"))];
    let mut drain = drained(&json!({}));
    assert!(waits(&drain, &old, 4));
    assert!(!waits(&drain, &[], 4) && !waits(&drain, &declining, 4));

    drain.judge(&old, &report(4));
    drain.await_successor(&old[0]);
    let starting = [pod("new", &json!({"status": {"conditions": null}}))];
    for pods in [&old[..], &[], &starting] {
        assert!(waits(&drain, pods, 4), "{pods:?}");
        assert!(!waits(&drain, pods, 0), "the resource is gone");
    }
    assert!(!waits(&drain, &[pod("new", &json!({}))], 4));
}

#[test]
fn a_successor_of_another_controller_gets_time_to_arrive() {
    let owner = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "a", "uid": "1", "controller": true});
    let mut drain = RestartedPods::default();
    drain.await_successor(&pod(
        "old",
        &json!({"metadata": {"ownerReferences": [owner]}}),
    ));
    let state = NodeStateSummary::of(&state("Succeeded", 4, 4, &json!({}))).unwrap();
    let waits = |elapsed| drain.keeps_node_unavailable(&[], &state, elapsed);
    assert_eq!([Duration::ZERO, PLACED_WITHIN].map(waits), [true, false]);
}

#[test]
fn a_pod_that_appears_after_a_list_without_older_pods_stays() {
    let mut drain = drained(&json!({}));
    drain.record_list(&[]);
    assert!(!drain.needs_report(&[pod("new", &json!({}))]));
}

#[test]
fn vfs_without_a_group_on_another_nic_do_not_hide_a_blocking_pod() {
    let mut state = json!(state("InProgress", 0, 2, &json!({"driver": "vfio-pci"})));
    let vfs = json!([{"vfID": 0, "pciAddress": "0000:21:02.0", "driver": "iavf"}]);
    let other = json!({"pciAddress": "0000:20:00.0", "numVfs": 1, "Vfs": vfs});
    state["spec"]["interfaces"] = json!([{"pciAddress": "0000:20:00.0", "numVfs": 1}]);
    let nics = state["status"]["interfaces"].as_array_mut().unwrap();
    nics.push(other);
    let pod = pod("old", &annotated(NETWORK_STATUS, Value::Null));
    assert!(is_deleted_early(&pod, &NodeVfs::new(&object(state))));
}

/// Returns a node with the resources `fast` on one NIC and `dpdk` on two others. The spec gives the
/// NIC with this index more VFs.
fn three_nics(growing: usize) -> SriovNetworkNodeState {
    let (mut wanted, mut reported) = (Vec::new(), Vec::new());
    for (index, resource) in ["fast", "dpdk", "dpdk"].into_iter().enumerate() {
        let (kind, driver) = match resource {
            "fast" => ("netdevice", "iavf"),
            _ => ("vfio-pci", "vfio-pci"),
        };
        let address = format!("0000:2{index}:00.0");
        let group = json!({"resourceName": resource, "vfRange": "0-0", "deviceType": kind});
        let count = if index == growing { 2 } else { 1 };
        wanted.push(json!({"pciAddress": address, "numVfs": count, "vfGroups": [group]}));
        let vf = json!({"vfID": 0, "pciAddress": format!("0000:2{index}:02.0"), "driver": driver});
        reported.push(json!({"pciAddress": address, "numVfs": 1, "Vfs": [vf]}));
    }
    object(
        json!({"metadata": {}, "spec": {"interfaces": wanted}, "status": {"interfaces": reported}}),
    )
}

#[test]
fn each_resource_of_a_pod_is_judged_on_its_own() {
    // Each case has the NICs of the networks, the number of VFs of `dpdk`, and the NICs whose
    // change the pod can block.
    for (networks, dpdk, blocked) in [
        (&[0][..], "1", &[1, 2][..]),
        (&[], "1", &[1, 2]),
        (&[0, 1], "1", &[1]),
        (&[0, 1], "2", &[1, 2]),
        (&[0, 1, 1], "2", &[1, 2]),
        (&[0], "0", &[]),
    ] {
        let network =
            |nic| json!({"device-info": {"pci": {"pci-address": format!("0000:2{nic}:02.0")}}});
        let networks: Value = networks.iter().map(network).collect();
        let requests = json!({"a.io/fast": "1", "a.io/dpdk": dpdk});
        let pod = json!({
            "metadata": {"annotations": {NETWORK_STATUS: networks.to_string()}},
            "spec": {"containers": [{"resources": {"requests": requests}}]},
        });
        let pod = DrainedPod::new(object(pod), &VfResources::new("a.io", ["fast", "dpdk"]));
        let found = (0..3).filter(|nic| NodeVfs::new(&three_nics(*nic)).is_blocked_by(&pod));
        assert_eq!(found.collect::<Vec<_>>(), blocked, "{networks} {dpdk}");
    }
}

#[test]
fn the_next_leader_restarts_the_older_pods_of_a_destroyed_resource() {
    let first = RestartedPods {
        before: Some(NodeVfs::new(&state("InProgress", 4, 2, &json!({})))),
        ..RestartedPods::default()
    };
    let stored = first.duty("2027-01-01T00:00:30Z".parse().unwrap());
    let stored = stored.unwrap().to_string();
    assert_eq!(stored, "2027-01-01T00:00:30Z fast");
    for (case, has_network, vf, sandbox, second, restarts) in [
        ("on the host", true, json!({"name": "eth0"}), "True", 10, 1),
        ("named and intact", true, json!({}), "True", 10, 0),
        ("unnamed", false, json!({}), "True", 10, 1),
        ("a successor", false, json!({}), "True", 35, 0),
        (
            "after a reboot",
            true,
            json!({"name": "eth0"}),
            "False",
            10,
            0,
        ),
    ] {
        let time = format!("2027-01-01T00:00:{second}Z");
        let condition = json!({"type": "PodReadyToStartContainers", "status": sandbox, "lastTransitionTime": time});
        let mut patch = json!({"status": {"conditions": [condition]}});
        if !has_network {
            patch["metadata"]["annotations"][NETWORK_STATUS] = Value::Null;
        }
        let pods = [pod("a", &patch)];
        let mut next = RestartedPods::resume(RestartDuty::parse(&stored).unwrap());
        next.judge(&pods, &state("Succeeded", 4, 4, &vf));
        assert_eq!(next.choose_lost(&pods).len(), restarts, "{case}");
    }
}

/// Returns a pod whose VF belongs to no network.
fn pod_without_network() -> DrainedPod {
    pod("a", &annotated(NETWORK_STATUS, Value::Null))
}

fn renamed(state: &SriovNetworkNodeState) -> SriovNetworkNodeState {
    serde_json::from_str(&json!(state).to_string().replace("fast", "faster")).unwrap()
}

#[test]
fn a_pod_with_a_vf_of_a_renamed_resource_restarts_if_the_change_destroys_a_vf() {
    let vfio = json!({"driver": "vfio-pci"});
    let pods = [pod_without_network()];
    for (wanted, restarts) in [(2, false), (4, true)] {
        let before = NodeVfs::new(&renamed(&state("InProgress", wanted, 2, &vfio)));
        assert_eq!(before.is_blocked_by(&pods[0]), restarts, "{wanted}");
        let first = RestartedPods {
            before: Some(before),
            ..RestartedPods::default()
        };
        let next = RestartedPods::resume(first.duty(Timestamp::MAX).unwrap());
        for mut leader in [first, next] {
            leader.judge(&pods, &renamed(&state("Succeeded", wanted, wanted, &vfio)));
            assert_eq!(
                leader.choose_lost(&pods).len(),
                usize::from(restarts),
                "{wanted}"
            );
        }
    }
}

#[test]
fn a_leader_that_has_missed_the_change_uses_the_record_of_the_completed_drain() {
    let completed = RestartDuty::parse("2027-01-01T00:00:30Z fast").unwrap();
    let mut leader = RestartedPods::default();
    leader.recall(Some(&completed));
    assert_eq!(leader.duty(completed.at), Some(completed));
    // This pod has got its VF between the drain and the change.
    let sandbox = json!({"type": "PodReadyToStartContainers", "status": "True", "lastTransitionTime": "2027-01-01T00:00:35Z"});
    let late = pod("b", &json!({"status": {"conditions": [sandbox]}}));
    let pods = [pod_without_network(), late];
    leader.judge(&pods, &state("Succeeded", 4, 4, &json!({"name": "eth0"})));
    assert_eq!(leader.choose_lost(&pods).len(), 2);
}

/// Returns a successful report of two ports with one VF each, for the resources `fast` and `other`.
/// Each port has its MTU, its wanted MTU and the interface of its VF on the host.
fn two_ports(ports: [(u16, u16, Option<&str>); 2]) -> SriovNetworkNodeState {
    let (mut wanted, mut reported) = (Vec::new(), Vec::new());
    for (port, (mtu, wanted_mtu, name)) in ports.into_iter().enumerate() {
        let address = format!("0000:18:00.{port}");
        let group = json!({"resourceName": (["fast", "other"][port]), "vfRange": "0-0"});
        wanted.push(
            json!({"pciAddress": address, "numVfs": 1, "mtu": wanted_mtu, "vfGroups": [group]}),
        );
        let vf = json!({"vfID": 0, "pciAddress": format!("0000:19:02.{port}"), "driver": "iavf", "name": name});
        reported.push(json!({"pciAddress": address, "numVfs": 1, "mtu": mtu, "Vfs": [vf]}));
    }
    object(json!({
        "spec": {"interfaces": wanted},
        "status": {"syncStatus": "Succeeded", "interfaces": reported},
    }))
}

#[test]
fn an_unnamed_vf_is_lost_if_the_change_of_its_port_returns_a_vf_to_the_host() {
    let (kept, changing) = ((1500, 1500, None), (1500, 9000, None));
    let (changed, returned, freed) = (
        (9000, 9000, None),
        (9000, 9000, Some("eth0")),
        (1500, 1500, Some("eth0")),
    );
    for (case, resource, before, after, deleted, reported) in [
        ("its port", "fast", [changing, kept], [returned, kept], 1, 0),
        ("no return", "fast", [changing, kept], [changed, kept], 0, 0),
        (
            "the other port",
            "fast",
            [kept, changing],
            [kept, returned],
            0,
            0,
        ),
        (
            "an evicted pod",
            "fast",
            [kept, changing],
            [freed, returned],
            0,
            0,
        ),
        (
            "a former name",
            "old",
            [kept, changing],
            [kept, returned],
            0,
            1,
        ),
        (
            "each port",
            "old",
            [changing, changing],
            [returned, returned],
            1,
            0,
        ),
    ] {
        let owner = json!({"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "a", "uid": "1", "controller": true});
        let pod = json!({
            "metadata": {"uid": "a", "ownerReferences": [owner]},
            "spec": {"containers": [{"resources": {"requests": {format!("a.io/{resource}"): "1"}}}]},
            "status": {"phase": "Running"},
        });
        let pods = [DrainedPod::new(
            object(pod),
            &VfResources::new("a.io", [resource]),
        )];
        let mut restarts = RestartedPods {
            before: Some(NodeVfs::new(&two_ports(before))),
            ..RestartedPods::default()
        };
        assert_eq!(
            restarts.judge(&pods, &two_ports(after)).len(),
            reported,
            "{case}"
        );
        assert_eq!(restarts.choose_lost(&pods).len(), deleted, "{case}");
    }
}
