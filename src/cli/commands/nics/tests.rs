//! Lists the NICs of a fake API server.

use std::{fs, path::Path};

use http::StatusCode;
use serde_json::{Value, json};

use super::*;
use crate::{
    api::annotations::PAUSED,
    cli::{input::cluster::installation::ensure_installed, output::Report},
    testing::{
        custom_resource_in, fake_api::FakeApi, node, node_state, policy_spec, read_recording,
    },
};

const STATES: &str = "/apis/sriovnetwork.openshift.io/v1/namespaces/sriov/sriovnetworknodestates";

/// Returns the node state at the end of a recording.
fn recorded(name: &str) -> Value {
    read_recording(name)["after"]["nodeState"].take()
}

/// Returns a cluster with these nodes. A node with the state `null` has no node state.
fn cluster(nodes: &[(&str, Value)]) -> FakeApi {
    let api = FakeApi::default();
    let data =
        json!({"igb": "8086 10c9 10ca", "MyNIC": "1924 0a03 1a03", "iavf": "8086 158b 154c"});
    api.put(
        "/api/v1/namespaces/sriov/configmaps",
        json!({"metadata": {"name": "supported-nic-ids"}, "data": data}),
    );
    for (name, state) in nodes {
        let mut state = state.clone();
        api.put("/api/v1/nodes", json!({"metadata": {"name": name}}));
        if !state.is_null() {
            state["metadata"] = json!({"name": name});
            api.put(STATES, state);
        }
    }
    api
}

async fn list(api: &FakeApi, nodes: &[&str]) -> Result<NicReport> {
    let cluster = ConnectedCluster {
        client: api.client(),
        namespace: "sriov".to_owned(),
    };
    let filter = NodeFilterArgs {
        nodes: nodes.iter().map(ToString::to_string).collect(),
        selector: None,
    };
    Box::pin(read(&cluster, &filter)).await
}

/// Fails unless the text contains each of these texts, with any distance between the words.
#[track_caller]
fn shows(report: &NicReport, expected: &[&str]) {
    let text = report.wide_text(false).unwrap();
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    for expected in expected {
        assert!(words.contains(expected), "{expected:?} is not in\n{text}");
    }
}

#[tokio::test]
async fn equal_nodes_form_a_group_and_the_others_are_named() {
    let real = recorded("09-second-policy");
    let mut other_mac = real.clone();
    let mut other_name = real.clone();
    other_mac["status"]["interfaces"][0]["mac"] = "52:54:00:00:00:01".into();
    other_name["status"]["interfaces"][1]["name"] = "eno2".into();
    let api = cluster(&[
        ("a", other_name),
        ("b", real.clone()),
        ("c", other_mac),
        (
            "empty",
            json!({"spec": {}, "status": {"syncStatus": "Succeeded"}}),
        ),
        ("new", json!({"spec": {}})),
        ("master", Value::Null),
        ("deleted", real),
    ]);
    api.delete("/api/v1/nodes", "deleted");
    let report = list(&api, &[]).await.unwrap();
    assert_eq!(json!(report)["groups"][0]["nodes"], json!(["b", "c"]));
    shows(
        &report,
        &[
            "2 nodes: b, c NIC",
            "enp1s0 0000:01:00.0 Intel 82576 8086:10c9 igb ETH up 1 Gb/s 9000 4/7 example (0-1), second (2-3)",
            "enp2s0 0000:02:00.0 Intel 82576 8086:10c9 igb ETH down - 1500 0/7 - 1 node: a NIC",
            "1 node without a supported NIC: empty",
            "1 node without a report of the config daemon: new",
            "1 node without a config daemon: master",
            "supportedExtraNICs",
        ],
    );
    let some = json!(list(&api, &["a", "new"]).await.unwrap());
    assert_eq!(some["groups"].as_array().unwrap().len(), 1);
    assert_eq!(some["nodesWithoutDaemon"], json!([]));
    let error = list(&api, &["a", "typo"]).await.unwrap_err();
    assert_eq!(error.to_string(), "the node typo does not exist");
}

