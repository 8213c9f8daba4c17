//! `--fail-on` stops each harm that the files add, and nothing else.

use super::{fail_on::PlanFinding, harm::words, *};
use crate::api::annotations::{NETWORKS, OWNER_ANNOTATION, RESOURCE_ANNOTATION};

fn network(change: &Value) -> Value {
    let spec = json!({"resourceName": "fast_nics", "networkNamespace": "default", "vlan": 100});
    custom_resource_in(NAMESPACE, "SriovNetwork", "net", merged(spec, change))
}

fn definition() -> Value {
    let owner = format!("SriovNetwork.sriovnetwork.openshift.io/{NAMESPACE}/net");
    let annotations =
        json!({OWNER_ANNOTATION: owner, RESOURCE_ANNOTATION: "openshift.io/fast_nics"});
    let metadata = json!({"namespace": "default", "name": "net", "annotations": annotations});
    let config = json!({"type": "sriov", "vlan": 100}).to_string();
    json!({"kind": "NetworkAttachmentDefinition", "metadata": metadata, "spec": {"config": config}})
}

fn config(annotations: &Value, spec: Value) -> Value {
    let config = custom_resource_in(NAMESPACE, "SriovOperatorConfig", "default", spec);
    merged(config, &json!({"metadata": {"annotations": annotations}}))
}

/// Returns if `drain` and `warning` stop the pipeline, and the text. A pod with a VF of the network
/// runs on each node of `nodes`.
async fn gate(
    change: impl Fn(&mut Vec<Value>),
    nodes: &[&str],
    flags: &[&str],
    files: &[Value],
) -> ([bool; 2], String) {
    let api = FakeApi::default();
    for node in nodes {
        let container = json!({"resources": {"requests": {"openshift.io/fast_nics": "1"}}});
        let metadata =
            json!({"name": node, "namespace": "default", "annotations": {NETWORKS: "net"}});
        api.put(
            "/api/v1/pods",
            json!({"metadata": metadata, "spec": {"nodeName": node, "containers": [container]}}),
        );
    }
    let (_, state) = dump_with(|items| {
        items.extend([network(&json!({})), definition()]);
        change(items);
    })
    .unwrap();
    let documents: Vec<_> = files
        .iter()
        .map(|it| Document::new("test", it.clone()))
        .collect();
    let draft = Draft::new(&command(flags).unwrap().flags(), state, &documents).unwrap();
    let cluster = ConnectedCluster::fake(&api);
    let report = Box::pin(draft.with_pods(&FactReader::new(&cluster))).await;
    let lists = api.requests("/pods?");
    assert!(
        lists.len() <= 1 || lists.iter().all(|it| it.contains("nodeName")),
        "{lists:?}"
    );
    let warns = report
        .warnings
        .iter()
        .any(|it| !report.pending.has_warning(it));
    ([PlanFinding::Drain.is_in(&report), warns], words(&report))
}

