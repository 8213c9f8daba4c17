//! Tests the warnings about objects that the cluster accepts, although their pods cannot start.

use super::*;
use crate::testing::pod_with_networks;

fn network(namespace: &str) -> Value {
    custom_resource_in(
        namespace,
        "SriovNetwork",
        "net",
        json!({"resourceName": "fast"}),
    )
}

fn pod(namespace: &str) -> Value {
    let mut pod = pod_with_networks("net");
    pod["metadata"]["namespace"] = namespace.into();
    pod
}

pub(super) fn check_offline(objects: &[Value]) -> Vec<CheckedObject> {
    let mut documents: Vec<Document> = objects.iter().map(document).collect();
    let state = command(&["check", "--offline", "-"])
        .cluster_state(&mut documents)
        .unwrap();
    Checker::new(state).check_all(&documents)
}

#[test]
fn a_pod_that_the_injector_never_receives_gets_a_warning_and_no_patch() {
    for (namespace, is_skipped) in [
        (NAMESPACE, true),
        ("kube-system", true),
        ("exempt", true),
        ("team", false),
    ] {
        let settings = settings(&["--injector-exempt-namespaces=exempt"]);
        let mut checker = Checker::new(ClusterState::new(settings));
        check(&mut checker, &network(namespace));
        let result = check(&mut checker, &pod(namespace));
        assert!(result.allowed);
        assert_eq!(result.patch.is_none(), is_skipped, "{result:?}");
        assert_eq!(
            matches!(&result.warnings[..], [only] if only.ends_with(&format!("skips the namespace {namespace}"))),
            is_skipped
        );

        let deployment = json!({
            "kind": "Deployment",
            "metadata": {"name": "app", "namespace": namespace},
            "spec": {"template": pod(namespace)},
        });
        let checked = checker.check_all(&[document(&deployment)]);
        assert_eq!(checked[0].warnings, result.warnings, "{namespace}");
    }
}

#[test]
fn the_namespace_of_a_tenant_is_not_skipped_without_a_cluster() {
    let checked = check_offline(&[network("team"), pod("team")]);
    assert!(
        checked[1].patch.is_some() && checked[1].warnings.is_empty(),
        "{checked:?}"
    );
}

#[test]
fn a_network_is_compared_with_a_policy_that_comes_later() {
    let mut policy = policy("fast", "ens1f0");
    policy["spec"]["linkType"] = "ib".into();
    let checked = check_offline(&[network(NAMESPACE), policy]);
    assert_eq!(checked[0].warnings.len(), 1, "{checked:?}");
    assert!(checked[0].warnings[0].ends_with("use a SriovIBNetwork"));
}
