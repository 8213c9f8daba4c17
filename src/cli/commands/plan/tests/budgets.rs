//! Pods that several `PodDisruptionBudget`s select.

use super::*;

#[tokio::test]
async fn a_pod_with_two_budgets_cannot_be_evicted() {
    let api = FakeApi::default();
    for (name, labels) in [("all", json!({})), ("db", json!({"app": "db"}))] {
        let metadata = json!({"name": name, "namespace": "apps", "labels": labels});
        let budget = json!({
            "metadata": metadata, "spec": {"selector": {"matchLabels": labels}},
            "status": {"disruptionsAllowed": 1},
        });
        api.put("/apis/policy/v1/poddisruptionbudgets", budget);
        let pod = json!({"metadata": metadata, "spec": {"nodeName": "a", "containers": []}});
        api.put("/api/v1/namespaces/apps/pods", pod);
    }
    let cluster = ConnectedCluster::fake(&api);
    let evictions = BTreeMap::from([("a", DrainRequest::Reboot)]);
    let resources = BTreeMap::from([("a".to_owned(), VfResources::new("openshift.io", ["fast"]))]);
    let found = find_protected(&FactReader::new(&cluster), &evictions, &resources).await;
    let allowed: Vec<_> = found
        .iter()
        .map(|it| (&*it.name, it.allowed_evictions))
        .collect();
    assert_eq!(allowed, [("db", 0), ("db", 0), ("all", 1)]);

    let settings = operator_settings::assume("sriov", &GivenSettings::default()).unwrap();
    let mut report = command(&[])
        .unwrap()
        .plan(ClusterState::new(settings), &[])
        .unwrap();
    report.protected_pods = found;
    let text = report.text(false).unwrap();
    assert!(
        text.contains("0, because the budget all selects it too"),
        "{text}"
    );
    assert_eq!(text.matches("selects it too").count(), 2, "{text}");
}