#[tokio::test]
async fn unusual_nics_are_described() {
    let nics = json!([
        {"pciAddress": "1", "name": "own", "vendor": "1924", "deviceID": "0a03", "totalvfs": 8, "numVfs": 2, "linkSpeed": "2500 Mb/s"},
        {"pciAddress": "2", "name": "ib0", "vendor": "15b3", "deviceID": "101b", "linkType": "IB", "linkSpeed": "-1 Mb/s"},
        {"pciAddress": "3", "vendor": "8086", "deviceID": "154c", "netFilter": "openstack/NetworkID:n", "linkSpeed": "-1 Mb/s"},
        {"pciAddress": "4", "name": "a\u{1b}[2J\tb", "totalvfs": 8},
    ]);
    let spec = json!({"interfaces": [{"pciAddress": "4", "numVfs": 4}]});
    let api = cluster(&[("a", json!({"spec": spec, "status": {"interfaces": nics}}))]);
    let report = list(&api, &[]).await.unwrap();
    shows(
        &report,
        &[
            "own 1 MyNIC 1924:0a03 - - up 2.5 Gb/s",
            "own has VFs that no policy uses",
            "NVIDIA ConnectX-6 15b3:101b - IB no carrier",
            "ib0 is not in the list of supported NICs. ib0 offers no VFs",
            "- 3 Intel 8086:154c - - ?",
            "3 is a VF of a virtual machine, in the network openstack/NetworkID:n",
            "a\\u001b[2J\\tb 4",
            "0/8 (4 wanted)",
        ],
    );
    assert_eq!(json!(report)["groups"][0]["nics"][2]["supported"], true);
}

#[tokio::test]
async fn a_held_node_shows_the_number_that_its_policies_want() {
    let own = |plural: &str| STATES.replace("sriovnetworknodestates", plural);
    let policies = own("sriovnetworknodepolicies");
    let nics = [(1, 4), (2, 0)].map(|(number, vfs)| {
        json!({
            "name": format!("ens{number}"), "pciAddress": format!("0000:0{number}:00.0"),
            "vendor": "8086", "deviceID": "158b", "totalvfs": 8, "numVfs": vfs,
        })
    });
    let group = json!({"policyName": "fast", "resourceName": "fast", "vfRange": "0-3"});
    let stored =
        json!({"name": "ens1", "pciAddress": "0000:01:00.0", "numVfs": 4, "vfGroups": [group]});
    let paused = json!([{
        "type": "Progressing", "status": "False", "reason": "Paused", "message": "",
        "lastTransitionTime": "2027-01-01T00:00:00Z",
    }]);
    for (conditions, nic, vfs, expected) in [
        (&paused, "ens1", 8, ["4/8 (8 wanted) fast", "0/8 -"]),
        (&Value::Null, "ens1", 8, ["4/8 (8 wanted) fast", "0/8 -"]),
        (
            &paused,
            "ens2",
            2,
            ["4/8 (0 wanted) fast", "0/8 (2 wanted)"],
        ),
        (&paused, "ens1", 9, ["4/8 fast", "0/8 -"]),
    ] {
        let status =
            json!({"syncStatus": "Succeeded", "interfaces": nics, "conditions": conditions});
        let api = cluster(&[]);
        let labels = json!({"sriov": "on"});
        api.put("/api/v1/nodes", node("a", &labels));
        api.put(
            STATES,
            node_state("sriov", "a", &json!({"interfaces": [stored]}), &status),
        );
        let spec = json!({"configDaemonNodeSelector": labels});
        let mut config = custom_resource_in("sriov", "SriovOperatorConfig", "default", spec);
        config["metadata"]["annotations"] = json!({PAUSED: "true"});
        api.put(&own("sriovoperatorconfigs"), config);
        let spec = policy_spec(nic, &json!({"nodeSelector": labels, "numVfs": vfs}));
        api.put(
            &policies,
            custom_resource_in("sriov", "SriovNetworkNodePolicy", "fast", spec),
        );
        shows(&list(&api, &[]).await.unwrap(), &expected);

        api.fail("sriovnetworknodepolicies", Some(StatusCode::FORBIDDEN));
        let report = list(&api, &[]).await.unwrap();
        shows(&report, &["4/8 fast"]);
        assert_eq!(report.not_read, Vec::<String>::new());
    }
}

