//! The pods that a change evicts, and the findings that stop a pipeline.

use super::{
    fail_on::PlanFinding,
    harm::{report, words},
    *,
};

#[tokio::test]
async fn a_drain_evicts_the_pods_with_vfs_and_a_reboot_all_pods() {
    let api = FakeApi::default();
    let owner = json!({"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "a", "uid": "1", "controller": true});
    for node in ["worker-0", "worker-1", "worker-2"] {
        let vf =
            json!({"containers": [{"resources": {"requests": {"openshift.io/fast_nics": "1"}}}]});
        for (namespace, patch) in [
            ("ran", json!({"spec": vf})),
            ("web", json!({})),
            (
                "agents",
                json!({"spec": vf, "metadata": {"ownerReferences": [owner]}}),
            ),
            (
                "jobs",
                json!({"spec": vf, "status": {"phase": "Succeeded"}}),
            ),
        ] {
            let pod = json!({"metadata": {"name": node, "namespace": namespace}, "spec": {"nodeName": node}});
            api.put("/api/v1/pods", merged(pod, &patch));
        }
    }
    let cluster = ConnectedCluster::fake(&api);
    for (change, counts, row) in [
        (
            json!({"numVfs": 16}),
            "PODS ran 2 web 1 pods",
            "web/worker-0 worker-0 yes",
        ),
        (
            json!({"deviceType": "vfio-pci", "numVfs": 16}),
            "PODS ran 2, and maybe 1 more web 1, and maybe 2 more pods",
            "web/worker-1 worker-1 maybe",
        ),
    ] {
        let mut report = report(|_| {}, &[], &[policy(&change)]);
        assert!(words(&report).contains("evicted pods: unknown"));
        assert!(json!(report)["evictedPods"].is_null());
        let resources = dump_with(|_| {}).unwrap().1.vf_resources();
        add_pods(&mut report, &FactReader::new(&cluster), resources).await;
        assert!(words(&report).contains(counts), "{}", words(&report));
        let wide = report.wide_text(false).unwrap();
        let wide: Vec<&str> = wide.split_whitespace().collect();
        assert!(wide.join(" ").contains(row), "{wide:?}");
    }
    let mut external = report(|_| {}, &[], &[policy(&json!({"numVfs": 16}))]);
    external.drainer = crate::rules::model::drainer::Drainer::External;
    let resources = dump_with(|_| {}).unwrap().1.vf_resources();
    add_pods(&mut external, &FactReader::new(&cluster), resources).await;
    assert!(
        words(&external).contains("ran maybe 2"),
        "{}",
        words(&external)
    );
    let quiet = report(|_| {}, &[], &[]);
    assert!(!words(&quiet).contains("evicted"));
}

#[test]
fn a_reboot_is_also_a_drain_and_maybe_counts() {
    let one_node = json!({"kubernetes.io/hostname": "worker-1"});
    let only_intel = |items: &mut Vec<Value>| {
        items.retain(|it| it["metadata"]["name"] != "worker-0");
    };
    for (change, expected) in [
        (json!({}), [false, false]),
        (json!({"numVfs": 8}), [true, false]),
        (
            json!({"deviceType": "vfio-pci", "nodeSelector": one_node}),
            [true, true],
        ),
    ] {
        let report = report(only_intel, &[], &[policy(&change)]);
        let found = [PlanFinding::Drain, PlanFinding::Reboot].map(|it| it.is_in(&report));
        assert_eq!(found, expected, "{}", words(&report));
    }
}
