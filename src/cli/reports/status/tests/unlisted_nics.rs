//! Tests the warning about a NIC that has left the list of supported NICs.

use super::*;
use crate::testing::{merged, node_state, reported_nic};

/// Returns an installation whose list has only the NIC 8086:158b. Both nodes have this NIC, of
/// which the spec wants this number of VFs.
fn with_nic(nic: &Value, vfs: u8) -> StatusObjects {
    let nic = reported_nic(nic);
    let spec = json!({"interfaces": [{"pciAddress": nic["pciAddress"], "numVfs": vfs}]});
    let unused = reported_nic(&json!({"pciAddress": "0000:19:00.0", "deviceID": "1521"}));
    let status = json!({"interfaces": [unused, nic], "syncStatus": "Succeeded"});
    let states = ["bm-0", "bm-1"].map(|name| object(node_state("sriov", name, &spec, &status)));
    StatusObjects {
        node_states: Readable::Read(states.into()),
        ..world()
    }
}

#[test]
fn an_unlisted_nic_with_vfs_is_a_warning_that_changes_no_verdict() {
    let listed = StatusReport::new(&with_nic(&json!({"numVfs": 4}), 4));
    assert_eq!(listed.warnings, []);
    let report = StatusReport::new(&with_nic(&json!({"numVfs": 4, "deviceID": "10fb"}), 4));
    let [warning] = &report.warnings[..] else {
        panic!("{:#?}", report.warnings);
    };
    for said in ["lacks the NIC 8086:10fb", "ens1f0 of bm-0, ens1f0 of bm-1"] {
        assert!(warning.what.contains(said), "{warning:?}");
    }
    assert!(report.text(false).unwrap().contains("supportedExtraNICs"));
    assert_eq!(
        (report.verdict, report.problems),
        (listed.verdict, listed.problems)
    );
}

#[test]
fn a_nic_that_loses_nothing_gets_no_warning() {
    let unlisted = json!({"deviceID": "10fb"});
    let is_named = |world: &StatusObjects| !StatusReport::new(world).warnings.is_empty();
    assert!(!is_named(&with_nic(&unlisted, 0)));
    let filter = json!({"netFilter": "openstack/NetworkID:ada9ec67"});
    assert!(!is_named(&with_nic(&merged(unlisted.clone(), &filter), 1)));
    for (mode, expected) in [("TRUE", false), ("false", true)] {
        let container = json!({"name": "c", "env": [{"name": "DEV_MODE", "value": mode}]});
        let spec = json!({"selector": {}, "template": {"spec": {"containers": [container]}}});
        let daemon = daemon_set("sriov-network-config-daemon");
        let mut world = with_nic(&unlisted, 4);
        world.daemon_sets = Readable::Read(vec![object(merged(daemon, &json!({"spec": spec})))]);
        assert_eq!(is_named(&world), expected, "{mode}");
    }
}

#[test]
fn an_unreadable_list_is_named_as_not_checked() {
    let mut world = with_nic(&json!({"deviceID": "10fb"}), 4);
    world.supported_nics = denied();
    let report = StatusReport::new(&world);
    assert_eq!((report.warnings.len(), report.not_checked.len()), (0, 1));
}
