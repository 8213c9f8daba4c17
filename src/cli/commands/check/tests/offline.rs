//! Tests the command without a cluster.

use super::*;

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
    let report = offline(&[node, elsewhere]);
    assert_eq!(report.objects[0].errors[0].field, "spec.nodeSelector");
}

#[test]
fn a_pod_can_use_networks_that_are_not_in_the_files() {
    let pod = |networks: &str| {
        json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": "p", "annotations": {"k8s.v1.cni.cncf.io/networks": networks}},
            "spec": {"containers": [{"name": "c"}]},
        })
    };
    let report = offline(&[pod("fast"), pod("a/b/c")]);
    assert!(report.objects[0].allowed);
    assert_eq!(report.objects[0].warnings.len(), 1);
    assert!(!report.objects[1].allowed);
}

#[test]
fn a_config_in_the_files_shows_the_namespace_of_the_operator() {
    let config = json!({"kind": "SriovOperatorConfig", "metadata": {"namespace": "vendor"}});
    let source = command(&["check", "-"]).source;
    let settings = source.offline_settings(&[document(&config)]).unwrap();
    assert_eq!(settings.process.namespace, "vendor");
}
