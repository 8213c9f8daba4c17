//! Tests the warnings about nodes that look fine, and the row of a CA that waits.

use super::*;
use crate::{
    api::KEEP_STATE_UNTIL,
    testing::{merged, node_state, reported_nic},
};

/// Returns the report about `bm-0`, which has the VFs of its policy, and a changed `bm-1`.
fn report(has_node: bool, change: impl FnOnce(&mut Value)) -> StatusReport {
    let nic = reported_nic(&json!({"numVfs": 4}));
    let group = json!({"resourceName": "r", "vfRange": "0-3", "policyName": "fast"});
    let wanted = json!({"name": nic["name"], "pciAddress": nic["pciAddress"], "numVfs": 4, "vfGroups": [group]});
    let status = json!({"interfaces": [nic], "syncStatus": "Succeeded"});
    let [first, mut second] = ["bm-0", "bm-1"]
        .map(|name| node_state("sriov", name, &json!({"interfaces": [wanted]}), &status));
    let written = |manager| json!({"manager": manager, "subresource": "status", "time": "2027-01-15T07:59:00Z"});
    let managers = ["daemon", crate::rules::rollout::conditions::STATUS_MANAGER];
    second["metadata"]["managedFields"] = json!(managers.map(written));
    change(&mut second);
    let labels = json!({"node-role.kubernetes.io/worker": "", "zone": "a"});
    let node = |name: &&str| {
        (
            (*name).to_owned(),
            object(json!({"metadata": {"labels": labels}})),
        )
    };
    let names = &["bm-0", "bm-1"][..=usize::from(has_node)];
    StatusReport::new(&StatusObjects {
        node_states: Readable::Read(vec![object(first), object(second)]),
        nodes: Readable::Read(names.iter().map(node).collect()),
        policies: Readable::Read(vec![policy("fast", &json!(10))]),
        ..world()
    })
}

#[track_caller]
fn warns(report: &StatusReport, said: &[&str]) {
    let [warning] = &report.warnings[..] else {
        panic!("{:#?}", report.warnings);
    };
    let text = format!("{} -> {}", warning.what, warning.remedy);
    for said in said {
        assert!(text.contains(said), "{said} in {text}");
    }
}

#[test]
fn each_timed_wait_has_its_deadline() {
    assert_eq!(report(true, |_| {}).warnings, []);
    let renamed = report(true, |it| {
        it["status"]["interfaces"][0]["name"] = "ens4f0".into();
    });
    warns(
        &renamed,
        &[
            "bm-1: ens1f0 is now ens4f0",
            "can drain",
            "2027-01-15T08:04:00Z",
        ],
    );
    let missing = report(true, |it| {
        it["status"]["interfaces"][0]["pciAddress"] = "0000:20:00.0".into();
    });
    warns(&missing, &["bm-1: a NIC", "2027-01-15T08:04:00Z"]);
    let failing = report(true, |it| {
        it["status"]["interfaces"][0]["name"] = "ens4f0".into();
        it["status"]["lastSyncError"] = "no such device".into();
    });
    assert!(
        failing.warnings[0].what.contains("at any moment"),
        "{:?}",
        failing.warnings
    );
    let nameless = report(true, |it| {
        it["spec"]["interfaces"][0]["name"] = "eth7".into();
        it["status"]["interfaces"][0]["name"] = "eth7".into();
    });
    warns(&nameless, &["bm-1: a NIC has lost its alternative names"]);
    let paused = report(true, |it| {
        let wait = merged(
            condition("Progressing", "False", ""),
            &json!({"reason": "Paused"}),
        );
        it["metadata"]["generation"] = 3.into();
        let phase = merged(
            condition("Phase", "True", ""),
            &json!({"reason": "Incomplete"}),
        );
        it["status"]["conditions"] = json!([wait, phase]);
        it["status"]["interfaces"][0]["name"] = "ens4f0".into();
    });
    assert!(
        paused
            .warnings
            .iter()
            .all(|it| !it.what.contains("can drain"))
    );
    let wait = merged(
        condition("Progressing", "False", "x"),
        &json!({"reason": "LabelMissing"}),
    );
    for (end, shown) in [
        ("2027-01-15T08:01:30Z", "at about 2027-01-15T08:01:30Z"),
        ("2027-01-15T07:59:00Z", "at any moment"),
    ] {
        let unlabeled = report(true, |it| {
            it["metadata"]["generation"] = 3.into();
            it["status"]["conditions"] = json!([
                wait,
                merged(condition("Phase", "True", ""), &json!({"reason": "Ready"})),
                causes(&json!([{"reason": "LabelMissing", "end": end}]))
            ]);
        });
        warns(&unlabeled, &["bm-1: a label is missing", shown]);
    }
}

#[test]
fn an_unused_nic_is_named_only_if_it_has_the_model_of_the_policy() {
    let with_nic = |device: &str| {
        let nic = reported_nic(&json!({"name": "ens4f0", "deviceID": device}));
        report(true, |it| {
            (it["spec"], it["status"]["interfaces"]) = (json!({}), json!([nic]));
        })
    };
    warns(
        &with_nic("158b"),
        &["ens4f0 of bm-1", "pfNames of the policy fast"],
    );
    assert_eq!(with_nic("1521").warnings, []);
}

#[test]
fn a_deleted_node_is_named_with_the_end_of_its_state() {
    let until = "2027-01-15T08:30:00Z";
    let report = report(false, |it| {
        it["metadata"]["annotations"][KEEP_STATE_UNTIL] = until.into();
    });
    warns(
        &report,
        &["deleted", until, "delete sriovnetworknodestate bm-1"],
    );
    let text = report.text(false).unwrap();
    assert!(
        text.contains("1 deleted") && !text.contains("Unselected"),
        "{text}"
    );
}

#[test]
fn a_ca_that_waits_is_not_missing() {
    let mut world = world();
    let pem = STANDARD.encode(ca().certificate().to_pem());
    let secret = object(json!({"metadata": {}, "data": {"next.crt": pem}}));
    world
        .secrets
        .insert(CA_SECRET.to_owned(), Readable::Read(Some(secret)));
    let text = StatusReport::new(&world).wide_text(false).unwrap();
    assert!(
        text.contains("waits until each API server trusts it"),
        "{text}"
    );
}
