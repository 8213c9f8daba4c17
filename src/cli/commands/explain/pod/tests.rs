//! Facts about a pod without problems, which the tests of the questions change.

use serde_json::{Value, json};

use super::{facts::PodNetwork, *};
use crate::{
    api::annotations::{NETWORK_STATUS, NETWORKS},
    cli::input::cluster::Readable,
    rules::{
        inject::Nad,
        model::pod_claims::{ClaimSource, PodClaims},
        node::dra::ClaimObjects,
    },
    testing::{
        claims::{claim, objects, request},
        object, read_recording,
        recordings::Recording,
    },
};

/// Returns facts about the pod `default/app`, which runs with a virtual function.
pub(super) fn facts() -> PodFacts {
    let container = json!({"name": "a", "resources": {"requests": {"openshift.io/fast": "1"}}});
    let exempt = json!({"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": ["kube-system"]});
    let webhook = json!({
        "name": "x", "clientConfig": {}, "admissionReviewVersions": ["v1"], "sideEffects": "None",
        "failurePolicy": "Ignore", "namespaceSelector": {"matchExpressions": [exempt]},
    });
    PodFacts {
        now: "2027-01-15T08:00:00Z".parse().unwrap(),
        neighbors: Vec::new(),
        has_node_problem: false,
        multus_namespace: "kube-system".into(),
        resource_prefix: "openshift.io".into(),
        resource_name_keys: vec!["example.com/resource".into()],
        operator_namespace: "sriov".to_owned(),
        namespace: "default".to_owned(),
        name: "app".to_owned(),
        pod: object(json!({
            "metadata": {
                "name": "app", "namespace": "default", "creationTimestamp": "2027-01-15T07:00:00Z",
                "annotations": {NETWORKS: "fast", NETWORK_STATUS: r#"[{"name": "default/fast"}]"#},
            },
            "spec": {"nodeName": "worker-1", "containers": [container]},
            "status": {"phase": "Running"},
        })),
        events: Readable::Read(Vec::new()),
        config: Readable::Read(Some(object(
            json!({"metadata": {}, "spec": {"enableInjector": true}}),
        ))),
        injector: Readable::Read(Some(object(json!({
            "metadata": {"creationTimestamp": "2027-01-10T00:00:00Z"}, "webhooks": [webhook],
        })))),
        networks: vec![PodNetwork {
            namespace: "default".to_owned(),
            name: "fast".to_owned(),
            config_name: None,
            nad: Readable::Read(Some(Nad::new(&["key".to_owned()], |_| {
                Some("openshift.io/fast")
            }))),
        }],
        policies: Readable::Read(Vec::new()),
        nodes: Readable::Read(Vec::new()),
        node_state: None,
        claims: PodClaims::default(),
        claim_objects: ClaimObjects::default(),
        extended_classes: Vec::new(),
    }
}

/// Returns facts about a pod that requests no resource, and has this claim `c` from a template.
pub(super) fn claiming(claim: Value) -> PodFacts {
    let mut facts = facts();
    change_pod(&mut facts, |pod| {
        pod["spec"]["containers"] = json!([{"name": "a"}]);
    });
    facts.claims.generated = vec![ClaimSource::Claim("c".to_owned())];
    facts.claim_objects = objects(&[claim]);
    facts
}

pub(super) fn change_pod(facts: &mut PodFacts, change: impl FnOnce(&mut Value)) {
    let mut pod = json!(facts.pod);
    change(&mut pod);
    facts.pod = object(pod);
}

/// Gives the pod a VF of its network at this time.
pub(super) fn attach(facts: &mut PodFacts, address: &str, time: &str) {
    let device = json!({"pci": {"pci-address": address}});
    let attached = json!([{"name": "default/fast", "device-info": device}]);
    change_pod(facts, |pod| {
        pod["metadata"]["annotations"][NETWORK_STATUS] = attached.to_string().into();
        pod["status"]["conditions"] = json!([
            {"type": "PodReadyToStartContainers", "status": "True", "lastTransitionTime": time},
        ]);
    });
}

/// Asserts that the first answer is a problem, and that the answer contains all these texts.
#[track_caller]
pub(super) fn problem(explanations: &[Explanation], said: &[&str]) {
    let first = explanations.first().expect("there is no answer");
    assert!(first.is_problem, "{first:?}");
    let all = json!(first).to_string();
    for said in said {
        assert!(all.contains(said), "{said} is missing in {all}");
    }
}

#[test]
fn a_pod_that_works_needs_no_explanation() {
    assert_eq!(explain(&facts()), []);
}

#[test]
fn a_pod_needs_no_resource_for_a_claimed_vf() {
    let facts = claiming(claim("c", &[request("openshift.io/fast", 1)]));
    assert_eq!(injection::explain(&facts), []);
    let mut facts = claiming(claim("c", &[request("openshift.io/other", 1)]));
    problem(&injection::explain(&facts), &["does not request"]);
    facts.claim_objects.claims.clear();
    assert_eq!(injection::explain(&facts), [], "the claim is not read");
}

/// The recordings with pods. Each has the resource and the VF of a pod, and the second from which
/// the node state shows a fault of this pod. A pod without a fault runs until a drain evicts it.
const RECORDED_PODS: [(&str, &str, &str, f64, Option<&str>); 6] = [
    ("03", "example", "0000:01:10.2", 67.5, None),
    ("11", "example", "0000:01:10.0", 83.8, None),
    (
        "21",
        "both",
        "0000:01:10.2",
        30.0,
        Some("moved to the resource other"),
    ),
    (
        "22",
        "both",
        "0000:02:10.2",
        92.1,
        Some("has lost its VF 0000:02:10.2 of the network default/fast on enp2s0"),
    ),
    (
        "23",
        "both",
        "0000:01:10.2",
        50.8,
        Some("has lost its VF 0000:01:10.2 of the network default/fast on enp1s0"),
    ),
    ("24", "both", "0000:01:10.2", 94.9, None),
];

/// Gives the VFs of a replayed node state their recorded addresses. A recording has the whole list
/// of VFs only at its beginning and at its end.
fn restore_addresses(state: &mut Value, recorded: &Value) {
    let nics = state["status"]["interfaces"].as_array_mut();
    for (index, nic) in nics.into_iter().flatten().enumerate() {
        let vfs = nic["Vfs"].as_array_mut();
        for (id, vf) in vfs.into_iter().flatten().enumerate() {
            if let Some(address) = recorded[index]["Vfs"][id].get("pciAddress") {
                vf["pciAddress"] = address.clone();
            }
        }
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn a_recorded_pod_has_a_problem_only_after_its_vf_has_changed() {
    let recordings = Recording::all();
    for (number, resource, address, healthy_until, fault) in RECORDED_PODS {
        let recording = recordings
            .iter()
            .find(|it| it.name.starts_with(number))
            .unwrap();
        let file = read_recording(&recording.name);
        let nics = |moment: &str| &file[moment]["nodeState"]["status"]["interfaces"];
        let mut facts = facts();
        // The pod has started between the last report and the beginning of the recording.
        attach(&mut facts, address, "2027-01-15T07:30:00Z");
        change_pod(&mut facts, |pod| {
            pod["spec"]["containers"][0]["resources"]["requests"] =
                json!({format!("openshift.io/{resource}"): "1"});
        });
        for moment in &recording.moments {
            let mut state = moment.state.clone();
            facts.now = moment.now;
            if moment.seconds < healthy_until {
                restore_addresses(&mut state, nics("before"));
                facts.node_state = object(state);
                assert_eq!(explain(&facts), [], "{number} after {} s", moment.seconds);
            } else if let Some(fault) = fault {
                state["status"]["interfaces"] = nics("after").clone();
                facts.node_state = object(state);
                problem(&explain(&facts), &[fault, "delete pod app"]);
            }
        }
    }
}