#[tokio::test]
async fn each_harm_to_a_running_pod_is_a_warning_and_an_unused_network_gets_none() {
    let renamed = json!({"resourceName": "new"});
    let other = merged(network(&json!({})), &json!({"metadata": {"name": "other"}}));
    let subnet = json!({"ipam": r#"{"type": "host-local", "subnet": "10.0.0.0/24"}"#});
    let ranges =
        json!({"ipam": r#"{"type": "host-local", "ranges": [[{"subnet": "10.1.0.0/24"}]]}"#});
    let without_drain = config(&json!({}), json!({"disableDrain": true}));
    for (flags, files, said) in [
        (
            &[][..],
            vec![policy(&renamed), network(&renamed)],
            "fast_nics disappears, and these pods",
        ),
        (
            &[],
            vec![policy(&json!({"numVfs": 2}))],
            "fast_nics shrinks",
        ),
        (
            &["--delete", "network/net"],
            vec![],
            "loses the network net",
        ),
        (
            &["--delete", "sriovnetwork/sriov-network-operator/net"],
            vec![],
            "loses the network net",
        ),
        (
            &["--prune"],
            vec![policy(&json!({})), other],
            "loses the network net",
        ),
        (
            &[],
            vec![network(&json!({"vlan": 200}))],
            "get the VLAN 200, but running pods keep the VLAN 100",
        ),
        (&[], vec![network(&json!({"vlan": 0}))], "get no VLAN"),
        (
            &[],
            vec![network(&json!({"vlanProto": "802.1ad"}))],
            "802.1ad",
        ),
        (
            &[],
            vec![network(&ranges)],
            "the subnet 10.1.0.0/24, but running pods keep no subnet",
        ),
        (&[], vec![network(&renamed)], "get the resource new"),
        (&[], vec![network(&subnet)], "the subnet 10.0.0.0/24"),
        (
            &[],
            vec![without_drain, policy(&json!({"mtu": 9000}))],
            "disableDrain lets VFs change",
        ),
    ] {
        let ([_, warns], text) = gate(|_| {}, &["worker-1"], flags, &files).await;
        assert!(
            warns && text.contains(said) && text.contains("default/worker-1"),
            "{said} in {text}"
        );
        let (_, text) = gate(|_| {}, &[], flags, &files).await;
        assert!(!text.contains(said), "{said} in {text}");
    }
    let harmless = [policy(&json!({})), network(&json!({"spoofChk": "on"}))];
    let (found, text) = gate(|_| {}, &["worker-1"], &[], &harmless).await;
    assert_eq!(found, [false, false], "{text}");
}

#[tokio::test]
async fn the_change_after_the_wait_for_a_resource_is_shown_and_counts_once() {
    let nodes = ["worker-0", "worker-1"];
    let (found, text) = gate(|_| {}, &nodes, &["--delete", "fast"], &[]).await;
    assert_eq!(found, [true, true], "{text}");
    for said in [
        "2 drain",
        "waiting:",
        "which evicts its pods",
        "default maybe 2",
    ] {
        assert!(text.contains(said), "{said} in {text}");
    }
    let waiting = |items: &mut Vec<Value>| {
        items.retain(|it| it["kind"] != "SriovNetworkNodePolicy");
        let condition = |type_: &str, status: &str, reason: &str| json!({"type": type_, "status": status, "reason": reason, "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let conditions = [
            condition("Progressing", "False", "ResourceInUse"),
            condition("Phase", "True", "Ready"),
        ];
        each(
            items,
            "SriovNetworkNodeState",
            &json!({"status": {"conditions": conditions}}),
        );
    };
    let unrelated = [network(&json!({"spoofChk": "on"}))];
    let (found, text) = gate(waiting, &nodes, &[], &unrelated).await;
    assert!(
        found == [false, false] && text.contains("2 drain"),
        "{text}"
    );
    let (found, text) = gate(waiting, &[], &[], &unrelated).await;
    assert_eq!(found, [false, false], "{text}");
    let selector = json!({"matchLabels": {"node-role.kubernetes.io/worker": ""}});
    let pool = custom_resource_in(
        NAMESPACE,
        "SriovNetworkPoolConfig",
        "workers",
        json!({"nodeSelector": selector}),
    );
    let (found, text) = gate(waiting, &nodes, &["--prune"], &[pool]).await;
    assert_eq!(found, [false, false], "{text}");
    let (found, text) = gate(waiting, &nodes, &["--delete", "network/net"], &[]).await;
    assert!(
        found == [true, true] && text.contains("default 2"),
        "{text}"
    );
}

#[tokio::test]
async fn a_pending_change_fails_no_gate_unless_the_files_alter_or_release_it() {
    let paused = |value: &str| json!({"sriovnetwork.openshift.io/rollout-paused": value});
    let pending = |items: &mut Vec<Value>| {
        each(
            items,
            "SriovNetworkNodePolicy",
            &json!({"spec": {"numVfs": 2}}),
        );
        let nowhere = json!({"nodeSelector": {"matchLabels": {"no": "node"}}});
        items.push(custom_resource_in(
            NAMESPACE,
            "SriovNetworkPoolConfig",
            "empty",
            nowhere,
        ));
        each(
            items,
            "SriovOperatorConfig",
            &json!({"metadata": {"annotations": paused("true")}}),
        );
    };
    crate::base::time::set_now("2027-01-15T08:00:00Z".parse().unwrap());
    let window = merged(
        paused("false"),
        &json!({"sriovnetwork.openshift.io/rollout-window": "22:00-23:00"}),
    );
    let same = policy(&json!({"numVfs": 2}));
    for (files, expected) in [
        (vec![], [true, true]),
        (vec![same.clone()], [false, false]),
        (
            vec![same, network(&json!({"spoofChk": "on"}))],
            [false, false],
        ),
        (vec![policy(&json!({"numVfs": 1}))], [true, true]),
        (
            vec![policy(&json!({"numVfs": 2, "mtu": 9000}))],
            [true, false],
        ),
        (vec![config(&window, json!({}))], [true, true]),
        (vec![config(&paused("false"), json!({}))], [true, true]),
    ] {
        let (found, text) = gate(pending, &["worker-1"], &[], &files).await;
        assert_eq!(found, expected, "{files:?}: {text}");
        assert!(text.contains("numVfs: 4 -> "), "{text}");
    }
}

#[test]
fn a_pending_failure_hides_no_possible_reboot_and_a_swap_of_vfs_is_a_warning() {
    use crate::rules::node::config_daemon::{NodeChange, NodeEffect};
    let with = |changes: Vec<NodeChange>, moved: &[&str]| {
        let mut report = harm::report(|_| {}, &[], &[]);
        report.nodes[0].changes = changes;
        report.nodes[0].moved_resources = moved.iter().map(ToString::to_string).collect();
        report
    };
    let failure = NodeChange::of_node(NodeEffect::Fail, "a");
    let reboot = NodeChange::of_node(NodeEffect::Restart, "b").uncertain();
    let before = with(vec![failure.clone()], &["left"]);
    for (moved, warnings) in [(&["left"][..], 0), (&["left", "right"], 1)] {
        let mut after = with(vec![failure.clone(), reboot.clone()], moved);
        after.pending = draft::compare_plans(&before, &after, false);
        assert!(PlanFinding::Reboot.is_in(&after));
        assert_eq!(pod_warnings::find(&after, None).len(), warnings);
    }
}
