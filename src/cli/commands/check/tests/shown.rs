//! Tests the report as text and as JSON.

use super::*;
use crate::testing::pod_with_networks;

#[test]
fn the_virtual_functions_of_a_policy_are_a_table() {
    let malformed = json!({
        "kind": "Node", "metadata": {"name": "x", "labels": 5},
    });
    let report = report(&[policy("nics", "ens1f0#2-5"), malformed]);
    let text = printed(&report, ReportFormat::Text);
    let (objects, rest) = text.split_once("node states:\n").unwrap();
    assert_eq!(
        objects,
        "test: SriovNetworkNodePolicy sriov-network-operator/nics: ok\n  \
           NODE      NIC     PCI ADDRESS   VFS\n  \
           worker-0  ens1f0  0000:18:00.0  2-5\n  \
           worker-1  ens1f0  0000:18:00.0  2-5\n"
    );
    assert!(rest.contains("\ncluster: "), "{rest}");
    assert!(
        rest.ends_with("\n1 checked, 0 denied, 1 skipped\n"),
        "{rest}"
    );
    let json = json(&report);
    assert_eq!(json["allowed"], true);
    assert_eq!(
        json["objects"][0]["claims"][1],
        json!({"node": "worker-1", "interface": "ens1f0", "pciAddress": "0000:18:00.0", "vfs": ["2-5"], "named": true})
    );
    let yaml: Value = serde_saphyr::from_str(&printed(&report, ReportFormat::Yaml)).unwrap();
    assert_eq!(yaml, json);
}

#[test]
fn the_node_states_for_policies_and_pools_are_shown() {
    let spec = json!({
        "rdmaMode": "exclusive",
        "nodeSelector": {"matchLabels": {"kubernetes.io/hostname": "worker-0"}},
    });
    let other = custom_resource("SriovNetworkPoolConfig", "pool", spec);
    let of_three = report(&[
        policy("a", "ens1f0#0-3"),
        policy("b", "ens1f0#4-7"),
        other.clone(),
    ]);
    let table = printed(&of_three, ReportFormat::Text);
    let expected = "node states:\n  \
        NODE      NIC     VFS  GROUPS              STATE\n  \
        worker-0  ens1f0  8    fast 4-7, fast 0-3  changes\n  \
        worker-1  ens1f0  8    fast 4-7, fast 0-3  changes\n";
    assert!(table.contains(expected), "{table}");
    let json = json(&of_three);
    let node = &json["nodeStates"][0];
    assert_eq!(node["node"], "worker-0");
    assert_eq!(node["spec"]["system"], json!({"rdmaMode": "exclusive"}));
    assert_eq!(
        node["spec"]["interfaces"][0]["vfGroups"][1]["policyName"],
        "a"
    );
    let offered = &node["devicePlugin"]["resourceList"][0];
    assert_eq!(offered["resourceName"], "fast");
    assert_eq!(offered["selectors"]["pfNames"], json!(["ens1f0"]));
    assert_eq!(json["nodeStates"][1]["spec"]["system"], json!({}));

    // A pool affects only the nodes that it changes. A denied object affects none.
    let names = |documents: &[Value]| -> Vec<String> {
        let report = super::json(&report(documents));
        report["nodeStates"]
            .as_array()
            .unwrap()
            .iter()
            .map(|state| state["node"].as_str().unwrap().to_owned())
            .collect()
    };
    assert_eq!(names(&[other]), ["worker-0"]);
    assert_eq!(names(&[policy("a", "ens9f9")]), [""; 0]);
}

#[test]
fn the_nad_of_a_network_is_shown() {
    let spec = json!({"resourceName": "fast", "networkNamespace": "apps", "vlan": 7});
    let network = custom_resource("SriovNetwork", "net", spec);
    let mut denied = network.clone();
    denied["spec"]["ipam"] = "{".into();
    let report = report(&[network, denied]);
    assert!(report.objects[1].nad.is_none());
    let short = printed(&report, ReportFormat::Text);
    assert!(
        short.contains("\n    { \"cniVersion\": \"1.0.0\", "),
        "{short}"
    );
    let table = report.wide_text(false).unwrap();
    let head = "  NetworkAttachmentDefinition apps/net, resource example.com/fast\n    {\n        \"cniVersion\": \"1.0.0\",\n";
    assert!(table.contains(head), "{table}");
    let json = json(&report);
    assert_eq!(json["nodeStates"], json!([]));
    let nad = &json["objects"][0]["definition"];
    assert_eq!(nad["metadata"]["namespace"], "apps");
    assert!(
        nad["spec"]["config"]
            .as_str()
            .unwrap()
            .contains("\"vlan\": 7")
    );
}

#[test]
fn pods_use_the_networks_in_the_same_files() {
    let nad = json!({
        "apiVersion": "k8s.cni.cncf.io/v1", "kind": "NetworkAttachmentDefinition",
        "metadata": {"name": "own", "namespace": "default", "annotations": {"k8s.v1.cni.cncf.io/resourceName": "a/b"}},
    });
    let pod = pod_with_networks("own");
    assert!(run(&[pod.clone(), nad], &[]).unwrap());
    assert!(
        !run(std::slice::from_ref(&pod), &[]).unwrap(),
        "a network that does not exist"
    );
}

#[test]
fn dev_mode_allows_unsupported_nics() {
    let empty = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "data": null,
        "metadata": {"name": "supported-nic-ids", "namespace": NAMESPACE},
    });
    let documents = [empty, policy("p", "ens1f0")];
    assert!(!run(&documents, &[]).unwrap());
    assert!(run(&documents, &["--dev-mode"]).unwrap());
}

#[test]
fn the_json_has_errors_and_ignored_and_skipped_objects() {
    let malformed = json!({"kind": "Node", "metadata": {"name": "x", "labels": 5}});
    let json = json(&report(&[policy("a", "ens9f9"), malformed]));
    assert!(json["objects"][0]["errors"][0].is_object() && json["ignored"][0].is_string());
    assert_eq!(json["skipped"], 1);
}

#[test]
fn the_one_node_that_changes_comes_before_those_that_stay() {
    let policy = policy("fast", "ens1f0");
    let applied = json(&report(std::slice::from_ref(&policy)))["nodeStates"][0]["spec"].take();
    let mut objects = vec![policy];
    for document in input::read(&[data_path("seed.yaml")], FileLimit::Dump).unwrap() {
        if document.object["metadata"]["name"] != "worker-0" {
            continue;
        }
        for number in 0..17 {
            let mut copy = document.object.clone();
            copy["metadata"]["name"] =
                format!("gpu-r12-u{number:02}.rack-7.fra1.prod.example.com").into();
            if copy["kind"] == "SriovNetworkNodeState" && number < 16 {
                copy["spec"] = applied.clone();
            }
            objects.push(copy);
        }
    }
    let text = report(&objects).narrow_text().unwrap();
    // The two workers of the seed change too.
    let expected = "\
node states: 3 changed, 0 new, 16 unchanged, 0 with problems
  NODE                                      NIC     VFS  GROUPS    STATE
  gpu-r12-u16.rack-7.fra1.prod.example.com  ens1f0  8    fast 0-7  changes
";
    assert!(text.contains(expected), "{text}");
    assert!(text.contains("and 14 more nodes"), "{text}");
    assert!(text.lines().count() <= 20, "{text}");
}
