//! Tests the checks of a node, and the form in which the operator stores their findings.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{
    lost_pods::{AttachedPod, LostPod},
    *,
};
use crate::{
    api::{SriovNetworkNodeState, annotations::NETWORK_STATUS, causes::Cause},
    rules::{
        node::multus::VfFault,
        rollout::{
            conditions::StoredConditions,
            progress::judge::{JudgeSettings, NodeHistory},
            stored::NodeStateSummary,
        },
    },
    testing::{merged, object},
};

const VF: &str = "0000:18:02.0";

fn at(time: &str) -> Timestamp {
    format!("2027-01-01T{time}Z").parse().unwrap()
}

/// Returns the state of a node with one VF. The patches are for the reports of its PF and its VF.
fn state(pf: &Value, vf: &Value) -> Value {
    let group = json!({"resourceName": "fast", "vfRange": "0-1", "deviceType": "netdevice"});
    let wanted =
        json!({"name": "ens1", "pciAddress": "0000:18:00.0", "numVfs": 2, "vfGroups": [group]});
    let vfs = [
        merged(json!({"vfID": 0, "pciAddress": VF, "driver": "iavf"}), vf),
        json!({"vfID": 1, "pciAddress": "0000:18:02.1", "driver": "iavf", "name": "ens1v1"}),
    ];
    let nic = json!({"name": "ens1", "pciAddress": "0000:18:00.0", "numVfs": 2, "linkAdminState": "up", "Vfs": vfs});
    json!({
        "metadata": {"generation": 2}, "spec": {"interfaces": [wanted]},
        "status": {"syncStatus": "Succeeded", "interfaces": [merged(nic, pf)]},
    })
}

fn pod(name: &str, patch: &Value) -> Option<AttachedPod> {
    let networks = json!([
        {"name": "default"},
        {"interface": "net1", "device-info": {"pci": {"pci-address": VF}}},
        {"interface": "bond0"},
    ]);
    let pod = json!({
        "metadata": {"namespace": "team", "name": name, "uid": name, "annotations": {NETWORK_STATUS: networks.to_string()}},
        "spec": {"containers": [{"resources": {"requests": {"a.io/fast": "1"}}}]},
        "status": {"phase": "Running"},
    });
    AttachedPod::new(&object(merged(
        merged(pod, &sandbox("True", "10:00:00")),
        patch,
    )))
}

fn sandbox(status: &str, time: &str) -> Value {
    let condition = json!({"type": "PodReadyToStartContainers", "status": status, "lastTransitionTime": at(time)});
    json!({"status": {"conditions": [condition]}})
}

/// Returns the conditions that the operator writes for a node that has rested for an hour.
fn conditions(state: &Value, offered: &str, lost_pods: &[LostPod]) -> Vec<crate::api::Condition> {
    let node =
        json!({"metadata": {}, "status": {"allocatable": {"cpu": "2", "a.io/fast": offered}}});
    let (node, state) = (object(node), NodeStateSummary::of(state).unwrap());
    let mut history = NodeHistory::recover(&node, &state, Some(at("09:00:00")));
    let [.., verdict] = ["09:00:00", "10:00:00", "11:00:00"]
        .map(|time| history.judge(&node, &state, JudgeSettings::default(), at(time)));
    let checked = CheckedNode {
        name: "a",
        node: &node,
        state: &state,
        verdict: &verdict,
        lost_pods,
        is_drain_blocked: false,
        now: at("11:00:00"),
        command: CommandFacts::default(),
    };
    verdict.all_conditions("a", &state, None, None, checked.impairment(), checked.now)
}