#[tokio::test]
async fn a_missing_permission_or_crd_is_named() {
    let api = cluster(&[("a", recorded("01-first-policy"))]);
    api.fail("/v1/nodes", Some(StatusCode::FORBIDDEN));
    api.fail("configmaps", Some(StatusCode::FORBIDDEN));
    let report = list(&api, &[]).await.unwrap();
    shows(
        &report,
        &[
            "enp1s0",
            "to list nodes",
            "to list configmaps in namespace sriov",
        ],
    );
    assert!(json!(report)["groups"][0]["nics"][0]["supported"].is_null());
    api.set_unknown("sriovnetwork.openshift.io", true);
    list(&api, &[]).await.unwrap_err();
    let cluster = ConnectedCluster::fake(&api);
    let reader = FactReader::new(&cluster);
    let error = ensure_installed(&reader).await.unwrap_err().to_string();
    assert!(error.contains("install the operator"), "{error}");
}

#[test]
fn each_nic_of_the_chart_has_a_model_name() {
    let path =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("deploy/chart/templates/supported-nics.yaml");
    let template = fs::read_to_string(path).unwrap();
    let lines: Vec<_> = template
        .lines()
        .filter_map(|line| line.strip_suffix('"')?.split_once(": \""))
        .collect();
    assert!(lines.len() > 40);
    for (key, ids) in lines {
        let name = models::name(&ids[..4], &ids[5..9], &[].into());
        assert!(name.is_some_and(|name| name.contains(' ')), "{key}");
    }
}

#[tokio::test]
async fn a_mixed_fleet_fits_one_screen() {
    let intel = recorded("09-second-policy");
    let nic = json!({"name": "enp59s0f0np0", "pciAddress": "0000:3b:00.0", "vendor": "15b3", "deviceID": "101d", "totalvfs": 8, "linkSpeed": "100000 Mb/s"});
    let kinds = [
        ("intel", intel),
        ("mlx", json!({"spec": {}, "status": {"interfaces": [nic]}})),
        (
            "storage",
            json!({"spec": {}, "status": {"syncStatus": "Succeeded"}}),
        ),
    ];
    let names: Vec<String> = (0..30)
        .map(|it| format!("{}-{}", kinds[it % 3].0, it / 3))
        .collect();
    let mut nodes: Vec<(&str, Value)> = names
        .iter()
        .zip(kinds.iter().cycle())
        .map(|(name, kind)| (&**name, kind.1.clone()))
        .collect();
    nodes.push(("cp-0", Value::Null));
    let report = list(&cluster(&nodes), &[]).await.unwrap();
    let expected = "\
10 nodes: intel-0, intel-1, intel-2, and 7 more
  NIC     MODEL        LINK    VFS  POLICIES
  enp1s0  Intel 82576  1 Gb/s  4/7  example (0-1), second (2-3)
  enp2s0  Intel 82576  down    0/7  -

10 nodes: mlx-0, mlx-1, mlx-2, and 7 more
  NIC           MODEL                 LINK      VFS  POLICIES
  enp59s0f0np0  NVIDIA ConnectX-6 Dx  100 Gb/s  0/8  -
  enp59s0f0np0 is not in the list of supported NICs.

10 nodes without a supported NIC: storage-0, storage-1, storage-2, and 7 more
1 node without a config daemon: cp-0
For PCI addresses, and for help with a missing NIC, add --output wide.
";
    assert_eq!(report.narrow_text().unwrap(), expected);
}

#[tokio::test]
async fn a_shortened_list_begins_with_the_node_that_has_lost_its_link() {
    let mut nodes = ["a", "b", "c", "d", "e", "f"].map(|name| {
        let mut state = recorded("09-second-policy");
        state["status"]["interfaces"][1]["name"] = name.into();
        (name, state)
    });
    nodes[5].1["status"]["interfaces"][0]["linkSpeed"] = "-1 Mb/s".into();
    let text = list(&cluster(&nodes), &[])
        .await
        .unwrap()
        .narrow_text()
        .unwrap();
    assert!(text.starts_with("1 node: f\n"), "{text}");
    assert!(text.contains("and 1 more group, which"), "{text}");
}

#[tokio::test]
async fn before_the_first_report_the_advice_is_to_wait() {
    for (state, is_early) in [
        (Value::Null, true),
        (json!({"spec": {}}), true),
        (json!({"status": {"syncStatus": "Succeeded"}}), false),
    ] {
        let report = list(&cluster(&[("a", state)]), &[]).await.unwrap();
        let text = report.text(false).unwrap();
        assert_eq!(text.contains("Wait, and run"), is_early, "{text}");
        assert_eq!(text.contains("supportedExtraNICs"), !is_early, "{text}");
    }
}
