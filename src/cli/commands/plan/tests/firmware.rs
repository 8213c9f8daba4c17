//! The warnings about firmware, which come before the nodes.

use super::*;
use crate::testing::{node_state, reported_nic};

#[test]
fn the_plan_begins_with_the_risks_of_a_firmware_change() {
    let nic = reported_nic(&json!({
        "vendor": "15b3", "deviceID": "a2dc", "totalvfs": 16, "linkType": "ETH",
        "linkSpeed": "200000 Mb/s",
    }));
    let status = json!({"syncStatus": "Succeeded", "interfaces": [nic]});
    let workers = json!({"node-role.kubernetes.io/worker": ""});
    let settings = operator_settings::assume(NAMESPACE, &GivenSettings::default()).unwrap();
    let mut state = ClusterState::new(settings);
    state.insert(&json!({
        "kind": "ConfigMap", "metadata": {"name": "supported-nic-ids", "namespace": NAMESPACE},
        "data": {"BlueField": "15b3 a2dc 101e"},
    }));
    state.insert(&custom_resource_in(
        NAMESPACE,
        "SriovOperatorConfig",
        "default",
        json!({}),
    ));
    state.insert(&node(
        "gpu-0",
        &merged(workers, &json!({"kubernetes.io/os": "linux"})),
    ));
    state.insert(&node_state(NAMESPACE, "gpu-0", &json!({}), &status));
    let file = Document::new("test", policy(&json!({"linkType": "IB"})));
    let report = command(&[]).unwrap().plan(state, &[file]).unwrap();
    let text = report.text(false).unwrap();
    let lines: Vec<&str> = text.lines().collect();
    assert!(lines[0].starts_with("warning: spec.linkType"), "{text}");
    assert!(lines[0].ends_with("IB: ens1f0 on gpu-0"), "{text}");
    assert!(lines[2].starts_with("warning: in DPU mode"), "{text}");
    assert!(lines[5].ends_with("linkType: ETH -> IB"), "{text}");

    let usual = plan(&[policy(&json!({"numVfs": 16}))]).unwrap();
    assert_eq!(usual["warnings"], json!([]));
}