#[test]
fn a_problem_is_stored_and_leaves_the_node_ready() {
    let (fine, no_link) = (json!({}), json!({"linkSpeed": "-1 Mb/s"}));
    let lost = [pod("p", &fine).unwrap().key];
    for (pf, offered, pods, reasons, said) in [
        (&fine, "2", &[][..], &[][..], ""),
        (&no_link, "2", &[], &["NoLink"], "a (ens1 has no link)"),
        (&no_link, "0", &[], &[], ""),
        (
            &fine,
            "1",
            &[],
            &["ShortResource"],
            "offers 1 of 2 VFs of fast",
        ),
        (
            &fine,
            "2",
            &lost,
            &["PodWithoutVf"],
            "team/p on a; kubectl -n team delete pod p",
        ),
        (
            &no_link,
            "2",
            &lost,
            &["NoLink", "PodWithoutVf"],
            "has no link",
        ),
    ] {
        let conditions = conditions(&state(pf, &fine), offered, pods);
        let find = |type_| conditions.iter().find(|it| it.type_ == type_);
        assert_eq!(
            [find("Ready"), find("Degraded")].map(|it| &*it.unwrap().status),
            ["True", "False"]
        );
        let impaired = find("Impaired");
        assert_eq!(impaired.is_some(), !reasons.is_empty(), "{reasons:?}");
        assert!(
            impaired.is_none_or(|it| it.message.contains(said)),
            "{impaired:?}"
        );
        let stored = StoredConditions::new(&conditions, []).verdict.problems;
        assert_eq!(
            stored.iter().map(|it| &*it.reason).collect::<Vec<_>>(),
            reasons
        );
        assert_eq!(LostPod::all(&stored), pods);
    }
}

#[test]
fn many_pods_hide_no_other_problem() {
    let key = |number| {
        pod(&format!("trainer-{number}-5d8f7c9b6d-x7k2p"), &json!({}))
            .unwrap()
            .key
    };
    let lost: Vec<_> = (0..1000).map(key).collect();
    let state = state(&json!({"linkSpeed": "-1 Mb/s"}), &json!({}));
    let stored = StoredConditions::new(&conditions(&state, "2", &lost), [])
        .verdict
        .problems;
    assert_eq!(&*stored[0].reason, "NoLink");
    assert_eq!(LostPod::all(&stored)[..128], lost[..128]);
}

#[test]
fn a_stored_name_reaches_no_command_unless_a_pod_can_have_it() {
    for (object, count) in [
        ("team/p", 1),
        ("team/p; reboot", 0),
        ("team/--all", 0),
        ("p", 0),
    ] {
        let cause = Cause {
            id: Some(1),
            ..Cause::new(POD_WITHOUT_VF, Some(object))
        };
        assert_eq!(LostPod::all(&[cause]).len(), count, "{object}");
    }
}

#[test]
fn only_a_pod_that_has_run_through_the_report_can_have_lost_its_vf() {
    let (none, on_host) = (json!({}), json!({"name": "ens1v0"}));
    let gpu = json!({"spec": {"containers": [{"resources": {"requests": {"a.io/gpu": "1"}}}]}});
    for (case, patch, vf, is_lost) in [
        ("after a reset", &none, &on_host, true),
        (
            "with init containers",
            &json!({"status": {"phase": "Pending"}}),
            &on_host,
            true,
        ),
        ("intact, in a bond", &none, &none, false),
        (
            "VFIO or KubeVirt",
            &none,
            &json!({"driver": "vfio-pci"}),
            false,
        ),
        (
            "vDPA",
            &none,
            &json!({"name": "ens1v0", "vdpaType": "vhost"}),
            false,
        ),
        ("being rebound", &none, &json!({"driver": null}), false),
        (
            "starts during the report",
            &sandbox("True", "10:59:50"),
            &on_host,
            false,
        ),
        (
            "starts after the report",
            &sandbox("True", "11:30:00"),
            &on_host,
            false,
        ),
        (
            "waits after a reboot",
            &sandbox("False", "10:30:00"),
            &on_host,
            false,
        ),
        (
            "stops",
            &json!({"metadata": {"deletionTimestamp": at("11:00:00")}}),
            &on_host,
            false,
        ),
        (
            "has ended",
            &json!({"status": {"phase": "Succeeded"}}),
            &on_host,
            false,
        ),
        ("of another device plugin", &gpu, &on_host, false),
    ] {
        let state: SriovNetworkNodeState = object(state(&none, vf));
        let found = pod("p", patch).is_some_and(|pod| {
            let fault = pod.find_fault(&state, at("11:00:00"), &["fast"]);
            fault == Some((VF, VfFault::Lost))
        });
        assert_eq!(found, is_lost, "{case}");
    }
}

#[test]
fn a_successor_and_a_new_sandbox_are_other_pods() {
    let key = |patch: Value| pod("p", &patch).unwrap().key;
    let first = key(json!({}));
    assert_eq!(first, key(json!({})));
    assert_ne!(first, key(json!({"metadata": {"uid": "next"}})));
    assert_ne!(first, key(sandbox("True", "10:30:00")));
}
