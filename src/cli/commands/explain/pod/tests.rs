//! Facts about a pod without problems, which the tests of the questions change.

use serde_json::{Value, json};

use super::{facts::PodNetwork, *};
use crate::{
    cli::snapshot::readable::Readable,
    rules::{
        inject::{NETWORKS, Nad},
        model::pod_claims::{ClaimSource, PodClaims},
        node::dra::{
            ClaimObjects,
            testing::{claim, objects, request},
        },
    },
    testing::object,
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
        multus_namespace: "kube-system".into(),
        resource_name_keys: vec!["example.com/resource".into()],
        operator_namespace: "sriov".to_owned(),
        namespace: "default".to_owned(),
        name: "app".to_owned(),
        pod: object(json!({
            "metadata": {
                "name": "app", "namespace": "default", "creationTimestamp": "2027-01-15T07:00:00Z",
                "annotations": {NETWORKS: "fast", "k8s.v1.cni.cncf.io/network-status": "[]"},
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
