//! Tests the command without a cluster.

use super::*;
use crate::{api::API_VERSION, testing::pod_with_networks};

fn offline(documents: &[Value]) -> CheckReport {
    let documents: Vec<Document> = documents.iter().map(document).collect();
    let state = ClusterState::unknown(settings(&[]), &documents);
    CheckReport::new(&mut Checker::new(state), &documents)
}

#[test]
fn without_a_cluster_the_missing_checks_are_named() {
    let mut invalid = policy("invalid", "ens1f0");
    invalid["spec"]["numVfs"] = json!(0);
    for (documents, allowed) in [
        (vec![policy("a", "ens9f9")], vec![true]),
        (vec![invalid], vec![false]),
        // Both policies claim VF 3 on every node.
        (
            vec![policy("a", "ens1f0#0-3"), policy("b", "ens1f0#3-7")],
            vec![true, false],
        ),
    ] {
        let report = offline(&documents);
        let found: Vec<bool> = report.objects.iter().map(|it| it.allowed).collect();
        assert_eq!(found, allowed, "{report:?}");
        assert!(
            report.objects.iter().all(|it| it.warnings.is_empty()),
            "{report:?}"
        );
        let text = printed(&report, ReportFormat::Text);
        assert!(text.contains("--kubeconfig"), "{text}");
        assert!(!text.contains("selects no NIC"), "{text}");
        assert_eq!(json(&report)["offline"], true);
    }
}

#[test]
fn nodes_in_the_files_are_used() {
    let node = json!({
        "kind": "Node",
        "metadata": {"name": "n", "labels": {"node-role.kubernetes.io/worker": ""}},
    });
    let mut elsewhere = policy("a", "ens1f0");
    elsewhere["spec"]["nodeSelector"] = json!({"rack": "z"});
    let state = json!({
        "apiVersion": API_VERSION, "kind": "SriovNetworkNodeState", "metadata": {"name": "n", "namespace": NAMESPACE},
    });
    let report = offline(&[node.clone(), state, elsewhere.clone()]);
    assert_eq!(report.objects[0].errors[0].field, "spec.nodeSelector");

    // A manifest that only labels a node says nothing about the cluster.
    let report = offline(&[node, elsewhere, policy("b", "ens1f1")]);
    assert!(report.allowed, "{report:?}");
}

#[test]
fn a_pod_can_use_networks_that_are_not_in_the_files() {
    let report = offline(&[pod_with_networks("fast"), pod_with_networks("a/b/c")]);
    assert!(report.objects[0].allowed);
    assert_eq!(report.objects[0].warnings.len(), 1);
    assert!(!report.objects[1].allowed);
}

#[test]
fn a_guessed_namespace_causes_no_denial() {
    let object = |kind: &str, name: &str, namespace: &str, spec: Value| {
        document(&custom_resource_in(namespace, kind, name, spec))
    };
    let config = object(
        "SriovOperatorConfig",
        "default",
        "vendor-network-operator",
        json!({}),
    );
    let network = |namespace| {
        object(
            "SriovNetwork",
            "net",
            namespace,
            json!({"resourceName": "fast", "networkNamespace": "apps"}),
        )
    };
    let vendor = network("vendor-network-operator");
    for (mut documents, flags, allowed) in [
        (vec![config.clone(), vendor.clone()], &[][..], true),
        (vec![vendor.clone()], &[], true),
        (vec![vendor.clone()], &["-n", NAMESPACE], false),
        (vec![vendor, network(NAMESPACE)], &[], false),
        (vec![config, network("team")], &[], false),
    ] {
        let command = command(&[&["check", "--offline", "-"], flags].concat());
        let mut checker = Checker::new(command.cluster_state(&mut documents).unwrap());
        let report = CheckReport::new(&mut checker, &documents);
        assert_eq!(report.allowed, allowed, "{report:?}");
    }
}

#[test]
fn a_dump_shows_the_namespace_of_the_operator() {
    let dump = tempfile::NamedTempFile::new().unwrap();
    let seed = std::fs::read_to_string(data_path("seed.yaml")).unwrap();
    std::fs::write(dump.path(), seed.replace(NAMESPACE, "vendor")).unwrap();
    let command = command(&[
        "check",
        "-",
        "--cluster-state",
        dump.path().to_str().unwrap(),
    ]);
    assert_eq!(command.cluster_state(&mut []).unwrap().namespace, "vendor");
}

#[test]
fn policies_show_the_namespace_and_no_warning_is_about_an_invented_node() {
    let spec = json!({"rdmaMode": "exclusive", "nodeSelector": {}, "maxUnavailable": 1});
    let pool = custom_resource("SriovNetworkPoolConfig", "rdma", spec);
    let mut documents =
        [policy("a", "ens1f0#0-3"), policy("b", "ens1f0#3-7"), pool].map(|mut object| {
            object["metadata"]["namespace"] = "openshift-sriov-network-operator".into();
            document(&object)
        });
    let state = command(&["check", "--offline", "-"]).cluster_state(&mut documents);
    let report = CheckReport::new(&mut Checker::new(state.unwrap()), &documents);
    let allowed: Vec<bool> = report.objects.iter().map(|it| it.allowed).collect();
    assert_eq!(allowed, [true, false, true]);
    assert!(
        report.objects.iter().all(|it| it.warnings.is_empty()),
        "{report:?}"
    );
    assert_eq!(
        json(&report)["namespace"],
        "openshift-sriov-network-operator"
    );
}

#[test]
fn a_resource_name_with_a_prefix_gets_the_advice_to_omit_it() {
    let long = format!("openshift.io/{}", "a".repeat(60));
    for (name, is_advised) in [("openshift.io/fast", true), (&long, true), ("fast/", false)] {
        let spec = json!({"resourceName": name});
        for (kind, spec) in [
            ("SriovNetworkNodePolicy", policy_spec("ens1f0", &spec)),
            ("SriovNetwork", spec.clone()),
            ("SriovIBNetwork", spec.clone()),
            ("OVSNetwork", spec.clone()),
        ] {
            let checked = super::limits::check_offline(&[custom_resource(kind, "a", spec)]);
            let error = &checked[0].errors[0];
            assert_eq!(error.field, "spec.resourceName");
            assert_eq!(
                error.message.contains("omit the prefix"),
                is_advised,
                "{error}"
            );
        }
    }
}
